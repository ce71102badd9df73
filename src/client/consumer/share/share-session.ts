/**
 * A share session with one broker. Requests are sent one at a time, because each carries the next epoch.
 *
 * | outcome                             | reaction                                                     |
 * | ----------------------------------- | ------------------------------------------------------------ |
 * | connection error, or session error  | fail the acknowledgements, and open a new session next time  |
 * | other top-level error               | fail the acknowledgements, and keep the session              |
 * | partition error                     | report it, so that the consumer looks for the new leader     |
 *
 * Acknowledgements are never retried: the broker may have applied them, or released the records.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { ShareFetchResponse } from '../../../protocol/messages/share-fetch.ts';
import type { RecordView } from '../../../records/reader.ts';
import type { Call } from '../../call.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { Cluster } from '../../cluster.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { SHARE_ACKNOWLEDGE, SHARE_FETCH } from '../../share-apis.ts';
import { type DecodedChunk, decodeChunk } from '../../reader/chunk.ts';
import { Acknowledgements, type OffsetSpan, selectAcquired } from './acknowledgements.ts';

export interface SharePartition extends TopicPartition {
  readonly topicId: Uuid;
}

export interface ShareRecord extends SharePartition {
  readonly record: RecordView;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
}

/** Acknowledgements that the broker did not confirm. Their records may be delivered again. */
export interface AcknowledgeFailure extends TopicPartition {
  readonly offsets: readonly OffsetSpan[];
  readonly error: ClientError;
}

export interface FetchLimits {
  readonly maxWaitMs: number;
  readonly maxRecords: number;
  /** If false, the broker may exceed `maxRecords` to acquire entire batches. Requires ShareFetch v2. */
  readonly isRecordLimit: boolean;
}

export interface FetchOutcome {
  readonly records: readonly ShareRecord[];
  readonly errors: readonly ClientError[];
}

export interface ShareSessionOptions {
  readonly cluster: Cluster;
  readonly nodeId: number;
  readonly groupId: string;
  readonly memberId: string;
  readonly onFailure: (failure: AcknowledgeFailure) => void;
}

interface PendingPartition extends SharePartition {
  readonly acknowledgements: Acknowledgements;
}

/** By `keyOf`. */
type Pending = ReadonlyMap<string, PendingPartition>;
type FetchedPartition = ShareFetchResponse['responses'][number]['partitions'][number];

const INITIAL_EPOCH = 0;
const FINAL_EPOCH = -1;
const MAX_EPOCH = 0x7fff_ffff;
const MAX_FETCH_BYTES = 50 * 1024 * 1024;
const RECORD_LIMIT_MODE = 1;
const SESSION_ERRORS: readonly ErrorCode[] = [
  ErrorCode.SHARE_SESSION_NOT_FOUND,
  ErrorCode.INVALID_SHARE_SESSION_EPOCH,
  ErrorCode.SHARE_SESSION_LIMIT_REACHED,
];

export class ShareSession {
  readonly #options: ShareSessionOptions;
  #epoch = INITIAL_EPOCH;
  /** The partitions in the broker's copy of the session, by `keyOf`. */
  #partitions: ReadonlyMap<string, SharePartition> = new Map();
  #pending = new Map<string, PendingPartition>();
  #lastRequest: Promise<unknown> = Promise.resolve();

  constructor(options: ShareSessionOptions) {
    this.#options = options;
  }

  /** Whether there are no partitions to remove from the session and no acknowledgements to send. */
  get isEmpty(): boolean {
    return this.#partitions.size === 0 && this.#pending.size === 0;
  }

  has(partition: SharePartition): boolean {
    return this.#partitions.has(keyOf(partition));
  }

