import type { PartitionName, SimulationEvent } from '../events.ts';
import type { LogBatch, ReplicaFacts } from '../replication/replication-events.ts';
import { type Checker, Violation } from './checker.ts';
import { endOf, ReplicaProgress, textOf } from './replica-progress.ts';

/**
 * Every candidate for a clean election has all committed records. Candidates are the unfenced members of the
 * ISR and of the eligible leader replicas (KIP-966).
 */
export class ElectableReplicasHoldAll implements Checker {
  readonly invariant = 'every electable replica has all committed records';
  readonly #partitions = new Map<
    PartitionName,
    { committed: LogBatch[]; ofLeaders: ReplicaProgress; ofOthers: ReplicaProgress }
  >();

  on(event: SimulationEvent): void {
    if (event.kind !== 'replicas') return;
    const { partition, isr, elr, replicas } = event;
    let known = this.#partitions.get(partition);
    if (known === undefined) {
      known = { committed: [], ofLeaders: new ReplicaProgress(), ofOthers: new ReplicaProgress() };
      this.#partitions.set(partition, known);
    }
    const { committed, ofLeaders, ofOthers } = known;
    for (const leader of replicas) {
      if (leader.leadsIn === null || leader.highWatermark === null) continue;
      const options = { endOffset: leader.highWatermark, extend: true };
      this.#refuse(partition, leader, ofLeaders.compare(leader, committed, options));
    }
    for (const replica of replicas) {
      const isElectable = isr.includes(replica.node) || elr.includes(replica.node);
      if (!isElectable || replica.isFenced || !replica.isAsRegistered) continue;
      const endOffset = endOf(committed);
      this.#refuse(partition, replica, ofOthers.compare(replica, committed, { endOffset, extend: false }));
      if (endOf(replica.batches) >= endOffset) continue;
      throw new Violation(
        this.invariant,
        `broker ${replica.node} is electable for ${partition}, but its log ends at ` +
          `${endOf(replica.batches)}, below the committed offset ${endOffset}`,
      );
    }
  }

  #refuse(
    partition: PartitionName,
    { node }: ReplicaFacts,
    difference: { readonly has: LogBatch; readonly wants: LogBatch } | null,
  ): void {
    if (difference === null) return;
    const { has, wants } = difference;
    throw new Violation(
      this.invariant,
      `broker ${node} is electable for ${partition}, but has ${textOf(has)} instead of the committed ` +
        `${textOf(wants)}`,
    );
  }
}
