import { DiskError } from '../io/disk.ts';
import type { Logger } from '../base/logger.ts';
import type { Uuid } from '../base/uuid.ts';
import type { ProduceRules } from '../records/validate.ts';
import { BackgroundWork } from './background-work.ts';
import type { IndexOwner } from './entry-table.ts';
import type { Irregularities } from './irregularities.ts';
import type { LaneEntry } from './lane-entry.ts';
import type { LeaderEpochCache } from './leader-epoch-cache.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import type { LogOffsets } from './log-offsets.ts';
import type { LogPlace } from './log-place.ts';
import type { LogResources } from './log-resources.ts';
import type { ProducerState } from './producer-state.ts';
import { produceRules } from './produce-rules.ts';
import type { SegmentList } from './segment-list.ts';
import { isShortage } from './shortage.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import { rebuildIndexes } from './index-rebuild.ts';
import type { Segment } from './segment.ts';
import { runSteps } from '../base/steps.ts';
import { TailPositions } from './tail-positions.ts';

/** What the loader found in a partition's directory, or the manager made there. */
export interface LogParts {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly directory: LogDirectory;
  readonly place: LogPlace;
  readonly config: LogConfig;
  readonly segments: SegmentList;
  readonly epochs: LeaderEpochCache;
  readonly irregularities: Irregularities;
  readonly producers: ProducerState<LaneEntry>;
  readonly snapshots: SnapshotStore;
  readonly offsets: LogOffsets;
  /** True if the leader epoch checkpoint does not say what `epochs` says. */
  readonly epochsDirty: boolean;
  /** The same of the checksums of the indexes of aborted transactions. */
  readonly abortedDirty: boolean;
  /** True if `partition.metadata` is to be written. */
  readonly writeMetadata: boolean;
  /** True if directory entries of the log, and of its directory, may not be durable yet. */
  readonly entriesDirty: boolean;
  /**
   * True if records at its end are gone that were there at the last stop, which was clean. After any other
   * one the controller expects that.
   */
  readonly lacksRecords: boolean;
}

/** The state of one log, shared by the parts that work on it: `PartitionLog` owns it. */
export class LogCore implements IndexOwner {
  readonly topic: string;
  readonly partition: number;
  topicId: Uuid;
  readonly directory: LogDirectory;
  readonly place: LogPlace;
  readonly resources: LogResources;
  #logger: Logger | null = null;
  readonly segments: SegmentList;
  readonly tail = new TailPositions();
  readonly epochs: LeaderEpochCache;
  readonly irregularities: Irregularities;
  readonly producers: ProducerState<LaneEntry>;
  readonly snapshots: SnapshotStore;
  readonly offsets: LogOffsets;
  readonly background = new BackgroundWork();
  /** Segments whose indexes are being rebuilt, or could not be. */
  readonly #rebuilding = new WeakSet<Segment>();
  /** Segments that were found to end too early. */
  readonly #holed = new WeakSet<Segment>();
  config: LogConfig;
  rules: ProduceRules;
  /** Entries of the partition's directory, or its own entry, are not durable. */
  directoryDirty = false;
  parentDirty = false;
  #isUnnamed: boolean;
  /** The log end offset when the partition directory was last seen to exist. */
  #checkedEndOffset = 0;
  /** Grows with each cut: who works on the files over many turns sees by it that they are others. */
  cuts = 0;
  /** Where the records begin that were cut off since somebody asked; see `PartitionLog.takeCut`. */
  cutFrom = Number.POSITIVE_INFINITY;
  /** The files are not what they should be, or are closed. */
  broken = false;
  closed = false;
  /** Segments are being written again, by a cleaner or by a repair: never by both. */
  isBeingCleaned = false;
  isRepairing = false;
  /** See `LogParts`; until others may lead, or have repaired it. */
  lacksRecords: boolean;
  /** Segments in which damaged batches were replaced. */
  repairs = 0;
  /** Segments that had a read error; null before the first. */
  unreadable: WeakSet<Segment> | null = null;

  constructor(resources: LogResources, parts: LogParts) {
    this.resources = resources;
    this.topic = parts.topic;
    this.partition = parts.partition;
    this.topicId = parts.topicId;
    this.directory = parts.directory;
    this.place = parts.place;
    this.segments = parts.segments;
    this.epochs = parts.epochs;
    this.irregularities = parts.irregularities;
    this.epochs.onDecrease = () => this.irregularities.add('epoch-decrease');
    this.producers = parts.producers;
    this.snapshots = parts.snapshots;
    this.offsets = parts.offsets;
    this.config = parts.config;
    this.rules = produceRules(parts.topic, parts.partition, parts.config);
    this.#isUnnamed = parts.entriesDirty;
    this.lacksRecords = parts.lacksRecords;
    this.takeName();
    this.producers.transactions.setHighWatermark(parts.offsets.highWatermark);
    for (const segment of this.segments.all()) this.adopt(segment);
  }

