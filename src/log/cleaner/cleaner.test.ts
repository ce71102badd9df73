import assert from 'node:assert/strict';
import test from 'node:test';
import { crc32, gzipSync } from 'node:zlib';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import type { CompactionJob } from '../../io/compaction.ts';
import type { Compute } from '../../io/compute.ts';
import { BATCH_HEADER_BYTES, BatchField, BatchView, computeBatchCrc } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { openRecords, readRecords } from '../../records/reader.ts';
import type { LogConfig } from '../log-config.ts';
import { LogHarness, readBatches } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import { deleteHorizonOf } from './batch-filter.ts';
import { type CleanerSettings, DEFAULT_CLEANER_SETTINGS } from './log-cleaner.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

const CHECKPOINT = '/data/cleaner-offset-checkpoint';

function openHarness(config: Partial<LogConfig> = {}, cleaner: Partial<CleanerSettings> = {}): LogHarness {
  const harness = new LogHarness({
    config: {
      cleanupPolicy: ['compact'],
      segmentBytes: 400,
      minCleanableDirtyRatio: 0.01,
      deleteRetentionMs: 1_000,
      ...config,
    },
  });
  harness.managerOptions = { cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 10, ...cleaner } };
  return harness.open();
}

/** Appends a single-record batch. A null value is a tombstone. */
function put(harness: LogHarness, key: string, value: string | null, topic = 't'): number {
  const record = {
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
    timestampMs: harness.clock.wallMs(),
  };
  return harness.produce(harness.log(topic), harness.batch([record])).baseOffset;
}

function abort(harness: LogHarness, producer: { producerId: number; producerEpoch: number }): void {
  const marker = buildControlBatch(
    { records: [{ type: 'ABORT', coordinatorEpoch: 0 }], timestampMs: harness.clock.wallMs(), ...producer },
    harness.compute,
  );
  harness.produce(harness.log(), marker, { origin: 'coordinator', transactionVersion: 0 });
}

/** Rolls the active segment by appending filler records. */
function roll(harness: LogHarness, topic = 't'): void {
  put(harness, 'filler', 'f'.repeat(300), topic);
  put(harness, 'filler', 'f'.repeat(300), topic);
  harness.log(topic).highWatermark = harness.log(topic).logEndOffset;
}

/** Advances the clock so that the cleaner can run. */
function clean(harness: LogHarness, ms = 200): void {
  harness.clock.runFor(ms);
  harness.log().checkInvariants();
}

/** Delays each compaction job until `onJob` starts it. */
function interceptJobs(harness: LogHarness, onJob: (job: CompactionJob, start: () => void) => void): void {
  const threaded = new VirtualCompute(harness.clock);
  const compute: Compute = harness.compute;
  compute.compactBatches = (job, done) => onJob(job, () => threaded.compactBatches(job, done));
}

/** Runs a pass, and overwrites bytes of the first segment so that only the second phase reads them. */
function corruptAfterMapping(harness: LogHarness, position: number, bytes: Buffer): void {
  interceptJobs(harness, (_job, start) => {
    const file = harness.disk.open('/data/t-0/00000000000000000000.log', 'read-write');
    file.write(position, bytes);
    file.close();
    start();
  });
  harness.clock.runFor(300);
}

function batches(log: PartitionLog): BatchView[] {
  const views: BatchView[] = [];
  for (let next = log.logStartOffset; next < log.logEndOffset;) {
    const options = { maxBytes: 1 << 20, upperBoundOffset: log.logEndOffset, minOneBatch: true };
    for (const batch of readBatches(log, next, options)) {
      const view = new BatchView().moveTo(batch, 0);
      views.push(view);
      next = view.endOffset;
    }
  }
  return views;
}

/** Returns `key=value` for every record except the filler. */
function keyValues(log: PartitionLog): string[] {
  return batches(log)
    .filter((view) => !view.isControl)
    .flatMap((view) => readRecords(view.buffer, 0))
    .filter(({ key }) => String(key) !== 'filler')
    .map(({ key, value }) => `${String(key)}=${value === null ? 'null' : String(value)}`);
}

