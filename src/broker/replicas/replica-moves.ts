import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import { completeDisk, readAndRelease } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import { confirmedBatches } from '../../log/append/confirmed-batches.ts';
import { hasEpochGap } from '../../log/append/epoch-gap.ts';
import { LeaderEpochCache } from '../../log/index/leader-epoch-cache.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicationQuota } from '../../replication/replication-quota.ts';

/** Bytes copied per step. Reading and validating them blocks the event loop for about a millisecond. */
const STEP_BYTES = 256 * 1024;
/** Once the future log is at most this far behind, appends are paused and the rest is copied. */
const FINISH_BYTES = STEP_BYTES;
const MAX_CONCURRENT_MOVES = 2;
const BLOCKED_POLL_MS = 100;
/** File system limit on the length of a directory name. */
const MAX_NAME_LENGTH = 255;
/**
 * Length of the longest suffix of a future log's directory name: `-2147483647.`, 32 hex digits and `-future`.
 */
const FUTURE_SUFFIX_LENGTH = 51;
const UNREADABLE_SOURCE_ERROR = 'KAFKA_STORAGE_ERROR: cannot read the source log';

export interface ReplicaMovesOptions {
  readonly logs: LogManager;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly find: (topic: string, partition: number) => Partition | null;
  /** Called when a replica has moved, so that the controller can be notified. */
  readonly onMoved: (partition: Partition, directoryId: Uuid) => void;
  /** Shared by all moves. */
  readonly quota: ReplicationQuota;
}

/** Called with null if a step succeeded, otherwise with the reason for the failure. */
type StepCallback = (failure: string | null) => void;

interface Move {
  readonly partition: Partition;
  readonly log: PartitionLog;
  readonly future: PartitionLog;
  /** False while the move waits for one of the `MAX_CONCURRENT_MOVES` slots. */
  running: boolean;
  /** Whether the move has completed, failed or been canceled. */
  ended: boolean;
  /** Set while the move is throttled. */
  timer: TimerHandle | null;
  /** Whether appends are paused so that the future log can replace the current log. */
  isFinishing: boolean;
  /** Destination requested while the move was finishing. The next move starts when this one ends. */
  nextPath: string | null;
}

/**
 * Moves replicas between this broker's log directories (KIP-113). A future log is filled in small background
 * steps while the current log stays in use. Once it has nearly caught up, appends are paused, the rest is
 * copied and flushed, and the future log replaces the current log.
 */
export class ReplicaMoves {
  readonly #options: ReplicaMovesOptions;
  readonly #moves = new Set<Move>();
  #closed = false;

  constructor(options: ReplicaMovesOptions) {
    this.#options = options;
  }

  /** Restarts the moves that the last shutdown interrupted. Call it once the partitions have settled. */
  resume(): void {
    const { logs } = this.#options;
    for (const { topic, partition, directory } of logs.futures.unfinishedMoves) {
      const restart = (): void => {
        if (!this.#closed) this.#move(topic, partition, directory.path);
      };
      logs.afterLoad(topic, partition, restart);
    }
  }

  /**
   * Starts moving a replica to the directory at `path`. Naming its current directory cancels a move in
   * progress.
   */
  move(topic: string, index: number, path: string): ErrorCode {
    const directory = this.#options.logs.directories.find((candidate) => candidate.path === path);
    if (directory?.cordoned === true && !directory.offline) return ErrorCode.INVALID_REPLICA_ASSIGNMENT;
    const errorCode = this.#move(topic, index, path);
    const { futures } = this.#options.logs;
    // `resume` must not undo this request.
    if (errorCode === ErrorCode.NONE)
      futures.unfinishedMoves = futures.unfinishedMoves.filter(
        (move) => move.topic !== topic || move.partition !== index,
      );
    return errorCode;
  }

  /** Ignores cordoning, which does not affect moves that were already accepted. */
  #move(topic: string, index: number, path: string): ErrorCode {
    const { logs, find } = this.#options;
    if (topic.length + FUTURE_SUFFIX_LENGTH > MAX_NAME_LENGTH) return ErrorCode.INVALID_TOPIC_EXCEPTION;
    const directory = logs.directories.find((candidate) => candidate.path === path);
    if (directory === undefined) return ErrorCode.LOG_DIR_NOT_FOUND;
    if (directory.offline) return ErrorCode.KAFKA_STORAGE_ERROR;
    const partition = find(topic, index);
    if (partition === null) {
      // As in Kafka, the directory is remembered in case the replica is assigned to this broker later.
      logs.factory.setPreferredDirectory(topic, index, directory);
      return ErrorCode.REPLICA_NOT_AVAILABLE;
    }
    if (logs.isLoading(topic, index)) return ErrorCode.REPLICA_NOT_AVAILABLE;
    const { log } = partition;
    if (log === null || log.offline) return ErrorCode.KAFKA_STORAGE_ERROR;
    const existing = [...this.#moves].find(
      (move) => !move.ended && move.log.topic === topic && move.log.partition === index,
    );
    // The move may be that of an earlier replica with the same name, and not have noticed its removal yet.
    const isSameReplica = existing?.partition === partition;
    if (existing?.isFinishing === true) {
      if (!isSameReplica) return ErrorCode.REPLICA_NOT_AVAILABLE;
      existing.nextPath = path;
      return ErrorCode.NONE;
    }
    if (isSameReplica && existing.future.directory === directory) return ErrorCode.NONE;
    if (existing !== undefined) this.#cancel(existing);
    if (log.directory === directory) return ErrorCode.NONE;
    // An offline directory may contain another future log of the same partition.
    if (logs.directories.some(({ offline }) => offline)) return ErrorCode.KAFKA_STORAGE_ERROR;
    return this.#start(partition, log, directory);
  }

