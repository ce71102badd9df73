import type { Compute } from '../io/compute.ts';
import { type DiskCallback, DiskError } from '../io/disk.ts';
import type { Logger } from '../base/logger.ts';
import type { Uuid } from '../base/uuid.ts';
import type { ProduceRules } from '../records/validate.ts';
import { BackgroundWork } from './flush/background-work.ts';
import type { SegmentOwner } from './index/segment-indexes.ts';
import type { GapEvidence } from './segment/gap-evidence.ts';
import type { HeaderEvidence } from './segment/header-evidence.ts';
import { METADATA_TOPIC } from './directory/file-names.ts';
import type { Irregularities } from './segment/irregularities.ts';
import type { PendingAppend } from './append/pending-append.ts';
import type { LeaderEpochCache } from './index/leader-epoch-cache.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './directory/log-directory.ts';
import type { LogOffsets } from './log-offsets.ts';
import type { LogLocation } from './directory/log-location.ts';
import type { LogResources } from './log-resources.ts';
import { LogTasks } from './log-tasks.ts';
import { ProducerStateManager } from './producer/producer-state-manager.ts';
import { produceRules } from './append/produce-rules.ts';
import type { SegmentList } from './segment/segment-list.ts';
import { isOutOfDescriptors, isResourceExhausted } from './disk-errors.ts';
import { SnapshotStore } from './producer/snapshot-store.ts';
import { rebuildIndexes } from './index/index-rebuild.ts';
import type { UnrecoverableRanges } from './repair/corruption-report.ts';
import type { Segment } from './segment/segment.ts';
import { SegmentDeleter } from './segment/segment-deleter.ts';
import { runSteps } from '../base/steps.ts';
import { segmentEndOffset } from './read/checked-lookup.ts';
import { TailPositions } from './read/tail-positions.ts';
import { intern } from '../base/intern.ts';

/** The initial state of a log, built by `loadLog` or `LogFactory`. */
export interface LogParts {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly directory: LogDirectory;
  readonly location: LogLocation;
  readonly config: LogConfig;
  readonly segments: SegmentList;
  readonly epochs: LeaderEpochCache;
  readonly irregularities: Irregularities;
  readonly gaps: GapEvidence;
  readonly headers: HeaderEvidence;
  readonly producers: ProducerStateManager<PendingAppend>;
  readonly snapshots: SnapshotStore;
  readonly offsets: LogOffsets;
  /** Whether the leader epoch checkpoint differs from `epochs`. */
  readonly epochsDirty: boolean;
  /** Whether the checksum file differs from the transaction indexes. */
  readonly txnChecksumsDirty: boolean;
  /** Whether `partition.metadata` still has to be written. */
  readonly needsMetadataWrite: boolean;
  /**
   * Whether the directory entries of the log's files, and of the partition directory, may not be durable yet.
   * Their fsync is deferred until the log has records.
   */
  readonly directoryEntriesDirty: boolean;
  /** The first offset that loading found to be lost or corrupt, or null. */
  readonly missingOffset: number | null;
}

/** The owner of a log, usually its replica. */
export interface LogListener {
  /** Called after each group of appends is published, before their callbacks. */
  onAppended?(): void;
  /** Called when `flushedEndOffset` advances. */
  onFlushed?(): void;
  /**
   * Called when the log start offset advances, the log is truncated, or it is taken offline. Must not modify
   * the log.
   */
  onReadableRangeChanged?(): void;
}

/** The part of `LogLifecycle` that the other components reach through the core. */
interface WriteControl {
  readonly flusher: { saveGaps(done: DiskCallback): void };
  /** Whether appends are paused, as during a truncation, or the log is being closed. */
  readonly isSuspended: boolean;
  onOffline(): void;
}

/**
 * The mutable state of one log. It is owned by `PartitionLog` and shared by the components that implement it.
 */
