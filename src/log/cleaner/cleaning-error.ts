/**
 * Thrown when a pass is abandoned: the cleaner was stopped, the topic is no longer compacted, or the log was
 * truncated, closed, moved, repaired or had segments deleted. It does not indicate corruption.
 */
export class CleaningAbortedError extends Error {
  override readonly name = 'CleaningAbortedError';
}

/**
 * Thrown when corruption prevents cleaning, such as a malformed batch, an invalid CRC or offset, or records
 * that cannot be decompressed.
 */
export class UncleanableLogError extends Error {
  override readonly name = 'UncleanableLogError';
}
