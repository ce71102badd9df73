import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { IsolationLevel } from '../../src/client/list-offsets.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { isEvent } from '../harness/logged-events.ts';
import { DeleteTopics, Fetch } from './helpers/apis.ts';
import { batchOf, BrokerHarness, compute, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { advanceUntil, testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

test('a response has records for at most 512 partitions, and the next fetch returns the rest, with or without a session', async () => {
  const env = createVirtualEnv();
  try {
    const harness = await BrokerHarness.open(env);
    const count = 700;
    await harness.createTopic('wide', count);
    const produced = Array.from({ length: count }, (_, partition) =>
      harness.sendProduce('wide', batchOf([`${partition}`]), { partition }),
    );
    await env.wait(Promise.all(produced));
    const remaining = new Set(Array.from({ length: count }, (_, partition) => partition));
    const limits = { maxWaitMs: 100, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 0 };
    const fetch = async (sessionId: number, sessionEpoch: number, partitions: readonly number[]) => {
      const requested = partitions.map((partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes: 1 << 20,
      }));
      const topics = requested.length === 0 ? [] : [{ topic: 'wide', partitions: requested }];
      const response = await env.wait(
        harness.client.call(Fetch, 12, { ...limits, sessionId, sessionEpoch, topics }),
      );
      const withRecords = (response.responses[0]?.partitions ?? []).filter(
        ({ records }) => (records?.length ?? 0) > 0,
      );
      for (const { partitionIndex } of withRecords) remaining.delete(partitionIndex);
      return { sessionId: response.sessionId, withRecords: withRecords.length };
    };
    const first = await fetch(0, 0, [...remaining]);
    assert.equal(first.withRecords, 512);
    await fetch(first.sessionId, 1, []);
    assert.equal(remaining.size, 0);
    const all = Array.from({ length: count }, (_, partition) => partition);
    for (const partition of all) remaining.add(partition);
    await fetch(0, -1, all);
    await fetch(0, -1, all);
    assert.equal(remaining.size, 0);
  } finally {
    await env.end();
  }
});

test('a backlog counts toward minBytes although reads stop at batch and segment boundaries', async (t) => {
  const env = createVirtualEnv();
  t.after(() => env.end());
  const harness = await BrokerHarness.open(env);
  const reader = await env.connect(harness.broker);
  const batch = batchOf(['x'.repeat(16_000)]);
  const options = { minBytes: 1 << 20, maxBytes: 50 << 20, maxWaitMs: 500 };
  const { counters } = harness.broker;
  for (const segmentBytes of [1 << 30, 1 << 20]) {
    const topic = `t${segmentBytes}`;
    await harness.createTopic(topic, 1, { 'segment.bytes': `${segmentBytes}` });
    for (let i = 0; i < 70; i++) await harness.produce(topic, batch);
    const { fetchesDelayed } = counters;
    assert.equal(recordsIn((await harness.fetch(topic, 0, options)).records).length, 65);
    assert.equal(counters.fetchesDelayed, fetchesDelayed);
    // A short backlog waits, but only until it has grown.
    const delayed = harness.sendFetch(topic, 65, { ...options, maxWaitMs: 2 ** 30 }, reader);
    for (let i = 0; i < 61; i++) await harness.produce(topic, batch);
    const { responses } = await env.wait(delayed);
    assert.equal(recordsIn(responses[0]?.partitions[0]?.records ?? null).length, 65);
  }
});

test('only the Fetch versions of kafka-go end a response at a run of empty batches', async (t) => {
  const env = createVirtualEnv();
  t.after(() => env.end());
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1, { 'cleanup.policy': 'compact', 'segment.ms': '1000' });
  // The header of each producer's last batch outlives its record.
  for (const [producerId, key] of ['first', 'hot', 'hot', 'hot', 'active'].entries()) {
    if (key === 'active') await env.advance(2000);
    const records = [{ key: Buffer.from(key), value: Buffer.from(key), timestampMs: env.wallMs() }];
    await harness.produce(
      't',
      buildBatch({ records, producerId, producerEpoch: 0, baseSequence: 0 }, compute),
    );
  }
  await env.advance(60_000);
  const valuesAt = async (offset: number, version: number) =>
    valuesOf(recordsIn((await harness.fetch('t', offset, { version })).records));
  assert.deepEqual(await valuesAt(0, 10), ['first']);
  assert.deepEqual(await valuesAt(2, 10), ['hot']);
  assert.deepEqual(await valuesAt(0, 11), ['first', 'hot']);
});

