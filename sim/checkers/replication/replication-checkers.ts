import type { PartitionName, SimulationEvent } from '../../core/events.ts';
import { AcknowledgedRecordsChecker } from '../records/acknowledged-records.ts';
import type { Checker } from '../checker.ts';
import { CommittedOffsetsChecker } from '../groups/committed-offsets.ts';
import { LeaderCompletenessChecker } from './leader-completeness.ts';
import { FencedIsrChecker } from './fenced-isr.ts';
import { HighWatermarkChecker } from './high-watermark.ts';
import { IdempotenceChecker } from '../records/idempotence.ts';
import { ConsumedRecordsChecker } from '../records/consumed-records.ts';
import { OffsetConsistencyChecker } from '../records/offset-consistency.ts';
import { ProducerOrderChecker } from '../records/producer-order.ts';
import { ReadUpperBoundChecker } from './read-upper-bound.ts';
import { ReadContinuityChecker } from './read-continuity.ts';
import { LogMatchingChecker } from './log-matching.ts';
import { ValidReadsChecker } from '../records/valid-reads.ts';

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

/** Wraps a checker so that it does not receive events about unselected partitions. */
export function filterPartitions(
  isSelected: (partition: PartitionName) => boolean,
  checker: Checker,
): Checker {
  return {
    invariant: checker.invariant,
    onEvent(event: SimulationEvent) {
      if (!('partition' in event) || isSelected(event.partition)) checker.onEvent(event);
    },
  };
}