export class LogCore implements SegmentOwner {
  readonly topic: string;
  readonly partition: number;
  topicId: Uuid;
  readonly directory: LogDirectory;
  readonly location: LogLocation;
  readonly resources: LogResources;
  #deleter: SegmentDeleter | null = null;
  readonly segments: SegmentList;
  #tail: TailPositions | null = null;
  readonly epochs: LeaderEpochCache;
  readonly irregularities: Irregularities;
  readonly gaps: GapEvidence;
  readonly headers: HeaderEvidence;
  /** Null stands for an empty one, which the getter creates. */
  #producers: ProducerStateManager<PendingAppend> | null = null;
  #snapshots: SnapshotStore | null = null;
  readonly offsets: LogOffsets;
  readonly background = new BackgroundWork();
  /** Segments whose indexes are being rebuilt, or whose rebuild failed. */
  #rebuilding: WeakSet<Segment> | null = null;
  /** Segments for which missing records have already been logged. */
  #reportedMissing: WeakSet<Segment> | null = null;
  #config: LogConfig;
  #rules: ProduceRules | null = null;
  /** Whether the partition directory and its parent need an fsync. */
  directoryDirty = false;
  parentDirty = false;
  #isDirectorySyncDeferred: boolean;
  /** The log end offset at the last check that the partition directory exists. -1 forces the next check. */
  #checkedEndOffset = 0;
  /** Lets work that spans event loop iterations detect that the log was truncated. */
  truncationCount = 0;
  /** The lowest truncation offset since the last call to `PartitionLog.takeTruncationOffset`. */
  minTruncationOffset: number | null = null;
  /** What repairs have left in place. A truncation updates it, since its offsets will be written again. */
  unrecoverableRanges: UnrecoverableRanges | null = null;
  /** Whether the log was taken offline because its files may be inconsistent. */
  broken = false;
  closed = false;
  /** The cleaner and a repair both rewrite segments, and must never do so at the same time. */
  isBeingCleaned = false;
  isRepairing = false;
  isSwappingSegments = false;
  /** The output of the cleaner or a repair, until it is swapped in or discarded. */
  pendingSegment: Segment | null = null;
  /** See `LocalTier.keepingTombstones`. */
  tombstoneReader: { readonly offset: number } | null = null;
  /** Applies once the other replicas are compacted up to its end offset; see `advanceRemovalLimits`. */
  pendingRemoval: { readonly endOffset: number; readonly markerHorizonMs: number } | null = null;
  /** See `LogCorruption.isRecreated`. */
  isRecreated = false;
  /** See `LogCorruption.hasRebuiltEpochs`. */
  hasRebuiltEpochs = false;
  /** See `LogCorruption.takeMissingOffset`. */
  missingOffset: number | null;
  /** Whether any records were found to be lost or corrupt since the log was loaded. */
  hasFoundLoss: boolean;
  /** Number of segments repaired since the log was loaded. */
  repairCount = 0;
  /** Segments that have had a read error. Created lazily. */
  unreadableSegments: WeakSet<Segment> | null = null;
  listener: LogListener | null = null;
  /** Set by `LogLifecycle`. */
  writes!: WriteControl;

  constructor(resources: LogResources, parts: LogParts) {
    this.resources = resources;
    this.topic = intern(parts.topic);
    this.partition = parts.partition;
    this.topicId = intern(parts.topicId);
    this.directory = parts.directory;
    this.location = parts.location;
    this.segments = parts.segments;
    this.epochs = parts.epochs;
    this.irregularities = parts.irregularities;
    this.epochs.irregularities = this.irregularities;
    this.offsets = parts.offsets;
    this.#config = parts.config;
    this.#isDirectorySyncDeferred = parts.directoryEntriesDirty;
    this.gaps = parts.gaps;
    this.headers = parts.headers;
    this.missingOffset = parts.missingOffset;
    this.hasFoundLoss = parts.missingOffset !== null;
    this.maybeRequireDirectorySync();
    const { producers, snapshots } = parts;
    if (!producers.isBlank) this.#adoptProducers(producers);
    if (!snapshots.isEmpty) this.#adoptSnapshots(snapshots);
    for (const { indexes } of this.segments.all()) {
      indexes.attach(this);
      indexes.unload();
    }
    if (!this.headers.exists) this.headers.trustBelow(this.offsets.end);
    this.resetHeaderEvidence();
  }