testInEnvs('a long poll completes as soon as a record arrives', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const reader = await env.connect(harness.broker);
  const fetched = harness.sendFetch('t', 0, { maxWaitMs: 20_000 }, reader);
  await env.advance(150);
  assert.equal(reader.receivedCorrelationIds.length, 0);
  await harness.produce('t', batchOf(['now']));
  const response = await env.wait(fetched);
  assert.deepEqual(valuesOf(recordsIn(response.responses[0]?.partitions[0]?.records ?? null)), ['now']);
  assert.equal(harness.broker.counters.fetchesDelayed, 1);
});

testInEnvs('a long poll returns empty after max wait', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const startMs = env.nowMs();
  const result = await harness.fetch('t', 0, { maxWaitMs: 300 });
  const elapsedMs = env.nowMs() - startMs;
  assert.equal(result.errorCode, ErrorCode.NONE);
  assert.equal(result.records?.length, 0);
  assert.ok(elapsedMs >= 299, `took ${elapsedMs} ms`);
  if (env.name === 'virtual') assert.ok(elapsedMs < 320, `took ${elapsedMs} ms`);
});

/**
 * Fetches partition 0 of each topic by ID, with a max wait of 400 ms. A session epoch of 0 creates a session,
 * and an epoch of -1 fetches without one. `waited` in the result means that the fetch took the full max wait.
 */
async function fetchTopics(
  harness: BrokerHarness,
  requested: readonly { readonly topicId: string; readonly [field: string]: unknown }[],
  session: { readonly sessionId: number; readonly sessionEpoch: number },
) {
  const { env, client } = harness;
  const startMs = env.nowMs();
  const response = await env.wait(
    client.call(Fetch, 16, {
      maxWaitMs: 400,
      minBytes: 1,
      maxBytes: 1 << 20,
      ...session,
      topics: requested.map(({ topicId, ...fields }) => ({
        topicId,
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000, ...fields }],
      })),
    }),
  );
  const errors = response.responses.map(({ topicId, partitions }) => [topicId, partitions[0]?.errorCode]);
  return { sessionId: response.sessionId, waited: env.nowMs() - startMs >= 399, errors };
}

