/**
 * The Fetch request of everything that reads partitions as a client, and the meaning of its response.
 * `chunk.ts` turns the fetched bytes into batches. Positions and retries belong to the caller.
 */
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import type { FetchRequest, FetchResponse } from '../../protocol/messages/fetch.ts';
import type { InputOf } from '../../protocol/schema.ts';
import { FETCH } from '../apis.ts';
import { ClientError, responseError } from '../client-error.ts';
import type { Cluster } from '../cluster.ts';
import { IsolationLevel } from '../list-offsets.ts';
import type { FetchedBytes } from './chunk.ts';
import type { ClientFetchSession, FetchTarget } from './fetch-session.ts';

export interface FetchOptions {
  readonly isolationLevel: IsolationLevel;
  readonly maxWaitMs: number;
  /** Defaults to 1. */
  readonly minBytes?: number;
  /** A broker exceeds this, and the limit of a target, only to return a larger first batch. */
  readonly maxBytes: number;
  readonly rackId?: string;
  readonly session?: ClientFetchSession;
}

export interface FetchedPartition extends FetchedBytes {
  readonly logStartOffset: number;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
  /**
   * Set if the log does not continue from `lastFetchedEpoch` at the fetch offset (KIP-320): the broker's
   * latest epoch at or below that one, and where it ends.
   */
  readonly divergence: EpochEnd | null;
  /** The snapshot that has replaced the fetch offset in the metadata log. */
  readonly snapshot: EpochEnd | null;
  /** The replica to fetch from instead (KIP-392), or -1. */
  readonly preferredReadReplica: number;
}

export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

export type FetchResult = FetchedPartition | ClientError;

/** A partition-level error in a Fetch response. */
export class FetchError extends ClientError {
  readonly topic: string;
  readonly partition: number;
  /**
   * The leader epoch sent in the request, or -1 if unknown. If the partition now has a newer epoch, the error
   * may come from a former leader.
   */
  readonly leaderEpoch: number;

  constructor(
    { topic, partition, leaderEpoch = -1 }: Omit<FetchTarget, 'fetchOffset' | 'maxBytes'>,
    errorCode: ErrorCode,
  ) {
    const detail =
      errorCode === ErrorCode.KAFKA_STORAGE_ERROR
        ? 'the broker cannot read from its disk or from remote storage'
        : null;
    const { message } = responseError(`fetch from ${topic}-${partition}`, errorCode, detail);
    super('BROKER_ANSWER', message, { errorCode });
    this.topic = topic;
    this.partition = partition;
    this.leaderEpoch = leaderEpoch;
  }
}

/** Later versions identify topics by ID. */
export const FETCH_BY_NAME: typeof FETCH = { ...FETCH, maxVersion: 12 };
const FIRST_VERSION_WITH_DIVERGENCE = 12;
const NO_BYTES = Buffer.alloc(0);

/** One request to one broker. Use `send`, or pass `call` and `request` to another transport. */
export class Fetch<Target extends FetchTarget> {
  readonly call: typeof FETCH;
  readonly request: (version?: number) => InputOf<typeof FetchRequest>;
  readonly #targets: readonly Target[];
  readonly #options: FetchOptions;

  constructor(targets: readonly Target[], options: FetchOptions) {
    this.#targets = targets;
    this.#options = options;
    this.call = targets.every(({ topicId = ZERO_UUID }) => topicId !== ZERO_UUID) ? FETCH : FETCH_BY_NAME;
    const { session, minBytes = 1, ...fields } = options;
    const {
      targets: listed,
      forgotten,
      ...ids
    } = session?.nextRequest(targets) ?? { targets, forgotten: [] };
    this.request = (version = this.call.maxVersion) => ({
      ...fields,
      ...ids,
      minBytes,
      topics: byTopic(
        listed,
        ({ partition, fetchOffset, leaderEpoch = -1, lastFetchedEpoch = -1, maxBytes }) => ({
          partition,
          fetchOffset,
          currentLeaderEpoch: leaderEpoch,
          lastFetchedEpoch: version < FIRST_VERSION_WITH_DIVERGENCE ? -1 : lastFetchedEpoch,
          partitionMaxBytes: maxBytes,
        }),
      ),
      forgottenTopicsData: byTopic(forgotten, ({ partition }) => partition),
    });
  }