test('the latest record of each key is retained at its original offset', () => {
  const harness = openHarness();
  put(harness, 'a', '1');
  put(harness, 'b', '1');
  const last = put(harness, 'a', '2');
  roll(harness);
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['b=1', 'a=2']);
  const found = batches(harness.log()).find((view) => String(readRecords(view.buffer, 0)[0]?.key) === 'a');
  assert.equal(found?.baseOffset, last);
});

test('a compressed batch with trailing bytes is cleaned normally', () => {
  const harness = openHarness();
  const log = harness.log();
  put(harness, 'a', '1');
  const uncompressed = harness.batch(
    ['a', 'b', 'a'].map((key, i) => ({
      key: Buffer.from(key),
      value: Buffer.from(`zipped ${i}`),
      timestampMs: harness.clock.wallMs(),
    })),
  );
  const records = gzipSync(uncompressed.subarray(BATCH_HEADER_BYTES));
  const batch = Buffer.concat([uncompressed.subarray(0, BATCH_HEADER_BYTES), records, Buffer.from('junk')]);
  batch.writeInt32BE(batch.length - 12, BatchField.batchLength);
  // Codec 1 is gzip.
  batch.writeInt16BE(1, BatchField.attributes);
  batch.writeUInt32BE(computeBatchCrc(harness.compute, batch, 0, batch.length), BatchField.crc);
  harness.produce(log, batch);
  roll(harness);
  clean(harness);
  const remaining = batches(log).flatMap((view) => {
    let found: string[] = [];
    openRecords(view.buffer, 0, harness.compute, (error, opened) => {
      assert.equal(error, null);
      found = [...(opened ?? [])].map(({ key, value }) => `${String(key)}=${String(value)}`);
    });
    return found;
  });
  assert.deepEqual(remaining.slice(0, 2), ['b=zipped 1', 'a=zipped 2']);
});

test('a tombstone gets a delete horizon on its first cleaning and is removed after the horizon', () => {
  const harness = openHarness();
  put(harness, 'a', '1');
  put(harness, 'a', null);
  roll(harness);
  const nowMs = harness.clock.wallMs();
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=null']);
  const [tombstone] = batches(harness.log());
  const horizonMs = deleteHorizonOf(tombstone as BatchView) ?? 0;
  assert.ok(
    horizonMs >= nowMs + 1_000 && horizonMs <= nowMs + 1_200,
    'the delete horizon is delete.retention.ms in the future',
  );
  assert.ok(Math.abs((readRecords((tombstone as BatchView).buffer, 0)[0]?.timestampMs ?? 0) - nowMs) <= 1);
  harness.clock.runFor(1_200);
  assert.deepEqual(
    keyValues(harness.log()),
    ['a=null'],
    'an expired horizon alone does not trigger cleaning',
  );
  roll(harness);
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), []);
});

test('aborted records are removed immediately, and their marker after its delete horizon', () => {
  const harness = openHarness();
  const log = harness.log();
  const producer = { producerId: 7, producerEpoch: 0 };
  const record = {
    key: Buffer.from('a'),
    value: Buffer.from('aborted'),
    timestampMs: harness.clock.wallMs(),
  };
  put(harness, 'a', 'committed');
  harness.produce(log, harness.batch([record], { ...producer, baseSequence: 0, transactional: true }));
  abort(harness, producer);
  // Write another batch, so that no batch of the transaction is retained as the producer's last.
  harness.produce(log, harness.batch([record], { producerId: 7, producerEpoch: 1, baseSequence: 0 }));
  put(harness, 'a', 'last');
  roll(harness);
  clean(harness);
  const markers = (): number => batches(log).filter((view) => view.isControl && view.recordCount > 0).length;
  assert.deepEqual(keyValues(log), ['a=last']);
  assert.equal(markers(), 1);
  for (let i = 0; i < 2; i++) {
    roll(harness);
    clean(harness, 1_500);
  }
  roll(harness);
  clean(harness);
  assert.equal(markers(), 0);
});

