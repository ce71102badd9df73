import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { isResourceExhausted } from '../../log/disk-errors.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';
import { type Assignment, applyRole, logSpecOf, type Work } from './partition-work.ts';
import type { PartitionWorkQueue } from './partition-work-queue.ts';
import { ReplicaLogs } from './replica-logs.ts';

/** Delay before retrying a log creation that ran out of disk space or file descriptors. */
const CREATION_RETRY_MS = 1000;

export interface PartitionWorkerOptions {
  readonly localId: number;
  readonly logs: LogManager;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Called when a replica's registration has been processed. `directoryId` is the directory to report to the
   * controller, or null if there is nothing to report.
   */
  readonly onAssigned: (
    partition: Partition,
    registration: PartitionRegistration,
    directoryId: Uuid | null,
  ) => void;
  /** Called for each attempt to create a log that fails for lack of disk space or file descriptors. */
  readonly onCreationFailed: (partition: Partition, error: Error) => void;
}

/** Executes partition work: loads, creates and deletes logs, and makes replicas leaders or followers. */
export class PartitionWorker {
  readonly #options: PartitionWorkerOptions;
  readonly #queue: PartitionWorkQueue;
  readonly #logConfigOf: (topic: string) => LogConfig;
  readonly #replicaLogs: ReplicaLogs;
  /** Assignments that are queued but not yet applied. */
  readonly #pending = new Map<Partition, Assignment>();
  /** The latest assignment of each partition that has a log but no role yet. Null after `enableRoles`. */
  #deferredRoles: Map<Partition, Assignment> | null = new Map();
  /** The latest assignment of each partition whose log creation is to be retried. */
  readonly #failedCreations = new Map<Partition, Assignment>();
  #retryTimer: TimerHandle | null = null;

  constructor(
    options: PartitionWorkerOptions,
    queue: PartitionWorkQueue,
    logConfigOf: (topic: string) => LogConfig,
  ) {
    this.#options = options;
    this.#queue = queue;
    this.#logConfigOf = logConfigOf;
    this.#replicaLogs = new ReplicaLogs(options.logs, options.localId, options.logger);
  }

  pendingAssignment(partition: Partition): Assignment | undefined {
    return this.#pending.get(partition);
  }

