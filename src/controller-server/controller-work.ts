import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { finishSteps, type Steps, stepsWhile } from '../base/steps.ts';
import type { ControllerApiKey } from '../metadata/channel/controller-apis.ts';
import type { ControllerRequest, ControllerResult } from '../controller/controller-request.ts';
import type { Controller } from '../controller/controller.ts';
import type { TimerHandle } from '../io/clock.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { metadataRecord } from '../metadata/metadata-record.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import type { ControllerAnswer } from '../metadata/channel/controller-channel.ts';
import { buildMetadataBatches, type MetadataBatch } from '../quorum/metadata-batches.ts';
import { type ChangeCause, causeOf, EventLog } from './event-log.ts';
import { MAX_WAITING_ANSWERS, type MetadataCommits } from './metadata-commits.ts';
import type { RaftClient } from '../quorum/raft-client.ts';
import { SerialQueue } from './serial-queue.ts';

/** What the work of a controller needs. */
export interface ControllerWorkOptions {
  readonly environment: LogEnvironment;
  readonly logger: Logger;
  readonly controller: Controller;
  readonly commits: MetadataCommits;
  /** The node while the controller leads and may append to its log, else null. */
  readonly node: () => RaftClient | null;
  /** Something was appended, or is to be looked at. */
  readonly onWork: () => void;
}

/**
 * What a controller does while it leads: answers requests, does what time brings, and appends the records of
 * both. Each finds the state as the one before has left it, so that one is begun when the other is done.
 * Deciding and encoding what it changes may take many slices, as with ten thousand partitions; appending and
 * replaying that is one turn.
 */
export class ControllerWork {
  readonly events: EventLog;
  readonly #options: ControllerWorkOptions;
  readonly #turns: SerialQueue;
  #timer: { readonly handle: TimerHandle; readonly deadlineMs: number } | null = null;

  constructor(options: ControllerWorkOptions) {
    this.#options = options;
    this.events = new EventLog(options.logger);
    this.#turns = new SerialQueue(options.environment.clock, MAX_WAITING_ANSWERS);
  }

  /** True if no more requests should be taken. */
  get isFull(): boolean {
    return this.#turns.isFull;
  }

  /**
   * Has the controller answer. `done` is called once, in a later turn: when what the answer rests on is
   * committed, or with why it is not.
   */
  serve<K extends ControllerApiKey>(request: ControllerRequest<K>, done: ControllerAnswer<K>): void {
    this.#turns.add(() => this.#serve(request, done));
  }

