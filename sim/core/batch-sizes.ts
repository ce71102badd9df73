import type { Random } from '../../src/base/random.ts';
import { CHUNK_BYTES } from '../../src/log/log-resources.ts';
import { LOOKUP_READ_BYTES } from '../../src/log/read/offset-lookup.ts';

/**
 * Batch sizes in bytes at which the broker switches code paths, in ascending order: the index interval, a
 * single lookup read, the inline work limit, the recovery scan buffer, the chunk size for searches, copies
 * and replays, the network and cleaner buffers, and the default maximum batch size.
 */
export const BATCH_SIZE_THRESHOLDS: readonly number[] = [
  4_096,
  LOOKUP_READ_BYTES,
  65_536,
  131_072,
  CHUNK_BYTES,
  1_000_000,
  1_048_588,
];

/** Upper bound on the size of a single-record batch, excluding the value. */
const OVERHEAD_BYTES = 128;
/** A prime length, so that a misplaced chunk does not match the expected bytes. */
const PATTERN_BYTES = 1_021;

/**
 * Picks a value size that puts the batch just below, at or just above one of the thresholds, without
 * exceeding `maxBatchBytes`. The batch overhead is added to the value, so a value slightly below a threshold
 * can cross it.
 */
export function drawLargeValueBytes(random: Random, maxBatchBytes: number): number {
  const thresholds = BATCH_SIZE_THRESHOLDS.filter((threshold) => threshold <= maxBatchBytes);
  const threshold = thresholds.length === 0 ? maxBatchBytes : random.pick(thresholds);
  const maxValueBytes = Math.min(threshold, maxBatchBytes - OVERHEAD_BYTES);
  return Math.max(0, maxValueBytes - random.below(OVERHEAD_BYTES));
}

/** Returns a distinct value that is cheap to generate because it repeats a short random pattern. */
export function largeValue(random: Random, lengthBytes: number): Buffer {
  return Buffer.alloc(lengthBytes, random.bytes(Math.min(PATTERN_BYTES, Math.max(lengthBytes, 1))));
}
