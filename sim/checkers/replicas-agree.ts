import type { PartitionName, SimulationEvent } from '../events.ts';
import type { LogBatch } from '../replication/replication-events.ts';
import { type Checker, Violation } from './checker.ts';
import { ReplicaProgress, textOf } from './replica-progress.ts';

/**
 * Once a batch is below the high watermark of any replica, every replica has the same batch at that offset
 * whenever its own high watermark passes it.
 */
export class ReplicasAgree implements Checker {
  readonly invariant = 'replicas have the same records below their high watermarks';
  readonly #partitions = new Map<PartitionName, { committed: LogBatch[]; progress: ReplicaProgress }>();

  on(event: SimulationEvent): void {
    if (event.kind !== 'replicas') return;
    const { partition, replicas } = event;
    let known = this.#partitions.get(partition);
    if (known === undefined)
      this.#partitions.set(partition, (known = { committed: [], progress: new ReplicaProgress() }));
    for (const replica of replicas) {
      if (replica.highWatermark === null) continue;
      const options = { endOffset: replica.highWatermark, extend: true };
      const difference = known.progress.compare(replica, known.committed, options);
      if (difference === null) continue;
      const { has, wants } = difference;
      throw new Violation(
        this.invariant,
        `${partition} on broker ${replica.node} has ${textOf(has)} instead of the committed ` +
          `${textOf(wants)}`,
      );
    }
  }
}