  /** Stops all moves. They restart at the next startup. */
  close(): void {
    this.#closed = true;
    for (const move of this.#moves) if (!move.ended) this.#drop(move, false);
    this.#moves.clear();
  }

  #start(partition: Partition, log: PartitionLog, directory: LogDirectory): ErrorCode {
    const { logs, logger } = this.#options;
    try {
      const baseOffset = firstBatchOffset(log);
      if (baseOffset === null) return ErrorCode.KAFKA_STORAGE_ERROR;
      const future = logs.futures.create(log, directory, baseOffset);
      // Discard truncations from before the move.
      log.takeTruncationOffset();
      logger.info('Moving replica to another log directory', {
        event: 'replica.move_started',
        from: log.path,
        to: future.path,
      });
      this.#moves.add({
        partition,
        log,
        future,
        running: false,
        ended: false,
        isFinishing: false,
        nextPath: null,
        timer: null,
      });
      this.#runNext();
      return ErrorCode.NONE;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn('Failed to start moving replica to another log directory', {
        event: 'replica.move_start_failed',
        path: log.path,
        to: directory.path,
        error,
      });
      return ErrorCode.KAFKA_STORAGE_ERROR;
    }
  }

  #runNext(): void {
    let running = 0;
    for (const move of this.#moves) if (move.running) running++;
    for (const move of this.#moves) {
      if (running >= MAX_CONCURRENT_MOVES || this.#closed) return;
      if (move.running) continue;
      move.running = true;
      running++;
      this.#scheduleStep(move);
    }
  }

  #scheduleStep(move: Move): void {
    this.#options.clock.defer(() => this.#step(move));
  }

  #step(move: Move): void {
    if (this.#hasEnded(move)) return;
    const { log, future } = move;
    const onStep: StepCallback = (failure) =>
      failure === null ? this.#scheduleStep(move) : this.#fail(move, failure);
    if (maybeTruncateFuture(move, this.#options.clock, onStep)) return;
    const { clock, quota } = this.#options;
    const nowMs = clock.monotonicMs();
    // Finishing pauses appends until the log is idle, so it must not start during a segment swap. The copy
    // of an unconfirmed batch would count as confirmed.
    const isBlocked = log.isSwappingSegments || log.refetchOffset !== null;
    const waitMs = isBlocked ? BLOCKED_POLL_MS : quota.waitMs(nowMs);
    if (waitMs > 0) {
      move.timer = clock.schedule(nowMs + waitMs, () => this.#step(move));
      return;
    }
    if (log.backlogBytes(future.logEndOffset, log.logEndOffset) <= FINISH_BYTES) return this.#finish(move);
    this.#copyChunk(move, (failure) => (failure === null ? this.#step(move) : this.#fail(move, failure)));
  }

  /** Calls `done` in a later event loop iteration. An exception fails only this move. */
  #copyChunk(move: Move, done: StepCallback): void {
    let isFinished = false;
    const finish: StepCallback = (failure) => {
      if (!isFinished) this.#options.clock.defer(() => done(failure));
      isFinished = true;
    };
    try {
      this.#appendChunk(move, finish);
    } catch (error) {
      finish(move.future.tasks.contain('move', error).message);
    }
  }

  #appendChunk({ log, future }: Move, done: StepCallback): void {
    const offset = Math.max(future.logEndOffset, log.localStartOffset);
    const fail = (failure: string): void => {
      // Reports the source if that is the cause.
      log.corruption.verifyInBackground(offset, STEP_BYTES);
      done(failure);
    };
    const read = log.read(offset, {
      maxBytes: STEP_BYTES,
      upperBoundOffset: log.logEndOffset,
      minOneBatch: true,
      checkOffsets: 'first',
      correctsEpochs: true,
    });
    const buffer = read.range === null ? null : readAndRelease(read.range);
    if (buffer === null) return fail(UNREADABLE_SOURCE_ERROR);
    const previousEndOffset = future.logEndOffset;
    this.#options.quota.record(buffer.length, this.#options.clock.monotonicMs());
    if (log.corruption.hasRebuiltEpochs) future.corruption.setRebuiltEpochs(true);
    const records = confirmedBatches(buffer, future.expectsGaps);
    return future.append(
      {
        buffer,
        start: 0,
        end: records.length,
        leaderEpoch: -1,
        sourceEpochs: hasEpochGap(records, future) ? new LeaderEpochCache(log.tier.epochs) : undefined,
        origin: 'replica',
        produceVersion: 0,
        nowMs: this.#options.clock.wallMs(),
      },
      ({ errorCode, errorMessage }) => {
        if (errorCode !== ErrorCode.NONE) fail(`${errorName(errorCode)}: ${errorMessage}`);
        else if (future.logEndOffset > previousEndOffset) done(null);
        else fail(`the batch at offset ${previousEndOffset} is corrupt`);
      },
    );
  }

  /** Pauses appends and copies the remaining bytes. */
  #finish(move: Move): void {
    const { partition, log, future } = move;
    assert(move.running && !move.isFinishing, 'only a running move can finish, and only once');
    move.isFinishing = true;
    partition.replaceLog((swapLog) => {
      const done = (replacement: PartitionLog | null): void => {
        swapLog(replacement);
        this.#options.clock.defer(() => this.#startNextMove(move));
      };
      const copyRest = (): void => {
        if (this.#hasEnded(move)) return done(null);
        const onStep: StepCallback = (failure) =>
          failure === null ? copyRest() : this.#abortFinish(move, failure, done);
        if (maybeTruncateFuture(move, this.#options.clock, onStep)) return;
        if (log.logEndOffset > future.logEndOffset) return this.#copyChunk(move, onStep);
        return this.#replace(move, done);
      };
      copyRest();
    });
  }

  #startNextMove({ partition, nextPath }: Move): void {
    if (nextPath !== null && !this.#closed && !partition.stopped)
      this.#move(partition.topic, partition.partition, nextPath);
  }

  #replace(move: Move, done: (replacement: PartitionLog | null) => void): void {
    const { logs, logger, onMoved } = this.#options;
    const { partition, log, future } = move;
    assert(move.isFinishing, 'appends must be paused while a log is replaced');
    future.updateConfig(log.config);
    // An epoch without records was not copied with the batches.
    if (log.latestEpoch > future.latestEpoch) future.assignEpoch(log.latestEpoch, log.logEndOffset);
    future.advanceLogStart(log.logStartOffset);
    if (log.corruption.isRecreated) future.corruption.setRecreated(true);
    future.flush((error) => {
      if (this.#hasEnded(move)) return done(null);
      if (error !== null) return this.#abortFinish(move, error.message, done);
      if (future.hasFoundLoss) return this.#abortFinish(move, 'the copy is corrupt', done);
      const from = log.path;
      return logs.futures.replaceCurrent(log, future, (failure, isPromoted) => {
        // Once the directories have been renamed, the move cannot be undone, even after an I/O error.
        if (failure !== null && !isPromoted) return this.#abortFinish(move, failure.message, done);
        this.#moves.delete(move);
        move.ended = true;
        logger.info('Moved replica to another log directory', {
          event: 'replica.move_completed',
          from,
          to: future.path,
        });
        done(future);
        if (!partition.stopped) onMoved(partition, future.directoryId);
        return this.#runNext();
      });
    });
  }

  #abortFinish(move: Move, reason: string, done: (replacement: PartitionLog | null) => void): void {
    done(null);
    this.#fail(move, reason);
  }

  #fail(move: Move, reason: string): void {
    if (this.#hasEnded(move)) return;
    this.#options.logger.error('Failed to move replica to another log directory; abandoning the move', {
      event: 'replica.move_failed',
      path: move.log.path,
      to: move.future.directory.path,
      reason,
    });
    this.#cancel(move);
  }

  /** Whether the move has ended. Cancels it if the replica has stopped, changed its log or gone offline. */
  #hasEnded(move: Move): boolean {
    if (move.ended || this.#closed) return true;
    if (!move.partition.stopped && move.partition.log === move.log && !move.log.offline) return false;
    this.#cancel(move);
    return true;
  }

  #cancel(move: Move): void {
    assert(!move.ended, 'move has already ended');
    this.#moves.delete(move);
    this.#drop(move, true);
    this.#runNext();
  }

  #drop(move: Move, deleteFiles: boolean): void {
    move.ended = true;
    if (move.timer !== null) this.#options.clock.cancel(move.timer);
    this.#options.logs.futures.drop(move.future, deleteFiles);
  }
}

