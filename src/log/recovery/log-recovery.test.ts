import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../base/random.ts';
import { LogHarness, readAll, readBatches } from '../testing/log-harness.ts';
import { BatchField, BatchView } from '../../records/batch.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import type { PartitionLog } from '../partition-log.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

const DIRECTORY = '/data/t-0';
/** The initial time of the virtual wall clock. */
const START_MS = new LogHarness().clock.wallMs();
const CONFIG = { segmentBytes: 900, indexIntervalBytes: 200 };

function pathOf(base: number, suffix: string): string {
  return `${DIRECTORY}/${String(base).padStart(20, '0')}${suffix}`;
}

/** Overwrites a file directly on disk, bypassing the broker. */
function writeFile(harness: LogHarness, path: string, content: Buffer | string): void {
  harness.disk.replaceFile(path, Buffer.from(content), (error) => assert.equal(error, null));
}

/** Builds a log with several segments and shuts down cleanly. */
function closedLog(seed = 1): {
  harness: LogHarness;
  records: ReturnType<typeof readAll>;
  baseOffsets: number[];
} {
  const harness = new LogHarness({ seed, config: CONFIG }).open();
  const log = harness.log();
  for (let i = 0; i < 32; i++) {
    harness.clock.runFor(3);
    harness.produce(log, harness.batch(2), { leaderEpoch: Math.floor(i / 8) });
  }
  const records = readAll(log);
  const baseOffsets = log.segments.map((segment) => segment.baseOffset);
  assert.ok(baseOffsets.length >= 4);
  log.highWatermark = log.logEndOffset;
  harness.close();
  return { harness, records, baseOffsets };
}

/** Returns the index entries of all segments. */
function indexesOf(log: PartitionLog): unknown {
  return log.segments.map(({ baseOffset, offsetIndex, timeIndex }) => ({
    baseOffset,
    offsets: Array.from({ length: offsetIndex.count }, (_, i) => [
      offsetIndex.offsetAt(i),
      offsetIndex.positionAt(i),
    ]),
    times: Array.from({ length: timeIndex.count }, (_, i) => [
      timeIndex.timestampAt(i),
      timeIndex.offsetAt(i),
    ]),
  }));
}

