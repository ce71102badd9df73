/**
 * Produce, versions 3–13. Like Kafka, ApiVersions advertises 0–13 for old librdkafka clients, but 0–2 are
 * rejected.
 *
 * A request has two phases. In the ordered phase, each batch is submitted to its partition's append pipeline.
 * In the waiting phase, an acks=all request waits for the high watermark; it retains only offsets, and the
 * request frame is released as soon as the appends complete.
 *
 * The first batch of a transaction in a partition waits for verification by the coordinator, which also
 * blocks later requests on the connection. So does a `ProduceRetry`.
 */
import { appendItem } from '../../../base/append-item.ts';
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import type { Steps, Wait } from '../../../base/steps.ts';
import { Timer } from '../../../base/timer-wheel.ts';
import type { AppendResult } from '../../../log/append/append-request.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { ProduceRequest, ProduceResponse } from '../../../protocol/messages/produce.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { AcknowledgementWaiter } from '../../../replication/acknowledgement.ts';
import { READ_ONLY_ERROR } from '../../../replication/leader-append.ts';
import type { Partition } from '../../../replication/partition.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { isInternalTopic } from '../../../metadata/topics/internal-topics.ts';
import { LeaderHints } from '../../cluster/leader-hints.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { ProduceRetry } from './produce-retry.ts';
import {
  hasMultipleProducers,
  isTransactional,
  type VerificationResult,
  type ProduceVerification,
  verifyTransaction,
} from './produce-verification.ts';

const ACKS_ALL = -1;
const FIRST_VERSION_WITH_TOPIC_IDS = 13;
const FIRST_VERSION_WITH_LEADER_HINTS = 10;
/** Only a client with this id and ALTER on the cluster may write to internal topics. */
const ADMIN_CLIENT_ID = '__admin_client';
/** Batches submitted per step. The first step runs inline, and is the only one for most requests. */
const PARTITIONS_PER_STEP = 32;
/**
 * Maximum in-flight appends for a request that is submitted in steps. Without a limit, the thread pool could
 * complete all of them together, and their callbacks would block the event loop.
 */
const MAX_IN_FLIGHT_APPENDS = 64;
/** Minimum interval between checks for a pending flush after the request's `timeoutMs` has expired. */
const MIN_FLUSH_CHECK_INTERVAL_MS = 10;

type Response = InputOf<typeof ProduceResponse>;
type Context = RequestContext<Response>;
type TopicData = ProduceRequest['topicData'][number];
type PartitionData = TopicData['partitionData'][number];
type PartitionResponse = Response['responses'][number]['partitionResponses'][number];
/** A partition's response, filled in as the append progresses. */
type Result = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] } & { errorCode: number };

/** The position of the next batch to submit. It refers to the request frame. */
interface Submission {
  readonly topics: readonly TopicData[];
  topicIndex: number;
  /** The topic at `topicIndex`, or null until it is resolved. It has one result per submitted partition. */
  topic: { readonly name: string; readonly errorCode: ErrorCode; readonly results: Result[] } | null;
}

export function produceApi(services: Services, verification: ProduceVerification): ApiHandler {
  // Large requests share one runner, so together they block the event loop no longer than a single one would.
  const runner = new StepRunner(services.clock);
  return api({
    apiKey: ApiKey.PRODUCE,
    minVersion: 3,
    maxVersion: 13,
    advertisedMinVersion: 0,
    request: ProduceRequest,
    response: ProduceResponse,
    overlaps: true,
    keepsFrame: true,
    handle(context, request) {
      const call = new ProduceCall(services, context, request);
      if (request.transactionalId === null || call.isRejected) return call.start(request, runner, null);
      // A topic that the client may not write to must not be added to the transaction. The empty name matches
      // no partition, so verification skips the topic.
      const writableTopicName = (topic: TopicData): string => {
        const { name, errorCode } = call.resolveTopic(topic);
        return errorCode === ErrorCode.NONE ? name : '';
      };
      // The callback may run synchronously. If it does not, later requests are blocked so that they cannot
      // overtake this one.
      let isWaiting = false;
      verifyTransaction(
        verification,
        services.partitions,
        request,
        context.apiVersion,
        writableTopicName,
        (result) => {
          if (!isWaiting) return call.start(request, runner, result);
          return context.guard(() => {
            context.blocksLaterRequests = false;
            call.start(request, runner, result);
            if (!context.blocksLaterRequests) context.unblockLaterRequests();
          });
        },
      );
      isWaiting = !call.hasStarted;
      if (isWaiting) context.blocksLaterRequests = true;
    },
  });
}

