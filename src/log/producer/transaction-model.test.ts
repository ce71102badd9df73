import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../../test/harness/rounds.ts';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { Random } from '../../base/random.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { readRecords } from '../../records/reader.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import { LogHarness } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';

type Outcome = 'plain' | 'open' | 'COMMIT' | 'ABORT';

/** A data batch or marker in the model. */
interface ModelBatch {
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly producerId: number;
  readonly epoch: number;
  readonly lastSequence: number;
  readonly kind: 'plain' | 'transactional' | 'COMMIT' | 'ABORT';
  readonly coordinatorEpoch: number;
  readonly values: readonly string[];
}

/** A transaction derived from the model's batches. */
interface Transaction {
  readonly firstOffset: number;
  /** The offset of the marker, or Infinity while the transaction is open. */
  lastOffset: number;
  outcome: Outcome;
}

interface ModelProducer {
  epoch: number;
  lastSequence: number;
  coordinatorEpoch: number;
  firstOffset: number;
}

const UNKNOWN_PRODUCER: ModelProducer = {
  epoch: -1,
  lastSequence: -1,
  coordinatorEpoch: -1,
  firstOffset: -1,
};

/** Every batch ever written to the log, including those below the log start offset. */
class Model {
  written: ModelBatch[] = [];

  get endOffset(): number {
    return this.written.at(-1)?.endOffset ?? 0;
  }

  truncateTo(offset: number): void {
    this.written = this.written.filter(({ endOffset }) => endOffset <= offset);
  }

  producers(): Map<number, ModelProducer> {
    const states = new Map<number, ModelProducer>();
    for (const modelBatch of this.written) {
      const { producerId, epoch, kind } = modelBatch;
      const before = states.get(producerId) ?? UNKNOWN_PRODUCER;
      const isMarker = kind === 'COMMIT' || kind === 'ABORT';
      // A marker that bumps the epoch resets the sequence.
      const sequenceAfterMarker = before.epoch === epoch ? before.lastSequence : -1;
      const beginsTransaction = kind === 'transactional' && before.firstOffset < 0;
      states.set(producerId, {
        epoch,
        lastSequence: isMarker ? sequenceAfterMarker : modelBatch.lastSequence,
        coordinatorEpoch: isMarker ? modelBatch.coordinatorEpoch : before.coordinatorEpoch,
        firstOffset: isMarker ? -1 : beginsTransaction ? modelBatch.baseOffset : before.firstOffset,
      });
    }
    return states;
  }

  /** Returns the transactions in start order, and the outcome of each data batch. */
  transactions(): { readonly all: Transaction[]; readonly outcomes: Map<ModelBatch, Outcome> } {
    const all: Transaction[] = [];
    const open = new Map<number, { readonly transaction: Transaction; readonly batches: ModelBatch[] }>();
    const outcomes = new Map<ModelBatch, Outcome>();
    for (const modelBatch of this.written) {
      const { kind, producerId } = modelBatch;
      if (kind === 'plain') outcomes.set(modelBatch, 'plain');
      if (kind === 'transactional') {
        let entry = open.get(producerId);
        if (entry === undefined) {
          const transaction: Transaction = {
            firstOffset: modelBatch.baseOffset,
            lastOffset: Infinity,
            outcome: 'open',
          };
          entry = { transaction, batches: [] };
          open.set(producerId, entry);
          all.push(transaction);
        }
        entry.batches.push(modelBatch);
        outcomes.set(modelBatch, 'open');
      }
      if (kind === 'COMMIT' || kind === 'ABORT') {
        const entry = open.get(producerId);
        if (entry === undefined) continue;
        open.delete(producerId);
        entry.transaction.lastOffset = modelBatch.baseOffset;
        entry.transaction.outcome = kind;
        for (const batch of entry.batches) outcomes.set(batch, kind);
      }
    }
    return { all, outcomes };
  }

  lastStableOffset(highWatermark: number, logStartOffset: number): number {
    const unstable = this.transactions().all.filter(({ lastOffset }) => lastOffset >= highWatermark);
    const first = Math.min(...unstable.map(({ firstOffset }) => firstOffset));
    return first < highWatermark ? Math.max(first, logStartOffset) : highWatermark;
  }

