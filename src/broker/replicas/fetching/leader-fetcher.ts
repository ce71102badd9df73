import { ErrorCode, errorName } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { FETCH, LIST_OFFSETS } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { PeerAddress, PeerLinks } from '../../../client/peer-links.ts';
import type { Clock, TimerHandle } from '../../../io/clock.ts';
import type { FetchResponse } from '../../../protocol/messages/fetch.ts';
import type { Follower } from '../../../replication/follower.ts';
import type { ReplicationQuota } from '../../../replication/replication-quota.ts';
import type { Counters } from '../../../server/counters.ts';
import { FollowerSession } from './follower-session.ts';
import { HeldFollowers } from './held-followers.ts';

/**
 * How long the next request waits for pending writes. After that it excludes the slow partitions and uses
 * this value as its `maxWaitMs`, so that they are fetched again soon.
 */
const WRITE_MS = 10;
/** Doubles with each consecutive failure, up to `replica.fetch.backoff.ms`. */
const FIRST_BACKOFF_MS = 20;
/**
 * Maximum wait for a response during a handover. The idle connection may have been dropped silently, and the
 * fetcher that takes over is blocked.
 */
const HAND_OVER_MS = 100;
const EARLIEST = -2;
const LATEST = -1;
/**
 * Errors expected while a leader change propagates. A metadata update resolves them, so they are not logged.
 */
const PASSING: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);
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

export interface LeaderFetcherOptions {
  readonly leaderId: number;
  readonly brokerId: number;
  /** Returns -1 while the broker is unregistered, in which case nothing is fetched. */
  readonly brokerEpoch: () => number;
  /** Returns null while the metadata has no usable address for the leader. */
  readonly address: () => PeerAddress | null;
  /** Dedicated to this fetcher, which closes them. */
  readonly links: PeerLinks;
  readonly limits: FetchLimits;
  /** The follower replication quota. */
  readonly quota: ReplicationQuota;
  readonly counters: Counters;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Called before each request so that another fetcher can hand over partitions. The request is sent once
   * `proceed` is called.
   */
  readonly beforeFetch?: (goOn: () => void) => void;
}

interface Copy {
  readonly follower: Follower;
  /** The leader's high watermark in the last response; -1 before the first response. */
  highWatermark: number;
  /** Whether an append or truncation is in flight. */
  isWriting: boolean;
  /** Number of consecutive failures. */
  failures: number;
  /** Set while the partition is backing off after a failure. */
  timer: TimerHandle | null;
}

/** Tracks the log writes that result from one response. */
interface Round {
  writing: number;
  /** Any record buffer from the response, used to recycle its memory. Null if the response has no records. */
  records: Buffer | null;
  /** A failed write may still be reading the response, so its memory must not be recycled. */
  hasFailed: boolean;
}

/** Called once, with `NONE` or the error that left the log unchanged. */
type Written = (errorCode: number, errorMessage: string | null) => void;

/**
 * Replicates partitions from one leader. Only one request is in flight at a time, because each request
 * acknowledges that the records of the previous response are in the logs. A partition with a slow write is
 * excluded until the write completes, and a partition that gets an error is retried with backoff.
 */
export class LeaderFetcher {
  readonly #options: LeaderFetcherOptions;
  readonly #session: FollowerSession;
  /** By topic id and partition. */
  readonly #copies = new Map<string, Copy>();
  #state: 'idle' | 'scheduled' | 'fetching' | 'writing' | 'backoff' | 'closed' = 'idle';
  #round: Round | null = null;
  /** Number of slow writes that requests no longer wait for. */
  #leftOut = 0;
  #timer: TimerHandle | null = null;
  /** Number of consecutive failed requests. */
  #failures = 0;
  readonly #held: HeldFollowers;
  /** Set while the fetcher is idle because all partitions are throttled. */
  #heldTimer: TimerHandle | null = null;
  /** Destination of the most recent fetch. */
  #fetchAddress: PeerAddress | null = null;
  #handOverTimer: TimerHandle | null = null;
  #handOver: ((followers: readonly Follower[]) => void) | null = null;

