/** This file has no imports, because the API's models and the console depend on it. */

export const MAX_DESTINATIONS = 100;
export const MAX_LISTED_PROBLEMS = 1000;
/** Other producers split a replay's offsets into ranges. Past this many, the ranges span their records. */
export const MAX_WRITTEN_RANGES = 10_000;
/** A position lists each run of failed or skipped records, and has to fit in a record and in a cursor. */
export const MAX_FAILED_RANGES = 1000;
export const MAX_SKIPPED_RANGES = 10_000;
