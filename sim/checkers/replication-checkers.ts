import type { PartitionName, SimulationEvent } from '../events.ts';
import { AcknowledgedRecordsChecker } from './acknowledged-is-kept.ts';
import type { Checker } from './checker.ts';
import { CommittedOffsetsChecker } from './committed-offsets-are-kept.ts';
import { LeaderCompletenessChecker } from './electable-replicas-hold-all.ts';
import { FencedIsrChecker } from './fenced-brokers-are-not-in-sync.ts';
import { HighWatermarkChecker } from './high-watermark-is-held.ts';
import { IdempotenceChecker } from './no-duplicates.ts';
import { ConsumedRecordsChecker } from './observed-is-kept.ts';
import { OffsetConsistencyChecker } from './one-value-per-offset.ts';
import { ProducerOrderChecker } from './producer-order.ts';
import { ReadUpperBoundChecker } from './reads-end-at-the-high-watermark.ts';
import { ReadContinuityChecker } from './reads-go-on.ts';
import { LogMatchingChecker } from './replicas-agree.ts';
import { ValidReadsChecker } from './sound-reads.ts';

export interface ReplicationCheckerOptions {
  readonly isIdempotent: (producer: number) => boolean;
  /** False for a partition whose config or injected faults allow it to lose acknowledged records. */
  readonly isLossless: (partition: PartitionName) => boolean;
  /** Like `isLossless`, for committed offsets. */
  readonly areOffsetsLossless: boolean;
  readonly hasElr: boolean;
}

/** Returns the checkers for the replication scenarios. */
export function replicationCheckers(options: ReplicationCheckerOptions): Checker[] {
  const durabilityCheckers = [
    new AcknowledgedRecordsChecker(),
    new ConsumedRecordsChecker(),
    new OffsetConsistencyChecker(),
    new IdempotenceChecker(options.isIdempotent),
    new ProducerOrderChecker(),
    new ReadContinuityChecker(),
    new LogMatchingChecker(),
    new LeaderCompletenessChecker(),
  ];
  return [
    ...durabilityCheckers.map((checker) => filterPartitions(options.isLossless, checker)),
    ...(options.areOffsetsLossless ? [new CommittedOffsetsChecker(null)] : []),
    new ValidReadsChecker(),
    new ReadUpperBoundChecker(),
    new HighWatermarkChecker(),
    new FencedIsrChecker(options.hasElr),
  ];
}

/** Wraps a checker so that it only receives events for the selected partitions. */
function filterPartitions(isSelected: (partition: PartitionName) => boolean, checker: Checker): Checker {
  return {
    invariant: checker.invariant,
    on(event: SimulationEvent) {
      if (!('partition' in event) || isSelected(event.partition)) checker.on(event);
    },
  };
}