suite('crash recovery', () => {
  test('a batch torn at any byte is truncated, and earlier batches are kept', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    for (let i = 0; i < 3; i++) harness.produce(log, harness.batch(2));
    const before = readAll(log);
    const keptBytes = log.sizeBytes;
    harness.produce(log, harness.batch(3));
    const original = harness.disk.readFile(pathOf(0, '.log'));
    for (let size = keptBytes; size < original.length; size++) {
      for (const tail of [Buffer.alloc(0), Buffer.alloc(original.length - size), Buffer.alloc(50, 0xff)]) {
        harness.crash('process');
        writeFile(harness, pathOf(0, '.log'), Buffer.concat([original.subarray(0, size), tail]));
        harness.open();
        const reopened = harness.log();
        // The padding may happen to equal the original bytes of the batch.
        const isComplete = Buffer.concat([original.subarray(0, size), tail])
          .subarray(0, original.length)
          .equals(original);
        assert.equal(reopened.logEndOffset, isComplete ? 9 : 6, `torn at byte ${size}`);
        assert.equal(
          harness.disk.readFile(pathOf(0, '.log')).length,
          isComplete ? original.length : keptBytes,
        );
        assert.deepEqual(readAll(reopened, 0, 6), before);
      }
    }
  });

  test('batches with sizes near the scan buffer size are recovered with their leader epochs and producer state', () => {
    const sizes = [100, 1_000, 4_096, 65_536, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 1_048_000];
    const harness = new LogHarness().open();
    const log = harness.log();
    sizes.forEach((sizeBytes, i) => {
      const producer = { producerId: 5, producerEpoch: 0, baseSequence: i };
      harness.produce(log, harness.batchOf(sizeBytes, producer), { leaderEpoch: i });
    });
    const before = readAll(log);
    assert.equal(before.length, sizes.length);
    harness.crash('process');
    harness.open();
    assert.deepEqual(readAll(harness.log()), before);
    const last = sizes.length - 1;
    const retried = harness.batch(1, { producerId: 5, producerEpoch: 0, baseSequence: last });
    assert.equal(harness.append(harness.log(), retried, { leaderEpoch: last + 1 }).baseOffset, last);
  });

  test('a corrupt byte in the unflushed range truncates the log at its batch after a power loss', () => {
    for (let round = 0; round < 100; round++) {
      const random = new Random(round, 9);
      const harness = new LogHarness({ seed: round }).open();
      const log = harness.log();
      const batchEndPositions: number[] = [];
      for (let i = 0; i < 5; i++) {
        harness.produce(log, harness.batch(2));
        batchEndPositions.push(log.sizeBytes);
      }
      // Keep the files, but not the checkpoint of this flush.
      harness.flush(log);
      harness.crash('power');
      writeFile(harness, '/data/recovery-point-offset-checkpoint', '0\n0\n');
      const bytes = harness.disk.readFile(pathOf(0, '.log'));
      const bytePosition = random.below(bytes.length);
      bytes[bytePosition] = (bytes[bytePosition] as number) ^ (1 << random.below(8));
      writeFile(harness, pathOf(0, '.log'), bytes);
      harness.open();
      const corruptBatch = batchEndPositions.findIndex((end) => bytePosition < end);
      const recoveredBatches = harness.log().logEndOffset / 2;
      // The CRC does not cover the base offset or the epoch, so corruption there is detected only if it
      // breaks their order.
      const start = corruptBatch === 0 ? 0 : (batchEndPositions[corruptBatch - 1] as number);
      const isAlwaysDetected =
        bytePosition - start >= BatchField.magic ||
        (bytePosition - start >= BatchField.batchLength &&
          bytePosition - start < BatchField.partitionLeaderEpoch);
      if (isAlwaysDetected) assert.equal(recoveredBatches, corruptBatch, `byte ${bytePosition}`);
      else assert.ok(recoveredBatches >= corruptBatch);
    }
  });

  test('indexes, leader epochs and producer state are rebuilt exactly', () => {
    const harness = new LogHarness({ config: CONFIG }).open();
    const log = harness.log();
    for (let i = 0; i < 30; i++) {
      harness.clock.runFor(2);
      const idempotent = { producerId: 4 + (i % 2), producerEpoch: 0, baseSequence: 2 * Math.floor(i / 2) };
      harness.produce(log, harness.batch(2, idempotent), { leaderEpoch: Math.floor(i / 7) });
    }
    for (const segment of log.segments.slice(0, -1)) segment.seal();
    const indexes = indexesOf(log);
    const epochs = Array.from({ length: 60 }, (_, offset) => log.epochOfOffset(offset));
    harness.crash('process');
    for (const entry of harness.disk.list(DIRECTORY)) {
      if (/index$|snapshot$|checkpoint$/.test(entry.name)) harness.disk.remove(`${DIRECTORY}/${entry.name}`);
    }
    harness.open();
    const reopened = harness.log();
    reopened.checkInvariants();
    assert.deepEqual(indexesOf(reopened), indexes);
    assert.deepEqual(
      epochs.map((_, offset) => reopened.epochOfOffset(offset)),
      epochs,
    );
    const batch = harness.batch(2, { producerId: 4, producerEpoch: 0, baseSequence: 28 });
    const retry = harness.produce(reopened, batch, { leaderEpoch: 4 });
    assert.deepEqual([retry.duplicate, retry.baseOffset], [true, 56]);
  });

  test('producer state is rebuilt from an older snapshot or the log if the latest snapshots are corrupt', () => {
    const { harness } = closedLog();
    harness.open();
    const log = harness.log();
    const idempotent = harness.batch(2, { producerId: 4, producerEpoch: 0, baseSequence: 0 });
    const epoch = { leaderEpoch: 3 };
    harness.produce(log, idempotent, epoch);
    while (log.segmentCount < 8) harness.produce(log, harness.batch(2), epoch);
    harness.waitUntilIdle(log);
    harness.crash('process');
    const snapshots = harness.disk.list(DIRECTORY).filter((entry) => entry.name.endsWith('.snapshot'));
    assert.ok(snapshots.length > 3);
    for (const { name } of snapshots.slice(-2)) writeFile(harness, `${DIRECTORY}/${name}`, Buffer.alloc(7));
    harness.open();
    assert.equal(harness.produce(harness.log(), idempotent, epoch).duplicate, true);
  });

  test('after a power loss, recovery truncates at a batch with a lower leader epoch (left over from an undone truncation)', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    for (let i = 0; i < 3; i++) harness.produce(log, harness.batch(2), { leaderEpoch: 3 });
    const bytePosition = log.sizeBytes;
    harness.produce(log, harness.batch(2), { leaderEpoch: 3 });
    harness.flush(log);
    harness.crash('power');
    const bytes = harness.disk.readFile(pathOf(0, '.log'));
    bytes.writeInt32BE(2, bytePosition + BatchField.partitionLeaderEpoch);
    writeFile(harness, pathOf(0, '.log'), bytes);
    harness.open();
    assert.equal(harness.log().logEndOffset, 6);
  });

  test('checkpointed epochs that are not in the log are dropped', () => {
    const harness = new LogHarness().open();
    for (let i = 0; i < 5; i++) harness.produce(harness.log(), harness.batch(2), { leaderEpoch: 1 });
    harness.crash('process');
    writeFile(harness, `${DIRECTORY}/leader-epoch-checkpoint`, '0\n2\n1 0\n8 4\n');
    harness.open();
    assert.deepEqual([harness.log().epochOfOffset(6), harness.log().latestEpoch], [1, 1]);
  });

  test('the indexes of a segment that ends at the recovery point are not trusted', () => {
    const { harness, baseOffsets, records } = closedLog();
    harness.open();
    harness.crash('process');
    writeFile(harness, '/data/recovery-point-offset-checkpoint', `0\n1\nt 0 ${baseOffsets[2]}\n`);
    const path = pathOf(baseOffsets[1] as number, '.index');
    const index = harness.disk.readFile(path);
    // Shift the position of every 8-byte entry, so that it points into the middle of a batch.
    for (let bytePosition = 4; bytePosition < index.length; bytePosition += 8)
      index.writeInt32BE(index.readInt32BE(bytePosition) + 7, bytePosition);
    writeFile(harness, path, index);
    harness.open();
    for (const { offset } of records) assert.equal(readAll(harness.log(), offset)[0]?.offset, offset);
  });

  test('segments after the truncation point are deleted after a power loss', () => {
    expectErrors('log.records_missing_at_end');
    const { harness, baseOffsets } = closedLog();
    harness.open();
    harness.crash('power');
    harness.disk.remove('/data/recovery-point-offset-checkpoint');
    const second = harness.disk.readFile(pathOf(baseOffsets[1] as number, '.log'));
    writeFile(harness, pathOf(baseOffsets[1] as number, '.log'), second.subarray(0, second.length - 1));
    harness.open();
    const log = harness.log();
    assert.equal(log.segmentCount, 2);
    assert.equal(log.logEndOffset, (baseOffsets[2] as number) - 2);
    assert.deepEqual(harness.disk.list(DIRECTORY).filter((entry) => entry.name.endsWith('.log')).length, 2);
    harness.produce(log, harness.batch(1), { leaderEpoch: 9 });
  });
});

