import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { AcknowledgeType, type Acknowledgement } from './acknowledgements.ts';
import { type AcquiredRange, type AcquireRequest, Acquisition, type DeliveryLimits } from './acquisition.ts';
import { InFlightRecords, isAcquirable, type Lock, type Run } from './in-flight-records.ts';
import { type DeliveryState, MAX_COMPLETE_COUNT } from './share-state.ts';
import { combineBatches, isTerminal, RecordState, type StateBatch } from './state-batches.ts';

/** A record batch in the log. */
export interface BatchOffsets {
  readonly baseOffset: number;
  readonly endOffset: number;
  /** False for transaction markers, empty batches, and aborted batches under `read_committed`. */
  readonly isDeliverable: boolean;
  /** Whether the batch is skipped because of the producer id in its unverified header. */
  readonly isAborted?: boolean;
}

export type OffsetRange = Readonly<Pick<Run, 'first' | 'end'>>;

export interface AcquiredRecords<B> {
  readonly ranges: readonly AcquiredRange[];
  readonly count: number;
  /** The first and the last batch with acquired records. */
  readonly firstBatch: B;
  readonly lastBatch: B;
}

export interface AcknowledgeError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/** Offsets to copy to the dead-letter topic. */
export type DeadLetters = Readonly<Pick<Run, 'first' | 'end' | 'deliveryCount' | 'isRejected'>>;

/**
 * The delivery state of one partition in one share group, on the partition's leader (KIP-932).
 *
 *     state      event                                     next state
 *     AVAILABLE  fetched                                   ACQUIRED, with the delivery count raised
 *     AVAILABLE  no deliverable record at the offset       ARCHIVED
 *     ACQUIRED   accepted                                  ACKNOWLEDGED
 *     ACQUIRED   acknowledged as a gap                     ARCHIVED
 *     ACQUIRED   rejected                                  (discarded)
 *     ACQUIRED   released, lock expired or session closed  AVAILABLE, or (discarded) at the delivery limit
 *     ARCHIVING  copied to the dead-letter topic           ARCHIVED
 *
 * (discarded) is ARCHIVING if the group has a dead-letter topic, and otherwise ARCHIVED. Every change except
 * an acquisition is written to the share coordinator, and the records do not change again until that write
 * has completed. One write is in flight at a time. The host retries it until it succeeds or discards this
 * object, so nothing that has been sent is rolled back.
 */
export class SharePartition {
  readonly #records: InFlightRecords;
  #nextWriteId = 1;
  #writtenId = 0;
  #needsWrite = false;
  #unverified: OffsetRange[] = [];