/**
 * Applies to the future log any truncation of the current log since the last call, and restarts it if
 * retention has overtaken it. Returns false, without calling `done`, if there is nothing to truncate.
 */
function maybeTruncateFuture({ log, future }: Move, clock: Clock, done: StepCallback): boolean {
  const truncatedTo = log.takeTruncationOffset();
  const hasPrefix = future.logStartOffset <= log.logStartOffset && truncatedTo > future.localStartOffset;
  if (
    log.logStartOffset < log.localStartOffset &&
    (!hasPrefix || future.logEndOffset < log.localStartOffset)
  ) {
    runSteps(clock, copyRemotePrefix(log, future), (error) => {
      if (error !== null && !(error instanceof DiskError)) throw error;
      done(error === null || error.code === 'ECANCELED' ? null : error.message);
    });
    return true;
  }
  const onTruncated = (error: DiskError | null): void => done(error?.message ?? null);
  const isTruncated = truncatedTo < future.logEndOffset;
  if (isTruncated && truncatedTo > future.localStartOffset) {
    future.truncateTo(truncatedTo, onTruncated);
    return true;
  }
  if (!isTruncated && future.logEndOffset >= log.localStartOffset) return false;
  // Merely skipping deleted batches would leave the transactions open whose markers were among them.
  const startOffset = firstBatchOffset(log);
  if (!isTruncated && startOffset === future.logEndOffset) return false;
  if (startOffset === null) done(UNREADABLE_SOURCE_ERROR);
  else future.truncateFullyAndStartAt(startOffset, onTruncated);
  return true;
}

