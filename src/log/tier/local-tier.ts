import type { Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import type { FileSlice } from '../../io/object-store.ts';
import { type EpochEntry, formatEpochCheckpoint } from '../directory/checkpoint-file.ts';
import { TransactionIndex, TXN_ENTRY_BYTES } from '../index/transaction-index.ts';
import type { LogCore } from '../log-core.ts';
import { newScanner } from '../log-resources.ts';
import type { ProducerEntry } from '../producer/producer-entry.ts';
import { onlyOpenTransactions, replayProducers } from '../producer/producer-replay.ts';
import { decodeInSteps, encodeInSteps } from '../producer/producer-snapshot.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { SegmentScrub } from '../scrub/segment-scrub.ts';
import { breachedEndOffset, type RetentionLimits } from '../segment/retention.ts';
import type { Segment } from '../segment/segment.ts';
import { ExportIndexes } from './export-indexes.ts';
import { isFirstSnapshotNeeded, type LogPrefix } from './log-prefix.ts';

const MAX_WINDOW_BYTES = 256 << 10;
const SWAP_POLL_MS = 100;

/** The verified batches from some offset to the end of a sealed segment. */
export interface SegmentExport {
  readonly startOffset: number;
  readonly endOffset: number;
  /** -1 if no record has a timestamp. */
  readonly maxTimestampMs: number;
  /** The first entry is at `startOffset`. */
  readonly epochs: readonly EpochEntry[];
  readonly file: FileSlice;
  readonly indexes: Record<'offset' | 'timestamp' | 'producerSnapshot' | 'leaderEpoch', Buffer> & {
    readonly transaction: Buffer | null;
  };
  /** Whether the path has referred to the verified file ever since. */
  readonly isUnchanged: () => boolean;
  /** Verifies the batches again. The file must be unchanged. */
  readonly verify: () => Steps<unknown>;
}

/**
 * The operations that tiered storage needs on the local part of a log. They throw a `DiskError` with
 * `ECORRUPT` if the data is corrupt, and with `ECANCELED` if the log has changed meanwhile.
 */
export class LocalTier {
  readonly #core: LogCore;

  constructor(core: LogCore) {
    this.#core = core;
  }

  get epochs(): readonly EpochEntry[] {
    return this.#core.epochs.entries;
  }

  /** Runs `steps` while the cleaner keeps the tombstones and markers ahead of `reader`. Not reentrant. */
  *keepingTombstones<T>(reader: { readonly offset: number }, steps: Steps<T>): Steps<T> {
    const core = this.#core;
    const { clock } = core.resources.environment;
    core.tombstoneReader = reader;
    try {
      // The cleaner's current output may already lack some.
      const output = core.pendingSegment;
      if (output !== null)
        while (core.pendingSegment === output && !core.offline)
          yield (resume) => void clock.schedule(clock.monotonicMs() + SWAP_POLL_MS, resume);
      return yield* steps;
    } finally {
      core.tombstoneReader = null;
    }
  }

  /** Adds the epochs before the first known one, which recovery cannot rebuild from local batches. */
  restoreEpochs(earlier: readonly EpochEntry[]): void {
    const { epochs, offsets } = this.#core;
    epochs.replace([...earlier, ...epochs.entries]);
    epochs.truncateFromStart(offsets.start);
  }

  /** The base offset of the segment that contains `offset`, or of the first one. */
  segmentStart(offset: number): number {
    const { segments } = this.#core;
    return (segments.at(Math.max(segments.floor(offset), 0)) as Segment).baseOffset;
  }

  /** The end offset of the segment that contains `offset`, or Infinity if that is the active one. */
  segmentEnd(offset: number): number {
    const { segments } = this.#core;
    return segments.at(segments.floor(offset) + 1)?.baseOffset ?? Infinity;
  }

  /** The number and size of the segments whose base offset is in `[startOffset, endOffset)`. */
  measure(startOffset: number, endOffset = Infinity): { readonly count: number; readonly sizeBytes: number } {
    const { segments } = this.#core;
    const selected = segments
      .all()
      .slice(segments.floor(startOffset - 1) + 1, segments.floor(endOffset - 1) + 1);
    return { count: selected.length, sizeBytes: selected.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) };
  }

  /** See `breachedEndOffset`. */
  breachedEndOffset(limits: RetentionLimits, nowMs: number): number {
    return breachedEndOffset(this.#core, limits, nowMs);
  }

  /** Whether a lost marker leaves the outcome of a transaction below `endOffset` unknown. */
  hasUndecidedTransactions(startOffset: number, endOffset: number): boolean {
    return this.#core.gaps.firstUndecidedOffset(startOffset) < endOffset;
  }

  /** Whether the log has no local records, for another reason than retention. */
  get mayBeLost(): boolean {
    const { offsets, isRecreated } = this.#core;
    return offsets.end === 0 || (isRecreated && offsets.localStart === offsets.end);
  }

  /**
   * Only ended transactions are uploaded, so the markers of these were beyond the end of a recreated log. Any
   * other log has probably lost an unflushed commit marker, which the coordinator may write again.
   */
  transactionsWithLostMarkers(): ProducerEntry[] {
    const { offsets, producersIfAny, hasFoundLoss, isRecreated } = this.#core;
    const { start, localStart } = offsets;
    // After corruption, a marker may instead be within the log.
    if (!isRecreated || hasFoundLoss || this.hasUndecidedTransactions(start, Infinity)) return [];
    return [...(producersIfAny?.entries() ?? [])].filter(
      ({ currentTxnFirstOffset: offset }) => offset >= start && offset < localStart,
    );
  }

  /** Whether the same transactions are open at the end of `prefix` in this log. */
  *hasSameTransactions({ endOffset, producerSnapshot }: LogPrefix): Steps<boolean> {
    const { compute, snapshots, offsets } = this.#core;
    // Recovery continues from the next snapshot after lost batches, but not after a lost snapshot.
    if (offsets.start < offsets.localStart && !snapshots.offsets.includes(offsets.localStart)) return false;
    function* firstOffsets(snapshot: Buffer): Steps<Set<number>> {
      const entries = yield* decodeInSteps(snapshot, compute, onlyOpenTransactions);
      return new Set(entries.map(({ currentTxnFirstOffset }) => currentTxnFirstOffset));
    }
    const local = yield* firstOffsets(yield* this.#producerSnapshot(endOffset));
    const remote = yield* firstOffsets(producerSnapshot);
    return local.size === remote.size && [...local].every((offset) => remote.has(offset));
  }

  /** Returns null if no sealed segment has a batch in `[offset, maxEndOffset)`. Those must be flushed. */
  *exportSegment(offset: number, maxEndOffset: number): Steps<SegmentExport | null> {
    const core = this.#core;
    // Compaction may have left a segment without batches.
    for (let next = offset; this.segmentEnd(next) <= maxEndOffset; next = this.segmentEnd(next)) {
      if (offset < core.offsets.localStart) throw this.#canceled();
      const segment = core.segments.at(core.segments.floor(next)) as Segment;
      const endOffset = this.segmentEnd(next);
      const isUnchanged = this.#watch(segment);
      // The transaction index may have been rebuilt without the batches that are already remote.
      if (core.hasFoundLoss && offset > segment.baseOffset) yield* this.#verify(segment, 0);
      const built = yield* this.#verify(segment, offset);
      if (built.position < 0) continue;
      const producerSnapshot = yield* this.#producerSnapshot(endOffset);
      if (!isUnchanged() || offset < core.offsets.localStart) throw this.#canceled();
      if (this.hasUndecidedTransactions(core.offsets.start, endOffset))
        throw this.#corrupt('a transaction marker or the first producer snapshot is lost');
      const { startOffset, position, maxTimestampMs } = built;
      const history = this.epochs.filter((entry) => entry.startOffset < endOffset);
      const epochs = [
        { epoch: core.epochs.epochOf(offset), startOffset },
        ...history.filter((entry) => entry.startOffset > offset),
      ];
      const indexes = {
        ...built.finish(),
        producerSnapshot,
        leaderEpoch: Buffer.from(formatEpochCheckpoint(history)),
        transaction: this.#transactionIndex(segment, startOffset),
      };
      const file = { path: segment.file.path, position, lengthBytes: segment.sizeBytes - position };
      const verify = (): Steps<unknown> => this.#verify(segment, offset);
      return { startOffset, endOffset, maxTimestampMs, epochs, file, indexes, isUnchanged, verify };
    }
    return null;
  }

  *#verify(segment: Segment, startOffset: number): Steps<ExportIndexes> {
    const core = this.#core;
    const built = new ExportIndexes(startOffset, segment.sizeBytes, core.config.indexIntervalBytes);
    const result = yield* new SegmentScrub(core, core.segments.floor(segment.baseOffset), {
      window: Buffer.allocUnsafe(Math.min(segment.sizeBytes, MAX_WINDOW_BYTES)),
      upload: { startOffset, onBatch: (batch) => built.add(batch) },
    }).run();
    if (result === 'interrupted') throw this.#canceled();
    if (result === 'corrupt')
      throw this.#corrupt(
        `the segment that ends at offset ${this.segmentEnd(segment.baseOffset)} is corrupt`,
      );
    return built;
  }

  /** Returns the entries for the markers from `offset` on. */
  #transactionIndex({ txnIndex, baseOffset }: Segment, offset: number): Buffer | null {
    const { disk } = this.#core.resources.environment;
    const { path, count, checksum } = txnIndex;
    if (count === 0) return null;
    const bytes = disk.readFile(path);
    const stored = TransactionIndex.open(disk, path, baseOffset, bytes.length, { entries: count, checksum });
    if (stored === null) throw this.#corrupt(`${path} is corrupt; restart the broker to rebuild it`);
    try {
      let first = 0;
      while (first < count && stored.at(first).lastOffset < offset) first++;
      return first === count ? null : bytes.subarray(first * TXN_ENTRY_BYTES, count * TXN_ENTRY_BYTES);
    } finally {
      stored.close();
    }
  }

  /** Describes the remote records to a copy of the log. */
  *prefix(): Steps<LogPrefix> {
    const endOffset = this.#core.segments.first.baseOffset;
    const producerSnapshot = yield* this.#producerSnapshot(endOffset);
    const startOffset = Math.min(this.#core.offsets.start, endOffset);
    return { startOffset, endOffset, epochs: [...this.epochs], producerSnapshot };
  }

  /** Makes the producer snapshot at `offset` durable, so that the earlier segments can be deleted. */
  *secureProducerState(offset: number, snapshot?: Buffer): Steps<void> {
    const { snapshots, background } = this.#core;
    const bytes = snapshot ?? (yield* this.#producerSnapshot(offset));
    if (this.#core.offline) throw this.#canceled();
    background.begin();
    try {
      yield* snapshots.preserve(offset, bytes);
    } finally {
      background.end();
    }
  }

  /** Applies `secureProducerState` to a log whose earlier segments were deleted by Apache Kafka. */
  *secureFirstSnapshot(): Steps<void> {
    const { start, localStart } = this.#core.offsets;
    if (start < localStart && this.#core.snapshots.lacksCopy(localStart))
      yield* this.secureProducerState(localStart);
  }

  /** Rebuilds the snapshot if its file is missing or corrupt. */
  *#producerSnapshot(offset: number): Steps<Buffer> {
    const core = this.#core;
    const { resources, segments, snapshots, compute, background, truncationCount } = core;
    yield (resume) => background.beginExclusive(resume);
    let bytes: Buffer | null;
    try {
      if (core.offline || offset < segments.first.baseOffset) throw this.#canceled();
      const earlier = segments.all().filter(({ baseOffset }) => baseOffset < offset);
      bytes = (yield* snapshots.at(offset, () => null))?.bytes ?? null;
      if (bytes === null) {
        const baseOffset = earlier[0]?.baseOffset ?? offset;
        if (isFirstSnapshotNeeded(core) && (yield* snapshots.newest(baseOffset, offset, () => null)) === null)
          throw this.#corrupt('the first producer snapshot is lost');
        const producers = new ProducerStateManager<never>(resources.producerExpiration);
        const nowMs = resources.environment.clock.wallMs();
        const source = {
          producers,
          snapshots,
          scanner: newScanner(),
          compute,
          nowMs,
          highWatermark: Infinity,
        };
        let lastCorruptOffset = -1;
        const corruptOffset = yield* replayProducers(
          source,
          earlier,
          offset,
          (at) => (lastCorruptOffset = at),
        );
        // A deleted batch matters only if it may be the marker of a transaction that is left open.
        const mayLackMarker = (entry: ProducerEntry): boolean =>
          entry.hasOpenTransaction && entry.currentTxnFirstOffset < lastCorruptOffset;
        if (
          corruptOffset !== null &&
          (lastCorruptOffset >= core.offsets.start || [...producers.entries()].some(mayLackMarker))
        ) {
          const reason = `the batch at offset ${lastCorruptOffset} is corrupt`;
          core.reportCorruption(Math.max(corruptOffset, core.offsets.localStart), reason);
          throw this.#corrupt(reason);
        }
        bytes = yield* encodeInSteps([...producers.entries()], compute);
      }
    } finally {
      background.end();
    }
    if (core.offline || core.writes.isSuspended || core.truncationCount !== truncationCount)
      throw this.#canceled();
    return bytes;
  }

  #watch(segment: Segment): () => boolean {
    const core = this.#core;
    const { truncationCount, repairCount, segments } = core;
    const { path } = segment.file;
    return () =>
      !core.offline &&
      core.truncationCount === truncationCount &&
      core.repairCount === repairCount &&
      segment.file.path === path &&
      segments.all().includes(segment);
  }

  #canceled(): DiskError {
    return new DiskError('ECANCELED', this.#core.location.path, 'read');
  }

  #corrupt(detail: string): DiskError {
    return new DiskError('ECORRUPT', this.#core.location.path, 'verify', { detail });
  }
}
