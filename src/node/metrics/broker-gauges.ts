import type { MetadataCache } from '../../broker/cluster/metadata-cache.ts';
import type { Partitions } from '../../broker/replicas/partitions.ts';
import type { Replication } from '../../broker/replicas/replication.ts';
import type { TopicSettingsCache } from '../../broker/replicas/topic-settings.ts';
import { DISABLED_CLEANER_GAUGES } from '../../log/cleaner/log-cleaner.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { RequestServer } from '../../server/request-server.ts';
import type { RequestHandling } from '../startup/request-handling.ts';
import type { Gauges, QuorumGauges } from './metric.ts';
import { replicaGauges } from './replica-gauges.ts';

/**
 * Added to `transaction.max.timeout.ms` to get the time after which an idle open transaction is considered
 * late.
 */
const LATE_TRANSACTION_MARGIN_MS = 5 * 60_000;

/** The components that the gauges sample. A component is null until it has started. */
export interface GaugeSources {
  readonly nodeId: number;
  readonly wallMs: number;
  /** `transaction.max.timeout.ms`. */
  readonly maxTransactionTimeoutMs: number;
  readonly metadataCache: MetadataCache;
  readonly settings: TopicSettingsCache;
  readonly directories: readonly LogDirectory[];
  readonly logs: LogManager | null;
  readonly partitions: Partitions | null;
  readonly replication: Replication | null;
  readonly server: RequestServer | null;
  readonly apis: RequestHandling | null;
  readonly quorum: QuorumGauges | null;
}

/** Samples all gauges. Costs O(replicas). */
export function brokerGauges(sources: GaugeSources): Gauges {
  const { apis, directories, logs, partitions, quorum, replication, server, settings, metadataCache } =
    sources;
  const counts = partitions?.counts() ?? { partitions: 0, leaders: 0 };
  let logBytes = 0;
  for (const log of logs?.all() ?? []) logBytes += log.sizeBytes;
  return {
    ...counts,
    logBytes,
    connections: server?.connections.size ?? 0,
    retainedBytes: server?.connections.retainedBytes ?? 0,
    fetchSessions: apis?.sessions.size ?? 0,
    fetchSessionPartitions: apis?.sessions.partitionCount ?? 0,
    waitingFetches: apis?.delayedFetches.size ?? 0,
    coordinators: apis?.coordinators.groups.counts() ?? { groups: 0, offsets: 0, shards: 0 },
    transactions: apis?.coordinators.transactions.counts() ?? { ids: 0, open: 0, ending: 0 },
    cleaner: logs?.cleaner?.gauges ?? DISABLED_CLEANER_GAUGES,
    replicas: replicaGauges({
      brokerId: sources.nodeId,
      partitions: partitions?.all() ?? [],
      image: metadataCache.image,
      minInsyncReplicasOf: (topic) => settings.settingsFor(topic, metadataCache.image).minInsyncReplicas,
      fetcherLags: replication?.fetcherLags ?? new Map(),
      byteRates: replication?.byteRates ?? { leader: 0, follower: 0, directories: 0 },
      corruption: replication?.health.corrupt.counts() ?? { corrupt: 0, unrepairable: 0 },
      lateBeforeMs: sources.wallMs - sources.maxTransactionTimeoutMs - LATE_TRANSACTION_MARGIN_MS,
    }),
    offlineLogDirectories: directories.filter(({ offline }) => offline).length,
    metadataOffset: metadataCache.image.provenance.offset,
    quorum,
  };
}
