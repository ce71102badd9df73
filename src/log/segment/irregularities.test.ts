// Logs that a leader's own appends never produce (imported from another topic, formerly compacted, or in a
// legacy format), and how their offset gaps are told apart from lost records.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { legacyMessage } from '../../records/testing/legacy-message.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { errorName } from '../../base/errors.ts';
import { GAP_EVIDENCE_FILE } from './gap-evidence.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import type { AppendResult } from '../append/append-request.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';
import type { PartitionLog } from '../partition-log.ts';

const DIRECTORY = '/data/t-0';

function batchAt(harness: LogHarness, offset: number, epoch = 0): Buffer {
  const batch = harness.batch(1);
  assignOffsetAndEpoch(batch, 0, offset, epoch);
  return batch;
}

function replicate(harness: LogHarness, batches: Buffer[], leaderEpoch = 0): AppendResult {
  return harness.append(harness.log(), Buffer.concat(batches), { origin: 'replica', leaderEpoch });
}

function offsetsOf(log: PartitionLog): number[] {
  return readAll(log, 0, log.logEndOffset, 1).map(({ offset }) => offset);
}

/** Collects the offsets at which reads report corruption. */
function watchCorruption(harness: LogHarness): number[] {
  const offsets: number[] = [];
  assert.ok(harness.manager !== null);
  harness.manager.onCorruption(({ offset }) => offsets.push(offset));
  return offsets;
}

/** Opens a log written by another broker. `segments` maps each segment's base offset to its batch offsets. */
function openSegments(segments: Record<number, number[]>): LogHarness {
  const harness = new LogHarness().open();
  harness.log();
  harness.close();
  for (const [base, offsets] of Object.entries(segments)) {
    const bytes = Buffer.concat(offsets.map((offset) => batchAt(harness, offset)));
    harness.disk.replaceFile(`${DIRECTORY}/${base.padStart(20, '0')}.log`, bytes, assert.ifError);
  }
  return harness.open();
}

/** Repairs the log from the given leader batches and returns the number of fetches needed. */
function repair(harness: LogHarness, leader: ReadonlyMap<number, Buffer>): number {
  const logRepair = harness.log().corruption.repairFrom(0, new Map());
  // Starts at -1 because the first step only scans the local log and is not a fetch.
  let fetches = -1;
  for (; !logRepair.isComplete; fetches++) {
    assert.ok(fetches < 10, 'the repair terminates');
    let isDone = false;
    const done = (): void => void (isDone = true);
    const batches = [...leader].filter(([offset]) => offset >= logRepair.fetchOffset);
    if (fetches < 0) logRepair.advance(done);
    else logRepair.applyLeaderBatches(Buffer.concat(batches.map(([, batch]) => batch)), done);
    assert.ok(harness.clock.runUntilTrue(() => isDone));
  }
  logRepair.discard();
  return fetches;
}

