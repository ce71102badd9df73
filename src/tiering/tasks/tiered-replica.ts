import { backoffMsFor } from '../../base/backoff.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Partition } from '../../replication/partition.ts';
import { findSegment, nextUploadOffset, uploadedEndOffset } from '../metadata/lineage.ts';
import type { RemotePartition } from '../metadata/remote-partition.ts';
import { type RemoteSegment, SegmentState } from '../metadata/remote-segment.ts';
import type { TieredReplicaStatus, TieringProblem } from '../tiering-status.ts';
import { resumeLeader } from './leader-prefix.ts';
import { deleteLocalSegments } from './local-retention.ts';
import { checkContiguous, firstExistingOffset, restoreEpochs } from './reconciliation.ts';
import type { RemoteDeleter } from './remote-deleter.ts';
import { SegmentUpload } from './segment-upload.ts';
import { commitState, SETTLE_MS, type TieringContext } from './tiering-context.ts';
import { attempt, MissingObjectError, TieringError } from './tiering-error.ts';
import { obsoleteSegments, retainedStartOffset, startOffsetAfterCorruption } from './total-retention.ts';
import { checkSameStore, hasAnyObject } from './upload-checks.ts';

/** While this many failed uploads await their cleanup, retries are rare, since each adds metadata. */
const MAX_FAILED_UPLOADS = 4;
const RARE_RETRY_MS = 300_000;

/** A recurring part of a replica's work, with its own schedule and backoff. */
interface Task {
  readonly name: 'load' | 'copy' | 'local-retention' | 'retention' | 'deletion';
  isRunning: boolean;
  dueMs: number;
  failures: number;
  problem: TieringProblem | null;
}

/** `soon` is the next poll, and `later` is after `remote.log.manager.task.interval.ms`. */
type NextRun = 'now' | 'soon' | 'later';

function newTask(name: Task['name']): Task {
  return { name, isRunning: false, dueMs: 0, failures: 0, problem: null };
}

/**
 * The tiering work of one replica for one leader epoch. After the remote metadata is loaded, its tasks run
 * concurrently, so that a slow upload does not hold up the deletion of local segments.
 */
export class TieredReplica {
  readonly #context: TieringContext;
  readonly #deleter: RemoteDeleter;
  readonly #replica: Partition;
  readonly #log: PartitionLog;
  readonly #remote: RemotePartition;
  readonly #leaderEpoch: number;
  readonly #isLeader: boolean;
  readonly #load = newTask('load');
  readonly #copy = newTask('copy');
  readonly #localRetention = newTask('local-retention');
  readonly #retention = newTask('retention');
  readonly #deletion = newTask('deletion');
  readonly #firstSeenMs = new WeakMap<RemoteSegment, number>();
  #isLoaded = false;
  #isContiguous = false;
  #isSameStore = false;
  #isClosed = false;
  #upload: SegmentUpload | null = null;
  #recopiedOffset = -1;
  #lastUploadMs = -Infinity;
  #lastRollMs = -Infinity;
  /** The segments below `offset` have been due since `sinceMs`. */
  #backlog: { readonly offset: number; readonly sinceMs: number } | null = null;
  /** The state at the last poll. A change makes the affected tasks due. */
  #seen = { activeOffset: -1, startOffset: -1, remoteBytes: -1, config: {} };

  /** @param replica must have a log */
  constructor(context: TieringContext, deleter: RemoteDeleter, replica: Partition) {
    this.#context = context;
    this.#deleter = deleter;
    this.#replica = replica;
    this.#log = replica.log as PartitionLog;
    this.#remote = context.catalog.getOrAdd(replica);
    this.#leaderEpoch = replica.leaderEpoch;
    this.#isLeader = replica.isLeader;
  }

  /** Once false, the instance must be closed and replaced. */
  get isCurrent(): boolean {
    const { log, leaderEpoch, isLeader } = this.#replica;
    const hasSameRole = leaderEpoch === this.#leaderEpoch && isLeader === this.#isLeader;
    const hasSameState = log === this.#log && this.#context.catalog.get(this.#remote) === this.#remote;
    return !this.#isClosed && hasSameRole && hasSameState && !this.#log.offline;
  }

  close(): void {
    this.#isClosed = true;
    this.#upload?.cancelIfUnwanted();
  }

