/**
 * Takes replicas that cannot write out of service, and brings them back. A replica steps aside by reporting
 * its directory as LOST (KIP-858): the controller removes it from the ISR and does not elect it.
 *
 *     log           metadata                             action
 *     offline       a directory, or in the ISR           report LOST; it stays lost until a restart
 *     write failed  in the ISR with an electable replica report LOST
 *     write failed  no other electable replica           keep leading; clients get KAFKA_STORAGE_ERROR
 *     online        LOST, not in the ISR                 follow the leader
 *     online        LOST, in the ISR                     report its directory after a backoff, given free space
 *     online        LOST, no leader                      report its directory: it may be needed for reads
 *
 * Apache Kafka's controller clears a partition's ELR at each report. Under it only a leader steps aside, so
 * that concurrent reports cannot empty the ISR, and a replica stays LOST while another one is eligible.
 */
import type { Logger } from '../../base/logger.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogDirectory } from '../../log/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { directoryReportClearsElr } from '../../metadata/clear-elr.ts';
import { LOST_DIRECTORY } from '../../metadata/directory-id.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { hasDirectoryAssignment } from '../../metadata/metadata-version.ts';
import { directoryOf, NO_LEADER, type PartitionRegistration } from '../../metadata/partition-registration.ts';
import { ELR_FEATURE } from '../../metadata/supported-features.ts';
import { isLost } from '../../replication/damaged-replica.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaPlace } from './directory-assignments.ts';

const CHECK_INTERVAL_MS = 1000;
/** Time without a failed write before a replica is electable again; doubles each time it steps aside. */
const FIRST_BACKOFF_MS = 2000;
const MAX_BACKOFF_MS = 30_000;
/** The backoff starts over after this long without a failed write. */
const BACKOFF_RESET_MS = 300_000;
/** A replica needs this much free space to be electable again, or this share of a small disk. */
const MIN_FREE_BYTES = 64 * 1024 * 1024;
const MIN_FREE_SHARE = 0.05;

/** Dependencies of `FailedReplicas`. */
export interface FailedReplicasOptions {
  readonly brokerId: number;
  readonly logs: LogManager;
  readonly image: () => MetadataImage;
  /** The active controller, -1 while it is unknown. */
  readonly controllerId: () => number;
  /** Reports a replica's directory to the controller. */
  readonly assign: (place: ReplicaPlace) => void;
  /** True for a corrupt replica, which returns only when it has been repaired. */
  readonly isCorrupt: (partition: Partition) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface FailureHistory {
  failedAtMs: number;
  backoffMs: number;
  /** The last report, so that each is sent once per partition epoch. */
  reported: { readonly directoryId: Uuid; readonly partitionEpoch: number } | null;
}

/** See the table at the top of the file. */
export class FailedReplicas {
  readonly #options: FailedReplicasOptions;
  /** Replicas that are LOST, or about to be, and can return without a restart. */
  readonly #steppedAside = new Set<Partition>();
  readonly #histories = new WeakMap<Partition, FailureHistory>();
  /** Whether a directory had free space; cleared at each periodic check. */
  readonly #hasSpace = new Map<LogDirectory, boolean>();
  #timer: TimerHandle | null = null;
  #closed = false;

  constructor(options: FailedReplicasOptions) {
    this.#options = options;
  }

  /** True if the replica's directory must not be reported by anything else. */
  has(partition: Partition): boolean {
    return this.#steppedAside.has(partition) || partition.log?.offline === true;
  }

  /** The replica's log went offline, or could not be created, loaded or written. */
  failed(partition: Partition, error: Error): void {
    const { log } = partition;
    if (log?.offline !== true) return this.#writeFailed(partition, error);
    return this.#options.clock.defer(() => {
      const registration = this.#registration(partition);
      if (registration === undefined || partition.log !== log) return;
      partition.markOffline();
      // Older metadata cannot describe a lost replica, so the directory fails, as it does in Apache Kafka.
      if (!this.#canReport && registration.replicas.length > 1) log.directory.fail(error);
      else this.#reportOffline(partition, log, registration);
    });
  }

