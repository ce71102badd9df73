/**
 * DeleteRecords, versions 0–2: advances the log start offset of partitions (KIP-107). The response waits
 * until the new offset is checkpointed, so that deleted records cannot reappear, and until the live followers
 * have advanced their own log start offsets.
 */
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { Timer } from '../../../base/timer-wheel.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { DeleteRecordsRequest, DeleteRecordsResponse } from '../../../protocol/messages/delete-records.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { isBrokerOwnedTopic, isInternalTopic } from '../../../metadata/topics/internal-topics.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { distinctPartitions } from './distinct-partitions.ts';

type Response = InputOf<typeof DeleteRecordsResponse>;
type PartitionResponse = Response['topics'][number]['partitions'][number];
type Result = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] };

export function deleteRecordsApi(services: Services): ApiHandler {
  return api({
    apiKey: ApiKey.DELETE_RECORDS,
    minVersion: 0,
    maxVersion: 2,
    request: DeleteRecordsRequest,
    response: DeleteRecordsResponse,
    handle(context, request) {
      new DeleteRecordsCall(services, context).start(request);
    },
  });
}

/** A DeleteRecords request in progress. */
class DeleteRecordsCall extends Timer {
  readonly #services: Services;
  readonly #context: RequestContext<Response>;
  #topics: { readonly name: string; readonly partitions: Result[] }[] = [];
  /**
   * Number of pending partitions, plus one while `start` runs so that a synchronous deletion cannot trigger
   * the response early. 0 once the response has been sent.
   */
  #pendingCount = 1;

  constructor(services: Services, context: RequestContext<Response>) {
    super();
    this.#services = services;
    this.#context = context;
  }

  start(request: DeleteRecordsRequest): void {
    const { clock, timerWheel } = this.#services;
    const context = this.#context;
    this.#topics = distinctPartitions(request.topics).map(({ name, partitions }) => {
      const topicError = checkTopic(this.#services, context, name);
      return { name, partitions: partitions.map((requested) => this.#delete(name, requested, topicError)) };
    });
    this.#decrementPending();
    if (this.#pendingCount === 0) return;
    context.onCancelled = () => timerWheel.cancel(this);
    // `timeoutMs` is meant for replication. Wait at least until the context's deadline, so that a short
    // `timeoutMs` does not interrupt the local checkpoint.
    timerWheel.schedule(this, Math.max(context.deadlineMs, clock.monotonicMs() + request.timeoutMs));
  }

  #delete(
    topic: string,
    requested: { partitionIndex: number; offset: number },
    topicError: ErrorCode,
  ): Result {
    const { partitionIndex, offset } = requested;
    const result: Result = { partitionIndex, lowWatermark: -1, errorCode: topicError };
    if (topicError !== ErrorCode.NONE) return result;
    // Reported if the deadline passes before the deletion completes.
    result.errorCode = ErrorCode.REQUEST_TIMED_OUT;
    this.#pendingCount++;
    deleteRecordsBefore(this.#services, topic, partitionIndex, offset, (errorCode, lowWatermark) => {
      // The request has already timed out.
      if (this.#pendingCount === 0) return;
      result.errorCode = errorCode;
      result.lowWatermark = lowWatermark;
      this.#decrementPending();
    });
    return result;
  }

  #decrementPending(): void {
    if (--this.#pendingCount === 0) this.#respond();
  }

  /**
   * Responds with REQUEST_TIMED_OUT for the pending partitions. Their log start offset has already advanced
   * on this broker, but it may not be durable or replicated yet.
   */
  override onDeadline(): void {
    assert(this.#pendingCount > 0, 'a completed request must not time out');
    this.#pendingCount = 0;
    this.#respond();
  }

  #respond(): void {
    this.#services.timerWheel.cancel(this);
    if (!this.#context.cancelled) this.#context.respond({ throttleTimeMs: 0, topics: this.#topics });
  }
}

function checkTopic(services: Services, context: RequestContext, topic: string): ErrorCode {
  const { authorizer } = services;
  if (!authorizer.authorize(context, AclOperation.DELETE, ResourceType.TOPIC, topic)) {
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  }
  // Remote segments are unreachable without their records in `__remote_log_metadata`.
  const isProtected = services.tiering ? isBrokerOwnedTopic(topic) : isInternalTopic(topic);
  return isProtected ? ErrorCode.INVALID_TOPIC_EXCEPTION : ErrorCode.NONE;
}

function deleteRecordsBefore(
  { partitions }: Services,
  topic: string,
  index: number,
  offset: number,
  done: (errorCode: ErrorCode, lowWatermark: number) => void,
): void {
  const partition = partitions.find(topic, index);
  if (partition === null) done(partitions.missingPartitionError(topic, index), -1);
  else partition.deleteRecords(offset, done);
}
