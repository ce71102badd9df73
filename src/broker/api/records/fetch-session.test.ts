import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { Random } from '../../../base/random.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { FetchRequest } from '../../../protocol/messages/fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { Counters } from '../../../server/counters.ts';
import type { FetchPartition } from './fetch-partition.ts';
import { type FetchPlan, FetchSessionCache } from './fetch-session.ts';
import type { Fetcher } from './fetcher.ts';

type Input = InputOf<typeof FetchRequest>;

const VERSION = 12;

function request(fields: Partial<Input>, version = VERSION): FetchRequest {
  const codec = codecOf(FetchRequest, version);
  return codec.decode(codec.encode({ maxWaitMs: 0, minBytes: 1, topics: [], ...fields }));
}

const CONSUMER: Fetcher = {
  connectionId: 1,
  principal: 'User:ANONYMOUS',
  replicaId: -1,
  brokerEpoch: -1,
  privileged: false,
  usesTopicIds: false,
  isolation: 'high-watermark',
  anyReplica: true,
  rack: '',
  acls: {},
  brokers: null,
};

function fetcher(fields: Partial<Fetcher> = {}): Fetcher {
  return { ...CONSUMER, ...fields };
}

function topics(...partitions: number[]): Input['topics'] {
  return [
    {
      topic: 't',
      partitions: partitions.map((partition) => ({
        partition,
        fetchOffset: 10 * partition,
        partitionMaxBytes: 100,
      })),
    },
  ];
}

function createCache(maxSessions = 10) {
  return new FetchSessionCache({ maxSessions }, new Random(1), new Counters());
}

/** Simulates a read that returned the given byte count per partition, and completes the plan. */
function complete(
  sessions: FetchSessionCache,
  plan: FetchPlan,
  bytes: Record<number, number> = {},
  nowMs = 0,
) {
  for (const partition of plan.partitions) {
    partition.errorCode = ErrorCode.NONE;
    partition.highWatermark = 5;
    partition.logStartOffset = 0;
    partition.lengthBytes = bytes[partition.partition] ?? 0;
  }
  return sessions.finish(plan, nowMs);
}

function partitionIndexes(partitions: readonly FetchPartition[]): number[] {
  return partitions.map(({ partition }) => partition);
}

function openSession(sessions: FetchSessionCache, partitions: number[], nowMs = 0): number {
  const plan = sessions.begin(request({ sessionEpoch: 0, topics: topics(...partitions) }), fetcher(), nowMs);
  return complete(sessions, plan, {}, nowMs).sessionId;
}

test('a sessionless fetch does not create a session', () => {
  const sessions = createCache();
  const plan = sessions.begin(request({ sessionEpoch: -1, topics: topics(0, 1) }), fetcher(), 0);
  const { sessionId, partitions } = complete(sessions, plan);
  assert.equal(sessionId, 0);
  assert.deepEqual(partitionIndexes(partitions), [0, 1]);
  assert.equal(sessions.size, 0);
});

test('a session can start empty and gain partitions later', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, []);
  assert.ok(sessionId > 0);
  sessions.checkInvariants();
  const next = sessions.begin(request({ sessionId, sessionEpoch: 1, topics: topics(3) }), fetcher(), 0);
  assert.deepEqual(partitionIndexes(complete(sessions, next).partitions), [3]);
});

test('a request superseded by a later one in its session fails and changes nothing', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0, 1]);
  const earlier = sessions.begin(request({ sessionId, sessionEpoch: 1 }), fetcher(), 0);
  const later = sessions.begin(request({ sessionId, sessionEpoch: 2 }), fetcher(), 0);
  assert.deepEqual(complete(sessions, earlier, { 1: 50 }), {
    errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH,
    sessionId,
    partitions: [],
  });
  const { errorCode, partitions } = complete(sessions, later, { 1: 50 });
  assert.equal(errorCode, ErrorCode.NONE);
  assert.deepEqual(partitionIndexes(partitions), [1]);
});

