import type { PartitionName, SimulationEvent } from '../../core/events.ts';
import type { LogBatch, ReplicaObservation } from '../../replication/replication-events.ts';
import { type Checker, Violation } from '../checker.ts';
import { endOffsetOf, ReplicaComparator, describeBatch } from './replica-comparator.ts';

/**
 * Every candidate for a clean election has all committed records. Candidates are the unfenced members of the
 * ISR and of the eligible leader replicas (KIP-966). A replica that has lost data is exempt until its broker
 * registers again.
 */
export class LeaderCompletenessChecker implements Checker {
  readonly invariant = 'every electable replica has all committed records';
  readonly #partitions = new Map<
    PartitionName,
    { committed: LogBatch[]; leaderComparator: ReplicaComparator; candidateComparator: ReplicaComparator }
  >();

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'replicas') return;
    const { partition, isr, elr, replicas } = event;
    let state = this.#partitions.get(partition);
    if (state === undefined) {
      state = {
        committed: [],
        leaderComparator: new ReplicaComparator(),
        candidateComparator: new ReplicaComparator(),
      };
      this.#partitions.set(partition, state);
    }
    const { committed, leaderComparator, candidateComparator } = state;
    for (const leader of replicas) {
      if (leader.leadershipEpoch === null || leader.highWatermark === null) continue;
      const options = { endOffset: leader.highWatermark, extend: true };
      this.#failOnMismatch(partition, leader, leaderComparator.compare(leader, committed, options));
    }
    for (const replica of replicas) {
      const isElectable = isr.includes(replica.node) || elr.includes(replica.node);
      if (!isElectable || replica.isFenced || !replica.isRegistrationCurrent) continue;
      const endOffset = endOffsetOf(committed);
      this.#failOnMismatch(
        partition,
        replica,
        candidateComparator.compare(replica, committed, { endOffset, extend: false }),
      );
      if (endOffsetOf(replica.batches) >= endOffset) continue;
      throw new Violation(
        this.invariant,
        `broker ${replica.node} is electable for ${partition}, but its log ends at ` +
          `${endOffsetOf(replica.batches)}, below the committed offset ${endOffset}`,
      );
    }
  }

  #failOnMismatch(
    partition: PartitionName,
    { node }: ReplicaObservation,
    mismatch: { readonly actual: LogBatch; readonly expectedBatch: LogBatch } | null,
  ): void {
    if (mismatch === null) return;
    const { actual, expectedBatch } = mismatch;
    throw new Violation(
      this.invariant,
      `broker ${node} is electable for ${partition}, but has ${describeBatch(actual)} instead of the committed ` +
        `${describeBatch(expectedBatch)}`,
    );
  }
}