suite('startup after a clean shutdown', () => {
  test('only a small part of the log is read', () => {
    const { harness, records } = closedLog();
    let bytesRead = 0;
    const open = harness.disk.open.bind(harness.disk);
    harness.disk.open = (path, mode) => {
      const file = open(path, mode);
      if (!path.endsWith('.log')) return file;
      const read = file.read.bind(file);
      file.read = (position, target, start, length) => {
        const readBytes = read(position, target, start, length);
        bytesRead += readBytes;
        return readBytes;
      };
      return file;
    };
    harness.open();
    // The limit allows for scanning the tail of the last segment, but is well below the size of the log.
    assert.ok(bytesRead <= 1200, `${bytesRead} bytes read`);
    assert.equal(harness.log().logEndOffset, records.length);
  });

  for (const suffix of ['.index', '.timeindex']) {
    for (const [condition, replacement] of [
      ['missing', null],
      ['empty', Buffer.alloc(0)],
      ['of an invalid size', Buffer.alloc(13)],
      ['filled with garbage', Buffer.alloc(24, 0xee)],
    ] as const) {
      test(`a log whose ${suffix} files are ${condition} stays readable, and invalid indexes are rebuilt`, () => {
        const { harness, records } = closedLog();
        harness.open();
        const original = indexesOf(harness.log());
        harness.close();
        for (const entry of harness.disk.list(DIRECTORY).filter((file) => file.name.endsWith(suffix))) {
          if (replacement === null) harness.disk.remove(`${DIRECTORY}/${entry.name}`);
          else writeFile(harness, `${DIRECTORY}/${entry.name}`, replacement);
        }
        harness.open();
        const log = harness.log();
        log.checkInvariants();
        assert.deepEqual(readAll(log), records);
        harness.close();
        assert.equal(harness.disk.openFiles, 0);
        harness.open();
        // An empty offset index is valid, because it looks like one that has no entries yet. It is not
        // rebuilt, and lookups scan the segment instead.
        if (suffix === '.timeindex' || condition !== 'empty')
          assert.deepEqual(indexesOf(harness.log()), original);
        assert.deepEqual(readAll(harness.log()), records);
      });
    }
  }

  test('a log with trailing garbage is recovered despite the clean shutdown marker', () => {
    const { harness, baseOffsets, records } = closedLog();
    const last = baseOffsets.at(-1) as number;
    const bytes = harness.disk.readFile(pathOf(last, '.log'));
    writeFile(harness, pathOf(last, '.log'), Buffer.concat([bytes, Buffer.alloc(100)]));
    harness.open();
    assert.deepEqual(readAll(harness.log()), records);
    assert.equal(harness.disk.readFile(pathOf(last, '.log')).length, bytes.length);
    harness.produce(harness.log(), harness.batch(2), { leaderEpoch: 5 });
  });

  test('a log with untrimmed index files preallocated by Apache Kafka can be loaded and recovered', () => {
    const { harness, baseOffsets, records } = closedLog();
    for (const suffix of ['.index', '.timeindex']) {
      const path = pathOf(baseOffsets.at(-1) as number, suffix);
      writeFile(harness, path, Buffer.concat([harness.disk.readFile(path), Buffer.alloc(120)]));
    }
    harness.open();
    harness.crash('process');
    harness.open();
    assert.deepEqual(readAll(harness.log()), records);
    harness.log().checkInvariants();
  });
});

