import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { finishSteps, type Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { LogDirectory } from '../../log/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { isShortage } from '../../log/shortage.ts';
import { ConfigResourceType, parseConfigResourceKey } from '../../metadata/configurations-image.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { PartitionRegistration } from '../../metadata/partition-registration.ts';
import type { ChangedPartitions } from '../../metadata/topics-delta.ts';
import { Partition } from '../../replication/partition.ts';
import type { ReplicaHost } from '../../replication/replica-host.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { type Assignment, giveRole, type TopicPartitions, wantedBy, type Work } from './partition-work.ts';
import { placementOrder, ReplicaLogs } from './replica-logs.ts';

/** Partitions looked at between two points where the loop may have its turn. */
const PARTITIONS_A_SLICE = 256;
/**
 * Topics and configs of a publication that are looked at within its turn; what has more is looked at in
 * steps.
 */
const SMALL_PUBLICATION = 64;

/** New logs whose directories are made at the same time, by threads. */
const MAX_PREPARED = 64;
/** How soon logs for which there was no room are tried again. */
const ROOM_RETRY_MS = 1000;
/** How long one turn may work on assignments before the loop gets its chance. */
const TURN_BUDGET_MS = 4;

/** What a topic's configs mean for its partitions. */
export interface TopicSettings {
  readonly log: LogConfig;
  readonly minInsyncReplicas: number;
  /** `remote.storage.enable`, which only Apache Kafka can have set. */
  readonly isTiered: boolean;
}

/** What the partitions are made of. */
export interface PartitionsOptions {
  readonly localId: number;
  readonly logs: LogManager;
  readonly view: MetadataCache;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Effective settings of a topic, from its dynamic configs in the image. */
  readonly settingsOf: (topic: string, image: MetadataImage) => TopicSettings;
  /**
   * Told what the metadata says of each replica whenever it changes, and of its directory if the metadata
   * does not have it.
   */
  readonly onAssigned: (
    partition: Partition,
    registration: PartitionRegistration,
    directoryId: Uuid | null,
  ) => void;
  /** Called for each attempt to create a log that fails for lack of disk space or file descriptors. */
  readonly onCreationFailed: (partition: Partition, error: Error) => void;
  /** The ways to the other replicas of each partition. */
  readonly host: ReplicaHost;
}

/**
 * All replicas of this broker. Follows the metadata: makes logs for partitions that are assigned here, leads
 * or follows as it says, and deletes what is gone. Disk work is done in steps of a few milliseconds, in the
 * order of the metadata.
 *
 * The partitions that were there before a start are many, and few of them are wanted at once. They are taken
 * up in the background once `begin` is called; one that somebody asks for, at that moment.
 */
export class Partitions implements MetadataPublisher {
  readonly #options: PartitionsOptions;
  readonly #replicaLogs: ReplicaLogs;
  readonly #byId = new Map<Uuid, TopicPartitions>();
  readonly #byName = new Map<string, TopicPartitions>();
  readonly #work: Work[] = [];
  #workNext = 0;
  /** For the work before it directories have been made. */
  #preparedEnd = 0;
  /** Finding out what publications ask for; may take many turns, and adds work behind what is there. */
  readonly #following: Steps<void>[] = [];
  /** Assignments that nobody has acted on yet. */
  readonly #pending = new Map<Partition, Assignment>();
  #running = false;
  #begun = false;
  /**
   * The last assignments of partitions whose logs are there, until the metadata knows of this start; null
   * from then on.
   */
  #withoutRole: Map<Partition, Assignment> | null = new Map();
  /** Partitions whose logs could not be made for lack of room, and when they are tried again. */
  readonly #lacking = new Map<Partition, Assignment>();
  /** Tiered topics that have been logged. */
  readonly #tiered = new WeakSet<TopicPartitions>();
  #retry: TimerHandle | null = null;
  #image: MetadataImage | null = null;

  constructor(options: PartitionsOptions) {
    this.#options = options;
    this.#replicaLogs = new ReplicaLogs(options.logs, options.localId, options.logger);
  }

  /** A replica of this broker, or null. */
  find(topic: string, partition: number): Partition | null {
    return this.#takenUp(this.#byName.get(topic)?.partitions.get(partition));
  }

  /** Like `find`, but never loads a log or changes a role. */
  get(topic: string, partition: number): Partition | null {
    return this.#byName.get(topic)?.partitions.get(partition) ?? null;
  }

  /** A replica of this broker, or null. */
  findById(topicId: Uuid, partition: number): Partition | null {
    return this.#takenUp(this.#byId.get(topicId)?.partitions.get(partition));
  }

  /** Why `find` gave null: the partition is elsewhere, or it does not exist. */
  whyMissing(topic: string, partition: number): ErrorCode {
    return this.#options.view.hasPartition(topic, partition)
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }

  /** Every replica of this broker. */
  *all(): IterableIterator<Partition> {
    for (const topic of this.#byId.values()) yield* topic.partitions.values();
  }

  /** Number of replicas and of those led, or about to be. */
  counts(): { readonly partitions: number; readonly leaders: number } {
    let partitions = 0;
    let leaders = 0;
    for (const partition of this.all()) {
      partitions++;
      const pending = this.#pending.get(partition);
      const leads =
        pending === undefined ? partition.isLeader : pending.registration.leader === this.#options.localId;
      if (leads) leaders++;
    }
    return { partitions, leaders };
  }

  /** True when everything the metadata asks for has been done. */
  get settled(): boolean {
    return this.hasFollowed && this.#workNext >= this.#work.length;
  }

  /**
   * Does something once everything that the metadata asks for has been done: now, or after a change of the
   * metadata.
   */
  whenSettled(act: () => void): void {
    this.#options.view.wait(() => {
      if (!this.settled) return false;
      act();
      return true;
    });
  }

  /** True when it is known what the metadata asks for. */
  get hasFollowed(): boolean {
    return this.#following.length === 0;
  }

  /**
   * Begins to do what the metadata asks for; to be called when the partitions of before the start are known,
   * and no topic can have been made since. Logs that none of them claims are set aside: their topics are
   * gone, or belong elsewhere now. Calls after the first do nothing.
   */
  begin(): void {
    if (this.#begun) return;
    const { logs } = this.#options;
    for (const found of [logs.all(), logs.sleeping()]) {
      for (const { topic, partition } of found) {
        if (this.#byName.get(topic)?.partitions.has(partition) !== true)
          this.#work.push({ kind: 'set-aside', topic, partition });
      }
    }
    this.#begun = true;
    this.#run();
  }

  /**
   * Leads and follows from now on. To be called when the metadata has the registration of this start: before
   * that it may name this broker as the leader of what it has lost since.
   */
  takeRoles(): void {
    const waiting = this.#withoutRole?.values() ?? [];
    this.#withoutRole = null;
    for (const work of waiting) if (!work.partition.stopped) this.#work.push({ ...work, kind: 'role' });
    this.#run();
  }

  /** See `MetadataPublisher`. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    const atStart = this.#image === null;
    this.#image = image;
    const slices = this.#follow(delta, image, atStart);
    // What is small is found out at once, unless something larger comes before it.
    if (this.#following.length > 0 || !isSmall(delta)) this.#following.push(slices);
    else finishSteps(slices);
    this.#run();
  }

  *#follow(delta: MetadataDelta, image: MetadataImage, atStart: boolean): Steps<void> {
    if (delta.topics !== null) {
      for (const topicId of delta.topics.deletedTopics.keys()) {
        this.#dropTopic(topicId);
        yield;
      }
      for (const [topicId, topic] of delta.topics.changedTopics) {
        yield* this.#assignTopic({ name: topic.name, id: topicId }, topic.changedPartitions, atStart);
      }
    }
    if (delta.configs !== null) yield* this.#applyConfigs(delta.configs.changedResources, image);
  }

  /**
   * A directory failed: everybody who waits for its partitions is told. They stay offline until the broker is
   * started anew.
   */
  directoryFailed(directory: LogDirectory): void {
    for (const partition of this.all()) {
      if (partition.log?.directory === directory) partition.markOffline();
    }
  }

  /**
   * Takes every replica out of service; waiting clients are told. `done` once nothing that came from a leader
   * is on its way into a log.
   */
  stopAll(done: () => void): void {
    let open = 1;
    const stopped = (): void => {
      if (--open === 0) done();
    };
    for (const partition of this.all()) {
      open++;
      partition.stop(stopped);
    }
    this.#byId.clear();
    this.#byName.clear();
    this.#begun = false;
    this.#clearWork();
    this.#following.length = 0;
    this.#pending.clear();
    this.#lacking.clear();
    if (this.#retry !== null) this.#options.clock.cancel(this.#retry);
    stopped();
  }

  *#assignTopic(
    { name, id }: { readonly name: string; readonly id: Uuid },
    changed: ChangedPartitions,
    atStart: boolean,
  ): Steps<void> {
    const { localId, logs } = this.#options;
    const { minInsyncReplicas, isTiered } = this.#options.settingsOf(name, this.#image as MetadataImage);
    let count = 0;
    for (const [index, registration] of placementOrder(changed, localId, logs)) {
      if (++count % PARTITIONS_A_SLICE === 0) yield;
      const known = this.#byId.get(id)?.partitions.get(index);
      if (!registration.replicas.includes(localId)) {
        if (known !== undefined) this.#drop(this.#byId.get(id) as TopicPartitions, known);
        continue;
      }
      const topic = this.#topic(name, id);
      const partition = known ?? this.#newPartition(topic, index, minInsyncReplicas);
      if (isTiered) {
        this.#rejectTiered(topic, partition, registration);
        continue;
      }
      const pending = this.#pending.get(partition);
      // Without a log, one that was tried in vain is still as it was then.
      const isOld = atStart || known?.log === null;
      if (pending !== undefined) pending.registration = registration;
      else this.#assignLater({ kind: 'assign', topic, partition, registration, atStart: isOld });
    }
    yield;
  }

  /**
   * Keeps a replica of a tiered topic offline and its files untouched. Serving it would hide its remote
   * segments, and loading it would remove their leader epochs.
   */
  #rejectTiered(topic: TopicPartitions, partition: Partition, registration: PartitionRegistration): void {
    const reason = 'this version has no tiered storage; move its replicas to Apache Kafka brokers';
    if (!this.#tiered.has(topic))
      this.#options.logger.error('Replicas of a tiered topic are offline', {
        event: 'replica.tiered_unsupported',
        topic: topic.name,
        reason,
      });
    this.#tiered.add(topic);
    this.#pending.delete(partition);
    this.#lacking.delete(partition);
    partition.markOffline();
    partition.log?.takeOffline(new Error(`remote.storage.enable was set: ${reason}`));
    if (registration.replicas.length > 1) this.#reportPlace(partition, registration);
  }

  #assignLater(work: Assignment): void {
    this.#pending.set(work.partition, work);
    this.#work.push(work);
  }

  #topic(name: string, id: Uuid): TopicPartitions {
    let topic = this.#byId.get(id);
    if (topic === undefined) {
      topic = { name, id, partitions: new Map() };
      this.#byId.set(id, topic);
      this.#byName.set(name, topic);
    }
    return topic;
  }

  #newPartition(topic: TopicPartitions, index: number, minInsyncReplicas: number): Partition {
    const partition = new Partition({
      topic: topic.name,
      partition: index,
      topicId: topic.id,
      localId: this.#options.localId,
      minInsyncReplicas,
      host: this.#options.host,
    });
    topic.partitions.set(index, partition);
    return partition;
  }

  #dropTopic(topicId: Uuid): void {
    const topic = this.#byId.get(topicId);
    if (topic === undefined) return;
    for (const partition of topic.partitions.values()) this.#drop(topic, partition);
  }

  #drop(topic: TopicPartitions, partition: Partition): void {
    const { log, topicId, partition: index } = partition;
    partition.stop();
    topic.partitions.delete(index);
    if (topic.partitions.size === 0) {
      this.#byId.delete(topic.id);
      if (this.#byName.get(topic.name) === topic) this.#byName.delete(topic.name);
    }
    if (log !== null || this.#options.logs.isSleeping(topic.name, index))
      this.#work.push({ kind: 'delete', topic: topic.name, topicId, partition: index });
  }

  *#applyConfigs(changedResources: ReadonlySet<string>, image: MetadataImage): Steps<void> {
    for (const key of changedResources) {
      const resource = parseConfigResourceKey(key);
      if (resource.type === ConfigResourceType.TOPIC) {
        const topic = this.#byName.get(resource.name);
        if (topic !== undefined) this.#applyTopicConfig(topic, image);
      } else if (resource.type === ConfigResourceType.BROKER) {
        for (const topic of this.#byId.values()) {
          this.#applyTopicConfig(topic, image);
          yield;
        }
      }
      yield;
    }
  }

  #applyTopicConfig(topic: TopicPartitions, image: MetadataImage): void {
    const settings = this.#options.settingsOf(topic.name, image);
    for (const partition of topic.partitions.values()) {
      partition.log?.updateConfig(settings.log);
      partition.updateMinInsyncReplicas(settings.minInsyncReplicas);
      const registration = settings.isTiered
        ? image.topics.partition(topic.id, partition.partition)
        : undefined;
      if (registration !== undefined) this.#rejectTiered(topic, partition, registration);
    }
  }

  /** Does work until it is done or the turn has had enough. */
  #run(): void {
    if (this.#running) return;
    const { clock, view } = this.#options;
    const endMs = clock.monotonicMs() + TURN_BUDGET_MS;
    while (this.#hasWork()) {
      if (!this.#advance()) return view.changed();
      if (clock.monotonicMs() < endMs) continue;
      this.#running = true;
      clock.defer(() => this.#goOn());
      return view.changed();
    }
    if (this.settled) this.#clearWork();
    view.changed();
  }

  #hasWork(): boolean {
    return !this.hasFollowed || (this.#begun && this.#workNext < this.#work.length);
  }

  #goOn(): void {
    this.#running = false;
    this.#run();
  }

  /** Does one thing. @returns false if that waits for the disk: `#goOn` is called then */
  #advance(): boolean {
    const [slices] = this.#following;
    if (slices !== undefined) {
      if (slices.next().done === true) this.#following.shift();
      return true;
    }
    const work = this.#work[this.#workNext] as Work;
    if (this.#isPreparing()) return false;
    this.#workNext++;
    if (!this.#isWaking(work)) this.#step(work);
    return true;
  }

  #clearWork(): void {
    this.#work.length = 0;
    this.#workNext = 0;
    this.#preparedEnd = 0;
  }

  /**
   * Has the directories of the next new logs made by threads. @returns true if that takes time: the work goes
   * on when they are there
   */
  #isPreparing(): boolean {
    if (this.#workNext < this.#preparedEnd) return false;
    const next = this.#work.slice(this.#workNext, this.#workNext + MAX_PREPARED);
    const others = next.findIndex(({ kind }) => kind !== 'assign');
    const assignments = (others < 0 ? next : next.slice(0, others)) as readonly Assignment[];
    this.#preparedEnd = this.#workNext + Math.max(assignments.length, 1);
    let waiting = 1;
    this.#running = true;
    const one = (): void => {
      if (--waiting === 0) this.#goOn();
    };
    for (const work of assignments) {
      if (work.partition.stopped || work.partition.log !== null) continue;
      waiting++;
      this.#replicaLogs.prepare(wantedBy(work), one);
    }
    if (--waiting > 0) return true;
    this.#running = false;
    return false;
  }

  /**
   * Has the log loaded that the work is about, if it sleeps. @returns true if its files have to be mended:
   * the work comes again when that is done, and others go on
   */
  #isWaking(work: Work): boolean {
    const { logs } = this.#options;
    if (work.kind === 'role') return false;
    const { topic, partition } = work.kind === 'assign' ? work.partition : work;
    // That of a partition that is gone is woken to be deleted.
    const isObsolete =
      work.kind === 'assign' && (work.partition.stopped || this.#pending.get(work.partition) !== work);
    if (isObsolete || !logs.isSleeping(topic, partition)) return false;
    let isAwake = false;
    let isLate = false;
    logs.wake(topic, partition, () => {
      isAwake = true;
      if (!isLate) return;
      this.#work.push(work);
      this.#run();
    });
    isLate = true;
    return !isAwake;
  }

  #step(work: Work): void {
    const { logs } = this.#options;
    if (work.kind === 'assign') return this.#assign(work);
    if (work.kind === 'role') return work.partition.stopped ? undefined : giveRole(work);
    const { topic, partition } = work;
    if (work.kind === 'delete') return this.#replicaLogs.delete(topic, partition, work.topicId);
    const log = logs.get(topic, partition);
    if (log !== null) logs.setAside(log);
  }

  #assign(work: Assignment): void {
    const { topic, partition, registration } = work;
    // Somebody could not wait.
    if (this.#pending.get(partition) !== work) return;
    this.#pending.delete(partition);
    if (partition.stopped) return this.#options.logs.maker.forget(topic.name, partition.partition);
    if (partition.log === null && !this.#openLog(work)) return;
    if (this.#withoutRole === null) giveRole(work);
    else {
      this.#withoutRole.set(partition, work);
      partition.log?.flush(() => undefined);
    }
    this.#reportPlace(partition, registration);
  }

  /**
   * A partition that somebody asks for. If it was there before the start, it is served from now on, even if
   * its turn has not come.
   */
  #takenUp(partition: Partition | undefined): Partition | null {
    if (partition === undefined) return null;
    if (this.#pending.size > 0 && !partition.isLeader) this.#hurry(partition);
    return partition;
  }

  /** A log that has to be made waits for its turn. */
  #hurry(partition: Partition): void {
    const work = this.#pending.get(partition);
    if (work?.atStart !== true || !this.#begun) return;
    const { logs } = this.#options;
    const { topic, partition: index } = partition;
    if (logs.isSleeping(topic, index)) {
      if (work.isUrgent !== true) logs.wake(topic, index, () => this.#hurry(partition));
      work.isUrgent = true;
    } else if (partition.log !== null || logs.get(topic, index) !== null) {
      this.#assign(work);
    }
  }

  #openLog(work: Assignment): boolean {
    const { topic, partition } = work;
    const { settingsOf, logger } = this.#options;
    try {
      const { log: config } = settingsOf(topic.name, this.#image as MetadataImage);
      partition.attach(this.#replicaLogs.take(wantedBy(work), config));
      return true;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      const lacksRoom = error.cause instanceof DiskError && isShortage(error.cause);
      if (work.isRetry !== true) {
        const { partition: index } = partition;
        logger.error('Failed to open or create the log; partition is offline', {
          event: 'replica.offline',
          topic: topic.name,
          partition: index,
          error,
        });
      }
      partition.markOffline();
      if (lacksRoom) this.#retryLater(work, error);
      else this.#reportPlace(partition, work.registration);
      return false;
    }
  }

  #reportPlace(partition: Partition, registration: PartitionRegistration): void {
    const directoryId = this.#replicaLogs.unknownPlace(partition.log, registration);
    this.#options.onAssigned(partition, registration, directoryId);
  }

  /**
   * Tries again to make logs for which there was no room; `work` is the last that is known of the partition.
   */
  #retryLater(work: Assignment, error: Error): void {
    this.#options.onCreationFailed(work.partition, error);
    this.#lacking.set(work.partition, work);
    const { clock } = this.#options;
    this.#retry ??= clock.schedule(clock.monotonicMs() + ROOM_RETRY_MS, () => {
      this.#retry = null;
      for (const one of this.#lacking.values())
        if (one.partition.log === null && !this.#pending.has(one.partition))
          this.#assignLater({ ...one, isRetry: true });
      this.#lacking.clear();
      this.#run();
    });
  }
}

function isSmall({ topics, configs }: MetadataDelta): boolean {
  if ((configs?.changedResources.size ?? 0) > SMALL_PUBLICATION) return false;
  if (topics === null) return true;
  const { changedTopics, deletedTopics } = topics;
  if (changedTopics.size + deletedTopics.size > SMALL_PUBLICATION) return false;
  let partitions = 0;
  for (const { changedPartitions } of changedTopics.values()) partitions += changedPartitions.size;
  for (const { partitionCount } of deletedTopics.values()) partitions += partitionCount;
  return partitions <= PARTITIONS_A_SLICE;
}
