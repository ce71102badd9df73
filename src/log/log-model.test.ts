import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BATCH_SIZE_THRESHOLDS, drawLargeValueBytes } from '../../sim/core/batch-sizes.ts';
import { rounds } from '../../test/harness/rounds.ts';
import { SSD_LATENCY, type VirtualDiskOptions } from '../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../base/errors.ts';
import { Random } from '../base/random.ts';
import { BATCH_HEADER_BYTES } from '../records/batch.ts';
import type { AppendResult } from './append/append-request.ts';
import { LogHarness, type ReadRecord, readAll, valuesOf } from './testing/log-harness.ts';
import type { PartitionLog } from './partition-log.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

const MAX_BATCH_BYTES = BATCH_SIZE_THRESHOLDS.at(-1) as number;

/**
 * Applies random operations to a log and compares it with an array of records. A crash must leave a prefix of
 * the published records that includes all flushed ones. After an unflushed truncation, it may instead leave a
 * prefix of the records before the truncation.
 */
class Model {
  readonly harness: LogHarness;
  readonly #random: Random;
  /** Probability of a batch about as large as a read buffer. Nonzero for every fifth seed. */
  readonly #largeBatchProbability: number;
  #records: ReadRecord[] = [];
  /** Earlier contents of the log since the last flush, which a power loss may bring back. */
  #priorStates: ReadRecord[][] = [];
  /** Records of the appends that have failed since the last successful one. */
  #failed: ReadRecord[] = [];
  #flushedOffset = 0;
  #logStartOffset = 0;
  #epoch = 0;
  #inFlight = 0;

  constructor(seed: number, disk: VirtualDiskOptions) {
    this.#random = new Random(seed, 77);
    this.#largeBatchProbability = seed % 5 === 4 ? 0.1 : 0;
    this.harness = new LogHarness({
      seed,
      disk,
      config: {
        segmentBytes:
          this.#random.between(1800, 6000) + (this.#largeBatchProbability > 0 ? MAX_BATCH_BYTES : 0),
        indexIntervalBytes: this.#random.pick([0, 100, 1000]),
        indexSizeMaxBytes: this.#random.pick([96, 10_000]),
        flushMessages: this.#random.pick([1, 10, 2 ** 63]),
        fileDeleteDelayMs: this.#random.pick([0, 1000]),
        preallocate: this.#random.chance(0.5),
      },
    });
    // For even seeds, spill the indexes whenever they grow.
    if (seed % 2 === 0) this.harness.managerOptions = { maxIndexBytes: 0 };
    this.harness.open();
  }

  get log(): PartitionLog {
    return this.harness.log();
  }