/**
 * A Produce request in progress. It waits first for its appends and then for their acknowledgments. It
 * outlives the request frame, so it must not retain views into the frame.
 */
class ProduceCall extends Timer {
  readonly services: Services;
  readonly context: Context;
  readonly acks: number;
  readonly nowMs: number;
  readonly #timeoutMs: number;
  #responses: Response['responses'][number][] = [];
  #ackWaiters: PartitionAppend[] = [];
  #retries: ProduceRetry[] | null = null;
  readonly #hints: LeaderHints | null;
  readonly #requestError: ErrorCode;
  /** Starts at 1 so that the request cannot complete while `start` is still submitting batches. */
  #pendingAppends = 1;
  /** Resumes the submission of batches when an append completes. */
  #resumeSteps: (() => void) | null = null;
  #pendingAcks = 0;
  #failed = false;
  #appendsComplete = false;
  #verification: VerificationResult | null = null;
  /** Whether `start` has been called. */
  hasStarted = false;

  constructor(services: Services, context: Context, request: ProduceRequest) {
    super();
    this.services = services;
    this.context = context;
    this.acks = request.acks;
    this.nowMs = services.clock.wallMs();
    this.#timeoutMs = Math.max(0, request.timeoutMs);
    this.#requestError = this.#validateRequest(request);
    this.#hints =
      context.apiVersion >= FIRST_VERSION_WITH_LEADER_HINTS
        ? new LeaderHints(services.metadataCache, context.connection.listener)
        : null;
  }

  /**
   * Submits each batch to its partition. Later requests on the connection are blocked until all batches are
   * submitted, which preserves per-partition ordering.
   *
   * @param verification the result of transaction verification, or null if verification does not apply.
   */
  start(request: ProduceRequest, runner: StepRunner, verification: VerificationResult | null): void {
    const { context } = this;
    this.hasStarted = true;
    this.#verification = verification;
    const submission: Submission = { topics: request.topicData, topicIndex: 0, topic: null };
    if (this.#submitStep(submission)) {
      this.onAppendComplete();
      return;
    }
    context.blocksLaterRequests = true;
    runner.run(this.#submitRemaining(submission), (error) => {
      if (this.#retries === null) context.unblockLaterRequests();
      if (error === null) context.guard(() => this.onAppendComplete());
      else context.fail(error);
    });
  }

  *#submitRemaining(submission: Submission): Steps<void> {
    do yield this.#pendingAppends <= MAX_IN_FLIGHT_APPENDS ? undefined : this.#waitForAppend();
    while (!this.#submitStep(submission));
  }

  /** Submits the next batches, within the limits of a step. Returns true once all are submitted. */
  #submitStep(submission: Submission): boolean {
    let count = 0;
    for (; submission.topicIndex < submission.topics.length; submission.topicIndex++) {
      const topicData = submission.topics[submission.topicIndex] as TopicData;
      const { name, errorCode, results } = (submission.topic ??= this.#startTopic(topicData));
      while (results.length < topicData.partitionData.length) {
        if (count++ === PARTITIONS_PER_STEP || this.#pendingAppends > MAX_IN_FLIGHT_APPENDS) return false;
        const { index, records } = topicData.partitionData[results.length] as PartitionData;
        const result: Result = { index, errorCode, baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1 };
        results.push(result);
        this.services.traffic?.recordTopic(this.context, name, records?.length ?? 0, 0);
        if (errorCode !== ErrorCode.NONE) this.#failed = true;
        else this.#startPartition(name, result, records);
      }
      submission.topic = null;
    }
    return true;
  }

  /** Returns an error that applies to every partition, or `NONE`. */
  #validateRequest(request: ProduceRequest): ErrorCode {
    const { transactionalId, topicData } = request;
    if (topicData.some((topic) => topic.partitionData.some(({ records }) => isTransactional(records)))) {
      const { authorizer } = this.services;
      const canWrite =
        transactionalId !== null &&
        authorizer.authorize(
          this.context,
          AclOperation.WRITE,
          ResourceType.TRANSACTIONAL_ID,
          transactionalId,
        );
      if (!canWrite) return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
      if (hasMultipleProducers(request)) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
    }
    return this.acks < ACKS_ALL || this.acks > 1 ? ErrorCode.INVALID_REQUIRED_ACKS : ErrorCode.NONE;
  }