  /**
   * Handles a change in a replica's metadata.
   * @returns false if the replica has not failed, so that the caller reports its directory
   */
  assigned(partition: Partition, registration: PartitionRegistration): boolean {
    const { log } = partition;
    if (log === null) return false;
    if (log.offline) {
      this.#reportOffline(partition, log, registration);
      return !log.directory.offline;
    }
    // Covers a replica that was already LOST at startup.
    if (this.#isLost(registration)) this.#track(partition);
    if (this.#steppedAside.has(partition)) this.#tryToReturn(partition, log, registration);
    return this.#steppedAside.has(partition);
  }

  /** Stops the periodic check. */
  close(): void {
    this.#closed = true;
    this.#steppedAside.clear();
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
  }

  #reportOffline(partition: Partition, log: PartitionLog, registration: PartitionRegistration): void {
    // Heartbeats report a failed directory with all its replicas.
    if (log.directory.offline) return;
    if (!this.#isLost(registration) || registration.isr.includes(this.#options.brokerId))
      this.#report(partition, registration, LOST_DIRECTORY);
  }

  #writeFailed(partition: Partition, error: Error): void {
    const registration = this.#registration(partition);
    if (registration === undefined || !this.#canReport) return;
    const { brokerId, clock, logger } = this.#options;
    const history = this.#history(partition);
    const nowMs = clock.monotonicMs();
    if (nowMs - history.failedAtMs > BACKOFF_RESET_MS) history.backoffMs = 0;
    history.failedAtMs = nowMs;
    const { isr, elr } = registration;
    // Without a log it cannot serve reads either, and no eligible replica can rejoin the ISR through it.
    const successors = partition.log === null ? [...isr, ...elr] : isr;
    const hasSuccessor = successors.some((id) => id !== brokerId && !isLost(directoryOf(registration, id)));
    if (!isr.includes(brokerId) || !hasSuccessor) return;
    if (registration.leader !== brokerId && !this.#isLost(registration) && this.#reportClearsElr) return;
    if (!this.#steppedAside.has(partition)) {
      history.backoffMs = Math.min(Math.max(2 * history.backoffMs, FIRST_BACKOFF_MS), MAX_BACKOFF_MS);
      const { topic, partition: index } = partition;
      logger.warn('Replica cannot write and is leaving the ISR; check the disk', {
        event: 'replica.failed',
        topic,
        partition: index,
        error,
      });
    }
    this.#track(partition);
    this.#report(partition, registration, LOST_DIRECTORY);
  }

  #tryToReturn(partition: Partition, log: PartitionLog, registration: PartitionRegistration): void {
    const { brokerId, clock, logger } = this.#options;
    if (registration.leader === NO_LEADER) {
      // Also when it is no longer LOST: Apache Kafka's controller elects it only on the second report.
      if (!this.#awaitsEligibleLeader(registration)) this.#report(partition, registration, log.directoryId);
      return;
    }
    const { failedAtMs, backoffMs } = this.#history(partition);
    if (clock.monotonicMs() < failedAtMs + backoffMs) return;
    if (directoryOf(registration, brokerId) === log.directoryId) {
      this.#steppedAside.delete(partition);
      logger.info('Replica is back in service', {
        event: 'replica.restored',
        topic: partition.topic,
        partition: partition.partition,
      });
    } else if (registration.isr.includes(brokerId) && this.#hasFreeSpace(log.directory))
      this.#report(partition, registration, log.directoryId);
  }

  /** True if a report would cost another replica its clean election. Unregistering its broker ends that. */
  #awaitsEligibleLeader(registration: PartitionRegistration): boolean {
    if (registration.isr.length > 0 || !this.#reportClearsElr) return false;
    const { brokerId, image } = this.#options;
    return registration.elr.some(
      (id) =>
        id !== brokerId && image().cluster.broker(id) !== undefined && !isLost(directoryOf(registration, id)),
    );
  }

  #track(partition: Partition): void {
    this.#steppedAside.add(partition);
    this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    if (this.#closed || this.#steppedAside.size === 0) return;
    const { clock } = this.#options;
    this.#timer ??= clock.schedule(clock.monotonicMs() + CHECK_INTERVAL_MS, () => {
      this.#timer = null;
      this.#check();
      this.#scheduleCheck();
    });
  }

  #check(): void {
    for (const partition of this.#steppedAside) {
      const { log } = partition;
      const registration = this.#registration(partition);
      if (registration === undefined || log?.offline === true) this.#steppedAside.delete(partition);
      else if (log !== null && !this.#options.isCorrupt(partition))
        this.#tryToReturn(partition, log, registration);
    }
    this.#hasSpace.clear();
  }

  #hasFreeSpace(directory: LogDirectory): boolean {
    let hasSpace = this.#hasSpace.get(directory);
    if (hasSpace !== undefined) return hasSpace;
    try {
      const { totalBytes, usableBytes } = this.#options.logs.roomIn(directory);
      hasSpace = usableBytes >= Math.min(MIN_FREE_BYTES, totalBytes * MIN_FREE_SHARE);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      hasSpace = false;
    }
    this.#hasSpace.set(directory, hasSpace);
    return hasSpace;
  }

  #report(partition: Partition, { partitionEpoch }: PartitionRegistration, directoryId: Uuid): void {
    const history = this.#history(partition);
    if (history.reported?.directoryId === directoryId && history.reported.partitionEpoch === partitionEpoch)
      return;
    history.reported = { directoryId, partitionEpoch };
    this.#options.assign({ topicId: partition.topicId, partition: partition.partition, directoryId });
  }

  #history(partition: Partition): FailureHistory {
    let history = this.#histories.get(partition);
    if (history === undefined) {
      history = { failedAtMs: Number.NEGATIVE_INFINITY, backoffMs: 0, reported: null };
      this.#histories.set(partition, history);
    }
    return history;
  }

  /** Undefined once the replica has been removed from this broker. */
  #registration({ stopped, topicId, partition }: Partition): PartitionRegistration | undefined {
    const registration = stopped ? undefined : this.#options.image().topics.partition(topicId, partition);
    return registration?.replicas.includes(this.#options.brokerId) === true ? registration : undefined;
  }

  #isLost(registration: PartitionRegistration): boolean {
    return isLost(directoryOf(registration, this.#options.brokerId));
  }

  get #reportClearsElr(): boolean {
    const { features, cluster } = this.#options.image();
    return features.level(ELR_FEATURE) > 0 && directoryReportClearsElr(cluster, this.#options.controllerId());
  }

  get #canReport(): boolean {
    return hasDirectoryAssignment(this.#options.image().features.metadataVersion);
  }
}
