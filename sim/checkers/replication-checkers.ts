import type { PartitionName, SimulationEvent } from '../events.ts';
import { AcknowledgedIsKept } from './acknowledged-is-kept.ts';
import type { Checker } from './checker.ts';
import { CommittedOffsetsAreKept } from './committed-offsets-are-kept.ts';
import { ElectableReplicasHoldAll } from './electable-replicas-hold-all.ts';
import { FencedBrokersAreNotInSync } from './fenced-brokers-are-not-in-sync.ts';
import { HighWatermarkIsHeld } from './high-watermark-is-held.ts';
import { NoDuplicates } from './no-duplicates.ts';
import { ObservedIsKept } from './observed-is-kept.ts';
import { OneValuePerOffset } from './one-value-per-offset.ts';
import { ProducerOrder } from './producer-order.ts';
import { ReadsEndAtTheHighWatermark } from './reads-end-at-the-high-watermark.ts';
import { ReadsGoOn } from './reads-go-on.ts';
import { ReplicasAgree } from './replicas-agree.ts';
import { SoundReads } from './sound-reads.ts';

export interface ReplicationFacts {
  readonly isIdempotent: (producer: number) => boolean;
  /** False for a partition whose config or injected faults allow it to lose acknowledged records. */
  readonly isPromised: (partition: PartitionName) => boolean;
  /** Like `isLossless`, for committed offsets. */
  readonly areOffsetsPromised: boolean;
  readonly hasElr: boolean;
}

/** Returns the checkers for the replication scenarios. */
export function replicationCheckers(facts: ReplicationFacts): Checker[] {
  const promised = [
    new AcknowledgedIsKept(),
    new ObservedIsKept(),
    new OneValuePerOffset(),
    new NoDuplicates(facts.isIdempotent),
    new ProducerOrder(),
    new ReadsGoOn(),
    new ReplicasAgree(),
    new ElectableReplicasHoldAll(),
  ];
  return [
    ...promised.map((checker) => onlyOf(facts.isPromised, checker)),
    ...(facts.areOffsetsPromised ? [new CommittedOffsetsAreKept(null)] : []),
    new SoundReads(),
    new ReadsEndAtTheHighWatermark(),
    new HighWatermarkIsHeld(),
    new FencedBrokersAreNotInSync(facts.hasElr),
  ];
}

/** Wraps a checker so that it only receives events for the selected partitions. */
function onlyOf(isShown: (partition: PartitionName) => boolean, checker: Checker): Checker {
  return {
    invariant: checker.invariant,
    on(event: SimulationEvent) {
      if (!('partition' in event) || isShown(event.partition)) checker.on(event);
    },
  };
}
