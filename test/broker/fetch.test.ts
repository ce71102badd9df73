import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { isEvent } from '../harness/logged-events.ts';
import { DeleteTopics, Fetch } from './apis.ts';
import { batchOf, Bench, recordsIn, valuesOf } from './records.ts';
import { testInWorlds, virtualWorld } from './worlds.ts';

test('a response has records for at most 512 partitions, and the session serves the rest next', async () => {
  const world = virtualWorld();
  try {
    const bench = await Bench.open(world);
    const count = 700;
    await bench.createTopic('wide', count);
    const produced = Array.from({ length: count }, (_, partition) =>
      bench.produceLater('wide', batchOf([`${partition}`]), { partition }),
    );
    await world.wait(Promise.all(produced));
    const left = new Set(Array.from({ length: count }, (_, partition) => partition));
    const limits = { maxWaitMs: 100, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 0 };
    const fetch = async (sessionId: number, sessionEpoch: number, partitions: readonly number[]) => {
      const asked = partitions.map((partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes: 1 << 20,
      }));
      const topics = asked.length === 0 ? [] : [{ topic: 'wide', partitions: asked }];
      const answer = await world.wait(
        bench.client.call(Fetch, 12, { ...limits, sessionId, sessionEpoch, topics }),
      );
      const given = (answer.responses[0]?.partitions ?? []).filter(
        ({ records }) => (records?.length ?? 0) > 0,
      );
      for (const { partitionIndex } of given) left.delete(partitionIndex);
      return { sessionId: answer.sessionId, given: given.length };
    };
    const first = await fetch(0, 0, [...left]);
    assert.equal(first.given, 512);
    await fetch(first.sessionId, 1, []);
    assert.equal(left.size, 0);
  } finally {
    await world.end();
  }
});

testInWorlds('a long poll completes as soon as a record arrives', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  const reader = await world.connect(bench.broker);
  const fetched = bench.fetchLater('t', 0, { maxWaitMs: 20_000 }, reader);
  await world.pass(150);
  assert.equal(reader.answered.length, 0);
  await bench.produce('t', batchOf(['now']));
  const answer = await world.wait(fetched);
  assert.deepEqual(valuesOf(recordsIn(answer.responses[0]?.partitions[0]?.records ?? null)), ['now']);
  assert.equal(bench.broker.counters.fetchesDelayed, 1);
});

testInWorlds('a long poll returns empty after max wait', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  const startMs = world.nowMs();
  const result = await bench.fetch('t', 0, { maxWaitMs: 300 });
  const tookMs = world.nowMs() - startMs;
  assert.equal(result.errorCode, ErrorCode.NONE);
  assert.equal(result.records?.length, 0);
  assert.ok(tookMs >= 299 && tookMs < 600, `took ${tookMs} ms`);
});

/** Fetches partition 0 of each topic by ID, with a max wait of 400 ms. */
async function fetchTogether(
  bench: Bench,
  asked: readonly { readonly topicId: string; readonly [field: string]: unknown }[],
  session: { readonly sessionId: number; readonly sessionEpoch: number },
) {
  const { world, client } = bench;
  const startMs = world.nowMs();
  const answer = await world.wait(
    client.call(Fetch, 16, {
      maxWaitMs: 400,
      minBytes: 1,
      maxBytes: 1 << 20,
      ...session,
      topics: asked.map(({ topicId, ...fields }) => ({
        topicId,
        partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000, ...fields }],
      })),
    }),
  );
  const errors = answer.responses.map(({ topicId, partitions }) => [topicId, partitions[0]?.errorCode]);
  return { sessionId: answer.sessionId, waited: world.nowMs() - startMs >= 399, errors };
}

