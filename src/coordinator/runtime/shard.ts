import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { TimelineKey } from '../../base/timeline/key-hash.ts';
import type { PersistentMap } from '../../base/timeline/persistent-map.ts';
import { Timeline, type TimelineMap } from '../../base/timeline/timeline.ts';
import type { Timer } from '../../base/timer-wheel.ts';
import { MemoryShare } from '../../base/memory-budget.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import { rollbackError } from './append-error.ts';
import { type CoordinatorRecord, type EncodedRecord, encodeCoordinatorRecord } from './coordinator-record.ts';
import type { CoordinatorResult, TransactionalProducer } from './coordinator-result.ts';
import type { Coordinator, ShardContext } from './coordinator.ts';
import { type PendingOperation, recordBytes, ShardBatch, type TransactionMarker } from './shard-batch.ts';
import { ShardTimers } from './shard-timers.ts';

export interface ShardOptions<C extends Coordinator> {
  readonly create: (context: ShardContext) => C;
  readonly random: Random;
  /** Unlimited if omitted. */
  readonly memory?: MemoryShare | undefined;
  /** Maximum batch size of the partition, `max.message.bytes`. */
  readonly maxBatchBytes: () => number;
  /**
   * `group.coordinator.append.linger.ms`: how long a batch waits for more operations. With -1 it waits until
   * the driver takes it at the end of the current event loop iteration; with 0 each operation gets its own
   * batch.
   */
  readonly lingerMs: number;
  /** Timeout for committing an operation's records. */
  readonly writeTimeoutMs: number;
  /** Called when there may be a batch to append or an earlier deadline. */
  readonly onWork: () => void;
  /** Reports a bug: an operation, its replay or its callback threw. The shard keeps running. */
  readonly onError: (error: unknown) => void;
}

/** The time of an event on both clocks. */
export interface Now {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export type ShardState = 'loading' | 'active' | 'closed';

/**
 * Receives the result of an operation: `NONE` and its response, or an error. The response is null on error,
 * unless the operation itself rejected the request and supplied one.
 */
export type OperationCallback<R> = (errorCode: ErrorCode, response: R | null) => void;

/**
 * Maximum bytes of records waiting to be appended. Further writes are rejected with
 * `COORDINATOR_NOT_AVAILABLE`.
 */
const MAX_QUEUED_BYTES = 64 << 20;

/**
 * Runs a coordinator on one partition of an internal topic. The shard performs no I/O: a driver reads the
 * log, appends the batches and supplies the time.
 *
 *     loading ──loaded──▶ active ──close──▶ closed         loading ──close──▶ closed
 *
 *     write → operation → records → replayed and added to the open batch → `takeBatch` → driver appends
 *           → `appended`: the batch waits for the high watermark → `committed`: responses are sent
 *           → `appendFailed`: this batch and all later ones are rolled back and fail
 *
 * At most one append is in flight, and records that arrive in the meantime share the next batch. The timeline
 * takes a snapshot at the end of each batch and releases snapshots below the committed offset. Operations see
 * the latest state. Reads see only committed state, and are rejected until all loaded records are committed.
 */
export class Shard<C extends Coordinator> {
  readonly coordinator: C;
  readonly #options: ShardOptions<C>;
  readonly #timeline = new Timeline();
  readonly #timers: ShardTimers;
  readonly #now: { monotonicMs: number; wallMs: number };
  #state: ShardState = 'loading';
  /** Batches that are in the log but not yet committed. */
  readonly #written: ShardBatch[] = [];
  #appending: ShardBatch | null = null;
  /** Sealed batches waiting for the in-flight append to finish. */
  readonly #sealed: ShardBatch[] = [];
  #open: ShardBatch | null = null;
  #queuedBytes = 0;
  /** Offset of the next record to be replayed. */
  #nextOffset = 0;
  #writtenEndOffset = 0;
  #committedEndOffset = 0;
  /** Log end offset when the shard was loaded. Records below it are never rolled back. */
  #loadedEndOffset = 0;