  /** @param nodeId -1 if the partitions have no leader */
  send(
    cluster: Cluster,
    nodeId: number,
    done: (results: Map<Target, FetchResult>, throttleTimeMs: number) => void,
  ): void {
    const noLeader = (target: Target) =>
      [target, new FetchError(target, ErrorCode.LEADER_NOT_AVAILABLE)] as const;
    if (nodeId < 0) return done(new Map(this.#targets.map(noLeader)), 0);
    const timeoutMs = this.#options.maxWaitMs + cluster.requestTimeoutMs;
    return cluster.send(nodeId, this.call, this.request, { timeoutMs }, (response) =>
      done(this.resultsOf(response), response instanceof ClientError ? 0 : response.throttleTimeMs),
    );
  }

  /**
   * An error of the request is the result of every target. A target has no result if the response was
   * throttled, if its session has nothing new for it, or if the session was lost.
   */
  resultsOf(response: FetchResponse | ClientError): Map<Target, FetchResult> {
    const { session, isolationLevel } = this.#options;
    const failAll = (error: ClientError) => new Map(this.#targets.map((target) => [target, error]));
    if (response instanceof ClientError) {
      session?.onRequestFailed();
      return failAll(response);
    }
    session?.onResponse(response.errorCode, response.sessionId);
    if (response.errorCode !== ErrorCode.NONE) {
      const error = responseError('fetch', response.errorCode);
      // The session has been reset, so the next fetch is a full request and needs no backoff.
      return session !== undefined && error.retriable ? new Map() : failAll(error);
    }
    const isByName = response.responses[0]?.topic !== '';
    const requested = new Map(
      this.#targets.map((target) => [
        `${isByName ? target.topic : target.topicId}/${target.partition}`,
        target,
      ]),
    );
    const results = new Map<Target, FetchResult>();
    for (const { topic, topicId, partitions } of response.responses) {
      for (const data of partitions) {
        const target = requested.get(`${topic || topicId}/${data.partitionIndex}`);
        if (target !== undefined) results.set(target, resultOf(target, data, isolationLevel));
      }
    }
    return results;
  }
}

export type PartitionData = FetchResponse['responses'][number]['partitions'][number];

/** Interprets one partition of a response. */
export function resultOf(
  target: Omit<FetchTarget, 'maxBytes'>,
  data: PartitionData,
  isolationLevel: IsolationLevel,
): FetchResult {
  if (data.errorCode !== ErrorCode.NONE) return new FetchError(target, data.errorCode);
  return {
    source: target,
    fetchOffset: target.fetchOffset,
    bytes: data.records ?? NO_BYTES,
    aborted: isolationLevel === IsolationLevel.READ_COMMITTED ? data.abortedTransactions : null,
    logStartOffset: data.logStartOffset,
    lastStableOffset: data.lastStableOffset,
    highWatermark: data.highWatermark,
    divergence: data.divergingEpoch.endOffset >= 0 ? data.divergingEpoch : null,
    snapshot: data.snapshotId.endOffset > 0 ? data.snapshotId : null,
    preferredReadReplica: data.preferredReadReplica,
  };
}

function byTopic<T>(targets: readonly FetchTarget[], toEntry: (target: FetchTarget) => T) {
  return Array.from(
    Map.groupBy(targets, ({ topic }) => topic),
    ([topic, members]) => ({
      topic,
      topicId: members[0]?.topicId ?? ZERO_UUID,
      partitions: members.map(toEntry),
    }),
  );
}