  get tail(): TailPositions {
    return (this.#tail ??= new TailPositions());
  }

  get producers(): ProducerStateManager<PendingAppend> {
    return (
      this.#producers ?? this.#adoptProducers(new ProducerStateManager(this.resources.producerExpiration))
    );
  }

  /** For the callers that also visit idle logs. */
  get producersIfAny(): ProducerStateManager<PendingAppend> | null {
    return this.#producers;
  }

  #adoptProducers(producers: ProducerStateManager<PendingAppend>): ProducerStateManager<PendingAppend> {
    producers.transactions.setHighWatermark(this.offsets.highWatermark);
    producers.attach(this.resources.producerMemory);
    return (this.#producers = producers);
  }

  get snapshots(): SnapshotStore {
    const { disk, compute } = this.resources.environment;
    return this.#snapshots ?? this.#adoptSnapshots(new SnapshotStore(disk, compute, this.location, []));
  }

  #adoptSnapshots(snapshots: SnapshotStore): SnapshotStore {
    snapshots.owner = this;
    return (this.#snapshots = snapshots);
  }

  /** Called after a load, and after the epochs have changed other than by an append. */
  resetHeaderEvidence(): void {
    const { start, localStart, end } = this.offsets;
    const remoteEnd = start < localStart ? localStart : 0;
    this.headers.reset(end, this.epochs, this.irregularities.has('epoch-decrease'), remoteEnd);
    this.saveHeaderEvidence();
  }

  /** The metadata log has no gaps, and its epochs are checkpointed before its records are acknowledged. */
  saveHeaderEvidence(): void {
    if (this.headers.isDirty && this.topic !== METADATA_TOPIC && !this.offline)
      this.headers.save(this.resources.environment.disk, this.location);
  }

  /** Starts a directory fsync, for file systems that may persist later writes before a rename. */
  syncHeaderEvidence(): void {
    if (!this.headers.exists || this.offline) return;
    this.background.run(
      (done) => this.resources.environment.disk.flushDirectory(this.location.path, done),
      (error) => {
        if (isResourceExhausted(error)) this.directoryDirty = true;
        else if (!this.closed) this.directory.fail(error);
      },
    );
  }

  /** Lets recovery accept a last batch that follows a gap and is entirely below `offset`. */
  trustGapsBelow(offset: number): void {
    this.headers.trustBelow(offset);
    this.directoryDirty = true;
  }

  /**
   * Requests the deferred directory fsyncs once the log has records. An empty log loses nothing without them.
   */
  maybeRequireDirectorySync(): void {
    if (!this.#isDirectorySyncDeferred || this.offsets.end === 0) return;
    this.#isDirectorySyncDeferred = false;
    this.directoryDirty = true;
    this.parentDirty = true;
  }

  /** Prepares a segment that has become part of the log. */
  attachSegment(segment: Segment): void {
    this.offsets.markChanged();
    segment.indexes.attach(this);
    if (segment !== this.segments.active || segment.sizeBytes === 0) return;
    // A repair may have copied gaps from the leader.
    this.trustGapsBelow(this.offsets.end);
    this.saveHeaderEvidence();
  }

  /** Makes `gaps` and the list of segments durable. */
  saveGaps(done: DiskCallback): void {
    this.writes.flusher.saveGaps(done);
  }

  get isModifyingSegments(): boolean {
    return this.isRepairing || this.isSwappingSegments || this.background.hasTasks || this.writes.isSuspended;
  }

  /** Frees the state of the append path. The log must have no pipeline. */
  onAppendsIdle(): void {
    this.#rules = null;
    this.#tail = null;
    // A truncation that waits for background work has already taken its reference.
    const isShared = this.isModifyingSegments || !this.background.isIdle;
    if (!isShared && this.#producers?.isBlank === true) this.#producers = null;
  }

  onSpillStarted(): void {
    this.background.begin();
  }

  onSpillFinished(error: DiskError | null): void {
    if (error !== null && !this.offline)
      this.logger.warn('Failed to write index file; record data is not affected', {
        event: 'index.write_failed',
        error,
      });
    this.background.end();
  }

  get config(): LogConfig {
    return this.#config;
  }

  set config(config: LogConfig) {
    this.#config = config;
    this.#rules = null;
    this.offsets.markChanged();
  }

  /** Created lazily. */
  get rules(): ProduceRules {
    return (this.#rules ??= produceRules(this.topic, this.partition, this.#config));
  }

  /** Created lazily. */
  get deleter(): SegmentDeleter {
    const { environment } = this.resources;
    return (this.#deleter ??= new SegmentDeleter(environment, () => this.#config.fileDeleteDelayMs));
  }

  closeDeleter(): void {
    this.#deleter?.close();
  }

  get logger(): Logger {
    return this.resources.environment.logger.child({ topic: this.topic, partition: this.partition });
  }

  /**
   * A rate-limited logger for errors that every request may hit while a disk is failing. The limit is shared
   * by all logs.
   */
  get failureLogger(): Logger {
    return this.resources.failureLimiter.logger.child({ topic: this.topic, partition: this.partition });
  }

  get tasks(): LogTasks {
    return new LogTasks(this, this.resources.quarantine);
  }

  get offline(): boolean {
    return this.broken || this.closed || this.directory.offline;
  }

  /**
   * Notifies the replica that a disk operation failed or the log went offline, so that it can give up
   * leadership. Does nothing once the log is closed.
   */
  reportFailure(error: Error): void {
    const { topic, partition, location } = this;
    if (!this.closed) this.resources.logFailure.listener?.({ topic, partition, path: location.path, error });
  }

  /**
   * Whether the partition directory has disappeared. Returns false without checking the disk unless the log
   * end offset has changed or a read has failed since the last check.
   */
  hasLostDirectory(): boolean {
    if (this.offline || this.offsets.end === this.#checkedEndOffset) return false;
    this.#checkedEndOffset = this.offsets.end;
    return !this.resources.environment.disk.exists(this.location.path);
  }

  /** Takes this log offline until the next startup, which recovers it. */
  takeOffline(cause: Error): void {
    if (this.broken) return;
    this.broken = true;
    this.offsets.markChanged();
    this.directory.hasFailedLog = true;
    this.logger.error('Taking log offline until the broker restarts', {
      event: 'log.offline',
      path: this.location.path,
      error: cause,
    });
    this.listener?.onReadableRangeChanged?.();
    this.reportFailure(cause);
    this.writes.onOffline();
  }

  // Callbacks for the read path.

  onRecordsMissing(segment: Segment, offset: number): void {
    if (this.#reportedMissing?.has(segment) !== true) {
      (this.#reportedMissing ??= new WeakSet()).add(segment);
      this.logger.error('Records are missing from a segment; check the disk', {
        event: 'log.records_missing_in_segment',
        segment: segment.file.path,
        offset,
      });
    }
    this.reportCorruption(offset, 'records are missing');
  }

  /**
   * Handles a failed read. Any error but resource exhaustion is reported as corruption, which another replica
   * can repair.
   */
  onReadFailed(offset: number, error: DiskError): void {
    if (this.offline) return;
    this.failureLogger.error('Failed to read from log', {
      event: 'log.read_failed',
      offset,
      error,
      hint: readFailureHint(error),
    });
    if (isResourceExhausted(error)) return this.reportFailure(error);
    const { segments } = this;
    (this.unreadableSegments ??= new WeakSet()).add(
      segments.at(Math.max(segments.floor(offset), 0)) as Segment,
    );
    // Force a check for a missing partition directory.
    this.#checkedEndOffset = -1;
    this.offsets.markChanged();
    return this.reportCorruption(offset, `read error ${error.code}`);
  }

  /** Reports a corrupt batch at or after `offset`, in the same segment. */
  reportCorruption(offset: number, reason: string): void {
    const { topic, partition, segments } = this;
    const segment = segments.at(Math.max(segments.floor(offset), 0)) as Segment;
    segment.trusted.clear(segment.sizeBytes);
    this.hasFoundLoss = true;
    this.resources.corruption.listener?.({ topic, partition, offset, reason });
  }

  scheduleIndexRebuild(segment: Segment): void {
    const rebuilding = (this.#rebuilding ??= new WeakSet());
    if (rebuilding.has(segment) || this.offline) return;
    rebuilding.add(segment);
    // A running swap, deletion or truncation may rename or close the segment's files.
    this.background.beginExclusive(() => {
      if (this.offline || !this.segments.all().includes(segment)) this.background.end();
      else this.#rebuildIndexes(segment, rebuilding);
    });
  }

  #rebuildIndexes(segment: Segment, rebuilding: WeakSet<Segment>): void {
    const state = {
      isSealed: (): boolean => segment !== this.segments.active,
      endOffset: (): number => segmentEndOffset(this, segment),
    };
    const { clock } = this.resources.environment;
    const steps = rebuildIndexes(segment, this.config.indexIntervalBytes, state, this.compute);
    runSteps(clock, steps, (error, isRebuilt) => {
      // After a success or a transient error, the segment may be rebuilt again. After any other failure it
      // stays in `#rebuilding`, so that the rebuild is attempted and logged only once.
      if (error === null && isRebuilt === true) {
        rebuilding.delete(segment);
        // The segment's max timestamp, which retention depends on, may have been corrected.
        this.offsets.markChanged();
        this.logger.warn('Rebuilt an index that did not match its segment', {
          event: 'index.rebuilt',
          segment: segment.file.path,
        });
      } else if (error instanceof DiskError && isResourceExhausted(error)) {
        rebuilding.delete(segment);
        this.failureLogger.warn('Index rebuild postponed: out of disk space or file descriptors', {
          event: 'index.rebuild_postponed',
          segment: segment.file.path,
          error,
        });
      } else
        this.logger.error('Failed to rebuild index: the segment is corrupt or unreadable; check the disk', {
          event: 'index.rebuild_failed',
          segment: segment.file.path,
          error: error ?? undefined,
        });
      if (error !== null && !(error instanceof DiskError)) this.tasks.contain('index-rebuild', error);
      this.background.end();
    });
  }

  get expectsGaps(): boolean {
    return this.config.cleanupPolicy.includes('compact') || this.irregularities.has('offset-gap');
  }

  get compute(): Compute {
    return this.resources.environment.compute;
  }

  get scanner(): LogResources['scanner'] {
    return this.resources.scanner;
  }

  get positionCache(): LogResources['positionCache'] {
    return this.resources.positionCache;
  }

  get localStartOffset(): number {
    return this.offsets.localStart;
  }

  get logEndOffset(): number {
    return this.offsets.end;
  }

  /** Every transaction that starts below this offset has a fully replicated marker. */
  get lastStableOffset(): number {
    const { highWatermark, start } = this.offsets;
    const firstUnstableOffset = this.#producers?.transactions.firstUnstableOffset ?? -1;
    return firstUnstableOffset >= 0 && firstUnstableOffset < highWatermark
      ? Math.max(firstUnstableOffset, start)
      : highWatermark;
  }

  /**
   * Whether the log end may be acknowledged only after a flush. If a power loss dropped an abort marker, the
   * producer's next commit would include the aborted records (ADR 68).
   */
  get isFlushDue(): boolean {
    const { end, flushedEnd, abortedEnd } = this.offsets;
    const { flushMessages, flushesAborts } = this.config;
    return end - flushedEnd >= flushMessages || (abortedEnd > flushedEnd && flushesAborts);
  }
}

function readFailureHint(error: DiskError): string {
  if (error.code === 'ENOENT') return 'check whether another program deleted or moved the file';
  return isOutOfDescriptors(error) ? 'check the open file limit' : 'check the disk';
}
