// Elections rank logs by their last epoch and end offset, so no flipped bit may falsify either.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { GAP_EVIDENCE_FILE } from '../segment/gap-evidence.ts';
import { GAP_MARKER_FILE } from '../segment/gap-marker.ts';
import { isHeaderEvidenceFile } from '../segment/header-evidence.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

expectErrors('log.records_missing_at_end');

const SEGMENT = '/data/t-0/00000000000000000000.log';
const CHECKPOINT = '/data/t-0/leader-epoch-checkpoint';
const BATCH_BYTES = 100;
const EPOCH_BYTE = BatchField.partitionLeaderEpoch + 3;
const OFFSET_BYTE = BatchField.baseOffset + 7;
const HISTORIES = [[1], [0, 0, 0], [0, 0, 1], [0, 1, 1], [0, 2, 3, 6], [2, 2, 6, 6]];

const STOPS: Record<string, (harness: LogHarness) => void> = {
  'a clean shutdown': (harness) => harness.close(),
  'a process crash': (harness) => harness.crash('process'),
  'a flush and a power loss': (harness) => {
    harness.flush(harness.log());
    harness.crash('power');
  },
};

function replicate(harness: LogHarness, offset: number, leaderEpoch: number): void {
  const batch = harness.batchOf(BATCH_BYTES, { key: 'k' });
  assignOffsetAndEpoch(batch, 0, offset, leaderEpoch);
  assert.equal(harness.append(harness.log(), batch, { origin: 'replica', leaderEpoch }).errorCode, 0);
}

function withEpochs(epochs: readonly number[], config = {}): LogHarness {
  const harness = new LogHarness({ config }).open();
  for (const [offset, epoch] of epochs.entries()) replicate(harness, offset, epoch);
  return harness;
}

function compactedWithOffsets(offsets: readonly number[]): LogHarness {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  for (const offset of offsets) replicate(harness, offset, 0);
  return harness;
}

function flip({ disk }: LogHarness, path: string, position: number, bit: number): void {
  const bytes = Buffer.from(disk.readFile(path));
  bytes.writeUInt8(bytes.readUInt8(position) ^ (1 << bit), position);
  disk.replaceFile(path, bytes, assert.ifError);
}

/** Omits an unconfirmed batch, as elections do. */
function reopenedEpochs(harness: LogHarness): number[] {
  const log = harness.open().log();
  return Array.from({ length: log.unconfirmedOffset ?? log.logEndOffset }, (_, offset) =>
    log.epochOfOffset(offset),
  );
}

for (const [name, stop] of Object.entries(STOPS))
  suite(`after ${name}`, () => {
    for (const hasCheckpoint of [true, false])
      test(`a flipped epoch is never adopted, ${hasCheckpoint ? 'with' : 'without'} a checkpoint`, () => {
        for (const epochs of HISTORIES)
          for (const index of epochs.keys())
            for (const bit of [0, 1, 2, 31]) {
              const harness = withEpochs(epochs);
              stop(harness);
              if (!hasCheckpoint && harness.disk.exists(CHECKPOINT)) harness.disk.remove(CHECKPOINT);
              flip(harness, SEGMENT, index * BATCH_BYTES + EPOCH_BYTE - (bit >> 3), bit & 7);
              const found = reopenedEpochs(harness);
              assert.deepEqual(found, epochs.slice(0, Math.max(found.length, epochs.length - 1)));
              harness.crash('process');
              assert.deepEqual(reopenedEpochs(harness), found);
              assert.deepEqual(
                readAll(harness.log(), 0, found.length).map(({ epoch }) => epoch),
                found,
              );
            }
      });

    test('a flipped bit in the checkpoint changes no epoch', () => {
      const epochs = [0, 0, 2, 2, 2, 6];
      for (let position = 0; position < '0\n3\n0 0\n2 2\n6 5\n'.length; position++)
        for (const bit of [0, 1]) {
          const harness = withEpochs(epochs, { segmentBytes: 2 * BATCH_BYTES });
          harness.flush(harness.log());
          harness.clock.runFor(61_000);
          stop(harness);
          flip(harness, CHECKPOINT, position, bit);
          assert.deepEqual(reopenedEpochs(harness), epochs);
        }
    });

    test('a flipped base offset does not raise the end of a compacted log', () => {
      for (const last of [3, 4, 8])
        for (const bit of [0, 2, 7]) {
          const harness = compactedWithOffsets([0, 2, last]);
          stop(harness);
          flip(harness, SEGMENT, 2 * BATCH_BYTES + OFFSET_BYTE, bit);
          assert.ok(reopenedEpochs(harness).length <= last + 1);
        }
    });

    test('a last batch that follows a copied gap survives a change from compact to delete', () => {
      const harness = compactedWithOffsets([0, 1, 5]);
      stop(harness);
      harness.config = { ...harness.config, cleanupPolicy: ['delete'] };
      assert.equal(harness.open().log().logEndOffset, 6);
    });

    test('the only batch of a new epoch is kept, even if the evidence could not be updated', () => {
      for (const isFull of [false, true]) {
        const harness = withEpochs([0, 0]);
        const heal = isFull ? harness.disk.faults.add({ operation: ['rename'], code: 'ENOSPC' }) : null;
        replicate(harness, 2, 1);
        heal?.();
        stop(harness);
        assert.deepEqual(reopenedEpochs(harness), [0, 0, 1]);
      }
    });
  });

