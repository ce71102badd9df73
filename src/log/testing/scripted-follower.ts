/** A follower's compacted log that tests replicate to, corrupt and repair. */
import assert from 'node:assert/strict';
import type { VirtualDiskOptions } from '../../../sim/virtual/disk.ts';
import { ErrorCode } from '../../base/errors.ts';
import { runSteps } from '../../base/steps.ts';
import { assignOffsetAndEpoch, BatchField, BatchView } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { LogHarness } from './log-harness.ts';
import { repairWith } from './run-repair.ts';

/** A number replicates a record at that offset. */
export type Step = number | `truncate ${number}` | 'roll' | 'restart' | 'process' | 'power' | 'full disk';

export class ScriptedFollower {
  readonly harness: LogHarness;
  /** The leader's batches by offset. */
  readonly batches = new Map<number, Buffer>();
  readonly leaderEpochs = new LeaderEpochCache();
  batchBytes = 100;

  constructor(seed = 1, disk: VirtualDiskOptions = {}) {
    this.harness = new LogHarness({
      seed,
      disk,
      config: { cleanupPolicy: ['compact'], segmentBytes: 1 << 26 },
    }).open();
  }

  run(...steps: readonly Step[]): this {
    const { harness } = this;
    for (const step of steps) {
      const log = harness.log();
      if (typeof step === 'number')
        this.replicate(step, harness.batchOf(this.batchBytes, { key: String(step) }));
      else if (step === 'restart') harness.close();
      else if (step === 'process' || step === 'power') harness.crash(step);
      else if (step === 'roll') runSteps(harness.clock, log.sealActive(), assert.ifError);
      else if (step === 'full disk')
        harness.disk.faults.add({
          operation: ['open', 'write', 'append'],
          matches: (path) => path.includes('gap-evidence.deleted.'),
          code: 'ENOSPC',
        });
      else {
        const endOffset = Number(step.split(' ')[1]);
        log.truncateTo(endOffset, assert.ifError);
        this.leaderEpochs.truncateFromEnd(endOffset);
        for (const offset of this.batches.keys()) if (offset >= endOffset) this.batches.delete(offset);
      }
      if (harness.manager === null) harness.open();
      // Long enough to flush a copied gap.
      harness.clock.runFor(1050);
    }
    return this;
  }

  replicate(offset: number, batch: Buffer, leaderEpoch = 0): this {
    assignOffsetAndEpoch(batch, 0, offset, leaderEpoch);
    this.batches.set(offset, batch);
    this.leaderEpochs.assign(leaderEpoch, offset);
    this.harness.produce(this.harness.log(), batch, { origin: 'replica', leaderEpoch });
    return this;
  }

  marker(type: 'ABORT' | 'COMMIT', producerId = 1): Buffer {
    const records = [{ type, coordinatorEpoch: 0 }];
    const input = { producerId, producerEpoch: 0, records, timestampMs: this.harness.clock.wallMs() };
    return buildControlBatch(input, this.harness.compute);
  }

  /** Durably corrupts a base offset. */
  move(from: number, to: number): this {
    return this.corrupt(from, BatchField.baseOffset + 7, to);
  }

  /** Durably overwrites one byte of the batch at `offset`. */
  corrupt(offset: number, position: number, value: number): this {
    const { harness } = this;
    const { file } =
      harness.log().segments.findLast(({ baseOffset }) => baseOffset <= offset) ?? assert.fail();
    file.write(
      harness.disk.readFile(file.path).indexOf(this.batches.get(offset) ?? assert.fail()) + position,
      Buffer.of(value),
    );
    file.flush(assert.ifError);
    harness.clock.runFor(50);
    return this;
  }

  /**
   * Reads the batch at `offset` from the device, or returns null if that fails. `aborted` is null if the
   * fetch would fail under READ_COMMITTED.
   */
  fetch(offset: number): { batch: Buffer; aborted: AbortedTransaction[] | null } | null {
    const log = this.harness.log();
    this.harness.disk.evict();
    const upperBoundOffset = log.logEndOffset;
    const options = { maxBytes: 1, upperBoundOffset, minOneBatch: true, checkOffsets: 'untrusted' } as const;
    const { range, errorCode } = log.read(offset, options);
    if (errorCode !== ErrorCode.NONE) return null;
    assert.ok(range !== null, `offset ${offset} was skipped`);
    const batch = Buffer.alloc(range.lengthBytes);
    range.read(batch, 0, 0, batch.length);
    const aborted = log.abortedTransactions(offset, range, upperBoundOffset);
    range.release();
    return { batch, aborted: Array.isArray(aborted) ? aborted : null };
  }

  canRead(offset: number): boolean {
    return this.fetch(offset) !== null;
  }

  /** Replicates the batches again that a restart has dropped or left unverified. */
  catchUp(): this {
    const log = this.harness.log();
    if (log.refetchOffset !== null) log.truncateTo(log.refetchOffset, assert.ifError);
    this.harness.clock.runFor(1050);
    for (const [offset, batch] of this.batches) {
      if (new BatchView().moveTo(batch, 0).endOffset <= log.logEndOffset) continue;
      // As in `Follower`, an empty log that starts within a batch restarts at its base offset.
      if (offset < log.logEndOffset) {
        assert.equal(log.logStartOffset, log.logEndOffset);
        log.truncateFullyAndStartAt(offset, assert.ifError);
        this.harness.clock.runFor(1050);
      }
      this.replicate(offset, batch);
    }
    return this;
  }

  repair(): this {
    // Only a later batch confirms a gap at the end of the log.
    const next = this.harness.batch(1);
    assignOffsetAndEpoch(next, 0, this.harness.log().logEndOffset, 0);
    repairWith(this.harness, Buffer.concat([...this.batches.values(), next]), this.leaderEpochs);
    return this;
  }

  /** The offsets of the leader's batches that are intact in the segment files, whether readable or not. */
  storedOffsets(): number[] {
    const stored = this.#storedBytes();
    return [...this.batches].filter(([, batch]) => stored.includes(batch)).map(([offset]) => offset);
  }

  #storedBytes(): Buffer {
    return Buffer.concat(
      this.harness.log().segments.map(({ file }) => this.harness.disk.readFile(file.path)),
    );
  }

  assertIntact(): this {
    const stored = this.#storedBytes();
    assert.ok(stored.equals(Buffer.concat([...this.batches.values()])), 'the log differs from the leader');
    for (const [offset, batch] of this.batches)
      assert.ok(this.fetch(offset)?.batch.equals(batch), `offset ${offset} is unreadable`);
    return this;
  }
}
