import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer, Timer } from '../../../base/timer-wheel.ts';
import type { AcquiredRange } from '../../../coordinator/share/acquisition.ts';
import type { Lock } from '../../../coordinator/share/in-flight-records.ts';
import type { ShareFetchRequest, ShareFetchResponse } from '../../../protocol/messages/share-fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import { STALL_MS } from '../../share/coordinator-link.ts';
import type {
  Delivery,
  HostedSharePartition,
  ShareError,
  ShareWaiter,
} from '../../share/hosted-share-partition.ts';
import { attach, type SessionPartition, type ShareSession } from '../../share/share-sessions.ts';
import type { DelayedFetches } from '../records/delayed-fetches.ts';
import { MAX_RANGES } from '../records/range-limit.ts';
import { findLeader, type ShareApiServices, shareError } from './share-access.ts';
import { MAX_WRITE_WAIT_MS, type PartitionResult, type ShareResponse } from './share-response.ts';

export type ShareFetchContext = RequestContext<InputOf<typeof ShareFetchResponse>>;

export const RECORD_LIMIT_MODE = 1;
const NO_RECORDS = Buffer.alloc(0);

interface CallInput {
  readonly context: ShareFetchContext;
  readonly request: ShareFetchRequest;
  readonly session: ShareSession;
  /** Already has the results of the request's acknowledgements. */
  readonly response: ShareResponse;
}

/** A partition that the request may fetch from. */
interface Source {
  readonly entry: SessionPartition;
  readonly hosted: HostedSharePartition;
  /** The log end offset when the request arrived. */
  readonly knownEndOffset: number;
}

interface Acquired extends Source {
  readonly lock: Lock;
  readonly result: PartitionResult;
  readonly needsWrite: boolean;
}

/**
 * A ShareFetch request in progress: it waits for records, acquires them, and then waits for writes. The
 * response refers to file ranges, so the records are not copied.
 *
 * A leader that has been replaced without knowing it would redeliver records that were accepted on its
 * successor. Records are therefore sent only after a write to the share coordinator, which fences such a
 * leader. The write for the request's own acknowledgements counts while it is pending; see `#needsWrite` for
 * the exception.
 */
export class ShareFetchCall extends Timer implements ShareWaiter {
  readonly #services: ShareApiServices;
  readonly #delayedFetches: DelayedFetches;
  readonly #input: CallInput;
  readonly #maxBytes: number;
  readonly #acquired: Acquired[] = [];
  #sources: Source[] = [];
  /** Whether a partition has an error that the client has not seen. Repeated errors do not end the wait. */
  #hasNewError = false;
  #isWaiting = false;

