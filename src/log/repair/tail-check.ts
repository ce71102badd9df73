/**
 * Compares the records above a follower's high watermark with its leader's. The epochs normally reveal a
 * divergence, but a leader's can be wrong (ADR 57). Only a record that the leader contradicts counts as
 * diverged: one that it lacks may have been compacted, or lost on the leader.
 */
import { runSteps, type Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import { DiskError } from '../../io/disk.ts';
import { MAX_COLD_READS, readLeased } from '../../io/disk-steps.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import { confirmedBatches } from '../append/confirmed-batches.ts';
import { decompressRecords } from '../cleaner/batch-filter.ts';
import { UncleanableLogError } from '../cleaner/cleaning-error.ts';
import type { LogCore } from '../log-core.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import { checkedRead } from '../read/checked-read.ts';
import { hasValidCrc } from './valid-batches.ts';

/** Batches or records per step. */
const STEP_SIZE = 1024;

export interface TailComparison {
  /** Where the log must be truncated, or null. */
  readonly divergingOffset: number | null;
  /** The end of the last batch that is identical in both logs, or null. */
  readonly commonOffset: number | null;
}

const INCONCLUSIVE: TailComparison = { divergingOffset: null, commonOffset: null };

type KeyAndValue = readonly [key: Buffer | null, value: Buffer | null];

export class TailCheck {
  readonly #core: LogCore;
  #offset: number;

  constructor(core: LogCore) {
    this.#core = core;
    this.#offset = core.offsets.highWatermark;
  }

  /** The offset to fetch from the leader, or null if nothing is left to compare. */
  get offset(): number | null {
    const { localStart, end } = this.#core.offsets;
    const offset = Math.max(this.#offset, localStart);
    return offset < end ? offset : null;
  }

  /** Advances `offset` past the leader's `records`. Ends the check if either copy is corrupt. */
  compare(records: Buffer, done: (comparison: TailComparison) => void): void {
    runSteps(this.#core.resources.environment.clock, this.#compare(records), (error, comparison) => {
      if (error !== null && !(error instanceof DiskError || error instanceof UncleanableLogError))
        this.#core.tasks.contain('repair', error);
      if (comparison === undefined || comparison === null) this.#offset = Infinity;
      done(comparison ?? INCONCLUSIVE);
    });
  }

  /** @throws DiskError, UncleanableLogError */
  *#compare(records: Buffer): Steps<TailComparison | null> {
    const { compute, offsets, expectsGaps } = this.#core;
    const fetched = yield* orderedBatches(confirmedBatches(records, expectsGaps));
    if ((fetched.at(-1)?.endOffset ?? 0) <= (this.offset ?? Infinity)) return null;
    let commonOffset: number | null = null;
    let local: BatchView[] = [];
    let next = 0;
    for (const theirs of fetched) {
      const offset = Math.max(theirs.baseOffset, this.offset ?? Infinity);
      this.#offset = Math.max(this.#offset, theirs.endOffset);
      if (offset >= offsets.end) break;
      while ((local[next]?.endOffset ?? Infinity) <= offset) next++;
      if (next === local.length) [local, next] = [yield* this.#read(offset), 0];
      const ours = local[next];
      if (ours === undefined) return null;
      if (ours.baseOffset >= theirs.endOffset || theirs.endOffset <= offset) continue;
      if (ours.baseOffset === theirs.baseOffset && ours.crc === theirs.crc) {
        if (ours.partitionLeaderEpoch === theirs.partitionLeaderEpoch) commonOffset = ours.endOffset;
        continue;
      }
      if (![ours, theirs].every((batch) => hasValidCrc(compute, batch, batch.sizeBytes))) return null;
      if (!(yield* differ(ours, theirs, compute))) continue;
      // A truncation that fails is attempted again.
      this.#offset = offset;
      return { divergingOffset: Math.min(ours.baseOffset, theirs.baseOffset), commonOffset };
    }
    return { divergingOffset: null, commonOffset };
  }

  /** @throws DiskError */
  *#read(offset: number): Steps<BatchView[]> {
    for (let tries = 0; ; tries++) {
      const { range, cold } = checkedRead(this.#core, offset, {
        maxBytes: CHUNK_BYTES,
        upperBoundOffset: this.#core.offsets.end,
        minOneBatch: true,
        nonBlocking: tries < MAX_COLD_READS,
      });
      if (cold !== null) {
        yield (resume) => cold.warm(resume);
        continue;
      }
      if (range === null) return [];
      const bytes = Buffer.allocUnsafe(range.lengthBytes);
      try {
        yield* readLeased(range, bytes, 0);
      } finally {
        range.release();
      }
      return yield* orderedBatches(bytes);
    }
  }
}

/** The complete batches before any malformed or legacy one. None if a base offset is evidently corrupt. */
function* orderedBatches(records: Buffer): Steps<BatchView[]> {
  const batches: BatchView[] = [];
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length; ) {
    const batch = new BatchView().moveTo(records, position);
    if (batch.magic !== CURRENT_MAGIC || batch.sizeBytes < BATCH_HEADER_BYTES) break;
    if (batch.baseOffset < (batches.at(-1)?.endOffset ?? 0)) return [];
    position += batch.sizeBytes;
    if (position <= records.length && batches.push(batch) % STEP_SIZE === 0) yield;
  }
  return batches;
}

/** Compares two overlapping batches in what compaction preserves. */
function* differ(a: BatchView, b: BatchView, compute: Compute): Steps<boolean> {
  const fields = ['baseOffset', 'endOffset', 'producerId', 'producerEpoch', 'baseSequence'] as const;
  if (fields.some((field) => a[field] !== b[field])) return true;
  const records = yield* recordsOf(a, compute);
  for (const [offset, [key, value]] of yield* recordsOf(b, compute)) {
    const other = records.get(offset);
    if (other !== undefined && !(areEqual(key, other[0]) && areEqual(value, other[1]))) return true;
  }
  return false;
}

function* recordsOf(batch: BatchView, compute: Compute): Steps<Map<number, KeyAndValue>> {
  const records = new Map<number, KeyAndValue>();
  yield;
  if (batch.recordCount === 0) return records;
  const { buffer, start, end } = yield* decompressRecords(batch, compute);
  for (const cursor = new BatchCursor(batch, buffer, start, end); cursor.next(); ) {
    records.set(cursor.effectiveOffset, [cursor.key(), cursor.value()]);
    if (records.size % STEP_SIZE === 0) yield;
  }
  return records;
}

function areEqual(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}