testInWorlds('a deleted topic does not end the long poll for the other topics', async (world) => {
  const bench = await Bench.open(world);
  const gone = await bench.createTopic('gone');
  const idle = await bench.createTopic('idle');
  const inSession = (sessionId: number, sessionEpoch: number) => ({ sessionId, sessionEpoch });
  const both = [{ topicId: gone }, { topicId: idle }];
  const { sessionId } = await fetchTogether(bench, both, inSession(0, 0));
  await world.wait(bench.client.call(DeleteTopics, 6, { topics: [{ topicId: gone }], timeoutMs: 1000 }));
  const told = [[gone, ErrorCode.UNKNOWN_TOPIC_ID]];
  for (const epoch of [1, 2, 3]) {
    const answer = await fetchTogether(bench, [], inSession(sessionId, epoch));
    assert.deepEqual(answer, { sessionId, waited: true, errors: told });
  }
  const whole = await fetchTogether(bench, both, inSession(0, -1));
  assert.equal(whole.waited, true);
  assert.deepEqual(whole.errors, [...told, [idle, ErrorCode.NONE]]);
  // With only the deleted topic in the request, there is nothing to wait for.
  const alone = await fetchTogether(bench, [{ topicId: gone }], inSession(0, -1));
  assert.deepEqual(alone, { sessionId: 0, waited: false, errors: told });
  const first = await fetchTogether(bench, [{ topicId: gone }], inSession(0, 0));
  assert.equal(first.waited, false);
  const second = await fetchTogether(bench, [], inSession(first.sessionId, 1));
  assert.deepEqual(second, { sessionId: first.sessionId, waited: true, errors: told });
  // A new record still ends the wait, and the response includes both topics.
  const reader = await world.connect(bench.broker);
  const fetched = reader.call(Fetch, 12, {
    maxWaitMs: 20_000,
    minBytes: 1,
    sessionEpoch: -1,
    topics: ['gone', 'idle'].map((topic) => ({
      topic,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }],
    })),
  });
  await world.pass(50);
  assert.equal(reader.answered.length, 0);
  await bench.produce('idle', batchOf(['x']));
  const results = (await world.wait(fetched)).responses.map(({ partitions }) => partitions[0]);
  assert.deepEqual(
    results.map((result) => [result?.errorCode, recordsIn(result?.records ?? null).length]),
    [
      [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0],
      [ErrorCode.NONE, 1],
    ],
  );
});

testInWorlds('an error that the client can act on is returned immediately', async (world) => {
  const bench = await Bench.open(world);
  const topicId = await bench.createTopic('t');
  const idle = await bench.createTopic('idle');
  await bench.restart();
  const cases = [
    [{ fetchOffset: 7 }, ErrorCode.OFFSET_OUT_OF_RANGE],
    [{ currentLeaderEpoch: 0 }, ErrorCode.FENCED_LEADER_EPOCH],
    [{ currentLeaderEpoch: 99 }, ErrorCode.UNKNOWN_LEADER_EPOCH],
  ] as const;
  for (const [fields, errorCode] of cases) {
    const asked = [{ topicId: idle }, { topicId, ...fields }];
    const { waited, errors } = await fetchTogether(bench, asked, { sessionId: 0, sessionEpoch: -1 });
    assert.equal(waited, false);
    assert.deepEqual(errors[1], [topicId, errorCode]);
  }
});

testInWorlds('a long poll waits for minBytes across all its partitions', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t', 2);
  const reader = await world.connect(bench.broker);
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
  await bench.produce('t', batch);
  await bench.produce('t', batchOf(['x'.repeat(100)]), { partition: 1 });
  await world.pass(50);
  assert.equal(reader.answered.length, 0);
  await bench.produce('t', batchOf(['x'.repeat(100)]));
  const answer = await world.wait(fetched);
  const sizes = answer.responses[0]?.partitions.map(({ records }) => records?.length);
  assert.deepEqual(sizes, [batch.length * 2, batch.length]);
});

testInWorlds('closing a connection cancels its delayed fetch', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  const reader = await world.connect(bench.broker);
  const fetched = bench.fetchLater('t', 0, { maxWaitMs: 20_000 }, reader);
  fetched.catch(() => {});
  await world.pass(50);
  reader.close();
  await world.pass(50);
  assert.equal((await bench.produce('t', batchOf(['x']))).errorCode, ErrorCode.NONE);
  assert.equal(bench.broker.counters.handlerFailures, 0);
  bench.broker.checkInvariants();
});

