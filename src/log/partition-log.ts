import { assert } from '../base/assert.ts';
import { type Uuid, ZERO_UUID } from '../base/uuid.ts';
import { type ColdRead, type DiskCallback, DiskError, type FileRange } from '../io/disk.ts';
import { findAborted } from './aborted-transactions.ts';
import { AppendLane } from './append-lane.ts';
import type { AppendCallback, AppendRequest } from './append-request.ts';
import { checkedRead } from './checked-read.ts';
import { CleaningPass, type CleaningTools } from './cleaner/cleaning-pass.ts';
import { type CleaningRange, cleaningRange } from './cleaner/cleaning-range.ts';
import type { LogConfig } from './log-config.ts';
import { LogCore, type LogParts } from './log-core.ts';
import type { LogDirectory } from './log-directory.ts';
import { LogFlushing } from './log-flushing.ts';
import type { LogOffsets } from './log-offsets.ts';
import type { EpochEnd, LogRead, ReadOptions } from './log-read.ts';
import type { LogResources } from './log-resources.ts';
import { LogStartDeletion } from './log-start-deletion.ts';
import { LogTruncation } from './log-truncation.ts';
import { LogWriter } from './log-writer.ts';
import { produceRules } from './produce-rules.ts';
import { LogDamage } from './repair/log-damage.ts';
import { checkDeletable, countDeletableOf } from './retention.ts';
import type { ProducerEntry } from './producer-entry.ts';
import { BatchView } from '../records/batch.ts';
import type { Segment } from './segment.ts';
import { SegmentDeleter } from './segment-deleter.ts';
import { isShortage } from './shortage.ts';
import type { AbortedTransaction } from './transaction-index.ts';
import type { Steps } from '../base/steps.ts';
import { type LookupCallback, lookUpMaxTimestamp, lookUpTimestamp } from './timestamp-lookup.ts';

/**
 * The log of one partition. All of it belongs to the one thread; between two calls it is always consistent.
 * Records become visible to readers when they are published, which is after they are in the file.
 */
export class PartitionLog {
  readonly #core: LogCore;
  readonly #flushing: LogFlushing;
  readonly #writer: LogWriter;
  readonly #lane: AppendLane;
  readonly #deleter: SegmentDeleter;
  readonly #deletion: LogStartDeletion;
  readonly #leaveDirectory: () => void;
  /**
   * The directory does not name the topic yet: the first append has that done, so that ten thousand new
   * partitions do not mean as many flushes.
   */
  #isUnnamed: boolean;
  /** Checkpoints may say more of it than is true. */
  #unsettled = false;
  /** Null if the log was never cut. */
  #truncation: LogTruncation | null = null;
  /**
   * Brings the checkpoints of the directory down to what is true of the log; `done` once they are, or could
   * not be. Like the next one it is set by the manager.
   */
  settleCheckpoints: (log: PartitionLog, done: DiskCallback) => void = (_log, done) => done(null);
  /** Has the checkpoint of log starts written; `done` once it is durable, or could not be made so. */
  saveLogStart: (log: PartitionLog, done: DiskCallback) => void = (_log, done) => done(null);

