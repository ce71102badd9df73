import { ConcurrencyLimiter } from '../../../base/concurrency-limiter.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { awaitResult, runSteps } from '../../../base/steps.ts';
import { FETCH, LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../../client/connection/peer-connections.ts';
import type { Clock } from '../../../io/clock.ts';
import type { EpochEnd } from '../../../log/read/read-types.ts';
import type { FetchBatches, LeaderBatches } from '../../../log/repair/tail-comparison.ts';
import type { FollowerCallback } from '../../../replication/fetched-records.ts';
import type { Follower } from '../../../replication/follower.ts';
import type { RestoreFollower, TieredLeader } from '../../../replication/follower-restore.ts';

const LATEST_TIMESTAMP = -1;
const EARLIEST_TIMESTAMP = -2;
const EARLIEST_LOCAL_TIMESTAMP = -4;
/** Each check holds a batch in memory, and its response delays the fetches behind it. */
const MAX_TAIL_CHECKS = 16;
/** Errors expected while a leader change propagates. They are logged only if they persist. */
export const TRANSIENT_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);

export interface LeaderLookupOptions {
  readonly brokerId: number;
  /** Returns -1 while the broker is unregistered, in which case nothing is fetched. */
  readonly brokerEpoch: () => number;
  /** Returns null while the metadata has no usable address for the leader. */
  readonly address: () => PeerAddress | null;
  /** Dedicated to one fetcher, which closes them. */
  readonly peerConnections: PeerConnections;
  readonly limits: { readonly timeoutMs: number };
  readonly clock: Clock;
  /** Absent if tiered storage is disabled. */
  readonly restoreFollower?: RestoreFollower | undefined;
}

/** Repositions followers whose Fetch response does not say how to continue. */
export class LeaderLookups {
  readonly #options: LeaderLookupOptions;
  readonly #tailChecks = new ConcurrencyLimiter(MAX_TAIL_CHECKS);
  #pendingSerialLookups = 0;

  constructor(options: LeaderLookupOptions) {
    this.#options = options;
  }

  /** Epoch lookups and tail checks come in series, and each waits for the fetch ahead of it. */
  get hasSerialLookups(): boolean {
    return this.#pendingSerialLookups > 0;
  }

