/** Corrupts each header field of each batch of a transactional log, and checks what survives a restart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { BATCH_HEADER_BYTES, BatchField } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';

expectErrors(
  'index.rebuild_failed',
  'log.transactional_batch_corrupt',
  'log.records_missing_between_segments',
  'log.records_missing_in_segment',
  'log.records_missing_at_end',
);

const PATH = '/data/t-0';
/** One batch per offset: a producer ID, followed by A for its abort marker or C for its commit marker. */
const SCRIPT = '1 2 1 1A 3 1 3A 1C 3 2 2A 1 3C 2 1A 2C 3 3A'.split(' ');
const FLIPS = [
  [BatchField.baseOffset + 7, 0x02],
  [BatchField.batchLength, 0x01],
  [BatchField.batchLength + 2, 0x01],
  [BatchField.batchLength + 3, 0x02],
  [BatchField.magic, 0x02],
  [BatchField.attributes + 1, 0x10],
  [BatchField.lastOffsetDelta + 3, 0x08],
  [BATCH_HEADER_BYTES + 8, 0x01],
] as const;

const producerAt = (offset: number) => Number.parseInt(SCRIPT[offset] as string, 10);
const markerOf = (offset: number) =>
  SCRIPT.findIndex((step, i) => i >= offset && step.length > 1 && producerAt(i) === producerAt(offset));

function writeLog(harness: LogHarness): Buffer[] {
  const log = harness.open().log();
  return SCRIPT.map((step, offset) => {
    const producer = { producerId: producerAt(offset), producerEpoch: 0 };
    const baseSequence = SCRIPT.slice(0, offset).filter((earlier) => earlier === step).length;
    const marker = { type: step[1] === 'A' ? 'ABORT' : 'COMMIT', coordinatorEpoch: 0 } as const;
    const batch =
      step.length === 1
        ? harness.batch(1, { ...producer, baseSequence, transactional: true })
        : buildControlBatch(
            { ...producer, timestampMs: harness.clock.wallMs(), records: [marker] },
            harness.compute,
          );
    harness.produce(log, batch, { origin: 'coordinator' });
    log.highWatermark = offset + 1;
    return fetch(harness, offset)?.bytes ?? assert.fail();
  });
}

function fetch(harness: LogHarness, offset: number) {
  const log = harness.log();
  const { range } = log.read(offset, { maxBytes: 1, upperBoundOffset: log.logEndOffset, minOneBatch: true });
  if (range === null) return null;
  const bytes = Buffer.alloc(range.lengthBytes);
  range.read(bytes, 0, 0, bytes.length);
  const aborted = log.abortedTransactions(offset, range, offset + 1);
  range.release();
  return Array.isArray(aborted) ? { bytes, aborted } : null;
}

/** Checks the outcome of each intact batch that a READ_COMMITTED consumer can fetch, and counts them. */
function checkOutcomes(harness: LogHarness, batches: Buffer[], label: string): number {
  const log = harness.log();
  log.highWatermark = log.logEndOffset;
  let count = 0;
  for (const [offset, batch] of batches.slice(0, log.lastStableOffset).entries()) {
    const fetched = fetch(harness, offset);
    if (fetched === null || !fetched.bytes.equals(batch)) continue;
    count++;
    if (markerOf(offset) === offset) continue;
    const isAborted = fetched.aborted.some(
      ({ producerId, firstOffset }) => producerId === producerAt(offset) && firstOffset <= offset,
    );
    assert.equal(isAborted, SCRIPT[markerOf(offset)]?.endsWith('A'), `outcome of ${offset}, ${label}`);
  }
  return count;
}

function files({ disk }: LogHarness, pattern: RegExp): string[] {
  return disk.list(PATH).flatMap(({ name }) => (pattern.test(name) ? [`${PATH}/${name}`] : []));
}

function flip(harness: LogHarness, batch: Buffer, position: number, mask: number): void {
  for (const path of files(harness, /\.log$/)) {
    const bytes = Buffer.from(harness.disk.readFile(path));
    const start = bytes.indexOf(batch);
    if (start < 0) continue;
    bytes.writeUInt8(batch.readUInt8(position) ^ mask, start + position);
    harness.disk.replaceFile(path, bytes, assert.ifError);
  }
}

function closeAndRemove(harness: LogHarness, pattern: RegExp): void {
  harness.close();
  for (const path of files(harness, pattern)) harness.disk.remove(path);
}

test('a crash at any step of a salvage changes no outcome and does not hide the gap', () => {
  for (const kind of ['process', 'power'] as const)
    for (let steps = 0, isDone = false; !isDone; steps++) {
      const harness = new LogHarness({ disk: { latency: SSD_LATENCY } });
      const batches = writeLog(harness);
      harness.close();
      flip(harness, batches[8] as Buffer, BatchField.batchLength, 0x01);
      harness.clock.runFor(1000);
      harness.disk.remove('/data/.kafka_cleanshutdown');
      harness.disk.remove(`${PATH}/aborted-transactions-checksum`);
      isDone = harness.tryOpen(steps);
      harness.crash(kind);
      const label = `${kind} crash after ${steps} steps`;
      assert.equal(harness.open().log().corruption.takeMissingOffset(), 8, label);
      assert.ok(checkOutcomes(harness, batches, label) > 0);
      assert.deepEqual(files(harness, /salvaged/), [], label);
    }
});

for (const [outage, stop] of Object.entries<(harness: LogHarness) => void>({
  'a clean shutdown': (harness) => harness.close(),
  'the loss of the transaction state': (harness) => closeAndRemove(harness, /\.(txnindex|snapshot)$/),
  'the loss of the indexes': (harness) => closeAndRemove(harness, /(index|checksum)$/),
  'a process crash': (harness) => {
    // Let the high watermark be checkpointed.
    harness.clock.runFor(6000);
    harness.crash('process');
  },
  'a power loss after a flush': (harness) => {
    harness.close();
    harness.flush(harness.open().log());
    harness.crash('power');
  },
}))
  test(`a corrupt batch and ${outage} destroy no other batch and change no outcome`, () => {
    for (const offset of SCRIPT.keys())
      for (const [position, mask] of FLIPS) {
        const label = `byte ${position} of batch ${offset}`;
        const harness = new LogHarness({ config: { segmentBytes: 620, indexIntervalBytes: 100 } });
        const batches = writeLog(harness);
        stop(harness);
        flip(harness, batches[offset] as Buffer, position, mask);
        checkOutcomes(harness.open(), batches, label);
        harness.close();
        checkOutcomes(harness.open(), batches, `${label}, restarted`);
        const stored = Buffer.concat(files(harness, /\.log$/).map((path) => harness.disk.readFile(path)));
        for (const [i, batch] of batches.entries())
          assert.ok(i === offset || stored.includes(batch), `batch ${i} is gone, ${label}`);

        repairWith(harness, Buffer.concat(batches));
        for (const batch of batches.slice(harness.log().logEndOffset))
          harness.produce(harness.log(), batch, { origin: 'replica' });
        assert.equal(checkOutcomes(harness, batches, `${label}, repaired`), batches.length, label);
      }
  });
