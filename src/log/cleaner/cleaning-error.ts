/**
 * Thrown when a pass is abandoned because the log was truncated, closed or moved, or is no longer compacted.
 * It does not indicate corruption.
 */
export class CleaningAbortedError extends Error {
  override readonly name = 'CleaningAbortedError';
}

/**
 * Thrown when corruption prevents cleaning: an incomplete batch, an invalid CRC, or records that cannot be
 * decompressed.
 */
export class UncleanableLogError extends Error {
  override readonly name = 'UncleanableLogError';
}