/**
 * Restarts the future log at the local start of a tiered log.
 * @throws DiskError
 */
function* copyRemotePrefix(log: PartitionLog, future: PartitionLog): Steps<void> {
  future.updateConfig(log.config);
  // If the log changes meanwhile, the next step finds an empty future log and tries again.
  yield* completeDisk((done) => future.truncateFullyAndStartAt(log.logStartOffset, done));
  const prefix = yield* log.tier.prefix();
  yield* completeDisk((done) => future.restartAfter(prefix, done));
}

/**
 * Returns the offset at which a future log must start: the lower of the first batch's base offset and the log
 * start offset, or the log end offset if the log is empty. Returns null if the log cannot be read.
 */
function firstBatchOffset(log: PartitionLog): number | null {
  if (log.localStartOffset === log.logEndOffset) return log.logEndOffset;
  const { range } = log.read(log.localStartOffset, {
    maxBytes: 1,
    upperBoundOffset: log.logEndOffset,
    minOneBatch: true,
  });
  if (range === null) return null;
  try {
    // A batch starts with its 8-byte base offset.
    const head = Buffer.allocUnsafe(8);
    range.read(head, 0, 0, head.length);
    // The header offset can exceed the log start offset: a legacy wrapper stores the offset of its last
    // message, and compaction may leave a gap.
    return Math.min(Number(head.readBigInt64BE(0)), log.localStartOffset);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return null;
  } finally {
    range.release();
  }
}