  /** Starts the tasks that are due. */
  poll(): void {
    this.#upload?.cancelIfUnwanted();
    if (!this.isCurrent) return;
    if (!this.#isLoaded || this.#replica.pendingResumption !== null)
      return this.#runIfDue(this.#load, () => this.#loadMetadata());
    this.#noticeChanges();
    this.#runIfDue(this.#localRetention, () => this.#applyLocalRetention());
    if (!this.#isLeader) return;
    this.#runIfDue(this.#retention, () => this.#applyRetention());
    this.#runIfDue(this.#deletion, () => this.#deleteObsolete());
    this.#runIfDue(this.#copy, () => this.#copyNext());
  }

  #noticeChanges(): void {
    const { tier, logStartOffset: startOffset, config } = this.#log;
    const before = this.#seen;
    const activeOffset = tier.segmentStart(Infinity);
    const remoteBytes = this.#remote.finishedBytes;
    this.#seen = { activeOffset, startOffset, remoteBytes, config };
    if (config !== before.config) expedite(this.#copy, this.#localRetention, this.#retention, this.#deletion);
    if (startOffset !== before.startOffset) expedite(this.#deletion);
    if (activeOffset !== before.activeOffset || remoteBytes !== before.remoteBytes)
      expedite(this.#copy, this.#localRetention);
  }

  #runIfDue(task: Task, start: () => Steps<NextRun>): void {
    const { clock, config } = this.#context;
    if (task.isRunning || task.dueMs > clock.monotonicMs() || !this.isCurrent) return;
    task.isRunning = true;
    task.dueMs = clock.monotonicMs() + config().get('remote.log.manager.task.interval.ms');
    runSteps(clock, this.#log.tasks.guard('tiering', attempt(start())), (error, outcome) => {
      if (error !== null) throw error;
      task.isRunning = false;
      if (!this.isCurrent) return;
      if (outcome instanceof TieringError) return this.#onFailure(task, outcome);
      if (outcome !== 'later') task.dueMs = 0;
      if (outcome === 'soon') return;
      task.failures = 0;
      task.problem = null;
      if (outcome === 'now') clock.defer(() => this.poll());
    });
  }

  #onFailure(task: Task, { kind, message }: TieringError): void {
    const { clock, config, failureLogger } = this.#context;
    const initialMs = config().get('remote.log.manager.task.retry.backoff.ms');
    const maxMs = Math.min(
      config().get('remote.log.manager.task.retry.backoff.max.ms'),
      config().get('remote.log.manager.task.interval.ms'),
    );
    task.dueMs = clock.monotonicMs() + backoffMsFor(task.failures++, initialMs, maxMs);
    if (kind === 'canceled') return;
    task.problem = { kind, message, sinceMs: task.problem?.sinceMs ?? clock.wallMs() };
    const { topic, partition } = this.#remote;
    const fields = { topic, partition, task: task.name, why: message };
    failureLogger.warn('Tiered storage task failed; retrying', { event: 'tiering.task_failed', ...fields });
  }

  *#loadMetadata(): Steps<NextRun> {
    yield* this.#context.metadataLog.commit(this.#remote, []);
    const resumption = this.#replica.pendingResumption;
    if (this.isCurrent && resumption !== null) yield* resumeLeader(this.#context, this.#log, resumption);
    if (this.isCurrent) yield* restoreEpochs(this.#remote, this.#log);
    if (this.isCurrent) yield* attempt(this.#log.tier.secureFirstSnapshot());
    this.#isLoaded = true;
    return 'now';
  }

  *#applyLocalRetention(): Steps<NextRun> {
    const log = this.#log;
    const { tiering } = log.config;
    if (tiering === null) return 'later';
    const endOffset = log.tier.breachedEndOffset(tiering, this.#context.clock.wallMs());
    const mayUpload = this.#isLeader && !tiering.isCopyDisabled;
    const maxOffset = Math.min(endOffset, mayUpload ? nextUploadOffset(this.#remote, log) : Infinity);
    const canRepair = !this.#isLeader || this.#replica.isr.length > 1;
    const outcome = yield* attempt(deleteLocalSegments(this.#context, log, maxOffset, canRepair));
    if (outcome instanceof MissingObjectError && mayUpload)
      yield* this.#context.pools.copier.run(this.#copyAgain(outcome));
    else if (outcome instanceof TieringError) throw outcome;
    if (outcome !== false) return 'now';
    const isActiveExpired = endOffset === log.logEndOffset && endOffset > log.tier.segmentStart(Infinity);
    if (isActiveExpired && !tiering.isCopyDisabled) yield* this.#rollExpired();
    return 'later';
  }

  /** Replaces an upload that the store has lost or corrupted, or that went to another store. */
  *#copyAgain(error: MissingObjectError): Steps<void> {
    const context = this.#context;
    const log = this.#log;
    const { startOffset, endOffset } = error.segment;
    const isLocal = startOffset >= log.localStartOffset && log.tier.segmentEnd(startOffset) === endOffset;
    // A store that keeps losing an upload must not cause a loop.
    if (!isLocal || this.#recopiedOffset === startOffset) throw error;
    const isSameStore =
      (yield* checkSameStore(context, this.#remote, log)) ||
      (yield* hasAnyObject(context, this.#remote, error.segment));
    // This broker may be the misconfigured one, and the others may have deleted their local copies.
    if (!isSameStore && this.#replica.replicaCount > 1) throw error;
    const isWanted = (): boolean => this.isCurrent && log.config.tiering?.isCopyDisabled === false;
    if (!(yield* new SegmentUpload(context, log, isWanted).run(startOffset, endOffset))) throw error;
    yield* commitState(context, log, [error.segment], SegmentState.DELETE_STARTED, isWanted);
    this.#recopiedOffset = startOffset;
    const fields = { topic: log.topic, partition: log.partition, startOffset, endOffset };
    context.logger.warn('Copied a segment again because its upload was missing or corrupt', {
      event: 'tiering.segment_recopied',
      ...fields,
      why: error.message,
    });
  }

  /** An idle active segment would stay forever. Backlogs and old timestamps must not cause tiny ones. */
  *#rollExpired(): Steps<void> {
    const { clock, config } = this.#context;
    const log = this.#log;
    const neededOffset = this.#isLeader ? log.tier.segmentStart(Infinity) : log.logEndOffset;
    if (!this.isCurrent || log.isTruncating || uploadedEndOffset(this.#remote, log) < neededOffset) return;
    if (clock.monotonicMs() - this.#lastRollMs < config().get('log.retention.check.interval.ms')) return;
    this.#lastRollMs = clock.monotonicMs();
    yield* log.sealActive();
  }

  *#copyNext(): Steps<NextRun> {
    const log = this.#log;
    const offset = nextUploadOffset(this.#remote, log);
    const dueOffset = yield* this.#copyDueOffset(offset);
    const endOffset = log.tier.segmentEnd(offset);
    if (endOffset > dueOffset || !this.isCurrent) {
      this.#backlog = null;
      return 'later';
    }
    const nowMs = this.#context.clock.monotonicMs();
    if (offset >= (this.#backlog?.offset ?? 0))
      this.#backlog = { offset: log.tier.segmentStart(dueOffset), sinceMs: nowMs };
    const maxEndOffset = Math.min(dueOffset, log.lastStableOffset, log.tier.segmentStart(Infinity));
    if (endOffset > maxEndOffset) return 'soon';
    const failed = this.#deleter.backlog(this.#remote).filter(({ wasFinished }) => !wasFinished);
    if (failed.length > 0) expedite(this.#deletion);
    const isFailing = this.#copy.failures > 0 && failed.length >= MAX_FAILED_UPLOADS;
    if (isFailing && nowMs - this.#lastUploadMs < RARE_RETRY_MS) return 'soon';
    if (!this.#isSameStore)
      yield* this.#context.pools.copier.run(checkSameStore(this.#context, this.#remote, log));
    this.#isSameStore = true;
    this.#lastUploadMs = nowMs;
    if (log.flushedEndOffset < endOffset) yield* completeDisk((done) => log.flush(done));
    const isWanted = (): boolean => this.isCurrent && log.config.tiering?.isCopyDisabled === false;
    this.#upload = new SegmentUpload(this.#context, log, isWanted);
    const upload = this.#upload.run(offset, Math.min(maxEndOffset, log.flushedEndOffset));
    const isCopied = yield* this.#context.pools.copier.run(upload);
    if (!isCopied) this.#backlog = null;
    return isCopied ? 'now' : 'later';
  }

  /** Returns the offset up to which sealed segments are due for upload (KIP-1241). */
  *#copyDueOffset(uploadedEnd: number): Steps<number> {
    const log = this.#log;
    const { tiering } = log.config;
    if (tiering === null || tiering.isCopyDisabled) return 0;
    // After an unclean election, a new follower may have no remote segment to continue from.
    const previous =
      uploadedEnd > log.logStartOffset ? findSegment(this.#remote, log, uploadedEnd - 1) : null;
    const isNeeded = previous !== null && previous.endOffset < previous.segment.endOffset;
    if (isNeeded && log.tier.segmentEnd(uploadedEnd) === Infinity) yield* log.sealActive();
    if (isNeeded || tiering.copyLagMs === 0 || tiering.copyLagBytes === 0) return log.logEndOffset;
    const nowMs = this.#context.clock.wallMs();
    const lag = { retentionMs: tiering.copyLagMs, retentionBytes: tiering.copyLagBytes };
    return Math.max(log.tier.breachedEndOffset(lag, nowMs), log.tier.breachedEndOffset(tiering, nowMs));
  }

  *#applyRetention(): Steps<NextRun> {
    const log = this.#log;
    const { config, logStartOffset } = log;
    if (config.tiering === null) return 'later';
    if (!this.#context.hasRecentHeartbeat()) return 'soon';
    yield* restoreEpochs(this.#remote, log);
    let offset = yield* firstExistingOffset(this.#context, this.#remote, log);
    if (offset <= logStartOffset)
      offset = yield* retainedStartOffset(this.#remote, log, this.#context.clock.wallMs());
    if (!this.isCurrent || log.config !== config) return 'soon';
    if (this.#copy.problem?.kind === 'local' && log.hasFoundLoss)
      offset = Math.max(offset, startOffsetAfterCorruption(log, this.#context.clock.wallMs()));
    if (offset > log.logStartOffset) {
      log.advanceLogStart(offset);
      const fields = { topic: log.topic, partition: log.partition, logStartOffset: offset };
      this.#context.logger.info('Advanced the log start offset past expired or deleted remote segments', {
        event: 'tiering.log_start_advanced',
        ...fields,
      });
      return 'now';
    }
    if (!this.#isContiguous) yield* checkContiguous(this.#remote, log);
    this.#isContiguous = true;
    return 'later';
  }

  *#deleteObsolete(): Steps<NextRun> {
    const log = this.#log;
    const { config } = log;
    const obsolete = yield* this.#findObsolete();
    // After a crash, the log must not start at records that are gone.
    if (obsolete.length > 0) yield* completeDisk((done) => log.saveLogStart(done));
    const isWanted = (): boolean =>
      this.isCurrent && log.config === config && this.#context.hasRecentHeartbeat();
    if (!isWanted()) return 'soon';
    return (yield* this.#deleter.delete(this.#remote, obsolete, isWanted)) ? 'now' : 'later';
  }

  *#findObsolete(): Steps<RemoteSegment[]> {
    const { clock, isSettled, metadataLog } = this.#context;
    const log = this.#log;
    const startMs = clock.monotonicMs();
    const isOld = (upload: RemoteSegment): boolean => {
      const sinceMs = this.#firstSeenMs.get(upload) ?? clock.monotonicMs();
      this.#firstSeenMs.set(upload, sinceMs);
      return startMs - sinceMs > SETTLE_MS;
    };
    const hasCopyingStopped = log.config.tiering?.isCopyDisabled === true && isSettled(log.topic);
    const view = { leaderEpoch: this.#leaderEpoch, nowMs: clock.wallMs(), hasCopyingStopped, isOld };
    const obsolete = obsoleteSegments(this.#remote, log, view);
    if (!obsolete.some(({ id }) => this.#remote.pending.has(id))) return obsolete;
    // An upload may look unfinished only because the catalog is behind.
    yield* metadataLog.commit(log, []);
    return this.isCurrent ? obsoleteSegments(this.#remote, log, view) : [];
  }

  /** @param readProblem reported unless a task has a problem too */
  status(readProblem: TieringProblem | null): TieredReplicaStatus {
    const { topic, topicId, partition, finished, finishedBytes } = this.#remote;
    const { tier, logStartOffset, localStartOffset, sizeBytes, config } = this.#log;
    const uploadedEnd = uploadedEndOffset(this.#remote, this.#log);
    const lagEnd = config.tiering?.isCopyDisabled === false ? tier.segmentStart(Infinity) : 0;
    const lag = tier.measure(tier.segmentStart(uploadedEnd), lagEnd);
    const deletable = finished
      .slice(0, this.#remote.indexAbove(logStartOffset))
      .concat(this.#deleter.backlog(this.#remote).map(({ segment }) => segment));
    const nowMs = this.#context.clock.monotonicMs();
    const tasks = [this.#load, this.#retention, this.#copy, this.#localRetention, this.#deletion];
    return {
      topic,
      topicId,
      partition,
      isLeader: this.#isLeader,
      isLoaded: this.#isLoaded,
      logStartOffset,
      localStartOffset,
      uploadedEndOffset: uploadedEnd,
      localBytes: sizeBytes,
      remoteBytes: finishedBytes,
      remoteSegments: finished.length,
      copyLagBytes: lag.sizeBytes,
      copyLagSegments: lag.count,
      copyOverdueMs: Math.floor(nowMs - (this.#backlog?.sinceMs ?? nowMs)),
      deleteLagBytes: deletable.reduce((sum, segment) => sum + segment.sizeBytes, 0),
      deleteLagSegments: deletable.length,
      problem: tasks.find(({ problem }) => problem !== null)?.problem ?? readProblem,
    };
  }
}

/** Does not shorten a backoff. */
function expedite(...tasks: Task[]): void {
  for (const task of tasks) if (task.failures === 0) task.dueMs = 0;
}
