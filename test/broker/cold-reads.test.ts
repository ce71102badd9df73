import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { Fetch, ListOffsets } from './helpers/apis.ts';
import { batchOf, BrokerHarness, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { createVirtualEnv } from './helpers/test-env.ts';

/** Runs a test against a topic with several segments, none of which is in the page cache. */
async function withColdTopic(
  run: (harness: BrokerHarness, env: ReturnType<typeof createVirtualEnv>) => Promise<void>,
) {
  const env = createVirtualEnv();
  try {
    const harness = await BrokerHarness.open(env, {
      'log.segment.bytes': '1048576',
      'log.index.interval.bytes': '100',
    });
    await harness.createTopic('old');
    for (let i = 0; i < 60; i++)
      await harness.produce('old', batchOf([`${i} ${'x'.repeat(50_000)}`], {}, 1_767_225_600_000 + i * 1000));
    await harness.restart();
    env.disk.evict();
    await run(harness, env);
  } finally {
    await env.end();
  }
}

test('a fetch of cold data waits for a background read', () =>
  withColdTopic(async (harness, env) => {
    const reader = await env.connect(harness.broker);
    const fetched = harness.sendFetch('old', 5, { maxWaitMs: 0, maxBytes: 60_000 }, reader);
    const response = await env.wait(fetched);
    const values = valuesOf(recordsIn(response.responses[0]?.partitions[0]?.records ?? null, 5));
    assert.match(values[0] ?? '', /^5 x/);
    assert.ok(harness.broker.counters.coldLookups > 0, 'the fetch needed a disk read');
    const before = harness.broker.counters.coldLookups;
    const again = await harness.fetch('old', 5, { maxWaitMs: 0, maxBytes: 60_000 });
    assert.equal(again.errorCode, ErrorCode.NONE);
    assert.equal(harness.broker.counters.coldLookups, before, 'the data is now cached');
  }));

test('every offset in cold segments can be fetched', () =>
  withColdTopic(async (harness, env) => {
    for (let offset = 0; offset < 60; offset++) {
      env.disk.evict();
      const result = await harness.fetch('old', offset, { maxWaitMs: 0, maxBytes: 60_000 });
      assert.equal(result.errorCode, ErrorCode.NONE);
      assert.match(valuesOf(recordsIn(result.records, offset))[0] ?? '', new RegExp(`^${offset} x`));
    }
  }));

test('closing a connection during a cold fetch causes no handler failure, and later fetches succeed', () =>
  withColdTopic(async (harness, env) => {
    const reader = await env.connect(harness.broker);
    void harness.sendFetch('old', 5, { maxWaitMs: 0 }, reader).catch(() => undefined);
    await env.advance(0.2);
    reader.close();
    await env.advance(100);
    assert.equal(harness.broker.counters.handlerFailures, 0);
    const result = await harness.fetch('old', 7, { maxWaitMs: 0, maxBytes: 60_000 });
    assert.match(valuesOf(recordsIn(result.records, 7))[0] ?? '', /^7 x/);
  }));

test('ListOffsets finds a timestamp in cold segments', () =>
  withColdTopic(async (harness, env) => {
    for (const index of [0, 17, 42, 59]) {
      env.disk.evict();
      const pending = harness.client.call(ListOffsets, 7, {
        replicaId: -1,
        isolationLevel: 0,
        topics: [
          {
            name: 'old',
            partitions: [
              {
                partitionIndex: 0,
                currentLeaderEpoch: -1,
                timestamp: 1_767_225_600_000n + BigInt(index) * 1000n,
              },
            ],
          },
        ],
      });
      const response = await env.wait(pending);
      assert.equal(response.topics[0]?.partitions[0]?.offset, index);
    }
  }));

test('concurrent disk reads per request are limited, and all partitions are eventually served', async () => {
  const env = createVirtualEnv();
  try {
    const harness = await BrokerHarness.open(env);
    const count = 200;
    await harness.createTopic('wide', count);
    for (let partition = 0; partition < count; partition++)
      await harness.produce('wide', batchOf([`${partition}`]), { partition });
    await harness.restart();
    const peak = trackPeakPrefetches(env.disk);

    env.disk.evict();
    const pending = harness.client.call(ListOffsets, 7, {
      replicaId: -1,
      isolationLevel: 0,
      topics: [
        {
          name: 'wide',
          partitions: Array.from({ length: count }, (_, partitionIndex) => ({
            partitionIndex,
            currentLeaderEpoch: -1,
            timestamp: 1n,
          })),
        },
      ],
    });
    const { topics } = await env.wait(pending);
    assert.ok(topics[0]?.partitions.every(({ errorCode, offset }) => errorCode === 0 && offset === 0));
    assert.equal(topics[0]?.partitions.length, count);
    // The limit is MAX_CONCURRENT_SEARCHES in the ListOffsets handler.
    assert.ok(peak() > 1 && peak() <= 16, `${peak()} concurrent lookups`);

    env.disk.evict();
    const remaining = new Set(Array.from({ length: count }, (_, partition) => partition));
    for (let fetches = 0; remaining.size > 0; fetches++) {
      assert.ok(fetches < 10, 'each fetch returns the data that the previous fetch loaded');
      const response = await env.wait(
        harness.client.call(Fetch, 12, {
          maxWaitMs: 1000,
          minBytes: 1,
          maxBytes: 1 << 20,
          isolationLevel: 0,
          sessionEpoch: -1,
          topics: [
            {
              topic: 'wide',
              partitions: [...remaining].map((partition) => ({
                partition,
                fetchOffset: 0,
                partitionMaxBytes: 1 << 20,
              })),
            },
          ],
        }),
      );
      for (const { partitionIndex, errorCode, records } of response.responses[0]?.partitions ?? []) {
        assert.equal(errorCode, 0);
        const values = valuesOf(recordsIn(records));
        if (values.length === 0) continue;
        assert.deepEqual(values, [`${partitionIndex}`]);
        remaining.delete(partitionIndex);
      }
    }
    // The limit is MAX_COLD_PARTITIONS in the Fetch handler.
    assert.ok(peak() > 16 && peak() <= 64, `${peak()} concurrent partition reads`);
    assert.equal(env.disk.blockingReads, 0);
  } finally {
    await env.end();
  }
});

/** Tracks concurrent `disk.prefetch` calls and returns a getter for the peak. */
function trackPeakPrefetches(disk: ReturnType<typeof createVirtualEnv>['disk']): () => number {
  const prefetch = disk.prefetch.bind(disk);
  let running = 0;
  let peak = 0;
  disk.prefetch = (file, done) => {
    peak = Math.max(peak, ++running);
    prefetch(file, () => {
      running--;
      done();
    });
  };
  return () => peak;
}
