/**
 * Takes unwritable replicas out of service and restores them later. A replica withdraws by reporting its
 * directory as LOST (KIP-858), so that the controller removes it from the ISR and does not elect it.
 *
 *     log           metadata                          action
 *     offline       not LOST, or in the ISR           report LOST; the replica stays LOST until a restart
 *     write failed  in the ISR, has a successor       report LOST
 *     write failed  no other electable replica        keep leading; clients get KAFKA_STORAGE_ERROR
 *     online        LOST, not in the ISR              follow the leader
 *     online        LOST, in the ISR                  report the directory after a backoff if it has space
 *     online        LOST, no leader                   report the directory; the replica may serve reads
 *
 * Apache Kafka's controller clears a partition's ELR on every report. With that controller, only leaders
 * withdraw, so that concurrent reports cannot empty the ISR, and a replica stays LOST while another replica
 * is eligible for election.
 */
import { nextBackoffMs } from '../../../base/backoff.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../../io/clock.ts';
import { DiskError } from '../../../io/disk.ts';
import type { LogDirectory } from '../../../log/directory/log-directory.ts';
import type { LogManager } from '../../../log/log-manager.ts';
import type { PartitionLog } from '../../../log/partition-log.ts';
import { directoryReportClearsElr } from '../../../metadata/topics/clear-elr.ts';
import { LOST_DIRECTORY } from '../../../metadata/cluster/directory-id.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { hasDirectoryAssignment } from '../../../metadata/features/metadata-version.ts';
import {
  directoryOf,
  NO_LEADER,
  type PartitionRegistration,
} from '../../../metadata/topics/partition-registration.ts';
import { ELR_FEATURE } from '../../../metadata/features/supported-features.ts';
import { isLost } from '../../../replication/corrupt-replica.ts';
import type { Partition } from '../../../replication/partition.ts';
import type { DirectoryAssignment } from '../directory-assignments.ts';

const CHECK_INTERVAL_MS = 1000;
/** Time without a failed write before a replica is electable again. Doubles with each withdrawal. */
const INITIAL_BACKOFF_MS = 2000;
const MAX_BACKOFF_MS = 30_000;
/** The backoff is reset after this long without a failed write. */
const BACKOFF_RESET_MS = 300_000;
/**
 * Free space that a replica needs to be electable again: the smaller of this and `MIN_FREE_FRACTION` of the
 * disk, in addition to the headroom.
 */
const MIN_FREE_BYTES = 64 * 1024 * 1024;
const MIN_FREE_FRACTION = 0.05;

export interface FailedReplicasOptions {
  readonly brokerId: number;
  readonly logs: LogManager;
  readonly image: () => MetadataImage;
  /** Returns the id of the active controller, or -1 if it is unknown. */
  readonly controllerId: () => number;
  /** Reports a replica's directory to the controller. */
  readonly assign: (assignment: DirectoryAssignment) => void;
  /** Whether a replica is corrupt. A corrupt replica returns to service only after it is repaired. */
  readonly isCorrupt: (partition: Partition) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface FailureHistory {
  failedAtMs: number;
  backoffMs: number;
  /** The last report sent, so that it is not repeated within a partition epoch. */
  reported: { readonly directoryId: Uuid; readonly partitionEpoch: number } | null;
}

/** Tracks offline and unwritable replicas according to the table above. */
export class FailedReplicas {
  readonly #options: FailedReplicasOptions;
  /** Replicas that are LOST or about to be reported as LOST, and that can return without a restart. */
  readonly #withdrawn = new Set<Partition>();
  readonly #histories = new WeakMap<Partition, FailureHistory>();
  /** Caches the free space check per directory until the next periodic check. */
  readonly #hasSpace = new Map<LogDirectory, boolean>();
  #timer: TimerHandle | null = null;
  #closed = false;

  constructor(options: FailedReplicasOptions) {
    this.#options = options;
  }

  /** Whether the replica has failed, in which case only this class may report its directory. */
  has(partition: Partition): boolean {
    return this.#withdrawn.has(partition) || partition.log?.offline === true;
  }

  /** Called when the replica's log goes offline or cannot be created, loaded or written. */
  onFailure(partition: Partition, error: Error): void {
    const { log } = partition;
    if (log?.offline !== true) return this.#onWriteFailed(partition, error);
    return this.#options.clock.defer(() => {
      const registration = this.#registration(partition);
      if (registration === undefined || partition.log !== log) return;
      partition.markOffline();
      // Older metadata versions cannot describe a lost replica, so fail the whole directory, as Apache Kafka
      // does.
      if (!this.#canReport && registration.replicas.length > 1) log.directory.fail(error);
      else this.#reportOffline(partition, log, registration);
    });
  }