  constructor(startOffset: number, stored: readonly StateBatch[], { maxDeliveryCount }: DeliveryLimits) {
    this.#records = new InFlightRecords(startOffset);
    // Offsets between the stored batches were acquired but never acknowledged, and become available.
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of combineBatches(
      stored,
      startOffset,
    )) {
      const run = this.#records.isolate(firstOffset, lastOffset + 1)[0] as Run;
      run.deliveryCount = deliveryCount;
      if (deliveryState === RecordState.ARCHIVING) run.isRejected = deliveryCount < maxDeliveryCount;
      if (isTerminal(deliveryState) || deliveryState === RecordState.ARCHIVING)
        run.state = deliveryState as RecordState;
      else run.cohort = { size: run.end - run.first };
    }
    this.#records.normalize();
  }

  get startOffset(): number {
    return this.#records.startOffset;
  }

  get endOffset(): number {
    return this.#records.endOffset;
  }

  /** True if discarding this object would lose no lock and no change. */
  get isIdle(): boolean {
    const isWriting = this.#needsWrite || this.#writtenId < this.#nextWriteId - 1;
    return (
      !isWriting &&
      this.#records.runs.every(({ lock, state }) => lock === null && state !== RecordState.ARCHIVING)
    );
  }

  // Fetching.

  /** Returns the first offset that can be acquired, or infinity while the window is full. */
  nextOffset({ maxInFlight }: DeliveryLimits): number {
    const { runs, startOffset, endOffset } = this.#records;
    return runs.find(isAcquirable)?.first ?? (endOffset - startOffset < maxInFlight ? endOffset : Infinity);
  }

  /** Returns the offset up to which the log must be scanned to find `maxRecords` acquirable offsets. */
  scanEndOffset(maxRecords: number, { maxInFlight }: DeliveryLimits): number {
    const { runs, startOffset, endOffset } = this.#records;
    let remaining = maxRecords;
    let scanEnd = startOffset;
    for (const run of runs) {
      if (!isAcquirable(run)) continue;
      if (remaining <= run.end - run.first) return run.first + remaining;
      remaining -= run.end - run.first;
      scanEnd = run.end;
    }
    const windowEnd = startOffset + maxInFlight;
    return endOffset < windowEnd ? Math.min(endOffset + remaining, windowEnd) : scanEnd;
  }

  /**
   * Locks records of consecutive batches, and archives the offsets among them that have nothing to deliver.
   * @param fetchOffset from `nextOffset`; the log has no records between it and the first batch
   */
  acquire<B extends BatchOffsets>(
    request: AcquireRequest,
    fetched: { readonly fetchOffset: number; readonly batches: readonly B[] },
    limits: DeliveryLimits,
  ): AcquiredRecords<B> | null {
    const acquisition = new Acquisition(this.#records, request, limits);
    let offset = fetched.fetchOffset;
    let firstBatch: B | null = null;
    let lastBatch: B | null = null;
    for (const batch of fetched.batches) {
      if (acquisition.isComplete) break;
      this.#archiveAvailable(
        offset,
        batch.isDeliverable ? batch.baseOffset : batch.endOffset,
        batch.isAborted,
      );
      if (batch.isDeliverable && acquisition.take(batch.baseOffset, batch.endOffset)) {
        firstBatch ??= batch;
        lastBatch = batch;
      }
      offset = batch.endOffset;
    }
    this.#records.normalize();
    const { ranges, count } = acquisition;
    return firstBatch === null || lastBatch === null ? null : { ranges, count, firstBatch, lastBatch };
  }

  /** Reverts an acquisition whose records were never sent, so that it does not count as a delivery. */
  cancel(lock: Lock): void {
    for (const run of this.#records.runs) {
      if (run.lock !== lock) continue;
      run.state = RecordState.AVAILABLE;
      run.lock = null;
      run.deliveryCount--;
    }
    this.#records.normalize();
  }

  /** Archives the available records below the log start offset. Acquired ones can still be acknowledged. */
  skipTo(logStartOffset: number): void {
    this.#archiveAvailable(this.startOffset, logStartOffset);
    this.#records.normalize();
  }

  #archiveAvailable(first: number, end: number, needsVerification = false): void {
    for (const run of this.#records.isolate(first, end)) {
      if (!isAcquirable(run)) continue;
      if (needsVerification) this.#giveUp(run, RecordState.ARCHIVED);
      else this.#change(run, RecordState.ARCHIVED);
    }
  }

  // Acknowledgements and locks.

  /**
   * Applies all of the acknowledgements or none. Offsets below the start offset are ignored.
   * @param renewed the lock for renewed records, which also identifies the member
   * @returns the id of the write that makes them durable, or 0 if none is needed
   */
  acknowledge(
    acknowledgements: readonly Acknowledgement[],
    renewed: Lock,
    limits: DeliveryLimits,
  ): number | AcknowledgeError {
    const error = this.#validate(acknowledgements, renewed.memberId, limits);
    if (error !== null) return error;
    let writeId = 0;
    for (const { first, end, type } of acknowledgements) {
      for (const run of this.#records.isolate(first, end)) {
        if (type === AcknowledgeType.RENEW) run.lock = renewed;
        else if (type === AcknowledgeType.ACCEPT) this.#change(run, RecordState.ACKNOWLEDGED);
        else if (type === AcknowledgeType.RELEASE) this.#release(run, limits);
        else if (type === AcknowledgeType.REJECT) this.#discard(run, true, limits);
        else this.#giveUp(run, RecordState.ARCHIVED);
        writeId = Math.max(writeId, run.writeId);
      }
    }
    this.#records.normalize();
    return writeId;
  }

  #validate(
    acknowledgements: readonly Acknowledgement[],
    memberId: string,
    limits: DeliveryLimits,
  ): AcknowledgeError | null {
    const { runs, startOffset, endOffset } = this.#records;
    const invalidState = (errorMessage: string): AcknowledgeError => ({
      errorCode: ErrorCode.INVALID_RECORD_STATE,
      errorMessage,
    });
    let previousEnd = startOffset;
    for (const { first, end, type } of acknowledgements) {
      if (end <= startOffset) continue;
      if (runs.length === 0) return invalidState('No records are acquired.');
      if (end > endOffset)
        return {
          errorCode: ErrorCode.INVALID_REQUEST,
          errorMessage: `Offset ${end - 1} is past the acquired records.`,
        };
      if (Math.max(first, startOffset) < previousEnd)
        return invalidState(`Offset ${first} is acknowledged twice.`);
      const foreign = this.#records.overlapping(first, end).find(({ lock }) => lock?.memberId !== memberId);
      if (foreign !== undefined)
        return invalidState(`Offset ${Math.max(first, foreign.first)} is not acquired by this member.`);
      if (type === AcknowledgeType.RENEW && !limits.isRenewEnabled)
        return invalidState('Lock renewal is disabled for this group.');
      previousEnd = end;
    }
    return null;
  }

  /** Releases the records whose lock matches, and returns their number. */
  releaseLocks(matches: (lock: Lock) => boolean, limits: DeliveryLimits): number {
    let count = 0;
    for (const run of this.#records.runs) {
      if (run.lock === null || !matches(run.lock)) continue;
      count += run.end - run.first;
      this.#release(run, limits);
    }
    this.#records.normalize();
    return count;
  }

  /** The time at which the first lock expires, or infinity. */
  nextDeadlineMs(): number {
    return this.#records.runs.reduce(
      (earliest, { lock }) => Math.min(earliest, lock?.deadlineMs ?? Infinity),
      Infinity,
    );
  }

  #release(run: Run, limits: DeliveryLimits): void {
    if (run.deliveryCount >= limits.maxDeliveryCount) this.#discard(run, false, limits);
    else this.#change(run, RecordState.AVAILABLE);
  }

  #discard(run: Run, isRejected: boolean, { hasDeadLetterTopic }: DeliveryLimits): void {
    this.#giveUp(run, hasDeadLetterTopic ? RecordState.ARCHIVING : RecordState.ARCHIVED);
    run.isRejected = isRejected && hasDeadLetterTopic;
  }

  #giveUp(run: Run, state: RecordState): void {
    this.#change(run, state);
    this.#unverified.push({ first: run.first, end: run.end });
  }

  #change(run: Run, state: RecordState): void {
    run.state = state;
    run.lock = null;
    run.writeId = this.requestWrite();
    if (state !== RecordState.AVAILABLE) run.cohort = null;
  }

  // Dead letters.

  /** Returns the records that are due for the dead-letter topic, until they are passed to `archive`. */
  deadLetters(): DeadLetters[] {
    return this.#records.runs
      .filter(({ state, writeId }) => state === RecordState.ARCHIVING && writeId === 0)
      .map((run) => ({ ...run }));
  }

  archive(first: number, end: number): void {
    for (const run of this.#records.isolate(first, end)) {
      assert(run.state === RecordState.ARCHIVING && run.writeId === 0, 'only dead letters may be archived');
      this.#change(run, RecordState.ARCHIVED);
      run.isRejected = false;
    }
    this.#records.normalize();
  }

  // Writes.

  /** Ensures that another write is made, even if nothing has changed, and returns its id. */
  requestWrite(): number {
    this.#needsWrite = true;
    return this.#nextWriteId;
  }

  /** Starts the next write. Returns null if none is needed or one is in flight. */
  takeWrite(): DeliveryState | null {
    if (!this.#needsWrite || this.#writtenId < this.#nextWriteId - 1) return null;
    this.#needsWrite = false;
    this.#nextWriteId++;
    return this.#currentWrite();
  }

  /**
   * Returns the offsets that the write just taken gives up on. The cause may be a corrupt batch, so the host
   * verifies them before it sends the write.
   */
  takeUnverified(): OffsetRange[] {
    const unverified = this.#unverified;
    this.#unverified = [];
    return unverified;
  }

  /**
   * Removes corrupt records from the unsent write, and returns the rest of it. Their last delivery does not
   * count, and they are delivered again when `lock` expires.
   */
  holdBack(corrupt: readonly OffsetRange[], lock: Lock): DeliveryState {
    for (const { first, end } of corrupt) {
      for (const run of this.#records.isolate(first, end)) {
        assert(run.writeId === this.#nextWriteId - 1, 'only records of the current write may be held back');
        run.state = RecordState.ACQUIRED;
        run.lock = lock;
        run.writeId = 0;
        run.isRejected = false;
        run.deliveryCount = Math.max(run.deliveryCount - 1, 0);
      }
    }
    this.#records.normalize();
    return this.#currentWrite();
  }

  #currentWrite(): DeliveryState {
    let { startOffset } = this.#records;
    let finishedCount = 0;
    const stateBatches: StateBatch[] = [];
    for (const { first, end, state, deliveryCount, writeId } of this.#records.runs) {
      if (writeId === this.#nextWriteId) continue;
      if (isTerminal(state) && first === startOffset) {
        startOffset = end;
        continue;
      }
      if (isTerminal(state)) finishedCount += end - first;
      if (writeId !== 0)
        stateBatches.push({ firstOffset: first, lastOffset: end - 1, deliveryState: state, deliveryCount });
    }
    return { startOffset, deliveryCompleteCount: Math.min(finishedCount, MAX_COMPLETE_COUNT), stateBatches };
  }

  /** Completes the write in flight and returns its id. */
  onWritten(): number {
    const writtenId = ++this.#writtenId;
    assert(writtenId === this.#nextWriteId - 1, 'a write must be in flight');
    for (const run of this.#records.runs) if (run.writeId === writtenId) run.writeId = 0;
    this.#records.normalize();
    return writtenId;
  }

  checkInvariants(): void {
    this.#records.checkInvariants();
    for (const { writeId } of this.#records.runs) {
      assert(writeId === 0 || writeId > this.#writtenId, 'a completed write must release its runs');
      assert(writeId < this.#nextWriteId || this.#needsWrite, 'a changed run must be written');
    }
  }
}