suite('an imported log whose leader epochs decrease', () => {
  function importedLog(): LogHarness {
    const harness = new LogHarness().open();
    const log = harness.log();
    for (const leaderEpoch of [0, 6]) harness.produce(log, harness.batch(1), { leaderEpoch });
    log.assignEpoch(2, log.logEndOffset);
    for (let i = 0; i < 3; i++) harness.produce(log, harness.batch(1), { leaderEpoch: 2 });
    return harness;
  }

  test('keeps its records and epochs after a process crash', () => {
    const harness = importedLog();
    const records = readAll(harness.log());
    const ends = [0, 1, 2].map((epoch) => harness.log().endOffsetForEpoch(epoch));
    harness.crash('process');
    const log = harness.open().log();
    assert.deepEqual(readAll(log), records);
    assert.equal(log.latestEpoch, 2);
    assert.deepEqual(
      [0, 1, 2].map((epoch) => log.endOffsetForEpoch(epoch)),
      ends,
    );
  });

  test('keeps its records after a later power loss', () => {
    const harness = importedLog();
    harness.close();
    harness.produce(harness.open().log(), harness.batch(1), { leaderEpoch: 3 });
    harness.flush(harness.log());
    harness.crash('power');
    assert.equal(harness.open().log().logEndOffset, 6);
  });

  test('keeps flushed records above the recovery point after a power loss', () => {
    const harness = importedLog();
    const records = readAll(harness.log());
    harness.flush(harness.log());
    harness.crash('power');
    assert.deepEqual(readAll(harness.open().log()), records);
  });

  test('keeps records that only the operating system wrote back before a power loss', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    harness.produce(log, harness.batch(1), { leaderEpoch: 6 });
    harness.flush(log);
    log.assignEpoch(2, log.logEndOffset);
    harness.produce(log, harness.batch(1), { leaderEpoch: 2 });
    log.segments[0]?.file.flush(assert.ifError);
    harness.clock.runFor(500);
    harness.crash('power');
    assert.equal(harness.open().log().logEndOffset, 2);
  });

  test('keeps its records after a clean shutdown without checkpoints', () => {
    const harness = importedLog();
    harness.close();
    for (const { name } of harness.disk.list(DIRECTORY))
      if (name.endsWith('-checkpoint')) harness.disk.remove(`${DIRECTORY}/${name}`);
    harness.disk.remove('/data/recovery-point-offset-checkpoint');
    harness.managerOptions = { loadLazily: true };
    let isLoaded = false;
    harness.open().manager?.load('t', 0, () => void (isLoaded = true));
    assert.ok(harness.clock.runUntilTrue(() => isLoaded));
    assert.equal(harness.log().logEndOffset, 5);
  });

  test('needs no repair', () => {
    assert.equal(repair(importedLog(), new Map()), 0);
  });
});

suite('offset gaps with cleanup.policy=delete', () => {
  const OFFSETS = [2, 3, 7, 9, 15];

  function logWithGaps(): LogHarness {
    const harness = new LogHarness().open();
    replicate(
      harness,
      OFFSETS.map((offset) => batchAt(harness, offset)),
    );
    return harness;
  }

  test('survive a restart, and reads do not report them as corruption', () => {
    for (const stop of ['clean', 'kill']) {
      const harness = logWithGaps();
      if (stop === 'clean') harness.close();
      else harness.crash('process');
      const reported = watchCorruption(harness.open());
      assert.deepEqual(offsetsOf(harness.log()), OFFSETS, stop);
      assert.deepEqual(reported, [], stop);
    }
  });

  test('survive a crash if the last batch follows the only gap', () => {
    for (const kind of ['process', 'power'] as const) {
      const harness = new LogHarness().open();
      replicate(harness, [batchAt(harness, 0), batchAt(harness, 9)]);
      harness.flush(harness.log());
      harness.crash(kind);
      assert.deepEqual(offsetsOf(harness.open().log()), [0, 9], kind);
    }
  });

  test('are not corruption if the log is truncated to an offset within a gap', () => {
    const harness = logWithGaps();
    const reported = watchCorruption(harness);
    let isTruncated = false;
    harness.log().truncateTo(12, () => void (isTruncated = true));
    assert.ok(harness.clock.runUntilTrue(() => isTruncated));
    assert.deepEqual(offsetsOf(harness.log()), [2, 3, 7, 9]);
    assert.deepEqual(reported, []);
    assert.equal(repair(harness, new Map()), 0);
  });

  test('need no repair', () => {
    assert.equal(repair(logWithGaps(), new Map()), 0);
  });

  test('between segments written by an Apache Kafka follower are not corruption', () => {
    const harness = openSegments({ 0: [0, 3], 8: [8, 10], 12: [12, 13] });
    const reported = watchCorruption(harness);
    assert.deepEqual(offsetsOf(harness.log()), [0, 3, 8, 10, 12, 13]);
    assert.deepEqual(reported, []);
    assert.equal(repair(harness, new Map()), 0);
  });

  for (const [name, segments] of Object.entries({
    'segments without internal gaps': { 0: [0, 1], 8: [8, 9] },
    'a segment that the cleaner emptied and one without internal gaps': { 0: [], 8: [8, 9] },
  }))
    test(`between ${name} are not corruption`, () => {
      const harness = openSegments(segments);
      const offsets = Object.values(segments).flat();
      for (const stop of ['clean', 'kill', 'clean']) {
        const reported = watchCorruption(harness);
        assert.deepEqual(offsetsOf(harness.log()), offsets);
        assert.equal(repair(harness, new Map()), 0);
        assert.deepEqual(reported, []);
        offsets.push(harness.produce(harness.log(), harness.batch(1)).baseOffset);
        if (stop === 'clean') harness.close();
        else harness.crash('process');
        harness.open();
      }
    });

  test('are corruption if a base offset is out of order', () => {
    expectErrors('log.records_missing_in_segment');
    for (const corruptOffset of [0, 3, 500]) {
      const harness = openSegments({ 0: [0, 1, 2, 3, 4] });
      const reported = watchCorruption(harness);
      const log = harness.log();
      // The second batch starts after the first one's length and the 12 bytes of its offset and length
      // fields.
      const position = harness.disk.readFile(`${DIRECTORY}/${'0'.repeat(20)}.log`).readInt32BE(8) + 12;
      const header = Buffer.alloc(8);
      header.writeBigInt64BE(BigInt(corruptOffset));
      log.segments[0]?.file.write(position, header);
      log.read(1, { maxBytes: 1, upperBoundOffset: log.logEndOffset, minOneBatch: true });
      assert.deepEqual(reported, [1], `base offset ${corruptOffset}`);
    }
  });
});

