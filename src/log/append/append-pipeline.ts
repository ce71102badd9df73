import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import { assignOffsetAndEpoch, BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import type { ProduceRules, ProduceValidator } from '../../records/validate.ts';
import { validateReplicatedBatches, stampAppendTime } from './admission.ts';
import type { AppendGate, GatedPipeline } from './append-gate.ts';
import { AppendQueue } from './append-queue.ts';
import { type AppendCallback, type AppendRequest, hasAssignedOffsets } from './append-request.ts';
import { PendingAppend } from './pending-append.ts';
import type { ValidatorPool } from './validator-pool.ts';
import type { ProducerStateManager } from '../producer/producer-state-manager.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * All appends to a log go through this pipeline. It has three stages, and appends keep their order in each:
 *
 * ```
 * waiting ──admit──▶ reserved ──write──▶ in flight ──publish──▶ in the log
 *    │                  │                    │
 *    └── rejected       └──── a failed write rolls back everything reserved or in flight
 * ```
 *
 * - admit: validates the batch, assigns its offsets and epoch in place, and advances the reserved end offset.
 *   Asynchronous validation blocks only this log.
 * - write: appends reserved batches to the segment file, coalescing those that have queued up. At most one
 *   write is in flight.
 * - publish: updates the log end offset, producer state and indexes, then notifies the log's owner, then
 *   completes the appends.
 */

const MAX_WRITE_BYTES = 8 * 1024 * 1024;
const MAX_WRITE_APPENDS = 256;
/**
 * Admission pauses while a log has more than this many bytes of rebuilt (for example, recompressed) batches
 * waiting to be written, so that a slow disk cannot exhaust the shared memory budget.
 */
const MAX_REBUILT_BYTES = 8 * 1024 * 1024;
/** Maximum number of waiting and reserved appends per log. Further appends are rejected. */
const MAX_QUEUED_APPENDS = 65_536;
const NO_APPENDS: readonly PendingAppend[] = [];

/** The operations that the pipeline needs from its log. */
export interface AppendHost {
  readonly offline: boolean;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly rules: ProduceRules;
  /** The log's latest leader epoch, or -1 if it has none. */
  readonly latestEpoch: number;
  /**
   * Returns the segment to write `entry` to, rolling a new one if necessary.
   * @throws DiskError
   */
  segmentFor(entry: PendingAppend): Segment;
  /**
   * Whether `entry` can be written to `segment` without a roll, after another `pendingBytes` have been
   * written.
   */
  hasRoom(segment: Segment, pendingBytes: number, entry: PendingAppend): boolean;
  /** Runs `write` once the epochs that start in the gaps of `entry` are durable, if the log is online. */
  writeWithSourceEpochs(entry: PendingAppend, write: (done: DiskCallback) => void, done: DiskCallback): void;
  /** Applies a written batch to the indexes, leader epochs, producer state, tail cache and log end offset. */
  publishBatch(segment: Segment, batch: BatchView, request: AppendRequest): void;
  /** Called after a group of appends has been published. */
  onPublished(): void;
  /** Called when the in-memory state of the log may be inconsistent. */
  takeOffline(error: Error): void;
  /**
   * Called after a failed write. The write has been rolled back, unless the error code is `ECUT`: then the
   * partial write could not be truncated.
   */
  onWriteFailed(error: DiskError): void;
}

export class AppendPipeline implements GatedPipeline {
  /** The log end offset after all reserved appends are published, which is the next offset to assign. */
  reservedEndOffset: number;
  readonly #host: AppendHost;
  readonly #validators: ValidatorPool;
  readonly #producers: ProducerStateManager<PendingAppend>;
  readonly #gate: AppendGate;
  readonly #waiting = new AppendQueue();
  /** Whether an append has left `#waiting` and is being validated. */
  #isAdmitting = false;
  readonly #reserved = new AppendQueue();
  /** Total size of the rebuilt batches in `#reserved`. */
  #rebuiltBytes = 0;
  #inFlight = NO_APPENDS;
  #running = false;
  #isEnqueuedAtGate = false;
  #pauseCount = 0;
  #idleCallbacks: (() => void)[] | null = null;

  constructor(
    host: AppendHost,
    validators: ValidatorPool,
    producers: ProducerStateManager<PendingAppend>,
    gate: AppendGate,
  ) {
    this.#host = host;
    this.#validators = validators;
    this.#producers = producers;
    this.#gate = gate;
    this.reservedEndOffset = host.logEndOffset;
  }

  get isIdle(): boolean {
    return (
      this.#waiting.length === 0 &&
      !this.#isAdmitting &&
      this.#reserved.length === 0 &&
      this.#inFlight.length === 0
    );
  }

  /**
   * Queues an append. `done` is called once, possibly synchronously, when the append is published or fails.
   */
  append(request: AppendRequest, done: AppendCallback): void {
    const entry = new PendingAppend(request, done);
    if (this.#host.offline) return this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, 'The log is offline');
    if (this.#waiting.length + this.#reserved.length >= MAX_QUEUED_APPENDS) {
      return this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, 'Too many appends are waiting for the disk');
    }
    this.#waiting.push(entry);
    return this.#run();
  }

  /** Calls `done`, possibly synchronously, once the pipeline is idle. */
  whenIdle(done: () => void): void {
    if (this.isIdle && !this.#running) return done();
    (this.#idleCallbacks ??= []).push(done);
    return undefined;
  }

  /**
   * Fails all waiting and reserved appends because the log is offline. In-flight appends fail when their
   * write completes.
   */
  shutDown(): void {
    const entries = [...this.#reserved.drain(), ...this.#waiting.drain()];
    this.#rebuiltBytes = 0;
    const last = this.#inFlight.at(-1);
    // With a write in flight, the reservations are rolled back when that write completes.
    if (last === undefined) this.#undoReservations();
    else this.reservedEndOffset = last.endOffset;
    for (const entry of entries) this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, 'The log is offline');
  }

  get isPaused(): boolean {
    return this.#pauseCount > 0;
  }

  /** Stops admitting and writing until the matching `resume`. Calls may nest. */
  pause(): void {
    this.#pauseCount++;
  }

  resume(): void {
    assert(this.#pauseCount > 0, 'resume requires a matching pause');
    if (--this.#pauseCount === 0) this.#run();
  }

  /** Rejects the waiting appends if the pipeline is paused. Used when the pause may last indefinitely. */
  rejectIfPaused(message: string): void {
    if (this.#pauseCount === 0) return;
    for (const entry of this.#waiting.drain()) {
      // Record the failure, so that the producer's later batches cannot overtake this one.
      if (entry.sizeBytes >= BATCH_HEADER_BYTES) {
        const view = new BatchView().moveTo(entry.buffer, entry.start);
        if (view.magic === CURRENT_MAGIC && view.hasProducerId && !view.isControl)
          this.#producers.onAppendFailed(view);
      }
      this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, message);
    }
  }

  onUncorked(): void {
    this.#isEnqueuedAtGate = false;
    this.#run();
  }

  /**
   * Advances the pipeline as far as possible. Appends made from callbacks are picked up by the loop instead
   * of recursing.
   */
  #run(): void {
    if (this.#running) return;
    this.#running = true;
    try {
      while (this.#pauseCount === 0) {
        if (!this.#isAdmitting && this.#waiting.length > 0 && !this.#isOverMemoryLimit()) {
          this.#admit(this.#waiting.shift());
        } else if (this.#inFlight.length === 0 && this.#reserved.length > 0 && !this.#deferIfCorked()) {
          this.#write();
        } else {
          break;
        }
      }
    } finally {
      // The pipeline is consistent whenever it invokes a callback, so it can continue if one throws.
      this.#running = false;
    }
    const idleCallbacks = this.#idleCallbacks;
    if (idleCallbacks === null || !this.isIdle) return;
    this.#idleCallbacks = null;
    for (const done of idleCallbacks) done();
  }

  #isOverMemoryLimit(): boolean {
    return this.#rebuiltBytes > MAX_REBUILT_BYTES;
  }

  #deferIfCorked(): boolean {
    if (!this.#gate.isCorked) return false;
    if (!this.#isEnqueuedAtGate) {
      this.#isEnqueuedAtGate = true;
      this.#gate.enqueue(this);
    }
    return true;
  }

  // Admit stage.

  #admit(entry: PendingAppend): void {
    this.#isAdmitting = true;
    const { request } = entry;
    if (request.origin !== 'replica' && request.leaderEpoch < this.#host.latestEpoch) {
      // Leader epochs must not decrease: recovery would discard such a batch as stale.
      this.#isAdmitting = false;
      return this.#reject(
        entry,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        `Leader epoch ${request.leaderEpoch} is stale`,
      );
    }
    if (request.origin === 'client') {
      const validator = this.#validators.acquire();
      validator.validate(request, this.#host.rules, () => this.#onValidated(entry, validator));
      return;
    }
    const { compute } = this.#validators.resources;
    const isCopy = hasAssignedOffsets(request.origin);
    if (isCopy && compute.verifyChecksums !== undefined && !request.isPrioritized) {
      compute.verifyChecksums(entry.buffer, entry.start, entry.end, (end) => this.#onVerified(entry, end));
      return;
    }
    if (isCopy) this.#admitReplicated(entry, entry.start);
    else this.#admitTrusted(entry);
    this.#isAdmitting = false;
  }

  #onVerified(entry: PendingAppend, verifiedEnd: number): void {
    if (this.#host.offline) this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, 'The log is offline');
    else this.#admitReplicated(entry, verifiedEnd);
    this.#isAdmitting = false;
    this.#run();
  }

  #onValidated(entry: PendingAppend, validator: ProduceValidator): void {
    const { errorCode, errorMessage, recordErrors, buffer, start, end } = validator;
    // The validator may have rebuilt the batch in a new buffer. The entry takes over that memory.
    entry.holdBudget(this.#validators.resources.budget, validator.release());
    this.#validators.release(validator);
    entry.buffer = buffer;
    entry.start = start;
    entry.end = end;
    if (this.#host.offline) {
      this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, 'The log is offline');
    } else if (errorCode !== ErrorCode.NONE) {
      entry.fail(errorCode, errorMessage, this.#host.logStartOffset, recordErrors);
    } else {
      const view = new BatchView().moveTo(buffer, start);
      if (this.#host.rules.logAppendTime) entry.logAppendTimeMs = entry.request.nowMs;
      if (this.#checkProducerState(entry, view, true)) this.#reserveClientBatch(entry, view);
    }
    this.#isAdmitting = false;
    this.#run();
  }

  /**
   * Returns true if the batch may be appended. Otherwise the entry is rejected, completed as a duplicate, or
   * attached to the pending append that it retries.
   * @param checkSequence false for a coordinator's batches, whose sequence numbers are not checked
   */
  #checkProducerState(entry: PendingAppend, view: BatchView, checkSequence: boolean): boolean {
    if (!view.hasProducerId) return true;
    const marker = readTransactionMarker(view);
    const { transactionVersion = 0, guard } = entry.request;
    const result =
      marker === null
        ? this.#producers.check(view, checkSequence, guard)
        : this.#producers.checkMarker(view, marker, transactionVersion);
    if (result.kind === 'accepted') return true;
    if (result.kind === 'rejected') {
      this.#reject(entry, result.errorCode, result.message);
    } else if (result.kind === 'pending') {
      entry.attachTo(result.ticket);
    } else {
      const { lastOffset, offsetDelta, timestampMs } = result.batch;
      const original = { baseOffset: lastOffset - offsetDelta, endOffset: lastOffset + 1, timestampMs };
      entry.succeedAsDuplicate(original, this.#host.logStartOffset);
    }
    return false;
  }

  #reserveClientBatch(entry: PendingAppend, view: BatchView): void {
    entry.baseOffset = this.reservedEndOffset;
    entry.maxTimestampMs = view.maxTimestamp;
    this.#rebuiltBytes += entry.heldBytes;
    this.#reserveBatch(entry, view);
    this.#reserve(entry);
  }

  /** Assigns the next offsets to the batch in `view`. */
  #reserveBatch(entry: PendingAppend, view: BatchView): void {
    assignOffsetAndEpoch(view.buffer, view.start, this.reservedEndOffset, entry.request.leaderEpoch);
    this.reservedEndOffset = view.endOffset;
    if (view.hasProducerId) this.#producers.reserve(view, readTransactionMarker(view), entry);
  }

  #reserve(entry: PendingAppend): void {
    entry.endOffset = this.reservedEndOffset;
    assert(entry.endOffset > entry.baseOffset, 'an append must take at least one offset');
    this.#reserved.push(entry);
  }

  /**
   * Admits batches built by this broker. Their records are not validated, since a malformed batch is a bug,
   * but a coordinator's batches are checked against the producer state.
   */
  #admitTrusted(entry: PendingAppend): void {
    const { buffer, start, end, request } = entry;
    const { compute } = this.#validators.resources;
    const view = new BatchView();
    if (request.origin === 'coordinator') {
      for (let position = start; position < end; position += view.sizeBytes) {
        view.moveTo(buffer, position);
        if (!this.#checkProducerState(entry, view, false)) return;
        if (this.#host.rules.logAppendTime) stampAppendTime(compute, view, request.nowMs);
      }
      if (this.#host.rules.logAppendTime) entry.logAppendTimeMs = request.nowMs;
    }
    entry.baseOffset = this.reservedEndOffset;
    let position = start;
    while (position < end) {
      view.moveTo(buffer, position);
      assert(
        view.magic === CURRENT_MAGIC && position + view.sizeBytes <= end,
        'internal batches must be complete and use magic 2',
      );
      entry.maxTimestampMs = Math.max(entry.maxTimestampMs, view.maxTimestamp);
      this.#reserveBatch(entry, view);
      position += view.sizeBytes;
    }
    this.#reserve(entry);
  }

  /**
   * Admits batches from the leader, which already have offsets and epochs and must follow the local log end.
   * @param verifiedEnd the position up to which the CRCs are known to match
   */
  #admitReplicated(entry: PendingAppend, verifiedEnd: number): void {
    const { compute } = this.#validators.resources;
    const failure = validateReplicatedBatches(entry, verifiedEnd, this.reservedEndOffset, compute);
    if (failure !== null) return this.#reject(entry, failure.code, failure.message);
    // The response had no complete batch, so there is nothing to write.
    if (entry.sizeBytes === 0) {
      entry.baseOffset = this.reservedEndOffset;
      entry.endOffset = this.reservedEndOffset;
      return entry.succeed(this.#host.logStartOffset);
    }
    this.reservedEndOffset = entry.endOffset;
    this.#reserved.push(entry);
    return undefined;
  }

  // Write stage.

  #write(): void {
    const first = this.#reserved.first as PendingAppend;
    let segment: Segment;
    try {
      segment = this.#host.segmentFor(first);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return this.#failWrite(error);
    }
    // A roll starts a flush. If that fails synchronously, the log is offline and all reserved appends have
    // already failed.
    if (this.#reserved.first !== first) return undefined;
    const group = this.#nextWriteGroup(segment);
    this.#inFlight = group;
    const parts = group.length === 1 ? [first.bytesToWrite] : group.map((entry) => entry.bytesToWrite);
    assert(
      segment.file.sizeBytes === segment.sizeBytes,
      'the segment file must contain only published batches',
    );
    const onWritten: DiskCallback = (error) => {
      if (error !== null) this.#failWrite(error);
      else if (this.#host.offline) this.#failInFlight();
      else this.#publishOrTakeOffline(segment);
      this.#run();
    };
    if (first.request.sourceEpochs === undefined) return segment.file.append(parts, onWritten);
    return this.#host.writeWithSourceEpochs(first, (done) => segment.file.append(parts, done), onWritten);
  }

  /** Dequeues the appends for one write to `segment`. Returns at least one append. */
  #nextWriteGroup(segment: Segment): PendingAppend[] {
    const first = this.#reserved.shift();
    const group = [first];
    let { sizeBytes } = first;
    while (this.#reserved.first !== null && group.length < MAX_WRITE_APPENDS) {
      const next = this.#reserved.first;
      if (sizeBytes + next.sizeBytes > MAX_WRITE_BYTES || !this.#host.hasRoom(segment, sizeBytes, next))
        break;
      sizeBytes += next.sizeBytes;
      group.push(this.#reserved.shift());
    }
    for (const { heldBytes } of group) this.#rebuiltBytes -= heldBytes;
    return group;
  }

  // Publish stage.

  /**
   * An exception during publish leaves the log in an unknown state, so the log goes offline and the in-flight
   * appends fail.
   */
  #publishOrTakeOffline(segment: Segment): void {
    const group = this.#inFlight;
    try {
      this.#publish(segment);
    } catch (error) {
      // The group was fully published and a callback threw, so the log is still consistent.
      if (this.#inFlight !== group) throw error;
      this.#host.takeOffline(error as Error);
      this.#failInFlight();
      throw error;
    }
  }

  #publish(segment: Segment): void {
    const group = this.#inFlight;
    const view = new BatchView();
    for (const entry of group) {
      for (let position = entry.start; position < entry.end; position += view.sizeBytes) {
        this.#host.publishBatch(segment, view.moveTo(entry.buffer, position), entry.request);
      }
      assert(this.#host.logEndOffset === entry.endOffset, 'an append must end at its reserved end offset');
    }
    this.#inFlight = NO_APPENDS;
    this.#host.onPublished();
    for (const entry of group) entry.succeed(this.#host.logStartOffset);
  }

  // Failure handling.

  /** Fails all in-flight and reserved appends and releases their offsets. */
  #failWrite(error: DiskError): void {
    const entries = [...this.#inFlight, ...this.#reserved.drain()];
    this.#inFlight = NO_APPENDS;
    this.#rebuiltBytes = 0;
    this.#undoReservations();
    this.#host.onWriteFailed(error);
    const message = error.code === 'ENOSPC' ? 'The disk is full' : `Disk write failed: ${error.code}`;
    for (const entry of entries) this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, message);
  }

  /** Fails the in-flight appends because the log went offline before they were fully published. */
  #failInFlight(): void {
    const entries = this.#inFlight;
    this.#inFlight = NO_APPENDS;
    this.#undoReservations();
    for (const entry of entries) this.#reject(entry, ErrorCode.KAFKA_STORAGE_ERROR, 'The log is offline');
  }

  #undoReservations(): void {
    this.reservedEndOffset = this.#host.logEndOffset;
    this.#producers.dropPending();
  }

  #reject(entry: PendingAppend, errorCode: ErrorCode, message: string): void {
    entry.fail(errorCode, message, this.#host.logStartOffset);
  }

  /** Resets the reserved end offset after a truncation. No append may be reserved or in flight. */
  reset(): void {
    const isEmpty = !this.#isAdmitting && this.#reserved.length + this.#inFlight.length === 0;
    assert(isEmpty, 'no append may be in progress during a truncation');
    this.#undoReservations();
  }

  checkInvariants(): void {
    let offset = this.#host.logEndOffset;
    for (const entry of [...this.#inFlight, ...this.#reserved]) {
      assert(
        entry.baseOffset >= offset && entry.endOffset > entry.baseOffset,
        'reservations must not overlap',
      );
      offset = entry.endOffset;
    }
    assert(this.reservedEndOffset === offset, 'the reserved end offset must match the last reservation');
    if (this.#inFlight.length === 0 && this.#reserved.length === 0) {
      assert(
        this.#producers.hasNoPendingBatches,
        'producer state must have no reservations without pending batches',
      );
    }
  }
}
