import { AcknowledgedIsKept } from './acknowledged-is-kept.ts';
import type { Checker } from './checker.ts';
import { ElectableReplicasHoldAll } from './electable-replicas-hold-all.ts';
import { HighWatermarkIsHeld } from './high-watermark-is-held.ts';
import { NoDuplicates } from './no-duplicates.ts';
import { ObservedIsKept } from './observed-is-kept.ts';
import { OneValuePerOffset } from './one-value-per-offset.ts';
import { OnlyCommittedIsRead } from './only-committed-is-read.ts';
import { ProducerOrder } from './producer-order.ts';
import { ReadsEndAtTheHighWatermark } from './reads-end-at-the-high-watermark.ts';
import { ReplicasAgree } from './replicas-agree.ts';
import { SoundReads } from './sound-reads.ts';
import { TransactionsAreWhole } from './transactions-are-whole.ts';

/**
 * Returns the checkers for the transaction scenario, in which no partition may lose data. A record is treated
 * as acknowledged once its transaction commits.
 */
export function transactionCheckers(): Checker[] {
  return [
    new OnlyCommittedIsRead(),
    new TransactionsAreWhole(),
    new AcknowledgedIsKept(),
    new ObservedIsKept(),
    new OneValuePerOffset(),
    new NoDuplicates(() => true),
    new ProducerOrder(),
    new ReplicasAgree(),
    new ElectableReplicasHoldAll(),
    new ReadsEndAtTheHighWatermark(),
    new HighWatermarkIsHeld(),
    new SoundReads(),
  ];
}
