import type { Compute } from '../../io/compute.ts';
import {
  compareDigest,
  type DigestMark,
  type DigestState,
  type GapDigest,
  gapDigestOf,
  type SegmentExtent,
} from './gap-digests.ts';

/**
 * Apache Kafka and earlier releases remove every `.deleted` file when they load a log, so this file cannot
 * outlive changes that it does not describe (ADR 50).
 */
export const GAP_EVIDENCE_FILE = 'gap-evidence.deleted';

const VERSION = 0;
/** Stands for a digest that the batches are known to contradict. */
const MISMATCH = -1;

export type OffsetRange = readonly [start: number, end: number];

interface StoredEvidence {
  readonly version: number;
  readonly sparseEndOffset: number;
  readonly tailGaps: readonly OffsetRange[];
  readonly baseOffsets: readonly number[];
  readonly hasLostEnd: boolean;
  readonly undecided?: readonly OffsetRange[];
  readonly keepsUndecided?: boolean;
  readonly knownLossEnd?: number;
  readonly digests?: readonly GapDigest[];
  readonly activeDigest?: GapDigest | null;
  readonly flushedMark?: DigestMark | null;
  readonly unverifiedOffset?: number | null;
}

const NO_GAPS: readonly OffsetRange[] = [];
const NO_DIGESTS: readonly GapDigest[] = [];

/**
 * Decides which offset gaps of a log are legal. Every other missing offset is a lost record.
 *
 * An inner gap precedes a batch of the same segment. Compaction leaves too many to list, so one offset bounds
 * them. A tail gap follows a segment's last batch, as a truncated or deleted file does, so each is listed.
 */
export class GapEvidence {
  /** Whether the file is out of date. */
  isDirty = false;
  /** Whether the file may contradict the next appends, as a digest of batches that are gone would. */
  hasStaleDigests = false;
  /** Records below this offset were lost to corruption, so a gap there is not an unflushed tail. */
  knownLossEnd = 0;
  /** Inner gaps that end at or below this offset are legal. */
  #sparseEndOffset = 0;
  /** Disjoint and not adjacent. */
  #tailGaps = NO_GAPS;
  #digests = NO_DIGESTS;
  /** Covers the active segment at least up to its last gap, so other appends do not change it. */
  #activeDigest: GapDigest | null = null;
  /** An earlier state of the active digest, for a crash that loses the newest batches. */
  #flushedMark: DigestMark | null = null;
  #flushingDigest: GapDigest | null = null;
  #unverifiedOffset: number | null = null;
  #hasLostEnd = false;
  /** Inclusive. Each runs from a transaction's start to a loss that may hide its marker or first batch. */
  #undecided = NO_GAPS;
  /** See `keepUndecided`. */
  #keepsUndecided = false;

  /** Returns the evidence and the segments that existed when it was saved, or null if `text` is corrupt. */
  static parse(text: string, compute: Compute): { gaps: GapEvidence; baseOffsets: readonly number[] } | null {
    const [json = ''] = text.split('\n');
    if (json === '' || text !== withChecksum(json, compute)) return null;
    const stored = JSON.parse(json) as StoredEvidence;
    if (stored.version !== VERSION) return null;
    const gaps = new GapEvidence();
    gaps.#sparseEndOffset = stored.sparseEndOffset;
    gaps.#tailGaps = stored.tailGaps;
    gaps.#hasLostEnd = stored.hasLostEnd;
    gaps.#undecided = stored.undecided ?? NO_GAPS;
    gaps.#keepsUndecided = stored.keepsUndecided ?? false;
    gaps.knownLossEnd = stored.knownLossEnd ?? 0;
    gaps.#digests = stored.digests ?? NO_DIGESTS;
    gaps.#activeDigest = stored.activeDigest ?? null;
    gaps.#flushedMark = stored.flushedMark ?? null;
    gaps.#unverifiedOffset = stored.unverifiedOffset ?? null;
    return { gaps, baseOffsets: stored.baseOffsets };
  }

