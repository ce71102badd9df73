// Checks the layout against objects that Kafka wrote with Aiven's plugin.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runSteps, type Steps } from '../../base/steps.ts';
import { BatchView } from '../../records/batch.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import { ReaderHarness } from '../read/testing/reader-harness.ts';
import { CompressedLog } from './compressed-log.ts';
import { parseManifestKey, segmentKeys } from './object-keys.ts';
import { buildSegmentObjects, fetchIndexes, fetchManifest } from './segment-objects.ts';

function loadFixture(name: string): ReaderHarness {
  const harness = new ReaderHarness();
  const root = `${import.meta.dirname}/../../../testdata/tiering/${name}`;
  for (const key of readdirSync(`${root}/objects`, { recursive: true, encoding: 'utf8' }))
    if (key.includes('.')) harness.store.objects.set(key, readFileSync(`${root}/objects/${key}`));
  const records = readFileSync(`${root}/metadata-records.txt`, 'utf8')
    .split(/\s/)
    .map((hex) => Buffer.from(hex, 'hex').toString('latin1'));
  for (const key of harness.store.keys()) {
    const parsed = parseManifestKey(key);
    if (parsed === null) continue;
    const { chunkIndex, remoteLogSegmentMetadata: metadata } = JSON.parse(harness.object(key).toString());
    harness.state.topicId = metadata.remoteLogSegmentId.topicIdPartition.topicId;
    // The custom metadata of an update follows 61 bytes of other fields, and precedes two.
    const customMetadata = records.find((record) => record.includes(parsed.id))?.slice(61, -2) ?? null;
    harness.register({
      ...parsed,
      customMetadata,
      endOffset: metadata.endOffset + 1,
      maxTimestampMs: metadata.maxTimestampMs,
      sizeBytes: chunkIndex.originalFileSize,
    });
  }
  assert.equal(harness.remote.finished.length, 2);
  return harness;
}

function run<T>(harness: ReaderHarness, steps: Steps<T>): T {
  return harness.wait((done) =>
    runSteps(harness.clock, steps, (error, value) => {
      assert.ifError(error);
      done(value as T);
    }),
  );
}

for (const name of ['plain', 'compressed'])
  test(`the plugin's ${name} segments are read with their aborted transaction`, () => {
    const harness = loadFixture(name);
    assert.equal(
      harness
        .consume()
        .toString('latin1')
        .match(/(commit|abort) \d/g)?.length,
      12,
    );
    const { aborted } = harness.read(0, { isReadCommitted: true }) ?? assert.fail();
    assert.deepEqual(
      aborted.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset]),
      [[5, 9]],
    );
    assert.equal(harness.counters.fetchErrors, 0);
    const logs = [...harness.store.keys()].filter((key) => key.endsWith('.log'));
    assert.equal(harness.counters.fetchBytes, Buffer.concat(logs.map((key) => harness.object(key))).length);
  });

test('a range of a compressed segment may start and end within chunks', () => {
  const harness = loadFixture('compressed');
  const store = harness.store.client(harness);
  const keys = segmentKeys('', harness.log, harness.remote.finished[0] as RemoteSegment);
  const log =
    run(harness, CompressedLog.open(harness.compute, keys.log, run(harness, fetchManifest(store, keys)))) ??
    assert.fail();
  const parts: Buffer[] = [];
  function* collect(part: Buffer): Steps<void> {
    parts.push(part);
    yield;
  }
  run(harness, log.read(store, { position: 300, lengthBytes: 500 }, collect));
  assert.deepEqual(Buffer.concat(parts), harness.consume().subarray(300, 800));
});

test('the complete frames of a truncated compressed segment are read', () => {
  const intact = loadFixture('compressed').consume();
  const harness = loadFixture('compressed');
  const segment = harness.remote.finished[0] as RemoteSegment;
  const key = segmentKeys('', harness.log, segment).log;
  harness.store.objects.set(key, harness.object(key).subarray(0, -1));
  const consumer = harness.startConsumer(0);
  harness.clock.runFor(10_000);
  const read = Buffer.concat(consumer.parts);
  assert.deepEqual(read, intact.subarray(0, read.length));
  const lastFrameStart = segment.sizeBytes - (segment.sizeBytes % 256);
  assert.ok(read.length + new BatchView().moveTo(intact, read.length).sizeBytes > lastFrameStart);
});