test("a producer's last batch keeps its header, so a duplicate is detected after a restart", () => {
  const harness = openHarness();
  const ids = { producerId: 3, producerEpoch: 0, baseSequence: 5 };
  const record = { key: Buffer.from('a'), value: Buffer.from('1'), timestampMs: harness.clock.wallMs() };
  const batch = harness.batch([record], ids);
  // The first batch of a producer may have any sequence.
  const { baseOffset } = harness.produce(harness.log(), batch);
  put(harness, 'a', '2');
  roll(harness);
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=2']);
  harness.crash('process');
  harness.disk.list('/data/t-0').forEach(({ name }) => {
    if (name.endsWith('.snapshot')) harness.disk.remove(`/data/t-0/${name}`);
  });
  harness.open();
  assert.equal(harness.produce(harness.log(), batch).baseOffset, baseOffset);
  assert.equal(harness.log().logEndOffset, 4, 'the duplicate was not appended');
});

test("the checkpoint uses Kafka's format, survives a restart and drops deleted logs", () => {
  const harness = openHarness();
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  clean(harness);
  const { cleaned } = harness.log().offsets;
  assert.equal(cleaned, harness.log().segments.at(-1)?.baseOffset);
  assert.equal(harness.disk.readFile(CHECKPOINT).toString(), `0\n1\nt 0 ${cleaned}\n`);
  harness.close();
  harness.open();
  assert.equal(harness.log().offsets.cleaned, cleaned);
  harness.manager?.delete('t', 0);
  harness.close();
  assert.equal(harness.disk.readFile(CHECKPOINT).toString(), '0\n0\n');
});

test('a corrupt log is marked uncleanable while other logs are still cleaned', () => {
  expectErrors('cleaner.uncleanable');
  const harness = openHarness();
  for (const topic of ['corrupt-value', 'corrupt-offset', 'intact']) {
    put(harness, 'a', '1', topic);
    put(harness, 'a', '2', topic);
  }
  // Corrupt a byte of a record value in one log, and the second batch's base offset in the other.
  for (const [topic, position] of [
    ['corrupt-value', 68],
    ['corrupt-offset', 70],
  ] as const) {
    const file = harness.disk.open(`/data/${topic}-0/00000000000000000000.log`, 'read-write');
    file.write(position, Buffer.from([0x80]));
    file.close();
  }
  for (const topic of ['corrupt-value', 'corrupt-offset', 'intact']) roll(harness, topic);
  harness.clock.runFor(300);
  assert.deepEqual(keyValues(harness.log('intact')), ['a=2']);
  for (const topic of ['corrupt-value', 'corrupt-offset'])
    assert.equal(harness.log(topic).offsets.cleaned, 0);
  assert.equal(harness.manager?.cleaner?.gauges.uncleanablePartitions, 2);
  assert.ok((harness.manager?.cleaner?.gauges.uncleanableBytes ?? 0) > 0);
});

test('a corrupt last offset delta is reported as an invalid CRC, not as a gap before the next batch', () => {
  expectErrors('cleaner.uncleanable');
  const harness = openHarness();
  const records = ['a', 'b'].map((key) => ({
    key: Buffer.from(key),
    value: Buffer.from('1'),
    timestampMs: harness.clock.wallMs(),
  }));
  harness.produce(harness.log(), harness.batch(records));
  put(harness, 'c', '1');
  roll(harness);
  corruptAfterMapping(harness, BatchField.lastOffsetDelta, Buffer.alloc(4));
  assert.match(harness.manager?.quarantinedTasks()[0]?.reason ?? '', /batch at offset 0: invalid CRC/);
});

test('an abort marker with a corrupt producer ID is reported as an invalid CRC', () => {
  expectErrors('cleaner.uncleanable');
  const harness = openHarness({ segmentBytes: 1_000 });
  const log = harness.log();
  const producers = [1, 2, 3].map((producerId) => ({ producerId, producerEpoch: 0 }));
  for (const producer of producers)
    harness.produce(log, harness.batch(1, { ...producer, baseSequence: 0, transactional: true }));
  const markerPosition = log.sizeBytes;
  for (const producer of producers) abort(harness, producer);
  roll(harness);
  // The first marker now ends the last transaction, so the transactions appear to end out of order.
  corruptAfterMapping(harness, markerPosition + BatchField.producerId + 7, Buffer.of(3));
  assert.match(harness.manager?.quarantinedTasks()[0]?.reason ?? '', /batch at offset 3: invalid CRC/);
});