  constructor(options: LeaderFetcherOptions) {
    this.#options = options;
    this.#session = new FollowerSession(options.limits.maxPartitionBytes);
    this.#held = new HeldFollowers(options.quota, this.#session, this.#copies);
  }

  /**
   * Whether a fetch is in flight. The leader may delay its response, so a partition added now would have to
   * wait.
   */
  get isWaiting(): boolean {
    return this.#state === 'fetching';
  }

  /** Number of partitions. */
  get size(): number {
    return this.#copies.size;
  }

  /** Maximum lag behind the leader's high watermark across all partitions, in offsets. */
  get lag(): number {
    let lag = 0;
    for (const { follower, highWatermark } of this.#copies.values())
      lag = Math.max(lag, highWatermark - follower.position.fetchOffset);
    return lag;
  }

  /** Starts fetching a partition, replacing any follower of an earlier leader epoch. */
  add(follower: Follower): void {
    const copy: Copy = { follower, highWatermark: -1, isWriting: false, failures: 0, timer: null };
    this.#copies.set(keyOf(follower.topicId, follower.partition), copy);
    this.#held.add(copy);
    this.#want(copy);
  }

  /** Includes the partition in later requests once its fetch position is known. */
  #want(copy: Copy): void {
    const { follower } = copy;
    if (follower.isReady) {
      this.#session.want(follower);
      return this.#wake();
    }
    copy.isWriting = true;
    return follower.prepare((errorCode, errorMessage) => {
      copy.isWriting = false;
      if (this.#state === 'closed' || follower.ended) return;
      if (errorCode === ErrorCode.NONE) this.#want(copy);
      else this.#refused(copy, errorCode, errorMessage);
    });
  }

  remove(follower: Follower): void {
    const key = keyOf(follower.topicId, follower.partition);
    const copy = this.#copies.get(key);
    this.#session.leaveOut(follower);
    if (copy?.follower !== follower) return;
    if (copy.timer !== null) this.#options.clock.cancel(copy.timer);
    this.#copies.delete(key);
    this.#held.remove(copy);
  }

  /**
   * Removes all partitions that have no write in flight and passes them to `done`, after any in-flight
   * request has completed or been abandoned. May call `done` synchronously.
   */
  handOver(done: (followers: readonly Follower[]) => void): void {
    this.#handOver = done;
    if (this.#state === 'idle' || this.#state === 'scheduled' || this.#state === 'backoff') this.#giveUp();
    else if (this.#state === 'fetching') this.#abandonLater();
  }

  #abandonLater(): void {
    const { clock, links } = this.#options;
    this.#handOverTimer ??= clock.schedule(clock.monotonicMs() + HAND_OVER_MS, () => {
      this.#handOverTimer = null;
      if (this.#state === 'fetching' && this.#fetchAddress !== null) links.disconnect(this.#fetchAddress);
    });
  }

  #giveUp(): void {
    const done = this.#handOver;
    this.#handOver = null;
    if (this.#handOverTimer !== null) this.#options.clock.cancel(this.#handOverTimer);
    this.#handOverTimer = null;
    const followers = [...this.#copies.values()].flatMap((copy) => (copy.isWriting ? [] : copy.follower));
    for (const follower of followers) this.remove(follower);
    done?.(followers);
  }

  /** Stops fetching and closes the connection. */
  close(): void {
    const { clock, links } = this.#options;
    this.#state = 'closed';
    if (this.#timer !== null) clock.cancel(this.#timer);
    if (this.#heldTimer !== null) clock.cancel(this.#heldTimer);
    if (this.#handOverTimer !== null) clock.cancel(this.#handOverTimer);
    for (const { timer } of this.#copies.values()) if (timer !== null) clock.cancel(timer);
    this.#copies.clear();
    links.close();
  }

  /** Defers the fetch so that all partitions added in one event loop iteration share a request. */
  #wake(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'scheduled';
    this.#options.clock.defer(() => {
      if (this.#state === 'scheduled') this.#fetch();
    });
  }

  #fetch(): void {
    if (this.#handOver !== null) this.#giveUp();
    const { beforeFetch } = this.#options;
    this.#state = 'scheduled';
    if (beforeFetch === undefined) this.#send();
    else
      beforeFetch(() => {
        if (this.#state === 'scheduled') this.#send();
      });
  }

  #send(): void {
    const { brokerId, links, limits } = this.#options;
    const brokerEpoch = this.#options.brokerEpoch();
    const address = this.#options.address();
    const heldMs = this.#held.update(this.#options.clock.monotonicMs());
    if (this.#session.isEmpty) return this.#idle(heldMs);
    if (address === null || brokerEpoch < 0) return this.#rest();
    this.#state = 'fetching';
    this.#fetchAddress = address;
    return links.send(
      address,
      FETCH,
      {
        replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch },
        maxWaitMs: this.#maxWaitMs(heldMs),
        minBytes: limits.minBytes,
        maxBytes: limits.maxBytes,
        ...this.#session.next(),
      },
      { timeoutMs: limits.timeoutMs },
      (outcome) => {
        if (this.#state === 'closed') return undefined;
        if (outcome instanceof ClientError) return this.#lost(outcome);
        return this.#answered(outcome);
      },
    );
  }

  /** Waits for work. If partitions are throttled, fetches again after `throttleMs`. */
  #idle(heldMs: number): void {
    const { clock } = this.#options;
    this.#state = 'idle';
    if (heldMs === 0 || this.#heldTimer !== null) return;
    this.#heldTimer = clock.schedule(clock.monotonicMs() + heldMs, () => {
      this.#heldTimer = null;
      this.#wake();
    });
  }

  /** Shortens the wait while partitions are excluded, so that they are fetched again soon. */
  #maxWaitMs(heldMs: number): number {
    const { maxWaitMs } = this.#options.limits;
    if (this.#leftOut > 0) return Math.min(WRITE_MS, maxWaitMs);
    return heldMs > 0 ? Math.min(Math.max(WRITE_MS, heldMs), maxWaitMs) : maxWaitMs;
  }

  #lost(error: ClientError): void {
    const { counters, logger, leaderId } = this.#options;
    counters.failedReplicaFetches++;
    this.#session.lost();
    if (this.#failures === 0)
      logger.info('Fetch request to the leader failed; retrying', {
        event: 'replica.leader_unreachable',
        leaderId,
        why: error.message,
      });
    this.#rest();
  }

  #rest(): void {
    const { clock, limits } = this.#options;
    this.#state = 'backoff';
    const delayMs = backoffMs(this.#failures++, limits.backoffMs);
    this.#timer = clock.schedule(clock.monotonicMs() + delayMs, () => this.#fetch());
    if (this.#handOver !== null) this.#giveUp();
  }

  #answered(response: FetchResponse): void {
    const { clock } = this.#options;
    if (!this.#session.answered(response.errorCode, response.sessionId)) return this.#rest();
    this.#failures = 0;
    this.#state = 'writing';
    // The extra count keeps synchronous completions from ending the round early.
    const round: Round = { writing: 1, records: null, hasFailed: false };
    this.#round = round;
    for (const { topicId, partitions } of response.responses)
      for (const data of partitions) this.#take(topicId, data, round);
    this.#timer = clock.schedule(clock.monotonicMs() + WRITE_MS, () => {
      for (const { follower, isWriting } of this.#copies.values())
        if (isWriting) this.#session.leaveOut(follower);
      this.#leftOut += round.writing;
      this.#goOn();
    });
    return this.#ended(round);
  }

  #ended(round: Round): void {
    round.writing--;
    if (round.writing === 0 && round.records !== null && !round.hasFailed)
      this.#options.links.recycle(round.records);
    if (this.#round !== round) this.#leftOut--;
    else if (round.writing === 0) this.#goOn();
  }

  #goOn(): void {
    if (this.#state !== 'writing') return;
    this.#round = null;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#timer = null;
    this.#fetch();
  }

  #take(topicId: Uuid, data: PartitionData, round: Round): void {
    const copy = this.#copies.get(keyOf(topicId, data.partitionIndex));
    if (copy === undefined || copy.isWriting || copy.timer !== null) return;
    if (!this.#session.hasAsked(copy.follower)) return this.#session.want(copy.follower);
    const { errorCode, divergingEpoch } = data;
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return this.#restart(copy, this.#begin(copy, round));
    if (errorCode !== ErrorCode.NONE)
      return this.#refused(copy, errorCode, 'the leader returned an error for the partition');
    copy.highWatermark = data.highWatermark;
    const bytes = data.records?.length ?? 0;
    if (bytes > 0) round.records ??= data.records;
    this.#options.counters.replicationBytesIn += bytes;
    this.#held.record(copy, bytes, this.#options.clock.monotonicMs());
    return copy.follower.take(
      {
        highWatermark: data.highWatermark,
        logStartOffset: data.logStartOffset,
        divergingEpoch: divergingEpoch.endOffset < 0 ? null : divergingEpoch,
        records: data.records ?? NO_RECORDS,
      },
      this.#options.clock.wallMs(),
      this.#begin(copy, round),
    );
  }

  /** Marks a write as in flight and returns its completion callback. */
  #begin(copy: Copy, round: Round): Written {
    copy.isWriting = true;
    round.writing++;
    return (errorCode, errorMessage) => {
      copy.isWriting = false;
      if (errorCode !== ErrorCode.NONE) round.hasFailed = true;
      if (this.#state === 'closed') return;
      if (!copy.follower.ended) {
        if (errorCode === ErrorCode.NONE) this.#moved(copy);
        else this.#refused(copy, errorCode, errorMessage);
      }
      this.#ended(round);
    };
  }

  #moved(copy: Copy): void {
    copy.failures = 0;
    this.#want(copy);
  }

  #refused(copy: Copy, errorCode: number, why: string | null): void {
    const { clock, counters, limits, logger, leaderId } = this.#options;
    const { follower } = copy;
    counters.failedReplicaFetches++;
    this.#session.leaveOut(follower);
    if (copy.failures === 0 && !PASSING.has(errorCode)) {
      const { topic, partition } = follower;
      logger.warn('Failed to replicate partition from its leader; retrying', {
        event: 'replica.fetch_failed',
        topic,
        partition,
        leaderId,
        error: errorName(errorCode),
        why,
      });
    }
    // An offline log cannot be written until the broker restarts.
    if (follower.isOffline) return;
    copy.timer = clock.schedule(clock.monotonicMs() + backoffMs(copy.failures++, limits.backoffMs), () => {
      copy.timer = null;
      this.#want(copy);
    });
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE: the fetch offset is outside the leader's log, so look up the leader's start
   * and end offsets.
   */
  #restart({ follower }: Copy, done: Written): void {
    this.#askOffset(follower, EARLIEST, done, (startOffset) =>
      this.#askOffset(follower, LATEST, done, (endOffset) => {
        if (follower.ended) done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
        else follower.restart({ startOffset, endOffset }, done);
      }),
    );
  }

  #askOffset(
    { topic, partition, leaderEpoch }: Follower,
    timestamp: number,
    failed: Written,
    found: (offset: number) => void,
  ): void {
    const { brokerId, links, limits } = this.#options;
    const address = this.#options.address();
    if (address === null) return failed(ErrorCode.LEADER_NOT_AVAILABLE, null);
    return links.send(
      address,
      LIST_OFFSETS,
      {
        replicaId: brokerId,
        topics: [
          {
            name: topic,
            partitions: [{ partitionIndex: partition, currentLeaderEpoch: leaderEpoch, timestamp }],
          },
        ],
      },
      { timeoutMs: limits.timeoutMs },
      (outcome) => {
        if (outcome instanceof ClientError) return failed(ErrorCode.NETWORK_EXCEPTION, outcome.message);
        const answer = outcome.topics[0]?.partitions[0];
        const errorCode = answer?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        if (errorCode !== ErrorCode.NONE)
          return failed(errorCode, 'the leader rejected the ListOffsets request');
        return found(answer?.offset ?? 0);
      },
    );
  }
}

function backoffMs(failures: number, maxMs: number): number {
  return Math.min(maxMs, FIRST_BACKOFF_MS * 2 ** Math.min(failures, 16));
}

function keyOf(topicId: Uuid, partition: number): string {
  return `${topicId}:${partition}`;
}