  /** Returns the acknowledgements that the next request will carry. */
  pendingFor({ topic, topicId, partition }: SharePartition): Acknowledgements {
    const key = keyOf({ topicId, partition });
    const pending = this.#pending.get(key) ?? {
      topic,
      topicId,
      partition,
      acknowledgements: new Acknowledgements(),
    };
    this.#pending.set(key, pending);
    return pending.acknowledgements;
  }

  /** Sends the pending acknowledgements, and acquires records from exactly these partitions. */
  fetch(partitions: readonly SharePartition[], limits: FetchLimits): Promise<FetchOutcome> {
    return this.#enqueue(() =>
      this.#fetch(new Map(partitions.map((entry) => [keyOf(entry), entry])), limits),
    );
  }

  /** Resolves once every acknowledgement so far has been confirmed or reported as failed. */
  commit(): Promise<void> {
    return this.#enqueue(() => this.#acknowledge(false));
  }

  /** Like `commit`, but also closes the session, which releases the records that it still holds. */
  close(): Promise<void> {
    return this.#enqueue(() => this.#acknowledge(true));
  }

  #enqueue<T>(request: () => Promise<T>): Promise<T> {
    const result = this.#lastRequest.then(request);
    this.#lastRequest = result;
    return result;
  }

  async #fetch(wanted: ReadonlyMap<string, SharePartition>, limits: FetchLimits): Promise<FetchOutcome> {
    // A fetch that carries renewals acquires nothing, and one that lists a partition adds it to the session.
    const needsOwnRequest = () =>
      [...this.#pending].some(
        ([key, { acknowledgements }]) => acknowledgements.hasRenewals || !wanted.has(key),
      );
    while (needsOwnRequest()) await this.#acknowledge(false);
    const sent = this.#takePending();
    const listed = [...wanted].filter(([key]) => !this.#partitions.has(key) || sent.has(key));
    const forgotten = [...this.#partitions].filter(([key]) => !wanted.has(key)).map(([, entry]) => entry);
    const { maxWaitMs, maxRecords, isRecordLimit } = limits;
    const response = await this.#send(SHARE_FETCH, maxWaitMs, {
      ...this.#identity(this.#epoch),
      maxWaitMs,
      minBytes: 1,
      maxBytes: MAX_FETCH_BYTES,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: isRecordLimit ? RECORD_LIMIT_MODE : 0,
      topics: toTopics(
        listed.map(([, entry]) => entry),
        sent,
      ),
      forgottenTopicsData: groupByTopicId(forgotten, ({ partition }) => partition),
    });
    this.#settle(sent, response, (entry) => [entry.acknowledgeErrorCode, entry.acknowledgeErrorMessage]);
    if (response instanceof ClientError) return { records: [], errors: [response] };
    this.#partitions = wanted;
    const outcomes: FetchOutcome[] = [];
    for (const [key, fetched] of byPartition(response.responses)) {
      const partition = wanted.get(key);
      if (partition !== undefined) outcomes.push(await this.#decode(partition, fetched));
    }
    return {
      records: outcomes.flatMap(({ records }) => records),
      errors: outcomes.flatMap(({ errors }) => errors),
    };
  }

  async #decode(source: SharePartition, fetched: FetchedPartition): Promise<FetchOutcome> {
    const { errorCode, errorMessage, records: bytes, acquiredRecords } = fetched;
    if (errorCode !== ErrorCode.NONE) {
      const operation = `fetch from ${partitionKey(source.topic, source.partition)}`;
      return { records: [], errors: [responseError(operation, errorCode, errorMessage)] };
    }
    if (acquiredRecords.length === 0) return { records: [], errors: [] };
    const { compute } = this.#options.cluster.ports;
    // The broker does not acquire aborted records under `read_committed`.
    const chunk = await new Promise<DecodedChunk | ClientError>((done) =>
      decodeChunk({ source, fetchOffset: 0, bytes: bytes ?? Buffer.alloc(0) }, compute, done),
    );
    if (chunk instanceof ClientError) return { records: [], errors: [chunk] };
    const { delivered, gaps } = selectAcquired(chunk.records, acquiredRecords);
    // The records from a corrupt batch on are no gap, which the broker would archive.
    for (const gap of gaps)
      if (chunk.corruption === null || gap.lastOffset < chunk.nextOffset)
        this.pendingFor(source).add(gap, 'gap');
    return {
      records: delivered.map((entry) => ({ ...source, ...entry })),
      errors: chunk.corruption === null ? [] : [chunk.corruption],
    };
  }

  async #acknowledge(isFinal: boolean): Promise<void> {
    const sent = this.#takePending();
    if (this.#epoch === INITIAL_EPOCH || (sent.size === 0 && !isFinal)) return;
    const response = await this.#send(SHARE_ACKNOWLEDGE, 0, {
      ...this.#identity(isFinal ? FINAL_EPOCH : this.#epoch),
      isRenewAck: [...sent.values()].some(({ acknowledgements }) => acknowledgements.hasRenewals),
      topics: toTopics([...sent.values()], sent),
    });
    this.#settle(sent, response, (entry) => [entry.errorCode, entry.errorMessage]);
    if (isFinal) this.#reset();
  }

  /** The first request of a session cannot carry acknowledgements, so they fail if the session was lost. */
  #takePending(): Pending {
    const pending = this.#pending;
    this.#pending = new Map();
    if (this.#epoch !== INITIAL_EPOCH) return pending;
    for (const partition of pending.values()) this.#fail(partition, ErrorCode.SHARE_SESSION_NOT_FOUND);
    return new Map();
  }

  /** Sends a request and advances the epoch. A top-level error code is returned as an error. */
  async #send<Request, Response extends { errorCode: ErrorCode; errorMessage: string | null }>(
    call: Call<Request, Response>,
    waitMs: number,
    request: Request,
  ): Promise<Response | ClientError> {
    const { cluster, nodeId } = this.#options;
    const options = { timeoutMs: cluster.requestTimeoutMs + waitMs };
    const response = await new Promise<Response | ClientError>((done) =>
      cluster.send(nodeId, call, () => request, options, done),
    );
    if (response instanceof ClientError || SESSION_ERRORS.includes(response.errorCode)) this.#reset();
    else this.#epoch = (this.#epoch % MAX_EPOCH) + 1;
    if (response instanceof ClientError || response.errorCode === ErrorCode.NONE) return response;
    return responseError(`${call.name} on broker ${nodeId}`, response.errorCode, response.errorMessage);
  }

  /** Reports the acknowledgements that the response does not confirm. */
  #settle<P extends { readonly partitionIndex: number }>(
    sent: Pending,
    response: { readonly responses: readonly TopicEntry<P>[] } | ClientError,
    errorOf: (partition: P) => readonly [ErrorCode, string | null],
  ): void {
    if (response instanceof ClientError) {
      for (const partition of sent.values()) this.#fail(partition, response);
      return;
    }
    // An incremental response omits partitions that have neither records nor errors.
    for (const [key, entry] of byPartition(response.responses)) {
      const partition = sent.get(key);
      const [errorCode, message] = errorOf(entry);
      if (partition !== undefined && errorCode !== ErrorCode.NONE) this.#fail(partition, errorCode, message);
    }
  }

  #fail(pending: PendingPartition, cause: ClientError | ErrorCode, message?: string | null): void {
    const { topic, partition, acknowledgements } = pending;
    const error =
      cause instanceof ClientError
        ? cause
        : responseError(`acknowledge ${topic}-${partition}`, cause, message);
    const offsets = acknowledgements
      .toBatches()
      .map(({ firstOffset, lastOffset }) => ({ firstOffset, lastOffset }));
    this.#options.onFailure({ topic, partition, offsets, error });
  }

  #identity(shareSessionEpoch: number) {
    return { groupId: this.#options.groupId, memberId: this.#options.memberId, shareSessionEpoch };
  }

  #reset(): void {
    this.#epoch = INITIAL_EPOCH;
    this.#partitions = new Map();
  }
}

interface TopicEntry<P> {
  readonly topicId: Uuid;
  readonly partitions: readonly P[];
}

function keyOf({ topicId, partition }: Omit<SharePartition, 'topic'>): string {
  return partitionKey(topicId, partition);
}

function byPartition<P extends { readonly partitionIndex: number }>(
  topics: readonly TopicEntry<P>[],
): [string, P][] {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map((entry): [string, P] => [keyOf({ topicId, partition: entry.partitionIndex }), entry]),
  );
}

function groupByTopicId<P>(
  partitions: readonly SharePartition[],
  toEntry: (partition: SharePartition) => P,
): TopicEntry<P>[] {
  return [...Map.groupBy(partitions, ({ topicId }) => topicId)].map(([topicId, entries]) => ({
    topicId,
    partitions: entries.map(toEntry),
  }));
}

function toTopics(partitions: readonly SharePartition[], pending: Pending) {
  return groupByTopicId(partitions, (entry) => ({
    partitionIndex: entry.partition,
    acknowledgementBatches: pending.get(keyOf(entry))?.acknowledgements.toBatches() ?? [],
  }));
}