test('a flipped epoch at the end of a sealed segment is corrected and reported for repair', () => {
  const harness = withEpochs([0, 0, 0], { segmentBytes: 2 * BATCH_BYTES });
  harness.crash('process');
  flip(harness, SEGMENT, BATCH_BYTES + EPOCH_BYTE, 7);
  assert.deepEqual(reopenedEpochs(harness), [0, 0, 0]);
  assert.equal(harness.log().corruption.takeMissingOffset(), 1);
});

/** Loses power after the operating system has written back the segment, and nothing else. */
function losePower(harness: LogHarness, segment = Buffer.from(harness.disk.readFile(SEGMENT))): void {
  harness.disk.flushDirectory('/data', assert.ifError);
  harness.crash('power');
  harness.disk.replaceFile(SEGMENT, segment, assert.ifError);
}

test('a flipped epoch in an unflushed batch does not make the next batch look stale', () => {
  const epochs = [0, 0, 0, 1, 1, 1];
  for (const index of [1, 4]) {
    const harness = withEpochs(epochs);
    losePower(harness);
    flip(harness, SEGMENT, index * BATCH_BYTES + EPOCH_BYTE, 4);
    assert.deepEqual(reopenedEpochs(harness), epochs);
  }
});

test('a new batch amid those of an undone truncation is not given their epoch', () => {
  const harness = withEpochs([0, 0, 0, 0]);
  const segment = Buffer.from(harness.disk.readFile(SEGMENT));
  harness.log().truncateTo(1, assert.ifError);
  harness.clock.runFor(1);
  replicate(harness, 1, 1);
  harness.disk.readFile(SEGMENT).copy(segment);
  losePower(harness, segment);
  const found = reopenedEpochs(harness);
  assert.deepEqual(found, [0, 1].slice(0, Math.max(found.length, 1)));
});

test('with flush.messages=1, the acknowledged first batch of an epoch survives a power loss', () => {
  const harness = new LogHarness({ config: { flushMessages: 1 }, disk: { entryLossProbability: 1 } }).open();
  for (const leaderEpoch of [0, 0, 1]) harness.produce(harness.log(), harness.batch(1), { leaderEpoch });
  harness.crash('power');
  assert.deepEqual(reopenedEpochs(harness), [0, 0, 1]);
});

function evidencePath({ disk }: LogHarness): string {
  return `/data/t-0/${disk.list('/data/t-0').find(({ name }) => isHeaderEvidenceFile(name))?.name}`;
}

test('a backup with outdated evidence keeps a last batch whose epoch the checkpoint confirms', () => {
  for (const newEpochs of [[1], [1, 2]])
    for (const stop of Object.values(STOPS)) {
      const harness = withEpochs([0, 0]);
      const outdatedPath = evidencePath(harness);
      for (const [i, epoch] of newEpochs.entries()) replicate(harness, 2 + i, epoch);
      harness.flush(harness.log());
      stop(harness);
      harness.disk.rename(evidencePath(harness), outdatedPath);
      assert.deepEqual(reopenedEpochs(harness), [0, 0, ...newEpochs]);
    }
});