  step(): void {
    const roll = this.#random.below(100);
    if (roll < 50) this.#append();
    else if (roll < 62) this.#read();
    else if (roll < 68) this.#flush();
    else if (roll < 72) this.#epoch++;
    else if (roll < 76) this.#truncate();
    else if (roll < 78) this.#advanceStart();
    else if (roll < 80) this.#applyRetention();
    else if (roll < 84) this.#appendWithFaults();
    else if (roll < 90) this.harness.clock.runFor(this.#random.below(20));
    else if (roll < 93) this.#crash('power');
    else if (roll < 96) this.#crash('process');
    else this.#restart();
    if (this.harness.manager !== null) this.log.checkInvariants();
  }

  /** Batches are uncompressed, so reads return the appended bytes unchanged. */
  #batch(): Buffer {
    if (this.#largeBatchProbability > 0 && this.#random.chance(this.#largeBatchProbability))
      return this.harness.batchOf(drawLargeValueBytes(this.#random, MAX_BATCH_BYTES) + BATCH_HEADER_BYTES);
    const records = this.harness.records(1 + this.#random.below(5), this.#random.pick([0, 10, 60, 300]));
    return this.harness.batch(records);
  }

  #append(): void {
    const corked = this.#random.chance(0.3);
    if (corked) this.harness.manager?.cork();
    for (let count = this.#random.between(1, 4); count > 0; count--) this.#appendOne(false);
    if (corked) this.harness.manager?.uncork();
    if (this.#random.chance(0.5)) this.#awaitIdle();
  }

  #appendOne(canFail: boolean): void {
    const batch = this.#batch();
    const values = valuesOf(batch);
    const epoch = this.#epoch;
    const { log } = this;
    this.#inFlight++;
    log.append(this.harness.request(batch, { leaderEpoch: epoch }), (outcome: AppendResult) => {
      this.#inFlight--;
      if (canFail && outcome.errorCode === ErrorCode.KAFKA_STORAGE_ERROR)
        return this.#recordFailure(values, epoch);
      this.#failed = [];
      assert.equal(errorName(outcome.errorCode), 'NONE', outcome.errorMessage ?? '');
      assert.equal(
        outcome.baseOffset,
        this.#records.at(-1) === undefined ? outcome.baseOffset : this.#endOffset,
      );
      for (const [i, value] of values.entries())
        this.#records.push({ offset: outcome.baseOffset + i, value, epoch });
      assert.equal(outcome.endOffset, this.#endOffset);
      assert.ok(log.logEndOffset >= outcome.endOffset, 'the append completes after it is published');
    });
  }

  /** A failed write is truncated, but its records can reappear if a crash loses that truncation. */
  #recordFailure(values: readonly string[], epoch: number): void {
    const base = (this.#failed.at(-1) ?? this.#records.at(-1))?.offset ?? -1;
    this.#failed = [...this.#failed, ...values.map((value, i) => ({ offset: base + 1 + i, value, epoch }))];
    this.#priorStates.push([...this.#records, ...this.#failed]);
  }

  get #endOffset(): number {
    const last = this.#records.at(-1);
    return last === undefined ? this.log.logEndOffset : last.offset + 1;
  }

  #awaitIdle(): void {
    this.harness.waitUntilIdle(this.log);
    assert.equal(this.#inFlight, 0);
    assert.equal(this.log.logEndOffset, this.#endOffset);
  }

  #visible(): ReadRecord[] {
    return this.#records.filter((record) => record.offset >= this.#logStartOffset);
  }

  #read(): void {
    this.#awaitIdle();
    const { log } = this;
    const from = this.#random.between(log.logStartOffset, log.logEndOffset);
    const to = this.#random.between(from, log.logEndOffset);
    const bound = this.#boundary(to);
    const maxBytes = this.#random.pick([1, 100, 700, 5000, 1 << 20]);
    const expected = this.#visible().filter((record) => record.offset >= from && record.offset < bound);
    assert.deepEqual(readAll(log, from, bound, maxBytes), expected);
  }

  /**
   * Rounds `offset` down to a batch boundary, because high watermarks and truncation offsets never split a
   * batch.
   */
  #boundary(offset: number): number {
    const { log } = this;
    const found = log.read(Math.max(offset, log.logStartOffset), {
      maxBytes: 1 << 20,
      upperBoundOffset: log.logEndOffset,
      minOneBatch: true,
    });
    if (found.range === null) return log.logEndOffset;
    const baseOffsetBytes = Buffer.alloc(8);
    found.range.read(baseOffsetBytes, 0, 0, 8);
    found.range.release();
    return Number(baseOffsetBytes.readBigInt64BE());
  }

  #flush(): void {
    this.#awaitIdle();
    this.harness.flush(this.log);
    assert.equal(this.log.flushedEndOffset, this.log.logEndOffset);
    this.#recordFlush();
  }

  #recordFlush(): void {
    this.#flushedOffset = this.log.flushedEndOffset;
    this.#priorStates = [];
  }