for (const phase of ['map', 'filter']) {
  /** Calls `interrupt` while a job is running, and returns the records that remain after the job. */
  const interruptJob = (interrupt: (harness: LogHarness) => void): string[] => {
    const harness = openHarness();
    put(harness, 'a', '1');
    put(harness, 'a', '2');
    roll(harness);
    const held: (() => void)[] = [];
    interceptJobs(harness, (job, start) => (job.phase === phase ? void held.push(start) : start()));
    clean(harness);
    assert.equal(held.length, 1);
    interrupt(harness);
    clean(harness);
    held[0]?.();
    clean(harness);
    assert.equal(held.length, 1);
    for (const { name } of harness.disk.list('/data/t-0')) assert.doesNotMatch(name, /(log|index)\.cleaned$/);
    harness.close();
    harness.managerOptions = {};
    return keyValues(harness.open().log());
  };

  test(`stopping the cleaner waits for a ${phase} job and discards its result`, () => {
    let isStopped = false;
    const remaining = interruptJob((harness) => {
      harness.manager?.cleaner?.stop(() => (isStopped = true));
      clean(harness);
      assert.equal(isStopped, false);
    });
    assert.deepEqual([isStopped, remaining], [true, ['a=1', 'a=2']]);
  });

  test(`a record that is truncated during a ${phase} job supersedes nothing`, () => {
    assert.deepEqual(
      interruptJob((harness) => harness.log().truncateTo(1, assert.ifError)),
      ['a=1'],
    );
  });

  test(`segments that are deleted during a ${phase} job stay deleted`, () => {
    assert.deepEqual(
      interruptJob((harness) => harness.log().advanceLogStart(3)),
      [],
    );
  });

  test(`a topic that is recreated during a ${phase} job has only its new records`, () => {
    const remaining = interruptJob((harness) => {
      harness.manager?.delete('t', 0);
      put(harness, 'a', 'new');
    });
    assert.deepEqual(remaining, ['a=new']);
  });
}

test('cleanup.policy can be changed on an open log', () => {
  const harness = openHarness({ cleanupPolicy: ['delete'] });
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=1', 'a=2']);
  harness.log().updateConfig({ ...harness.config, cleanupPolicy: ['compact', 'delete'] });
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=2']);
  harness.log().updateConfig({ ...harness.config, cleanupPolicy: ['delete'] });
  put(harness, 'a', '3');
  roll(harness);
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=2', 'a=3']);
});

test('min.compaction.lag.ms delays compaction, and max.compaction.lag.ms forces it regardless of the dirty ratio', () => {
  const harness = openHarness({
    minCompactionLagMs: 500,
    maxCompactionLagMs: 2_000,
    minCleanableDirtyRatio: 1,
  });
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  clean(harness, 400);
  assert.deepEqual(keyValues(harness.log()), ['a=1', 'a=2']);
  clean(harness, 1_000);
  assert.deepEqual(
    keyValues(harness.log()),
    ['a=1', 'a=2'],
    'a dirty ratio of 1 does not exceed the minimum',
  );
  clean(harness, 1_000);
  assert.deepEqual(keyValues(harness.log()), ['a=2']);
});

test('cleaning stops at the high watermark and at the first open transaction', () => {
  const harness = openHarness();
  const log = harness.log();
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  log.highWatermark = 0;
  harness.crash('process');
  harness.open();
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=1', 'a=2']);
  const record = { key: Buffer.from('x'), value: Buffer.from('open'), timestampMs: harness.clock.wallMs() };
  const txnHarness = openHarness();
  txnHarness.produce(
    txnHarness.log(),
    txnHarness.batch([record], { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true }),
  );
  put(txnHarness, 'a', '1');
  put(txnHarness, 'a', '2');
  roll(txnHarness);
  clean(txnHarness);
  assert.deepEqual(keyValues(txnHarness.log()), ['x=open', 'a=1', 'a=2']);
});