test('a session caches its partitions and responds only with those that changed', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0, 1, 2]);
  assert.ok(sessionId > 0);
  const unchanged = sessions.begin(request({ sessionId, sessionEpoch: 1 }), fetcher(), 0);
  assert.deepEqual(partitionIndexes(unchanged.partitions), [0, 1, 2]);
  assert.deepEqual(unchanged.partitions[2]?.fetchOffset, 20);
  assert.deepEqual(partitionIndexes(complete(sessions, unchanged).partitions), []);
  const withRecords = sessions.begin(request({ sessionId, sessionEpoch: 2 }), fetcher(), 0);
  assert.deepEqual(partitionIndexes(complete(sessions, withRecords, { 1: 50 }).partitions), [1]);
  sessions.checkInvariants();
});

test('a partition is included when its high watermark or log start offset changes, an error occurs or clears, or its epoch diverges', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0]);
  const included: boolean[] = [];
  const states: Partial<FetchPartition>[] = [
    { highWatermark: 5 },
    { highWatermark: 6 },
    { highWatermark: 6 },
    { highWatermark: 6, logStartOffset: 2 },
    { highWatermark: -1, logStartOffset: -1, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
    { highWatermark: 6, logStartOffset: 2 },
    { highWatermark: 6, logStartOffset: 2, divergingEpoch: { epoch: 1, endOffset: 3 } },
    // The follower has ignored the offsets next to the diverging epoch.
    { highWatermark: 6, logStartOffset: 2 },
    { highWatermark: 6, logStartOffset: 2 },
  ];
  for (const [i, state] of states.entries()) {
    const plan = sessions.begin(request({ sessionId, sessionEpoch: i + 1 }), fetcher(), 0);
    for (const partition of plan.partitions) {
      const read = {
        errorCode: ErrorCode.NONE,
        logStartOffset: 0,
        lengthBytes: 0,
        divergingEpoch: null,
        ...state,
      };
      Object.assign(partition, read);
    }
    included.push(sessions.finish(plan, 0).partitions.length > 0);
  }
  assert.deepEqual(included, [false, true, false, true, true, true, true, true, false]);
});

test('an incremental request adds, updates and removes partitions', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0, 1]);
  const plan = sessions.begin(
    request({
      sessionId,
      sessionEpoch: 1,
      topics: [
        {
          topic: 't',
          partitions: [
            { partition: 1, fetchOffset: 99, partitionMaxBytes: 7 },
            { partition: 5, fetchOffset: 0, partitionMaxBytes: 1 },
          ],
        },
      ],
      forgottenTopicsData: [
        { topic: 't', partitions: [0, 77] },
        { topic: 'unknown', partitions: [0] },
      ],
    }),
    fetcher(),
    0,
  );
  assert.deepEqual(partitionIndexes(plan.partitions), [1, 5]);
  assert.equal(plan.partitions[0]?.fetchOffset, 99);
  assert.equal(plan.partitions[0]?.maxBytes, 7);
  complete(sessions, plan);
  const last = sessions.begin(
    request({ sessionId, sessionEpoch: 2, forgottenTopicsData: [{ topic: 't', partitions: [1, 5] }] }),
    fetcher(),
    0,
  );
  assert.equal(last.errorCode, ErrorCode.NONE);
  assert.deepEqual(complete(sessions, last), { errorCode: ErrorCode.NONE, sessionId: 0, partitions: [] });
  assert.equal(sessions.size, 0);
});

test('partitions that returned records are read after those that did not', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0, 1, 2, 3]);
  complete(sessions, sessions.begin(request({ sessionId, sessionEpoch: 1 }), fetcher(), 0), {
    0: 10,
    2: 10,
  });
  const next = sessions.begin(request({ sessionId, sessionEpoch: 2 }), fetcher(), 0);
  assert.deepEqual(partitionIndexes(next.partitions), [1, 3, 0, 2]);
});

