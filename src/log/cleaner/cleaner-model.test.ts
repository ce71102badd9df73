import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { rounds } from '../../../test/harness/rounds.ts';
import { CompactionHistory, type ReadRecord } from '../../../sim/actors/compaction-history.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import { Random } from '../../base/random.ts';
import type { CompressionCodec, Compute } from '../../io/compute.ts';
import { BatchView } from '../../records/batch.ts';
import { buildCompressedBatch, type RecordInput } from '../../records/builder.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { openRecords } from '../../records/reader.ts';
import { LogHarness, readBatches } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import { DEFAULT_CLEANER_SETTINGS } from './log-cleaner.ts';

const KEYS = 12;
const DELETE_RETENTION_MS = 5_000;

/**
 * Applies random writes, transactions, crashes and truncations to a compacted log and to its write history.
 */
class ModelRun {
  readonly random: Random;
  readonly harness: LogHarness;
  readonly #hasCleanerThreads: boolean;
  readonly #history = new CompactionHistory();
  readonly #sequences = new Map<number, number>();
  /**
   * The maximum high watermark so far. A restart may load a lower one, but the test never truncates below
   * this.
   */
  #maxHighWatermark = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
    this.harness = new LogHarness({
      seed,
      config: {
        cleanupPolicy: ['compact'],
        segmentBytes: this.random.pick([700, 1500, 4000]),
        indexIntervalBytes: this.random.pick([100, 400]),
        minCleanableDirtyRatio: 0.01,
        deleteRetentionMs: DELETE_RETENTION_MS,
        fileDeleteDelayMs: this.random.pick([0, 200, 60_000]),
        maxCompactionLagMs: this.random.pick([2 ** 63, 100]),
      },
    });
    this.harness.managerOptions = {
      cleaner: {
        ...DEFAULT_CLEANER_SETTINGS,
        backoffMs: 50,
        ioBufferBytes: this.random.pick([400, 4096, 65_536]),
        dedupeBufferBytes: this.random.pick([64 * 24, 1 << 20]),
        loadFactor: this.random.pick([0.1, 0.5, 0.9]),
      },
    };
    this.#hasCleanerThreads = seed % 2 === 0;
    if (this.#hasCleanerThreads) this.#addCleanerThreads();
    this.harness.open();
    this.harness.log();
  }