  #truncate(): void {
    this.#awaitIdle();
    const { log } = this;
    if (log.logEndOffset === log.logStartOffset) return;
    const offset = this.#boundary(this.#random.between(log.logStartOffset, log.logEndOffset - 1));
    const bytes = log.read(offset, {
      maxBytes: 10_000,
      upperBoundOffset: log.logEndOffset,
      minOneBatch: true,
    });
    this.#priorStates.push(this.#records);
    let isTruncated = false;
    log.truncateTo(offset, (error) => {
      assert.equal(error, null);
      isTruncated = true;
    });
    assert.ok(this.harness.clock.runUntilTrue(() => isTruncated));
    assert.ok(bytes.range === null || bytes.range.revoked, 'truncation revokes leases on the removed bytes');
    bytes.range?.release();
    this.#records = this.#records.filter((record) => record.offset < offset);
    this.#flushedOffset = Math.min(this.#flushedOffset, offset);
    this.#logStartOffset = Math.min(this.#logStartOffset, offset);
    this.#epoch++;
    assert.equal(log.logEndOffset, offset);
  }

  #advanceStart(): void {
    this.#awaitIdle();
    const { log } = this;
    this.#logStartOffset = this.#random.between(log.logStartOffset, log.logEndOffset);
    log.advanceLogStart(this.#logStartOffset);
    this.#logStartOffset = log.logStartOffset;
  }

  /**
   * Applies size or time retention up to a random high watermark. Exactly the eligible segments must be
   * deleted.
   */
  #applyRetention(): void {
    this.#awaitIdle();
    const { log } = this;
    const nowMs = this.harness.clock.wallMs();
    log.highWatermark = this.#random.between(
      Math.max(log.highWatermark, log.logStartOffset),
      log.logEndOffset,
    );
    const { config } = log;
    const bySize = this.#random.chance(0.6);
    const retentionBytes = bySize ? this.#random.between(0, log.sizeBytes + 1000) : -1;
    const retentionMs = bySize ? -1 : this.#random.between(0, 200);
    const { logStartOffset, logEndOffset, sizeBytes } = log;
    log.updateConfig({ ...config, retentionBytes, retentionMs });
    log.applyRetention(nowMs);
    log.updateConfig(config);
    this.#logStartOffset = log.logStartOffset;
    assert.ok(
      this.#logStartOffset >= logStartOffset &&
        this.#logStartOffset <= Math.max(log.highWatermark, logStartOffset),
    );
    assert.equal(log.logEndOffset, logEndOffset, 'retention does not change the log end offset');
    if (retentionBytes >= 0)
      assert.ok(
        log.sizeBytes >= Math.min(retentionBytes, sizeBytes),
        'size retention does not delete too much',
      );
    const [first, next] = log.segments;
    if (first === undefined || next === undefined || next.baseOffset > log.highWatermark) return;
    if (bySize)
      assert.ok(
        log.sizeBytes - retentionBytes < first.sizeBytes,
        'size retention deletes every eligible segment',
      );
    else if (first.maxTimestampMs >= 0)
      assert.ok(nowMs - first.maxTimestampMs <= retentionMs, 'time retention deletes every expired segment');
  }

  /** Injects write faults for a few appends. They may fail, but the log must stay usable. */
  #appendWithFaults(): void {
    this.#awaitIdle();
    const { faults } = this.harness.disk;
    const clearFault = this.#random.chance(0.5)
      ? faults.add({ operation: ['append', 'open'], code: 'ENOSPC', probability: 0.5 })
      : faults.add({
          operation: 'append',
          pathPrefix: this.log.segments.at(-1)?.file.path ?? '/',
          probability: 0.5,
        });
    for (let i = 0; i < 3; i++) this.#appendOne(true);
    this.#awaitIdle();
    clearFault();
  }

  #crash(kind: 'power' | 'process'): void {
    if (this.#random.chance(0.5)) this.#awaitIdle();
    // While an earlier state can still reappear, rely only on the model's own record of what was flushed.
    const flushedOffset = Math.max(
      this.#flushedOffset,
      this.#priorStates.length === 0 ? this.log.flushedEndOffset : 0,
    );
    const { segmentBytes } = this.log.config;
    this.harness.crash(kind);
    this.harness.open();
    const { log } = this;
    assert.equal(log.config.segmentBytes, segmentBytes);
    const found = readAll(log);
    if (kind === 'process') {
      // Acknowledged appends must survive; in-flight appends may or may not.
      const acknowledged = this.#visible();
      assert.deepEqual(
        found.filter((record) => record.offset >= this.#logStartOffset).slice(0, acknowledged.length),
        acknowledged,
      );
    } else {
      this.#checkSurvivors(found, flushedOffset);
    }
    this.#records = found;
    this.#logStartOffset = log.logStartOffset;
    this.#epoch++;
    this.#inFlight = 0;
    this.#flushedOffset = log.flushedEndOffset;
    this.#priorStates = kind === 'process' ? this.#priorStates : [];
    this.#checkEpochs();
  }

  /** After a power loss, the log must keep its flushed records and be a prefix of a state since the flush. */
  #checkSurvivors(found: ReadRecord[], flushedOffset: number): void {
    const { log } = this;
    assert.ok(log.logEndOffset >= flushedOffset, 'flushed records survive');
    const timelines = [this.#records, ...this.#priorStates];
    const matches = timelines.some((timeline) => {
      const shared = timeline.filter((record) => record.offset >= log.logStartOffset);
      const commonLength = Math.min(shared.length, found.length);
      return found.slice(0, commonLength).every((record, i) => record.value === shared[i]?.value);
    });
    assert.ok(matches, 'the surviving records are a prefix of the written records');
  }

  #checkEpochs(): void {
    for (const record of this.#visible()) {
      assert.equal(this.log.epochOfOffset(record.offset), record.epoch, `epoch of offset ${record.offset}`);
    }
  }

  #restart(): void {
    this.#awaitIdle();
    this.harness.close();
    this.harness.open();
    assert.equal(this.harness.directories[0]?.hadCleanShutdown, true);
    assert.equal(this.log.logEndOffset, this.#endOffset);
    assert.equal(this.log.logStartOffset, this.#logStartOffset);
    assert.deepEqual(readAll(this.log), this.#visible());
    this.#recordFlush();
    this.#checkEpochs();
  }
}

function run(seed: number, steps: number, disk: VirtualDiskOptions): void {
  const model = new Model(seed, disk);
  for (let i = 0; i < steps; i++) {
    try {
      model.step();
    } catch (error) {
      throw new Error(`seed ${seed}, step ${i}: ${(error as Error).message}`, { cause: error });
    }
  }
}

const [first, last] = (process.env['LOG_SEEDS'] ?? `0-${rounds(30)}`).split('-').map(Number);

test('a log on a zero-latency disk matches the model under random operations and faults', () => {
  expectErrors('log.append_failed');
  for (let seed = first as number; seed < (last as number); seed++) run(seed, 80, {});
});

test('a log on a slow disk matches the model under random operations and faults', () => {
  expectErrors('log.append_failed');
  for (let seed = first as number; seed < (last as number); seed++) {
    run(seed, 80, { latency: SSD_LATENCY, shortWrites: 0.1 });
  }
});