test('a lease acquired before a segment is replaced still reads the original bytes', () => {
  const harness = openHarness({ fileDeleteDelayMs: 0 });
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  const read = harness.log().read(0, { maxBytes: 150, upperBoundOffset: 2, minOneBatch: true });
  const before = Buffer.alloc(read.lengthBytes);
  read.range?.read(before, 0, 0, before.length);
  clean(harness);
  assert.deepEqual(keyValues(harness.log()), ['a=2']);
  const after = Buffer.alloc(read.lengthBytes);
  read.range?.read(after, 0, 0, after.length);
  assert.deepEqual(after, before);
  read.range?.release();
});

test('an output that several groups share, because the log has rolled, has no empty batch for each', () => {
  const harness = openHarness({ segmentBytes: 2_000 });
  for (let i = 0; i < 6; i++) put(harness, 'hot', 'v'.repeat(1_500));
  put(harness, 'cold', 'v'.repeat(1_500));
  const log = harness.log();
  // Excludes the cold record, so that no second pass follows and removes the empty batches.
  log.highWatermark = log.logEndOffset - 1;
  let resume = null as (() => void) | null;
  interceptJobs(harness, ({ phase }, start) =>
    phase === 'filter' && resume === null ? (resume = start) : start(),
  );
  harness.clock.runUntilTrue(() => resume !== null);
  put(harness, 'next', 'v'.repeat(1_500));
  resume?.();
  clean(harness);
  assert.deepEqual(
    batches(log).map(({ baseOffset, recordCount }) => [baseOffset, recordCount]),
    [
      [5, 1],
      [6, 1],
      [7, 1],
    ],
  );
});

test('small segments are merged, and their offsets remain readable', () => {
  const harness = openHarness({ segmentBytes: 1_000 });
  for (let i = 0; i < 200; i++) put(harness, `k${i % 5}`, `${i}`);
  harness.log().highWatermark = harness.log().logEndOffset;
  const { segmentCount } = harness.log();
  clean(harness);
  // Segments are grouped by their size before cleaning, so only the second pass can merge them.
  put(harness, 'k0', 'last');
  roll(harness);
  clean(harness);
  assert.ok(
    harness.log().segmentCount < segmentCount / 2,
    `${harness.log().segmentCount} of ${segmentCount}`,
  );
  const last = batches(harness.log()).at(-1);
  assert.equal(last?.endOffset, harness.log().logEndOffset);
  for (const view of batches(harness.log())) {
    const [first] = readBatches(harness.log(), view.baseOffset, {
      maxBytes: 1,
      upperBoundOffset: harness.log().logEndOffset,
      minOneBatch: true,
    });
    assert.ok(first !== undefined && new BatchView().moveTo(first, 0).endOffset > view.baseOffset);
  }
});

test('cleaning takes several passes if the dirty keys do not fit in the offset map', () => {
  const harness = openHarness({}, { dedupeBufferBytes: 64 * 24, loadFactor: 0.1 });
  for (let round = 0; round < 3; round++) for (let i = 0; i < 30; i++) put(harness, `k${i}`, `${round}`);
  roll(harness);
  clean(harness, 1_000);
  const expected = Array.from({ length: 30 }, (_, i) => `k${i}=2`);
  assert.deepEqual(keyValues(harness.log()), expected);
});

test('cleaner I/O is throttled', () => {
  const harness = openHarness({}, { maxBytesPerSecond: 1_000 });
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  clean(harness, 100);
  assert.deepEqual(
    keyValues(harness.log()),
    ['a=1', 'a=2'],
    'building the offset map for 500 bytes takes 500 ms',
  );
  clean(harness, 2_000);
  assert.deepEqual(keyValues(harness.log()), ['a=2']);
});

