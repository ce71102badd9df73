import { assert } from '../../../base/assert.ts';
import { backoffMsFor } from '../../../base/backoff.ts';
import { ErrorCode, errorName } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { FETCH } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { PeerAddress } from '../../../client/connection/peer-connections.ts';
import type { TimerHandle } from '../../../io/clock.ts';
import type { FetchResponse } from '../../../protocol/messages/fetch.ts';
import type { Follower } from '../../../replication/follower.ts';
import type { ReplicationQuota } from '../../../replication/replication-quota.ts';
import type { Counters } from '../../../server/counters.ts';
import { FollowerSession } from '../../../replication/follower-session.ts';
import { FollowerThrottle } from './follower-throttle.ts';
import { type LeaderLookupOptions, LeaderLookups, TRANSIENT_ERRORS } from './leader-lookups.ts';
import { PartitionMap } from './partition-map.ts';

/**
 * How long the next request waits for pending writes. After that, the request excludes the slow partitions
 * and uses this value as its `maxWaitMs`, so that they are fetched again soon.
 */
const WRITE_WAIT_MS = 10;
/** Doubles with each consecutive failure, up to `replica.fetch.backoff.ms`. */
const INITIAL_BACKOFF_MS = 20;
/**
 * Maximum wait for a response during a handover. The idle connection may have been dropped silently, and the
 * fetcher that takes over is blocked.
 */
const HANDOVER_TIMEOUT_MS = 100;
const PERSISTENT_ERROR_MS = 30_000;
const NO_RECORDS = Buffer.alloc(0);

type PartitionData = FetchResponse['responses'][number]['partitions'][number];

/** Settings shared by all fetchers. */
export interface FetchLimits {
  /** `replica.fetch.wait.max.ms`. */
  readonly maxWaitMs: number;
  /** `replica.fetch.min.bytes`. */
  readonly minBytes: number;
  /** `replica.fetch.response.max.bytes`. */
  readonly maxBytes: number;
  /** `replica.fetch.max.bytes`. */
  readonly maxPartitionBytes: number;
  /** `replica.fetch.backoff.ms`. */
  readonly backoffMs: number;
  /** `replica.socket.timeout.ms`. */
  readonly timeoutMs: number;
}

export interface LeaderFetcherOptions extends LeaderLookupOptions {
  readonly leaderId: number;
  readonly limits: FetchLimits;
  /** The follower replication quota. */
  readonly quota: ReplicationQuota;
  readonly counters: Counters;
  readonly logger: Logger;
  /**
   * Called before each request so that another fetcher can hand over partitions. The request is sent once
   * `proceed` is called.
   */
  readonly beforeFetch?: (proceed: () => void) => void;
}

interface PartitionFetchState {
  readonly follower: Follower;
  /** The leader's high watermark in the last response; -1 before the first response. */
  highWatermark: number;
  /** Whether an append or truncation is in flight. */
  isWriting: boolean;
  /** Number of consecutive failures. */
  failures: number;
  /** When those failures began, or null once one of them has been logged. */
  unloggedSinceMs: number | null;
  /** Set while the partition is backing off after a failure. */
  timer: TimerHandle | null;
}

/** Tracks the log writes that result from one response. */
interface WriteRound {
  readonly response: FetchResponse;
  /** When the response arrived, by the monotonic and the wall clock. */
  readonly nowMs: number;
  readonly wallMs: number;
  pendingWrites: number;
  /** Any record buffer from the response, used to recycle its memory. Null if the response has no records. */
  records: Buffer | null;
  /** A failed write may still be reading the response, so its memory must not be recycled. */
  hasFailed: boolean;
}

/** Called once, with `NONE` or the error that left the log unchanged. */
type WriteCallback = (errorCode: number, errorMessage: string | null) => void;

/**
 * Replicates partitions from one leader. Only one request is in flight at a time, because each request
 * acknowledges that the records of the previous response are in the logs. A partition with a slow write is
 * excluded until the write completes, and a partition that gets an error is retried with backoff.
 */
