import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../base/random.ts';
import { finishSteps } from '../base/steps.ts';
import { planPlacement } from './placement-plan.ts';
import { PlacementSurvey } from './placement-survey.ts';
import { DEFAULT_LIMITS, type PartitionState, type PlacementBroker } from './placement.ts';

const MIB = 1 << 20;

/** A cluster whose disks hold nothing but the replicas. */
class Cluster {
  partitions: PartitionState[] = [];
  brokers: (PlacementBroker & { totalMib?: number })[];

  constructor(brokerCount: number) {
    this.brokers = Array.from({ length: brokerCount }, (_, id) => ({ id, rack: null }));
  }

  addTopic(sizesMib: readonly number[], brokerIds: readonly number[], factor = 1): this {
    const topic = `t${this.partitions.length}`;
    for (const [partition, mib] of sizesMib.entries()) {
      const replicas = brokerIds.map((_, i) => brokerIds[(partition + i) % brokerIds.length] as number);
      this.partitions.push({ topic, partition, replicas: replicas.slice(0, factor), sizeBytes: mib * MIB });
    }
    return this;
  }

  get mib(): number[] {
    return this.#sum(({ sizeBytes = 0 }) => sizeBytes / MIB);
  }

  counts(topic: string): number[] {
    return this.#sum((partition) => Number(partition.topic === topic));
  }

  /** Plans and applies the moves. */
  rebalance() {
    const brokers = this.brokers.map(({ totalMib = 1e9, ...broker }) => {
      const [totalBytes, usedBytes] = [totalMib * MIB, (this.mib[broker.id] as number) * MIB];
      return { ...broker, disk: { totalBytes, usedBytes, freeBytes: totalBytes - usedBytes } };
    });
    const goal = { brokers, replicationFactor: null, limits: DEFAULT_LIMITS };
    const { moves } = finishSteps(planPlacement(this.partitions, goal));
    const survey = new PlacementSurvey(goal);
    for (const partition of this.partitions) survey.add(partition);
    for (const move of moves) survey.apply(move);
    const targets = new Map(moves.map(({ before, replicas }) => [before, replicas]));
    this.partitions = this.partitions.map((each) => ({
      ...each,
      replicas: targets.get(each) ?? each.replicas,
    }));
    return { moves, unmet: survey.unmetGoals() };
  }

  #sum(valueOf: (partition: PartitionState) => number): number[] {
    return this.brokers.map(({ id }) =>
      this.partitions.reduce((sum, each) => sum + (each.replicas.includes(id) ? valueOf(each) : 0), 0),
    );
  }
}

const repeat = (count: number, mib: number): number[] => Array.from({ length: count }, () => mib);

test('a new broker receives its share of the bytes, not just the empty partitions', () => {
  const cluster = new Cluster(4).addTopic([...repeat(12, 3), ...repeat(12, 0)], [0, 1, 2]);
  const { moves, unmet } = cluster.rebalance();
  assert.deepEqual(
    [cluster.mib, cluster.counts('t0'), moves.length, unmet],
    [repeat(4, 9), repeat(4, 6), 6, []],
  );
});

test('topics are spread even if the bytes are already balanced', () => {
  const cluster = new Cluster(4).addTopic(repeat(4, 100), [0, 1]).addTopic(repeat(4, 100), [2, 3]);
  cluster.rebalance();
  assert.deepEqual([cluster.counts('t0'), cluster.counts('t4')], [repeat(4, 1), repeat(4, 1)]);
});

test('even bytes take precedence over even counts, except for negligible partitions', () => {
  const cluster = new Cluster(2).addTopic([1000], [0]).addTopic(repeat(20, 100), [0, 1]);
  cluster.addTopic(repeat(10, 0.001), [0]).rebalance();
  assert.deepEqual(
    [cluster.counts('t1'), cluster.counts('t21')],
    [
      [5, 15],
      [5, 5],
    ],
  );
  assert.deepEqual(cluster.rebalance().moves, []);
});