suite('corruption after a clean shutdown', () => {
  /** Builds a cleanly closed log whose first segment has several entries in each index. */
  function indexedLog(): { harness: LogHarness; indexes: unknown; records: ReturnType<typeof readAll> } {
    const harness = new LogHarness({ config: { segmentBytes: 4000, indexIntervalBytes: 200 } }).open();
    const log = harness.log();
    while (log.segmentCount < 3) {
      harness.clock.runFor(3);
      harness.produce(log, harness.batch(2));
    }
    const records = readAll(log);
    for (const segment of log.segments) segment.seal();
    const indexes = indexesOf(log);
    harness.close();
    return { harness, indexes, records };
  }

  test('a corrupt offset index entry does not affect reads, and the index is rebuilt if a read detects it', () => {
    const { harness, indexes, records } = indexedLog();
    const original = harness.disk.readFile(pathOf(0, '.index'));
    assert.ok(original.length >= 64);
    for (let bytePosition = 0; bytePosition < original.length; bytePosition++) {
      const corrupt = Buffer.from(original);
      corrupt[bytePosition] = (corrupt[bytePosition] as number) ^ 0x10;
      writeFile(harness, pathOf(0, '.index'), corrupt);
      harness.open();
      const log = harness.log();
      const options = { maxBytes: 1, upperBoundOffset: log.logEndOffset, minOneBatch: true };
      for (const { offset } of records) {
        const [batch] = readBatches(log, offset, options);
        assert.equal(new BatchView().moveTo(batch as Buffer, 0).baseOffset, offset - (offset % 2));
      }
      harness.waitUntilIdle(log);
      assert.equal(log.segments[0]?.hasCorruptIndex, false, `byte ${bytePosition}`);
      if (harness.disk.readFile(pathOf(0, '.index')).equals(original))
        assert.deepEqual(indexesOf(log), indexes);
      harness.close();
    }
  });

  test('a corrupt or truncated time index does not affect timestamp lookups', () => {
    const { harness, records } = indexedLog();
    const original = harness.disk.readFile(pathOf(0, '.timeindex'));
    const flipped = Array.from({ length: original.length }, (_, bytePosition) => {
      const corrupt = Buffer.from(original);
      corrupt[bytePosition] = (corrupt[bytePosition] as number) ^ 0x08;
      return corrupt;
    });
    const truncated = [12, 24, 36].map((sizeBytes) => original.subarray(0, sizeBytes));
    harness.open();
    const times = offsetsByTimestamp(harness, records.length);
    harness.close();
    for (const corrupt of [...flipped, ...truncated]) {
      writeFile(harness, pathOf(0, '.timeindex'), corrupt);
      harness.open();
      assert.deepEqual(offsetsByTimestamp(harness, records.length), times);
      harness.waitUntilIdle(harness.log());
      harness.close();
    }
  });

  /** Looks up the offset for each millisecond of the period in which the log was written. */
  function offsetsByTimestamp(harness: LogHarness, count: number): (number | undefined)[] {
    const found: (number | undefined)[] = [];
    for (let i = 0; i <= count * 2; i++)
      harness.log().offsetForTimestamp(START_MS + i, (_code, record) => found.push(record?.offset));
    return found;
  }

  test('an emptied segment is reported, and later segments remain readable', () => {
    expectErrors('log.records_missing_between_segments', 'log.records_missing_in_segment');
    const { harness, records } = indexedLog();
    writeFile(harness, pathOf(0, '.log'), '');
    harness.open();
    const next = harness.log().segments[1]?.baseOffset as number;
    assert.throws(() => readAll(harness.log(), 0), /CORRUPT_MESSAGE/);
    assert.deepEqual(
      readAll(harness.log(), next),
      records.filter(({ offset }) => offset >= next),
    );
  });
});

