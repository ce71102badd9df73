import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.ts';
import { finishSteps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { planPlacement } from '../../placement/placement-plan.ts';
import { DEFAULT_LIMITS } from '../../placement/placement.ts';
import { BalancerHarness, striped } from '../testing/balancer-harness.ts';
import { harnessRules } from '../testing/controller-harness.ts';
import { DiskReports } from './disk-reports.ts';
import { type CheckResult, PlacementCheck, REPLICAS_PER_GROUP } from './placement-check.ts';

const MIB = 1 << 20;

/** Adds an empty broker, and applies plans until none remains. `sizesMib` is by topic and partition. */
function addBroker(brokerCount: number, groupCount: number, sizesMib: readonly number[][]): CheckResult {
  const ids = Array.from({ length: brokerCount }, (_, id) => id);
  const harness = new BalancerHarness('advise', ids);
  for (const [topic, { length }] of sizesMib.entries())
    harness.createTopic(String(topic), striped(length, ids.slice(1), 2));
  for (let round = 0; round < 12 * groupCount; round++) {
    const result = check(harness, groupCount, sizesMib);
    if (result.plan === null) return result;
    const { topics } = harness.controller.image;
    harness.append(
      result.plan.queue.list(Infinity).map(({ topic, partition, replicas }) =>
        metadataRecord('PartitionRecord', {
          topicId: topics.byName(topic)?.id as Uuid,
          partitionId: partition,
          replicas: [...replicas],
          isr: [...replicas],
          leader: replicas[0] as number,
          removingReplicas: [],
          addingReplicas: [],
          leaderRecoveryState: 0,
          leaderEpoch: 0,
          partitionEpoch: 0,
          directories: [],
          eligibleLeaderReplicas: null,
          lastKnownElr: null,
        }),
      ),
    );
  }
  assert.fail(
    `the plans for ${groupCount} groups and ${brokerCount} brokers do not end: ${JSON.stringify(sizesMib)}`,
  );
}

function check(harness: BalancerHarness, groupCount: number, sizesMib: readonly number[][]): CheckResult {
  const { image } = harness.controller;
  const open = harness.running;
  const reports = new DiskReports();
  const replicas = [...image.topics.all()].flatMap(({ id: topicId, name }) =>
    (sizesMib[Number(name)] ?? []).map((mib, partition) => ({ topicId, partition, sizeBytes: mib * MIB })),
  );
  for (const id of open) reports.add(id, { volumes: [], replicas, unlistedCount: 0, unlistedBytes: 0 });
  const input = {
    image,
    replicaCount: groupCount * REPLICAS_PER_GROUP,
    settings: harnessRules().balancer(image.configs),
    brokers: {
      open,
      draining: [],
      maintenance: [],
      down: [],
      lost: [],
      absent: [],
      withStableDirectories: open,
      isOutage: false,
    },
    reports,
    isUrgentOnly: false,
  };
  return finishSteps(new PlacementCheck(input).run());
}

test('large partitions that no group can spread evenly by itself are balanced with even counts', () => {
  const sizesMib = Array.from({ length: 24 }, (_, topic) => [topic < 6 ? 10_000 : 20, ...Array(11).fill(20)]);
  for (const groupCount of [1, 2, 3, 4]) {
    const { loads, unmet } = addBroker(6, groupCount, sizesMib);
    assert.deepEqual(unmet, []);
    for (const load of loads) assert.deepEqual([load.replicaCount, load.sizeBytes], [96, 21_880 * MIB]);
  }
});

for (const [name, sizesOf] of Object.entries({
  'the first group does not fill an empty broker with its largest replicas': () =>
    Array.from({ length: 12 }, (_, partition) => 100 * (1 + partition)),
  'no group gives up even counts while another can exchange its large replicas': (topic: number) => [
    topic < 42 ? 100 : 10_000,
    ...Array(11).fill(100),
  ],
}))
  test(name, () => {
    const { loads, unmet } = addBroker(
      6,
      4,
      Array.from({ length: 48 }, (_, topic) => sizesOf(topic)),
    );
    assert.deepEqual([loads.map(({ replicaCount }) => replicaCount), unmet], [Array(6).fill(192), []]);
  });

test('the other groups make up for a large partition, with uneven counts', () => {
  const { unmet } = addBroker(4, 4, [[6000], ...Array(24).fill(Array(8).fill(100))]);
  assert.deepEqual(
    unmet.map(({ goal }) => goal).filter((goal) => goal !== 'leader-balance'),
    ['replica-balance'],
  );
});

test('a small group does its part, although it cannot reach the tolerance alone', () => {
  const partitions = [150, 150, 100, 100].map((mib, partition) => ({
    topic: 't',
    partition,
    replicas: [partition < 2 ? 0 : 1],
    sizeBytes: mib * MIB,
  }));
  const otherBytes = new Map([150, 100].map((mib, id) => [id, 99 * 2 * mib * MIB]));
  const { moves } = finishSteps(
    planPlacement(partitions, {
      brokers: [
        { id: 0, rack: null },
        { id: 1, rack: null },
      ],
      replicationFactor: null,
      limits: DEFAULT_LIMITS,
      group: { share: 0.01, otherBytes, effort: 'own-bytes' },
    }),
  );
  assert.deepEqual(
    moves.map(({ before, replicas }) => [before.sizeBytes, replicas]),
    [
      [150 * MIB, [1]],
      [100 * MIB, [0]],
    ],
  );
});

test('the groups do not keep undoing the plans of one another', () => {
  const seedCount = process.env.ODRADEK_ROUNDS === 'full' ? 1000 : 10;
  for (let seed = 1; seed <= seedCount; seed++) {
    const random = new Random(seed);
    const sizesMib = Array.from({ length: 4 + random.below(20) }, () => {
      const [scale, skew] = [10 ** random.below(4), random.below(5)];
      return Array.from({ length: 1 + random.below(24) }, () => scale * (1 + random.below(10)) ** skew);
    });
    const { loads } = addBroker(4 + random.below(6), 2 + random.below(5), sizesMib);
    assert.ok(
      loads.every(({ replicaCount }) => replicaCount > 0),
      `seed ${seed}`,
    );
  }
});