suite('a gap before the next segment in a log without gap evidence', () => {
  const pathOf = (baseOffset: number): string => `${DIRECTORY}/${String(baseOffset).padStart(20, '0')}.log`;
  const BATCH_BYTES = 300;

  /** Returns a cleanly closed log with three batches per segment, and its batches by offset. */
  function closedLog(indexIntervalBytes: number): { harness: LogHarness; batches: Map<number, Buffer> } {
    const harness = new LogHarness({ config: { segmentBytes: 3 * BATCH_BYTES, indexIntervalBytes } }).open();
    const batches = new Map<number, Buffer>();
    for (let offset = 0; offset < 9; offset++) {
      harness.clock.runFor(1);
      const batch = harness.batchOf(BATCH_BYTES);
      assignOffsetAndEpoch(batch, 0, offset, 0);
      batches.set(offset, batch);
      replicate(harness, [batch]);
    }
    harness.close();
    harness.removeEvidence();
    return { harness, batches };
  }

  function truncate({ disk }: LogHarness, sizeBytes: number): void {
    disk.replaceFile(pathOf(3), Buffer.from(disk.readFile(pathOf(3)).subarray(0, sizeBytes)), assert.ifError);
  }

  const DATA_LOSS_CASES: Record<
    string,
    [indexIntervalBytes: number, firstLost: number, (h: LogHarness) => void]
  > = {
    'the offset index has entries in the gap': [1, 4, (harness) => truncate(harness, BATCH_BYTES)],
    'only the time index has an entry in the gap': [4096, 5, (harness) => truncate(harness, 2 * BATCH_BYTES)],
    'the segment was emptied': [4096, 3, (harness) => truncate(harness, 0)],
    'the segment ends in a partial batch': [1, 4, (harness) => truncate(harness, BATCH_BYTES + 20)],
    'the gap contains index files without a segment file': [
      4096,
      3,
      (harness) => harness.disk.remove(pathOf(3)),
    ],
  };

  for (const [evidence, [indexIntervalBytes, firstLost, lose]] of Object.entries(DATA_LOSS_CASES))
    test(`is reported as corruption, even after a restart, if ${evidence}`, () => {
      expectErrors(
        'log.records_missing_in_segment',
        'log.records_missing_at_end',
        'log.records_missing_between_segments',
      );
      const { harness, batches } = closedLog(indexIntervalBytes);
      lose(harness);
      harness.open().log();
      harness.close();
      const reported = watchCorruption(harness.open());
      assert.throws(() => offsetsOf(harness.log()), /CORRUPT_MESSAGE/);
      assert.equal(repair(harness, batches), 1);
      assert.deepEqual(offsetsOf(harness.log()), [...batches.keys()]);
      assert.deepEqual(reported, [firstLost]);
    });

  test('is reported as corruption if recovery finds index entries in the gap', () => {
    expectErrors(
      'log.records_missing_in_segment',
      'log.records_missing_at_end',
      'log.records_missing_between_segments',
    );
    const { harness } = closedLog(1);
    truncate(harness, BATCH_BYTES);
    for (const name of ['.kafka_cleanshutdown', 'recovery-point-offset-checkpoint'])
      harness.disk.remove(`/data/${name}`);
    const reported = watchCorruption(harness.open());
    assert.throws(() => offsetsOf(harness.log()), /CORRUPT_MESSAGE/);
    assert.equal(readAll(harness.log(), 6).length, 3);
    assert.deepEqual(reported, [4]);
  });

  for (const recoveryPoint of ['kept', 'lost'])
    test(`is reported as corruption after a process crash if it contains index files, with the recovery point ${recoveryPoint}`, () => {
      expectErrors(
        'log.records_missing_in_segment',
        'log.records_missing_at_end',
        'log.records_missing_between_segments',
      );
      const { harness, batches } = closedLog(4096);
      harness.open().crash('process');
      harness.disk.remove(pathOf(3));
      if (recoveryPoint === 'lost') harness.disk.remove('/data/recovery-point-offset-checkpoint');
      const reported = watchCorruption(harness.open());
      assert.throws(() => offsetsOf(harness.log()), /CORRUPT_MESSAGE/);
      assert.deepEqual(reported, [3]);
      assert.equal(repair(harness, batches), 1);
      assert.deepEqual(offsetsOf(harness.log()), [...batches.keys()]);
    });

  for (const when of ['immediately', 'after a restart'])
    test(`is reported as corruption ${when} if a timestamp lookup rebuilt an index that had an entry in the gap`, () => {
      expectErrors(
        'log.records_missing_in_segment',
        'log.records_missing_at_end',
        'log.records_missing_between_segments',
      );
      const { harness, batches } = closedLog(4096);
      truncate(harness, 2 * BATCH_BYTES);
      const log = harness.open().log();
      log.offsetForTimestamp(harness.clock.wallMs() + 1, () => {});
      harness.clock.runFor(1_000);
      assert.equal(log.segments[1]?.timeIndex.offsetAt(0), 4, 'the index was rebuilt');
      if (when === 'after a restart') {
        harness.close();
        harness.open();
      }
      const reported = watchCorruption(harness);
      assert.throws(() => offsetsOf(harness.log()), /CORRUPT_MESSAGE/);
      assert.deepEqual(reported, [5]);
      assert.equal(repair(harness, batches), 1);
      assert.deepEqual(offsetsOf(harness.log()), [...batches.keys()]);
    });

  test('is reported by a read that starts above the last index entry', () => {
    expectErrors(
      'log.records_missing_in_segment',
      'log.records_missing_at_end',
      'log.records_missing_between_segments',
    );
    const { harness } = closedLog(4096);
    truncate(harness, BATCH_BYTES);
    const timeIndex = pathOf(3).replace('.log', '.timeindex');
    const entry = Buffer.from(harness.disk.readFile(timeIndex));
    // Point the time index entry at offset 4 (relative offset 1), below the read at 5.
    entry.writeInt32BE(1, 8);
    harness.disk.replaceFile(timeIndex, entry, assert.ifError);
    const reported = watchCorruption(harness.open());
    harness.log().read(5, { maxBytes: 1, upperBoundOffset: 9, minOneBatch: true }).range?.release();
    assert.deepEqual(reported, [5]);
  });

  test("is no longer reported after a repair finds the same gap in the leader's log", () => {
    expectErrors(
      'log.records_missing_in_segment',
      'log.records_missing_at_end',
      'log.records_missing_between_segments',
    );
    const { harness, batches } = closedLog(1);
    truncate(harness, BATCH_BYTES);
    for (const offset of [4, 5]) batches.delete(offset);
    assert.equal(repair(harness.open(), batches), 1);
    harness.close();
    const reported = watchCorruption(harness.open());
    assert.deepEqual(offsetsOf(harness.log()), [...batches.keys()]);
    assert.deepEqual(reported, []);
  });
});