  /** Whether the entire request is rejected, in which case verification is skipped. */
  get isRejected(): boolean {
    return this.#requestError !== ErrorCode.NONE;
  }

  #startTopic(topic: TopicData): NonNullable<Submission['topic']> {
    const { name, errorCode } = this.resolveTopic(topic);
    const results: Result[] = [];
    this.#responses = appendItem(this.#responses, {
      name,
      topicId: topic.topicId,
      partitionResponses: results,
    });
    return { name, errorCode: this.isRejected ? this.#requestError : errorCode, results };
  }

  #waitForAppend(): Wait {
    return (resume) => {
      this.#resumeSteps = resume;
    };
  }

  /** Resolves a topic's name and checks that the client may write to it. */
  resolveTopic(topic: TopicData): { readonly name: string; readonly errorCode: ErrorCode } {
    let { name } = topic;
    if (this.context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS) {
      const topicImage = this.services.metadataCache.image.topics.byId(topic.topicId);
      if (topicImage === undefined) return { name: '', errorCode: ErrorCode.UNKNOWN_TOPIC_ID };
      name = topicImage.name;
    }
    if (!this.services.authorizer.authorize(this.context, AclOperation.WRITE, ResourceType.TOPIC, name)) {
      return { name, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED };
    }
    if (isInternalTopic(name) && !this.#canWriteInternalTopics())
      return { name, errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION };
    return { name, errorCode: ErrorCode.NONE };
  }

  /**
   * Requires ALTER on the cluster in addition to the client id. Coordinators trust the contents of internal
   * topics, so a write can alter any group or transaction.
   */
  #canWriteInternalTopics(): boolean {
    return (
      this.context.clientId === ADMIN_CLIENT_ID &&
      this.services.authorizer.authorize(
        this.context,
        AclOperation.ALTER,
        ResourceType.CLUSTER,
        CLUSTER_RESOURCE,
      )
    );
  }

  #startPartition(topic: string, result: Result, records: Buffer | null): void {
    const partition = this.services.partitions.find(topic, result.index);
    if (partition === null) {
      this.#reject(topic, result, this.services.partitions.missingPartitionError(topic, result.index));
      return;
    }
    partition.topicTraffic.produceRequests++;
    if (records === null || records.length === 0) {
      this.#reject(topic, result, ErrorCode.INVALID_RECORD);
      return;
    }
    if (partition.mirror !== null && partition.isLeader) {
      result.errorMessage = `Topic ${topic} is read-only until mirror ${partition.mirror} promotes it`;
      partition.topicTraffic.recordProduceError(READ_ONLY_ERROR);
      this.#reject(topic, result, READ_ONLY_ERROR);
      return;
    }
    const retry = ProduceRetry.of(partition, records, result);
    if (retry !== null) {
      this.#retries = appendItem(this.#retries, retry);
      this.context.blocksLaterRequests = true;
    }
    const verification = this.#verification !== null && isTransactional(records) ? this.#verification : null;
    const rejection = verification?.errorFor(partition) ?? ErrorCode.NONE;
    if (rejection !== ErrorCode.NONE) {
      if (partition.isLeader) this.services.counters.failedTransactionVerifications++;
      partition.log?.onAppendRejected(records);
      this.#reject(topic, result, rejection);
      return;
    }
    const append = new PartitionAppend(this, partition, result, records.length);
    this.#pendingAppends++;
    const errorCode = partition.append(
      {
        buffer: records,
        start: 0,
        end: records.length,
        origin: 'client',
        produceVersion: this.context.apiVersion,
        nowMs: this.nowMs,
        acks: this.acks,
        guard: verification?.guardOf(partition),
      },
      (outcome) => append.onAppended(outcome),
    );
    if (errorCode === ErrorCode.NONE) return;
    this.#pendingAppends--;
    partition.topicTraffic.recordProduceError(errorCode);
    if (verification !== null) partition.log?.onAppendRejected(records);
    this.#reject(topic, result, errorCode);
  }

  #reject(topic: string, result: Result, errorCode: ErrorCode): void {
    result.errorCode = errorCode;
    this.#failed = true;
    if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER || this.#hints === null) return;
    result.currentLeader = this.#hints.hintFor(topic, result.index);
  }

  /** Called when an append completes, and once when `start` finishes. */
  onAppendComplete(): void {
    assert(this.#pendingAppends > 0, 'an append must complete only once');
    this.#pendingAppends--;
    const resume = this.#resumeSteps;
    this.#resumeSteps = null;
    resume?.();
    if (this.#pendingAppends > 0) return;
    this.#verification = null;
    this.#appendsComplete = true;
    if (this.#pendingAcks === 0) {
      this.#respond();
      return;
    }
    this.context.releaseFrame();
    if (this.context.cancelled) {
      // The connection closed during the append, so `onCancelled` would never be called.
      this.#abandonPendingAcks(ErrorCode.NONE);
      return;
    }
    this.services.counters.acksDelayed++;
    this.services.timerWheel.schedule(this, this.services.clock.monotonicMs() + this.#timeoutMs);
    this.context.onCancelled = () => this.#abandonPendingAcks(ErrorCode.NONE);
  }

  /** Registers an append that is waiting for a flush or the high watermark. */
  addPendingAck(append: PartitionAppend): void {
    assert(!this.#appendsComplete, 'an acknowledgment must be awaited before its append completes');
    this.#ackWaiters = appendItem(this.#ackWaiters, append);
    this.#pendingAcks++;
  }

  /** Called when an append registered with `addPendingAck` has its result. */
  onAckComplete(): void {
    if (--this.#pendingAcks > 0 || !this.#appendsComplete) return;
    this.services.timerWheel.cancel(this);
    this.#respond();
  }

  /** Called when a partition's append or acknowledgment fails. */
  onPartitionError(append: PartitionAppend, errorCode: ErrorCode): void {
    this.#reject(append.partition.topic, append.result, errorCode);
    this.services.counters.failedAppends++;
  }

  /**
   * Extends the timer and returns true if a local flush is pending and the context's deadline has not passed.
   * The request's `timeoutMs` limits only the wait for replication.
   */
  #extendIfFlushing(): boolean {
    const nowMs = this.services.clock.monotonicMs();
    const { deadlineMs, receivedMs } = this.context;
    if (nowMs >= deadlineMs || !this.#ackWaiters.some((append) => append.isFlushing)) return false;
    // Each extension doubles the total wait.
    const waitMs = Math.max(MIN_FLUSH_CHECK_INTERVAL_MS, nowMs - receivedMs);
    this.services.timerWheel.schedule(this, Math.min(deadlineMs, nowMs + waitMs));
    return true;
  }

  override onDeadline(): void {
    this.context.guard(() => {
      if (this.#extendIfFlushing()) return;
      this.#abandonPendingAcks(ErrorCode.REQUEST_TIMED_OUT);
      this.#respond();
    });
  }

  #abandonPendingAcks(errorCode: ErrorCode): void {
    this.services.timerWheel.cancel(this);
    for (const append of this.#ackWaiters) {
      if (!append.queued) continue;
      append.partition.cancelAcknowledgement(append);
      append.result.errorCode = errorCode;
      this.#failed = true;
    }
  }

  #recordErrorsAndThrottling(): void {
    const { context } = this;
    const { traffic } = this.services;
    for (const { name = '', partitionResponses } of this.#responses) {
      if (partitionResponses.some(({ errorCode }) => errorCode !== ErrorCode.NONE))
        traffic?.recordTopicError(context, name);
      if (context.throttleMs > 0) traffic?.recordTopicThrottle(context, name);
    }
  }

  #respond(): void {
    const { context, services } = this;
    if (context.cancelled) {
      context.releaseFrame();
      return;
    }
    if (this.#retries?.some(({ isRejected }) => isRejected) === true) {
      if (!context.isOldest) {
        context.onOldest = () => this.#respond();
        context.releaseFrame();
        return;
      }
      for (const retry of this.#retries) retry.reconsider();
      this.#failed = this.#responses.some(({ partitionResponses }) =>
        partitionResponses.some(({ errorCode }) => errorCode !== ErrorCode.NONE),
      );
    }
    if (this.#failed) services.counters.api(context.apiKey).errors++;
    context.throttleMs = services.quotas.produceThrottleMs(context);
    if (this.#failed || context.throttleMs > 0) this.#recordErrorsAndThrottling();
    if (this.acks === 0) {
      // With acks=0, closing the connection is the only way to make the producer refresh its metadata.
      if (this.#failed) context.closeConnection();
      else context.completeWithoutResponse();
      return;
    }
    context.respond({
      responses: this.#responses,
      throttleTimeMs: context.throttleMs,
      nodeEndpoints: this.#hints?.nodes() ?? [],
    });
  }
}

/** The append to one partition and its wait for a due flush or, with acks=all, the high watermark. */
class PartitionAppend extends AcknowledgementWaiter {
  readonly #call: ProduceCall;
  readonly partition: Partition;
  readonly result: Result;
  readonly #leaderEpoch: number;
  readonly #recordBytes: number;

  constructor(call: ProduceCall, partition: Partition, result: Result, recordBytes: number) {
    super();
    this.#call = call;
    this.partition = partition;
    this.result = result;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#recordBytes = recordBytes;
  }

  /** Whether the append is waiting for a local flush. */
  get isFlushing(): boolean {
    return this.queued && this.#isFlushDue();
  }

  #isFlushDue(): boolean {
    const { log } = this.partition;
    return log !== null && log.acknowledgedEndOffset < this.endOffset;
  }

  onAppended(outcome: AppendResult): void {
    try {
      this.#applyOutcome(outcome);
    } catch (error) {
      this.#call.context.fail(error);
    }
  }

  #applyOutcome(outcome: AppendResult): void {
    const { result } = this;
    result.baseOffset = outcome.baseOffset;
    result.logAppendTimeMs = outcome.logAppendTimeMs;
    // On failure, Kafka returns the log start offset only with per-record errors.
    if (outcome.errorCode === ErrorCode.NONE || outcome.recordErrors.length > 0)
      result.logStartOffset = outcome.logStartOffset;
    if (outcome.errorCode !== ErrorCode.NONE) this.#onRejected(outcome);
    else this.#onAccepted(outcome);
    this.#call.onAppendComplete();
  }

  #onRejected(outcome: AppendResult): void {
    // An append in flight when the replica stopped fails on the closing log. That is not a disk failure.
    if (outcome.errorCode === ErrorCode.KAFKA_STORAGE_ERROR && this.partition.stopped) {
      this.#call.onPartitionError(this, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      return;
    }
    this.partition.topicTraffic.recordProduceError(outcome.errorCode);
    this.result.errorMessage = outcome.errorMessage;
    if (outcome.recordErrors.length > 0) {
      this.result.recordErrors = outcome.recordErrors.map(({ batchIndex, message }) => ({
        batchIndex,
        batchIndexErrorMessage: message,
      }));
    }
    this.#call.onPartitionError(this, outcome.errorCode);
  }

  #onAccepted(outcome: AppendResult): void {
    if (!outcome.duplicate) this.#recordTraffic(outcome.endOffset - outcome.baseOffset);
    const { acks } = this.#call;
    this.endOffset = outcome.endOffset;
    this.needsReplication = acks === ACKS_ALL;
    if (acks === 0 || !(this.needsReplication || this.#isFlushDue())) return;
    const immediateResult = this.partition.awaitAcknowledgement(this, this.#leaderEpoch);
    if (immediateResult === null) this.#call.addPendingAck(this);
    else if (immediateResult !== ErrorCode.NONE) this.#call.onPartitionError(this, immediateResult);
  }

  #recordTraffic(recordCount: number): void {
    const { partition } = this;
    const { counters } = this.#call.services;
    counters.recordsAppended += recordCount;
    counters.recordBytesAppended += this.#recordBytes;
    partition.topicTraffic.recordsIn += recordCount;
    partition.topicTraffic.bytesIn += this.#recordBytes;
    partition.bytesIn += this.#recordBytes;
  }

  override onAcknowledged(errorCode: ErrorCode): void {
    this.#call.context.guard(() => {
      if (errorCode !== ErrorCode.NONE) this.#call.onPartitionError(this, errorCode);
      this.#call.onAckComplete();
    });
  }
}