testInEnvs('a deleted topic does not end the long poll for the other topics', async (env) => {
  const harness = await BrokerHarness.open(env);
  const deletedTopic = await harness.createTopic('gone');
  const idle = await harness.createTopic('idle');
  const inSession = (sessionId: number, sessionEpoch: number) => ({ sessionId, sessionEpoch });
  const both = [{ topicId: deletedTopic }, { topicId: idle }];
  const { sessionId } = await fetchTopics(harness, both, inSession(0, 0));
  await env.wait(
    harness.client.call(DeleteTopics, 6, { topics: [{ topicId: deletedTopic }], timeoutMs: 1000 }),
  );
  const deletedTopicErrors = [[deletedTopic, ErrorCode.UNKNOWN_TOPIC_ID]];
  for (const epoch of [1, 2, 3]) {
    const response = await fetchTopics(harness, [], inSession(sessionId, epoch));
    assert.deepEqual(response, { sessionId, waited: true, errors: deletedTopicErrors });
  }
  const fullFetch = await fetchTopics(harness, both, inSession(0, -1));
  assert.equal(fullFetch.waited, true);
  assert.deepEqual(fullFetch.errors, [...deletedTopicErrors, [idle, ErrorCode.NONE]]);
  // With only the deleted topic in the request, there is nothing to wait for.
  const deletedOnly = await fetchTopics(harness, [{ topicId: deletedTopic }], inSession(0, -1));
  assert.deepEqual(deletedOnly, { sessionId: 0, waited: false, errors: deletedTopicErrors });
  // In a session, only the first fetch returns the error immediately. Later fetches wait as usual.
  const first = await fetchTopics(harness, [{ topicId: deletedTopic }], inSession(0, 0));
  assert.equal(first.waited, false);
  const second = await fetchTopics(harness, [], inSession(first.sessionId, 1));
  assert.deepEqual(second, { sessionId: first.sessionId, waited: true, errors: deletedTopicErrors });
  // A new record still ends the wait, and the response includes both topics.
  const reader = await env.connect(harness.broker);
  const fetched = reader.call(Fetch, 12, {
    maxWaitMs: 20_000,
    minBytes: 1,
    sessionEpoch: -1,
    topics: ['gone', 'idle'].map((topic) => ({
      topic,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }],
    })),
  });
  await env.advance(50);
  assert.equal(reader.receivedCorrelationIds.length, 0);
  await harness.produce('idle', batchOf(['x']));
  const results = (await env.wait(fetched)).responses.map(({ partitions }) => partitions[0]);
  assert.deepEqual(
    results.map((result) => [result?.errorCode, recordsIn(result?.records ?? null).length]),
    [
      [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0],
      [ErrorCode.NONE, 1],
    ],
  );
});

testInEnvs('an error that the client can act on is returned immediately', async (env) => {
  const harness = await BrokerHarness.open(env);
  const topicId = await harness.createTopic('t');
  const idle = await harness.createTopic('idle');
  // The restart bumps the leader epoch, so that epoch 0 is fenced.
  await harness.restart();
  const cases = [
    [{ fetchOffset: 7 }, ErrorCode.OFFSET_OUT_OF_RANGE],
    [{ currentLeaderEpoch: 0 }, ErrorCode.FENCED_LEADER_EPOCH],
    [{ currentLeaderEpoch: 99 }, ErrorCode.UNKNOWN_LEADER_EPOCH],
  ] as const;
  for (const [fields, errorCode] of cases) {
    const requested = [{ topicId: idle }, { topicId, ...fields }];
    const { waited, errors } = await fetchTopics(harness, requested, { sessionId: 0, sessionEpoch: -1 });
    assert.equal(waited, false);
    assert.deepEqual(errors[1], [topicId, errorCode]);
  }
});

testInEnvs('a long poll waits for minBytes across all its partitions', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 2);
  const reader = await env.connect(harness.broker);
  const batch = batchOf(['x'.repeat(100)]);
  const fetched = reader.call(Fetch, 12, {
    maxWaitMs: 20_000,
    minBytes: batch.length * 3,
    sessionEpoch: -1,
    topics: [
      {
        topic: 't',
        partitions: [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 10_000 })),
      },
    ],
  });
  await harness.produce('t', batch);
  await harness.produce('t', batchOf(['x'.repeat(100)]), { partition: 1 });
  await env.advance(50);
  assert.equal(reader.receivedCorrelationIds.length, 0);
  await harness.produce('t', batchOf(['x'.repeat(100)]));
  const response = await env.wait(fetched);
  const sizes = response.responses[0]?.partitions.map(({ records }) => records?.length);
  assert.deepEqual(sizes, [batch.length * 2, batch.length]);
});

testInEnvs(
  'closing a connection with a delayed fetch causes no handler failure when records arrive later',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t');
    const reader = await env.connect(harness.broker);
    const fetched = harness.sendFetch('t', 0, { maxWaitMs: 20_000 }, reader);
    fetched.catch(() => {});
    await env.advance(50);
    reader.close();
    await env.advance(50);
    assert.equal((await harness.produce('t', batchOf(['x']))).errorCode, ErrorCode.NONE);
    assert.equal(harness.broker.counters.handlerFailures, 0);
    harness.broker.checkInvariants();
  },
);

