/**
 * Thrown when a pass is abandoned because the log was truncated, closed or moved, or is no longer compacted.
 * It does not indicate corruption.
 */
export class CleaningAborted extends Error {
  override readonly name = 'CleaningAbortedError';
}

/**
 * Thrown when corruption prevents cleaning: an incomplete batch, an invalid CRC, or records that cannot be
 * decompressed.
 */
export class UncleanableLog extends Error {
  override readonly name = 'UncleanableLogError';
}
