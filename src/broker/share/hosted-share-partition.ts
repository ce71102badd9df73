import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { runSteps } from '../../base/steps.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import {
  AcknowledgeType,
  type AcknowledgementBatch,
  expandBatches,
} from '../../coordinator/share/acknowledgements.ts';
import type { AcquiredRange, AcquireRequest } from '../../coordinator/share/acquisition.ts';
import type { Lock } from '../../coordinator/share/in-flight-records.ts';
import { SharePartition } from '../../coordinator/share/share-partition.ts';
import {
  type DeliveryState,
  type SharePartitionKey,
  type StateResult,
  truncateState,
} from '../../coordinator/share/share-state.ts';
import type { StateBatch } from '../../coordinator/share/state-batches.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { ColdRead, type FileRange } from '../../io/disk.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Partition } from '../../replication/partition.ts';
import { ProgressLink, type ProgressWatcher } from '../../replication/progress-watcher.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { ShareStateClient } from '../coordinators/share-state-client.ts';
import type { DelayedOperation, WakeQueue } from '../replicas/wake-queue.ts';
import { type BatchQuery, readBatches } from './batch-reader.ts';
import { CoordinatorLink, type LoadedState } from './coordinator-link.ts';
import type { DeadLetterWriter } from './dead-letter-writer.ts';
import { divergenceOffset, epochHistoryOf } from './epoch-history.ts';
import { findStartOffset } from './offset-reset.ts';
import type { ShareCounters } from './share-counters.ts';
import type { ShareSettings, ShareSettingsCache } from './share-settings.ts';
import { findCorruptRanges } from './verified-batches.ts';

export interface SharePartitionHost {
  readonly clock: Clock;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly metadataCache: MetadataCache;
  readonly timerWheel: TimerWheel;
  readonly wakeQueue: WakeQueue;
  readonly settings: ShareSettingsCache;
  readonly stateClient: ShareStateClient;
  readonly deadLetters: DeadLetterWriter;
  readonly counters: ShareCounters;
}

export interface ShareError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/** A delayed ShareFetch. */
export interface ShareWaiter {
  /** Called when the partition may have records to acquire, or has been closed. */
  onPartitionReady(): void;
}

export interface WriteWaiter {
  readonly writeId: number;
  /** Called once, with null if the write has completed. */
  onWritten(error: ShareError | null): void;
}

export interface Delivery {
  readonly ranges: readonly AcquiredRange[];
  readonly count: number;
  /** The batches that contain the acquired records. The caller must release or send it. */
  readonly range: FileRange;
}

/** Consecutive background reads after which a read blocks, in case pages are evicted as fast as they load. */
const MAX_COLD_READS = 8;
/** Holds the locks on corrupt records. */
const NO_MEMBER = '';
const NOT_LEADER: ShareError = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage: null };

/**
 * Connects a `SharePartition` to its replica and its share coordinator while this broker leads. It loads the
 * state, writes the changes of each event loop iteration together, expires locks, and serves delayed fetches
 * in the order of their arrival.
 */
export class HostedSharePartition implements DelayedOperation, ProgressWatcher {
  readonly key: SharePartitionKey;
  readonly replica: Partition;
  readonly waiters = new Set<ShareWaiter>();
  readonly writeWaiters = new Set<WriteWaiter>();
  wakePending = false;
  /** Whether the last read found that the next records have to be downloaded first. */
  isDownloading = false;
  /** Set once the partition is closed. A later fetch loads it again. */
  error: ShareError | null = null;
  readonly #host: SharePartitionHost;
  readonly #coordinator: CoordinatorLink;
  readonly #onClosed: () => void;
  readonly #link = new ProgressLink(this, 0);
  readonly #lockTimer = new CallbackTimer(() => this.#expireLocks());
  #state: SharePartition | null = null;
  #leaderEpoch: number;
  #sessionCount = 0;
  /** Set while a new share partition waits for a high watermark that it can start from. */
  #needsOffsetReset = false;
  #isWarming = false;
  #coldReads = 0;
  #isVerifyingBatches = false;
  #isWritingDeadLetters = false;