  format(baseOffsets: readonly number[], compute: Compute): string {
    const stored: StoredEvidence = {
      version: VERSION,
      sparseEndOffset: this.#sparseEndOffset,
      tailGaps: this.#tailGaps,
      baseOffsets,
      hasLostEnd: this.#hasLostEnd,
      undecided: this.#undecided,
      ...(this.#keepsUndecided ? { keepsUndecided: true } : {}),
      knownLossEnd: this.knownLossEnd,
      digests: this.#digests,
      activeDigest: this.#activeDigest,
      flushedMark: this.#flushedMark,
      unverifiedOffset: this.#unverifiedOffset,
    };
    return withChecksum(JSON.stringify(stored), compute);
  }

  /** Whether the log lost its last records despite a clean shutdown, and that has not been resolved yet. */
  get hasLostEnd(): boolean {
    return this.#hasLostEnd;
  }

  set hasLostEnd(hasLostEnd: boolean) {
    this.isDirty ||= hasLostEnd !== this.#hasLostEnd;
    this.#hasLostEnd = hasLostEnd;
  }

  /** From this offset on, recovery digested the batches as it found them; see `UnverifiedGaps`. */
  get unverifiedOffset(): number | null {
    return this.#unverifiedOffset;
  }

  set unverifiedOffset(offset: number | null) {
    this.isDirty ||= offset !== this.#unverifiedOffset;
    this.#unverifiedOffset = offset;
  }

  /** Whether compaction may have removed records at or after `offset`. */
  mayBeSparse(offset: number): boolean {
    return offset < this.#sparseEndOffset;
  }

  /** An empty range needs no evidence. */
  explainsInnerGap(start: number, end: number): boolean {
    return start >= end || end <= this.#sparseEndOffset;
  }

  /** An empty range needs no evidence. */
  explainsTailGap(start: number, end: number): boolean {
    return start >= end || this.tailGapStart(end) <= start;
  }

  /** The start of the legal tail gap that reaches `end`, or `end` if there is none. */
  tailGapStart(end: number): number {
    return this.#tailGaps.find((gap) => gap[0] < end && end <= gap[1])?.[0] ?? end;
  }

  allowInnerGapsBelow(offset: number): void {
    if (offset <= this.#sparseEndOffset) return;
    this.#sparseEndOffset = offset;
    this.isDirty = true;
  }

  allowTailGap(start: number, end: number): void {
    if (this.explainsTailGap(start, end)) return;
    const touches = (gap: OffsetRange): boolean => gap[0] <= end && gap[1] >= start;
    const bounds = [start, end, ...this.#tailGaps.filter(touches).flat()];
    const others = this.#tailGaps.filter((gap) => !touches(gap));
    this.#tailGaps = [...others, [Math.min(...bounds), Math.max(...bounds)]];
    // An append to the segment turns the gap into an inner one.
    this.allowInnerGapsBelow(end);
    this.isDirty = true;
  }

  get digests(): readonly GapDigest[] {
    return this.#digests;
  }

  /** After a crash during a roll, the digest may belong to a sealed segment. */
  activeDigestOf({ baseOffset }: SegmentExtent): GapDigest | null {
    return this.#activeDigest?.[0] === baseOffset ? this.#activeDigest : null;
  }

  /** The end offset of the batch that ends at `position`, or null unless the active digest ends with it. */
  digestedOffsetAt(segment: SegmentExtent, position: number): number | null {
    const digest = this.activeDigestOf(segment);
    return digest?.[2] === position ? digest[1] : null;
  }

  /** @param endOffset the end of the segment's last batch */
  setActiveDigest(active: SegmentExtent & DigestState, endOffset: number): void {
    const { gapDigest, digestMarks, baseOffset, sizeBytes } = active;
    const [oldBaseOffset, , oldSizeBytes = 0] = this.#activeDigest ?? [];
    if (gapDigest === null || oldBaseOffset !== baseOffset || oldSizeBytes > sizeBytes)
      this.clearActiveDigest();
    if (gapDigest === null) return;
    this.#activeDigest = gapDigestOf(active, endOffset, gapDigest, digestMarks);
    this.isDirty = true;
  }

  get flushedMark(): DigestMark | null {
    return this.#flushedMark;
  }

  onFlushStarted(): void {
    this.#flushingDigest = this.#activeDigest;
  }

  /** The mark is saved with the next digest, which may reach the disk before its batches. */
  onFlushSucceeded(): void {
    if (this.#flushingDigest === null || this.#flushedMark?.[2] === MISMATCH) return;
    const [baseOffset, endOffset, position, digest] = this.#flushingDigest;
    if (baseOffset === this.#activeDigest?.[0]) this.#flushedMark = [position, endOffset, digest];
  }

  /** Makes the batches before `position` contradict the digest once the segment is truncated there. */
  markMismatch(segment: SegmentExtent, position: number, endOffset: number): void {
    this.#activeDigest = this.activeDigestOf(segment) ?? [
      segment.baseOffset,
      endOffset,
      position,
      MISMATCH,
      null,
    ];
    this.#flushedMark = [position, endOffset, MISMATCH];
    this.isDirty = true;
  }

  clearActiveDigest(): void {
    if (this.#activeDigest === null) return;
    this.#activeDigest = null;
    this.#flushedMark = null;
    this.#flushingDigest = null;
    this.isDirty = true;
    this.hasStaleDigests = true;
  }

  onRolled(sealed: SegmentExtent, nextBaseOffset: number): void {
    const [, , , digest, marks] = this.activeDigestOf(sealed) ?? [];
    if (digest !== undefined) this.addDigest(gapDigestOf(sealed, nextBaseOffset, digest, marks));
    this.#activeDigest = null;
    this.#flushedMark = null;
    this.isDirty = true;
  }

  /** Whether the segment had other inner gaps when its digest was recorded. */
  contradicts(digest: GapDigest): boolean {
    if (this.#activeDigest?.[0] === digest[0]) return this.#activeDigest[3] !== digest[3];
    return compareDigest(this.#digests, digest) === 'mismatch';
  }

  addDigest(digest: GapDigest): void {
    if (compareDigest(this.#digests, digest) === 'match') return;
    this.#digests = [...this.#digests, digest];
    this.isDirty = true;
  }

  /** Drops the digests of the segments that were replaced by the one with `digest`. */
  dropReplacedDigests(digest: GapDigest): void {
    const [start, end] = digest;
    this.#dropDigests((old) => old[0] >= start && old[0] < end && compareDigest([old], digest) !== 'match');
  }

  #dropDigests(isStale: (digest: GapDigest) => boolean): void {
    if (this.#digests.length > 0) this.#digests = this.#digests.filter((digest) => !isStale(digest));
  }

  addUndecided(firstOffset: number, lostOffset: number): void {
    if (this.#undecided.some(([start, end]) => start === firstOffset && end === lostOffset)) return;
    this.#undecided = [...this.#undecided, [firstOffset, lostOffset]];
    this.isDirty = true;
  }

  /**
   * Makes the undecided transactions survive a restart until none is left. Loading would otherwise drop
   * those whose loss a repair has filled, although the transaction index may still be wrong.
   */
  keepUndecided(): void {
    if (this.#undecided.length === 0) return;
    this.#keepsUndecided = true;
    this.isDirty = true;
  }

  get keepsUndecided(): boolean {
    return this.#keepsUndecided;
  }

  /**
   * Returns the lost offsets of the stored undecided transactions, for loading to check again, and clears
   * them unless `keepsUndecided`.
   */
  takeUndecidedLosses(): number[] {
    const lostOffsets = this.#undecided.map(([, end]) => end);
    if (this.#keepsUndecided) return lostOffsets;
    this.#undecided = NO_GAPS;
    this.isDirty ||= lostOffsets.length > 0;
    return lostOffsets;
  }

  dropUndecided(isResolved: (lostOffset: number) => boolean): void {
    if (!this.#undecided.some(([, end]) => isResolved(end))) return;
    this.#undecided = this.#undecided.filter(([, end]) => !isResolved(end));
    this.isDirty ||= this.#keepsUndecided;
    this.#keepsUndecided &&= this.#undecided.length > 0;
  }

  /** The first offset from `offset` on whose transaction has an unknown outcome, or Infinity. */
  firstUndecidedOffset(offset: number): number {
    let first = Number.POSITIVE_INFINITY;
    for (const [start, end] of this.#undecided) if (offset <= end) first = Math.min(first, start);
    return Math.max(first, offset);
  }

  /** Drops the evidence below `offset`. Call once no crash can restore the segments there. */
  truncateFromStart(offset: number): void {
    this.#dropDigests(([, end]) => end <= offset);
    if (this.#tailGaps.length > 0) this.#tailGaps = this.#tailGaps.filter(([, end]) => end > offset);
  }

  /** Drops the evidence from `offset` on, because those offsets will be written again. */
  truncateFromEnd(offset: number): void {
    this.dropUndecided((lostOffset) => lostOffset >= offset);
    if (offset <= (this.#unverifiedOffset ?? -1)) this.unverifiedOffset = null;
    this.hasStaleDigests ||= this.#digests.some(([, end]) => end > offset);
    this.isDirty ||= this.hasStaleDigests;
    this.#dropDigests(([, end]) => end > offset);
    this.isDirty ||= offset < this.knownLossEnd;
    this.knownLossEnd = Math.min(this.knownLossEnd, offset);
    if (offset >= this.#sparseEndOffset) return;
    this.#sparseEndOffset = offset;
    this.#tailGaps = this.#tailGaps
      .filter(([start]) => start < offset)
      .map(([start, end]) => [start, Math.min(end, offset)]);
    this.isDirty = true;
  }
}

function withChecksum(json: string, compute: Compute): string {
  const bytes = Buffer.from(json);
  return `${json}\n${compute.crc32c(bytes, 0, bytes.length, 0)}\n`;
}
