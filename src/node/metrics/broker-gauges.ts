import type { MetadataCache } from '../../broker/cluster/metadata-cache.ts';
import type { Partitions } from '../../broker/replicas/partitions.ts';
import type { Replication } from '../../broker/replicas/replication.ts';
import { MIRROR_CONFIG } from '../../config/topic-config.ts';
import type { Network } from '../../io/network.ts';
import { DISABLED_CLEANER_GAUGES } from '../../log/cleaner/log-cleaner.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { RequestServer } from '../../server/request-server.ts';
import type { RequestHandling } from '../startup/request-handling.ts';
import type { Gauges, QuorumGauges } from './metric.ts';
import { NO_REPLICAS, type ReplicaCounter } from './replica-counts.ts';

/**
 * Added to `transaction.max.timeout.ms` to get the time after which an idle open transaction is considered
 * late.
 */
const LATE_TRANSACTION_MARGIN_MS = 5 * 60_000;

/** The components that the gauges sample. A component is null until it has started. */
export interface GaugeSources {
  readonly nodeId: number;
  readonly wallMs: number;
  readonly network: Network;
  /** `transaction.max.timeout.ms`. */
  readonly maxTransactionTimeoutMs: number;
  readonly metadataCache: MetadataCache;
  readonly replicaCounter: ReplicaCounter;
  readonly directories: readonly LogDirectory[];
  readonly logs: LogManager | null;
  readonly partitions: Partitions | null;
  readonly replication: Replication | null;
  readonly server: RequestServer | null;
  readonly apis: RequestHandling | null;
  readonly quorum: QuorumGauges | null;
}

/** Samples all gauges. Visits no idle replica. */
export function brokerGauges(sources: GaugeSources): Gauges {
  const { apis, directories, logs, quorum, replication, server, metadataCache } = sources;
  const summary = logs?.summary();
  const offlineLogDirectories = directories.filter(({ offline }) => offline).length;
  const failureCount = offlineLogDirectories + (summary?.failureCount ?? 0);
  const { partitions, leaders, ...replicaCounts } =
    sources.partitions === null
      ? NO_REPLICAS
      : sources.replicaCounter.count(sources.partitions, metadataCache.image, failureCount);
  const corruption = replication?.health.corrupt.counts();
  return {
    partitions,
    leaders,
    logBytes: summary?.sizeBytes ?? 0,
    connections: server?.connections.size ?? 0,
    retainedBytes: server?.connections.retainedBytes ?? 0,
    networkThreadBytes: new Map(
      (['received', 'sent'] as const).map((direction) => [
        direction,
        sources.network.threadBytes?.(direction) ?? 0,
      ]),
    ),
    fetchSessions: apis?.sessions.size ?? 0,
    fetchSessionPartitions: apis?.sessions.partitionCount ?? 0,
    waitingFetches: apis?.delayedFetches.size ?? 0,
    coordinators: apis?.coordinators.groups.counts() ?? { groups: 0, offsets: 0, shards: 0 },
    transactions: apis?.coordinators.transactions.counts() ?? { ids: 0, open: 0, ending: 0 },
    scrub: logs?.scrubber?.stats,
    quarantinedLogTasks: logs?.quarantinedTasks().length ?? 0,
    cleaner: logs?.cleaner?.gauges ?? DISABLED_CLEANER_GAUGES,
    replicas: {
      ...replicaCounts,
      lateTransactions: countLateTransactions(sources, summary?.logsWithOpenTransactions ?? []),
      corruptReplicas: corruption?.corrupt ?? 0,
      unrepairableReplicas: corruption?.unrepairable ?? 0,
      fetcherLags: replication?.fetcherLags ?? new Map(),
      byteRates: replication?.byteRates ?? { leader: 0, follower: 0, directories: 0 },
    },
    offlineLogDirectories,
    metadataOffset: metadataCache.image.provenance.offset,
    quorum,
  };
}

/**
 * Counts the logs that this broker leads and whose earliest open transaction has had no write for too long.
 * A mirror topic's transactions have the source's timestamps, and only the source can end them.
 */
function countLateTransactions(sources: GaugeSources, logs: Iterable<PartitionLog>): number {
  const { topics, configs } = sources.metadataCache.image;
  const lateBeforeMs = sources.wallMs - sources.maxTransactionTimeoutMs - LATE_TRANSACTION_MARGIN_MS;
  let count = 0;
  for (const { topic, topicId, partition, earliestTransactionMs } of logs)
    if (
      earliestTransactionMs < lateBeforeMs &&
      topics.partition(topicId, partition)?.leader === sources.nodeId &&
      !configs.of(ConfigResourceType.TOPIC, topic).has(MIRROR_CONFIG)
    )
      count++;
  return count;
}
