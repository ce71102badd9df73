import type { PartitionName, SimulationEvent } from '../../core/events.ts';
import type { LogBatch } from '../../replication/replication-events.ts';
import { type Checker, Violation } from '../checker.ts';
import { ReplicaComparator, describeBatch } from './replica-comparator.ts';

/**
 * Once a batch is below the high watermark of any replica, every replica has the same batch at that offset
 * whenever its own high watermark passes it.
 */
export class LogMatchingChecker implements Checker {
  readonly invariant = 'replicas have the same records below their high watermarks';
  readonly #partitions = new Map<PartitionName, { committed: LogBatch[]; comparator: ReplicaComparator }>();

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'replicas') return;
    const { partition, replicas } = event;
    let state = this.#partitions.get(partition);
    if (state === undefined)
      this.#partitions.set(partition, (state = { committed: [], comparator: new ReplicaComparator() }));
    for (const replica of replicas) {
      if (replica.highWatermark === null) continue;
      const options = { endOffset: replica.highWatermark, extend: true };
      const mismatch = state.comparator.compare(replica, state.committed, options);
      if (mismatch === null) continue;
      const { actual, expectedBatch } = mismatch;
      throw new Violation(
        this.invariant,
        `${partition} on broker ${replica.node} has ${describeBatch(actual)} instead of the committed ` +
          `${describeBatch(expectedBatch)}`,
      );
    }
  }
}
