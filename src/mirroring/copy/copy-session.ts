import type { Steps } from '../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { MirrorStop, SourceEpoch, StopCause } from '../../protocol/mirrors/mirror-state.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, HEADER_BYTES_TO_MAGIC } from '../../records/batch.ts';
import { buildEmptyBatch } from '../../records/builder.ts';
import type { RecordSink, RecordSource, SourceOffsets } from '../record-source.ts';
import { matchesLastBatch, readLastBatch } from './last-batch.ts';
import type { MirrorReplica } from './mirror-replica.ts';
import { convertBatches, intactPrefix, MAX_APPEND_OFFSETS } from './source-batches.ts';
import { sourceEpochOf, UNKNOWN_EPOCH, withEpoch } from './source-epochs.ts';
import { newStop, nextSourceOffset } from './stops.ts';
import type { SyncTracker } from './sync-tracker.ts';
import {
  checkTombstones,
  type InitialLeader,
  initialLeader,
  isInitialCopy,
  isSameLeader,
} from './tombstone-check.ts';

/** Other partitions share the fetched buffer, so it is dropped if the controller takes longer. */
const MAX_PROPOSAL_WAIT_MS = 250;

export interface SessionOwner {
  readonly replica: MirrorReplica;
  readonly tracker: SyncTracker;
  /** Runs the partition's only task, and abandons it once `isWanted` is false. Always calls `done`. */
  run(steps: Steps<void>, isWanted: () => boolean, done: () => void): void;
  onProgress(): void;
  onReplicated(): void;
  /** @param outcome a stop, or the reason for a retry */
  onSessionEnded(outcome: MirrorStop | string): void;
}

/**
 * Copies one partition until anything interrupts it. The next session validates the position again. Only one
 * append is unreplicated at a time, so that a fast source cannot push followers out of the ISR.
 */
export class CopySession implements RecordSink {
  readonly topic: string;
  readonly partition: number;
  readonly sourceTopicId: Uuid;
  readonly lastCopied: RecordSink['lastCopied'];
  fetchOffset = 0;
  /** The size of the last records, unless they have been appended. */
  unappendedBytes = 0;
  readonly #owner: SessionOwner;
  readonly #replica: MirrorReplica;
  readonly #source: RecordSource;
  /** The local batch that the source has yet to confirm. */
  #unconfirmed: BatchView | null = null;
  #isRecording = false;
  #hasBegun = false;
  #isClosed = false;

  constructor(owner: SessionOwner, source: RecordSource) {
    const { replica } = owner;
    this.#owner = owner;
    this.#replica = replica;
    this.#source = source;
    this.topic = replica.partition.topic;
    this.partition = replica.partition.partition;
    this.sourceTopicId = replica.topic.sourceTopicId;
    const endOffset = replica.log.logEndOffset;
    const localEpoch = replica.log.epochOfOffset(endOffset - 1);
    const sourceEpoch = sourceEpochOf(
      replica.state.epochs,
      localEpoch < 0 ? Infinity : localEpoch,
      endOffset - 1,
    );
    this.lastCopied = sourceEpoch < 0 ? null : { endOffset, sourceEpoch };
  }

  get isEnded(): boolean {
    return this.#isClosed || !this.#replica.isCurrent || this.#replica.topic.phase !== 'mirroring';
  }

  readonly #isOpen = (): boolean => !this.isEnded;

  /** Whether the source's log is known to continue this one. */
  get isValidated(): boolean {
    return this.#hasBegun && this.#unconfirmed === null;
  }

  start(): void {
    this.#source.add(this);
  }

  close(): void {
    this.updateTracker();
    this.#isClosed = true;
    this.#source.remove(this);
  }

