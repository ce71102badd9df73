import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { finishSteps, runSteps, type Steps, stepsWhile } from '../base/steps.ts';
import type { ControllerApiKey } from '../metadata/channel/controller-apis.ts';
import type { ControllerRequest, ControllerResult } from '../controller/controller-request.ts';
import type { Controller } from '../controller/controller.ts';
import type { TimerHandle } from '../io/clock.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { metadataRecord } from '../metadata/metadata-record.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import type { ControllerCallback } from '../metadata/channel/controller-channel.ts';
import { buildMetadataBatches, type MetadataBatch } from '../quorum/metadata-batches.ts';
import { type ChangeCause, causeOf, EventLog } from './event-log.ts';
import { MAX_PENDING_RESPONSES, type MetadataCommits } from './metadata-commits.ts';
import type { RaftClient } from '../quorum/raft-client.ts';
import { SerialQueue } from './serial-queue.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { limitRepeats } from '../base/repeat-limiter.ts';

/** A rejected node keeps retrying its registration. */
const REJECTION_LOG_LIMITS = { maxPerInterval: 3, intervalMs: 60_000 };

export interface ActiveControllerOptions {
  readonly environment: LogEnvironment;
  readonly logger: Logger;
  readonly controller: Controller;
  readonly commits: MetadataCommits;
  /** Returns the Raft client while this controller is the leader and may append, otherwise null. */
  readonly raftClient: () => RaftClient | null;
  /**
   * Called after each tick, and after each request that was not rejected, since either may have appended
   * records or queued a response.
   */
  readonly onWork: () => void;
}

/**
 * Runs the active controller's requests and timed tasks and appends their records. Tasks run strictly one at
 * a time, since each depends on the state left by the previous task. Computing and encoding a large change,
 * such as ten thousand partitions, may span many time slices, but its records are appended and replayed in a
 * single event loop iteration.
 */
export class ActiveController {
  readonly events: EventLog;
  readonly #options: ActiveControllerOptions;
  readonly #queue: SerialQueue;
  readonly #rejectionLogger: Logger;
  /** The newest unfinished registration of each broker. An older one must not complete after it. */
  readonly #registrations = new Map<number, ControllerRequest>();
  #timer: { readonly handle: TimerHandle; readonly deadlineMs: number } | null = null;

  constructor(options: ActiveControllerOptions) {
    this.#options = options;
    this.events = new EventLog(options.logger);
    const monotonicMs = (): number => options.environment.clock.monotonicMs();
    this.#rejectionLogger = limitRepeats(options.logger, { ...REJECTION_LOG_LIMITS, monotonicMs }).logger;
    this.#queue = new SerialQueue(options.environment.clock, MAX_PENDING_RESPONSES);
  }

  /** Whether new requests should be rejected. */
  get isFull(): boolean {
    return this.#queue.isFull;
  }

  /**
   * Queues a request. `done` is called once, in a later event loop iteration, when the state that the
   * response depends on is committed or the request has failed.
   */
  serve<K extends ControllerApiKey>(request: ControllerRequest<K>, done: ControllerCallback<K>): void {
    if (request.apiKey !== ApiKey.BROKER_REGISTRATION)
      return this.#queue.add(() => this.#serve(request, done));
    const { brokerId } = (request as ControllerRequest<typeof ApiKey.BROKER_REGISTRATION>).body;
    const isNewest = (): boolean => this.#registrations.get(brokerId) === request;
    const finish: ControllerCallback<K> = (errorCode, response) => {
      if (isNewest()) this.#registrations.delete(brokerId);
      done(errorCode, response);
    };
    this.#registrations.set(brokerId, request);
    return this.#queue.add(() => this.#serve(request, finish, isNewest));
  }