  /** Values that a READ_COMMITTED reader sees in `[from, to)`. */
  committed(from: number, to: number): string[] {
    const { outcomes } = this.transactions();
    const seen: string[] = [];
    for (const [modelBatch, outcome] of outcomes) {
      if (outcome === 'open' || outcome === 'ABORT') continue;
      modelBatch.values.forEach((value, i) => {
        if (modelBatch.baseOffset + i >= from && modelBatch.baseOffset + i < to) seen.push(value);
      });
    }
    return seen;
  }
}

/**
 * Reads like a READ_COMMITTED consumer, filtering each range with the aborted transactions returned for it.
 */
function readCommitted(log: PartitionLog, from: number, maxBytes: number): string[] {
  const values: string[] = [];
  const upperBoundOffset = log.lastStableOffset;
  let next = from;
  while (next < upperBoundOffset) {
    const before = next;
    const { range, lengthBytes } = log.read(next, { maxBytes, upperBoundOffset, minOneBatch: true });
    if (range === null) break;
    const bytes = Buffer.alloc(lengthBytes);
    range.read(bytes, 0, 0, lengthBytes);
    const aborted = log.abortedTransactions(next, range, upperBoundOffset);
    range.release();
    assert.ok(Array.isArray(aborted));
    const pendingAborts = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
    const aborting = new Set<number>();
    const view = new BatchView();
    for (let position = 0; position + BATCH_HEADER_BYTES <= bytes.length; position += view.sizeBytes) {
      view.moveTo(bytes, position);
      if (position + view.sizeBytes > bytes.length) break;
      while (pendingAborts[0] !== undefined && pendingAborts[0].firstOffset <= view.lastOffset)
        aborting.add(pendingAborts.shift()?.producerId as number);
      const isSkipped = view.isControl || (view.isTransactional && aborting.has(view.producerId));
      if (readTransactionMarker(view)?.type === 'ABORT') aborting.delete(view.producerId);
      if (!isSkipped) {
        for (const record of readRecords(bytes, position))
          if (record.offset >= next) values.push(record.value?.toString('hex') ?? '');
      }
      next = Math.max(next, view.endOffset);
    }
    if (next === before) break;
  }
  return values;
}

class ModelRun {
  readonly #random: Random;
  readonly #harness: LogHarness;
  readonly #model = new Model();
  #coordinatorEpoch = 0;

