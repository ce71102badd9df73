import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { Fetch, ListOffsets } from './apis.ts';
import { batchOf, Bench, recordsIn, valuesOf } from './records.ts';
import { virtualWorld } from './worlds.ts';

/** Runs a test against a topic with several segments, none of which is in the page cache. */
async function withColdTopic(run: (bench: Bench, world: ReturnType<typeof virtualWorld>) => Promise<void>) {
  const world = virtualWorld();
  try {
    const bench = await Bench.open(world, {
      'log.segment.bytes': '1048576',
      'log.index.interval.bytes': '100',
    });
    await bench.createTopic('old');
    for (let i = 0; i < 60; i++)
      await bench.produce('old', batchOf([`${i} ${'x'.repeat(50_000)}`], {}, 1_767_225_600_000 + i * 1000));
    await bench.restart();
    world.disk.evict();
    await run(bench, world);
  } finally {
    await world.end();
  }
}

test('a fetch of cold data waits for a background read', () =>
  withColdTopic(async (bench, world) => {
    const reader = await world.connect(bench.broker);
    const fetched = bench.fetchLater('old', 5, { maxWaitMs: 0, maxBytes: 60_000 }, reader);
    const answer = await world.wait(fetched);
    const values = valuesOf(recordsIn(answer.responses[0]?.partitions[0]?.records ?? null, 5));
    assert.match(values[0] ?? '', /^5 x/);
    assert.ok(bench.broker.counters.coldLookups > 0, 'the fetch needed a disk read');
    const before = bench.broker.counters.coldLookups;
    const again = await bench.fetch('old', 5, { maxWaitMs: 0, maxBytes: 60_000 });
    assert.equal(again.errorCode, ErrorCode.NONE);
    assert.equal(bench.broker.counters.coldLookups, before, 'the data is now cached');
  }));

test('every offset in cold segments can be fetched', () =>
  withColdTopic(async (bench, world) => {
    for (let offset = 0; offset < 60; offset++) {
      world.disk.evict();
      const result = await bench.fetch('old', offset, { maxWaitMs: 0, maxBytes: 60_000 });
      assert.equal(result.errorCode, ErrorCode.NONE);
      assert.match(valuesOf(recordsIn(result.records, offset))[0] ?? '', new RegExp(`^${offset} x`));
    }
  }));

test('a fetch is dropped if its connection closes during the disk read', () =>
  withColdTopic(async (bench, world) => {
    const reader = await world.connect(bench.broker);
    void bench.fetchLater('old', 5, { maxWaitMs: 0 }, reader).catch(() => undefined);
    await world.pass(0.2);
    reader.close();
    await world.pass(100);
    assert.equal(bench.broker.counters.handlerFailures, 0);
    const result = await bench.fetch('old', 7, { maxWaitMs: 0, maxBytes: 60_000 });
    assert.match(valuesOf(recordsIn(result.records, 7))[0] ?? '', /^7 x/);
  }));

test('ListOffsets finds a timestamp in cold segments', () =>
  withColdTopic(async (bench, world) => {
    for (const index of [0, 17, 42, 59]) {
      world.disk.evict();
      const asked = bench.client.call(ListOffsets, 7, {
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
      const answer = await world.wait(asked);
      assert.equal(answer.topics[0]?.partitions[0]?.offset, index);
    }
  }));

test('concurrent disk reads per client are limited, and all partitions are eventually served', async () => {
  const world = virtualWorld();
  try {
    const bench = await Bench.open(world);
    const count = 200;
    await bench.createTopic('wide', count);
    for (let partition = 0; partition < count; partition++)
      await bench.produce('wide', batchOf([`${partition}`]), { partition });
    await bench.restart();
    const peak = watchWarming(world.disk);

    world.disk.evict();
    const asked = bench.client.call(ListOffsets, 7, {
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
    const { topics } = await world.wait(asked);
    assert.ok(topics[0]?.partitions.every(({ errorCode, offset }) => errorCode === 0 && offset === 0));
    assert.equal(topics[0]?.partitions.length, count);
    assert.ok(peak() > 1 && peak() <= 16, `${peak()} concurrent lookups`);

    world.disk.evict();
    const left = new Set(Array.from({ length: count }, (_, partition) => partition));
    for (let fetches = 0; left.size > 0; fetches++) {
      assert.ok(fetches < 10, 'each fetch returns the data that the previous fetch loaded');
      const answer = await world.wait(
        bench.client.call(Fetch, 12, {
          maxWaitMs: 1000,
          minBytes: 1,
          maxBytes: 1 << 20,
          isolationLevel: 0,
          sessionEpoch: -1,
          topics: [
            {
              topic: 'wide',
              partitions: [...left].map((partition) => ({
                partition,
                fetchOffset: 0,
                partitionMaxBytes: 1 << 20,
              })),
            },
          ],
        }),
      );
      for (const { partitionIndex, errorCode, records } of answer.responses[0]?.partitions ?? []) {
        assert.equal(errorCode, 0);
        const values = valuesOf(recordsIn(records));
        if (values.length === 0) continue;
        assert.deepEqual(values, [`${partitionIndex}`]);
        left.delete(partitionIndex);
      }
    }
    assert.ok(peak() > 16 && peak() <= 64, `${peak()} concurrent partition reads`);
    assert.equal(world.disk.readsWaitedFor, 0);
  } finally {
    await world.end();
  }
});

/** Tracks concurrent `disk.warm` calls and returns a getter for the peak. */
function watchWarming(disk: ReturnType<typeof virtualWorld>['disk']): () => number {
  const warm = disk.warm.bind(disk);
  let running = 0;
  let peak = 0;
  disk.warm = (file, done) => {
    peak = Math.max(peak, ++running);
    warm(file, () => {
      running--;
      done();
    });
  };
  return () => peak;
}