export class LeaderFetcher {
  readonly #options: LeaderFetcherOptions;
  readonly #session: FollowerSession;
  readonly #lookups: LeaderLookups;
  readonly #fetchStates = new PartitionMap<PartitionFetchState>();
  /** Includes every partition that is behind the leader's high watermark. Pruned by `lag`. */
  readonly #lagging = new Set<PartitionFetchState>();
  #state: 'idle' | 'scheduled' | 'fetching' | 'writing' | 'backoff' | 'closed' = 'idle';
  #round: WriteRound | null = null;
  /** Number of slow writes that requests no longer wait for. */
  #slowWrites = 0;
  #timer: TimerHandle | null = null;
  /** Number of consecutive failed requests. */
  #failures = 0;
  /** A persistent error affects all partitions of a leader, so only one is logged per interval. */
  #nextPersistentWarningMs = 0;
  readonly #throttle: FollowerThrottle;
  /** Set while the fetcher is idle because all partitions are throttled. */
  #throttleTimer: TimerHandle | null = null;
  /** Destination of the most recent fetch. */
  #fetchAddress: PeerAddress | null = null;
  #handoverTimer: TimerHandle | null = null;
  #onHandover: ((followers: readonly Follower[]) => void) | null = null;

  constructor(options: LeaderFetcherOptions) {
    this.#options = options;
    this.#lookups = new LeaderLookups(options);
    this.#session = new FollowerSession(options.limits.maxPartitionBytes);
    this.#throttle = new FollowerThrottle(options.quota, this.#session, this.#fetchStates);
  }

  /**
   * Whether a fetch is in flight. The leader may delay its response, so a partition added now would have to
   * wait.
   */
  get isFetchInFlight(): boolean {
    return this.#state === 'fetching';
  }

  /** Number of partitions. */
  get size(): number {
    return this.#fetchStates.size;
  }

  /** Maximum lag behind the leader's high watermark across all partitions, in offsets. */
  get lag(): number {
    let lag = 0;
    for (const fetchState of this.#lagging) {
      const offsets = lagOf(fetchState);
      if (offsets <= 0) this.#lagging.delete(fetchState);
      lag = Math.max(lag, offsets);
    }
    return lag;
  }

  /** Starts fetching a partition, replacing any follower of an earlier leader epoch. */
  add(follower: Follower): void {
    const fetchState: PartitionFetchState = {
      follower,
      highWatermark: -1,
      isWriting: false,
      failures: 0,
      unloggedSinceMs: null,
      timer: null,
    };
    this.#fetchStates.set(follower.topicId, follower.partition, fetchState);
    this.#include(fetchState);
  }

  /** Includes the partition in later requests once its fetch position is known. */
  #include(fetchState: PartitionFetchState): void {
    const { follower } = fetchState;
    if (!follower.isReady) return follower.prepare(this.#suspend(fetchState));
    const epoch = follower.epochToConfirm;
    if (epoch !== null) return this.#lookups.confirmEpoch(follower, epoch, this.#suspend(fetchState));
    if (follower.needsTailCheck) return this.#lookups.checkTail(follower, this.#suspend(fetchState));
    this.#session.include(follower);
    this.#throttle.onIncluded(fetchState);
    if (lagOf(fetchState) > 0) this.#lagging.add(fetchState);
    return this.#scheduleFetch();
  }

  /** Excludes the partition until the returned callback is called. The others do not wait for it. */
  #suspend(fetchState: PartitionFetchState): WriteCallback {
    const { follower } = fetchState;
    this.#session.exclude(follower);
    fetchState.isWriting = true;
    return (errorCode, errorMessage) => {
      fetchState.isWriting = false;
      if (this.#state === 'closed' || follower.ended) return;
      if (errorCode === ErrorCode.NONE) this.#include(fetchState);
      else this.#onPartitionError(fetchState, errorCode, errorMessage);
    };
  }

  remove(follower: Follower): void {
    const fetchState = this.#fetchStates.get(follower.topicId, follower.partition);
    this.#session.exclude(follower);
    // The follower has already been removed, or replaced by the follower of a later leader epoch.
    if (fetchState?.follower !== follower) return;
    if (fetchState.timer !== null) this.#options.clock.cancel(fetchState.timer);
    this.#fetchStates.delete(follower.topicId, follower.partition);
    this.#lagging.delete(fetchState);
    this.#throttle.remove(fetchState);
  }