  updateTracker(): void {
    this.#owner.tracker.update(
      this.isValidated ? this.#source.confirmedMs(this) : 0,
      this.#replica.partition.highWatermark,
    );
  }

  begin(offsets: SourceOffsets, done: () => void): void {
    this.#owner.run(this.#begin(offsets), this.#isOpen, done);
  }

  write(records: Buffer, offsets: SourceOffsets, done: () => void, onReleased?: () => void): void {
    // Two tasks, so that the buffer is not referenced while the followers catch up.
    this.#owner.run(this.#write(records, offsets), this.#isOpen, () => {
      this.#owner.run(this.#commit(offsets), this.#isOpen, done);
      onReleased?.();
    });
  }

  reportMissing(endOffset: number, why = ''): void {
    if (this.isEnded) return;
    const startOffset = this.#nextOffset;
    if (endOffset <= startOffset) return this.interrupt('The source has just deleted the last copied batch');
    const reason = `The source no longer has offsets ${startOffset} to ${endOffset - 1}, which were not copied.`;
    this.#end(newStop('records-expired', `${why} ${reason}`.trim(), { startOffset, endOffset }));
  }

  interrupt(reason: string): void {
    this.#end(reason);
  }

  stop(cause: StopCause, reason: string): void {
    this.#end(newStop(cause, reason));
  }

  #end(outcome: MirrorStop | string): void {
    if (!this.isEnded) this.#owner.onSessionEnded(outcome);
  }

  get #nextOffset(): number {
    return nextSourceOffset(this.#replica.state, this.#replica.log.logEndOffset);
  }

  *#begin(offsets: SourceOffsets): Steps<void> {
    const replica = this.#replica;
    const { logEndOffset, localStartOffset } = replica.log;
    const isProven = this.lastCopied !== null && this.sourceTopicId !== ZERO_UUID;
    const sharedOffset = Math.max(
      localStartOffset,
      offsets.logStartOffset,
      replica.state.skipped?.endOffset ?? 0,
    );
    if (!isProven && logEndOffset > sharedOffset) {
      const last = yield* readLastBatch(replica);
      if (last === 'unreadable') return this.interrupt('Cannot read the last batch of the local log');
      if (last?.magic === CURRENT_MAGIC && last.recordCount > 0) this.#unconfirmed = last;
    }
    while (replica.state.startOffset === null) {
      const nowMs = replica.host.clock.wallMs();
      const adopted = { startOffset: 0, startedMs: Math.min(nowMs, replica.state.startedMs ?? 0) };
      yield* replica.record(
        logEndOffset > 0 ? adopted : { startOffset: offsets.logStartOffset, startedMs: nowMs },
      );
    }
    const nextOffset = this.#nextOffset;
    if (this.lastCopied === null && offsets.highWatermark < nextOffset)
      return this.stop(
        'source-truncated',
        `The source ends at offset ${offsets.highWatermark}, but this copy continues at ${nextOffset}.`,
      );
    this.#owner.tracker.source = offsets;
    if (offsets.logStartOffset > nextOffset) return this.reportMissing(offsets.logStartOffset);
    // Every retry would download records only to discard them.
    if (offsets.highWatermark > nextOffset && !replica.partition.hasMinIsr)
      return this.interrupt('The partition has fewer in-sync replicas here than min.insync.replicas');
    this.#hasBegun = true;
    if (offsets.highWatermark === nextOffset) yield* this.#pad(nextOffset);
    if (!this.isEnded) yield* this.#commit(offsets);
  }

  *#write(fetched: Buffer, offsets: SourceOffsets): Steps<void> {
    this.updateTracker();
    this.#owner.tracker.source = offsets;
    this.unappendedBytes = fetched.length;
    const records = this.#unconfirmed === null ? fetched : this.#confirm(this.#unconfirmed, fetched);
    if (this.isEnded || this.#unconfirmed !== null) return;
    const nextOffset = this.#nextOffset;
    const first = new BatchView().moveTo(records, 0);
    if (records.length >= HEADER_BYTES_TO_MAGIC && (first.magic === 0 || first.magic === 1))
      return this.stop(
        'old-message-format',
        `The source stores offset ${nextOffset} in message format ${first.magic}, which predates Kafka 0.11.`,
      );
    // The response may have had no room for the batch.
    if (records.length < BATCH_HEADER_BYTES || first.sizeBytes > records.length) {
      if (offsets.highWatermark === nextOffset && (yield* this.#pad(nextOffset))) this.#owner.onProgress();
      return;
    }
    const { baseOffset, endOffset } = first;
    const followsGap = baseOffset > nextOffset;
    if (
      first.magic !== CURRENT_MAGIC ||
      endOffset <= nextOffset ||
      (followsGap && endOffset > offsets.highWatermark)
    )
      return this.#onCorruptHeader();
    if (baseOffset < this.#replica.log.logEndOffset)
      return this.stop(
        'source-truncated',
        `The source's batch at offset ${baseOffset} overlaps the end of this copy.`,
      );
    if (followsGap && offsets.logStartOffset > nextOffset) return this.reportMissing(offsets.logStartOffset);
    if (yield* this.#pad(Math.min(baseOffset, nextOffset))) yield* this.#copy(records, offsets);
  }

  /** Returns the records that follow the local batch. */
  #confirm(local: BatchView, fetched: Buffer): Buffer {
    if (fetched.length < BATCH_HEADER_BYTES) return fetched;
    const first = new BatchView().moveTo(fetched, 0);
    if (matchesLastBatch(local, first, this.#replica.topic.sourceDeleteRetentionMs !== null))
      this.#unconfirmed = null;
    else
      this.stop(
        this.sourceTopicId === ZERO_UUID ? 'source-recreated' : 'source-truncated',
        `The source has another record at offset ${local.lastOffset}, so its topic was recreated or truncated.`,
      );
    return first.baseOffset < local.endOffset ? fetched.subarray(first.sizeBytes) : fetched;
  }

  *#copy(records: Buffer, offsets: SourceOffsets): Steps<void> {
    const { host, log, state, leaderEpoch } = this.#replica;
    const copied = convertBatches(records, offsets.highWatermark, {
      endOffset: log.logEndOffset,
      leaderEpoch,
      epochs: state.epochs,
      salt: host.definition.salt,
    });
    if (copied === null || copied.bytes.length === 0) return this.#onCorruptHeader();
    const { synced } = this.#owner.tracker;
    const stop = checkTombstones(this.#replica, synced, offsets, copied.sparseEndOffset);
    if (stop !== null) return this.#end(stop);
    if (!this.#replica.admitsProducers(copied.bytes))
      return this.interrupt("The broker's memory for producer state is full until some producers expire");
    if (copied.sparseEndOffset >= 0 && !this.#replica.isEmpty && !(yield* this.#recordGap())) return;
    const isInitial = this.#replica.isEmpty || isInitialCopy(state, synced);
    const leader = isInitial ? initialLeader(this.#replica, offsets) : state;
    const isRecorded = copied.epochs === state.epochs && isSameLeader(leader, state);
    if (!isRecorded && !(yield* this.#recordEpochs(copied.epochs, leader))) return;
    let { bytes } = copied;
    let failure = yield* this.#replica.append(bytes);
    if (failure !== null) bytes = intactPrefix(bytes, host.compute);
    if (bytes.length > 0 && bytes.length < copied.bytes.length) failure = yield* this.#replica.append(bytes);
    if (failure !== null) return this.interrupt(failure);
    this.unappendedBytes = 0;
    host.copiedBytes += bytes.length;
    this.#owner.onProgress();
  }

  #onCorruptHeader(): void {
    this.interrupt(`The source sent a corrupt batch header at or after offset ${this.#nextOffset}`);
  }

  /**
   * Extends the log over skipped offsets with empty batches, which replicate like any others. Returns false
   * if the write cannot continue.
   */
  *#pad(endOffset: number): Steps<boolean> {
    const replica = this.#replica;
    const { state, leaderEpoch } = replica;
    const startOffset = replica.log.logEndOffset;
    if (startOffset >= endOffset) return true;
    const [, lastStart = 0, lastEpoch = UNKNOWN_EPOCH] = state.epochs.at(-1) ?? [];
    const isRecorded = lastEpoch === UNKNOWN_EPOCH && lastStart <= startOffset;
    if (
      !isRecorded &&
      !(yield* this.#recordEpochs(withEpoch(state.epochs, [leaderEpoch, startOffset, UNKNOWN_EPOCH])))
    )
      return false;
    // The skipped offsets may include the markers of the open transactions.
    let failure = yield* replica.abort(replica.openProducers().slice(0, endOffset - startOffset));
    while (failure === null && replica.log.logEndOffset < endOffset) {
      const offset = replica.log.logEndOffset;
      const batchEnd = Math.min(endOffset, offset + MAX_APPEND_OFFSETS);
      failure = yield* replica.append(buildEmptyBatch(offset, batchEnd, leaderEpoch, replica.host.compute));
      yield;
    }
    if (failure !== null) this.interrupt(failure);
    return failure === null;
  }

  /**
   * Any gap may hide a tombstone, because no client can tell for certain when one expires. The retention may
   * have been shorter meanwhile, and Kafka counts it from the start of a cleaner pass or, before 3.1, by
   * segment age. Returns false if the gap has not been recorded in time.
   */
  *#recordGap(): Steps<boolean> {
    const replica = this.#replica;
    const syncedMs = this.#owner.tracker.maxSyncedMs;
    // After a later sync point, a verification may be running that does not cover this gap.
    if (replica.state.unverifiedMs === replica.gapMs && syncedMs < replica.gapMs) return true;
    replica.gapMs = Math.max(replica.host.clock.wallMs(), syncedMs + 1);
    this.#isRecording = true;
    replica.propose({ unverifiedMs: replica.gapMs });
    yield* replica.sleep(MAX_PROPOSAL_WAIT_MS);
    return replica.state.unverifiedMs === replica.gapMs;
  }

  /** Returns false if they have not been recorded in time. */
  *#recordEpochs(
    epochs: readonly SourceEpoch[],
    leader: InitialLeader = this.#replica.state,
  ): Steps<boolean> {
    const { sourceBrokerId, sourceLeaderEpoch } = leader;
    const replica = this.#replica;
    this.#isRecording = true;
    const startedMs = replica.isEmpty ? replica.host.clock.wallMs() : replica.state.startedMs;
    replica.propose({ epochs, sourceBrokerId, sourceLeaderEpoch, startedMs });
    yield* replica.sleep(MAX_PROPOSAL_WAIT_MS);
    const { proposal, state } = replica;
    return proposal === null && state.epochs.join() === epochs.join() && isSameLeader(state, leader);
  }

  *#commit(offsets: SourceOffsets): Steps<void> {
    const replica = this.#replica;
    if (this.#isRecording) yield* replica.awaitProposal();
    this.#isRecording = false;
    if (offsets.highWatermark === this.#nextOffset && replica.log.logEndOffset < this.#nextOffset)
      return this.interrupt('The controller was slow to record the skipped offsets');
    while (this.isValidated && replica.state.stop !== null) yield* replica.record({ stop: null });
    if (this.#unconfirmed === null) replica.sourceStartOffset = offsets.logStartOffset;
    yield* replica.awaitReplication();
    this.#owner.onReplicated();
    replica.trim();
    this.fetchOffset = this.#unconfirmed?.lastOffset ?? this.#nextOffset;
  }
}