suite('a follower', () => {
  test('stops at the first batch whose epoch is higher than the epoch of the fetch', () => {
    const harness = new LogHarness().open();
    const batches = [3, 4, 5, 4].map((epoch, offset) => batchAt(harness, offset, epoch));
    assert.equal(errorName(replicate(harness, batches, 4).errorCode), 'NONE');
    assert.deepEqual([harness.log().logEndOffset, harness.log().latestEpoch], [2, 4]);
    assert.equal(errorName(replicate(harness, batches.slice(2), 4).errorCode), 'INVALID_RECORD');
    assert.equal(harness.log().logEndOffset, 2);
  });

  test('copies messages of magic 0 and 1 unchanged', () => {
    const harness = new LogHarness().open();
    // The third entry simulates a compressed wrapper, which carries the offset of its last inner message.
    const entries = [legacyMessage(0, 0), legacyMessage(1, 1), legacyMessage(1, 5)];
    assert.equal(replicate(harness, entries).endOffset, 6);
    entries.push(batchAt(harness, 6));
    assert.equal(replicate(harness, entries.slice(3)).endOffset, 7);
    const bytesFrom = (offset: number): Buffer => {
      const { range } = harness.log().read(offset, { maxBytes: 999, upperBoundOffset: 7, minOneBatch: true });
      assert.ok(range !== null);
      const bytes = Buffer.alloc(range.lengthBytes);
      range.read(bytes, 0, 0, bytes.length);
      range.release();
      return bytes;
    };
    for (let run = 0; run < 2; run++) {
      assert.deepEqual(bytesFrom(0), Buffer.concat(entries));
      assert.deepEqual(bytesFrom(3), Buffer.concat(entries.slice(2)));
      harness.crash('process');
      harness.open();
    }
  });

  test('rejects a legacy message with an invalid CRC', () => {
    const harness = new LogHarness().open();
    const message = legacyMessage(1, 0);
    message[20] = 1;
    assert.equal(errorName(replicate(harness, [message]).errorCode), 'CORRUPT_MESSAGE');
  });
});

