import type { Logger } from '../../base/logger.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { FoundDamage } from '../../log/found-damage.ts';
import { LOST_DIRECTORY } from '../../metadata/directory-id.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { hasDirectoryAssignment } from '../../metadata/metadata-version.ts';
import { directoryOf, NO_LEADER, type PartitionRegistration } from '../../metadata/partition-registration.ts';
import { damageStep, isLost } from '../../replication/damaged-replica.ts';
import type { RepairTask } from '../../replication/follower-repair.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Counters } from '../../server/counters.ts';
import type { ReplicaPlace } from './directory-assignments.ts';

export interface DamagedReplicasOptions {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  /** Reports a replica's log directory to the controller. */
  readonly assign: (place: ReplicaPlace) => void;
  readonly counters: Counters;
  readonly logger: Logger;
}

interface Damaged {
  readonly task: RepairTask;
  /** Offset at which corruption was first detected. */
  readonly offset: number;
  /** Whether the corruption marker has been persisted for the next startup. */
  isRemembered: boolean;
  /** Whether the replica has been logged as unrepairable. */
  isAlarmRaised: boolean;
}

/** Reports corrupt replicas to the controller, drives their repair, and returns them to service. */
export class DamagedReplicas {
  readonly #options: DamagedReplicasOptions;
  readonly #damaged = new Map<Partition, Damaged>();
  /** Offset ranges that no replica can repair, by partition. */
  readonly #givenUp = new WeakMap<Partition, RepairTask['givenUp']>();

  constructor(options: DamagedReplicasOptions) {
    this.#options = options;
  }

