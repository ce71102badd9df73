import { AcknowledgedRecordsChecker } from '../records/acknowledged-records.ts';
import type { Checker } from '../checker.ts';
import { LeaderCompletenessChecker } from '../replication/leader-completeness.ts';
import { HighWatermarkChecker } from '../replication/high-watermark.ts';
import { IdempotenceChecker } from '../records/idempotence.ts';
import { ConsumedRecordsChecker } from '../records/consumed-records.ts';
import { OffsetConsistencyChecker } from '../records/offset-consistency.ts';
import { ReadCommittedChecker } from './read-committed.ts';
import { ProducerOrderChecker } from '../records/producer-order.ts';
import { ReadUpperBoundChecker } from '../replication/read-upper-bound.ts';
import { LogMatchingChecker } from '../replication/log-matching.ts';
import { ValidReadsChecker } from '../records/valid-reads.ts';
import { TransactionAtomicityChecker } from './transaction-atomicity.ts';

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
