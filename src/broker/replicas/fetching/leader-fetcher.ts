/**
 * Copies partitions from one leader. One request is under way at a time; the next one says that everything
 * that came with the last is in the logs. A partition whose log takes longer than the others is left out
 * until it has caught up, and one that the leader refuses is tried again later.
 */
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
 * So long the next request waits for a log that is written; then it leaves that one out, and does not wait
 * longer at the leader either, so that the log is soon asked for again.
 */
const WRITE_MS = 10;
/** After the first failure in a row; it doubles up to `replica.fetch.backoff.ms`. */
const FIRST_BACKOFF_MS = 20;
/**
 * Longest wait for a response during a handover. The connection may have been dropped silently while it was
 * idle, and the fetcher that takes over is waiting.
 */
const HAND_OVER_MS = 100;
const EARLIEST = -2;
const LATEST = -1;
/** Answers that come while a change of leader gets around: the metadata soon says more. */
const PASSING: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);
const NO_RECORDS = Buffer.alloc(0);

type PartitionData = FetchResponse['responses'][number]['partitions'][number];

/** Configs of all fetchers. */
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

/** What a fetcher works with. */
export interface LeaderFetcherOptions {
  readonly leaderId: number;
  readonly brokerId: number;
  /** -1 while the broker is not registered: nothing is fetched then. */
  readonly brokerEpoch: () => number;
  /** Null while the leader cannot be reached by what the metadata says. */
  readonly address: () => PeerAddress | null;
  /** For this fetcher alone. */
  readonly links: PeerLinks;
  readonly limits: FetchLimits;
  /** For followers that are throttled. */
  readonly quota: ReplicationQuota;
  readonly counters: Counters;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called before each request: others may have partitions to hand over, and then call `goOn`. */
  readonly beforeFetch?: (goOn: () => void) => void;
}

/** What is known of one partition. */
interface Copy {
  readonly follower: Follower;
  /** What the leader told last; -1 before. */
  highWatermark: number;
  /** Its log is being written or cut. */
  isWriting: boolean;
  /** In a row. */
  failures: number;
  /** Runs while it waits after a failure. */
  timer: TimerHandle | null;
}

/** The logs that one answer has changed, as long as the next request waits for them. */
interface Round {
  writing: number;
  /** Some of the records in the answer; null without any. */
  records: Buffer | null;
  /** A write failed: it may still read them. */
  hasFailed: boolean;
}

/** Called once, with why the log is where it was, or `NONE`. */
type Written = (errorCode: number, errorMessage: string | null) => void;

/** See the head of the file. */
export class LeaderFetcher {
  readonly #options: LeaderFetcherOptions;
  readonly #session: FollowerSession;
  /** By topic id and partition. */
  readonly #copies = new Map<string, Copy>();
  #state: 'idle' | 'scheduled' | 'fetching' | 'writing' | 'resting' | 'closed' = 'idle';
  #round: Round | null = null;
  /** Partitions that are written so slowly that the others do not wait. */
  #leftOut = 0;
  #timer: TimerHandle | null = null;
  /** Requests in a row without an answer. */
  #failures = 0;
  readonly #held: HeldFollowers;
  /** Runs while nothing is fetched because all partitions are held back. */
  #heldTimer: TimerHandle | null = null;
  /** Where the last fetch was sent. */
  #fetchAddress: PeerAddress | null = null;
  #handOverTimer: TimerHandle | null = null;
  #handOver: ((followers: readonly Follower[]) => void) | null = null;

  constructor(options: LeaderFetcherOptions) {
    this.#options = options;
    this.#session = new FollowerSession(options.limits.maxPartitionBytes);
    this.#held = new HeldFollowers(options.quota, this.#session, this.#copies);
  }

  /** True while the leader may hold the answer back: what is added now has to wait. */
  get isWaiting(): boolean {
    return this.#state === 'fetching';
  }

  /** Number of partitions. */
  get size(): number {
    return this.#copies.size;
  }

  /** Records below the high watermark that the partition lacks which is most behind. */
  get lag(): number {
    let lag = 0;
    for (const { follower, highWatermark } of this.#copies.values())
      lag = Math.max(lag, highWatermark - follower.position.fetchOffset);
    return lag;
  }

  /** Copies a partition from now on, in place of an earlier epoch of it. */
  add(follower: Follower): void {
    const copy: Copy = { follower, highWatermark: -1, isWriting: false, failures: 0, timer: null };
    this.#copies.set(keyOf(follower.topicId, follower.partition), copy);
    this.#held.add(copy);
    this.#want(copy);
  }

  /** The next requests name it, once it is known from where it is fetched. */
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

  /** Copies a partition no more. */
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
   * Copies nothing more: `done` with the partitions once the request in flight is answered or abandoned, but
   * without those whose logs are being written. At once, or later.
   */
  handOver(done: (followers: readonly Follower[]) => void): void {
    this.#handOver = done;
    if (this.#state === 'idle' || this.#state === 'scheduled' || this.#state === 'resting') this.#giveUp();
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

  /** Ends it, with its connection. */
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

  /** What comes within one turn goes into one request. */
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

  /** There is nothing to fetch, or not before `heldMs`. */
  #idle(heldMs: number): void {
    const { clock } = this.#options;
    this.#state = 'idle';
    if (heldMs === 0 || this.#heldTimer !== null) return;
    this.#heldTimer = clock.schedule(clock.monotonicMs() + heldMs, () => {
      this.#heldTimer = null;
      this.#wake();
    });
  }

  /** What is left out now is soon asked for again. */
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

  /** Begins anew after a while. */
  #rest(): void {
    const { clock, limits } = this.#options;
    this.#state = 'resting';
    const delayMs = backoffMs(this.#failures++, limits.backoffMs);
    this.#timer = clock.schedule(clock.monotonicMs() + delayMs, () => this.#fetch());
    if (this.#handOver !== null) this.#giveUp();
  }

  #answered(response: FetchResponse): void {
    const { clock } = this.#options;
    if (!this.#session.answered(response.errorCode, response.sessionId)) return this.#rest();
    this.#failures = 0;
    this.#state = 'writing';
    // Held until all have begun: some are done at once.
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

  /** One that the next request waits for is done. */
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
    if (errorCode !== ErrorCode.NONE) return this.#refused(copy, errorCode, 'the leader does not answer');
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

  /** The log is being changed until the returned function is called. */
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
    // Nothing can be written to it before a new start.
    if (follower.isOffline) return;
    copy.timer = clock.schedule(clock.monotonicMs() + backoffMs(copy.failures++, limits.backoffMs), () => {
      copy.timer = null;
      this.#want(copy);
    });
  }

  /** The leader's log begins behind the follower's end, or ends before it: asks for both bounds. */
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
        if (errorCode !== ErrorCode.NONE) return failed(errorCode, 'the leader does not tell its offsets');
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
