/** A follower's compacted log that tests replicate to, corrupt and repair. */
import assert from 'node:assert/strict';
import { ErrorCode } from '../../base/errors.ts';
import { runSteps } from '../../base/steps.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { LogHarness, readAll } from './log-harness.ts';
import { repairWith } from './run-repair.ts';

/** A number replicates a record at that offset. */
export type Step = number | `truncate ${number}` | 'roll' | 'restart' | 'process' | 'power' | 'full disk';

export class Follower {
  readonly harness: LogHarness;
  /** The leader's batches by offset. */
  readonly batches = new Map<number, Buffer>();
  batchBytes = 100;

  constructor(seed = 1) {
    this.harness = new LogHarness({
      seed,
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
        for (const offset of this.batches.keys()) if (offset >= endOffset) this.batches.delete(offset);
      }
      if (harness.manager === null) harness.open();
      // Long enough to flush a copied gap.
      harness.clock.runFor(1050);
    }
    return this;
  }

  replicate(offset: number, batch: Buffer): this {
    assignOffsetAndEpoch(batch, 0, offset, 0);
    this.batches.set(offset, batch);
    this.harness.produce(this.harness.log(), batch, { origin: 'replica' });
    return this;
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

  canRead(offset: number): boolean {
    this.harness.disk.evict();
    const options = {
      maxBytes: 1,
      upperBoundOffset: 99,
      minOneBatch: true,
      checkOffsets: 'untrusted',
    } as const;
    const { range, errorCode } = this.harness.log().read(offset, options);
    range?.release();
    return errorCode === ErrorCode.NONE;
  }

  repair(): this {
    repairWith(this.harness, Buffer.concat([...this.batches.values()]));
    return this;
  }

  assertIntact(): this {
    const offsets = [...this.batches.keys()];
    assert.deepEqual(
      readAll(this.harness.log()).map(({ offset }) => offset),
      offsets,
    );
    assert.deepEqual(
      offsets.filter((offset) => !this.canRead(offset)),
      [],
    );
    return this;
  }
}