  scheduleAssignment(work: Assignment): void {
    assert(!this.#pending.has(work.partition), 'a replica must have at most one pending assignment');
    this.#pending.set(work.partition, work);
    this.#queue.add(work);
  }

  cancelAssignment(partition: Partition): void {
    this.#pending.delete(partition);
    this.#failedCreations.delete(partition);
  }

  scheduleDeletion({ topic, topicId, partition }: Partition): void {
    this.#queue.add({ kind: 'delete', topic, topicId, partition });
  }

  /** Applies the deferred role changes. Later role changes are no longer deferred. */
  enableRoles(): void {
    const deferred = this.#deferredRoles?.values() ?? [];
    this.#deferredRoles = null;
    for (const work of deferred) if (!work.partition.stopped) this.#queue.add({ ...work, kind: 'role' });
    this.#queue.run();
  }

  /** Applies a pending assignment ahead of the queue if its log existed at startup. New logs must wait. */
  expedite(partition: Partition): void {
    if (this.#pending.size > 0 && !partition.isLeader) this.#assignOutOfOrder(partition);
  }

  /** Creates the directory of a new log in the background. Calls `done` synchronously if none is needed. */
  prepare(work: Assignment, done: () => void): void {
    if (work.partition.stopped || work.partition.log !== null) done();
    else this.#replicaLogs.prepare(logSpecOf(work), done);
  }

  execute(work: Work): void {
    if (work.kind === 'role') return work.partition.stopped ? undefined : applyRole(work);
    if (!this.#loadLog(work)) return;
    if (work.kind === 'assign') return this.#assign(work);
    const { topic, partition } = work;
    if (work.kind === 'delete') return this.#replicaLogs.delete(topic, partition, work.topicId);
    const { logs } = this.#options;
    const log = logs.get(topic, partition);
    if (log !== null) logs.markStray(log);
  }

  notifyAssigned(partition: Partition, registration: PartitionRegistration): void {
    const directoryId = this.#replicaLogs.directoryToReport(partition.log, registration);
    this.#options.onAssigned(partition, registration, directoryId);
  }

  stop(): void {
    this.#pending.clear();
    this.#failedCreations.clear();
    if (this.#retryTimer !== null) this.#options.clock.cancel(this.#retryTimer);
  }

  /**
   * Loads the log that `work` refers to, if it is not open yet. Returns false if the log needs recovery:
   * other work proceeds, and `work` is queued again afterwards.
   */
  #loadLog(work: Exclude<Work, { kind: 'role' }>): boolean {
    const { logs } = this.#options;
    const { topic, partition } = work.kind === 'assign' ? work.partition : work;
    // Only assignments become obsolete. The log of a removed partition must be loaded to be deleted.
    const isObsolete =
      work.kind === 'assign' && (work.partition.stopped || this.#pending.get(work.partition) !== work);
    if (isObsolete || !logs.isLazy(topic, partition)) return true;
    // `load` calls back synchronously unless the log needs recovery.
    let isLoaded = false;
    let isAsync = false;
    logs.load(topic, partition, () => {
      isLoaded = true;
      if (!isAsync) return;
      this.#queue.add(work);
      this.#queue.run();
    });
    isAsync = true;
    return isLoaded;
  }

  #assign(work: Assignment): void {
    const { topic, partition, registration } = work;
    // The assignment has already been expedited or cancelled.
    if (this.#pending.get(partition) !== work) return;
    this.#pending.delete(partition);
    if (partition.stopped) return this.#options.logs.factory.cancelPrepare(topic.name, partition.partition);
    if (partition.log === null && !this.#attachLog(work)) return;
    assert(partition.log?.topicId === topic.id, 'the log of a replica must have its topic ID');
    if (this.#deferredRoles === null) applyRole(work);
    else {
      this.#deferredRoles.set(partition, work);
      // Start flushing recovered records now, since a leader's high watermark may have to wait for them.
      if (partition.log.wasEverWritten) partition.log.flush(() => undefined);
    }
    this.notifyAssigned(partition, registration);
  }

  #assignOutOfOrder(partition: Partition): void {
    const work = this.#pending.get(partition);
    if (work?.existedAtStartup !== true || !this.#queue.isStarted) return;
    const { logs } = this.#options;
    const { topic, partition: index } = partition;
    if (logs.isLazy(topic, index)) {
      if (work.isExpedited !== true) logs.load(topic, index, () => this.#assignOutOfOrder(partition));
      work.isExpedited = true;
    } else if (partition.log !== null || logs.get(topic, index) !== null) {
      this.#assign(work);
    }
  }

  /** Finds or creates the log. On failure, marks the partition offline and returns false. */
  #attachLog(work: Assignment): boolean {
    const { topic, partition } = work;
    const { logger } = this.#options;
    try {
      partition.attach(this.#replicaLogs.getOrCreate(logSpecOf(work), this.#logConfigOf(topic.name)));
      return true;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      const isRetriable = error.cause instanceof DiskError && isResourceExhausted(error.cause);
      // Log only the first failure.
      if (work.isRetry !== true) {
        const { partition: index } = partition;
        logger.error('Failed to open or create the log; the replica on this broker is offline', {
          event: 'replica.offline',
          topic: topic.name,
          partition: index,
          error,
        });
      }
      partition.markOffline();
      if (isRetriable) this.#scheduleRetry(work, error);
      else this.notifyAssigned(partition, work.registration);
      return false;
    }
  }

  #scheduleRetry(work: Assignment, error: Error): void {
    this.#options.onCreationFailed(work.partition, error);
    this.#failedCreations.set(work.partition, work);
    const { clock } = this.#options;
    this.#retryTimer ??= clock.schedule(clock.monotonicMs() + CREATION_RETRY_MS, () => {
      this.#retryTimer = null;
      for (const failed of this.#failedCreations.values())
        if (failed.partition.log === null && !this.#pending.has(failed.partition))
          this.scheduleAssignment({ ...failed, isRetry: true });
      this.#failedCreations.clear();
      this.#queue.run();
    });
  }
}
