import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClientFixture, MOCK_PORT } from '../../../../test/harness/mocks/client-fixture.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { createLogger, nullLogger } from '../../../base/logger.ts';
import { UNSECURED } from '../../../security/peer-security.ts';
import { LogHarness } from '../../../log/testing/log-harness.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import type { FetchRequest } from '../../../protocol/messages/fetch.ts';
import { assignOffsetAndEpoch } from '../../../records/batch.ts';
import { Follower } from '../../../replication/follower.ts';
import { ReplicationQuota } from '../../../replication/replication-quota.ts';
import { Counters } from '../../../server/counters.ts';
import { FollowerSession } from '../../../replication/follower-session.ts';
import { ReplicaFetchers } from './replica-fetchers.ts';

const LIMITS = {
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 1 << 20,
  maxPartitionBytes: 1 << 20,
  backoffMs: 1000,
  timeoutMs: 30_000,
};

function followerOf(harness: LogHarness, topic: string, topicId: string, partition: number): Follower {
  assert.ok(harness.manager !== null);
  const log = harness.manager.create(topic, partition, topicId);
  return new Follower(log, { leaderId: 1, leaderEpoch: 3, beganInSync: true });
}

function createFetchers(
  { clock, network }: Pick<ReturnType<typeof createClientFixture>, 'clock' | 'network'>,
  logger = nullLogger,
): ReplicaFetchers {
  return new ReplicaFetchers({
    brokerId: 2,
    brokerEpoch: () => 12,
    addressOf: () => ({ host: 'model', port: MOCK_PORT }),
    limits: LIMITS,
    quota: new ReplicationQuota(11, 1000),
    network,
    security: UNSECURED,
    counters: new Counters(),
    clock,
    logger,
  });
}

test('a silent connection for new partitions does not stall the main fetcher', () => {
  const { clock, network, broker } = createClientFixture();
  broker.createTopic('t', 2);
  const harness = new LogHarness().open();
  const follower = (partition: number): Follower =>
    followerOf(harness, 't', broker.topics.get('t')?.id ?? '', partition);
  const fetchers = createFetchers({ clock, network });
  let mainFetches = 0;
  let isHandedOver = false;
  broker.injectFault = ({ apiKey, body }) => {
    if (apiKey !== ApiKey.FETCH) return null;
    const { maxWaitMs, topics } = body as FetchRequest;
    // Only the interim fetcher uses a shorter wait.
    if (maxWaitMs < LIMITS.maxWaitMs) return 'silence';
    if (++mainFetches === 1) fetchers.follow(follower(1));
    isHandedOver ||= topics.some(({ partitions }) => partitions.some(({ partition }) => partition === 1));
    return null;
  };
  const startMs = clock.monotonicMs();
  fetchers.follow(follower(0));
  assert.ok(clock.runUntilTrue(() => isHandedOver));
  assert.ok(clock.monotonicMs() - startMs < 1000, `stalled for ${clock.monotonicMs() - startMs} ms`);
  fetchers.close();
});

test('a transient fetch error is logged once it persists, and does not hide a later error', () => {
  const { clock, network, broker } = createClientFixture();
  broker.createTopic('t', 3);
  const harness = new LogHarness().open();
  const errors: string[] = [];
  const sink = (line: string) => errors.push(JSON.parse(line).error);
  const logger = createLogger({ sink, wallMs: () => 0, format: 'json', level: 'warn' });
  const fetchers = createFetchers({ clock, network }, logger);
  const failFor = (errorCode: ErrorCode, durationMs: number) => {
    broker.injectFault = ({ apiKey }) => (apiKey === ApiKey.FETCH ? { errorCode } : null);
    clock.runFor(durationMs);
    return errors.splice(0);
  };
  for (const partition of [0, 1, 2])
    fetchers.follow(followerOf(harness, 't', broker.topics.get('t')?.id ?? '', partition));
  assert.deepEqual(failFor(ErrorCode.NOT_LEADER_OR_FOLLOWER, 25_000), []);
  assert.deepEqual(failFor(ErrorCode.NOT_LEADER_OR_FOLLOWER, 25_000), ['NOT_LEADER_OR_FOLLOWER']);
  assert.deepEqual(failFor(ErrorCode.KAFKA_STORAGE_ERROR, 5_000), Array(2).fill('KAFKA_STORAGE_ERROR'));
  fetchers.close();
});