  /** @param mayContinue whether to handle the request again after a partial result */
  *#serve<K extends ControllerApiKey>(
    request: ControllerRequest<K>,
    done: ControllerCallback<K>,
    mayContinue = (): boolean => true,
  ): Steps<void> {
    const { environment, controller, commits, raftClient, onWork } = this.#options;
    const { clock } = environment;
    const reject = (errorCode: ErrorCode): void => clock.defer(() => done(errorCode, null));
    if (raftClient() === null) return reject(ErrorCode.NOT_CONTROLLER);
    const result = yield* this.#whileLeader(controller.handleInSteps(request, clock.monotonicMs()));
    if (result?.kraftVersionUpgrade !== undefined)
      raftClient()?.upgradeKraftVersion(result.kraftVersionUpgrade, false);
    // If the append for the `kraft.version` upgrade failed, leadership may already have ended.
    if (result === undefined || raftClient() === null) return reject(ErrorCode.NOT_CONTROLLER);
    if (result.nodeRejection !== undefined)
      this.#rejectionLogger.warn('Rejected the registration of a node that does not support mirrors', {
        event: 'mirror.node_rejected',
        reason: result.nodeRejection,
      });
    const cause = causeOf(request);
    const batches = yield* this.#whileLeader(this.#buildRequestBatches(result, cause));
    if (batches === undefined) return reject(ErrorCode.NOT_CONTROLLER);
    if (batches === null) return reject(ErrorCode.INVALID_REQUEST);
    commits.awaitCommit(controller.nextOffset + result.records.length, (errorCode) => {
      if (errorCode !== ErrorCode.NONE) return done(errorCode, null);
      if (result.isPartial !== true) return done(errorCode, result.response);
      // Requests that have arrived meanwhile, such as heartbeats, run before the next part.
      return clock.defer(() => {
        if (mayContinue()) this.#queue.add(() => this.#serve(request, done, mayContinue));
        else done(errorCode, result.response);
      });
    });
    this.#appendAll(batches, cause);
    this.armTimer();
    return onWork();
  }

  /**
   * Runs side-effect-free steps while this node leads the current epoch. Returns undefined if leadership ends
   * first.
   */
  *#whileLeader<T>(steps: Steps<T>): Steps<T | undefined> {
    const { raftClient } = this.#options;
    const epoch = raftClient()?.machine.epoch;
    if (epoch === undefined) return undefined;
    return yield* stepsWhile(() => raftClient()?.machine.epoch === epoch, steps);
  }

  /**
   * Appends and replays the records synchronously. Returns false, with no effect, if they must be atomic but
   * do not fit in one batch.
   */
  append(result: ControllerResult<unknown>): boolean {
    const batches = finishSteps(this.#buildBatches(result));
    if (batches !== null) this.#appendAll(batches, internalCause(result));
    return batches !== null;
  }

  /** Appends a `NoOpRecord` if this controller is active. */
  appendNoOp(): void {
    if (this.#options.raftClient() !== null)
      this.append({ records: [metadataRecord('NoOpRecord', {})], response: null });
  }

  /**
   * Builds the batches for a request's records. Logs a warning and returns null if a field or an atomic batch
   * would exceed the limits of the metadata log.
   */
  *#buildRequestBatches(
    result: ControllerResult<unknown>,
    { reason }: ChangeCause,
  ): Steps<MetadataBatch[] | null> {
    let detail = 'the records exceed the maximum batch size';
    try {
      const batches = yield* this.#buildBatches(result);
      if (batches !== null) return batches;
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      detail = error.message;
    }
    this.#options.logger.warn('Rejecting a metadata change that exceeds the limits of the metadata log', {
      event: 'controller.change_rejected',
      reason,
      detail,
    });
    return null;
  }

  *#buildBatches({ records, isAtomic = false }: ControllerResult<unknown>): Steps<MetadataBatch[] | null> {
    const { environment, controller } = this.#options;
    const { compute, clock } = environment;
    // The epoch is assigned at append time.
    const header = { baseOffset: controller.nextOffset, epoch: 0, timestampMs: clock.wallMs() };
    return yield* buildMetadataBatches(records, isAtomic, header, compute);
  }

  /**
   * Appends and replays the batches, and logs the change once it is committed. Stops early if an append fails
   * synchronously, which ends the leadership.
   */
  #appendAll(batches: readonly MetadataBatch[], cause: ChangeCause): void {
    const { controller, commits } = this.#options;
    const before = controller.image;
    for (const batch of batches) {
      const raftClient = this.#options.raftClient();
      if (raftClient === null) return;
      this.#appendBatch(raftClient, batch);
    }
    if (batches.length === 0 || this.#options.raftClient() === null) return;
    const change = {
      ...cause,
      records: batches.flatMap(({ records }) => records),
      before,
      after: controller.image,
    };
    commits.awaitCommit(controller.nextOffset, (errorCode) => {
      if (errorCode === ErrorCode.NONE) this.events.logCommitted(change);
    });
  }

  #appendBatch(raftClient: RaftClient, { buffer, records, timestampMs }: MetadataBatch): void {
    const { controller } = this.#options;
    const { epoch } = raftClient.machine;
    const baseOffset = raftClient.reserve(records.length);
    assert(baseOffset === controller.nextOffset, 'the controller must have replayed the entire log');
    // Raft may have appended control records since the batch was built.
    assignOffsetAndEpoch(buffer, 0, baseOffset, epoch);
    for (const [i, record] of records.entries()) controller.replay(record, baseOffset + i);
    raftClient.write(buffer, { baseOffset, endOffset: baseOffset + records.length, epoch, timestampMs });
  }

  /**
   * Schedules a timer at or before the controller's next deadline. Deadlines usually move later, so an
   * existing earlier timer is kept, and the next one is scheduled when it fires.
   */
  armTimer(): void {
    const { environment, controller, raftClient } = this.#options;
    if (this.#timer !== null && !controller.mayBeDueBefore(this.#timer.deadlineMs)) return;
    const deadlineMs = raftClient() === null ? null : controller.nextDeadlineMs();
    if (deadlineMs === null || (this.#timer !== null && this.#timer.deadlineMs <= deadlineMs)) return;
    this.cancelTimer();
    const handle = environment.clock.schedule(deadlineMs, () => {
      this.#timer = null;
      this.#queue.add(() => this.#tick());
    });
    this.#timer = { handle, deadlineMs };
  }

  cancelTimer(): void {
    if (this.#timer !== null) this.#options.environment.clock.cancel(this.#timer.handle);
    this.#timer = null;
  }

  #runInBackground(steps: Steps<void>): void {
    runSteps(this.#options.environment.clock, this.#whileLeader(steps), (error) => {
      if (error !== null) throw error;
      this.armTimer();
    });
  }

  *#tick(): Steps<void> {
    const { environment, controller, raftClient, onWork } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    while (raftClient() !== null) {
      const deadlineMs = controller.nextDeadlineMs();
      if (deadlineMs === null || deadlineMs > nowMs) break;
      const result = controller.tick(nowMs, environment.clock.wallMs());
      if (result.background !== undefined) this.#runInBackground(result.background);
      const batches = yield* this.#whileLeader(this.#buildBatches(result));
      assert(batches !== null, 'the records of a timed task must fit the batch limits');
      this.#appendAll(batches ?? [], internalCause(result));
      // More tasks may be due, but queued requests run first.
      if (result.records.length > 0) break;
      yield;
    }
    this.armTimer();
    onWork();
  }
}

function internalCause({ reason = 'controller maintenance' }: ControllerResult<unknown>): ChangeCause {
  return { reason, isShutdown: false };
}
