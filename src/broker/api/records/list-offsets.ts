/**
 * ListOffsets, versions 1–11: looks up offsets by timestamp, or by the sentinels latest (-1), earliest (-2),
 * max timestamp (-3, v7), earliest local (-4, v8), latest tiered (-5, v9) and earliest pending upload (-6,
 * v11).
 */
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import { runSteps, type Steps, type Wait } from '../../../base/steps.ts';
import type { TimestampAndOffset } from '../../../log/read/read-types.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { OffsetEstimatesRequest } from '../../../protocol/extensions/offset-estimates.ts';
import { ListOffsetsResponse } from '../../../protocol/messages/list-offsets.ts';
import { toInt64 } from '../../../records/int64.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { Partition } from '../../../replication/partition.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { canReplicate } from './partition-fetcher.ts';
import { distinctPartitions } from './distinct-partitions.ts';

const LATEST = -1;
const EARLIEST = -2;
/** Finds the record with the largest timestamp. */
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;
/** The first version that supports each sentinel timestamp. */
const MIN_VERSION_BY_SENTINEL: ReadonlyMap<number, number> = new Map([
  [LATEST, 1],
  [EARLIEST, 1],
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11],
]);
/** Requests up to this size start immediately instead of queuing in the shared step runner. */
const MAX_INLINE_PARTITIONS = 32;
/** Maximum concurrent timestamp searches per request. Each may issue reads on the thread pool. */
const MAX_CONCURRENT_SEARCHES = 16;
const FIRST_VERSION_WITH_LEADER_EPOCH = 4;
const FIRST_VERSION_WITH_OFFSET_NOT_AVAILABLE = 5;
const CONSUMER_REPLICA_ID = -1;
const DEBUGGING_REPLICA_ID = -2;
const READ_COMMITTED = 1;

type Response = InputOf<typeof ListOffsetsResponse>;
type Context = RequestContext<Response>;
type RequestPartition = OffsetEstimatesRequest['topics'][number]['partitions'][number];
type PartitionResponse = Response['topics'][number]['partitions'][number];
type Result = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] };

export function listOffsetsApi(services: Services): ApiHandler {
  // Large requests share one runner, so together they block the event loop no longer than a single one would.
  const runner = new StepRunner(services.clock);
  return api({
    apiKey: ApiKey.LIST_OFFSETS,
    minVersion: 1,
    maxVersion: 11,
    request: OffsetEstimatesRequest,
    response: ListOffsetsResponse,
    handle(context, request) {
      const call = new ListOffsetsCall(services, context, request);
      const count = request.topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
      const done = (error: unknown): void => (error === null ? undefined : context.fail(error));
      if (count <= MAX_INLINE_PARTITIONS) runSteps(services.clock, call.steps(), done);
      else runner.run(call.steps(), done);
    },
  });
}

/** A ListOffsets request in progress. Timestamp searches may complete asynchronously. */
class ListOffsetsCall {
  readonly #services: Services;
  readonly #context: Context;
  readonly #request: OffsetEstimatesRequest;
  #pendingSearches = 0;
  /** Resumes `steps` when a search completes. */
  #resume: (() => void) | null = null;
  readonly #topics: Response['topics'][number][] = [];

  constructor(services: Services, context: Context, request: OffsetEstimatesRequest) {
    this.#services = services;
    this.#context = context;
    this.#request = request;
  }

  /** Processes the partitions in order, then responds. */
  *steps(): Steps<void> {
    const context = this.#context;
    for (const topic of distinctPartitions(this.#request.topics)) {
      const allowed = this.#isAllowed(topic.name);
      const results: Result[] = [];
      for (const partition of topic.partitions) {
        const result: Result = { partitionIndex: partition.partitionIndex, errorCode: ErrorCode.NONE };
        results.push(result);
        if (!allowed) result.errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
        else if (topic.duplicates.has(partition.partitionIndex)) result.errorCode = ErrorCode.INVALID_REQUEST;
        else this.#find(topic.name, partition, result);
        yield this.#pendingSearches < MAX_CONCURRENT_SEARCHES ? undefined : this.#waitForSearch();
        if (context.cancelled) return;
      }
      this.#topics.push({ name: topic.name, partitions: results });
    }
    while (this.#pendingSearches > 0) yield this.#waitForSearch();
    if (!context.cancelled) context.respond({ topics: this.#topics });
  }

  /** Only consumers are limited to committed offsets, so the other replica IDs need more than Describe. */
  #isAllowed(topic: string): boolean {
    const { authorizer } = this.#services;
    const { replicaId } = this.#request;
    const [context, { TOPIC }] = [this.#context, ResourceType];
    if (replicaId === CONSUMER_REPLICA_ID)
      return authorizer.authorize(context, AclOperation.DESCRIBE, TOPIC, topic);
    // A mirror asks this way whether its source has records beyond the high watermark.
    if (replicaId === DEBUGGING_REPLICA_ID && authorizer.permits(context, AclOperation.READ, TOPIC, topic))
      return true;
    return canReplicate(this.#services, context);
  }

  #waitForSearch(): Wait {
    return (resume) => {
      this.#resume = resume;
    };
  }

  #find(topic: string, requested: RequestPartition, result: Result): void {
    const { partitions } = this.#services;
    const timestampMs = Number(requested.timestamp);
    if (
      timestampMs < 0 &&
      (MIN_VERSION_BY_SENTINEL.get(timestampMs) ?? Number.POSITIVE_INFINITY) > this.#context.apiVersion
    ) {
      result.errorCode = ErrorCode.UNSUPPORTED_VERSION;
      return;
    }
    const partition = partitions.find(topic, requested.partitionIndex);
    const errorCode =
      partition?.checkLeader(requested.currentLeaderEpoch) ??
      partitions.missingPartitionError(topic, requested.partitionIndex);
    if (partition === null || errorCode !== ErrorCode.NONE) {
      result.errorCode = errorCode;
      return;
    }
    if (timestampMs === LATEST) this.#findLatest(partition, result);
    else if (timestampMs === EARLIEST || timestampMs === EARLIEST_LOCAL)
      this.#findEarliest(partition, timestampMs, result);
    else if (timestampMs === MAX_TIMESTAMP || timestampMs >= 0) this.#search(partition, timestampMs, result);
    else this.#findUploadBoundary(partition, timestampMs, result);
  }

  /** The exclusive upper bound of the offsets that this client may read. */
  #lastFetchableOffset(partition: Partition): number {
    if (this.#request.replicaId !== CONSUMER_REPLICA_ID) return partition.upperBound('log-end');
    return partition.upperBound(
      this.#request.isolationLevel === READ_COMMITTED ? 'last-stable' : 'high-watermark',
    );
  }

  /**
   * Whether the client is a consumer and this new leader's high watermark is still below the start of its
   * epoch. Offsets could then appear to go backward (KIP-207).
   */
  #isHighWatermarkLagging(partition: Partition): boolean {
    return (
      this.#request.replicaId === CONSUMER_REPLICA_ID && partition.epochStartOffset > partition.highWatermark
    );
  }

  #setOffsetNotAvailable(result: Result): void {
    result.errorCode =
      this.#context.apiVersion >= FIRST_VERSION_WITH_OFFSET_NOT_AVAILABLE
        ? ErrorCode.OFFSET_NOT_AVAILABLE
        : ErrorCode.LEADER_NOT_AVAILABLE;
  }

  #findLatest(partition: Partition, result: Result): void {
    if (this.#isHighWatermarkLagging(partition)) {
      this.#setOffsetNotAvailable(result);
      return;
    }
    result.offset = this.#lastFetchableOffset(partition);
    this.#setEpoch(result, partition.leaderEpoch);
  }

