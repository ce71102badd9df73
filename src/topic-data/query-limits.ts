/** Limits on a query. The console imports this file, so it has no dependencies. */

/** Maximum number of partitions that one request reads. */
export const MAX_READ_PARTITIONS = 10_000;
export const MAX_PATTERN_LENGTH = 1000;
export const MAX_EXPRESSION_LENGTH = 4000;
export const MAX_FIELDS = 50;
export const MAX_KEY_LENGTH = 16 * 1024;