  constructor(services: ShareApiServices, delayedFetches: DelayedFetches, input: CallInput) {
    super();
    this.#services = services;
    this.#delayedFetches = delayedFetches;
    this.#input = input;
    const { request, context } = input;
    this.#maxBytes = Math.min(
      request.maxBytes,
      services.limits.fetchMaxBytes,
      services.quotas.maxFetchBytes(context),
    );
  }

  start(): void {
    const { context, request, session, response } = this.#input;
    context.onCancelled = () => {
      this.#stopWaiting();
      response.onDeadline();
    };
    const wantsRecords = request.maxRecords > 0 && request.maxBytes > 0 && !this.#delayedFetches.stopped;
    if (!wantsRecords || session.partitions.size === 0) return this.#finish();
    this.#resolvePartitions();
    if (this.#tryAcquire(request.maxWaitMs <= 0)) return this.#finish();
    assert(this.#acquired.length === 0, 'a fetch must not wait while it holds acquired records');
    this.#isWaiting = true;
    this.#delayedFetches.add(this);
    for (const { hosted } of this.#sources) hosted.waiters.add(this);
    return this.#services.timerWheel.schedule(this, context.receivedMs + request.maxWaitMs);
  }

  onPartitionReady(): void {
    this.#resume(false);
  }

  override onDeadline(): void {
    this.#resume(true);
    if (this.#isWaiting) this.#services.timerWheel.schedule(this, this.#remoteDeadlineMs());
  }

  #resume(isLastAttempt: boolean): void {
    this.#input.context.guard(() => {
      if (!this.#tryAcquire(isLastAttempt)) return;
      this.#stopWaiting();
      this.#finish();
    });
  }

  #stopWaiting(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#services.timerWheel.cancel(this);
    this.#delayedFetches.delete(this);
    for (const { hosted } of this.#sources) hosted.waiters.delete(this);
  }

  /** Each request of a session starts with the next partition, so that a backlog cannot starve the others. */
  #resolvePartitions(): void {
    const { context, request, session } = this.#input;
    const entries = [...session.partitions.values()];
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[(i + request.shareSessionEpoch) % entries.length] as SessionPartition;
      const replica = findLeader(this.#services, context, entry.topicId, entry.partition);
      if (typeof replica === 'number') {
        attach(entry, null);
        this.#failPartition(entry, shareError(replica));
        continue;
      }
      if (entry.hosted?.check() !== null)
        attach(entry, this.#services.share.partitions.open(session.groupId, replica));
      const hosted = entry.hosted as HostedSharePartition;
      hosted.verifyIfDue();
      this.#sources.push({ entry, hosted, knownEndOffset: replica.upperBound('log-end') });
    }
  }

  #failPartition(entry: SessionPartition, error: ShareError): void {
    this.#input.response.resultFor(entry.topicId, entry.partition).fetchError = error;
    if (error.errorCode !== entry.sentErrorCode) this.#hasNewError = true;
    entry.sentErrorCode = error.errorCode;
  }

  /** Returns true if the request is ready to complete. */
  #tryAcquire(isLastAttempt: boolean): boolean {
    const { context, request, session } = this.#input;
    if (session.isClosed || this.#delayedFetches.stopped) return true;
    // As in Kafka, a throttled client gets no records. Here it has not acquired any either.
    context.throttleMs = this.#services.quotas.fetchThrottleMs(context, 0);
    if (context.throttleMs > 0) return true;
    if (isLastAttempt || this.#hasMinBytes(Math.min(request.minBytes, this.#maxBytes))) this.#acquire();
    if (this.#sources.some(({ hosted }) => hosted.error !== null)) this.#dropClosedPartitions();
    if (this.#hasNewError || this.#acquired.length > 0) return true;
    return isLastAttempt && this.#services.clock.monotonicMs() >= this.#remoteDeadlineMs();
  }

  /** A request with a short maximum wait would otherwise spin during a download. */
  #remoteDeadlineMs(): number {
    const remoteReads = this.#sources.find(({ hosted }) => hosted.isDownloading)?.hosted.replica.remoteReads;
    return this.#input.context.receivedMs + (remoteReads?.maxWaitMs ?? 0);
  }

  #hasMinBytes(minBytes: number): boolean {
    let availableBytes = 0;
    return (
      minBytes <= 1 ||
      this.#sources.some(
        ({ hosted }) => (availableBytes += hosted.availableBytes(this.#maxBytes)) >= minBytes,
      )
    );
  }

  #dropClosedPartitions(): void {
    this.#sources = this.#sources.filter(({ entry, hosted }) => {
      if (hosted.error === null) return true;
      hosted.waiters.delete(this);
      this.#failPartition(entry, hosted.error);
      return false;
    });
  }

  #acquire(): void {
    const { authorizer, clock, quotas, share } = this.#services;
    const { context, request, session, response } = this.#input;
    const { batchSize } = request;
    const isRecordLimit = request.shareAcquireMode === RECORD_LIMIT_MODE;
    let { maxRecords } = request;
    let sizeBytes = 0;
    for (const source of this.#sources) {
      const { entry, hosted } = source;
      if (
        maxRecords <= 0 ||
        (sizeBytes > 0 && sizeBytes >= this.#maxBytes) ||
        this.#acquired.length === MAX_RANGES
      )
        break;
      if (!hosted.hasRecords) continue;
      // The ACLs may have changed during the wait.
      if (
        this.#isWaiting &&
        !authorizer.permits(context, AclOperation.READ, ResourceType.TOPIC, hosted.replica.topic)
      )
        continue;
      const lock = {
        memberId: session.memberId,
        deadlineMs: clock.monotonicMs() + share.settings.of(session.groupId).lockDurationMs,
      };
      const delivery = hosted.acquire(
        { lock, maxRecords, batchSize, isRecordLimit },
        this.#maxBytes - sizeBytes,
        sizeBytes === 0,
      );
      if (delivery === null) continue;
      const result = response.resultFor(entry.topicId, entry.partition);
      result.delivery = delivery;
      const needsWrite = this.#needsWrite(source, delivery);
      if (needsWrite && result.write !== 'pending')
        response.awaitWrite(hosted, hosted.requestWrite(), result, 'fencing');
      this.#acquired.push({ ...source, lock, result, needsWrite });
      maxRecords -= delivery.count;
      sizeBytes += delivery.range.lengthBytes;
    }
    if (sizeBytes > 0) context.throttleMs = quotas.fetchThrottleMs(context, sizeBytes);
  }

  /**
   * No other leader can have delivered a record that was appended and committed after the request arrived.
   * A session's first records always need a write, since the group's offsets may have been reset since the
   * partition was loaded.
   */
  #needsWrite({ entry, knownEndOffset }: Source, { ranges }: Delivery): boolean {
    return !entry.isConfirmed || (ranges[0] as AcquiredRange).firstOffset < knownEndOffset;
  }

  #finish(): void {
    assert(!this.#isWaiting, 'a fetch must stop waiting before it responds');
    const { context, session, response } = this.#input;
    const { lockDurationMs } = this.#services.share.settings.of(session.groupId);
    // The consumer needs most of the lock duration for itself.
    const timeoutMs = Math.min(MAX_WRITE_WAIT_MS, this.#acquired.length > 0 ? lockDurationMs / 2 : Infinity);
    const stallTimer = this.#acquired.length > 1 ? this.#watchForStalls() : null;
    response.whenWritten(timeoutMs, () => {
      if (stallTimer !== null) this.#services.timerWheel.cancel(stallTimer);
      context.guard(() => this.#respond(lockDurationMs));
    });
  }

  /** Keeps one unavailable coordinator from holding back the records of the other partitions. */
  #watchForStalls(): Timer {
    const { timerWheel, clock } = this.#services;
    const schedule = (): void => timerWheel.schedule(timer, clock.monotonicMs() + STALL_MS);
    const timer = new CallbackTimer(() => {
      if (this.#acquired.some(isPermitted)) this.#input.response.abandon('fencing');
      else schedule();
    });
    schedule();
    return timer;
  }

  #respond(acquisitionLockTimeoutMs: number): void {
    const { context, response } = this.#input;
    for (const acquired of this.#acquired) this.#sendOrCancel(acquired);
    for (const { entry, hosted } of this.#sources)
      if (hosted.state !== null) entry.sentErrorCode = ErrorCode.NONE;
    context.respond({
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs,
      ...response.build(context, ({ partition, fetchError, acknowledgeError, delivery }, currentLeader) => ({
        partitionIndex: partition,
        errorCode: fetchError?.errorCode ?? ErrorCode.NONE,
        errorMessage: fetchError?.errorMessage ?? null,
        acknowledgeErrorCode: acknowledgeError?.errorCode ?? ErrorCode.NONE,
        acknowledgeErrorMessage: acknowledgeError?.errorMessage ?? null,
        currentLeader,
        records: delivery?.range ?? NO_RECORDS,
        acquiredRecords: delivery?.ranges ?? [],
      })),
    });
  }

  #sendOrCancel(acquired: Acquired): void {
    const { entry, hosted, lock, result } = acquired;
    const { counters, share, clock } = this.#services;
    const { context, session } = this.#input;
    const { range, ranges, count } = result.delivery as Delivery;
    const error = hosted.check();
    const isLocked = error === null && !session.isClosed && clock.monotonicMs() < lock.deadlineMs;
    if (!isLocked || context.cancelled || range.revoked || !isPermitted(acquired)) {
      range.release();
      hosted.cancel(lock);
      result.delivery = null;
      if (error !== null) this.#failPartition(entry, error);
      return;
    }
    entry.isConfirmed = entry.hosted === hosted;
    counters.recordBytesFetched += range.lengthBytes;
    hosted.replica.bytesOut += range.lengthBytes;
    hosted.replica.topicTraffic.bytesOut += range.lengthBytes;
    share.counters.delivered += count;
    for (const { firstOffset, lastOffset, deliveryCount } of ranges)
      if (deliveryCount > 1) share.counters.redelivered += lastOffset - firstOffset + 1;
  }
}

function isPermitted({ needsWrite, result }: Acquired): boolean {
  return !needsWrite || result.write === 'written';
}