  #findEarliest(partition: Partition, sentinel: number, result: Result): void {
    const { log } = partition;
    if (log === null) return;
    const offset = sentinel === EARLIEST ? log.logStartOffset : log.localStartOffset;
    result.offset = offset;
    this.#setEpoch(result, log.epochOfOffset(offset));
  }

  /** Finds the last offset that has been uploaded, or the first that has not. */
  #findUploadBoundary(partition: Partition, sentinel: number, result: Result): void {
    const { log, remoteReads } = partition;
    if (log === null || log.config.tiering === null || remoteReads === null) return;
    const endOffset = remoteReads.uploadedEndOffset(log);
    // The metadata is lagging if it does not cover everything that local retention has deleted.
    if (endOffset === null || Math.max(endOffset, log.logStartOffset) < log.localStartOffset) {
      this.#setOffsetNotAvailable(result);
      return;
    }
    const offset = sentinel === LATEST_TIERED ? endOffset - 1 : Math.max(endOffset, log.logStartOffset);
    if (offset < 0) return;
    const found = { offset, timestampMs: -1, leaderEpoch: log.epochOfOffset(offset) };
    // A follower may start at the log end offset.
    if (this.#request.replicaId === CONSUMER_REPLICA_ID)
      this.#onSearchResult(partition, result, ErrorCode.NONE, found);
    else this.#setFound(result, found);
  }

  #search(partition: Partition, timestampMs: number, result: Result): void {
    const { leaderEpoch } = partition;
    assert(this.#pendingSearches < MAX_CONCURRENT_SEARCHES, 'a search must wait for a free slot');
    this.#pendingSearches++;
    const done = (errorCode: ErrorCode, found: TimestampAndOffset | null): void =>
      this.#context.guard(() => {
        this.#pendingSearches--;
        // The replica may have been removed or truncated during the search.
        const isCurrent = partition.isLeader && partition.leaderEpoch === leaderEpoch;
        this.#onSearchResult(
          partition,
          result,
          isCurrent || errorCode !== ErrorCode.NONE ? errorCode : ErrorCode.NOT_LEADER_OR_FOLLOWER,
          found,
        );
        const resume = this.#resume;
        this.#resume = null;
        resume?.();
      });
    const { timeoutMs, estimatesRemote } = this.#request;
    const options = { startedMs: this.#context.receivedMs, timeoutMs, estimatesRemote };
    partition.findTimestamp(
      { timestampMs: timestampMs === MAX_TIMESTAMP ? 'max' : timestampMs, ...options },
      done,
    );
  }

  #onSearchResult(
    partition: Partition,
    result: Result,
    errorCode: ErrorCode,
    found: TimestampAndOffset | null,
  ): void {
    result.errorCode = errorCode;
    if (errorCode === ErrorCode.OFFSET_NOT_AVAILABLE) this.#setOffsetNotAvailable(result);
    if (errorCode !== ErrorCode.NONE) return;
    // An offset that the client may not read yet is treated as not found.
    if (found === null || found.offset >= this.#lastFetchableOffset(partition)) {
      if (this.#isHighWatermarkLagging(partition)) this.#setOffsetNotAvailable(result);
      return;
    }
    this.#setFound(result, found);
  }

  #setFound(result: Result, found: TimestampAndOffset): void {
    result.timestamp = toInt64(found.timestampMs);
    result.offset = found.offset;
    this.#setEpoch(result, found.leaderEpoch);
  }

  #setEpoch(result: Result, leaderEpoch: number): void {
    if (this.#context.apiVersion >= FIRST_VERSION_WITH_LEADER_EPOCH) result.leaderEpoch = leaderEpoch;
  }
}