  /** Handles OFFSET_MOVED_TO_TIERED_STORAGE. A role change does not wait for the object store. */
  handleMovedOffset(follower: Follower, done: FollowerCallback): void {
    const { clock, restoreFollower } = this.#options;
    const fail = (reason: string): void => done(ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE, reason);
    if (restoreFollower === undefined) return fail('tiered storage is not enabled on this broker');
    const restore = (leader: TieredLeader): void =>
      runSteps(clock, restoreFollower(follower, leader), (error, outcome) => {
        if (error !== null) throw error;
        if (outcome instanceof Error) fail(outcome.message);
        else follower.restore(outcome ?? null, done);
      });
    return this.#listOffset(follower, EARLIEST_TIMESTAMP, done, (logStartOffset) =>
      this.#listOffset(follower, EARLIEST_LOCAL_TIMESTAMP, done, (localStartOffset) =>
        restore({
          logStartOffset,
          localStartOffset,
          endOffsetForEpoch: (epoch) =>
            awaitResult((found) => this.#findEpochEnd(follower, epoch, () => found(null), found)),
        }),
      ),
    );
  }

  /** See `Follower.epochToConfirm`. */
  confirmEpoch(follower: Follower, epoch: number, done: FollowerCallback): void {
    this.#findEpochEnd(follower, epoch, done, (end) => {
      follower.processEpochEnd(end);
      done(ErrorCode.NONE, null);
    });
  }

  /** See `Follower.needsTailCheck`. */
  checkTail(follower: Follower, done: FollowerCallback): void {
    this.#findEpochEnd(follower, follower.position.lastFetchedEpoch, done, (end) =>
      this.#tailChecks.run((release) => {
        this.#pendingSerialLookups++;
        const finish: FollowerCallback = (errorCode, errorMessage) => {
          this.#pendingSerialLookups--;
          release();
          done(errorCode, errorMessage);
        };
        follower.checkTail(end, this.#batchFetcher(follower, finish), finish);
      }),
    );
  }

  /** A replication throttle withholds records without an error, but does not apply to consumers. */
  #batchFetcher(follower: Follower, onError: FollowerCallback): FetchBatches {
    return (fetchOffset, maxBytes, done) =>
      this.#fetchOnce(follower, { fetchOffset, maxBytes, asConsumer: false }, onError, (batches) => {
        const isEmpty = batches.errorCode === ErrorCode.NONE && batches.records.length === 0;
        if (!isEmpty || batches.highWatermark <= fetchOffset) return done(batches);
        return this.#fetchOnce(follower, { fetchOffset, maxBytes, asConsumer: true }, onError, done);
      });
  }

  /** Fetches outside the session, which would not respond if the leader has no records to send. */
  #fetchOnce(
    follower: Follower,
    { fetchOffset, maxBytes, asConsumer }: { fetchOffset: number; maxBytes: number; asConsumer: boolean },
    onError: FollowerCallback,
    onFetched: (batches: LeaderBatches) => void,
  ): void {
    if (follower.ended) return onError(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
    const { brokerId: replicaId, peerConnections, limits } = this.#options;
    const address = this.#options.address();
    const replicaEpoch = this.#options.brokerEpoch();
    if (address === null || replicaEpoch < 0) return onError(ErrorCode.LEADER_NOT_AVAILABLE, null);
    const { topic, topicId, partition, leaderEpoch: currentLeaderEpoch } = follower;
    const position = { ...follower.position, fetchOffset, lastFetchedEpoch: -1 };
    const partitions = [{ partition, currentLeaderEpoch, partitionMaxBytes: maxBytes, ...position }];
    const request = {
      replicaState: asConsumer ? undefined : { replicaId, replicaEpoch },
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topic, topicId, partitions }],
    };
    return peerConnections.send(address, FETCH, request, { timeoutMs: limits.timeoutMs }, (outcome) => {
      if (outcome instanceof ClientError) return onError(ErrorCode.NETWORK_EXCEPTION, outcome.message);
      const data = outcome.responses[0]?.partitions[0];
      const { errorCode } = data ?? outcome;
      if (TRANSIENT_ERRORS.has(errorCode)) return onError(errorCode, null);
      const { records, logStartOffset = -1, highWatermark = -1 } = data ?? {};
      const batches = { errorCode, records: records ?? Buffer.alloc(0), logStartOffset, highWatermark };
      if (errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return onFetched(batches);
      return this.#listOffset(follower, EARLIEST_TIMESTAMP, onError, (offset) =>
        onFetched({ ...batches, logStartOffset: offset }),
      );
    });
  }

  #findEpochEnd(
    follower: Follower,
    leaderEpoch: number,
    onError: FollowerCallback,
    onEnd: (end: EpochEnd) => void,
  ): void {
    const { brokerId, peerConnections, limits } = this.#options;
    const address = this.#options.address();
    if (address === null) return onError(ErrorCode.LEADER_NOT_AVAILABLE, null);
    const { topic, partition, leaderEpoch: currentLeaderEpoch } = follower;
    const request = {
      replicaId: brokerId,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }],
    };
    this.#pendingSerialLookups++;
    return peerConnections.send(
      address,
      OFFSET_FOR_LEADER_EPOCH,
      request,
      { timeoutMs: limits.timeoutMs },
      (outcome) => {
        this.#pendingSerialLookups--;
        if (outcome instanceof ClientError) return onError(ErrorCode.NETWORK_EXCEPTION, outcome.message);
        const result = outcome.topics[0]?.partitions[0];
        if (result?.errorCode === ErrorCode.NONE)
          return onEnd({ epoch: result.leaderEpoch, endOffset: result.endOffset });
        const errorCode = result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        return onError(errorCode, 'the leader rejected the OffsetForLeaderEpoch request');
      },
    );
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE: the fetch offset is outside the leader's log, so look up the leader's start
   * and end offsets.
   */
  handleOutOfRange(follower: Follower, done: FollowerCallback): void {
    this.#listOffset(follower, EARLIEST_TIMESTAMP, done, (startOffset, startEpoch) =>
      this.#listOffset(follower, LATEST_TIMESTAMP, done, (endOffset) => {
        if (follower.ended) done(ErrorCode.NOT_LEADER_OR_FOLLOWER, null);
        else follower.handleOffsetOutOfRange({ startOffset, startEpoch, endOffset }, done);
      }),
    );
  }

  /**
   * Returns the callback for a refetch. If the follower then needs a batch at or above the high watermark,
   * the leader may lack it. A fetch session would send no response, so look up the leader's log end offset.
   */
  checkLeaderEndAfter(follower: Follower, highWatermark: number, done: FollowerCallback): FollowerCallback {
    return (errorCode, errorMessage) => {
      const isWaiting = errorCode === ErrorCode.NONE && !follower.ended && follower.isRefetching;
      if (!isWaiting || follower.fetchOffset < highWatermark) return done(errorCode, errorMessage);
      return this.#listOffset(follower, LATEST_TIMESTAMP, done, (endOffset) =>
        follower.processLeaderEndOffset(endOffset, done),
      );
    };
  }

  #listOffset(
    { topic, partition, leaderEpoch }: Follower,
    timestamp: number,
    onError: FollowerCallback,
    onOffset: (offset: number, leaderEpoch: number) => void,
  ): void {
    const { brokerId, peerConnections, limits } = this.#options;
    const address = this.#options.address();
    if (address === null) return onError(ErrorCode.LEADER_NOT_AVAILABLE, null);
    return peerConnections.send(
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
        if (outcome instanceof ClientError) return onError(ErrorCode.NETWORK_EXCEPTION, outcome.message);
        const result = outcome.topics[0]?.partitions[0];
        const errorCode = result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        if (errorCode !== ErrorCode.NONE)
          return onError(errorCode, 'the leader rejected the ListOffsets request');
        return onOffset(result?.offset ?? 0, result?.leaderEpoch ?? -1);
      },
    );
  }
}