  /**
   * Of a log that never had a record nothing is lost with its names: they begin to count with the first one.
   */
  takeName(): void {
    if (!this.#isUnnamed || this.offsets.end === 0) return;
    this.#isUnnamed = false;
    this.directoryDirty = true;
    this.parentDirty = true;
  }

  /** The segment is the log's now. */
  adopt(segment: Segment): void {
    segment.indexes.attach(this.resources.indexMemory, this);
    if (this.irregularities.has(`gap-after ${segment.baseOffset}`)) segment.mayEndEarly = true;
    if (this.irregularities.has(`lost-after ${segment.baseOffset}`)) segment.isTruncated = true;
  }

  spillBegan(): void {
    this.background.begin();
  }

  spillEnded(error: DiskError | null): void {
    if (error !== null && !this.offline)
      this.logger.warn('Failed to write index', { event: 'index.write_failed', error });
    this.background.end();
  }

  /** Made for the first line. */
  get logger(): Logger {
    const { logger } = this.resources.environment;
    return (this.#logger ??= logger.child({ topic: this.topic, partition: this.partition }));
  }

  /**
   * For what every request may say while a disk fails: the same sentence only now and then, over all logs.
   */
  get failures(): Logger {
    return this.resources.failures.logger.child({ topic: this.topic, partition: this.partition });
  }

  get offline(): boolean {
    return this.broken || this.closed || this.directory.offline;
  }

  /** Notifies the replica that a write failed or that the log went offline, so that it can step aside. */
  reportFailure(error: Error): void {
    const { topic, partition, place } = this;
    if (!this.closed) this.resources.logFailure.listener?.({ topic, partition, path: place.path, error });
  }

  /** True if the partition directory is gone. Checks only if something was written since the last call. */
  hasLostDirectory(): boolean {
    if (this.offline || this.offsets.end === this.#checkedEndOffset) return false;
    this.#checkedEndOffset = this.offsets.end;
    return !this.resources.environment.disk.exists(this.place.path);
  }

  /** Takes this log offline until the next startup, which recovers it. */
  markBroken(cause: Error): void {
    this.broken = true;
    this.directory.hasBrokenLog = true;
    this.logger.error('Log is offline until the broker restarts', {
      event: 'log.offline',
      path: this.place.path,
      error: cause,
    });
    this.reportFailure(cause);
  }

  // What readers ask for.

  recordsMissing(segment: Segment, offset: number): void {
    const isCleaned = this.config.cleanupPolicy.includes('compact') || this.offsets.cleaned > 0;
    if (isCleaned || this.#holed.has(segment)) return;
    this.#holed.add(segment);
    this.logger.error('Records are missing from a segment', {
      event: 'log.records_missing_in_segment',
      segment: segment.file.path,
      offset,
    });
    this.damaged(offset, 'records are missing');
  }

  gapFound(segment: Segment, next: Segment): void {
    if (segment.isGapLogged) return;
    segment.isGapLogged = true;
    this.logger.warn('Offset gap between segments; expected only if the topic was compacted earlier', {
      event: 'log.offset_gap',
      segment: segment.file.path,
      nextOffset: next.baseOffset,
    });
  }

  /** A read at `offset` failed. Unless resources ran out, that is corruption, which a replica can repair. */
  readFailed(offset: number, error: DiskError): void {
    if (this.offline) return;
    this.failures.error('Failed to read from log', { event: 'log.read_failed', offset, error });
    if (isShortage(error)) return this.reportFailure(error);
    const { segments } = this;
    (this.unreadable ??= new WeakSet()).add(segments.at(Math.max(segments.floor(offset), 0)) as Segment);
    // The whole partition directory may be gone.
    this.#checkedEndOffset = -1;
    return this.damaged(offset, `read error ${error.code}`);
  }

  /** A damaged batch was met at `offset`, or behind it in the same segment. */
  damaged(offset: number, what: string): void {
    const { topic, partition } = this;
    this.resources.damage.listener?.({ topic, partition, offset, what });
  }

  indexSuspect(segment: Segment): void {
    if (this.#rebuilding.has(segment) || this.offline) return;
    const isSealed = (): boolean => segment !== this.segments.active;
    this.#rebuilding.add(segment);
    const { clock } = this.resources.environment;
    this.background.begin();
    const steps = rebuildIndexes(segment, this.config.indexIntervalBytes, isSealed, (endOffset) =>
      this.#recordLostEnd(segment, endOffset),
    );
    runSteps(clock, steps, (error, isRebuilt) => {
      // A segment that could not be gone through stays among them: it is told of and tried once.
      if (error === null && isRebuilt === true) {
        this.#rebuilding.delete(segment);
        this.logger.warn('Rebuilt an index that did not match its segment', {
          event: 'index.rebuilt',
          segment: segment.file.path,
        });
      } else if (error instanceof DiskError && isShortage(error)) {
        this.#rebuilding.delete(segment);
        this.failures.warn('Index rebuild postponed: out of disk space or file descriptors', {
          event: 'index.rebuild_postponed',
          segment: segment.file.path,
          error,
        });
      } else
        this.logger.error('Failed to rebuild index: the segment is corrupt or unreadable', {
          event: 'index.rebuild_failed',
          segment: segment.file.path,
          error,
        });
      this.background.end();
      if (error !== null && !(error instanceof DiskError)) throw error;
    });
  }

  /** Keeps the evidence that the indexes had entries in a gap from `endOffset` to the next segment. */
  #recordLostEnd(segment: Segment, endOffset: number): void {
    const next = this.segments.at(this.segments.floor(segment.baseOffset) + 1);
    if (next === undefined || endOffset >= next.baseOffset) return;
    segment.isTruncated = true;
    this.irregularities.add(`lost-after ${segment.baseOffset}`);
  }

  get scanner(): LogResources['scanner'] {
    return this.resources.scanner;
  }

  get places(): LogResources['places'] {
    return this.resources.places;
  }

  get logStartOffset(): number {
    return this.offsets.start;
  }

  get logEndOffset(): number {
    return this.offsets.end;
  }

  /** Below it every transaction is decided, on all replicas. */
  get lastStableOffset(): number {
    const { highWatermark, start } = this.offsets;
    const unstable = this.producers.transactions.firstUnstableOffset;
    return unstable >= 0 && unstable < highWatermark ? Math.max(unstable, start) : highWatermark;
  }
}