  constructor(host: SharePartitionHost, key: SharePartitionKey, replica: Partition, onClosed: () => void) {
    this.#host = host;
    this.key = key;
    this.replica = replica;
    this.#leaderEpoch = replica.leaderEpoch;
    this.#onClosed = onClosed;
    replica.watch(this.#link);
    this.#coordinator = new CoordinatorLink({
      clock: host.clock,
      stateClient: host.stateClient,
      key,
      leaderEpoch: replica.leaderEpoch,
      isOpen: () => this.error === null,
      onCompleted: (result) => {
        if (result.errorCode !== ErrorCode.NONE) this.close(toShareError(result));
        this.#wake();
      },
    });
    this.#coordinator.load((loaded) => this.#onLoaded(loaded));
  }

  /** Null while the state is loading and after the partition has been closed. */
  get state(): Pick<SharePartition, 'startOffset' | 'endOffset'> | null {
    return this.#state;
  }

  /**
   * Closes the partition if another broker may have led it since it was loaded. Returns the error if it is
   * closed.
   */
  check(): ShareError | null {
    if (this.error !== null) return this.error;
    const errorCode = this.replica.checkLeader(-1);
    if (errorCode !== ErrorCode.NONE) this.close({ errorCode, errorMessage: null });
    else if (this.replica.leaderEpoch > this.#leaderEpoch + 1) this.close(NOT_LEADER);
    else this.#leaderEpoch = this.replica.leaderEpoch;
    return this.error;
  }

  /** The partition stays loaded while it is in a session, or has locks or unwritten changes. */
  retain(): void {
    this.#sessionCount++;
    this.#coordinator.requestVerification();
  }

  release(): void {
    assert(this.#sessionCount > 0, 'a share partition must be retained before it is released');
    if (--this.#sessionCount === 0) this.#wake();
  }

  close(error: ShareError = NOT_LEADER): void {
    if (this.error !== null) return;
    this.error = error;
    this.#state = null;
    this.#link.unlink();
    this.#host.timerWheel.cancel(this.#lockTimer);
    this.#onClosed();
    this.#wake();
  }

  get #settings(): ShareSettings {
    return this.#host.settings.of(this.key.groupId);
  }

  // Fetching.

  /** Lets a fetch detect an offset reset, even if the loaded state has nothing left to deliver. */
  verifyIfDue(): void {
    this.#coordinator.onFetch();
    if (this.#state !== null && this.#coordinator.needsVerification) this.#wake();
  }

  /** Whether `acquire` is likely to return records or to make other progress. */
  get hasRecords(): boolean {
    if (this.#state === null || this.#isWarming || this.#coordinator.isStalled) return false;
    const settings = this.#settings;
    return (
      this.#state.nextOffset(settings) <
      this.replica.upperBound(settings.isReadCommitted ? 'last-stable' : 'high-watermark')
    );
  }

  /** Returns the size of the log from the next acquirable record on, up to `maxBytes`. */
  availableBytes(maxBytes: number): number {
    if (!this.hasRecords) return 0;
    const { fetchOffset, isReadCommitted } = this.#query(maxBytes, true);
    const upperBound = this.replica.upperBound(isReadCommitted ? 'last-stable' : 'high-watermark');
    return Math.min(this.replica.log?.backlogBytes(fetchOffset, upperBound) ?? maxBytes, maxBytes);
  }

  /** Returns null if nothing could be acquired, in which case the partition may have been closed. */
  acquire(request: AcquireRequest, maxBytes: number, minOneBatch: boolean): Delivery | null {
    const state = this.#state;
    if (state === null || !this.hasRecords || this.check() !== null) return null;
    const log = this.replica.log as PartitionLog;
    const settings = this.#settings;
    if (state.nextOffset(settings) < log.logStartOffset) {
      state.skipTo(log.logStartOffset);
      this.#wake();
      return null;
    }
    const read = readBatches(
      this.replica,
      this.#query(maxBytes, minOneBatch),
      state.scanEndOffset(request.maxRecords, settings),
    );
    if (read instanceof ColdRead) return this.#warm(read);
    this.#coldReads = 0;
    this.isDownloading = typeof read === 'string';
    if (typeof read === 'string') return null;
    if (typeof read === 'number') {
      if (read !== ErrorCode.NONE) this.close({ errorCode: read, errorMessage: null });
      return null;
    }
    try {
      const acquired = state.acquire(request, read, settings);
      this.#wake();
      if (acquired === null) return null;
      this.#armLockTimer(request.lock.deadlineMs);
      return { ...acquired, range: read.lease(acquired.firstBatch, acquired.lastBatch) };
    } finally {
      read.range.release();
    }
  }

  /** Reverts an acquisition whose records were not sent. */
  cancel(lock: Lock): void {
    this.#state?.cancel(lock);
    this.#wake();
  }

  #query(maxBytes: number, minOneBatch: boolean): BatchQuery {
    const settings = this.#settings;
    const fetchOffset = (this.#state as SharePartition).nextOffset(settings);
    return {
      fetchOffset,
      maxBytes,
      minOneBatch,
      isReadCommitted: settings.isReadCommitted,
      nonBlocking: this.#coldReads < MAX_COLD_READS,
    };
  }

  #warm(read: ColdRead): null {
    this.#isWarming = true;
    this.#coldReads++;
    read.warm(() => {
      this.#isWarming = false;
      this.#wake();
    });
    return null;
  }

  // Acknowledgements and locks.

  /** Returns the id of the write to wait for, 0 if there is none, or an error. */
  acknowledge(memberId: string, batches: readonly AcknowledgementBatch[]): number | ShareError {
    const error = this.check();
    if (error !== null) return error;
    if (this.#state === null)
      return { errorCode: ErrorCode.INVALID_RECORD_STATE, errorMessage: 'No records are acquired.' };
    const { clock, counters } = this.#host;
    const settings = this.#settings;
    const acknowledgements = expandBatches(batches, this.#state);
    const renewed = { memberId, deadlineMs: clock.monotonicMs() + settings.lockDurationMs };
    const result = this.#state.acknowledge(acknowledgements, renewed, settings);
    if (typeof result !== 'number') return result;
    for (const { first, end, type } of acknowledgements) {
      counters.recordAcknowledgement(type, end - first);
      if (type === AcknowledgeType.RENEW) this.#armLockTimer(renewed.deadlineMs);
    }
    this.#wake();
    return result;
  }

  releaseMember(memberId: string): void {
    if (this.#state?.releaseLocks((lock) => lock.memberId === memberId, this.#settings)) this.#wake();
  }

  /** Most locks are gone by their deadline, so a timer that fires earlier is kept and rescheduled then. */
  #armLockTimer(deadlineMs: number): void {
    if (deadlineMs === Infinity || (this.#lockTimer.scheduled && this.#lockTimer.tick <= deadlineMs + 1))
      return;
    this.#host.timerWheel.schedule(this.#lockTimer, deadlineMs);
  }

  #expireLocks(): void {
    const state = this.#state as SharePartition;
    const nowMs = this.#host.clock.monotonicMs();
    this.#host.counters.expiredLocks += state.releaseLocks(
      ({ deadlineMs }) => deadlineMs <= nowMs,
      this.#settings,
    );
    this.#armLockTimer(state.nextDeadlineMs());
    this.#wake();
  }

  /**
   * Returns the id of a write that starts after this call. Its success proves that no other leader had loaded
   * the share partition, and that it had not been reset.
   */
  requestWrite(): number {
    this.#wake();
    return this.#state?.requestWrite() ?? 0;
  }

  // Background work.

  onProgress(): void {
    // An append concerns only delayed fetches and a pending offset reset.
    if (
      this.waiters.size > 0 ||
      this.#needsOffsetReset ||
      this.replica.checkLeader(this.#leaderEpoch) !== ErrorCode.NONE
    )
      this.#wake();
  }

  #wake(): void {
    this.#host.wakeQueue.wake(this);
  }

  onWake(): void {
    if (this.check() !== null) {
      this.#completeWrites(Infinity, this.error);
      for (const waiter of this.waiters) waiter.onPartitionReady();
      return;
    }
    if (this.#needsOffsetReset && this.replica.hasCurrentHighWatermark) this.#resetOffset();
    for (const waiter of this.waiters) {
      if (!this.hasRecords) break;
      waiter.onPartitionReady();
    }
    this.#write();
    this.#writeDeadLetters();
    if (this.#sessionCount === 0 && this.#state?.isIdle !== false) this.close();
  }

  /** After an unclean election, the stored state may describe offsets that now belong to other records. */
  #onLoaded(loaded: LoadedState): void {
    if (this.check() !== null) return;
    const { startOffset, stateBatches, writerEpoch } = loaded;
    const log = this.replica.log as PartitionLog;
    const endOffset = writerEpoch < this.#leaderEpoch ? divergenceOffset(log, loaded) : Infinity;
    const truncated = truncateState(loaded, endOffset);
    if (startOffset < 0) this.#needsOffsetReset = true;
    else if (truncated === null) this.#start(startOffset, stateBatches);
    else this.#truncate(truncated, endOffset);
  }

  get #logEpochs(): Pick<LoadedState, 'writerEpoch' | 'epochHistory'> {
    const writerEpoch = this.#leaderEpoch;
    return { writerEpoch, epochHistory: epochHistoryOf(this.replica.log as PartitionLog, writerEpoch) };
  }

  #truncate(state: DeliveryState, endOffset: number): void {
    this.#coordinator.write({ ...state, ...this.#logEpochs, truncates: true }, () => {
      this.#host.logger.warn('Rewound a share partition because its log was truncated', {
        event: 'share.state_truncated',
        groupId: this.key.groupId,
        topic: this.replica.topic,
        partition: this.key.partition,
        endOffset,
      });
      this.#start(state.startOffset, state.stateBatches);
    });
  }

  #start(startOffset: number, stored: readonly StateBatch[]): void {
    assert(
      this.#state === null && this.error === null,
      'a share partition must start once, while it is open',
    );
    this.#state = new SharePartition(startOffset, stored, this.#settings);
  }

  #resetOffset(): void {
    this.#needsOffsetReset = false;
    const reset = { strategy: this.#settings.autoOffsetReset, wallMs: this.#host.clock.wallMs() };
    findStartOffset(this.replica, reset, (errorCode, startOffset) => {
      if (errorCode !== ErrorCode.NONE) this.close({ errorCode, errorMessage: null });
      if (this.error !== null) return;
      this.#start(startOffset, []);
      // Otherwise the next leader would start later, and skip the records in between.
      this.requestWrite();
    });
  }

  #write(): void {
    const state = this.#state;
    if (state === null || this.#coordinator.isBusy || this.#isVerifyingBatches) return;
    if (this.#coordinator.needsVerification) {
      this.#coordinator.verify();
      return;
    }
    const write = state.takeWrite();
    if (write !== null) this.#verifyAndSend(state, write);
  }

  /** Corrupt records are archived only if no other replica can have an intact copy. */
  #verifyAndSend(state: SharePartition, write: DeliveryState): void {
    const unverified = state.takeUnverified();
    if (unverified.length === 0) return this.#send(state, write);
    const { clock, compute } = this.#host;
    this.#isVerifyingBatches = true;
    const steps = findCorruptRanges(this.replica, unverified, compute);
    const guarded = this.replica.log?.tasks.guard('share-verification', steps) ?? steps;
    // A quarantined task has no result, so none of the records is known to be intact.
    return runSteps(clock, guarded, (error, corrupt = [...unverified]) => {
      if (error !== null) throw error;
      this.#isVerifyingBatches = false;
      if (this.check() !== null) return undefined;
      if (corrupt.length === 0 || !this.#isReplicated) return this.#send(state, write);
      const deadlineMs = clock.monotonicMs() + this.#settings.lockDurationMs;
      this.#armLockTimer(deadlineMs);
      return this.#send(state, state.holdBack(corrupt, { memberId: NO_MEMBER, deadlineMs }));
    });
  }

  get #isReplicated(): boolean {
    const { topicId, partition } = this.key;
    return this.#host.metadataCache.image.topics.partition(topicId, partition)?.replicas.length !== 1;
  }

  #send(state: SharePartition, write: DeliveryState): void {
    this.#coordinator.write({ ...write, ...this.#logEpochs, truncates: false }, () =>
      this.#completeWrites(state.onWritten(), null),
    );
  }

  #completeWrites(writeId: number, error: ShareError | null): void {
    for (const waiter of this.writeWaiters) {
      if (waiter.writeId > writeId) continue;
      this.writeWaiters.delete(waiter);
      waiter.onWritten(error);
    }
  }

  #writeDeadLetters(): void {
    const state = this.#state;
    const letters = this.#isWritingDeadLetters ? [] : (state?.deadLetters() ?? []);
    if (state === null || letters.length === 0) return;
    this.#isWritingDeadLetters = true;
    const source = {
      groupId: this.key.groupId,
      replica: this.replica,
      isCurrent: () => this.error === null,
      isReplicated: () => this.#isReplicated,
    };
    this.#host.deadLetters.write(source, letters, (endOffset) => {
      this.#isWritingDeadLetters = false;
      for (const { first, end } of letters) state.archive(first, Math.min(end, endOffset));
      this.#wake();
    });
  }
}

/** The Java consumer throws on any error of a fetched partition that it does not expect. */
function toShareError({ errorCode, errorMessage = null }: StateResult): ShareError {
  switch (errorCode) {
    case ErrorCode.FENCED_LEADER_EPOCH:
    case ErrorCode.FENCED_STATE_EPOCH:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
      return NOT_LEADER;
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
      return { errorCode, errorMessage };
    default:
      return { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage };
  }
}
