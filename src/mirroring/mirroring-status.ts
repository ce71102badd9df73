import type { MirrorProgress, MirrorSyncStatus } from '../protocol/mirrors/mirror-status.ts';

/** One broker's part of all mirrors, for requests, metrics and health checks. */
export interface MirroringStatus {
  /** The read-only partitions that this broker leads. The caller may pause between items. */
  progress(): IterableIterator<MirrorProgress>;
  /** The mirrors that this broker synchronizes. */
  syncs(): IterableIterator<MirrorSyncStatus>;
  /** By mirror name. */
  readonly copiedBytes: ReadonlyMap<string, number>;
}