  /** Returns the number of corrupt replicas and how many of them cannot currently be repaired. */
  counts(): { readonly damaged: number; readonly unrepairable: number } {
    let unrepairable = 0;
    for (const [partition, { isAlarmRaised }] of this.#damaged) {
      if (partition.stopped) this.#damaged.delete(partition);
      else if (isAlarmRaised) unrepairable++;
    }
    return { damaged: this.#damaged.size, unrepairable };
  }

  /** Called when a corrupt batch is detected in the log of `partition`. */
  found(partition: Partition | null, { offset, what }: FoundDamage): void {
    if (partition === null) return;
    const { brokerId, counters, image, logger } = this.#options;
    const { log, topic, partition: index, topicId } = partition;
    for (const [start, end] of this.#givenUp.get(partition) ?? [])
      if (offset >= start && offset < end) return;
    const known = this.#damaged.get(partition);
    if (known !== undefined) known.task.soundOffset = Math.min(known.task.soundOffset, offset);
    if (log === null || known !== undefined) return;
    counters.damagedReplicas++;
    logger.error('Replica has a corrupt batch; check the disk', {
      event: 'replica.corrupt',
      topic,
      partition: index,
      offset,
      what,
      path: log.path,
    });
    const damaged = this.#add(partition, offset, false);
    const now = image().topics.byId(topicId)?.partition(index);
    if (now !== undefined && damageStep(damaged.task, brokerId, now) === 'report') partition.withhold(offset);
    // Persist the marker before reporting the replica as lost, so that a restarted broker knows why it was
    // reported.
    log.damage.remember(offset, (error) => {
      if (error !== null)
        logger.warn('Failed to persist the corruption marker; it will not survive a restart', {
          event: 'replica.corruption_marker_write_failed',
          topic,
          error,
        });
      damaged.isRemembered = true;
      const registration = image().topics.byId(topicId)?.partition(index);
      if (registration !== undefined) this.#act(partition, registration);
    });
  }

  /** Returns true from the detection of corruption until the repaired replica is back in service. */
  has(partition: Partition): boolean {
    return this.#damaged.has(partition);
  }

  /** Handles a change in a replica's metadata. Returns false if the replica is not corrupt. */
  assigned(partition: Partition, registration: PartitionRegistration): boolean {
    const { log } = partition;
    const isKnown = this.#damaged.has(partition);
    if (log?.damage.lacksRecords === true && !isKnown) {
      this.#foundShort(partition, log, registration);
      return true;
    }
    const isSuspect = !isKnown && isLost(directoryOf(registration, this.#options.brokerId));
    const offset = isSuspect ? (partition.log?.damage.remembered ?? null) : null;
    if (offset !== null) this.#add(partition, offset, true).isRemembered = true;
    if (!isKnown && offset === null) return false;
    this.#act(partition, registration);
    return true;
  }

  /**
   * Handles a log that lost its tail while the broker was down. Other replicas may still have the records.
   */
  #foundShort(partition: Partition, log: PartitionLog, registration: PartitionRegistration): void {
    const canReport = hasDirectoryAssignment(this.#options.image().features.metadataVersion);
    if (!canReport || registration.replicas.length === 1) {
      log.damage.acceptEnd();
      return partition.retakeRole();
    }
    const { topic, partition: index } = partition;
    const what = 'records are missing from the end of the log';
    this.found(partition, { topic, partition: index, offset: log.logEndOffset, what });
    const damaged = this.#damaged.get(partition);
    if (damaged !== undefined) damaged.task.mayLackRecords = true;
  }

  #add(partition: Partition, offset: number, mayLackRecords: boolean): Damaged {
    const givenUp = this.#givenUp.get(partition) ?? new Map<number, number>();
    this.#givenUp.set(partition, givenUp);
    const task: RepairTask = {
      soundOffset: offset,
      isWhole: false,
      mayLackRecords,
      replaced: 0,
      givenUp,
      onWhole: () => this.#repaired(partition),
    };
    const damaged = { task, offset, isRemembered: false, isAlarmRaised: false };
    this.#damaged.set(partition, damaged);
    return damaged;
  }

  #repaired(partition: Partition): void {
    const { image, logger } = this.#options;
    const { topic, topicId, partition: index } = partition;
    const replaced = this.#damaged.get(partition)?.task.replaced ?? 0;
    logger.info('Repaired corrupt replica', {
      event: 'replica.repaired',
      topic,
      partition: index,
      replacedBatches: replaced,
    });
    const registration = image().topics.byId(topicId)?.partition(index);
    if (registration !== undefined) this.#act(partition, registration);
  }

  #act(partition: Partition, registration: PartitionRegistration): void {
    const damaged = this.#damaged.get(partition);
    if (damaged?.isRemembered !== true || partition.stopped || partition.log?.offline === true) return;
    const { brokerId, image } = this.#options;
    const step = damageStep(damaged.task, brokerId, registration);
    const canReport = hasDirectoryAssignment(image().features.metadataVersion);
    if (step === 'report' && canReport) {
      damaged.isAlarmRaised = false;
      partition.withhold(damaged.offset);
      this.#assign(partition, LOST_DIRECTORY);
    } else if (step === 'report' || step === 'alone') this.#goOnAlone(partition, damaged, registration);
    else if (step === 'repair') partition.repair(damaged.task);
    else if (step === 'return') {
      partition.log?.damage.acceptEnd();
      this.#assign(partition, partition.log?.directoryId);
    } else if (step === 'done') {
      partition.withhold(null);
      partition.log?.damage.acceptEnd();
      partition.log?.damage.forget();
      this.#damaged.delete(partition);
    }
  }

  #assign({ topicId, partition }: Partition, directoryId: Uuid | undefined): void {
    if (directoryId !== undefined) this.#options.assign({ topicId, partition, directoryId });
  }

  /** No other replica has all records, so keep serving the intact ones. */
  #goOnAlone(partition: Partition, damaged: Damaged, registration: PartitionRegistration): void {
    const isPlaced = directoryOf(registration, this.#options.brokerId) === partition.log?.directoryId;
    partition.withhold(null);
    if (partition.log?.damage.lacksRecords === true) {
      partition.log.damage.acceptEnd();
      partition.retakeRole();
    }
    // Apache Kafka's controller elects a leader based on the previous directory assignment, so the assignment
    // must be sent twice.
    if (registration.leader === NO_LEADER || !isPlaced) this.#assign(partition, partition.log?.directoryId);
    if (damaged.isAlarmRaised) return;
    damaged.isAlarmRaised = true;
    const { topic, partition: index, log } = partition;
    this.#options.logger.error('Cannot repair corrupt batch: no other replica is in sync', {
      event: 'replica.unrepairable',
      topic,
      partition: index,
      offset: damaged.offset,
      path: log?.path,
    });
  }
}