suite('leftover files', () => {
  test('stray and future directories are ignored and left in place', () => {
    const { harness, records } = closedLog();
    const hex = 'a'.repeat(32);
    for (const name of [`u-0.${hex}-stray`, `u-0.${hex}-future`]) {
      harness.disk.makeDirectory(`/data/${name}`);
      writeFile(harness, `/data/${name}/00000000000000000000.log`, 'x');
    }
    harness.open();
    assert.deepEqual(readAll(harness.log()), records);
    assert.equal(harness.manager?.count, 1);
    assert.ok(harness.disk.exists(`/data/u-0.${hex}-stray/00000000000000000000.log`));
    assert.ok(harness.disk.exists(`/data/u-0.${hex}-future/00000000000000000000.log`));
  });

  test('files from interrupted deletions are removed, and complete swap files replace their segments', () => {
    const { harness, baseOffsets, records } = closedLog();
    const [first, second, third] = baseOffsets as [number, number, number];
    const merged = Buffer.concat([
      harness.disk.readFile(pathOf(first, '.log')),
      harness.disk.readFile(pathOf(second, '.log')),
    ]);
    writeFile(harness, pathOf(first, '.log.swap'), merged);
    writeFile(harness, pathOf(third, '.log.deleted'), 'x');
    writeFile(harness, pathOf(999, '.index'), 'x');
    writeFile(harness, `${DIRECTORY}/leader-epoch-checkpoint.tmp`, 'x');
    writeFile(harness, `${DIRECTORY}/00000000000000000005-0000000001.checkpoint.deleted`, 'x');
    harness.open();
    const log = harness.log();
    assert.deepEqual(readAll(log), records);
    assert.deepEqual(
      log.segments.map((segment) => segment.baseOffset),
      baseOffsets.filter((base) => base !== second),
    );
    const names = harness.disk.list(DIRECTORY).map((entry) => entry.name);
    assert.ok(!names.some((name) => /swap$|log\.deleted$|tmp$/.test(name) || name.includes('999')));
    // Raft snapshot files are not managed by log recovery.
    assert.ok(names.includes('00000000000000000005-0000000001.checkpoint.deleted'));
  });

  test('a corrupt swap file is deleted if the original segments are intact', () => {
    const { harness, baseOffsets, records } = closedLog();
    const [first] = baseOffsets as [number];
    const original = harness.disk.readFile(pathOf(first, '.log'));
    // Corrupt the last offset delta or the base offset, so that the swap file appears to cover later segments
    // too.
    for (const position of [BatchField.lastOffsetDelta, BatchField.lastOffsetDelta + 1, 7]) {
      const corrupt = Buffer.from(original);
      corrupt[position] = (corrupt[position] as number) ^ 0x40;
      writeFile(harness, pathOf(first, '.log.swap'), corrupt);
      harness.open();
      assert.deepEqual(readAll(harness.log()), records, `byte ${position}`);
      assert.ok(!harness.disk.exists(pathOf(first, '.log.swap')));
      harness.close();
    }
  });

  test('a .swap file is ignored if a .cleaned file with a lower base offset remains', () => {
    const { harness, baseOffsets, records } = closedLog();
    const [, second, third] = baseOffsets as [number, number, number];
    writeFile(harness, pathOf(second, '.log.cleaned'), 'half');
    writeFile(harness, pathOf(third, '.log.swap'), 'not to be used');
    harness.open();
    assert.deepEqual(readAll(harness.log()), records);
  });
});

