import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ConfigOperationType } from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { alterIsr, ControllerHarness, registration } from '../testing/controller-harness.ts';

const PREFERRED = 0;
const UNCLEAN = 1;
const { NONE, ELECTION_NOT_NEEDED, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;

/** Three brokers that all host a two-partition topic. */
function cluster(configs: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness({ 'auto.leader.rebalance.enable': 'false', ...configs });
  for (const id of [1, 2, 3]) harness.startBroker(id);
  harness.createTopic('a', [
    [1, 2, 3],
    [2, 3, 1],
  ]);
  return harness;
}

/**
 * Sends ElectLeaders and returns the error code of each partition. A null `requested` selects all partitions.
 */
function elect(
  harness: ControllerHarness,
  electionType: number,
  requested: Readonly<Record<string, number[]>> | null = null,
): Record<string, number> {
  const topicPartitions =
    requested && Object.entries(requested).map(([topic, partitions]) => ({ topic, partitions }));
  const { response } = harness.send(ApiKey.ELECT_LEADERS, { electionType, topicPartitions, timeoutMs: 1000 });
  assert.equal(response.errorCode, NONE);
  return Object.fromEntries(
    response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult.map(({ partitionId, errorCode }) => [`${topic}-${partitionId}`, errorCode]),
    ),
  );
}

/**
 * Fences and unfences broker 1, which loses its leaderships, then adds it back to the ISR of `partitions`.
 */
function bounceBroker(harness: ControllerHarness, partitions: readonly (readonly [string, number])[]): void {
  harness.heartbeat(1, { wantFence: true });
  harness.heartbeat(1);
  if (partitions.length > 0) alterIsr(harness, partitions, [1, 2, 3]);
}

suite('ElectLeaders', () => {
  test('makes the preferred replica the leader once it is in sync', () => {
    const harness = cluster();
    harness.heartbeat(1, { wantFence: true });
    harness.heartbeat(1);
    assert.equal(harness.partition('a', 0), '2 e1 isr=[2,3] elr=[] last=[]');
    assert.deepEqual(elect(harness, PREFERRED, { a: [0] }), {
      'a-0': ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
    });
    alterIsr(harness, [['a', 0]], [1, 2, 3]);
    assert.deepEqual(elect(harness, PREFERRED, { a: [0, 1, 2], b: [0] }), {
      'a-0': NONE,
      'a-1': ELECTION_NOT_NEEDED,
      'a-2': UNKNOWN_TOPIC_OR_PARTITION,
      'b-0': UNKNOWN_TOPIC_OR_PARTITION,
    });
    assert.equal(harness.partition('a', 0), '1 e2 isr=[1,2,3] elr=[] last=[]');
  });

  test('omits partitions that need no election when all partitions are requested', () => {
    const harness = cluster();
    assert.deepEqual(elect(harness, PREFERRED), {});
    bounceBroker(harness, [['a', 0]]);
    assert.deepEqual(elect(harness, PREFERRED), { 'a-0': NONE });
    assert.deepEqual(elect(harness, UNCLEAN), {});
  });

  test('elects an unclean leader for a leaderless partition regardless of the topic config', () => {
    const harness = cluster();
    assert.deepEqual(elect(harness, UNCLEAN, { a: [0] }), { 'a-0': ELECTION_NOT_NEEDED });
    for (const id of [1, 2, 3]) harness.heartbeat(id, { wantFence: true });
    assert.deepEqual(elect(harness, UNCLEAN, { a: [0] }), {
      'a-0': ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
    });
    harness.heartbeat(1);
    assert.equal(harness.partition('a', 0), '-1 e3 isr=[] elr=[3] last=[3]');
    assert.deepEqual(elect(harness, PREFERRED, { a: [0] }), {
      'a-0': ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
    });
    assert.deepEqual(elect(harness, UNCLEAN), { 'a-0': NONE, 'a-1': NONE });
    assert.equal(harness.partition('a', 0), '1 e4 isr=[1] elr=[] last=[] recovering');
  });

  test('changes a partition only once if it is listed twice, and rejects an unknown election type', () => {
    const harness = cluster();
    bounceBroker(harness, [['a', 0]]);
    const topicPartitions = [{ topic: 'a', partitions: [0, 0] }];
    const { records, response } = harness.send(ApiKey.ELECT_LEADERS, {
      electionType: PREFERRED,
      topicPartitions,
      timeoutMs: 1,
    });
    assert.deepEqual(records, ['PartitionChangeRecord v2 partitionId=0 topicId=a leader=1']);
    assert.equal(response.replicaElectionResults[0]?.partitionResult.length, 2);
    const unknown = harness.send(ApiKey.ELECT_LEADERS, { electionType: 2, topicPartitions, timeoutMs: 1 });
    assert.equal(unknown.response.errorCode, ErrorCode.INVALID_REQUEST);
  });
});

