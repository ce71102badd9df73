/**
 * The Fetch request of everything that reads partitions as a client, and the meaning of its response.
 * `chunk.ts` turns the fetched bytes into batches. Positions and retries belong to the caller.
 */
import { ErrorCode } from '../../base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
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

/** The fields of a request that depend on its session and partitions. */
type RequestedPartitions = Pick<
  InputOf<typeof FetchRequest>,
  'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'
>;

/**
 * The partitions of one request. A list of targets is the usual case. A reader of many mostly idle partitions
 * implements this itself, so that a request costs only as much as has changed.
 */
export interface FetchPartitions<Target> {
  readonly hasTopicIds: boolean;
  readonly session: { onResponse(errorCode: ErrorCode, sessionId: number): void; reset(): void } | undefined;
  fields(version: number): RequestedPartitions;
  /** A response has either the topic's name or its ID. The other is empty or zero. */
  find(topic: string, topicId: Uuid, partition: number): Target | undefined;
}

/** Later versions identify topics by ID. */
const FETCH_BY_NAME: typeof FETCH = { ...FETCH, maxVersion: 12 };
const FIRST_VERSION_WITH_DIVERGENCE = 12;
const NO_BYTES = Buffer.alloc(0);

/** The request for some partitions, and the meaning of its response, for any transport. */
export class FetchExchange<Target extends Omit<FetchTarget, 'maxBytes'>> {
  readonly call: typeof FETCH;
  readonly request: (version?: number) => InputOf<typeof FetchRequest>;
  readonly #partitions: FetchPartitions<Target>;
  readonly #isolationLevel: IsolationLevel;

  constructor(partitions: FetchPartitions<Target>, options: Omit<FetchOptions, 'session'>) {
    this.#partitions = partitions;
    this.#isolationLevel = options.isolationLevel;
    this.call = partitions.hasTopicIds ? FETCH : FETCH_BY_NAME;
    const { minBytes = 1, ...fields } = options;
    this.request = (version = this.call.maxVersion) => ({
      ...fields,
      ...partitions.fields(version),
      minBytes,
    });
  }

  /**
   * Advances the session, and returns the error of the request or else the results. Each target is looked up
   * when the iteration reaches it.
   */
  read(response: FetchResponse | ClientError): Iterable<[Target, FetchResult]> | ClientError {
    const { session } = this.#partitions;
    if (response instanceof ClientError) {
      session?.reset();
      return response;
    }
    session?.onResponse(response.errorCode, response.sessionId);
    return response.errorCode === ErrorCode.NONE
      ? this.#results(response)
      : responseError('fetch', response.errorCode);
  }

  *#results({ responses }: FetchResponse): Generator<[Target, FetchResult]> {
    for (const { topic, topicId, partitions } of responses) {
      for (const data of partitions) {
        const target = this.#partitions.find(topic, topicId, data.partitionIndex);
        if (target !== undefined) yield [target, resultOf(target, data, this.#isolationLevel)];
      }
    }
  }
}

/** One request to one broker for a list of targets. Use `send`, or `resultsOf` with another transport. */
export class Fetch<Target extends FetchTarget> extends FetchExchange<Target> {
  readonly #targets: readonly Target[];
  readonly #options: FetchOptions;

  constructor(targets: readonly Target[], options: FetchOptions) {
    const { session, ...fields } = options;
    super(listedPartitions(targets, session), fields);
    this.#targets = targets;
    this.#options = options;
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
    const results = this.read(response);
    if (!(results instanceof ClientError)) return new Map(results);
    // The session has been reset, so the next fetch is a full request and needs no backoff.
    const isSessionLost = this.#options.session !== undefined && results !== response && results.retriable;
    return new Map(isSessionLost ? [] : this.#targets.map((target) => [target, results]));
  }
}

function listedPartitions<Target extends FetchTarget>(
  targets: readonly Target[],
  session: ClientFetchSession | undefined,
): FetchPartitions<Target> {
  const { targets: listed, forgotten, ...ids } = session?.nextRequest(targets) ?? { targets, forgotten: [] };
  let requested: Map<string, Target> | undefined;
  return {
    hasTopicIds: targets.every(({ topicId = ZERO_UUID }) => topicId !== ZERO_UUID),
    session,
    fields: (version) => ({
      ...ids,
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
    }),
    find: (topic, topicId, partition) => {
      requested ??= new Map(
        targets.map((target) => [`${topic ? target.topic : target.topicId}/${target.partition}`, target]),
      );
      return requested.get(`${topic || topicId}/${partition}`);
    },
  };
}

function resultOf(
  target: Omit<FetchTarget, 'maxBytes'>,
  data: FetchResponse['responses'][number]['partitions'][number],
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
