/**
 * A corrupt base offset that moves its batch within a legal gap contradicts neither of its neighbors. It does
 * change the gap before the batch, so a digest of each sealed segment's inner gaps reveals it.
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

/** The first three fields identify a version of a segment, so a stale entry applies to nothing. */
export type GapDigest = readonly [baseOffset: number, endOffset: number, sizeBytes: number, digest: number];

/** @param endOffset the base offset of the next segment */
export function gapDigestOf(
  { baseOffset, sizeBytes }: { readonly baseOffset: number; readonly sizeBytes: number },
  endOffset: number,
  digest: number,
): GapDigest {
  return [baseOffset, endOffset, sizeBytes, digest];
}

/** During a swap, `known` has entries for both versions of a segment, and either may match. */
export function compareDigest(
  known: readonly GapDigest[],
  [baseOffset, endOffset, sizeBytes, digest]: GapDigest,
): 'match' | 'mismatch' | 'unknown' {
  const entries = known.filter(
    ([base, end, size]) => base === baseOffset && end === endOffset && size === sizeBytes,
  );
  if (entries.length === 0) return 'unknown';
  return entries.some(([, , , expected]) => expected === digest) ? 'match' : 'mismatch';
}