testInEnvs(
  'byte limits are enforced, except that the first batch is always returned in full',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t', 2);
    const value = 'v'.repeat(1000);
    const size = batchOf([value]).length;
    for (let i = 0; i < 5; i++) {
      for (const partition of [0, 1]) await harness.produce('t', batchOf([value]), { partition });
    }
    const fetch = async (maxBytes: number, partitionMaxBytes: number) => {
      const response = await env.wait(
        harness.client.call(Fetch, 12, {
          maxWaitMs: 0,
          minBytes: 1,
          maxBytes,
          sessionEpoch: -1,
          topics: [
            {
              topic: 't',
              partitions: [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes })),
            },
          ],
        }),
      );
      return response.responses[0]?.partitions.map(({ records }) => recordsIn(records).length);
    };
    assert.deepEqual(await fetch(1 << 20, 1 << 20), [5, 5]);
    assert.deepEqual(await fetch(1 << 20, size * 2), [2, 2]);
    assert.deepEqual(await fetch(size * 3, 1 << 20), [3, 0]);
    assert.deepEqual(await fetch(1, 1 << 20), [1, 0]);
    assert.deepEqual(await fetch(1 << 20, 1), [1, 0]);
    assert.deepEqual(await fetch(0, 0), [1, 0]);
  },
);

testInEnvs('a fetch can start inside a batch and continue across segments', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1, { 'segment.bytes': '1048576' });
  const expected: string[] = [];
  for (let i = 0; i < 30; i++) {
    const values = [0, 1, 2].map((n) => `${i}.${n} ${'x'.repeat(30_000)}`);
    expected.push(...values);
    await harness.produce('t', batchOf(values), { acks: 1 });
  }
  assert.deepEqual(await harness.readAll('t'), expected);
  for (const offset of [1, 2, 34, 35, 89]) {
    const { records } = await harness.fetch('t', offset);
    assert.equal(valuesOf(recordsIn(records, offset))[0], expected[offset]);
  }
});

