/** Settings and offset lookups for tiered topics, valid for both Odradek and Apache Kafka. */
import type { Admin } from '../../../src/client/admin/admin.ts';
import { eventually } from '../wait.ts';

/** The ListOffsets timestamps that describe the two tiers (KIP-405, KIP-1005, KIP-1023). */
const TIMESTAMPS = { end: -1, start: -2, localStart: -4, lastTiered: -5, pendingUpload: -6 } as const;

export type TierOffsets = Record<keyof typeof TIMESTAMPS, number>;

/** Topic configs that keep every record, but only the active segment on the broker's disk. */
export const TIERED_TOPIC_CONFIGS = {
  'remote.storage.enable': 'true',
  'segment.bytes': '1048576',
  'retention.ms': '-1',
  'local.retention.bytes': '1',
  'file.delete.delay.ms': '0',
} as const;

/** Broker settings with which segments are uploaded and deleted locally within a second, without a backup. */
export function fastTieringSettings(brokerCount: number): Record<string, string> {
  return {
    'rlmm.config.remote.log.metadata.topic.num.partitions': '3',
    'rlmm.config.remote.log.metadata.topic.replication.factor': String(brokerCount),
    'rlmm.config.remote.log.metadata.topic.min.isr': String(Math.ceil(brokerCount / 2)),
    'odradek.remote.backup.interval.ms': '0',
    'remote.log.manager.task.interval.ms': '250',
    'log.retention.check.interval.ms': '250',
    'log.initial.task.delay.ms': '0',
  };
}

/** Returns the offsets that the leader of a partition reports. */
export async function tierOffsets(admin: Admin, topic: string, partition: number): Promise<TierOffsets> {
  const results = await admin.listOffsets(
    Object.values(TIMESTAMPS).map((timestampMs) => ({ topic, partition, timestampMs })),
  );
  return Object.fromEntries(
    Object.keys(TIMESTAMPS).map((name, i) => [name, results[i]?.offset]),
  ) as TierOffsets;
}

/** Waits until the leader has the records below `endOffset` only in remote storage. */
export async function waitUntilRemoteOnly(
  admin: Admin,
  topic: string,
  partition: number,
  endOffset: number,
): Promise<void> {
  await eventually(
    `the local log of ${topic}-${partition} starts at ${endOffset} or later`,
    async () => (await tierOffsets(admin, topic, partition)).localStart >= endOffset,
    { timeoutMs: 30_000, intervalMs: 100 },
  );
}
