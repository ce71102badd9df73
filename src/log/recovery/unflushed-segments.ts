import type { DirectoryEntry } from '../../io/disk.ts';
import { LOG_SUFFIX, offsetOfFileName } from '../directory/file-names.ts';

/**
 * Returns the index of the first segment that may not be durable. This includes a segment that ends exactly
 * at the recovery point, since it may have been sealed after the flush and have unflushed indexes.
 * @param baseOffsets the segments' base offsets, ascending
 */
export function firstUnflushedSegment(baseOffsets: readonly number[], recoveryPoint: number): number {
  const after = baseOffsets.findIndex((base) => base >= recoveryPoint);
  return Math.max((after < 0 ? baseOffsets.length : after) - 1, 0);
}

/** Returns the total size of the segments that recovery from `recoveryPoint` must scan. */
export function bytesToRecover(entries: readonly DirectoryEntry[], recoveryPoint: number): number {
  const segments: { readonly base: number; readonly sizeBytes: number }[] = [];
  for (const { name, sizeBytes } of entries) {
    const base = offsetOfFileName(name, LOG_SUFFIX);
    if (base !== null) segments.push({ base, sizeBytes });
  }
  segments.sort((a, b) => a.base - b.base);
  const baseOffsets = segments.map(({ base }) => base);
  return segments
    .slice(firstUnflushedSegment(baseOffsets, recoveryPoint))
    .reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0);
}
