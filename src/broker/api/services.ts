import type { Logger } from '../../base/logger.ts';
import type { TimerWheel } from '../../base/timer-wheel.ts';
import type { MemoryBudget } from '../../base/memory-budget.ts';
import type { Clock } from '../../io/clock.ts';
import type { Network } from '../../io/network.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { Counters } from '../../server/counters.ts';
import type { FetchSessionCache } from './records/fetch-session.ts';
import type { ReadReplicaSelector } from './records/read-replica-selector.ts';
import type { ReplicationQuota } from '../../replication/replication-quota.ts';
import type { Quotas } from '../../security/quotas.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { TieringStatus } from '../../tiering/tiering-status.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { Mirrors } from '../mirroring/mirrors.ts';
import type { Partitions } from '../replicas/partitions.ts';
import type { WakeQueue } from '../replicas/wake-queue.ts';
import type { TrafficAccounting } from '../../server/traffic/traffic-accounting.ts';

/** Config values used by the handlers. */
export interface HandlerLimits {
  /** `fetch.max.bytes`. */
  readonly fetchMaxBytes: number;
  /** `auto.create.topics.enable`. */
  readonly autoCreateTopics: boolean;
  /** `delete.topic.enable`. */
  readonly deleteTopics: boolean;
  /** `max.request.partition.size.limit`. */
  readonly maxPartitionsPerResponse: number;
}

/** Dependencies shared by the request handlers. */
export interface Services {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly limits: HandlerLimits;
  readonly clock: Clock;
  readonly network: Pick<Network, 'resolveHost'>;
  readonly securityPorts: SecurityPorts;
  readonly timerWheel: TimerWheel;
  readonly wakeQueue: WakeQueue;
  readonly metadataCache: MetadataCache;
  /** Absent if tiered storage is disabled. */
  readonly tiering?: TieringStatus | undefined;
  readonly mirrors: Mirrors;
  readonly partitions: Partitions;
  readonly fetchSessions: FetchSessionCache;
  /** Null if fetching from followers is disabled. */
  readonly replicaSelector: ReadReplicaSelector | null;
  readonly channel: ControllerChannel;
  readonly authorizer: Authorizer;
  readonly quotas: Quotas;
  /** Quota for follower fetches of throttled replicas. */
  readonly replicationQuota: ReplicationQuota;
  /** Returns this broker's current health problems. */
  readonly findings: () => readonly Finding[];
  readonly memory: MemoryBudget;
  readonly counters: Counters;
  /** Absent if accounting is disabled. */
  readonly traffic?: TrafficAccounting | undefined;
  readonly logger: Logger;
}
