import type { Steps } from '../../base/steps.ts';
import type { DiskCallback, DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { TXN_CHECKSUM_FILE, formatTxnChecksums } from '../index/txn-checksums.ts';
import { type EpochEntry, formatEpochCheckpoint } from '../directory/checkpoint-file.ts';
import { LEADER_EPOCH_FILE, METADATA_TOPIC, PARTITION_METADATA_FILE } from '../directory/file-names.ts';
import { mostSevereError } from '../disk-errors.ts';
import { GroupFlusher, type FlushHost } from './group-flusher.ts';
import { GAP_EVIDENCE_FILE } from '../segment/gap-evidence.ts';
import { createGapMarker } from '../segment/gap-marker.ts';
import { IRREGULARITIES_FILE } from '../segment/irregularities.ts';
import type { LogCore } from '../log-core.ts';
import { formatPartitionMetadata } from '../directory/partition-metadata.ts';
import type { Segment } from '../segment/segment.ts';
import { SmallFileWriter } from './small-file-writer.ts';
import { intern } from '../../base/intern.ts';
import type { Sweepable } from '../idle-sweeper.ts';

/** Delay before retrying a flush that failed for lack of resources. */
const FLUSH_RETRY_MS = 1000;

/** What a log needs only while it is being flushed. Each writer is created on first use. */
interface Writers {
  readonly group: GroupFlusher;
  readonly files: Record<
    'epoch' | 'metadata' | 'txnChecksum' | 'irregularities' | 'gap',
    SmallFileWriter | null
  >;
  /** The epochs with records as of the last flush, so that the next one need not format them again. */
  epochs: readonly EpochEntry[] | null;
}

/** Makes a log durable: its segments, its small metadata files, and their directory entries. */
export class LogFlusher implements FlushHost, Sweepable {
  readonly #core: LogCore;
  #writers: Writers | null = null;
  /** Whether `partition.metadata` needs a write that has not been requested yet. */
  #metadataDirty: boolean;
  /** The contents last passed to the leader epoch checkpoint, or null if the file's contents are unknown. */
  #epochText: string | null;
  /** Like `#epochText`, for the transaction index checksums. */
  #txnChecksumText: string | null;
  /** See `withSavedEpochs`. */
  #upcomingEpochs: readonly EpochEntry[] | null = null;
  #isClosing = false;

  /** @param dirty the small files that need to be rewritten */
  constructor(
    core: LogCore,
    dirty: { readonly epochs: boolean; readonly txnChecksums: boolean; readonly metadata: boolean },
  ) {
    this.#core = core;
    this.#txnChecksumText = dirty.txnChecksums ? null : formatTxnChecksums(core.segments.all());
    this.#epochText = dirty.epochs ? null : intern(this.#epochContent());
    this.#metadataDirty = dirty.metadata;
    core.irregularities.store = this;
    if (core.irregularities.hasChanged) this.saveIrregularities();
  }

  #getWriters(): Writers {
    if (this.#writers !== null) return this.#writers;
    const { background, resources, closed } = this.#core;
    if (!closed) resources.sweeper.add(this);
    const files = { epoch: null, metadata: null, txnChecksum: null, irregularities: null, gap: null };
    return (this.#writers = { group: new GroupFlusher(this, background), files, epochs: null });
  }

  sweep(): boolean {
    // The writers of an offline log keep its failure.
    if (this.#writers === null || this.#core.offline) return true;
    const isWriting = Object.values(this.#writers.files).some((file) => file?.isIdle === false);
    if (isWriting || !this.#core.background.isIdle) return false;
    this.#writers = null;
    return true;
  }

  #createWriter(fileName: string, content: (wasLastWriteLost: boolean) => string): SmallFileWriter {
    const { resources, location, closed } = this.#core;
    const writer = new SmallFileWriter(
      resources.environment.disk,
      () => `${location.path}/${fileName}`,
      content,
    );
    if (closed) writer.close();
    return writer;
  }

  #metadataWriter(): SmallFileWriter {
    const { files } = this.#getWriters();
    files.metadata ??= this.#createWriter(PARTITION_METADATA_FILE, () =>
      formatPartitionMetadata(this.#core.topicId),
    );
    return files.metadata;
  }

  /** Does not wait for a flush: the operating system may write back the irregular batches long before it. */
  saveIrregularities(): void {
    const { files } = this.#getWriters();
    files.irregularities ??= this.#createWriter(IRREGULARITIES_FILE, () => this.#core.irregularities.text);
    files.irregularities.save();
  }

  /** The metadata log has no legal gaps, so it needs no evidence. */
  saveGaps(done: DiskCallback): void {
    const { gaps, segments, compute, topic, closed } = this.#core;
    const { files } = this.#getWriters();
    if (gaps.isDirty && topic !== METADATA_TOPIC && !closed) {
      gaps.isDirty = false;
      files.gap ??= this.#createWriter(GAP_EVIDENCE_FILE, () =>
        gaps.format(
          segments.all().map(({ baseOffset }) => baseOffset),
          compute,
        ),
      );
      files.gap.save();
      files.gap.whenSaved((error) => {
        const { offline, resources, location, headers } = this.#core;
        if (error !== null || offline) return;
        createGapMarker(resources.environment.disk, location.path, headers);
        this.#core.saveHeaderEvidence();
      });
    }
    whenSaved(files.gap, done);
  }

  /** Makes everything published before the call durable. */
  flush(done: DiskCallback): void {
    this.#getWriters().group.flush(done);
  }

  /** Starts a flush without waiting for it. Failures are reported through the log or its directory. */
  flushNow(): void {
    if (!this.#core.offline) this.#getWriters().group.flush(() => {});
  }

  /** Starts a flush if one is due, or else schedules one according to `flush.ms`. */
  onPublished(): void {
    const { config, isFlushDue, resources } = this.#core;
    if (isFlushDue) this.flushNow();
    else if (config.flushMs < Number.MAX_SAFE_INTEGER) resources.flushTimer.schedule(this, config.flushMs);
  }

  /** Applies a changed flush policy to the records that are not flushed yet. */
  onConfigChanged(): void {
    const { offsets, offline } = this.#core;
    if (!offline && offsets.end > offsets.flushedEnd) this.onPublished();
  }

  /**
   * Marks `partition.metadata` as dirty. It is written by `whenMetadataSaved`, or by a flush once the log has
   * records.
   */
  markMetadataDirty(): void {
    this.#metadataDirty = true;
  }

  /**
   * Defers writes of `partition.metadata` until `resumeMetadataWrites`. Flushes do not wait for it meanwhile.
   */
  pauseMetadataWrites(): void {
    this.#metadataWriter().pause();
  }

  resumeMetadataWrites(): void {
    this.#metadataWriter().resume();
  }

  #saveMetadata(): void {
    if (!this.#metadataDirty) return;
    this.#metadataDirty = false;
    this.#metadataWriter().save();
  }

  /**
   * Writes `partition.metadata` if it is dirty, and calls `done` once it is durable. After an error, the next
   * call or flush retries.
   */
  whenMetadataSaved(done: DiskCallback): void {
    this.#saveMetadata();
    whenSaved(this.#getWriters().files.metadata, done);
  }

  /** Cancels the flush timer and stops writing the small files. */
  close(): void {
    this.cancelTimer();
    for (const file of Object.values(this.#writers?.files ?? {})) file?.close();
    this.#core.resources.sweeper.delete(this);
  }

  /**
   * Called after the last append. From now on, a flush also saves the active segment's transaction index
   * checksum, and writes `partition.metadata` even if the log is empty.
   */
  markClosing(): void {
    this.#isClosing = true;
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  cancelTimer(): void {
    this.#core.resources.flushTimer.cancel(this);
  }

  // FlushHost implementation.

  get logEndOffset(): number {
    return this.#core.offsets.end;
  }

  unflushedSegments(): Segment[] {
    return this.#core.segments.all().filter((segment) => segment.needsFlush(this.isSealed(segment)));
  }

  isSealed(segment: Segment): boolean {
    return segment !== this.#core.segments.active;
  }

  flushAuxiliaryFiles(done: DiskCallback): void {
    const core = this.#core;
    const paths: string[] = [];
    core.gaps.onFlushStarted();
    core.maybeRequireDirectorySync();
    if (core.directoryDirty) paths.push(core.location.path);
    if (core.parentDirty) paths.push(core.directory.path);
    core.directoryDirty = false;
    core.parentDirty = false;
    // One completion per directory, plus one for each of the five small files below.
    let remaining = paths.length + 5;
    let failure: DiskError | null = null;
    const onPartDone: DiskCallback = (error) => {
      failure = mostSevereError(failure, error);
      if (--remaining === 0) done(failure);
    };
    for (const path of paths) {
      core.resources.environment.disk.flushDirectory(path, (error) => {
        // A directory that failed to sync is marked dirty again for the next flush.
        if (error !== null && path === core.directory.path) core.parentDirty = true;
        else if (error !== null) core.directoryDirty = true;
        onPartDone(error);
      });
    }
    // An empty log defers writing `partition.metadata` until it closes. The write cannot be skipped, because
    // Apache Kafka treats a log without a topic ID as a stray.
    if (core.offsets.end > 0 || this.#isClosing) this.#saveMetadata();
    this.#saveEpochs();
    const { files } = this.#getWriters();
    whenSaved(files.epoch, onPartDone);
    this.saveTxnChecksums();
    whenSaved(files.txnChecksum, onPartDone);
    whenSaved(files.irregularities, onPartDone);
    this.saveGaps(onPartDone);
    whenSaved(files.metadata, onPartDone);
  }

  /**
   * The checkpoint is written on flush rather than when an epoch starts, and omits epochs without records.
   * Becoming leader of many idle partitions therefore writes nothing. Recovery restores the epochs of
   * unflushed records from their batches.
   */
  #saveEpochs(): void {
    const writers = this.#getWriters();
    const epochs = this.#epochsWithRecords();
    if (writers.epochs?.length === epochs.length && writers.epochs.every((entry, i) => entry === epochs[i]))
      return;
    writers.epochs = epochs;
    const text = formatEpochCheckpoint(epochs);
    if (text === this.#epochText) return;
    this.#epochText = intern(text);
    writers.files.epoch ??= this.#createWriter(LEADER_EPOCH_FILE, (wasLastWriteLost) => {
      const content = this.#epochContent();
      this.#core.headers.expectCheckpoint(content, this.#core.compute, wasLastWriteLost);
      this.#core.saveHeaderEvidence();
      return content;
    });
    writers.files.epoch.save();
  }

  /**
   * Durably writes the epoch checkpoint if it has changed.
   * @throws DiskError
   */
  *checkpointEpochs(): Steps<void> {
    this.#saveEpochs();
    yield* completeDisk((done) => whenSaved(this.#getWriters().files.epoch, done));
  }

  /**
   * Checkpoints epochs that recovery could not restore, such as those of remote records, before `steps` add
   * them to the log. Loading drops them if the log does not reach them.
   * @throws DiskError
   */
  *withSavedEpochs(epochs: readonly EpochEntry[], steps: Steps<void>): Steps<void> {
    this.#upcomingEpochs = epochs;
    try {
      yield* this.checkpointEpochs();
      yield* steps;
    } finally {
      this.#upcomingEpochs = null;
    }
  }

  /** Writes the transaction index checksums if they have changed. */
  saveTxnChecksums(): void {
    const text = this.#txnChecksumContent();
    if (text === this.#txnChecksumText) return;
    this.#txnChecksumText = text;
    const { files } = this.#getWriters();
    files.txnChecksum ??= this.#createWriter(TXN_CHECKSUM_FILE, () => this.#txnChecksumContent());
    files.txnChecksum.save();
  }

  /**
   * Omits the active segment until the log closes, because recovery after a crash rebuilds its transaction
   * index anyway.
   */
  #txnChecksumContent(): string {
    const all = this.#core.segments.all();
    return formatTxnChecksums(this.#isClosing ? all : all.slice(0, -1));
  }

  #epochContent(): string {
    return formatEpochCheckpoint(this.#epochsWithRecords());
  }

  #epochsWithRecords(): readonly EpochEntry[] {
    const { epochs, offsets } = this.#core;
    return this.#upcomingEpochs ?? epochs.entries.filter(({ startOffset }) => startOffset < offsets.end);
  }

  onFlushSucceeded(endOffset: number): void {
    const { offsets, headers, gaps } = this.#core;
    gaps.onFlushSucceeded();
    headers.hasUnflushedTruncation = false;
    this.#core.saveHeaderEvidence();
    if (endOffset <= offsets.flushedEnd) return;
    offsets.flushedEnd = endOffset;
    this.#core.listener?.onFlushed?.();
  }

  onFlushPostponed(error: DiskError): void {
    // Nothing is acknowledged until a due flush succeeds, so report it as a failed write.
    if (this.#core.isFlushDue || this.#core.config.flushMessages <= 1) {
      this.#core.failureLogger.warn(
        'Failed to flush log; writes are not acknowledged until a retry succeeds',
        {
          event: 'log.flush_postponed',
          error,
        },
      );
      this.#core.reportFailure(error);
    }
    this.#core.resources.flushTimer.schedule(this, FLUSH_RETRY_MS);
  }

  onFlushFailed(error: DiskError): void {
    // A deleted log's files may be renamed during its last flush. That error does not indicate a disk
    // failure.
    if (!this.#core.closed) this.#core.directory.fail(error);
  }
}

function whenSaved(file: SmallFileWriter | null, done: DiskCallback): void {
  if (file === null) done(null);
  else file.whenSaved(done);
}
