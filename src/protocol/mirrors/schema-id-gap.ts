/**
 * The record that a failover appends to the schemas topic. Copied records may have the IDs of schemas that
 * were not copied, so the registry skips `count` IDs in every context. Other registries ignore a NOOP.
 */
export const SCHEMA_ID_GAP = {
  /** Gaps add up, so compaction must keep each one. */
  keyAt: (offset: number): string => JSON.stringify({ keytype: 'NOOP', magic: 0, odradek: 'ID_GAP', offset }),
  value: JSON.stringify({ count: 100_000 }),
} as const;
