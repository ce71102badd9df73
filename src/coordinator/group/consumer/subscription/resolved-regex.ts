/** The immutable set of topics that a regex matched when it was resolved. */
export interface ResolvedRegex {
  /** Sorted, without duplicates. */
  readonly topics: readonly string[];
  /** Metadata log offset of the image that the regex was resolved against. */
  readonly version: number;
  /** Wall-clock time at which the resolution started. */
  readonly timestampMs: number;
}
