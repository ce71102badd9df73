import type { ScrubStats } from '../../log/scrub/log-scrubber.ts';
import type { CleanerGauges } from '../../log/cleaner/log-cleaner.ts';
import type { TransactionCounts } from '../../broker/coordinators/transaction-coordinator.ts';
import type { ConnectionTraffic } from '../../client/connection/connection.ts';
import type { Counters } from '../../server/counters.ts';
import type { ReplicaGauges } from './replica-gauges.ts';
import type { BalancerStatus } from '../../placement/balancer-status.ts';

/** This node's view of the quorum and the cluster. */
export interface QuorumGauges {
  readonly isActiveController: boolean;
  readonly activeBrokers: number;
  readonly fencedBrokers: number;
  readonly topics: number;
  readonly partitions: number;
  readonly offlinePartitions: number;
  readonly uncleanRecoveryPartitions: number;
  readonly preferredReplicaImbalance: number;
  readonly leaderElections: number;
  readonly uncleanLeaderElections: number;
  readonly metadataErrors: number;
  readonly timedOutHeartbeats: number;
  /** Null unless this node is the active controller. */
  readonly balancer: BalancerStatus | null;
  readonly lastRecordLagMs: number;
  /** For example `leader`, `follower` or `observer`. */
  readonly role: string;
  readonly leaderId: number;
  /** Whether this node is the leader, or has fetched from it within the fetch timeout. */
  readonly hasLeaderContact: boolean;
  readonly votedId: number;
  readonly epoch: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
  readonly commitLatencyAverageMs: number;
  readonly commitLatencyMaxMs: number;
  readonly appendedRecords: number;
  readonly fetchedRecords: number;
  /** The Raft requests that this node sends. */
  readonly traffic: Readonly<ConnectionTraffic>;
}

/** Values that are sampled on each scrape. */
export interface Gauges {
  readonly connections: number;
  readonly retainedBytes: number;
  /** By direction. */
  readonly networkThreadBytes: ReadonlyMap<string, number>;
  readonly fetchSessions: number;
  readonly fetchSessionPartitions: number;
  readonly waitingFetches: number;
  readonly partitions: number;
  readonly leaders: number;
  readonly logBytes: number;
  readonly offlineLogDirectories: number;
  readonly metadataOffset: number;
  readonly scrub: ScrubStats | undefined;
  readonly quarantinedLogTasks: number;
  readonly cleaner: CleanerGauges;
  readonly replicas: ReplicaGauges;
  /** Null until the node has joined the quorum. */
  readonly quorum: QuorumGauges | null;
  readonly transactions: TransactionCounts;
  readonly coordinators: { readonly groups: number; readonly offsets: number; readonly shards: number };
}

type MetricKind = 'counter' | 'gauge';

/** A number for an unlabeled metric, or one number per value of `Metric.label`. */
export type MetricValue = number | ReadonlyMap<string, number>;

/** A node-level metric. Its name is exported with the prefix `odradek_`. */
export interface Metric {
  readonly kind: MetricKind;
  readonly name: string;
  readonly help: string;
  readonly label?: string;
  readonly value: (counters: Counters, gauges: Gauges) => MetricValue;
}