  constructor(options: ShardOptions<C>, now: Now) {
    this.#options = options;
    this.#now = { ...now };
    this.#timers = new ShardTimers(now.monotonicMs);
    this.coordinator = options.create(this.#context());
  }

  get state(): ShardState {
    return this.#state;
  }

  /** End offset of the records in the log (exclusive). */
  get writtenEndOffset(): number {
    return this.#writtenEndOffset;
  }

  /** End offset of the committed records (exclusive). */
  get committedEndOffset(): number {
    return this.#committedEndOffset;
  }

  // Loading.

  /** Replays a record during loading. */
  replay(record: CoordinatorRecord, offset: number, producerId: number): void {
    assert(this.#state === 'loading', 'replay requires the loading state');
    this.coordinator.replay(record, offset, producerId);
  }

  /** Replays a transaction marker during loading. */
  replayTransactionEnd(producerId: number, committed: boolean): void {
    assert(this.#state === 'loading', 'replay requires the loading state');
    this.coordinator.replayTransactionEnd(producerId, committed);
  }

  /**
   * Finishes loading after the whole log has been replayed. Reads are rejected until all loaded records are
   * committed: the previous leader's high watermark may have been higher than ours, so the state at our high
   * watermark may lack records that clients have already seen as committed.
   * @param highWatermark exclusive end offset of the committed records
   */
  loaded(endOffset: number, highWatermark: number, now: Now): void {
    assert(this.#state === 'loading', 'shard must be loaded only once');
    this.#setNow(now);
    this.#timeline.snapshot(endOffset);
    this.#state = 'active';
    this.#loadedEndOffset = endOffset;
    this.#nextOffset = endOffset;
    this.#writtenEndOffset = endOffset;
    this.#committedEndOffset = Math.min(highWatermark, endOffset);
    // An empty placeholder batch makes operations wait until the loaded records are committed.
    if (this.#committedEndOffset < endOffset)
      this.#written.push(new ShardBatch({ baseOffset: endOffset, timestampMs: now.wallMs, dueMs: 0 }));
    this.coordinator.onLoaded();
  }

  /** Closes the shard and fails its pending operations with `errorCode`. */
  close(errorCode: ErrorCode): void {
    if (this.#state === 'closed') return;
    const wasActive = this.#state === 'active';
    this.#state = 'closed';
    this.#timers.close();
    const batches = [...this.#written, ...this.#unwritten()];
    this.#written.length = 0;
    this.#clearUnwritten();
    for (const batch of batches) batch.settle(errorCode);
    if (wasActive) this.#guard(() => this.coordinator.onUnloaded());
  }

  // Operations.

  /**
   * Runs an operation. `done` is called once: when the records it wrote and depends on are committed, or on
   * failure.
   */
  write<R>(operation: (coordinator: C) => CoordinatorResult<R>, now: Now, done: OperationCallback<R>): void {
    const errorCode = this.#admissionError();
    if (errorCode !== ErrorCode.NONE) return done(errorCode, null);
    this.#setNow(now);
    return this.#run(() => operation(this.coordinator), done);
  }

  /**
   * Runs a read-only query, which must use `ShardContext.committed` to see only committed state. Fails with
   * `COORDINATOR_LOAD_IN_PROGRESS` until all loaded records are committed.
   */
  read<R>(query: (coordinator: C) => R, now: Now, done: OperationCallback<R>): void {
    if (this.#state !== 'active') return done(this.#admissionError(), null);
    if (this.#committedEndOffset < this.#loadedEndOffset)
      return done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, null);
    this.#setNow(now);
    return done(ErrorCode.NONE, query(this.coordinator));
  }

  /**
   * Delivers an event that will not be repeated, even if the shard is loading or overloaded. The coordinator
   * must use `ShardContext.perform` to change state.
   */
  notify(deliver: (coordinator: C) => void, now: Now): void {
    this.#setNow(now);
    this.#guard(() => deliver(this.coordinator));
  }

  #admissionError(): ErrorCode {
    if (this.#state === 'loading') return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    if (this.#state === 'closed') return ErrorCode.NOT_COORDINATOR;
    return this.#queuedBytes < MAX_QUEUED_BYTES ? ErrorCode.NONE : ErrorCode.COORDINATOR_NOT_AVAILABLE;
  }

  #run<R>(operation: () => CoordinatorResult<R>, done: OperationCallback<R>): void {
    let result: CoordinatorResult<R>;
    try {
      result = operation();
    } catch (error) {
      this.#options.onError(error);
      return done(ErrorCode.UNKNOWN_SERVER_ERROR, null);
    }
    const { errorCode, records, response, onSettled } = result;
    if (errorCode !== ErrorCode.NONE) return done(errorCode, response);
    const pending: PendingOperation = {
      deadlineMs: this.#now.monotonicMs + this.#options.writeTimeoutMs,
      hasRecords: records.length > 0,
      settle: (outcome) => {
        if (onSettled !== null) this.#guard(() => onSettled(outcome));
        this.#guard(() => done(outcome, outcome === ErrorCode.NONE ? response : null));
      },
    };
    let batch: ShardBatch | null = null;
    if (records.length === 0) {
      batch = this.#newestBatch();
      // Everything the operation read is already committed.
      if (batch === null) return pending.settle(ErrorCode.NONE);
    } else {
      const parts = result.atomic ? [records] : records.map((record) => [record]);
      for (const part of parts) {
        const added = this.#add(part, result);
        if (!(added instanceof ShardBatch)) return pending.settle(added);
        batch = added;
      }
    }
    batch?.addPending(pending);
    if (this.#options.lingerMs === 0 && records.length > 0) this.#seal();
    this.#options.onWork();
    return undefined;
  }

  /** Keeps an exception in one request's callback from affecting the other requests in the batch. */
  #guard(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.#options.onError(error);
    }
  }

  /**
   * Adds records atomically to one batch and replays them, unless they are already applied. Returns the batch
   * or an error code. A record that fails to replay never reaches the log, where it would break every future
   * load.
   */
  #add(
    records: readonly CoordinatorRecord[],
    { shouldReplay, producer }: Pick<CoordinatorResult<unknown>, 'shouldReplay' | 'producer'>,
  ): ShardBatch | ErrorCode {
    let batch: ShardBatch | null = null;
    try {
      const encoded = records.map(encodeCoordinatorRecord);
      batch = this.#batchFor(encoded, producer);
      if (batch === null) return ErrorCode.RECORD_LIST_TOO_LARGE;
      for (const record of encoded) batch.add(record);
      const producerId = producer?.producerId ?? -1;
      if (shouldReplay)
        records.forEach((record, i) => this.coordinator.replay(record, this.#nextOffset + i, producerId));
      else for (const record of records) this.coordinator.onApplied?.(record);
      this.#nextOffset += records.length;
      return batch;
    } catch (error) {
      // A string that bypassed the request decoder, such as a group ID in a backup, may not fit in a record.
      if (batch === null && error instanceof ProtocolError && error.reason === 'length')
        return ErrorCode.RECORD_LIST_TOO_LARGE;
      if (batch !== null) this.#discardOpen(batch);
      this.#options.onError(error);
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    }
  }

  /**
   * Rolls back the whole open batch after a record failed to replay. The other operations in the batch get a
   * retriable error.
   */
  #discardOpen(batch: ShardBatch): void {
    this.#open = null;
    this.#queuedBytes -= batch.sizeBytes - EMPTY_BATCH_BYTES;
    this.#timeline.rollbackTo(batch.baseOffset);
    this.#nextOffset = batch.baseOffset;
    batch.settle(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  }

  /** Returns the newest uncommitted batch, or null. */
  #newestBatch(): ShardBatch | null {
    return this.#open ?? this.#sealed.at(-1) ?? this.#appending ?? this.#written.at(-1) ?? null;
  }

  /**
   * Returns a batch with room for the records, or null if they exceed the maximum batch size. A batch has a
   * single producer, so a different producer starts a new one.
   */
  #batchFor(encoded: readonly EncodedRecord[], producer: TransactionalProducer | null): ShardBatch | null {
    const maxBytes = this.#options.maxBatchBytes();
    let addedBytes = 0;
    for (const record of encoded) addedBytes += recordBytes(record);
    const isDifferentProducer = !isSameProducer(this.#open?.producer ?? null, producer);
    if (this.#open !== null && (isDifferentProducer || this.#open.sizeBytes + addedBytes > maxBytes))
      this.#seal();
    if (this.#open === null) {
      const { lingerMs } = this.#options;
      const batch = new ShardBatch({
        baseOffset: this.#nextOffset,
        timestampMs: this.#now.wallMs,
        dueMs: this.#now.monotonicMs + Math.max(lingerMs, 0),
        producer,
      });
      if (batch.sizeBytes + addedBytes > maxBytes) return null;
      this.#open = batch;
    }
    this.#queuedBytes += addedBytes;
    return this.#open;
  }

  /**
   * Writes a transaction marker, which commits or discards the producer's records in this shard. `done` is
   * called as in `write`.
   */
  endTransaction(marker: TransactionMarker, now: Now, done: OperationCallback<null>): void {
    const errorCode = this.#admissionError();
    if (errorCode !== ErrorCode.NONE) return done(errorCode, null);
    this.#setNow(now);
    this.#seal();
    const times = { timestampMs: this.#now.wallMs, dueMs: this.#now.monotonicMs };
    const batch = new ShardBatch({ baseOffset: this.#nextOffset, ...times, marker });
    this.coordinator.replayTransactionEnd(marker.producerId, marker.isCommitted);
    this.#nextOffset++;
    this.#sealed.push(batch);
    this.#timeline.snapshot(batch.endOffset);
    batch.addPending({
      deadlineMs: this.#now.monotonicMs + this.#options.writeTimeoutMs,
      hasRecords: true,
      settle: (outcome) => this.#guard(() => done(outcome, null)),
    });
    return this.#options.onWork();
  }

  /** True if a marker for this producer is queued or being appended. */
  hasUnwrittenMarker(producerId: number): boolean {
    return this.#unwritten().some(({ marker }) => marker?.producerId === producerId);
  }

  #seal(): void {
    const batch = this.#open;
    if (batch === null) return;
    this.#open = null;
    this.#sealed.push(batch);
    this.#timeline.snapshot(batch.endOffset);
  }

  // Appending.

  /**
   * Returns the next batch to append, or null. The driver must then call either `appended` or `appendFailed`.
   */
  takeBatch(nowMs: number): ShardBatch | null {
    if (this.#appending !== null) return null;
    if (this.#sealed.length === 0 && this.#open !== null && this.#open.dueMs <= nowMs) this.#seal();
    const batch = this.#sealed.shift() ?? null;
    this.#appending = batch;
    return batch;
  }

  /**
   * Called when the in-flight batch has been appended. Returns false if it landed at a different offset than
   * it was replayed with. That means another writer is appending to the partition, and the shard must be
   * closed and reloaded.
   */
  appended(baseOffset: number): boolean {
    const batch = this.#appending;
    // The shard was closed while the append was in flight.
    if (batch === null) return this.#state === 'closed';
    this.#appending = null;
    this.#queuedBytes -= batch.sizeBytes - EMPTY_BATCH_BYTES;
    this.#written.push(batch);
    this.#writtenEndOffset = batch.endOffset;
    if (this.#sealed.length > 0 || this.#open !== null) this.#options.onWork();
    return baseOffset === batch.baseOffset;
  }

  /** Called when the in-flight append has failed. Rolls back that batch and all later ones. */
  appendFailed(errorCode: ErrorCode, now: Now): void {
    if (this.#appending === null) return;
    this.#setNow(now);
    const [rejected, ...later] = this.#unwritten();
    const { baseOffset } = this.#appending;
    this.#clearUnwritten();
    this.#timeline.rollbackTo(baseOffset);
    this.#nextOffset = baseOffset;
    const rollbackErrorCode = rollbackError(errorCode);
    rejected?.settle(errorCode, rollbackErrorCode);
    for (const batch of later) batch.settle(rollbackErrorCode);
  }

  /** Called whenever the partition's high watermark changes. */
  committed(highWatermark: number, now: Now): void {
    if (this.#state !== 'active') return;
    this.#setNow(now);
    const committed = Math.min(highWatermark, this.#writtenEndOffset);
    if (committed <= this.#committedEndOffset) return;
    this.#committedEndOffset = committed;
    this.#timeline.releaseUnneededFor(committed);
    while (this.#written.length > 0 && (this.#written[0] as ShardBatch).endOffset <= committed) {
      (this.#written.shift() as ShardBatch).settle(ErrorCode.NONE);
    }
  }

  #unwritten(): ShardBatch[] {
    const batches = this.#appending === null ? [...this.#sealed] : [this.#appending, ...this.#sealed];
    if (this.#open !== null) batches.push(this.#open);
    return batches;
  }

  #clearUnwritten(): void {
    this.#appending = null;
    this.#sealed.length = 0;
    this.#open = null;
    this.#queuedBytes = 0;
  }

  // Time.

  /** Returns the monotonic time at which `tick` should next be called, or null if nothing is scheduled. */
  nextDeadlineMs(): number | null {
    if (this.#state !== 'active') return null;
    let next = this.#timers.nextDeadlineMs ?? Number.POSITIVE_INFINITY;
    if (this.#appending === null && this.#open !== null) next = Math.min(next, this.#open.dueMs);
    for (const batch of this.#uncommittedBatches()) {
      const deadlineMs = batch.firstDeadlineMs;
      if (deadlineMs === null) continue;
      next = Math.min(next, deadlineMs);
      // Deadlines never decrease across batches, so the first one is the earliest.
      break;
    }
    return next === Number.POSITIVE_INFINITY ? null : next;
  }

  /** Times out overdue operations and fires due timers. The driver should call `takeBatch` afterward. */
  tick(now: Now): void {
    if (this.#state !== 'active') return;
    this.#setNow(now);
    for (const batch of this.#uncommittedBatches()) batch.expire(now.monotonicMs);
    this.#timers.advance(now.monotonicMs);
  }

  *#uncommittedBatches(): IterableIterator<ShardBatch> {
    yield* this.#written;
    if (this.#appending !== null) yield this.#appending;
    yield* this.#sealed;
    if (this.#open !== null) yield this.#open;
  }

  #setNow(now: Now): void {
    this.#now.monotonicMs = now.monotonicMs;
    this.#now.wallMs = now.wallMs;
    this.#timers.setNow(now.monotonicMs);
  }

  // The coordinator's context.

  #context(): ShardContext {
    const now = this.#now;
    return {
      timeline: this.#timeline,
      random: this.#options.random,
      memory: this.#options.memory ?? new MemoryShare(),
      get nowMs() {
        return now.monotonicMs;
      },
      get wallMs() {
        return now.wallMs;
      },
      committed: (map) => this.#committedView(map),
      schedule: (timer: Timer, delayMs: number) => {
        this.#timers.schedule(timer, delayMs);
        this.#options.onWork();
      },
      cancel: (timer: Timer) => this.#timers.cancel(timer),
      perform: (operation) => {
        if (this.#state === 'active') this.#run(operation, () => {});
      },
    };
  }

  #committedView<K extends TimelineKey, V>(map: TimelineMap<K, V>): PersistentMap<K, V> {
    // Loaded records are never rolled back, even if they are above the high watermark.
    const endOffset = Math.max(this.#committedEndOffset, this.#loadedEndOffset);
    if (endOffset === this.#nextOffset) return map.view();
    const view = this.#timeline.viewAt(map, endOffset);
    assert(view !== null, 'committed offset must have a snapshot');
    return view;
  }

  checkInvariants(): void {
    assert(
      this.#committedEndOffset <= this.#writtenEndOffset,
      'committed offset must not exceed the written offset',
    );
    if (this.#state !== 'active') return;
    let endOffset = this.#writtenEndOffset;
    for (const batch of this.#unwritten()) {
      assert(batch.baseOffset === endOffset, 'batch offsets must be contiguous');
      endOffset = batch.endOffset;
    }
    assert(endOffset === this.#nextOffset, 'every replayed record must be written or queued');
    this.coordinator.checkInvariants();
  }
}

const EMPTY_BATCH_BYTES = new ShardBatch({ baseOffset: 0, timestampMs: 0, dueMs: 0 }).sizeBytes;

function isSameProducer(a: TransactionalProducer | null, b: TransactionalProducer | null): boolean {
  return a?.producerId === b?.producerId && a?.producerEpoch === b?.producerEpoch;
}