test('a compressed segment becomes readable once its manifest is restored', () => {
  for (const [from, to] of [
    ['ChunkSize":256', 'ChunkSize":257'],
    ['"compression":true', '"compression":false'],
  ] as const) {
    const harness = loadFixture('compressed');
    const key = segmentKeys('', harness.log, harness.remote.finished[0] as RemoteSegment).manifest;
    const intact = harness.object(key);
    harness.store.objects.set(key, Buffer.from(String(intact).replace(from, to)));
    const consumer = harness.startConsumer(0);
    harness.clock.runFor(10_000);
    assert.deepEqual(consumer.parts, []);
    harness.store.objects.set(key, intact);
    harness.clock.runFor(10_000);
    assert.deepEqual(Buffer.concat(consumer.parts), loadFixture('compressed').consume());
  }
});

test('readCopy reports a compressed frame as corrupt only if it is corrupt in the store', () => {
  for (const isStored of [true, false]) {
    const harness = loadFixture('compressed');
    const { store, reader, log } = harness;
    const key = segmentKeys('', log, harness.remote.finished[0] as RemoteSegment).log;
    if (isStored) harness.object(key).fill(0, 0, 4);
    else store.faults.corruptionRate = 1;
    store.faults.affects = (request) => request.key === key;
    const outcomes = Array.from({ length: 20 }, () => {
      harness.clock.runFor(3000);
      reader.invalidate(log, 0);
      return run(harness, reader.readCopy(log, 0));
    });
    assert.equal(outcomes.includes('corrupt'), isStored);
  }
});

test('the indexes and the manifest are rebuilt as the plugin wrote them', () => {
  const harness = loadFixture('plain');
  const names = ['offset', 'timestamp', 'producerSnapshot', 'leaderEpoch', 'transaction'] as const;
  for (const segment of harness.remote.finished) {
    const keys = segmentKeys('', harness.log, segment);
    const manifest = harness.object(keys.manifest).toString();
    const { eventTimestampMs } = JSON.parse(manifest).remoteLogSegmentMetadata;
    const fetched = run(harness, fetchIndexes(harness.store.client(harness), keys, names));
    const indexes = { ...fetched, transaction: fetched.transaction.length > 0 ? fetched.transaction : null };
    const built = buildSegmentObjects({
      partition: harness.log,
      segment,
      brokerId: 1,
      eventTimestampMs,
      chunkBytes: 256,
      indexes,
    });
    assert.deepEqual(built.indexes, harness.object(keys.indexes));
    assert.equal(built.manifest.toString(), manifest);
  }
});

test('an unusable manifest is reported with its reason', () => {
  for (const [from, to, reason] of [
    ['"compression"', '"encryption":{"dataKey":"k:AA==","aad":"AA=="},"compression"', /is encrypted/],
    ['"version":"1"', '"version":"2"', /only version 1/],
    ['"transaction"', '"transactiom"', /segmentIndexes\.transaction/],
    ['"originalFileSize":', '"originalFileSize":1', /bytes instead of/],
    ['{', '', /not JSON/],
  ] as const) {
    const harness = new ReaderHarness();
    const { manifest } = harness.upload([harness.batch(0)]);
    harness.store.objects.set(manifest, Buffer.from(harness.object(manifest).toString().replace(from, to)));
    assert.equal(harness.find(0), 'OFFSET_NOT_AVAILABLE');
    assert.match(harness.reader.problemOf(harness.log)?.message ?? '', reason);
  }
});

test('custom metadata in another format does not change the keys', () => {
  const harness = new ReaderHarness();
  const segment = harness.register({ endOffset: 1, sizeBytes: 1 });
  for (const customMetadata of ['', '\xff', '\x01\x01', '\x01\x01\x02\x09a', 'bucket=b'])
    assert.deepEqual(
      segmentKeys('p/', harness.log, { ...segment, customMetadata }),
      segmentKeys('p/', harness.log, segment),
    );
});