suite('automatic leader rebalancing', () => {
  const CONFIGS = {
    'auto.leader.rebalance.enable': 'true',
    'leader.imbalance.check.interval.seconds': '20',
  };

  /** Advances the clock while all brokers send heartbeats, and returns the generated records. */
  function advanceWithHeartbeats(harness: ControllerHarness, ms: number): string[] {
    const records: string[] = [];
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= 2000) {
      for (const id of [1, 2, 3]) records.push(...harness.heartbeat(id).records);
      records.push(...harness.advance(Math.min(remainingMs, 2000)));
    }
    return records;
  }

  test('elects a preferred replica at the first check after it rejoins the ISR', () => {
    const harness = cluster(CONFIGS);
    advanceWithHeartbeats(harness, 30_000);
    bounceBroker(harness, [['a', 0]]);
    assert.deepEqual(advanceWithHeartbeats(harness, 9999), []);
    assert.deepEqual(advanceWithHeartbeats(harness, 1), [
      'PartitionChangeRecord v2 partitionId=0 topicId=a leader=1',
    ]);
    assert.deepEqual(advanceWithHeartbeats(harness, 40_000), []);
  });

  test('does nothing if auto.leader.rebalance.enable is off or the preferred replica is not in sync', () => {
    const disabled = cluster({ ...CONFIGS, 'auto.leader.rebalance.enable': 'false' });
    bounceBroker(disabled, [['a', 0]]);
    assert.deepEqual(advanceWithHeartbeats(disabled, 40_000), []);
    const outOfSync = cluster(CONFIGS);
    bounceBroker(outOfSync, []);
    assert.deepEqual(advanceWithHeartbeats(outOfSync, 40_000), []);
    assert.equal(outOfSync.partition('a', 0), '2 e1 isr=[2,3] elr=[] last=[]');
  });

  test('runs in batches that interleave with other requests, and skips topics deleted in between', () => {
    const harness = cluster(CONFIGS);
    const count = 600;
    const replicas = Array.from({ length: count }, () => [1, 2, 3]);
    for (const name of ['b', 'c', 'd']) harness.createTopic(name, replicas);
    const all = ['b', 'c', 'd'].flatMap((name) => replicas.map((_, i) => [name, i] as const));
    bounceBroker(harness, all);
    advanceWithHeartbeats(harness, 18_000);
    for (const id of [1, 2, 3]) harness.heartbeat(id);
    harness.nowMs += 2000;
    const firstBatchSize = harness.tick().length;
    assert.ok(firstBatchSize > 0 && firstBatchSize < count, `${firstBatchSize}`);
    assert.ok((harness.controller.nextDeadlineMs() ?? Infinity) <= harness.nowMs, 'the next batch is due');
    const leaderCount = (name: string) =>
      replicas.filter((_, i) => harness.partition(name, i).startsWith('1 ')).length;
    const untouched =
      ['b', 'c', 'd'].find((name) => leaderCount(name) === 0) ??
      assert.fail('the first batch should leave at least one topic untouched');
    const topics = [{ name: untouched, topicId: 'AAAAAAAAAAAAAAAAAAAAAA' }];
    harness.send(ApiKey.DELETE_TOPICS, { topics, topicNames: [], timeoutMs: 1 });
    harness.advance(0);
    for (const name of ['b', 'c', 'd'].filter((topic) => topic !== untouched))
      assert.equal(leaderCount(name), count);
  });
});

test('with unclean election enabled, another replica takes over from the last in-sync replica and stays leader when the old one restarts', () => {
  const harness = cluster();
  const configs = [
    { name: 'unclean.leader.election.enable', configOperation: ConfigOperationType.SET, value: 'true' },
  ];
  harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
    resources: [{ resourceType: ConfigResourceType.BROKER, resourceName: '', configs }],
    validateOnly: false,
  });
  alterIsr(harness, [['a', 0]], [1]);
  harness.heartbeat(1, { wantFence: true });
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2] elr=[] last=[] recovering');
  harness.send(ApiKey.BROKER_REGISTRATION, registration(1, { incarnation: 2 }));
  harness.heartbeat(1);
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2] elr=[] last=[] recovering');
});

test('a replica whose directory is missing after a clean shutdown is not elected while another replica has all records', () => {
  const replacementDirs = ['replacedxxxxxxxxxxxxxA'];
  for (const logDirs of [replacementDirs, undefined]) {
    const harness = cluster({ 'min.insync.replicas': '2' });
    const previousBrokerEpoch = harness.controller.image.cluster.broker(1)?.epoch ?? -1;
    for (const id of [3, 2]) harness.heartbeat(id, { wantFence: true });
    // The first heartbeat starts the controlled shutdown, and the second completes it.
    for (let i = 0; i < 2; i++) harness.heartbeat(1, { wantShutDown: true });
    assert.equal(harness.partition('a', 0), '-1 e1 isr=[] elr=[1,2] last=[1]');
    harness.send(
      ApiKey.BROKER_REGISTRATION,
      registration(1, { previousBrokerEpoch, ...(logDirs && { logDirs }) }),
    );
    harness.heartbeat(1);
    // Broker 1 is elected only if it registered with its original directory.
    const isLeader = logDirs === undefined;
    assert.equal(
      harness.partition('a', 0),
      isLeader ? '1 e2 isr=[1] elr=[2] last=[]' : '-1 e1 isr=[] elr=[2] last=[1,2,3]',
    );
    harness.heartbeat(2);
    assert.match(harness.partition('a', 0), isLeader ? /^1 e2 isr=.1. / : /^2 e2 isr=.2. /);
  }
});

test('unclean.leader.election.enable is parsed ignoring case and surrounding whitespace', () => {
  for (const [resourceType, resourceName] of [
    [ConfigResourceType.BROKER, ''],
    [ConfigResourceType.TOPIC, 'a'],
  ] as const) {
    const harness = cluster();
    const configs = [
      { name: 'unclean.leader.election.enable', configOperation: ConfigOperationType.SET, value: 'True ' },
    ];
    harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
      resources: [{ resourceType, resourceName, configs }],
      validateOnly: false,
    });
    alterIsr(harness, [['a', 0]], [1]);
    harness.heartbeat(1, { wantFence: true });
    assert.equal(harness.partition('a', 0), '2 e1 isr=[2] elr=[] last=[] recovering');
  }
});
