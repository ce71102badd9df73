/**
 * Chooses the leader of a partition that has no replica known to be complete, by comparing the logs that the
 * brokers report (ADR 49, after KIP-966). Reports are held in memory; brokers resend them after a failover.
 */
import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import { isOnlineDirectory } from '../../metadata/cluster/directory-id.ts';
import { hasMarker, LOG_REPORTS_MARKER } from '../../metadata/features/supported-features.ts';
import { NO_LEADER, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { ControllerState } from '../controller-state.ts';
import {
  confirmClaims,
  findChallenger,
  highestEpoch,
  isEquallyComplete,
  mostComplete,
  type ReplicaLog,
} from './log-ranking.ts';
import type { TopicIdPartition } from './replica-index.ts';

/**
 * A broker that went silent this long before the leader did has no records that the leader can lose in a
 * power failure. Linux writes dirty pages back after about 30 seconds.
 */
const SAME_OUTAGE_MS = 60_000;

/** An election whose winner depends on whether the epoch of an unconfirmed batch is real or corrupt. */
export interface AmbiguousElection {
  readonly partition: string;
  readonly leaderEpoch: number;
  /** The replica whose batch at `offset` claims the epoch. */
  readonly broker: number;
  readonly offset: number;
  readonly claimedEpoch: number;
  /** The replica that an unclean election chooses. */
  readonly rival: number;
  readonly rivalEpoch: number;
  readonly rivalEndOffset: number;
}

export type AmbiguityListener = (election: AmbiguousElection) => void;

interface PartitionReports extends TopicIdPartition {
  logs: readonly ReplicaLog[];
  /** Whether the listener has been told that these logs are ambiguous. */
  hasWarned?: boolean;
}

export interface RecoveryCandidates extends TopicIdPartition {
  readonly partition: PartitionRegistration;
  /** Whether the broker is unfenced and not shutting down. */
  readonly isActive: (brokerId: number) => boolean;
  readonly isAcceptableLeader: (brokerId: number) => boolean;
}

export interface RecoveredLeader {
  readonly brokerId: number;
  /** Replaces the directory in the metadata, which may be LOST. */
  readonly directoryId?: Uuid;
}

export class UncleanRecovery {
  readonly #state: ControllerState;
  readonly #onAmbiguous: AmbiguityListener | undefined;
  /** At most one log per replica, by partition key. */
  readonly #reports = new Map<string, PartitionReports>();
  /** Unlike a session, an entry outlives the fencing of its broker. */
  readonly #lastHeartbeatMs = new Map<number, number>();
  #activatedMs = 0;

  constructor(state: ControllerState, onAmbiguous?: AmbiguityListener) {
    this.#state = state;
    this.#onAmbiguous = onAmbiguous;
  }

  get hasReports(): boolean {
    return this.#reports.size > 0;
  }

  /** Called on controller activation. */
  reset(nowMs: number): void {
    this.#reports.clear();
    this.#lastHeartbeatMs.clear();
    this.#activatedMs = nowMs;
  }

  onHeartbeat(brokerId: number, nowMs: number): void {
    this.#lastHeartbeatMs.set(brokerId, nowMs);
  }

  addReport({ topicId, partitionId }: TopicIdPartition, log: ReplicaLog): void {
    const key = partitionKey(topicId, partitionId);
    const others = this.#reports.get(key)?.logs.filter(({ brokerId }) => brokerId !== log.brokerId) ?? [];
    this.#reports.set(key, { topicId, partitionId, logs: others.concat(log) });
  }

  /** Called when a replica may have lost records since it reported. */
  removeReport({ topicId, partitionId }: TopicIdPartition, brokerId: number): void {
    const entry = this.#reports.get(partitionKey(topicId, partitionId));
    if (entry !== undefined) entry.logs = entry.logs.filter((log) => log.brokerId !== brokerId);
  }

  removeReports({ topicId, partitionId }: TopicIdPartition): void {
    this.#reports.delete(partitionKey(topicId, partitionId));
  }

  reportedPartitions(): IterableIterator<TopicIdPartition> {
    return this.#reports.values();
  }

  /** False for a single replica, and if one is on Apache Kafka or an earlier release. */
  canCompare({ replicas }: PartitionRegistration): boolean {
    return replicas.length > 1 && replicas.every((id) => !this.#isRegistered(id) || this.#reportsLogs(id));
  }

  /**
   * Returns the replicas to wait for, starting with the leader that the partition is about to lose. The ISR
   * and ELR are not enough: brokers that fail together leave them one by one, in arbitrary order.
   */
  lastKnownEligible({ leader, replicas, isr, elr }: PartitionRegistration): number[] {
    const lastSeenMs = (id: number): number => this.#lastHeartbeatMs.get(id) ?? this.#activatedMs;
    const mayBeComplete = (id: number): boolean =>
      isr.includes(id) || elr.includes(id) || lastSeenMs(leader) - lastSeenMs(id) < SAME_OUTAGE_MS;
    return [leader, ...replicas.filter((id) => id !== leader && mayBeComplete(id))];
  }

  /** Returns the most complete replica, or null if it is unavailable or another may be more complete. */
  chooseMostComplete(candidates: RecoveryCandidates): RecoveredLeader | null {
    const logs = this.#onlineLogs(candidates);
    const best = mostComplete(logs);
    if (best === null || this.pendingReports(candidates).length > 0) return null;
    const { replicas, lastKnownElr } = candidates.partition;
    // Even a replica that has long been out of sync may have what an incomplete log lacks.
    const awaitsAll = best.isIncomplete || lastKnownElr.length === 0;
    const isMissing = (id: number): boolean =>
      (awaitsAll || lastKnownElr.includes(id)) &&
      this.#isRegistered(id) &&
      !logs.some(({ brokerId }) => brokerId === id);
    if (replicas.some(isMissing)) return null;
    const challenger = findChallenger(logs, best);
    if (challenger !== undefined) {
      this.#warnOnce(candidates, challenger, best);
      return null;
    }
    return logs.find((log) => candidates.isActive(log.brokerId) && isEquallyComplete(log, best)) ?? null;
  }

  /** Returns the most complete replica on an active broker, or null until those brokers have reported. */
  chooseAvailable(candidates: RecoveryCandidates): RecoveredLeader | null {
    const { partition, isActive, isAcceptableLeader } = candidates;
    const active = partition.replicas.filter(isActive);
    const [first] = active;
    if (first !== undefined && active.length === 1 && isAcceptableLeader(first)) return { brokerId: first };
    if (this.pendingReports(candidates).length > 0) return null;
    const best = mostComplete(this.#onlineLogs(candidates).filter(({ brokerId }) => isActive(brokerId)));
    const unknown = active.find((id) => !this.#reportsLogs(id) && isAcceptableLeader(id));
    if (unknown === undefined) return best;
    // Between a plausible log and one that cannot be compared, the assignment order decides, as in Kafka.
    const isPlausible = best !== null && !best.isIncomplete && best.logEndOffset > 0;
    return isPlausible && active.indexOf(best.brokerId) < active.indexOf(unknown)
      ? best
      : { brokerId: unknown };
  }

  /** Returns the active brokers that have yet to report their log. */
  pendingReports(candidates: Omit<RecoveryCandidates, 'isAcceptableLeader'>): number[] {
    const { partition, isActive } = candidates;
    if (partition.replicas.length === 1) return [];
    const logs = this.#currentLogs(candidates, partition);
    return partition.replicas.filter(
      (id) => isActive(id) && this.#reportsLogs(id) && !logs.some(({ brokerId }) => brokerId === id),
    );
  }

  #warnOnce({ topicId, partitionId }: TopicIdPartition, challenger: ReplicaLog, rival: ReplicaLog): void {
    const reports = this.#reports.get(partitionKey(topicId, partitionId));
    if (reports === undefined || reports.hasWarned === true) return;
    reports.hasWarned = true;
    this.#onAmbiguous?.({
      partition: `${this.#state.image.topics.byId(topicId)?.name}-${partitionId}`,
      leaderEpoch: challenger.leaderEpoch,
      broker: challenger.brokerId,
      offset: challenger.logEndOffset - 1,
      claimedEpoch: highestEpoch(challenger),
      rival: rival.brokerId,
      rivalEpoch: rival.lastEpoch,
      rivalEndOffset: rival.logEndOffset,
    });
  }

  /** In assignment order. A report expires when its broker restarts or the leader epoch changes. */
  #currentLogs({ topicId, partitionId }: TopicIdPartition, partition: PartitionRegistration): ReplicaLog[] {
    const logs = this.#reports.get(partitionKey(topicId, partitionId))?.logs;
    if (logs === undefined || partition.leader !== NO_LEADER) return [];
    const { cluster } = this.#state.image;
    const { replicas } = partition;
    return logs
      .filter(
        ({ brokerId, brokerEpoch, leaderEpoch }) =>
          replicas.includes(brokerId) &&
          leaderEpoch === partition.leaderEpoch &&
          brokerEpoch === cluster.broker(brokerId)?.epoch,
      )
      .sort((a, b) => replicas.indexOf(a.brokerId) - replicas.indexOf(b.brokerId));
  }

  #onlineLogs(candidates: RecoveryCandidates): ReplicaLog[] {
    const { cluster } = this.#state.image;
    return confirmClaims(this.#currentLogs(candidates, candidates.partition)).filter(
      ({ brokerId, directoryId, logEndOffset }) =>
        logEndOffset >= 0 && isOnlineDirectory(directoryId, cluster.broker(brokerId)?.logDirs ?? []),
    );
  }

  #isRegistered(brokerId: number): boolean {
    return this.#state.image.cluster.broker(brokerId) !== undefined;
  }

  #reportsLogs(brokerId: number): boolean {
    return hasMarker(this.#state.image.cluster.broker(brokerId), LOG_REPORTS_MARKER);
  }
}