test('an unknown session id, a wrong epoch and a switch between topic names and ids are rejected', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0]);
  const errorCodeFor = (fields: Partial<Input>, version = VERSION) =>
    sessions.begin(request(fields, version), fetcher({ usesTopicIds: version >= 13 }), 0).errorCode;
  assert.equal(
    errorCodeFor({ sessionId: sessionId + 1, sessionEpoch: 1 }),
    ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  );
  assert.equal(errorCodeFor({ sessionId, sessionEpoch: 2 }), ErrorCode.INVALID_FETCH_SESSION_EPOCH);
  assert.equal(errorCodeFor({ sessionId, sessionEpoch: 1 }, 13), ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
  assert.equal(errorCodeFor({ sessionId, sessionEpoch: 1 }), ErrorCode.NONE);
  assert.equal(errorCodeFor({ sessionId, sessionEpoch: 1 }), ErrorCode.INVALID_FETCH_SESSION_EPOCH);
  assert.equal(errorCodeFor({ sessionId, sessionEpoch: 2 }), ErrorCode.NONE);
});

test('epoch -1 or 0 with a session id closes that session', () => {
  const sessions = createCache();
  const first = openSession(sessions, [0]);
  complete(
    sessions,
    sessions.begin(request({ sessionId: first, sessionEpoch: -1, topics: topics(0) }), fetcher(), 0),
  );
  assert.equal(sessions.size, 0);
  const second = openSession(sessions, [0]);
  const replaced = sessions.begin(
    request({ sessionId: second, sessionEpoch: 0, topics: topics(0) }),
    fetcher(),
    0,
  );
  const third = complete(sessions, replaced).sessionId;
  assert.notEqual(third, second);
  assert.equal(sessions.size, 1);
});

test('the epoch wraps from 2147483647 to 1', () => {
  const sessions = createCache();
  const sessionId = openSession(sessions, [0]);
  const plan = sessions.begin(request({ sessionId, sessionEpoch: 1 }), fetcher(), 0);
  (plan.session as { epoch: number }).epoch = 0x7fffffff;
  sessions.begin(request({ sessionId, sessionEpoch: 0x7fffffff }), fetcher(), 0);
  assert.equal(
    sessions.begin(request({ sessionId, sessionEpoch: 1 }), fetcher(), 0).errorCode,
    ErrorCode.NONE,
  );
});

test('a full cache admits a session of the same size only after another has been idle for two minutes', () => {
  const sessions = createCache(2);
  const first = openSession(sessions, [0], 0);
  openSession(sessions, [1], 100_000);
  assert.equal(openSession(sessions, [2], 110_000), 0);
  const third = openSession(sessions, [2], 120_001);
  assert.ok(third > 0);
  assert.equal(sessions.size, 2);
  const evicted = sessions.begin(request({ sessionId: first, sessionEpoch: 1 }), fetcher(), 120_001);
  assert.equal(evicted.errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
});

test('an active session is evicted only by a larger session, and only when it is more than two minutes old', () => {
  const sessions = createCache(1);
  const sessionId = openSession(sessions, [0], 0);
  let epoch = 1;
  const fetchAt = (nowMs: number) =>
    complete(
      sessions,
      sessions.begin(request({ sessionId, sessionEpoch: epoch++ }), fetcher(), nowMs),
      {},
      nowMs,
    );
  fetchAt(60_000);
  assert.equal(openSession(sessions, [0, 1], 60_001), 0);
  fetchAt(121_000);
  assert.equal(openSession(sessions, [5], 121_001), 0);
  assert.ok(openSession(sessions, [0, 1], 121_002) > 0);
  assert.equal(sessions.size, 1);
});

test('a follower session evicts a consumer session', () => {
  const sessions = createCache(1);
  openSession(sessions, [0, 1], 0);
  const plan = sessions.begin(
    request({ sessionEpoch: 0, topics: topics(0) }),
    fetcher({ privileged: true }),
    1,
  );
  assert.ok(complete(sessions, plan, {}, 1).sessionId > 0);
  const consumer = sessions.begin(request({ sessionEpoch: 0, topics: topics(0, 1, 2) }), fetcher(), 2);
  assert.equal(complete(sessions, consumer, {}, 2).sessionId, 0);
});

test('a partition listed twice in a full fetch is cached once', () => {
  const sessions = createCache();
  const plan = sessions.begin(
    request({ sessionEpoch: 0, topics: [...topics(0), ...topics(0)] }),
    fetcher(),
    0,
  );
  assert.deepEqual(partitionIndexes(complete(sessions, plan).partitions), [0]);
  sessions.checkInvariants();
});
