import { assert } from '../base/assert.ts';
import type { Uuid } from '../base/uuid.ts';
import { type DiskCallback, DiskError } from '../io/disk.ts';
import { AppendLane } from './append-lane.ts';
import type { AppendCallback, AppendRequest } from './append-request.ts';
import { CleaningPass, type CleaningTools } from './cleaner/cleaning-pass.ts';
import { type CleaningRange, cleaningRange } from './cleaner/cleaning-range.ts';
import type { LogConfig } from './log-config.ts';
import { LogCore, type LogParts } from './log-core.ts';
import { LogFlushing } from './log-flushing.ts';
import { LogLifecycle } from './log-lifecycle.ts';
import type { LogResources } from './log-resources.ts';
import { LogStartDeletion } from './log-start-deletion.ts';
import { LogTruncation } from './log-truncation.ts';
import { LogWriter } from './log-writer.ts';
import { produceRules } from './produce-rules.ts';
import { ReadableLog } from './readable-log.ts';
import { LogDamage } from './repair/log-damage.ts';
import { checkDeletable, countDeletableOf } from './retention.ts';
import { BatchView } from '../records/batch.ts';
import type { Segment } from './segment.ts';
import { SegmentDeleter } from './segment-deleter.ts';
import { type CheckpointReset, TopicIdBarrier } from './topic-id-barrier.ts';
import type { Steps } from '../base/steps.ts';

/**
 * The log of one partition. All of it belongs to the one thread; between two calls it is always consistent.
 * Records become visible to readers when they are published, which is after they are in the file.
 */
export class PartitionLog extends ReadableLog {
  readonly #core: LogCore;
  readonly #flushing: LogFlushing;
  readonly #writer: LogWriter;
  readonly #lane: AppendLane;
  readonly #deleter: SegmentDeleter;
  readonly #deletion: LogStartDeletion;
  readonly #topicIdBarrier: TopicIdBarrier;
  readonly #lifecycle: LogLifecycle;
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
    super(core);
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
    this.#topicIdBarrier = new TopicIdBarrier(core, this.#flushing, this.#lane, parts.writeMetadata);
    this.#writer.setRollJitter(core.segments.active);
    this.#lifecycle = new LogLifecycle(core, this.#flushing, this.#lane, this.#deleter);
  }

  /**
   * Sets the topic ID of a log without `partition.metadata`. Either an old version created the log, or the
   * process exited before writing the file, which precedes any flush.
   */
  adoptTopicId(topicId: Uuid): void {
    this.#topicIdBarrier.assignTopicId(topicId);
  }

  /** Holds back all writes until stale checkpoint entries are reset. Call at most once, before any append. */
  activate(reset: CheckpointReset): void {
    this.#topicIdBarrier.awaitCheckpointReset(reset);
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
   * A batch was refused before it came here: what its producer has sent behind it must not come before it.
   */
  turnedAway(records: Buffer): void {
    this.#core.producers.appendRefused(new BatchView().at(records, 0));
  }

  /**
   * Appends batches through the lane: admit, write, publish. Outcomes of one log come in the order of the
   * appends, except that a refused one may come early.
   */
  append(request: AppendRequest, done: AppendCallback): void {
    this.#topicIdBarrier.beforeAppend();
    this.#lane.append(request, done);
  }

  /**
   * Notes that `epoch` begins at `startOffset` (usually the log end, when leadership begins); durable before
   * the next flush is done.
   */
  assignEpoch(epoch: number, startOffset: number): void {
    this.#core.epochs.assign(epoch, startOffset);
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
    this.#lifecycle.whenIdle(done);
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
    this.#lifecycle.close(done);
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
    this.#lifecycle.closeFiles(null, done);
  }

  /** Takes the log offline if its directory is gone: what is written to unlinked files is lost. */
  lookAfter(): void {
    if (this.#core.hasLostDirectory()) this.takeOffline(new DiskError('ENOENT', this.path, 'look for'));
  }

  /** The log alone goes offline; the rest of its directory may be well. */
  takeOffline(cause: Error): void {
    this.#lifecycle.takeOffline(cause);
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