testInWorlds(
  'byte limits are enforced, except that the first batch is always returned in full',
  async (world) => {
    const bench = await Bench.open(world);
    await bench.createTopic('t', 2);
    const value = 'v'.repeat(1000);
    const size = batchOf([value]).length;
    for (let i = 0; i < 5; i++) {
      for (const partition of [0, 1]) await bench.produce('t', batchOf([value]), { partition });
    }
    const fetch = async (maxBytes: number, partitionMaxBytes: number) => {
      const answer = await world.wait(
        bench.client.call(Fetch, 12, {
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
      return answer.responses[0]?.partitions.map(({ records }) => recordsIn(records).length);
    };
    assert.deepEqual(await fetch(1 << 20, 1 << 20), [5, 5]);
    assert.deepEqual(await fetch(1 << 20, size * 2), [2, 2]);
    assert.deepEqual(await fetch(size * 3, 1 << 20), [3, 0]);
    assert.deepEqual(await fetch(1, 1 << 20), [1, 0]);
    assert.deepEqual(await fetch(1 << 20, 1), [1, 0]);
    assert.deepEqual(await fetch(0, 0), [1, 0]);
  },
);

testInWorlds('a fetch can start inside a batch and continue across segments', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t', 1, { 'segment.bytes': '1048576' });
  const expected: string[] = [];
  for (let i = 0; i < 30; i++) {
    const values = [0, 1, 2].map((n) => `${i}.${n} ${'x'.repeat(30_000)}`);
    expected.push(...values);
    await bench.produce('t', batchOf(values), { acks: 1 });
  }
  assert.deepEqual(await bench.readAll('t'), expected);
  for (const offset of [1, 2, 34, 35, 89]) {
    const { records } = await bench.fetch('t', offset);
    assert.equal(valuesOf(recordsIn(records, offset))[0], expected[offset]);
  }
});

testInWorlds(
  'unknown partitions, out-of-range offsets, wrong epochs and unknown topic IDs return errors',
  async (world) => {
    const bench = await Bench.open(world);
    const topicId = await bench.createTopic('t');
    await bench.produce('t', batchOf(['a', 'b']));
    const code = async (offset: number, options = {}, topic = 't') =>
      (await bench.fetch(topic, offset, options)).errorCode;
    assert.equal(await code(0, {}, 'unknown'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    assert.equal(await code(0, { partition: 7 }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    assert.equal(await code(2), ErrorCode.NONE);
    assert.equal(await code(3), ErrorCode.OFFSET_OUT_OF_RANGE);
    assert.equal(await code(-1), ErrorCode.OFFSET_OUT_OF_RANGE);
    assert.equal(
      await code(0, { partitionFields: { currentLeaderEpoch: 99 } }),
      ErrorCode.UNKNOWN_LEADER_EPOCH,
    );
    assert.equal(await code(0, { partitionFields: { currentLeaderEpoch: 0 } }), ErrorCode.NONE);
    const byId = async (id: string, version = 16) =>
      world.wait(
        bench.client.call(Fetch, version, {
          maxWaitMs: 0,
          minBytes: 1,
          sessionEpoch: -1,
          topics: [{ topicId: id, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
        }),
      );
    for (let version = 13; version <= 18; version++) {
      const answer = await byId(topicId, version);
      assert.equal(answer.responses[0]?.topicId, topicId);
      assert.deepEqual(valuesOf(recordsIn(answer.responses[0]?.partitions[0]?.records ?? null)), ['a', 'b']);
    }
    const unknown = await byId('AAAAAAAAAAAAAAAAAAAAAg');
    assert.equal(unknown.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
  },
);

testInWorlds(
  'a restart bumps the leader epoch, and a fenced fetch returns the current leader',
  async (world) => {
    const bench = await Bench.open(world);
    const topicId = await bench.createTopic('t');
    await bench.produce('t', batchOf(['a']));
    const leaderEpoch = async () => (await bench.metadata(['t'])).topics[0]?.partitions[0]?.leaderEpoch ?? -1;
    const before = await leaderEpoch();
    await bench.restart();
    const after = await leaderEpoch();
    assert.ok(after > before, `epoch ${after} must be greater than ${before}`);
    const fenced = await world.wait(
      bench.client.call(Fetch, 16, {
        maxWaitMs: 5000,
        minBytes: 1,
        sessionEpoch: -1,
        topics: [
          {
            topicId,
            partitions: [
              { partition: 0, fetchOffset: 0, partitionMaxBytes: 1000, currentLeaderEpoch: before },
            ],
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
    await bench.produce('t', batchOf(['b']));
    const diverging = async (lastFetchedEpoch: number, offset: number) =>
      (await bench.fetch('t', offset, { partitionFields: { lastFetchedEpoch } })).divergingEpoch;
    assert.deepEqual((await diverging(before, 1)).epoch, -1);
    assert.deepEqual((await diverging(before, 2)).epoch, before);
    assert.deepEqual((await diverging(before, 2)).endOffset, 1);
  },
);

testInWorlds('a fetch session returns incremental responses and is lost on restart', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t', 3);
  const ask = (sessionId: number, sessionEpoch: number, partitions: number[] = [], fetchOffset = 0) =>
    world.wait(
      bench.client.call(Fetch, 12, {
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
  const first = await ask(0, 0, [0, 1, 2]);
  assert.ok(first.sessionId > 0);
  assert.equal(first.responses[0]?.partitions.length, 3);
  assert.deepEqual((await ask(first.sessionId, 1)).responses, []);
  await bench.produce('t', batchOf(['x']), { partition: 2 });
  const news = await ask(first.sessionId, 2);
  assert.deepEqual(
    news.responses.map(({ topic, partitions }) => [
      topic,
      partitions.map(({ partitionIndex }) => partitionIndex),
    ]),
    [['t', [2]]],
  );
  const moved = await ask(first.sessionId, 3, [2], 1);
  assert.deepEqual(moved.responses, []);
  assert.equal((await ask(first.sessionId, 3)).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
  await bench.restart();
  assert.equal((await ask(first.sessionId, 4)).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
});

testInWorlds(
  'a fetch session keeps reporting UNKNOWN_TOPIC_ID after the topic is recreated',
  async (world) => {
    const bench = await Bench.open(world);
    const topicId = await bench.createTopic('t');
    const ask = (sessionId: number, sessionEpoch: number, id?: string) =>
      world.wait(
        bench.client.call(Fetch, 16, {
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
    const { sessionId } = await ask(0, 0, topicId);
    const deleted = await world.wait(
      bench.client.call(DeleteTopics, 6, { topics: [{ name: 't' }], timeoutMs: 1000 }),
    );
    assert.equal(deleted.responses[0]?.errorCode, ErrorCode.NONE);
    const afterDeletion = await ask(sessionId, 1);
    assert.equal(afterDeletion.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
    const newId = await bench.createTopic('t');
    assert.notEqual(newId, topicId);
    await bench.produce('t', batchOf(['new']));
    const still = await ask(sessionId, 2);
    assert.equal(still.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
    assert.deepEqual(await bench.readAll('t'), ['new']);
  },
);

testInWorlds('deleting a topic fails delayed fetches and later writes', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  await bench.produce('t', batchOf(['x']));
  const reader = await world.connect(bench.broker);
  const waiting = bench.fetchLater('t', 1, { maxWaitMs: 20_000 }, reader);
  await world.pass(20);
  await world.wait(bench.client.call(DeleteTopics, 4, { topicNames: ['t'], timeoutMs: 1000 }));
  const answer = await world.wait(waiting);
  assert.equal(answer.responses[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const late = await bench.produce('t', batchOf(['y']));
  assert.equal(late.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  bench.broker.checkInvariants();
});

testInWorlds('a follower fetch from a broker that is not a replica is rejected', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  const answer = await world.wait(
    bench.client.call(Fetch, 12, {
      replicaId: 5,
      maxWaitMs: 0,
      minBytes: 1,
      sessionEpoch: -1,
      topics: [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
    }),
  );
  assert.equal(answer.responses[0]?.partitions[0]?.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
});

testInWorlds('records become visible to consumers only below the high watermark', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t', 1, { 'flush.messages': '1' });
  const reader = await world.connect(bench.broker);
  let produced = 0;
  for (let i = 0; i < 20; i++) {
    const sent = bench.produceLater('t', batchOf([`${i}`])).then(() => produced++);
    const answer = await world.wait(bench.fetchLater('t', i, { maxWaitMs: 10_000 }, reader));
    const result = answer.responses[0]?.partitions[0];
    assert.equal(result?.highWatermark, i + 1);
    assert.deepEqual(valuesOf(recordsIn(result?.records ?? null, i)), [`${i}`]);
    await world.wait(sent);
  }
  assert.equal(produced, 20);
});

testInWorlds('a read_committed fetch returns an empty list of aborted transactions', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  await bench.produce('t', batchOf(['x']));
  const committed = await bench.fetch('t', 0, { isolationLevel: 1 });
  assert.deepEqual(committed.abortedTransactions, []);
  assert.equal(committed.lastStableOffset, 1);
  assert.equal((await bench.fetch('t', 0)).abortedTransactions, null);
  for (let version = 4; version <= 12; version++) {
    assert.deepEqual(
      valuesOf(recordsIn((await bench.fetch('t', 0, { version })).records)),
      ['x'],
      `v${version}`,
    );
  }
});

testInWorlds('shutdown completes delayed fetches and writes the clean shutdown marker', async (world) => {
  const bench = await Bench.open(world);
  await bench.createTopic('t');
  const waiting = bench.fetchLater('t', 0, { maxWaitMs: 50_000 });
  await world.pass(20);
  const startMs = world.nowMs();
  const closing = bench.broker.close();
  const answer = await world.wait(waiting);
  assert.equal(answer.responses[0]?.partitions[0]?.records?.length, 0);
  await world.wait(closing);
  assert.ok(world.nowMs() - startMs < 5000);
  await bench.startAgain();
  assert.equal(world.lines.some(isEvent('log.loaded')), false);
});
