// Recovery keeps the checkpointed start offsets of leader epochs wherever they are consistent with the
// batches.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { DEFAULT_CLEANER_SETTINGS } from '../cleaner/log-cleaner.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import type { PartitionLog } from '../partition-log.ts';

const DIRECTORY = '/data/t-0';
const CHECKPOINT = `${DIRECTORY}/leader-epoch-checkpoint`;
const EPOCH_RECORDS = 6;
const EPOCHS = 12;
const FEW_SEGMENTS_BYTES = 5 * CHUNK_BYTES;
/** Epochs whose records are all compacted away. The other epochs lose only their first half. */
const FULLY_COMPACTED_EPOCHS = new Set([3, 4, 8]);

/** Returns the OffsetForLeaderEpoch result for every epoch, and for a few unknown ones. */
function epochEndOffsets(log: PartitionLog): unknown[] {
  return Array.from({ length: EPOCHS + 3 }, (_, epoch) => log.endOffsetForEpoch(epoch));
}

function writeFile(harness: LogHarness, path: string, text: string): void {
  harness.disk.replaceFile(path, Buffer.from(text), (error) => assert.equal(error, null));
}

/**
 * Builds a compacted, flushed log of single-record batches. Some batches are larger than the read buffers.
 */
function createCompactedLog(segmentBytes: number): LogHarness {
  const harness = new LogHarness({
    config: { cleanupPolicy: ['compact'], segmentBytes, minCleanableDirtyRatio: 0 },
  });
  harness.managerOptions = { cleaner: { ...DEFAULT_CLEANER_SETTINGS, threads: 1, backoffMs: 10 } };
  const log = harness.open().log();
  for (let epoch = 0; epoch < EPOCHS; epoch++) {
    log.assignEpoch(epoch, log.logEndOffset);
    for (let i = 0; i < EPOCH_RECORDS; i++) {
      const isKept = i >= EPOCH_RECORDS / 2 && !FULLY_COMPACTED_EPOCHS.has(epoch);
      const key = isKept ? `${epoch}-${i}` : 'replaced';
      const sizeBytes = log.logEndOffset % 9 === 4 ? CHUNK_BYTES + 1 : 200;
      harness.produce(log, harness.batchOf(sizeBytes, { key }), { leaderEpoch: epoch });
    }
  }
  harness.flush(log);
  log.highWatermark = log.logEndOffset;
  const activeBaseOffset = log.segments.at(-1)?.baseOffset ?? 0;
  assert.ok(harness.clock.runUntilTrue(() => log.offsets.cleaned >= activeBaseOffset));
  const epochs = new Set(readAll(log).map(({ epoch }) => epoch));
  assert.ok(!epochs.has(3) && epochs.has(2), 'compaction removed entire epochs');
  return harness;
}

/** Checks that the epoch cache matches the epoch of every record. */
function checkRecords(log: PartitionLog): void {
  log.checkInvariants();
  for (const { offset, epoch } of readAll(log))
    assert.equal(log.epochOfOffset(offset), epoch, `at ${offset}`);
}

suite('leader epochs of a compacted log after a crash', () => {
  for (const segmentBytes of [CHUNK_BYTES + 1, FEW_SEGMENTS_BYTES]) {
    const variant = `segments of ${segmentBytes} bytes`;

    test(`keep their start offsets, with ${variant}`, () => {
      const harness = createCompactedLog(segmentBytes);
      const ends = epochEndOffsets(harness.log());
      const records = readAll(harness.log());
      for (const kind of ['process', 'power', 'process'] as const) {
        harness.crash(kind);
        // Empty the recovery point checkpoint, so that every segment is recovered.
        if (kind === 'process') writeFile(harness, '/data/recovery-point-offset-checkpoint', '0\n0\n');
        const log = harness.open().log();
        assert.deepEqual(epochEndOffsets(log), ends);
        assert.deepEqual(readAll(log), records);
        checkRecords(log);
      }
    });

    test(`follow the batches if the checkpoint is older or newer than the log, with ${variant}`, () => {
      const harness = createCompactedLog(segmentBytes);
      const lines = harness.disk.readFile(CHECKPOINT).toString().trim().split('\n').slice(2);
      assert.equal(lines.length, EPOCHS);
      const end = harness.log().logEndOffset;
      const ends = epochEndOffsets(harness.log());
      const stale = [
        ...[0, 1, 4, 5, 9].map((count) => lines.slice(0, count)),
        [...lines, `${EPOCHS} ${end}`, `${EPOCHS + 1} ${end + 7}`],
        [...lines.slice(0, 5), `${EPOCHS} ${5 * EPOCH_RECORDS}`],
        // The checkpoint is from before a truncation inside epoch 2.
        [...lines.slice(0, 3), `50 ${3 * EPOCH_RECORDS}`, `51 ${4 * EPOCH_RECORDS}`],
      ];
      for (const entries of stale) {
        harness.crash('process');
        writeFile(harness, '/data/recovery-point-offset-checkpoint', '0\n0\n');
        writeFile(harness, CHECKPOINT, ['0', entries.length, ...entries, ''].join('\n'));
        const log = harness.open().log();
        checkRecords(log);
        assert.equal(log.latestEpoch, EPOCHS - 1);
        // Only the checkpoint that is newer than the log still has the original start offset of every epoch.
        if (entries.length > EPOCHS) assert.deepEqual(epochEndOffsets(log), ends);
      }
    });
  }

  test('start at their first batch if the checkpoint predates a truncation', () => {
    const harness = createCompactedLog(FEW_SEGMENTS_BYTES);
    const first = readAll(harness.log()).find(({ epoch }) => epoch === 5)?.offset ?? -1;
    harness.crash('process');
    writeFile(harness, '/data/recovery-point-offset-checkpoint', '0\n0\n');
    // Epoch 4 may have been truncated before epoch 5 began. A follower that still has its records must
    // truncate them, too.
    writeFile(harness, CHECKPOINT, `0\n4\n0 0\n1 6\n2 12\n4 18\n`);
    const log = harness.open().log();
    assert.deepEqual(log.endOffsetForEpoch(4), { epoch: 2, endOffset: first });
  });
});