  #addCleanerThreads(): void {
    const threaded = new VirtualCompute(this.harness.clock);
    const compute: Compute = this.harness.compute;
    compute.compactBatches = (job, done) => {
      const { manager } = this.harness;
      threaded.compactBatches(job, (result) => {
        // A job does not survive a crash.
        if (this.harness.manager === manager) done(result);
      });
    };
  }

  get log(): PartitionLog {
    return this.harness.log();
  }

  step(): void {
    this.#maxHighWatermark = Math.max(this.#maxHighWatermark, this.log.highWatermark);
    const roll = this.random.below(100);
    if (roll < 45) this.produce();
    else if (roll < 60) this.transact();
    else if (roll < 70) this.endTransaction();
    else if (roll < 82) this.advanceTime(this.random.pick([10, 100, 1000, 8000]));
    else if (roll < 90) this.log.highWatermark = this.log.logEndOffset;
    else if (roll < 94) this.crash(this.random.pick(['power', 'process'] as const));
    else if (roll < 96) this.restart();
    else if (roll < 98) this.truncate();
    else this.check();
  }

  #records(): RecordInput[] {
    return Array.from({ length: 1 + this.random.below(5) }, () => ({
      key: Buffer.from(`k${this.random.below(KEYS)}`),
      value: this.random.below(4) === 0 ? null : this.random.bytes(1 + this.random.below(40)),
      timestampMs: this.harness.clock.wallMs() - this.random.below(50),
    }));
  }

  #write(records: RecordInput[], producer: { id: number; transactional: boolean } | null): void {
    const codec = this.random.pick([0, 0, 1, 2, 3, 4] as CompressionCodec[]);
    let batch = null as Buffer | null;
    const sequence = producer === null ? -1 : (this.#sequences.get(producer.id) ?? 0);
    const ids =
      producer === null
        ? {}
        : {
            producerId: producer.id,
            producerEpoch: 0,
            baseSequence: sequence,
            transactional: producer.transactional,
          };
    buildCompressedBatch(
      { records, ...ids },
      { codec, level: null },
      this.harness.compute,
      (_error, bytes) => {
        batch = bytes;
      },
    );
    const { baseOffset } = this.harness.produce(this.log, batch as Buffer);
    const transactional = producer?.transactional === true;
    if (producer !== null) this.#sequences.set(producer.id, sequence + records.length);
    const written = records.map(({ key, value, timestampMs }, i) => ({
      offset: baseOffset + i,
      key: String(key),
      value: value?.toString('hex') ?? null,
      timestampMs,
      producerId: transactional ? producer.id : -1,
    }));
    this.#history.recordBatch(baseOffset, written, transactional);
  }

  produce(): void {
    this.#write(this.#records(), this.random.below(3) === 0 ? { id: 9, transactional: false } : null);
  }

  transact(): void {
    this.#write(this.#records(), { id: 1 + this.random.below(3), transactional: true });
  }

  endTransaction(): void {
    const producerId = this.#history.findOpenTransaction();
    if (producerId === null) return;
    const aborted = this.random.below(2) === 0;
    const marker = buildControlBatch(
      {
        records: [{ type: aborted ? 'ABORT' : 'COMMIT', coordinatorEpoch: 0 }],
        timestampMs: this.harness.clock.wallMs(),
        producerId,
        producerEpoch: 0,
      },
      this.harness.compute,
    );
    const { baseOffset } = this.harness.produce(this.log, marker, {
      origin: 'coordinator',
      transactionVersion: 0,
    });
    this.#history.endTransaction(producerId, baseOffset, aborted);
  }

  advanceTime(ms: number): void {
    this.harness.clock.runFor(ms);
    this.log.checkInvariants();
  }

  #syncModelWithLog(): void {
    this.#history.truncateTo(this.log.logEndOffset);
    this.#sequences.clear();
    for (const producer of this.log.producers()) {
      if (producer.lastBatch !== null) this.#sequences.set(producer.producerId, producer.lastSequence + 1);
    }
    this.check();
  }

  crash(kind: 'power' | 'process'): void {
    if (this.random.below(2) === 0) this.advanceTime(this.random.below(60));
    const { highWatermark } = this.log;
    // Flush first, because a crash could otherwise lose records that the model treats as replicated.
    this.harness.flush(this.log);
    this.harness.crash(kind);
    this.harness.open();
    assert.ok(this.log.logEndOffset >= highWatermark);
    this.#syncModelWithLog();
  }

  restart(): void {
    this.harness.close();
    this.harness.open();
    this.#syncModelWithLog();
  }

  truncate(): void {
    const baseOffsets = this.#history.baseOffsetsFrom(this.#maxHighWatermark);
    if (baseOffsets.length === 0) return;
    let done = false;
    this.log.truncateTo(this.random.pick(baseOffsets), (error) => {
      assert.equal(error, null);
      done = true;
    });
    assert.ok(this.harness.clock.runUntilTrue(() => done));
    this.#syncModelWithLog();
  }

  /** Compares the log's contents with the write history. */
  check(): void {
    const { log } = this;
    log.checkInvariants();
    const { cleaned } = log.offsets;
    this.#history.check(readEverything(this.harness, log), {
      logStartOffset: log.logStartOffset,
      logEndOffset: log.logEndOffset,
      cleanedOffset: cleaned,
      deletedOffset: 0,
      // Jobs take time, so a pass may have swapped segments in without having advanced the cleaned offset.
      replicatedOffset: this.#hasCleanerThreads
        ? Math.max(this.#maxHighWatermark, log.highWatermark)
        : cleaned,
    });
  }
}

function readEverything(harness: LogHarness, log: PartitionLog): ReadRecord[] {
  const records: ReadRecord[] = [];
  for (let next = log.logStartOffset; next < log.logEndOffset;) {
    const before = next;
    const options = { maxBytes: 2000, upperBoundOffset: log.logEndOffset, minOneBatch: true };
    for (const batch of readBatches(log, next, options)) {
      const view = new BatchView().moveTo(batch, 0);
      assert.ok(view.endOffset > next, 'batches are in offset order');
      next = view.endOffset;
      if (view.isControl) continue;
      openRecords(batch, 0, harness.compute, (error, opened) => {
        assert.equal(error, null);
        for (const { offset, key, value, timestampMs } of opened ?? [])
          records.push({ offset, key: String(key), value: value?.toString('hex') ?? null, timestampMs });
      });
    }
    assert.ok(
      next > before,
      `read made no progress at offset ${next} (segments ` +
        `${log.segments.map(({ baseOffset }) => baseOffset).join()}, log end offset ${log.logEndOffset}, ` +
        `cleaned offset ${log.offsets.cleaned})`,
    );
  }
  return records;
}

test('compaction retains the latest value of every key across crashes, truncations and transactions', async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const run = new ModelRun(seed);
      for (let i = 0; i < 120; i++) run.step();
      run.log.highWatermark = run.log.logEndOffset;
      run.advanceTime(2000);
      run.check();
    }),
    { numRuns: rounds(30) },
  );
});