test('a partition that is too large to balance is reported and not moved', () => {
  const { moves, unmet } = new Cluster(2).addTopic([1024], [0]).rebalance();
  assert.deepEqual([moves, unmet.map(({ goal }) => goal)], [[], ['disk-balance']]);
  assert.match(unmet[0]?.message ?? '', /^Broker 0 has 1 GiB, and broker 1 has 0 B\./);
});

test('a disk above 80 % is relieved to 70 %, and balancing does not refill it', () => {
  const cluster = new Cluster(3).addTopic(repeat(27, 100), [0, 1, 2]);
  cluster.brokers[0] = { id: 0, rack: null, totalMib: 1000 };
  assert.deepEqual(
    cluster.rebalance().moves.map(({ goal }) => goal),
    ['disk-space', 'disk-space'],
  );
  assert.deepEqual(cluster.mib, [700, 1000, 1000]);
  assert.deepEqual(cluster.rebalance().moves, []);
});

test('a full disk is reported instead of filling another one', () => {
  const cluster = new Cluster(2).addTopic(repeat(18, 100), [0, 1]);
  cluster.brokers = [1000, 1300].map((totalMib, id) => ({ id, rack: null, totalMib }));
  const { moves, unmet } = cluster.rebalance();
  assert.deepEqual(moves, []);
  assert.match(unmet[0]?.message ?? '', /too high on broker 0 \(90%\)/);
});

test('draining the last broker of a rack reports the partitions that end up in one rack', () => {
  const cluster = new Cluster(3).addTopic([1], [0, 2], 2);
  cluster.brokers = [
    { id: 0, rack: 'a' },
    { id: 1, rack: 'a' },
    { id: 2, rack: 'b', state: 'leaving' },
  ];
  assert.match(cluster.rebalance().unmet[0]?.message ?? '', /share a rack in 1 partition \(t0:0\)/);
});

test('a closed broker keeps its replicas and receives none, and pinned partitions stay', () => {
  const cluster = new Cluster(3).addTopic(repeat(8, 100), [0]).addTopic([100], [2]);
  cluster.brokers[2] = { id: 2, rack: null, state: 'closed' };
  cluster.partitions = cluster.partitions.map((each, i) => ({ ...each, isPinned: i < 5 }));
  assert.deepEqual(
    cluster.rebalance().moves.map(({ partition }) => partition),
    [5, 6, 7],
  );
  assert.deepEqual(cluster.mib, [500, 300, 100]);
});

test('repeated planning converges for any sizes, racks and disks', () => {
  const seedCount = process.env.ODRADEK_ROUNDS === 'full' ? 10_000 : 100;
  for (let seed = 1; seed <= seedCount; seed++) {
    const random = new Random(seed);
    const cluster = new Cluster(4 + random.below(4));
    for (let topics = 1 + random.below(8); topics > 0; topics--) {
      const [scale, skew] = [10 ** random.below(4), random.below(4)];
      const sizes = repeat(1 + random.below(24), 0).map(() => scale * (1 + random.below(10)) ** skew);
      cluster.addTopic(sizes, [0, 1, 2], 1 + random.below(3));
    }
    const [rackCount, maxMib] = [random.below(4), Math.max(...cluster.mib)];
    cluster.brokers = cluster.brokers.map(({ id }) => ({
      id,
      rack: rackCount < 2 ? null : String(id % rackCount),
      totalMib: seed % 2 === 0 ? 1e9 : maxMib * (1 + random.below(10) / 10),
    }));
    const factors = cluster.partitions.map(({ replicas }) => replicas.length);
    for (let round = 0; cluster.rebalance().moves.length > 0; round++) assert.ok(round < 8, `seed ${seed}`);
    assert.deepEqual(
      cluster.partitions.map(({ replicas }) => new Set(replicas).size),
      factors,
    );
  }
});