  constructor(seed: number) {
    this.#random = new Random(seed, 11);
    this.#harness = new LogHarness({
      seed,
      disk: { latency: SSD_LATENCY, shortWrites: 0.02 },
      config: { segmentBytes: 1200, indexIntervalBytes: 150 },
    }).open();
  }

  get #log(): PartitionLog {
    return this.#harness.log();
  }

  run(steps: number): void {
    this.#harness.flush(this.#log);
    for (let i = 0; i < steps; i++) {
      this.#step();
      this.#check();
    }
  }

  #step(): void {
    const roll = this.#random.below(100);
    if (roll < 45) this.#writeRecords();
    else if (roll < 62) this.#writeMarker();
    else if (roll < 80) this.#moveHighWatermark();
    else if (roll < 85) this.#harness.flush(this.#log);
    else if (roll < 89) this.#truncate();
    else if (roll < 92) this.#moveLogStart();
    else if (roll < 95) this.#restart(() => this.#harness.close());
    else if (roll < 98) this.#restart(() => this.#harness.crash('process'));
    else this.#restart(() => this.#harness.crash('power'));
  }

  /** Producers 1 to 4 are transactional; producer 5 is not. */
  #writeRecords(): void {
    const producerId = 1 + this.#random.below(5);
    const transactional = producerId < 5;
    const producerState = this.#model.producers().get(producerId) ?? UNKNOWN_PRODUCER;
    const epoch = Math.max(producerState.epoch, 0);
    const records = this.#harness.records(1 + this.#random.below(3), 12);
    const baseSequence = producerState.lastSequence + 1;
    const bytes = this.#harness.batch(records, {
      producerId,
      producerEpoch: epoch,
      baseSequence,
      transactional,
    });
    const { baseOffset, endOffset } = this.#harness.produce(this.#log, bytes);
    this.#model.written.push({
      baseOffset,
      endOffset,
      producerId,
      epoch,
      lastSequence: baseSequence + records.length - 1,
      kind: transactional ? 'transactional' : 'plain',
      coordinatorEpoch: -1,
      values: records.map(({ value }) => value?.toString('hex') ?? ''),
    });
  }

  /** Ends a transaction or, like a retry, writes a marker when none is open. */
  #writeMarker(): void {
    const producerId = 1 + this.#random.below(4);
    const producerState = this.#model.producers().get(producerId);
    if (producerState === undefined) return;
    const transactionVersion = this.#random.pick([0, 2]);
    const bumpsEpoch = transactionVersion === 2 && producerState.firstOffset >= 0;
    const epoch = producerState.epoch + (bumpsEpoch ? 1 : 0);
    if (this.#random.below(5) === 0) this.#coordinatorEpoch++;
    const coordinatorEpoch = this.#coordinatorEpoch;
    const kind = this.#random.pick(['COMMIT', 'ABORT'] as const);
    const marker = buildControlBatch(
      {
        records: [{ type: kind, coordinatorEpoch }],
        timestampMs: this.#harness.clock.wallMs(),
        producerId,
        producerEpoch: epoch,
      },
      this.#harness.compute,
    );
    const { baseOffset, endOffset } = this.#harness.produce(this.#log, marker, {
      origin: 'coordinator',
      transactionVersion,
    });
    this.#model.written.push({
      baseOffset,
      endOffset,
      producerId,
      epoch,
      lastSequence: -1,
      kind,
      coordinatorEpoch,
      values: [],
    });
  }

  #moveHighWatermark(): void {
    const { highWatermark } = this.#log;
    const ends = this.#model.written.map(({ endOffset }) => endOffset).filter((end) => end > highWatermark);
    if (ends.length > 0) this.#log.highWatermark = this.#random.pick(ends);
  }

  #truncate(): void {
    const { logStartOffset } = this.#log;
    const ends = [0, ...this.#model.written.map(({ endOffset }) => endOffset)].slice(-6);
    const inLog = ends.filter((end) => end >= logStartOffset);
    if (inLog.length === 0) return;
    const offset = this.#random.pick(inLog);
    let result: Error | null | undefined;
    this.#log.truncateTo(offset, (error) => {
      result = error;
    });
    assert.ok(this.#harness.clock.runUntilTrue(() => result !== undefined));
    assert.equal(result, null);
    this.#model.truncateTo(offset);
    // A crash can undo the truncation until it is flushed.
    this.#harness.flush(this.#log);
  }

  /**
   * Flushes first, because the producer snapshot must be durable before the earlier segments are deleted. In
   * production, segments are flushed long before they expire.
   */
  #moveLogStart(): void {
    const { logStartOffset, highWatermark } = this.#log;
    const span = highWatermark - logStartOffset;
    if (span <= 0) return;
    this.#harness.flush(this.#log);
    this.#harness.waitUntilIdle(this.#log);
    this.#log.advanceLogStart(logStartOffset + this.#random.below(Math.min(span, 20) + 1));
  }

  #restart(stop: () => void): void {
    stop();
    this.#harness.open();
    this.#model.truncateTo(this.#log.logEndOffset);
    this.#harness.flush(this.#log);
  }

  #check(): void {
    const log = this.#log;
    log.checkInvariants();
    assert.equal(log.logEndOffset, this.#model.endOffset);
    const { highWatermark, logStartOffset, lastStableOffset } = log;
    assert.equal(lastStableOffset, this.#model.lastStableOffset(highWatermark, logStartOffset));
    const producerState = new Map(
      [...log.producers()].map((entry) => [
        entry.producerId,
        {
          epoch: entry.epoch,
          lastSequence: entry.lastSequence,
          coordinatorEpoch: entry.coordinatorEpoch,
          firstOffset: entry.currentTxnFirstOffset,
        },
      ]),
    );
    assert.deepEqual(producerState, this.#model.producers());
    const from = logStartOffset + this.#random.below(Math.max(lastStableOffset - logStartOffset, 0) + 1);
    const maxBytes = this.#random.pick([100, 400, 2000, 100_000]);
    assert.deepEqual(readCommitted(log, from, maxBytes), this.#model.committed(from, lastStableOffset));
  }
}

test('READ_COMMITTED reads and the last stable offset match the model across truncations, crashes and restarts', () => {
  for (let seed = 0; seed < rounds(60); seed++) {
    try {
      new ModelRun(seed).run(150);
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
});