testInEnvs(
  'unknown partitions, out-of-range offsets, wrong epochs and unknown topic IDs return errors',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const topicId = await harness.createTopic('t');
    await harness.produce('t', batchOf(['a', 'b']));
    const errorCodeOf = async (offset: number, options = {}, topic = 't') =>
      (await harness.fetch(topic, offset, options)).errorCode;
    assert.equal(await errorCodeOf(0, {}, 'unknown'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    assert.equal(await errorCodeOf(0, { partition: 7 }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    assert.equal(await errorCodeOf(2), ErrorCode.NONE);
    assert.equal(await errorCodeOf(3), ErrorCode.OFFSET_OUT_OF_RANGE);
    assert.equal(await errorCodeOf(-1), ErrorCode.OFFSET_OUT_OF_RANGE);
    assert.equal(
      await errorCodeOf(0, { partitionFields: { currentLeaderEpoch: 99 } }),
      ErrorCode.UNKNOWN_LEADER_EPOCH,
    );
    assert.equal(await errorCodeOf(0, { partitionFields: { currentLeaderEpoch: 0 } }), ErrorCode.NONE);
    const byId = async (id: string, version = 16) =>
      env.wait(
        harness.client.call(Fetch, version, {
          maxWaitMs: 0,
          minBytes: 1,
          sessionEpoch: -1,
          topics: [{ topicId: id, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
        }),
      );
    for (let version = 13; version <= 18; version++) {
      const response = await byId(topicId, version);
      assert.equal(response.responses[0]?.topicId, topicId);
      assert.deepEqual(valuesOf(recordsIn(response.responses[0]?.partitions[0]?.records ?? null)), [
        'a',
        'b',
      ]);
    }
    const unknown = await byId('AAAAAAAAAAAAAAAAAAAAAg');
    assert.equal(unknown.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
  },
);

testInEnvs('a restart bumps the leader epoch, and a fenced fetch returns the current leader', async (env) => {
  const harness = await BrokerHarness.open(env);
  const topicId = await harness.createTopic('t');
  await harness.produce('t', batchOf(['a']));
  const leaderEpoch = async () => (await harness.metadata(['t'])).topics[0]?.partitions[0]?.leaderEpoch ?? -1;
  const before = await leaderEpoch();
  await harness.restart();
  const after = await leaderEpoch();
  assert.ok(after > before, `epoch ${after} must be greater than ${before}`);
  const fenced = await env.wait(
    harness.client.call(Fetch, 16, {
      maxWaitMs: 5000,
      minBytes: 1,
      sessionEpoch: -1,
      topics: [
        {
          topicId,
          partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000, currentLeaderEpoch: before }],
        },
      ],
    }),
  );
  const result = fenced.responses[0]?.partitions[0];
  assert.equal(result?.errorCode, ErrorCode.FENCED_LEADER_EPOCH);
  assert.deepEqual(
    { leaderId: result?.currentLeader.leaderId, leaderEpoch: result?.currentLeader.leaderEpoch },
    { leaderId: 1, leaderEpoch: after },
  );
  assert.equal(fenced.nodeEndpoints[0]?.nodeId, 1);
  await harness.produce('t', batchOf(['b']));
  // The old epoch ends at offset 1, so a fetcher that claims offset 2 in that epoch has diverged.
  const divergingEpochFor = async (lastFetchedEpoch: number, offset: number) =>
    (await harness.fetch('t', offset, { partitionFields: { lastFetchedEpoch } })).divergingEpoch;
  assert.deepEqual((await divergingEpochFor(before, 1)).epoch, -1);
  assert.deepEqual((await divergingEpochFor(before, 2)).epoch, before);
  assert.deepEqual((await divergingEpochFor(before, 2)).endOffset, 1);
});

testInEnvs('a fetch session returns incremental responses and is lost on restart', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 3);
  const fetchInSession = (
    sessionId: number,
    sessionEpoch: number,
    partitions: number[] = [],
    fetchOffset = 0,
  ) =>
    env.wait(
      harness.client.call(Fetch, 12, {
        maxWaitMs: 0,
        minBytes: 1,
        sessionId,
        sessionEpoch,
        topics: [
          {
            topic: 't',
            partitions: partitions.map((partition) => ({
              partition,
              fetchOffset,
              partitionMaxBytes: 10_000,
            })),
          },
        ],
      }),
    );
  const first = await fetchInSession(0, 0, [0, 1, 2]);
  assert.ok(first.sessionId > 0);
  assert.equal(first.responses[0]?.partitions.length, 3);
  assert.deepEqual((await fetchInSession(first.sessionId, 1)).responses, []);
  await harness.produce('t', batchOf(['x']), { partition: 2 });
  const changed = await fetchInSession(first.sessionId, 2);
  assert.deepEqual(
    changed.responses.map(({ topic, partitions }) => [
      topic,
      partitions.map(({ partitionIndex }) => partitionIndex),
    ]),
    [['t', [2]]],
  );
  const moved = await fetchInSession(first.sessionId, 3, [2], 1);
  assert.deepEqual(moved.responses, []);
  assert.equal((await fetchInSession(first.sessionId, 3)).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
  await harness.restart();
  assert.equal((await fetchInSession(first.sessionId, 4)).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
});

testInEnvs('a fetch session keeps reporting UNKNOWN_TOPIC_ID after the topic is recreated', async (env) => {
  const harness = await BrokerHarness.open(env);
  const topicId = await harness.createTopic('t');
  const fetchInSession = (sessionId: number, sessionEpoch: number, id?: string) =>
    env.wait(
      harness.client.call(Fetch, 16, {
        maxWaitMs: 0,
        minBytes: 1,
        sessionId,
        sessionEpoch,
        topics:
          id === undefined
            ? []
            : [{ topicId: id, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
      }),
    );
  const { sessionId } = await fetchInSession(0, 0, topicId);
  const deleted = await env.wait(
    harness.client.call(DeleteTopics, 6, { topics: [{ name: 't' }], timeoutMs: 1000 }),
  );
  assert.equal(deleted.responses[0]?.errorCode, ErrorCode.NONE);
  const afterDeletion = await fetchInSession(sessionId, 1);
  assert.equal(afterDeletion.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
  const newId = await harness.createTopic('t');
  assert.notEqual(newId, topicId);
  await harness.produce('t', batchOf(['new']));
  const afterRecreation = await fetchInSession(sessionId, 2);
  assert.equal(afterRecreation.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
  assert.deepEqual(await harness.readAll('t'), ['new']);
});

testInEnvs('deleting a topic fails delayed fetches and later writes', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await harness.produce('t', batchOf(['x']));
  const reader = await env.connect(harness.broker);
  const waiting = harness.sendFetch('t', 1, { maxWaitMs: 20_000 }, reader);
  await env.advance(20);
  await env.wait(harness.client.call(DeleteTopics, 4, { topicNames: ['t'], timeoutMs: 1000 }));
  const response = await env.wait(waiting);
  assert.equal(response.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const late = await harness.produce('t', batchOf(['y']));
  assert.equal(late.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  harness.broker.checkInvariants();
});

testInEnvs('a follower fetch from a broker that is not a replica is rejected', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const response = await env.wait(
    harness.client.call(Fetch, 12, {
      replicaId: 5,
      maxWaitMs: 0,
      minBytes: 1,
      sessionEpoch: -1,
      topics: [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
    }),
  );
  assert.equal(response.responses[0]?.partitions[0]?.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
});

testInEnvs(
  'each long poll returns the newly flushed record together with a high watermark that covers it',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t', 1, { 'flush.messages': '1' });
    const reader = await env.connect(harness.broker);
    let produced = 0;
    for (let i = 0; i < 20; i++) {
      const sent = harness.sendProduce('t', batchOf([`${i}`])).then(() => produced++);
      const response = await env.wait(harness.sendFetch('t', i, { maxWaitMs: 10_000 }, reader));
      const result = response.responses[0]?.partitions[0];
      assert.equal(result?.highWatermark, i + 1);
      assert.deepEqual(valuesOf(recordsIn(result?.records ?? null, i)), [`${i}`]);
      await env.wait(sent);
    }
    assert.equal(produced, 20);
  },
);

testInEnvs(
  'without aborted transactions, their list is empty for read_committed fetches and null for other fetches',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t');
    await harness.produce('t', batchOf(['x']));
    const committed = await harness.fetch('t', 0, { isolationLevel: IsolationLevel.READ_COMMITTED });
    assert.deepEqual(committed.abortedTransactions, []);
    assert.equal(committed.lastStableOffset, 1);
    assert.equal((await harness.fetch('t', 0)).abortedTransactions, null);
    for (let version = 4; version <= 12; version++) {
      assert.deepEqual(
        valuesOf(recordsIn((await harness.fetch('t', 0, { version })).records)),
        ['x'],
        `v${version}`,
      );
    }
  },
);

testInEnvs('shutdown completes delayed fetches, and the next startup loads no logs', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const waiting = harness.sendFetch('t', 0, { maxWaitMs: 50_000 });
  await advanceUntil(env, 'the fetch is delayed', () => harness.broker.counters.fetchesDelayed === 1);
  const startMs = env.nowMs();
  const closing = harness.broker.close();
  const response = await env.wait(waiting);
  assert.equal(response.responses[0]?.partitions[0]?.records?.length, 0);
  await env.wait(closing);
  assert.ok(env.nowMs() - startMs < 5000);
  await harness.startNewBroker();
  assert.equal(env.lines.some(isEvent('log.loaded')), false);
});
