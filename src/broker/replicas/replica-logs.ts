import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { isCorruptTopicId } from '../../log/directory/partition-metadata.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import {
  isOnlineDirectory,
  LOST_DIRECTORY,
  UNASSIGNED_DIRECTORY,
} from '../../metadata/cluster/directory-id.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { ChangedPartitions } from '../../metadata/topics/topics-delta.ts';
import { directoryOf, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';

/** Identifies the log that a replica needs, with the registration that assigns its directory. */
export interface ReplicaLogSpec {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly registration: PartitionRegistration;
  /**
   * Whether the log may already exist on disk: the replica predates this broker's startup, or an earlier
   * assignment left it without a log.
   */
  readonly existedAtStartup: boolean;
}

/**
 * Yields partitions in log creation order. With multiple log directories, partitions led by this broker come
 * first, so that each log gets the directory that Apache Kafka would choose.
 */
export function* placementOrder(
  changed: ChangedPartitions,
  localId: number,
  { directories }: LogManager,
): IterableIterator<readonly [number, PartitionRegistration]> {
  if (directories.length === 1) return yield* changed;
  for (const entry of changed) if (entry[1].leader === localId) yield entry;
  for (const entry of changed) if (entry[1].leader !== localId) yield entry;
}

/**
 * Returns the previous broker epoch to register with, which tells the controller that the last shutdown was
 * clean. Returns -1 if a replica that is still in the ISR or ELR has no log. The controller cannot
 * detect the missing log, and would otherwise elect its empty replacement.
 */
export function cleanShutdownEpoch(logs: LogManager, { topics }: MetadataImage, localId: number): number {
  const online = logs.directories.filter(({ offline }) => !offline).map(({ directoryId }) => directoryId);
  for (const { name, partitions } of topics.all())
    for (const [index, registration] of partitions) {
      const { replicas, isr, elr } = registration;
      if (replicas.length === 1 || !(isr.includes(localId) || elr.includes(localId))) continue;
      // The controller does detect a missing log directory, and keeps the other replicas eligible.
      const assigned = directoryOf(registration, localId);
      if (assigned !== LOST_DIRECTORY && !isOnlineDirectory(assigned, online)) continue;
      if (logs.get(name, index) === null && !logs.isLazy(name, index)) return -1;
    }
  return logs.previousBrokerEpoch;
}

/**
 * Finds, creates and deletes the logs of local replicas, matching the topic id and directory in the metadata.
 */
export class ReplicaLogs {
  readonly #logs: LogManager;
  readonly #localId: number;
  readonly #logger: Logger;
  /** Keys of the replicas whose next log must not lead. An entry outlives a failed log creation. */
  readonly #lostReplicas = new Set<string>();

  constructor(logs: LogManager, localId: number, logger: Logger) {
    this.#logs = logs;
    this.#localId = localId;
    this.#logger = logger;
  }

  /**
   * Creates the directory of a new log on a worker thread. Always calls `done`, even if there is nothing to
   * create.
   */
  prepare(spec: ReplicaLogSpec, done: () => void): void {
    const { topic, partition, registration, existedAtStartup } = spec;
    const exists = this.#logs.has(topic, partition);
    const placement = exists ? null : this.#placementFor(registration, existedAtStartup);
    if (placement === null) return done();
    return this.#logs.factory.prepare(topic, partition, placement.directoryId, done);
  }

  /**
   * Returns the replica's log, creating it if necessary. A lazy log must have been loaded first.
   * @throws BrokerError if the log cannot be created
   */
  getOrCreate(spec: ReplicaLogSpec, config: LogConfig): PartitionLog {
    const { topic, topicId, partition, existedAtStartup } = spec;
    const log = this.#logs.get(topic, partition);
    const mayHaveCopies = existedAtStartup && spec.registration.replicas.length > 1;
    // A crash may have interrupted the creation of a replacement before it was marked.
    if (mayHaveCopies && log?.topicId === ZERO_UUID && log.logEndOffset === 0)
      log.corruption.setRecreated(true);
    else if (mayHaveCopies || config.tiering !== null) log?.corruption.loadRecreated();
    // Only a topic that predates startup may adopt a log without a topic id. For a newer topic, the log is a
    // leftover of a deleted topic with the same name.
    if (existedAtStartup && log?.topicId === ZERO_UUID) log.adoptTopicId(topicId);
    if (existedAtStartup && log !== null && isCorruptTopicId(log.topicId, topicId)) {
      this.#logger.warn('Rewriting a corrupt topic ID in partition.metadata; check the disk', {
        event: 'replica.topic_id_corrupt',
        path: log.path,
      });
      log.adoptTopicId(topicId);
    }
    if (log !== null && log.topicId === topicId) {
      log.updateConfig(config);
      return log;
    }
    if (log !== null) this.#removeMismatched(log, spec);
    const created = this.#create(spec, config);
    if (mayHaveCopies) created.corruption.setRecreated(true);
    if (this.#lostReplicas.delete(partitionKey(topicId, partition))) created.corruption.markRecordsLost();
    return created;
  }

  /**
   * Removes a log that has another topic ID. If the controller relies on this replica, the ID may be corrupt
   * rather than stale, so the files are kept and the replacement counts as having lost records.
   */
  #removeMismatched(log: PartitionLog, spec: ReplicaLogSpec): void {
    const { replicas, isr, elr, lastKnownElr } = spec.registration;
    const isEligible = isr.includes(this.#localId) || elr.includes(this.#localId);
    if (!spec.existedAtStartup || !(isEligible || lastKnownElr.includes(this.#localId))) {
      this.#logger.warn('Deleting a log left over from a deleted topic with the same name', {
        event: 'replica.stale_log_deleted',
        path: log.path,
      });
      this.#logs.delete(spec.topic, spec.partition);
      return;
    }
    this.#logs.futures.onLogDeleted(log);
    this.#logs.markStray(log);
    // After an unclean shutdown, the controller already assumes that records may be missing.
    if (isEligible && replicas.length > 1 && this.#logs.previousBrokerEpoch >= 0)
      this.#lostReplicas.add(partitionKey(spec.topicId, spec.partition));
  }

  /** Deletes the log of a removed replica, if it still exists. A lazy log must have been loaded first. */
  delete(topic: string, partition: number, topicId: Uuid): void {
    const log = this.#logs.get(topic, partition);
    // A log with another topic id belongs to a different topic with the same name.
    if (log === null || (log.topicId !== topicId && log.topicId !== ZERO_UUID)) return;
    try {
      this.#logs.delete(topic, partition);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      this.#logger.error('Failed to delete the log of a removed replica', {
        event: 'replica.delete_failed',
        path: log.path,
        error,
      });
    }
  }

  /**
   * Returns the directory to report to the controller, or null if there is nothing to report. A replica
   * without a log is reported as LOST if the metadata places it in an online directory.
   */
  directoryToReport(log: PartitionLog | null, registration: PartitionRegistration): Uuid | null {
    const assigned = directoryOf(registration, this.#localId);
    if (log !== null) return log.directoryId === assigned ? null : log.directoryId;
    const online = this.#logs.directories.filter(({ offline }) => !offline);
    return isOnlineDirectory(
      assigned,
      online.map(({ directoryId }) => directoryId),
    )
      ? LOST_DIRECTORY
      : null;
  }

  /** @throws BrokerError if the log cannot be created */
  #create(
    { topic, topicId, partition, registration, existedAtStartup }: ReplicaLogSpec,
    config: LogConfig,
  ): PartitionLog {
    const placement = this.#placementFor(registration, existedAtStartup);
    if (placement !== null) return this.#logs.create(topic, partition, topicId, { config, ...placement });
    const offlinePaths = this.#logs.directories.filter(({ offline }) => offline).map(({ path }) => path);
    throw new BrokerError(
      'LOG_DIRECTORY_OFFLINE',
      `The log may be in an offline directory (${offlinePaths.join(', ')}): restore the directory and ` +
        'restart the broker, or remove it from log.dirs if it is lost',
    );
  }

  /**
   * Chooses where to create a new log. Returns the assigned directory if it is online, or `{}` if any
   * directory will do. Returns null if the log may already exist in an offline directory, since an empty
   * replacement could become the leader and lose acknowledged records.
   *
   * With `existedAtStartup`, any offline directory may hold the log, even one that is not assigned to it,
   * because the controller may not have learned of a move.
   */
  #placementFor(
    registration: PartitionRegistration,
    existedAtStartup: boolean,
  ): { readonly directoryId?: Uuid } | null {
    const { directories } = this.#logs;
    const online = directories.filter(({ offline }) => !offline);
    if (existedAtStartup && online.length < directories.length) return null;
    const assigned = directoryOf(registration, this.#localId);
    if (online.some(({ directoryId }) => directoryId === assigned)) return { directoryId: assigned };
    return assigned === UNASSIGNED_DIRECTORY || online.length === directories.length ? {} : null;
  }
}
