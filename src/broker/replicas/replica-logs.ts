import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { isOnlineDirectory, LOST_DIRECTORY, UNASSIGNED_DIRECTORY } from '../../metadata/directory-id.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { ChangedPartitions } from '../../metadata/topics-delta.ts';
import { directoryOf, type PartitionRegistration } from '../../metadata/partition-registration.ts';

/** Which log a replica needs, and what the metadata says of its place. */
export interface WantedLog {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly registration: PartitionRegistration;
  /** True if the topic was there before this broker started. */
  readonly atStart: boolean;
}

/**
 * The partitions in the order in which their logs are made: where several directories share them those that
 * this broker leads come first, so that each gets the directory that Apache Kafka would choose.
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
 * The epoch with which the broker registers as cleanly shut down, or -1. The controller cannot tell that the
 * directory of a LOST replica is gone, and would elect its empty replacement from the ELR.
 */
export function cleanShutdownEpoch(logs: LogManager, { topics }: MetadataImage, localId: number): number {
  for (const { name, partitions } of topics.all())
    for (const [index, registration] of partitions) {
      if (!registration.directories.includes(LOST_DIRECTORY)) continue;
      const isEligible = registration.isr.includes(localId) || registration.elr.includes(localId);
      if (!isEligible || directoryOf(registration, localId) !== LOST_DIRECTORY) continue;
      if (logs.get(name, index) === null && !logs.isSleeping(name, index)) return -1;
    }
  return logs.previousBrokerEpoch;
}

/**
 * Finds, makes and deletes the logs of this broker's replicas, as the metadata wants them: by topic id, and
 * in the right directory.
 */
export class ReplicaLogs {
  readonly #logs: LogManager;
  readonly #localId: number;
  readonly #logger: Logger;

  constructor(logs: LogManager, localId: number, logger: Logger) {
    this.#logs = logs;
    this.#localId = localId;
    this.#logger = logger;
  }

  /**
   * Has the directory of a log that is about to be made, if it is not there, made by a thread. `done` in any
   * case.
   */
  prepare(wanted: WantedLog, done: () => void): void {
    const { topic, partition, registration, atStart } = wanted;
    const exists = this.#logs.get(topic, partition) !== null || this.#logs.isSleeping(topic, partition);
    const home = exists ? null : this.#homeOf(registration, atStart);
    if (home === null) return done();
    return this.#logs.maker.prepare(topic, partition, home.directoryId, done);
  }

  /** The log of a replica, made if there is none; it does not sleep. @throws BrokerError */
  take(wanted: WantedLog, config: LogConfig): PartitionLog {
    const { topic, topicId, partition, atStart } = wanted;
    const log = this.#logs.get(topic, partition);
    // A log without an identity that a later topic finds was left by a deleted one of its name.
    if (atStart && log?.topicId === ZERO_UUID) log.adoptTopicId(topicId);
    if (log !== null && log.topicId === topicId) {
      log.updateConfig(config);
      return log;
    }
    if (log !== null) {
      this.#logger.warn('Deleting the log of an earlier topic with the same name', {
        event: 'replica.stale_log_deleted',
        path: log.path,
      });
      this.#logs.delete(topic, partition);
    }
    return this.#make(wanted, config);
  }

  /** Deletes the log of a replica that is gone, if it is there still; it does not sleep. */
  delete(topic: string, partition: number, topicId: Uuid): void {
    const log = this.#logs.get(topic, partition);
    if (log === null || (log.topicId !== topicId && log.topicId !== ZERO_UUID)) return;
    try {
      this.#logs.delete(topic, partition);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      this.#logger.error('Failed to remove the files of a deleted partition', {
        event: 'replica.delete_failed',
        path: log.path,
        error,
      });
    }
  }

  /**
   * The directory that the controller is to be told of: where the log lies if the metadata has another place,
   * or, without a log, that it is lost if the metadata has it where it could be served. Null if it knows.
   */
  unknownPlace(log: PartitionLog | null, registration: PartitionRegistration): Uuid | null {
    const known = directoryOf(registration, this.#localId);
    if (log !== null) return log.directoryId === known ? null : log.directoryId;
    const online = this.#logs.directories.filter(({ offline }) => !offline);
    return isOnlineDirectory(
      known,
      online.map(({ directoryId }) => directoryId),
    )
      ? LOST_DIRECTORY
      : null;
  }

  /** @throws BrokerError */
  #make({ topic, topicId, partition, registration, atStart }: WantedLog, config: LogConfig): PartitionLog {
    const home = this.#homeOf(registration, atStart);
    if (home !== null) return this.#logs.create(topic, partition, topicId, { config, ...home });
    const failed = this.#logs.directories.filter(({ offline }) => offline).map(({ path }) => path);
    throw new BrokerError(
      'LOG_DIRECTORY_OFFLINE',
      `the log may be in a directory that is offline (${failed.join(', ')}): bring it back and start again, or take it out of log.dirs if it is lost`,
    );
  }

  /**
   * Where a new log may go: into the directory that the metadata names, or into any. Null if it may lie in a
   * directory that is offline, also in another than the metadata names, as the controller may not have heard
   * of a move: it is not made anew elsewhere, as an empty log would lead in the place of what was
   * acknowledged.
   */
  #homeOf(registration: PartitionRegistration, atStart: boolean): { readonly directoryId?: Uuid } | null {
    const { directories } = this.#logs;
    const online = directories.filter(({ offline }) => !offline);
    if (atStart && online.length < directories.length) return null;
    const assigned = directoryOf(registration, this.#localId);
    if (online.some(({ directoryId }) => directoryId === assigned)) return { directoryId: assigned };
    return assigned === UNASSIGNED_DIRECTORY || online.length === directories.length ? {} : null;
  }
}