  /**
   * Removes all partitions that have no write in flight and passes them to `done`, after any in-flight
   * request has completed or been abandoned. May call `done` synchronously.
   */
  handOver(done: (followers: readonly Follower[]) => void): void {
    this.#onHandover = done;
    if (this.#state === 'idle' || this.#state === 'scheduled' || this.#state === 'backoff')
      this.#completeHandover();
    else if (this.#state === 'fetching') this.#scheduleHandoverTimeout();
  }

  #scheduleHandoverTimeout(): void {
    const { clock, peerConnections } = this.#options;
    this.#handoverTimer ??= clock.schedule(clock.monotonicMs() + HANDOVER_TIMEOUT_MS, () => {
      this.#handoverTimer = null;
      if (this.#state === 'fetching' && this.#fetchAddress !== null)
        peerConnections.disconnect(this.#fetchAddress);
    });
  }

  #completeHandover(): void {
    const done = this.#onHandover;
    this.#onHandover = null;
    if (this.#handoverTimer !== null) this.#options.clock.cancel(this.#handoverTimer);
    this.#handoverTimer = null;
    const followers = [...this.#fetchStates.values()].flatMap((fetchState) =>
      fetchState.isWriting ? [] : fetchState.follower,
    );
    for (const follower of followers) this.remove(follower);
    done?.(followers);
  }

  /** Stops fetching and closes the connection. */
  close(): void {
    const { clock, peerConnections } = this.#options;
    this.#state = 'closed';
    if (this.#timer !== null) clock.cancel(this.#timer);
    if (this.#throttleTimer !== null) clock.cancel(this.#throttleTimer);
    if (this.#handoverTimer !== null) clock.cancel(this.#handoverTimer);
    for (const { timer } of this.#fetchStates.values()) if (timer !== null) clock.cancel(timer);
    this.#fetchStates.clear();
    this.#lagging.clear();
    peerConnections.close();
  }

  /** Defers the fetch so that all partitions added in one event loop iteration share a request. */
  #scheduleFetch(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'scheduled';
    this.#options.clock.defer(() => {
      if (this.#state === 'scheduled') this.#fetch();
    });
  }

  #fetch(): void {
    if (this.#onHandover !== null) this.#completeHandover();
    const { beforeFetch } = this.#options;
    this.#state = 'scheduled';
    if (beforeFetch === undefined) this.#send();
    else
      beforeFetch(() => {
        if (this.#state === 'scheduled') this.#send();
      });
  }

  #send(): void {
    const { brokerId, peerConnections, limits } = this.#options;
    const brokerEpoch = this.#options.brokerEpoch();
    const address = this.#options.address();
    const throttleMs = this.#throttle.update(this.#options.clock.monotonicMs());
    if (this.#session.isEmpty) return this.#becomeIdle(throttleMs);
    if (address === null || brokerEpoch < 0) return this.#backOff();
    assert(this.#state === 'scheduled', 'only one fetch may be in flight');
    this.#state = 'fetching';
    this.#fetchAddress = address;
    const { sessionId, sessionEpoch, topics, forgottenTopicsData } = this.#session.nextRequest();
    return peerConnections.send(
      address,
      FETCH,
      {
        replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch },
        maxWaitMs: this.#maxWaitMs(throttleMs),
        minBytes: limits.minBytes,
        maxBytes: limits.maxBytes,
        sessionId,
        sessionEpoch,
        topics,
        forgottenTopicsData,
      },
      { timeoutMs: limits.timeoutMs },
      (outcome) => {
        if (this.#state === 'closed') return undefined;
        if (outcome instanceof ClientError) return this.#onRequestFailed(outcome);
        return this.#onResponse(outcome);
      },
    );
  }

  /** Waits for work. If partitions are throttled, fetches again after `throttleMs`. */
  #becomeIdle(throttleMs: number): void {
    const { clock } = this.#options;
    this.#state = 'idle';
    if (throttleMs === 0 || this.#throttleTimer !== null) return;
    this.#throttleTimer = clock.schedule(clock.monotonicMs() + throttleMs, () => {
      this.#throttleTimer = null;
      this.#scheduleFetch();
    });
  }

  /** Shortens the wait while partitions are excluded or not yet added, so that they are fetched soon. */
  #maxWaitMs(throttleMs: number): number {
    const { maxWaitMs } = this.#options.limits;
    if (this.#session.hasBacklog) return 0;
    if (this.#slowWrites > 0 || this.#lookups.hasSerialLookups) return Math.min(WRITE_WAIT_MS, maxWaitMs);
    return throttleMs > 0 ? Math.min(Math.max(WRITE_WAIT_MS, throttleMs), maxWaitMs) : maxWaitMs;
  }

  #onRequestFailed(error: ClientError): void {
    const { counters, logger, leaderId } = this.#options;
    counters.failedReplicaFetches++;
    this.#session.reset();
    if (this.#failures === 0)
      logger.info('Fetch request to the leader failed; retrying', {
        event: 'replica.leader_unreachable',
        leaderId,
        why: error.message,
      });
    this.#backOff();
  }

  #backOff(): void {
    const { clock, limits } = this.#options;
    this.#state = 'backoff';
    const delayMs = backoffMsFor(this.#failures++, INITIAL_BACKOFF_MS, limits.backoffMs);
    this.#timer = clock.schedule(clock.monotonicMs() + delayMs, () => this.#fetch());
    if (this.#onHandover !== null) this.#completeHandover();
  }

  #onResponse(response: FetchResponse): void {
    const { clock } = this.#options;
    if (!this.#session.onResponse(response.errorCode, response.sessionId)) return this.#backOff();
    this.#failures = 0;
    assert(this.#state === 'fetching' && this.#round === null, 'responses must be written one at a time');
    this.#state = 'writing';
    // The extra count keeps synchronous completions from ending the round early.
    const round: WriteRound = {
      response,
      nowMs: clock.monotonicMs(),
      wallMs: clock.wallMs(),
      pendingWrites: 1,
      records: null,
      hasFailed: false,
    };
    this.#round = round;
    for (const { topicId, partitions } of response.responses) {
      const fetchStates = this.#fetchStates.ofTopic(topicId);
      for (const data of partitions)
        this.#processPartition(fetchStates?.get(data.partitionIndex), data, round);
    }
    // Most writes complete synchronously, and then no timer is needed.
    if (round.pendingWrites > 1)
      this.#timer = clock.schedule(clock.monotonicMs() + WRITE_WAIT_MS, () => this.#onWritesSlow(round));
    return this.#onWriteDone(round);
  }

  /** Stops waiting for the round's writes, and fetches without their partitions. */
  #onWritesSlow(round: WriteRound): void {
    for (const { topicId, partitions } of round.response.responses) {
      for (const { partitionIndex } of partitions) {
        const fetchState = this.#fetchStates.get(topicId, partitionIndex);
        if (fetchState?.isWriting) this.#session.exclude(fetchState.follower);
      }
    }
    this.#slowWrites += round.pendingWrites;
    this.#finishRound();
  }

  #onWriteDone(round: WriteRound): void {
    assert(round.pendingWrites > 0, 'a write must complete only once');
    round.pendingWrites--;
    if (round.pendingWrites === 0 && round.records !== null && !round.hasFailed)
      this.#options.peerConnections.recycle(round.records);
    // If the round has already timed out, this was one of the slow writes.
    if (this.#round !== round) this.#slowWrites--;
    else if (round.pendingWrites === 0) this.#finishRound();
  }

  #finishRound(): void {
    if (this.#state !== 'writing') return;
    this.#round = null;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#timer = null;
    this.#fetch();
  }

  #processPartition(
    fetchState: PartitionFetchState | undefined,
    data: PartitionData,
    round: WriteRound,
  ): void {
    // Ignore data for a partition that has been removed, is still writing or is backing off; it is fetched
    // again later if needed.
    if (fetchState === undefined || fetchState.isWriting || fetchState.timer !== null) return;
    // The data was fetched for another offset, so request it again from the current position.
    if (!this.#session.isPositionSent(fetchState.follower)) return this.#session.include(fetchState.follower);
    const { errorCode, divergingEpoch } = data;
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
      return this.#lookups.handleOutOfRange(fetchState.follower, this.#beginWrite(fetchState, round));
    if (errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE)
      return this.#lookups.handleMovedOffset(fetchState.follower, this.#suspend(fetchState));
    if (errorCode === ErrorCode.CORRUPT_MESSAGE && fetchState.follower.isRefetching)
      return fetchState.follower.processCorruptLeader(this.#beginWrite(fetchState, round));
    if (errorCode !== ErrorCode.NONE)
      return this.#onPartitionError(fetchState, errorCode, 'error in the Fetch response');
    fetchState.highWatermark = data.highWatermark;
    if (lagOf(fetchState) > 0) this.#lagging.add(fetchState);
    const bytes = data.records?.length ?? 0;
    const isOffsetsOnly = bytes === 0 && divergingEpoch.endOffset < 0;
    if (isOffsetsOnly && fetchState.follower.tryAdoptHighWatermark(data.highWatermark, data.logStartOffset))
      return this.#onWriteSucceeded(fetchState);
    if (bytes > 0) round.records ??= data.records;
    this.#options.counters.replicationBytesIn += bytes;
    this.#throttle.record(fetchState, bytes, round.nowMs);
    const { follower } = fetchState;
    const done = this.#beginWrite(fetchState, round);
    return follower.processResponse(
      {
        highWatermark: data.highWatermark,
        logStartOffset: data.logStartOffset,
        divergingEpoch: divergingEpoch.endOffset < 0 ? null : divergingEpoch,
        records: data.records ?? NO_RECORDS,
      },
      round.wallMs,
      follower.isRefetching ? this.#lookups.checkLeaderEndAfter(follower, data.highWatermark, done) : done,
    );
  }

  /** Marks a write as in flight and returns its completion callback. */
  #beginWrite(fetchState: PartitionFetchState, round: WriteRound): WriteCallback {
    fetchState.isWriting = true;
    round.pendingWrites++;
    return (errorCode, errorMessage) => {
      fetchState.isWriting = false;
      if (errorCode !== ErrorCode.NONE) round.hasFailed = true;
      if (this.#state === 'closed') return;
      if (!fetchState.follower.ended) {
        if (errorCode === ErrorCode.NONE) this.#onWriteSucceeded(fetchState);
        else this.#onPartitionError(fetchState, errorCode, errorMessage);
      }
      this.#onWriteDone(round);
    };
  }

  #onWriteSucceeded(fetchState: PartitionFetchState): void {
    fetchState.failures = 0;
    this.#include(fetchState);
  }

  #onPartitionError(fetchState: PartitionFetchState, errorCode: number, reason: string | null): void {
    const { clock, counters, limits, logger, leaderId } = this.#options;
    const { follower } = fetchState;
    counters.failedReplicaFetches++;
    this.#session.exclude(follower);
    if (this.#claimWarning(fetchState, errorCode)) {
      const { topic, partition } = follower;
      logger.warn('Failed to replicate partition from its leader', {
        event: 'replica.fetch_failed',
        topic,
        partition,
        leaderId,
        error: errorName(errorCode),
        why: TRANSIENT_ERRORS.has(errorCode)
          ? "check the leader's advertised.listeners and metadata lag"
          : reason,
      });
    }
    // An offline log cannot be written until the broker restarts.
    if (follower.isOffline) return;
    fetchState.timer = clock.schedule(
      clock.monotonicMs() + backoffMsFor(fetchState.failures++, INITIAL_BACKOFF_MS, limits.backoffMs),
      () => {
        fetchState.timer = null;
        this.#include(fetchState);
      },
    );
  }

  /** Returns whether to log this failure. At most one of a partition's consecutive failures is logged. */
  #claimWarning(fetchState: PartitionFetchState, errorCode: number): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (fetchState.failures === 0) fetchState.unloggedSinceMs = nowMs;
    if (fetchState.unloggedSinceMs === null) return false;
    if (TRANSIENT_ERRORS.has(errorCode)) {
      if (nowMs < Math.max(fetchState.unloggedSinceMs + PERSISTENT_ERROR_MS, this.#nextPersistentWarningMs))
        return false;
      this.#nextPersistentWarningMs = nowMs + PERSISTENT_ERROR_MS;
    }
    fetchState.unloggedSinceMs = null;
    return true;
  }
}

function lagOf({ follower, highWatermark }: PartitionFetchState): number {
  return highWatermark - follower.fetchOffset;
}