suite('checkpoints', () => {
  test('a recreated log does not inherit the checkpoint entries of the deleted one', () => {
    const harness = new LogHarness({ config: CONFIG }).open();
    for (let i = 0; i < 20; i++) harness.produce(harness.log(), harness.batch(2));
    harness.log().highWatermark = 40;
    harness.close();
    harness.open();
    harness.manager?.delete('t', 0);
    const log = harness.log();
    harness.produce(log, harness.batch(2));
    harness.crash('power');
    harness.open();
    const reopened = harness.manager?.get('t', 0);
    assert.ok((reopened?.logEndOffset ?? 0) <= 2);
    assert.ok((reopened?.highWatermark ?? 0) <= 2);
    assert.ok(reopened === null || reopened === undefined || reopened.flushedEndOffset <= 2);
  });

  test('recovery points, log start offsets and high watermarks are checkpointed periodically', () => {
    const harness = new LogHarness({ config: CONFIG });
    harness.managerOptions = {
      initialTaskDelayMs: 500,
      recoveryPointIntervalMs: 1000,
      logStartIntervalMs: 1000,
      highWatermarkCheckpointIntervalMs: 100,
    };
    harness.open();
    const log = harness.log();
    for (let i = 0; i < 20; i++) harness.produce(log, harness.batch(2));
    harness.flush(log);
    log.highWatermark = 30;
    log.advanceLogStart(5);
    harness.clock.runFor(200);
    assert.equal(harness.disk.readFile('/data/replication-offset-checkpoint').toString(), '0\n1\nt 0 30\n');
    assert.equal(harness.disk.exists('/data/recovery-point-offset-checkpoint'), false);
    // The first checkpoint is written after the initial delay, and later ones at the interval.
    harness.clock.runFor(400);
    assert.equal(
      harness.disk.readFile('/data/recovery-point-offset-checkpoint').toString(),
      '0\n1\nt 0 40\n',
    );
    assert.equal(harness.disk.readFile('/data/log-start-offset-checkpoint').toString(), '0\n1\nt 0 5\n');
    harness.crash('power');
    harness.open();
    assert.equal(harness.log().logStartOffset, 5);
    assert.equal(harness.log().highWatermark, 30);
    assert.equal(harness.log().flushedEndOffset, 40);
  });

  test('a corrupt log start offset checkpoint deletes no records after a clean shutdown', () => {
    for (const corruptStartOffset of [9, 15, 1000]) {
      const harness = new LogHarness({ config: { ...CONFIG, segmentBytes: 300 } }).open();
      const log = harness.log();
      for (let i = 0; i < 20; i++) harness.produce(log, harness.batch(1));
      log.highWatermark = 20;
      log.advanceLogStart(5);
      harness.waitUntilIdle(log);
      const records = readAll(log);
      harness.close();
      const path = '/data/log-start-offset-checkpoint';
      // The checkpoint has no entry if the log start offset equals the first segment's base offset. Add one
      // in that case.
      const text = harness.disk.readFile(path).toString();
      writeFile(
        harness,
        path,
        Buffer.from(
          text === '0\n0\n'
            ? `0\n1\nt 0 ${corruptStartOffset}\n`
            : text.replace(' 5\n', ` ${corruptStartOffset}\n`),
        ),
      );
      harness.open();
      assert.equal(harness.log().logStartOffset, 5, `${corruptStartOffset}`);
      assert.deepEqual(readAll(harness.log()), records);
      harness.close();
      harness.open();
      assert.equal(harness.log().logStartOffset, 5, 'the checkpoint was corrected');
    }
  });

  test('a log that ends below its checkpointed start offset is fully truncated to that offset', () => {
    expectErrors('log.records_missing_at_end');
    const { harness } = closedLog();
    const { logEndOffset } = harness.open().log();
    harness.crash('process');
    writeFile(harness, '/data/log-start-offset-checkpoint', Buffer.from('0\n1\nt 0 1000\n'));
    harness.open();
    const log = harness.log();
    assert.ok(logEndOffset < 1000);
    assert.deepEqual([log.logStartOffset, log.logEndOffset, log.highWatermark], [1000, 1000, 1000]);
    assert.equal(log.latestEpoch, -1);
    assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 1000);
    harness.close();
    harness.open();
    assert.deepEqual([harness.log().logStartOffset, harness.log().logEndOffset], [1000, 1001]);
  });

  test('a fully truncated log keeps its start offset across a power loss without a checkpoint entry', () => {
    expectErrors('log.records_missing_at_end');
    for (let seed = 0; seed < 20; seed++) {
      const { harness } = closedLog(seed);
      harness.open();
      harness.crash('process');
      writeFile(harness, '/data/log-start-offset-checkpoint', Buffer.from('0\n1\nt 0 1000\n'));
      harness.managerOptions = { initialTaskDelayMs: 500, logStartIntervalMs: 1000 };
      harness.open();
      harness.clock.runFor(600);
      assert.equal(harness.disk.readFile('/data/log-start-offset-checkpoint').toString(), '0\n0\n');
      harness.crash('power');
      assert.equal(harness.open().log().logStartOffset, 1000, `seed ${seed}`);
    }
  });
});