/** Restarts with the segments from after `change`, but the evidence and checkpoints from before it. */
function restoreAfter(
  harness: LogHarness,
  hasRebooted: boolean,
  change: () => void,
  newFiles: readonly string[] = [],
): void {
  const { disk } = harness;
  const outdatedPath = evidencePath(harness);
  change();
  harness.flush(harness.log());
  harness.crash(hasRebooted ? 'power' : 'process');
  if (!disk.exists(outdatedPath)) disk.rename(evidencePath(harness), outdatedPath);
  for (const path of [CHECKPOINT, '/data/recovery-point-offset-checkpoint'])
    if (disk.exists(path)) disk.remove(path);
  for (const name of newFiles) disk.remove(`/data/t-0/${name}`);
  harness.open();
}

for (const hasRebooted of [false, true])
  suite(`with outdated evidence, ${hasRebooted ? 'after' : 'without'} a reboot`, () => {
    test('the batches of newer epochs are kept, also at the end of a segment', () => {
      for (const newEpochs of [[1], [1, 2], [1, 1], [1, 1, 1, 2]])
        for (const batchesPerSegment of [2, 3, 9]) {
          const harness = withEpochs([0, 0], { segmentBytes: batchesPerSegment * BATCH_BYTES });
          restoreAfter(harness, hasRebooted, () => {
            for (const [i, epoch] of newEpochs.entries()) replicate(harness, 2 + i, epoch);
          });
          harness.log().assignEpoch(3, harness.log().logEndOffset);
          harness.crash('process');
          assert.deepEqual(reopenedEpochs(harness), [0, 0, ...newEpochs]);
        }
    });

    test('a last batch after a newer gap is kept, and stays unconfirmed across restarts', () => {
      const harness = compactedWithOffsets([0, 1]);
      restoreAfter(harness, hasRebooted, () => replicate(harness, 5, 0), [
        GAP_EVIDENCE_FILE,
        GAP_MARKER_FILE,
      ]);
      for (const stop of Object.values(STOPS)) {
        stop(harness);
        const log = harness.open().log();
        assert.deepEqual([log.unconfirmedOffset, log.logEndOffset], [2, 6]);
      }
    });

    test('a stored digest confirms a last batch after a newer gap', () => {
      const harness = compactedWithOffsets([0, 1]);
      restoreAfter(harness, hasRebooted, () => replicate(harness, 5, 0));
      assert.deepEqual([harness.log().unconfirmedOffset, harness.log().logEndOffset], [null, 6]);
    });

    test('a batch that later appends have confirmed is not doubted again', () => {
      const harness = withEpochs([0, 0]);
      restoreAfter(harness, hasRebooted, () => replicate(harness, 2, 1));
      restoreAfter(harness, hasRebooted, () => replicate(harness, 3, 1));
      assert.deepEqual([harness.log().unconfirmedOffset, harness.log().logEndOffset], [null, 4]);
    });
  });

test('a deleted segment that a power loss brings back does not change the epoch of a new batch', () => {
  const harness = withEpochs([0, 0, 0, 0], { segmentBytes: 3 * BATCH_BYTES });
  const deletedPath = '/data/t-0/00000000000000000003.log';
  const deleted = Buffer.from(harness.disk.readFile(deletedPath));
  restoreAfter(harness, true, () => {
    harness.log().truncateTo(1, assert.ifError);
    harness.clock.runFor(1000);
    replicate(harness, 1, 1);
    harness.disk.replaceFile(deletedPath, deleted, assert.ifError);
  });
  assert.deepEqual(
    readAll(harness.log()).map(({ epoch }) => epoch),
    [0, 1],
  );
});

test('a flipped magic in a flushed last batch does not put it in the previous epoch', () => {
  const harness = withEpochs([0, 1]);
  harness.close();
  harness.disk.remove(SEGMENT.replace('.log', '.index'));
  flip(harness, SEGMENT, BATCH_BYTES + BatchField.magic, 1);
  assert.deepEqual(reopenedEpochs(harness), [0]);
  assert.ok(harness.log().corruption.hasLostRecords);
});
