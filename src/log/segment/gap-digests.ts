/**
 * A corrupt base offset that moves its batch within a legal gap contradicts neither of its neighbors. It does
 * change the gap before the batch, so a digest of each segment's inner gaps reveals it.
 */

/** The digest of a segment without inner gaps. */
export const EMPTY_GAP_DIGEST = 0;

const FNV_PRIME = 0x01000193;

/** Adds the gap `[start, end)`, if there is one, before a magic 2 batch. */
export function addGap(digest: number, start: number, end: number): number {
  return start >= end ? digest : mix(mix(digest + 1, start), end);
}

/** The low 32 bits of an offset are unique within a segment. */
function mix(digest: number, offset: number): number {
  const product = Math.imul(digest ^ offset, FNV_PRIME);
  return product ^ (product >>> 15);
}

/** The state of a digest before the batch at `position`, which lets a fetch check part of a segment. */
export type DigestMark = readonly [position: number, previousEndOffset: number, digest: number];

/** Every batch that follows a gap starts less than this far after a mark or the start of its segment. */
export const MARK_SPAN_BYTES = 1 << 20;

export interface DigestState {
  /** Null if the digest is unknown. */
  gapDigest: number | null;
  digestMarks: DigestMark[] | null;
}

export function hasDigestedGaps(state: DigestState): state is DigestState & { gapDigest: number } {
  return state.gapDigest !== null && state.gapDigest !== EMPTY_GAP_DIGEST;
}

/** Like `addGap`, for a digest that will be stored. The batch after the gap is at `position`. */
export function recordGap(state: DigestState, position: number, start: number, end: number): void {
  if (state.gapDigest === null || start >= end) return;
  if (position >= (state.digestMarks?.at(-1)?.[0] ?? 0) + MARK_SPAN_BYTES)
    (state.digestMarks ??= []).push([position, start, state.gapDigest]);
  state.gapDigest = addGap(state.gapDigest, start, end);
}

/** The first three fields identify a version of a segment, so a stale entry applies to nothing. */
export type GapDigest = readonly [
  baseOffset: number,
  endOffset: number,
  sizeBytes: number,
  digest: number,
  marks: readonly DigestMark[] | null,
];

export interface SegmentExtent {
  readonly baseOffset: number;
  readonly sizeBytes: number;
}

/** @param endOffset the base offset of the next segment */
export function gapDigestOf(
  { baseOffset, sizeBytes }: SegmentExtent,
  endOffset: number,
  digest: number,
  marks: readonly DigestMark[] | null = null,
): GapDigest {
  return [baseOffset, endOffset, sizeBytes, digest, marks];
}

/** During a swap, `known` has entries for both versions of a segment, and either may match. */
export function digestsOfSegment(
  known: readonly GapDigest[],
  { baseOffset, sizeBytes }: SegmentExtent,
  endOffset: number,
): GapDigest[] {
  return known.filter(([base, end, size]) => base === baseOffset && end === endOffset && size === sizeBytes);
}

export function compareDigest(
  known: readonly GapDigest[],
  actual: GapDigest,
): 'match' | 'mismatch' | 'unknown' {
  const [baseOffset, endOffset, sizeBytes, digest] = actual;
  const entries = digestsOfSegment(known, { baseOffset, sizeBytes }, endOffset);
  if (entries.length === 0) return 'unknown';
  return entries.some(([, , , expected]) => expected === digest) ? 'match' : 'mismatch';
}
