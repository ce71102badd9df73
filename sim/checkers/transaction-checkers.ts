import { AcknowledgedRecordsChecker } from './acknowledged-is-kept.ts';
import type { Checker } from './checker.ts';
import { LeaderCompletenessChecker } from './electable-replicas-hold-all.ts';
import { HighWatermarkChecker } from './high-watermark-is-held.ts';
import { IdempotenceChecker } from './no-duplicates.ts';
import { ConsumedRecordsChecker } from './observed-is-kept.ts';
import { OffsetConsistencyChecker } from './one-value-per-offset.ts';
import { ReadCommittedChecker } from './only-committed-is-read.ts';
import { ProducerOrderChecker } from './producer-order.ts';
import { ReadUpperBoundChecker } from './reads-end-at-the-high-watermark.ts';
import { LogMatchingChecker } from './replicas-agree.ts';
import { ValidReadsChecker } from './sound-reads.ts';
import { TransactionAtomicityChecker } from './transactions-are-whole.ts';

/**
 * Returns the checkers for the transaction scenario, in which no partition may lose data. A record is treated
 * as acknowledged once its transaction commits.
 */
export function transactionCheckers(): Checker[] {
  return [
    new ReadCommittedChecker(),
    new TransactionAtomicityChecker(),
    new AcknowledgedRecordsChecker(),
    new ConsumedRecordsChecker(),
    new OffsetConsistencyChecker(),
    new IdempotenceChecker(() => true),
    new ProducerOrderChecker(),
    new LogMatchingChecker(),
    new LeaderCompletenessChecker(),
    new ReadUpperBoundChecker(),
    new HighWatermarkChecker(),
    new ValidReadsChecker(),
  ];
}