  /** Made by the loader and the manager only. */
  constructor(resources: LogResources, parts: LogParts) {
    const core = new LogCore(resources, parts);
    this.#core = core;
    this.#flushing = new LogFlushing(core, {
      epochs: parts.epochsDirty,
      aborted: parts.abortedDirty,
      metadata: parts.writeMetadata,
    });
    this.#writer = new LogWriter(core, this.#flushing, (cause) => this.takeOffline(cause));
    this.#lane = new AppendLane(this.#writer, resources.validation, core.producers, resources.gate);
    this.#deleter = new SegmentDeleter(resources.environment, () => core.config.fileDeleteDelayMs);
    this.#deletion = new LogStartDeletion(core, this.#deleter, (done) => this.saveLogStart(this, done));
    this.#isUnnamed = parts.writeMetadata;
    this.#writer.setRollJitter(core.segments.active);
    this.#leaveDirectory = core.directory.onOffline(() => this.#shut());
  }

  get topic(): string {
    return this.#core.topic;
  }

  get partition(): number {
    return this.#core.partition;
  }

  /** `ZERO_UUID` when the directory names none (an old log). */
  get topicId(): Uuid {
    return this.#core.topicId;
  }

  /**
   * Gives an identity to a log whose directory names none: the process ended before `partition.metadata` was
   * written, which no flush outruns, or an old version made it.
   */
  adoptTopicId(topicId: Uuid): void {
    assert(this.#core.topicId === ZERO_UUID, 'a log changes its topic never');
    this.#core.topicId = topicId;
    this.#flushing.metadataChanged();
    this.#isUnnamed = true;
  }

  /**
   * Whoever made the log takes it up, at most once and before any append. Its identity and its records come
   * after `settle`: what the checkpoints say of a deleted log must not be said of a new one of its name.
   * `settle` tries until it works, or the log is offline; who waits meanwhile hears of each attempt that
   * failed.
   */
  activate(settle: (done: () => void, failed: (error: DiskError) => void) => void): void {
    this.#unsettled = true;
    this.#flushing.holdName();
    this.#lane.hold();
    const settled = (): void => {
      this.#unsettled = false;
      this.#flushing.letNameGo();
      if (this.#isUnnamed) this.#holdUntilNamed();
      this.#lane.letGo();
    };
    settle(settled, (error) => {
      if (!this.#lane.isIdle) this.#core.reportFailure(error);
      this.#lane.refuseHeld('The checkpoints of the log directory cannot be written');
    });
  }

  /**
   * Records come after the identity: a log without one is empty or made by an old version, so that a new
   * topic never inherits what a deleted one left.
   */
  #holdUntilNamed(): void {
    this.#isUnnamed = false;
    this.#lane.hold();
    this.#flushing.whenMetadataSaved((error) => {
      if (error !== null) this.#namingFailed(error);
      this.#lane.letGo();
    });
  }

  /**
   * Without room nothing is lost: who waits is refused, and the next append tries again. Any other failure
   * says of the directory what a failed flush does.
   */
  #namingFailed(error: DiskError): void {
    this.#core.logger.warn('partition.metadata could not be written', { error });
    if (this.#core.offline) return;
    this.#isUnnamed = true;
    this.#lane.refuseHeld('The identity of the log cannot be written');
    if (isShortage(error)) this.#core.reportFailure(error);
    else this.#core.directory.fail(error);
  }

  /** The log directory it lies in. */
  get directory(): LogDirectory {
    return this.#core.directory;
  }

  get directoryId(): Uuid {
    return this.#core.directory.directoryId;
  }

  /** Absolute path of the partition's directory; follows a rename. */
  get path(): string {
    return this.#core.place.path;
  }

  get config(): LogConfig {
    return this.#core.config;
  }

  /** First offset that may be read. */
  get logStartOffset(): number {
    return this.#core.offsets.start;
  }

  /** Offset after the last published record (exclusive). */
  get logEndOffset(): number {
    return this.#core.offsets.end;
  }

  /** Everything below is on the device. */
  get flushedEndOffset(): number {
    return this.#core.offsets.flushedEnd;
  }

  /**
   * The end that counts for the high watermark: the flushed one where `flush.messages` is 1, else
   * `logEndOffset`.
   */
  get acknowledgedEndOffset(): number {
    return this.config.flushMessages <= 1 ? this.flushedEndOffset : this.logEndOffset;
  }

  /** Epoch of the last entry of the leader epoch checkpoint, -1 when empty. */
  get latestEpoch(): number {
    return this.#core.epochs.latestEpoch;
  }

  /**
   * High watermark of the last checkpoint before the start; later what the owner sets. Kept here so that the
   * manager can checkpoint it.
   */
  get highWatermark(): number {
    return this.#core.offsets.highWatermark;
  }

  set highWatermark(offset: number) {
    assert(offset >= 0 && offset <= this.logEndOffset, 'the high watermark is not above the log end');
    this.#core.offsets.highWatermark = offset;
    this.#core.producers.transactions.setHighWatermark(offset);
  }

  /**
   * Where READ_COMMITTED readers stop: the high watermark, or the first offset of a transaction that is open
   * or whose marker lies above it.
   */
  get lastStableOffset(): number {
    return this.#core.lastStableOffset;
  }

  /**
   * True after a disk error that cannot be survived, or once the log was deleted or closed: appends and reads
   * answer KAFKA_STORAGE_ERROR.
   */
  get offline(): boolean {
    return this.#core.offline;
  }

  /** Bytes of all segments. */
  get sizeBytes(): number {
    return this.#core.segments.sizeBytes;
  }

  /** How many segments there are. */
  get segmentCount(): number {
    return this.#core.segments.count;
  }

  /** The segments, the active one last; for this room and its tests. */
  get segments(): readonly Segment[] {
    return this.#core.segments.all();
  }

  /** Producers the log remembers. */
  get producerCount(): number {
    return this.#core.producers.size;
  }

  /** Those producers; only to be looked at. */
  producers(): IterableIterator<ProducerEntry> {
    return this.#core.producers.entries();
  }

  /** The state of a producer as of the published batches, read-only; null for an unknown one. */
  producer(producerId: number): ProducerEntry | null {
    return this.#core.producers.get(producerId);
  }

  /** When the producer of the earliest open transaction last wrote here, ms; -1 when none is open. */
  get earliestTransactionMs(): number {
    const { producers } = this.#core;
    return producers.get(producers.transactions.earliestProducerId)?.lastTimestampMs ?? -1;
  }

  /**
   * A batch was refused before it came here: what its producer has sent behind it must not come before it.
   */
  turnedAway(records: Buffer): void {
    this.#core.producers.appendRefused(new BatchView().at(records, 0));
  }

  /** The bounds, for the checkpoints. */
  get offsets(): LogOffsets {
    return this.#core.offsets;
  }

  /**
   * Appends batches through the lane: admit, write, publish. Outcomes of one log come in the order of the
   * appends, except that a refused one may come early.
   */
  append(request: AppendRequest, done: AppendCallback): void {
    if (this.#isUnnamed && !this.#unsettled) this.#holdUntilNamed();
    this.#lane.append(request, done);
  }

  /** One range of bytes at `fetchOffset`; see `LogRead`. Leases are the caller's to release. */
  read(fetchOffset: number, options: ReadOptions): LogRead {
    return checkedRead(this.#core, fetchOffset, options);
  }

  /**
   * The aborted transactions that reach into what `read` gave at `fetchOffset`, for a reader that stops at
   * `upperBoundOffset`; null if the disk fails, `ColdRead` where it would have to be waited for and may not.
   * The log must not have changed since.
   */
  abortedTransactions(
    fetchOffset: number,
    range: FileRange,
    upperBoundOffset: number,
    withoutWaiting = false,
  ): AbortedTransaction[] | ColdRead | null {
    return findAborted(this.#core, { fetchOffset, range, upperBoundOffset, withoutWaiting });
  }

  /**
   * The first record with a timestamp >= `timestampMs`, null when there is none. May finish later if a large
   * compressed batch must be opened.
   */
  offsetForTimestamp(timestampMs: number, done: LookupCallback): void {
    lookUpTimestamp(this.#readable, this.#core.resources.environment, timestampMs, done);
  }

  /**
   * The first record that has the largest timestamp of the log (ListOffsets -3), null when no record has one.
   */
  offsetForMaxTimestamp(done: LookupCallback): void {
    lookUpMaxTimestamp(this.#readable, this.#core.resources.environment, done);
  }

  readonly #readable = (): LogCore | null => (this.#core.offline ? null : this.#core);

  /**
   * Largest known epoch <= `epoch` with its end; null when undefined (no epochs, or `epoch` above all known).
   * formats §25.
   */
  endOffsetForEpoch(epoch: number): EpochEnd | null {
    return this.#core.epochs.endOffsetFor(epoch, this.logEndOffset);
  }

  /**
   * Notes that `epoch` begins at `startOffset` (usually the log end, when leadership begins); durable before
   * the next flush is done.
   */
  assignEpoch(epoch: number, startOffset: number): void {
    this.#core.epochs.assign(epoch, startOffset);
  }

  /** Epoch of the record at `offset`, -1 when unknown. */
  epochOfOffset(offset: number): number {
    return this.#core.epochs.epochOf(offset);
  }

  /** Makes everything published before the call durable. Calls made while a flush runs share the next one. */
  flush(done: DiskCallback): void {
    this.#flushing.flush(done);
  }

  /**
   * `listener` is called after each publish (once per group of appends), before the outcomes are told. One
   * listener; null removes it.
   */
  onAppended(listener: (() => void) | null): void {
    this.#writer.onAppended = listener;
  }

  /** `listener` is called when `flushedEndOffset` has grown. One listener; null removes it. */
  onFlushed(listener: (() => void) | null): void {
    this.#flushing.onFlushed = listener;
  }

  /**
   * Calls `done` once no append is queued or in flight and no file of the log is being written: at once, or
   * later.
   */
  whenIdle(done: () => void): void {
    this.#lane.whenIdle(() => {
      if (this.#core.background.isQuiet) return done();
      return this.#core.background.whenQuiet(() => this.whenIdle(done));
    });
  }

  /** Calls `done` once no append is queued or in flight: at once, or later. */
  whenAppended(done: () => void): void {
    this.#lane.whenIdle(done);
  }

  /** Takes a new configuration; it counts from the next append. */
  updateConfig(config: LogConfig): void {
    this.#core.config = config;
    this.#core.rules = produceRules(this.topic, this.partition, config);
    this.#flushing.configChanged();
  }

  /**
   * Cuts everything at and above `offset`, revoking leases that reach past it. Waits until the log is idle
   * (see `whenIdle`; the owner makes no more appends), and until the checkpoints are taken back to `offset`
   * if they say more; appends made meanwhile come after the cut. On failure before the cut nothing has
   * changed; a cut that fails half way takes the log offline.
   */
  truncateTo(offset: number, done: DiskCallback): void {
    assert(offset >= 0, 'a log is cut at an offset');
    this.#cutter().truncateTo(offset, done);
  }

  /**
   * Drops all records; the log is empty and starts at `offset` (follower far behind, or a snapshot was
   * loaded). Otherwise like `truncateTo`.
   */
  truncateFullyAndStartAt(offset: number, done: DiskCallback): void {
    this.#cutter().truncateFullyAndStartAt(offset, done);
  }

  /** For whoever copies the log: only records below this are what they were at the last call. */
  takeCut(): number {
    const { cutFrom } = this.#core;
    this.#core.cutFrom = Number.POSITIVE_INFINITY;
    return cutFrom;
  }

  /** Made for the first cut. */
  #cutter(): LogTruncation {
    this.#truncation ??= new LogTruncation(this.#core, {
      lane: this.#lane,
      deleter: this.#deleter,
      whenIdle: (done) => this.whenIdle(done),
      settleCheckpoints: (done) => this.settleCheckpoints(this, done),
      breakDown: (cause) => this.takeOffline(cause),
    });
    return this.#truncation;
  }

  /** Reserves room for the active segment, which is empty, if the topic wants that (`preallocate`). */
  preallocate(): void {
    this.#writer.preallocate(this.#core.segments.active);
  }

  /**
   * Raises the log start; segments wholly below it are deleted, once the checkpoint of log starts says so.
   * Never above the log end.
   */
  advanceLogStart(offset: number): void {
    const { offsets, epochs, segments } = this.#core;
    assert(offset <= offsets.end, 'the log start is not above the log end');
    if (offset <= offsets.start || this.offline) return;
    offsets.start = offset;
    epochs.truncateFromStart(offset);
    this.#deletion.add(segments.removeFirst(Math.max(segments.floor(offset), 0)));
  }

  /** True while files of segments below the log start may be found where they stood. */
  get isBurying(): boolean {
    return this.#deletion.isUnderWay;
  }

  /**
   * Deletes what retention no longer keeps (see `countDeletable`); called now and then. If that is
   * everything, the active segment is rolled first, when nothing is in flight: it may have to wait for the
   * next call. @throws DiskError when a new segment cannot be made
   */
  applyRetention(nowMs: number): void {
    if (this.offline || this.#truncation?.isRebuilding === true) return;
    this.#deletion.tryAgain();
    const { segments } = this.#core;
    const count = countDeletableOf(this.#core, nowMs);
    if (count < segments.count) {
      if (count > 0) this.advanceLogStart((segments.at(count) as Segment).baseOffset);
      return;
    }
    // What is in flight goes to the active segment: that one has to wait.
    if (!this.#lane.isIdle) return this.advanceLogStart(segments.active.baseOffset);
    this.#writer.roll(this.logEndOffset, nowMs);
    this.advanceLogStart(this.logEndOffset);
  }

  /**
   * `applyRetention`, once a thread has read what it looks at; not at all if the log is to be cut or closed
   * meanwhile. @throws DiskError
   */
  *retain(nowMs: number): Steps<void> {
    if (yield* checkDeletable(this.#core, nowMs)) this.applyRetention(nowMs);
  }

  /** Forgets producers that wrote nothing for long; called now and then. */
  expireProducers(nowMs: number): Steps<void> {
    return this.#core.producers.expire(nowMs);
  }

  /**
   * Finishes what is under way, makes everything durable and closes the files. `done` gets the first error;
   * the log is closed in any case.
   */
  close(done: DiskCallback): void {
    if (this.offline) return this.#closeFiles(null, done);
    this.#lane.refuseHeld('The log is being closed');
    return this.whenIdle(() => {
      const { segments, snapshots, producers, offsets } = this.#core;
      try {
        segments.active.trim();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        return this.#closeFiles(error, done);
      }
      segments.active.seal();
      this.#flushing.closing();
      const finish = (): void => {
        this.#flushing.flush((error) => {
          if (error !== null) return this.#closeFiles(error, done);
          return segments.active.flush(true, (indexError) => this.#closeFiles(indexError, done));
        });
      };
      if ((snapshots.offsets.at(-1) ?? 0) >= offsets.end) return finish();
      return snapshots.write(offsets.end, producers, this.#core.resources.environment.clock, finish);
    });
  }

  #closeFiles(error: DiskError | null, done: DiskCallback): void {
    this.#core.closed = true;
    this.#leaveDirectory();
    this.#flushing.close();
    this.#lane.shut();
    this.whenIdle(() => {
      for (const segment of this.segments) segment.close();
      this.#deleter.close();
      done(error);
    });
  }

  /** Begins a new segment once nothing is in flight, so that all records can be cleaned. @throws DiskError */
  *sealActive(): Steps<void> {
    yield (resume) => this.#lane.whenIdle(resume);
    const isEmpty = this.#core.segments.active.sizeBytes === 0;
    if (!this.offline && !isEmpty)
      this.#writer.roll(this.logEndOffset, this.#core.resources.environment.clock.wallMs());
  }

  /** What a cleaner could do. @throws DiskError */
  cleaningRange(nowMs: number): CleaningRange {
    return cleaningRange(this.#core, nowMs);
  }

  /** Cleans a part of the log; reads and appends go on. See `CleaningPass`. */
  *clean(range: CleaningRange, tools: CleaningTools): Steps<number> {
    const endOffset = yield* new CleaningPass(this.#core, this.#deleter, range, tools).run();
    this.#flushing.saveAborted();
    return endOffset;
  }

  /** What can be done about damaged batches. */
  get damage(): LogDamage {
    return new LogDamage(this.#core, { deleter: this.#deleter, seal: () => this.sealActive() });
  }

  /** The directory has been renamed. */
  moved(path: string): void {
    this.#core.place.path = path;
    for (const segment of this.segments) segment.moved(path);
    this.#deleter.moved(path);
  }

  /**
   * The log is being deleted: nothing is written any more, its files are closed once nothing is in flight.
   */
  abandon(done: () => void): void {
    this.#closeFiles(null, done);
  }

  /** Takes the log offline if its directory is gone: what is written to unlinked files is lost. */
  lookAfter(): void {
    if (this.#core.hasLostDirectory()) this.takeOffline(new DiskError('ENOENT', this.path, 'look for'));
  }

  #shut(): void {
    this.#flushing.cancelTimer();
    this.#lane.shut();
  }

  /** The log alone goes offline; the rest of its directory may be well. */
  takeOffline(cause: Error): void {
    if (this.#core.broken) return;
    this.#core.markBroken(cause);
    this.#shut();
  }

  /** Asserts everything that must hold between two events. */
  checkInvariants(): void {
    const { segments, epochs, producers, offsets } = this.#core;
    segments.checkInvariants();
    epochs.checkInvariants();
    offsets.checkInvariants();
    this.#lane.checkInvariants();
    if (this.#truncation?.isRebuilding !== true) producers.checkInvariants(offsets.end);
    assert(segments.active.baseOffset <= offsets.end, 'the active segment holds the log end');
    if (!this.offline) segments.checkFiles();
  }
}
