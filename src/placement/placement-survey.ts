/** Finds the goals that a placement misses. Its memory does not grow with the number of partitions. */
import { formatBytes, pluralize } from '../base/units.ts';
import { DiskSpace } from './disk-space.ts';
import {
  type BrokerLoad,
  type Goal,
  isOpen,
  type PartitionPlacement,
  type PartitionState,
  type PlacementBroker,
  type PlacementGoal,
  type PlannedMove,
  type UnmetGoal,
} from './placement.ts';

/** A difference in replicas or leaders that is always tolerated. */
const TOLERATED_COUNT = 2;
const MAX_EXAMPLES = 3;

interface Totals {
  replicaCount: number;
  leaderCount: number;
  sizeBytes: number;
  unknownSizeCount: number;
}

/** Counts partitions, and keeps a few as examples. */
export class PartitionSample {
  count = 0;
  readonly #examples = new Set<string>();

  /** @param sign -1 to remove a partition that was added */
  add({ topic, partition }: PartitionPlacement, sign = 1): void {
    this.count += sign;
    if (sign < 0) this.#examples.delete(`${topic}:${partition}`);
    else if (this.#examples.size < MAX_EXAMPLES) this.#examples.add(`${topic}:${partition}`);
  }

  /** Such as `5 partitions (a:0, a:1, b:0, ...)`. */
  format(): string {
    const examples = [...this.#examples, ...(this.count > this.#examples.size ? ['...'] : [])];
    return pluralize(this.count, 'partition') + (this.#examples.size > 0 ? ` (${examples.join(', ')})` : '');
  }
}

export class PlacementSurvey {
  readonly #goal: PlacementGoal;
  readonly #brokers: ReadonlyMap<number, PlacementBroker>;
  /** Includes the racks of leaving brokers, so that a plan that gives up a rack is reported. */
  readonly #rackCount: number;
  readonly #space: DiskSpace;
  readonly #totals = new Map<number, Totals>();
  readonly #sharingMachine = new PartitionSample();
  readonly #sharingRack = new PartitionSample();

  constructor(goal: PlacementGoal) {
    this.#goal = goal;
    this.#brokers = new Map(goal.brokers.map((broker) => [broker.id, broker]));
    this.#rackCount = new Set(goal.brokers.flatMap(({ rack }) => rack ?? [])).size;
    this.#space = new DiskSpace(goal);
  }

  add(partition: PartitionState): void {
    this.#count(partition, partition.replicas, 1);
  }

  /** Accounts for the move of a partition that has been added. */
  apply({ before, replicas }: PlannedMove): void {
    this.#count(before, before.replicas, -1);
    this.#count(before, replicas, 1);
    for (const id of before.replicas) this.#space.add(id, -(before.sizeBytes ?? 0), false);
    for (const id of replicas) this.#space.add(id, before.sizeBytes ?? 0, false);
  }

  loads(): BrokerLoad[] {
    return this.#goal.brokers.map(({ id }) => {
      const { replicaCount, leaderCount, sizeBytes, unknownSizeCount } = this.#totalsOf(id);
      const share = this.#space.usedShare(id);
      return {
        id,
        replicaCount,
        leaderCount,
        sizeBytes: unknownSizeCount > 0 ? null : sizeBytes,
        diskPercent: share === null ? null : Math.ceil(100 * share),
      };
    });
  }

  /** Returns each broker's bytes in the replicas whose size is known. */
  knownBytes(): Map<number, number> {
    return new Map(Array.from(this.#totals, ([id, { sizeBytes }]) => [id, sizeBytes]));
  }

  /** Covers all goals but `replication`. Each message assumes that the planner can do no better. */
  unmetGoals(): UnmetGoal[] {
    const messages: [Goal, string | false][] = [
      [
        'machines',
        this.#sharingMachine.count > 0 &&
          `Replicas share a machine in ${this.#sharingMachine.format()}. No other machine can host them.`,
      ],
      [
        'racks',
        this.#sharingRack.count > 0 &&
          `Replicas share a rack in ${this.#sharingRack.format()}. No broker in another rack can host them.`,
      ],
      ['disk-space', this.#fullDisks()],
      [
        'disk-balance',
        this.#imbalance(
          'sizeBytes',
          this.#goal.limits?.toleranceBytes ?? 0,
          formatBytes,
          'Partition sizes, racks or free space',
        ),
      ],
      [
        'replica-balance',
        this.#imbalance(
          'replicaCount',
          TOLERATED_COUNT,
          (count) => pluralize(count, 'replica'),
          'Racks, machines or the disk goals',
        ),
      ],
      [
        'leader-balance',
        this.#imbalance(
          'leaderCount',
          TOLERATED_COUNT,
          (count) => pluralize(count, 'preferred leader'),
          'The replica assignments',
        ),
      ],
    ];
    return messages.flatMap(([goal, message]) => (message === false ? [] : { goal, message }));
  }

  #fullDisks(): string | false {
    const full = this.loads().filter(
      ({ id }) => this.#space.isFull(id) && this.#brokers.get(id)?.state !== 'leaving',
    );
    const usage = full.map(({ id, diskPercent }) => `broker ${id} (${diskPercent}%)`).join(', ');
    return (
      full.length > 0 &&
      `Disk usage is too high on ${usage}. No large replica can move; add space or brokers.`
    );
  }

  #imbalance(
    field: keyof Totals,
    tolerated: number,
    format: (value: number) => string,
    obstacles: string,
  ): string | false {
    const { brokers, limits } = this.#goal;
    const values = brokers
      .filter(isOpen)
      .map(({ id }) => ({ id, value: this.#totalsOf(id)[field] }))
      .sort((a, b) => a.value - b.value);
    const [least, most] = [values[0], values.at(-1)];
    if (limits === undefined || least === undefined || most === undefined) return false;
    const mean = values.reduce((sum, { value }) => sum + value, 0) / values.length;
    return (
      most.value - least.value > Math.max(tolerated, limits.toleranceShare * mean) &&
      `Broker ${most.id} has ${format(most.value)}, and broker ${least.id} has ${format(least.value)}. ` +
        `${obstacles} prevent a better balance.`
    );
  }

  #count(partition: PartitionState, replicas: readonly number[], sign: number): void {
    for (const id of replicas) {
      const totals = this.#totalsOf(id);
      totals.replicaCount += sign;
      if (id === replicas[0]) totals.leaderCount += sign;
      if (partition.sizeBytes === undefined) totals.unknownSizeCount += sign;
      else totals.sizeBytes += sign * partition.sizeBytes;
    }
    if (countDistinct(replicas, (id) => this.#goal.machines?.get(id) ?? id) < replicas.length)
      this.#sharingMachine.add(partition, sign);
    const rackCount = countDistinct(replicas, (id) => this.#brokers.get(id)?.rack ?? id);
    if (rackCount < Math.min(replicas.length, this.#rackCount)) this.#sharingRack.add(partition, sign);
  }

  #totalsOf(id: number): Totals {
    let totals = this.#totals.get(id);
    if (totals === undefined)
      this.#totals.set(id, (totals = { replicaCount: 0, leaderCount: 0, sizeBytes: 0, unknownSizeCount: 0 }));
    return totals;
  }
}

function countDistinct(replicas: readonly number[], keyOf: (id: number) => unknown): number {
  return replicas
    .map(keyOf)
    .reduce<number>((count, key, i, keys) => count + Number(keys.indexOf(key) === i), 0);
}