  *#serve<K extends ControllerApiKey>(request: ControllerRequest<K>, done: ControllerAnswer<K>): Steps<void> {
    const { environment, controller, commits, node, onWork } = this.#options;
    const { clock } = environment;
    const refuse = (errorCode: ErrorCode): void => clock.defer(() => done(errorCode, null));
    if (node() === null) return refuse(ErrorCode.NOT_CONTROLLER);
    const result = yield* this.#whileLeading(controller.handleInSteps(request, clock.monotonicMs()));
    if (result?.raisesKraftVersionTo !== undefined)
      node()?.upgradeKraftVersion(result.raisesKraftVersionTo, false);
    // An append may have failed within the call.
    if (result === undefined || node() === null) return refuse(ErrorCode.NOT_CONTROLLER);
    const cause = causeOf(request);
    const batches = yield* this.#whileLeading(this.#batchesOfRequest(result, cause));
    if (batches === undefined) return refuse(ErrorCode.NOT_CONTROLLER);
    if (batches === null) return refuse(ErrorCode.INVALID_REQUEST);
    commits.addAnswer(controller.nextOffset + result.records.length, (errorCode) =>
      done(errorCode, errorCode === ErrorCode.NONE ? result.response : null),
    );
    this.#appendAll(batches, cause);
    this.armTimer();
    return onWork();
  }

  /** Does pure work for as long as this epoch is led; undefined if it ends before. */
  *#whileLeading<T>(steps: Steps<T>): Steps<T | undefined> {
    const { node } = this.#options;
    const epoch = node()?.machine.epoch;
    if (epoch === undefined) return undefined;
    return yield* stepsWhile(() => node()?.machine.epoch === epoch, steps);
  }

  /**
   * Appends and replays the records now. False, and nothing happened, when they are too large for the one
   * batch they must be.
   */
  append(result: ControllerResult<unknown>): boolean {
    const batches = finishSteps(this.#batchesOf(result));
    if (batches !== null) this.#appendAll(batches, ownCause(result));
    return batches !== null;
  }

  /** Appends a record that changes nothing, if it may. */
  appendIdle(): void {
    if (this.#options.node() !== null)
      this.append({ records: [metadataRecord('NoOpRecord', {})], response: null });
  }

  /** Null if the request leads to a field or an atomic batch that exceeds the limits of the metadata log. */
  *#batchesOfRequest(
    result: ControllerResult<unknown>,
    { reason }: ChangeCause,
  ): Steps<MetadataBatch[] | null> {
    let problem = 'the records exceed the maximum batch size';
    try {
      const batches = yield* this.#batchesOf(result);
      if (batches !== null) return batches;
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      problem = error.message;
    }
    this.#options.logger.warn('Rejecting a change that the metadata log cannot store', {
      event: 'controller.change_rejected',
      reason,
      problem,
    });
    return null;
  }

  *#batchesOf({ records, isAtomic = false }: ControllerResult<unknown>): Steps<MetadataBatch[] | null> {
    const { environment, controller } = this.#options;
    const { compute, clock } = environment;
    // The epoch is set when it is appended.
    const place = { baseOffset: controller.nextOffset, epoch: 0, timestampMs: clock.wallMs() };
    return yield* buildMetadataBatches(records, isAtomic, place, compute);
  }

  /** An append that fails at once ends the leadership within this call. */
  #appendAll(batches: readonly MetadataBatch[], cause: ChangeCause): void {
    const { controller, commits } = this.#options;
    const before = controller.image;
    for (const batch of batches) {
      const node = this.#options.node();
      if (node === null) return;
      this.#appendBatch(node, batch);
    }
    if (batches.length === 0 || this.#options.node() === null) return;
    const change = {
      ...cause,
      records: batches.flatMap(({ records }) => records),
      before,
      after: controller.image,
    };
    commits.addAnswer(controller.nextOffset, (errorCode) => {
      if (errorCode === ErrorCode.NONE) this.events.committed(change);
    });
  }

  #appendBatch(node: RaftClient, { buffer, records, timestampMs }: MetadataBatch): void {
    const { controller } = this.#options;
    const { epoch } = node.machine;
    const baseOffset = node.reserve(records.length);
    assert(baseOffset === controller.nextOffset, 'the controller has replayed all of the log');
    // The quorum may have written something of its own since the batch was built.
    assignOffsetAndEpoch(buffer, 0, baseOffset, epoch);
    for (const [i, record] of records.entries()) controller.replay(record, baseOffset + i);
    node.write(buffer, { baseOffset, endOffset: baseOffset + records.length, epoch, timestampMs });
  }

  // Time.

  /**
   * Keeps a timer at the controller's next deadline, or before it: deadlines mostly move on, which is noticed
   * when it runs.
   */
  armTimer(): void {
    const { environment, controller, node } = this.#options;
    const deadlineMs = node() === null ? null : controller.nextDeadlineMs();
    if (deadlineMs === null || (this.#timer !== null && this.#timer.deadlineMs <= deadlineMs)) return;
    this.stop();
    const handle = environment.clock.schedule(deadlineMs, () => {
      this.#timer = null;
      this.#turns.add(() => this.#tick());
    });
    this.#timer = { handle, deadlineMs };
  }

  /** No timer runs any more. */
  stop(): void {
    if (this.#timer !== null) this.#options.environment.clock.cancel(this.#timer.handle);
    this.#timer = null;
  }

  *#tick(): Steps<void> {
    const { environment, controller, node, onWork } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    while (node() !== null) {
      const deadlineMs = controller.nextDeadlineMs();
      if (deadlineMs === null || deadlineMs > nowMs) break;
      const due = controller.tick(nowMs);
      const batches = yield* this.#whileLeading(this.#batchesOf(due));
      assert(batches !== null, 'what time brings can be split');
      this.#appendAll(batches ?? [], ownCause(due));
      // There may be more; others have their turn before.
      if (due.records.length > 0) break;
      yield;
    }
    this.armTimer();
    onWork();
  }
}

function ownCause({ reason = 'controller maintenance' }: ControllerResult<unknown>): ChangeCause {
  return { reason, isShutdown: false };
}
