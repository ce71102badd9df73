import type { ClusterNodePlan } from '../../cluster/cluster-scenario.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

type Assignment = readonly (readonly number[])[];

/**
 * A new topic has each partition's replicas in different racks, and its replicas and preferred leaders are
 * spread evenly over the racks and over the brokers of each rack. Requires at least as many racks as
 * replicas, and that no broker is fenced when a topic is created.
 */
export class ReplicaPlacementChecker implements Checker {
  readonly invariant = 'replica placement is rack-aware and balanced';
  readonly #brokerCount: number;
  /** The broker IDs in each rack. */
  readonly #racks: readonly (readonly number[])[];
  readonly #checkedTopics = new Set<string>();

  constructor(nodes: readonly ClusterNodePlan[]) {
    const brokers = nodes.filter(({ isBroker }) => isBroker);
    this.#brokerCount = brokers.length;
    this.#racks = [...new Set(brokers.map(({ rack }) => rack))].map((name) =>
      brokers.filter(({ rack }) => rack === name).map(({ id }) => id),
    );
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'image') return;
    for (const { name, partitions } of event.image.topics.all()) {
      if (this.#checkedTopics.has(name)) continue;
      this.#checkedTopics.add(name);
      const problem = this.#findProblem([...partitions].map(([, { replicas }]) => replicas));
      if (problem !== null) throw new Violation(this.invariant, `${name} has ${problem}`);
    }
  }

  #findProblem(assignment: Assignment): string | null {
    const sharingRack = assignment.find((replicas) =>
      this.#racks.some((rack) => countIn(replicas, rack) > 1),
    );
    if (sharingRack !== undefined) return `replicas ${sharingRack.join(',')}, two of which share a rack`;
    // Placement is reshuffled after one partition per broker, and each such round may leave a remainder.
    const rounds = Math.ceil(assignment.length / this.#brokerCount);
    const replicationFactor = assignment[0]?.length ?? 0;
    const leaders = assignment.flatMap((replicas) => replicas.slice(0, 1));
    const replicas = assignment.flat();
    const withinRacks = this.#racks.flatMap((rack) => {
      const brokers = rack.map((id) => [id]);
      return [
        findImbalance('preferred leaders', leaders, brokers, rounds),
        findImbalance('replicas', replicas, brokers, rounds),
      ];
    });
    return (
      findImbalance('preferred leaders', leaders, this.#racks, rounds) ??
      findImbalance('replicas', replicas, this.#racks, rounds * replicationFactor) ??
      withinRacks.find((problem) => problem !== null) ??
      null
    );
  }
}

/**
 * Describes two groups of brokers whose shares of `placed` differ by more than `tolerance`, or returns null.
 */
function findImbalance(
  what: string,
  placed: readonly number[],
  groups: readonly (readonly number[])[],
  tolerance: number,
): string | null {
  const counts = groups.map((group) => countIn(placed, group));
  const [most, fewest] = [Math.max(...counts), Math.min(...counts)];
  if (most - fewest <= tolerance) return null;
  const groupWith = (count: number): string => groups[counts.indexOf(count)]?.join(',') ?? '';
  return `${most} ${what} on broker ${groupWith(most)} but ${fewest} on broker ${groupWith(fewest)}`;
}

function countIn(placed: readonly number[], group: readonly number[]): number {
  return placed.filter((id) => group.includes(id)).length;
}