test('reconfiguration takes effect during a backoff and during a throttle delay', () => {
  const settings = { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 86_400_000, maxBytesPerSecond: 0.1 };
  const harness = openHarness({}, settings);
  put(harness, 'a', '1');
  put(harness, 'a', '2');
  roll(harness);
  clean(harness, 10_000);
  assert.deepEqual(keyValues(harness.log()), ['a=1', 'a=2'], 'the cleaner backs off for a day');
  const cleaner = harness.manager?.cleaner ?? null;
  assert.ok(cleaner !== null);
  cleaner.reconfigure({ ...settings, backoffMs: 10 });
  clean(harness, 10_000);
  assert.deepEqual(keyValues(harness.log()), ['a=1', 'a=2'], 'the cleaner is throttled for an hour');
  cleaner.reconfigure({ ...settings, backoffMs: 10, maxBytesPerSecond: 1e9, threads: 3 });
  clean(harness, 10_000);
  assert.deepEqual(keyValues(harness.log()), ['a=2']);
});

test('legacy message sets are converted to the current format at the same offsets', () => {
  const harness = openHarness();
  roll(harness);
  harness.close();
  // Replace the log with one that contains only messages of magic 0 and 1.
  harness.disk.removeTree('/data/t-0');
  harness.disk.makeDirectory('/data/t-0');
  const legacy = Buffer.concat([
    message({ magic: 0, offset: 0, key: 'a', value: '0' }),
    message({ magic: 1, offset: 1, key: 'b', value: '1', timestampMs: 1_000 }),
    message({ magic: 1, offset: 2, key: 'a', value: '2', timestampMs: 2_000 }),
    wrapper(5, [
      { magic: 1, offset: 0, key: 'b', value: '3', timestampMs: 3_000 },
      { magic: 1, offset: 2, key: 'c', value: '5', timestampMs: 3_001 },
    ]),
  ]);
  const file = harness.disk.open('/data/t-0/00000000000000000000.log', 'create');
  file.append([legacy], () => {});
  file.close();
  harness.disk.open('/data/t-0/00000000000000000006.log', 'create').close();
  harness.crash('process');
  harness.open();
  assert.equal(harness.log().logEndOffset, 6);
  roll(harness);
  clean(harness);
  const found = batches(harness.log()).flatMap((view) => {
    let list: string[] = [];
    openRecords(view.buffer, 0, harness.compute, (_error, records) => {
      list = (records ?? []).map(
        ({ offset, key, value, timestampMs }) => `${offset} ${String(key)}=${String(value)} ${timestampMs}`,
      );
    });
    return list;
  });
  assert.deepEqual(found.slice(0, 3), ['2 a=2 2000', '3 b=3 3000', '5 c=5 3001']);
});

interface LegacyMessage {
  readonly magic: 0 | 1;
  readonly offset: number;
  readonly key: string;
  readonly value: string | Buffer;
  readonly timestampMs?: number;
}

/** Encodes a legacy message; see `records/legacy.ts` for the layout. */
function message({ magic, offset, key, value, timestampMs = 0 }: LegacyMessage, attributes = 0): Buffer {
  const keyBytes = Buffer.from(key);
  const valueBytes = Buffer.from(value as string);
  const head = Buffer.alloc(magic === 0 ? 18 : 26);
  head.writeBigInt64BE(BigInt(offset));
  head.writeInt8(magic, 16);
  head.writeInt8(attributes, 17);
  if (magic === 1) head.writeBigInt64BE(BigInt(timestampMs), 18);
  const length = (bytes: Buffer): Buffer => {
    const prefix = Buffer.alloc(4);
    prefix.writeInt32BE(bytes.length);
    return prefix;
  };
  const out = Buffer.concat([head, length(keyBytes), keyBytes, length(valueBytes), valueBytes]);
  out.writeInt32BE(out.length - 12, 8);
  out.writeUInt32BE(crc32(out.subarray(16)), 12);
  return out;
}

/** Builds a gzip wrapper message whose inner messages have relative offsets. */
function wrapper(offset: number, messages: readonly LegacyMessage[]): Buffer {
  const value = gzipSync(Buffer.concat(messages.map((inner) => message(inner))));
  return message({ magic: 1, offset, key: '', value, timestampMs: 3_001 }, 1);
}
