import type { MirroringStatus } from '../../mirroring/mirroring-status.ts';
import type { MirrorProgress, MirrorSyncStatus } from '../../protocol/mirrors/mirror-status.ts';

const PROGRESS: Omit<MirrorProgress, 'partition'> = {
  mirror: 'prod',
  topic: 'a',
  state: 'mirroring',
  logStartOffset: 0,
  highWatermark: 10,
  hasCurrentHighWatermark: true,
  sourceEndOffset: 15,
  lagRecords: 5,
  syncedMs: 0,
  lagMs: 1_000,
  openTransactions: [],
  problem: null,
};
const SYNC: MirrorSyncStatus = {
  mirror: 'prod',
  topicsSyncedMs: null,
  groupsSyncedMs: null,
  groupCount: 0,
  backupMs: null,
  newestRecords: [],
  problems: [],
};

/** Numbers the partitions consecutively. */
export function mirroringStatus(
  partitions: readonly Partial<MirrorProgress>[],
  sync: Partial<MirrorSyncStatus> = {},
): MirroringStatus {
  return {
    progress: () => partitions.map((each, partition) => ({ ...PROGRESS, partition, ...each })).values(),
    syncs: () => [{ ...SYNC, ...sync }].values(),
    copiedBytes: new Map(),
  };
}
