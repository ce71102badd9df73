/** Maximum number of partitions that one request may create. */
export const MAX_NEW_PARTITIONS = 10_000;