  /**
   * Handles a change in a replica's metadata. Returns true if this class reports the replica's directory.
   * Returns false, leaving that to the caller, if the replica is healthy, has no log or is in a failed
   * directory.
   */
  onAssignment(partition: Partition, registration: PartitionRegistration): boolean {
    const { log } = partition;
    if (log === null) return false;
    if (log.offline) {
      this.#reportOffline(partition, log, registration);
      return !log.directory.offline;
    }
    // Covers a replica that was already LOST at startup.
    if (this.#isLost(registration)) this.#track(partition);
    if (this.#withdrawn.has(partition)) this.#maybeRestore(partition, log, registration);
    return this.#withdrawn.has(partition);
  }

  /** Stops the periodic check. */
  close(): void {
    this.#closed = true;
    this.#withdrawn.clear();
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
  }

  #reportOffline(partition: Partition, log: PartitionLog, registration: PartitionRegistration): void {
    // A failed directory is reported through heartbeats, which covers all of its replicas.
    if (log.directory.offline) return;
    if (!this.#isLost(registration) || registration.isr.includes(this.#options.brokerId))
      this.#report(partition, registration, LOST_DIRECTORY);
  }

  #onWriteFailed(partition: Partition, error: Error): void {
    const registration = this.#registration(partition);
    if (registration === undefined || !this.#canReport) return;
    const { brokerId, clock, logger } = this.#options;
    const history = this.#history(partition);
    const nowMs = clock.monotonicMs();
    if (nowMs - history.failedAtMs > BACKOFF_RESET_MS) history.backoffMs = 0;
    history.failedAtMs = nowMs;
    const { isr, elr } = registration;
    // A replica without a log can neither serve reads nor help an ELR member rejoin the ISR, so in that case
    // ELR members also qualify as successors.
    const successors = partition.log === null ? [...isr, ...elr] : isr;
    const hasSuccessor = successors.some((id) => id !== brokerId && !isLost(directoryOf(registration, id)));
    // Withdrawing helps only if this replica is in the ISR and another one can take over.
    if (!isr.includes(brokerId) || !hasSuccessor) return;
    // If a report clears the ELR, only leaders withdraw; see the top of the file.
    if (registration.leader !== brokerId && !this.#isLost(registration) && this.#reportClearsElr) return;
    if (!this.#withdrawn.has(partition)) {
      history.backoffMs = nextBackoffMs(history.backoffMs, INITIAL_BACKOFF_MS, MAX_BACKOFF_MS);
      const { topic, partition: index } = partition;
      logger.warn(
        'Replica is leaving the ISR after a storage error; check the disk and the open file limit',
        {
          event: 'replica.failed',
          topic,
          partition: index,
          error,
        },
      );
    }
    this.#track(partition);
    this.#report(partition, registration, LOST_DIRECTORY);
  }

  #maybeRestore(partition: Partition, log: PartitionLog, registration: PartitionRegistration): void {
    const { brokerId, clock, logger } = this.#options;
    if (registration.leader === NO_LEADER) {
      // Report even if the replica is no longer LOST: Apache Kafka's controller elects it only on the second
      // report.
      if (!this.#awaitsEligibleLeader(registration)) this.#report(partition, registration, log.directoryId);
      return;
    }
    const { failedAtMs, backoffMs } = this.#history(partition);
    if (clock.monotonicMs() < failedAtMs + backoffMs) return;
    if (directoryOf(registration, brokerId) === log.directoryId) {
      this.#withdrawn.delete(partition);
      logger.info('Replica is back in service', {
        event: 'replica.restored',
        topic: partition.topic,
        partition: partition.partition,
      });
    } else if (registration.isr.includes(brokerId) && this.#hasFreeSpace(log.directory))
      this.#report(partition, registration, log.directoryId);
  }

  /**
   * Whether a report would clear the ELR and so prevent the clean election of another replica. Unregistering
   * that replica's broker ends the wait.
   */
  #awaitsEligibleLeader(registration: PartitionRegistration): boolean {
    if (registration.isr.length > 0 || !this.#reportClearsElr) return false;
    const { brokerId, image } = this.#options;
    return registration.elr.some(
      (id) =>
        id !== brokerId && image().cluster.broker(id) !== undefined && !isLost(directoryOf(registration, id)),
    );
  }

  #track(partition: Partition): void {
    this.#withdrawn.add(partition);
    this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    if (this.#closed || this.#withdrawn.size === 0) return;
    const { clock } = this.#options;
    this.#timer ??= clock.schedule(clock.monotonicMs() + CHECK_INTERVAL_MS, () => {
      this.#timer = null;
      this.#check();
      this.#scheduleCheck();
    });
  }

  #check(): void {
    for (const partition of this.#withdrawn) {
      const { log } = partition;
      const registration = this.#registration(partition);
      if (registration === undefined || log?.offline === true) this.#withdrawn.delete(partition);
      else if (log !== null && !this.#options.isCorrupt(partition))
        this.#maybeRestore(partition, log, registration);
    }
    this.#hasSpace.clear();
  }

  #hasFreeSpace(directory: LogDirectory): boolean {
    let hasSpace = this.#hasSpace.get(directory);
    if (hasSpace !== undefined) return hasSpace;
    try {
      const { totalBytes, usableBytes } = this.#options.logs.diskSpace(directory);
      const spareBytes = usableBytes - this.#options.logs.headroomBytes(directory);
      hasSpace = spareBytes >= Math.min(MIN_FREE_BYTES, totalBytes * MIN_FREE_FRACTION);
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

  /** Returns undefined once the replica has been removed from this broker. */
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