test('without a fetch session, partitions with records take turns being first in the request', () => {
  const harness = new LogHarness().open();
  const idOf = (topic: string): string => Buffer.alloc(16, topic).toString('base64url');
  const followers = ['a', 'a', 'b', 'a', 'b'].map((topic, i) => followerOf(harness, topic, idOf(topic), i));
  const session = new FollowerSession(1 << 20);
  for (const follower of followers) session.include(follower);
  const served: number[] = [];
  for (let i = 0; i < 8; i++) {
    const requested = session.nextRequest().topics.flatMap(({ partitions }) => partitions);
    assert.equal(requested.length, followers.length);
    // Partition 0 is idle, and one partition fills a response.
    const index = requested.find(({ partition }) => partition !== 0)?.partition ?? -1;
    const follower = followers[index] as Follower;
    session.onResponse(ErrorCode.NONE, 0);
    harness.produce(harness.log(follower.topic, index), harness.batch(1));
    session.include(follower);
    served.push(index);
  }
  assert.deepEqual(served, [1, 2, 3, 4, 1, 2, 3, 4]);
});

for (const isLeaderCorrupt of [false, true])
  test(`gap verification ends if the leader's batches are ${isLeaderCorrupt ? 'corrupt' : 'gone'}`, () => {
    const { clock, network, broker } = createClientFixture();
    broker.createTopic('t', 1);
    const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
    harness.manager?.create('t', 0, broker.topics.get('t')?.id ?? '');
    const batch = harness.batch(1);
    assignOffsetAndEpoch(batch, 0, 5, 0);
    harness.produce(harness.log(), batch, { origin: 'replica' });
    harness.crash('process');
    const log = harness.open().log();
    assert.equal(log.refetchOffset, 0);
    if (isLeaderCorrupt)
      broker.injectFault = ({ apiKey }) =>
        apiKey === ApiKey.FETCH ? { errorCode: ErrorCode.CORRUPT_MESSAGE } : null;
    const fetchers = createFetchers({ clock, network });
    fetchers.follow(new Follower(log, { leaderId: 1, leaderEpoch: 3, beganInSync: false }));
    clock.runUntilTrue(() => log.refetchOffset === null || broker.requests.length > 10);
    harness.clock.runFor(50);
    assert.deepEqual([log.refetchOffset, log.logEndOffset], [null, isLeaderCorrupt ? 6 : 0]);
    fetchers.close();
  });

test('epoch lookups do not wait for a long poll each', () => {
  const { clock, network, broker } = createClientFixture();
  broker.createTopic('t', 2);
  const harness = new LogHarness().open();
  const [idle, corrupt] = [0, 1].map((i) => followerOf(harness, 't', broker.topics.get('t')?.id ?? '', i));
  assert.ok(idle && corrupt);
  harness.produce(corrupt.log, harness.batchOf(200));
  corrupt.log.segments[0]?.file.write(180, Buffer.alloc(10, 0xee));
  const progress = { verifiedOffset: 0, replacedBatches: 0, unrecoverableRanges: new Map() };
  corrupt.setRepairTask({ ...progress, isComplete: false, mayLackRecords: false, onComplete: () => {} });
  corrupt.prepare(() => {});
  assert.ok(harness.clock.runUntilTrue(() => corrupt.isReady));
  const waitsMs: number[] = [];
  broker.injectFault = ({ apiKey, body }) => {
    if (apiKey === ApiKey.FETCH) waitsMs.push((body as FetchRequest).maxWaitMs);
    return apiKey === ApiKey.OFFSET_FOR_LEADER_EPOCH ? 'silence' : null;
  };
  const fetchers = createFetchers({ clock, network });
  fetchers.follow(idle);
  fetchers.follow(corrupt);
  assert.ok(clock.runUntilTrue(() => waitsMs.length > 0));
  assert.deepEqual(waitsMs, [10]);
  fetchers.close();
});
