import { ErrorCode, errorName } from '../../../base/errors.ts';
import { runSteps, type Steps, stepsWhile } from '../../../base/steps.ts';
import type { TimerHandle } from '../../../io/clock.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import { formatBackupId } from '../../../mirroring/bucket/backup-keys.ts';
import type { BackupStatus } from '../../../mirroring/bucket/backup-status.ts';
import type { Partition } from '../../../replication/partition.ts';
import { attempt, TieringError } from '../../../tiering/tasks/tiering-error.ts';
import type { BackupContext } from './backup-context.ts';
import { BackupStore } from './backup-store.ts';
import { CompactedBackup } from './compacted-backup.ts';
import { StateBackup } from './state-backup.ts';

/** The longest delay after startup or an incomplete round, and the shortest between two warnings. */
const RETRY_MS = 60_000;
const LOSS_POLL_MS = 1000;

interface Task {
  run(): Steps<void>;
}
type TaskClass = new (context: BackupContext, store: BackupStore) => Task;

/** Periodically uploads this broker's part of what a restore needs besides the remote segments. */
export class Backup {
  readonly #context: BackupContext;
  /** Separate, so that a large copy does not delay the group offsets. */
  readonly #loops: readonly [BackupLoop, BackupLoop];

  constructor(context: BackupContext) {
    this.#context = context;
    this.#loops = [new BackupLoop(context, StateBackup), new BackupLoop(context, CompactedBackup)];
  }

  get status(): BackupStatus {
    const { intervalMs, ports } = this.#context;
    const [state, copies] = this.#loops;
    return {
      intervalMs,
      ageMs: ports.clock.monotonicMs() - Math.min(state.currentMs, copies.currentMs),
      failureCount: state.failureCount + copies.failureCount,
      uploadedBytes: state.uploadedBytes + copies.uploadedBytes,
      kept: [...(copies.store?.keptVersions('copy') ?? []), ...(state.store?.keptVersions('groups') ?? [])],
      problem: state.problem ?? copies.problem,
    };
  }

  /** Closing the store cancels the uploads in flight. */
  close(): void {
    for (const loop of this.#loops) loop.close();
  }
}

class BackupLoop {
  /** When the last complete round began, by the monotonic clock. */
  currentMs: number;
  failureCount = 0;
  uploadedBytes = 0;
  problem: BackupStatus['problem'] = null;
  readonly #context: BackupContext;
  readonly #taskClass: TaskClass;
  #target: { readonly store: BackupStore; readonly task: Task } | null = null;
  #timer: TimerHandle;
  /** The replicas with lost records when the last round began. */
  #seenLosses: ReadonlySet<Partition> = new Set();
  #warnedMs = -Infinity;
  #isClosed = false;

  constructor(context: BackupContext, taskClass: TaskClass) {
    const { clock } = context.ports;
    this.#context = context;
    this.#taskClass = taskClass;
    this.currentMs = clock.monotonicMs();
    this.#timer = this.#schedule(this.currentMs + Math.min(context.intervalMs, RETRY_MS));
  }

  get store(): BackupStore | undefined {
    return this.#target?.store;
  }

  close(): void {
    this.#isClosed = true;
    this.#context.ports.clock.cancel(this.#timer);
  }

  /** A loss starts the round early, because its evidence may not survive a restart or a reassignment. */
  #schedule(dueMs: number): TimerHandle {
    const { clock } = this.#context.ports;
    const wakeMs = Math.min(dueMs, clock.monotonicMs() + LOSS_POLL_MS);
    return clock.schedule(wakeMs, () => {
      if (wakeMs === dueMs || this.#losses().some((replica) => !this.#seenLosses.has(replica))) this.#start();
      else this.#timer = this.#schedule(dueMs);
    });
  }

  #losses(): Partition[] {
    const replicas = this.#context.corruptReplicas.withLostRecords();
    return replicas.filter((replica) => replica.isLeader && replica.hasCurrentHighWatermark);
  }

  #start(): void {
    const {
      intervalMs,
      ports: { clock },
    } = this.#context;
    const startedMs = clock.monotonicMs();
    runSteps(
      clock,
      stepsWhile(() => !this.#isClosed, attempt(this.#run())),
      (error, outcome) => {
        if (error !== null) throw error;
        if (this.#isClosed) return;
        if (outcome instanceof TieringError) this.#onFailure(outcome.message);
        else if (outcome === 'complete') {
          this.currentMs = startedMs;
          this.problem = null;
        }
        const dueMs =
          outcome === 'complete'
            ? startedMs + intervalMs
            : clock.monotonicMs() + Math.min(intervalMs, RETRY_MS);
        this.#timer = this.#schedule(dueMs);
      },
    );
  }

  *#run(): Steps<'complete' | 'postponed'> {
    const { metadataCache, partitions, clusterId, hasRecentHeartbeat, createMetadataTopic } = this.#context;
    if (!partitions.settled) yield (resume) => partitions.onceSettled(resume);
    if (!hasRecentHeartbeat()) return 'postponed';
    this.#seenLosses = new Set(this.#losses());
    const { topics, acls } = metadataCache.image;
    if (topics.size + acls.records.size === 0) return 'complete';
    const instanceId = topics.byName(REMOTE_LOG_METADATA_TOPIC)?.id;
    if (instanceId === undefined) {
      const errorCode = createMetadataTopic();
      if (errorCode === ErrorCode.NONE) return 'postponed';
      throw new TieringError(
        'metadata',
        `cannot create ${REMOTE_LOG_METADATA_TOPIC}: ${errorName(errorCode)}`,
      );
    }
    const backupId = formatBackupId(clusterId, instanceId);
    if (this.#target?.store.backupId !== backupId) {
      const store = new BackupStore(this.#context, backupId, (bytes) => (this.uploadedBytes += bytes));
      this.#target = { store, task: new this.#taskClass(this.#context, store) };
    }
    yield* this.#target.store.refresh();
    yield* this.#target.task.run();
    return 'complete';
  }

  #onFailure(message: string): void {
    const {
      logger,
      ports: { clock },
    } = this.#context;
    this.failureCount++;
    this.problem = { message, sinceMs: this.problem?.sinceMs ?? clock.wallMs() };
    if (clock.monotonicMs() - this.#warnedMs < RETRY_MS) return;
    this.#warnedMs = clock.monotonicMs();
    logger.warn('Backup to remote storage failed; retrying', { event: 'backup.failed', why: message });
  }
}