test('an emptied segment is still reported after a crash that prevented recording the loss', () => {
  expectErrors('log.records_missing_between_segments', 'log.records_missing_in_segment');
  const harness = new LogHarness({ config: { segmentBytes: 400 } }).open();
  for (let i = 0; i < 20; i++) harness.produce(harness.log(), harness.batch(1));
  const { baseOffset, file } = harness.log().segments[1] ?? assert.fail();
  const { path } = file;
  harness.close();
  harness.disk.replaceFile(path, Buffer.alloc(0), assert.ifError);
  harness.clock.runFor(100);
  const matches = (name: string): boolean => name.includes(GAP_EVIDENCE_FILE);
  const clearFault = harness.disk.faults.add({ operation: 'rename', matches, code: 'ENOSPC' });
  harness.open().log();
  harness.clock.runFor(50);
  harness.crash('process');
  clearFault();
  const log = harness.open().log();
  const corruptOffsets = watchCorruption(harness);
  log.read(baseOffset, { maxBytes: 1000, upperBoundOffset: log.logEndOffset, minOneBatch: true });
  assert.deepEqual(corruptOffsets, [baseOffset]);
});

for (const [fault, position] of [
  ['a failed scrub', -1],
  ['a corrupt offset', 7],
  ['a corrupt CRC', 13],
] as const)
  test(`a legacy segment is rewritten after ${fault}`, () => {
    const harness = new LogHarness({ config: { segmentBytes: 1024 } }).open();
    const entries = [0, 1, 2, 3].map((offset) => legacyMessage(1, offset));
    const original = Buffer.concat(entries);
    replicate(harness, entries);
    const log = harness.log();
    harness.produce(log, harness.batchOf(1000));
    const segment = log.segments[0] ?? assert.fail();
    const { path } = segment.file;
    if (position < 0) segment.hasFailedScrub = true;
    else segment.file.write(position, Buffer.of(original.readUInt8(position) ^ 2));
    repairWith(harness, original);
    assert.equal(log.corruption.repairCount, 1);
    assert.deepEqual(harness.disk.readFile(path), original);
  });
