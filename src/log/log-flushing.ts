import type { DiskCallback, DiskError } from '../io/disk.ts';
import { ABORTED_CHECKSUM_FILE, formatAbortedChecksums } from './aborted-checksums.ts';
import { formatEpochCheckpoint } from './checkpoint-file.ts';
import { LEADER_EPOCH_FILE, PARTITION_METADATA_FILE } from './file-names.ts';
import { Flusher, type FlushHost } from './flusher.ts';
import { IRREGULARITIES_FILE } from './irregularities.ts';
import type { LogCore } from './log-core.ts';
import { formatPartitionMetadata } from './partition-metadata.ts';
import type { Segment } from './segment.ts';
import { SmallFileWriter } from './small-file-writer.ts';

/** Delay before retrying a flush that failed for lack of resources. */
const FLUSH_RETRY_MS = 1000;

/** Makes a log durable: its segments, its small metadata files, and their directory entries. */
export class LogFlushing implements FlushHost {
  readonly #core: LogCore;
  readonly #flusher: Flusher;
  readonly #epochFile: SmallFileWriter;
  readonly #metadataFile: SmallFileWriter;
  /** Whether `partition.metadata` needs a write that has not been requested yet. */
  #metadataDirty: boolean;
  /** The contents last passed to the leader epoch checkpoint, or null if the file's contents are unknown. */
  #epochText: string | null;
  readonly #abortedFile: SmallFileWriter;
  /** Like `#epochText`, for the transaction index checksums. */
  #abortedText: string | null;
  readonly #irregularitiesFile: SmallFileWriter;
  #isClosing = false;
  /** Called when the flushed end offset advances. */
  onFlushed: (() => void) | null = null;

  /** @param dirty the small files that need to be rewritten */
  constructor(
    core: LogCore,
    dirty: { readonly epochs: boolean; readonly aborted: boolean; readonly metadata: boolean },
  ) {
    this.#core = core;
    this.#flusher = new Flusher(this);
    const { disk } = core.resources.environment;
    this.#epochFile = new SmallFileWriter(
      disk,
      () => `${core.place.path}/${LEADER_EPOCH_FILE}`,
      () => this.#epochContent(),
    );
    this.#metadataFile = new SmallFileWriter(
      disk,
      () => `${core.place.path}/${PARTITION_METADATA_FILE}`,
      () => formatPartitionMetadata(core.topicId),
    );
    this.#abortedFile = new SmallFileWriter(
      disk,
      () => `${core.place.path}/${ABORTED_CHECKSUM_FILE}`,
      () => this.#abortedContent(),
    );
    this.#abortedText = dirty.aborted ? null : formatAbortedChecksums(core.segments.all());
    this.#epochText = dirty.epochs ? null : this.#epochContent();
    this.#metadataDirty = dirty.metadata;
    this.#irregularitiesFile = new SmallFileWriter(
      disk,
      () => `${core.place.path}/${IRREGULARITIES_FILE}`,
      () => core.irregularities.text,
    );
    // Save immediately: the operating system may write the batches back long before the next flush.
    core.irregularities.onChange = () => this.#irregularitiesFile.save();
    if (core.irregularities.hasChanged) this.#irregularitiesFile.save();
  }

  /** Makes everything published before the call durable. */
  flush(done: DiskCallback): void {
    this.#flusher.flush(done);
  }

  /** Starts a flush without waiting for it. Failures are reported through the log or its directory. */
  flushNow(): void {
    if (!this.#core.offline) this.#flusher.flush(() => {});
  }

  /** Flushes now or schedules a flush, according to `flush.messages` and `flush.ms`. */
  published(): void {
    const { config, offsets, resources } = this.#core;
    if (offsets.end - offsets.flushedEnd >= config.flushMessages) this.flushNow();
    else if (config.flushMs < Number.MAX_SAFE_INTEGER) resources.flushTimer.schedule(this, config.flushMs);
  }

  /** Applies a changed flush policy to the records that are not flushed yet. */
  configChanged(): void {
    const { offsets, offline } = this.#core;
    if (!offline && offsets.end > offsets.flushedEnd) this.published();
  }

  /**
   * Marks `partition.metadata` as dirty. It is written by `whenMetadataSaved`, or by a flush once the log has
   * records.
   */
  metadataChanged(): void {
    this.#metadataDirty = true;
  }

  /**
   * Defers writes of `partition.metadata` until `resumeMetadataWrites`. Flushes do not wait for it meanwhile.
   */
  holdName(): void {
    this.#metadataFile.hold();
  }

  letNameGo(): void {
    this.#metadataFile.letGo();
  }

  #saveMetadata(): void {
    if (!this.#metadataDirty) return;
    this.#metadataDirty = false;
    this.#metadataFile.save();
  }

  /**
   * Writes `partition.metadata` and calls `done` once it is durable. After an error, the next call or flush
   * retries.
   */
  whenMetadataSaved(done: DiskCallback): void {
    this.#saveMetadata();
    this.#metadataFile.whenSaved(done);
  }

  /** Cancels the flush timer and stops writing the small files. */
  close(): void {
    this.cancelTimer();
    this.#epochFile.close();
    this.#abortedFile.close();
    this.#irregularitiesFile.close();
    this.#metadataFile.close();
  }

  /** Called after the last append. From now on, flushes treat the active segment as final. */
  closing(): void {
    this.#isClosing = true;
  }

  cancelTimer(): void {
    this.#core.resources.flushTimer.cancel(this);
  }

  // FlushHost implementation.

  get logEndOffset(): number {
    return this.#core.offsets.end;
  }

  started(): void {
    this.#core.background.begin();
  }

  settled(): void {
    this.#core.background.end();
  }

  unflushed(): Segment[] {
    return this.#core.segments.all().filter((segment) => segment.needsFlush(this.isSealed(segment)));
  }

  isSealed(segment: Segment): boolean {
    return segment !== this.#core.segments.active;
  }

  flushBeside(done: DiskCallback): void {
    const core = this.#core;
    const paths: string[] = [];
    core.takeName();
    if (core.directoryDirty) paths.push(core.place.path);
    if (core.parentDirty) paths.push(core.directory.path);
    core.directoryDirty = false;
    core.parentDirty = false;
    let left = paths.length + 4;
    let failed: DiskError | null = null;
    const one: DiskCallback = (error) => {
      failed ??= error;
      if (--left === 0) done(failed);
    };
    for (const path of paths) {
      core.resources.environment.disk.flushDirectory(path, (error) => {
        if (error !== null && path === core.directory.path) core.parentDirty = true;
        else if (error !== null) core.directoryDirty = true;
        one(error);
      });
    }
    // Apache Kafka treats a log without a topic ID as a stray, even if it is empty.
    if (core.offsets.end > 0 || this.#isClosing) this.#saveMetadata();
    this.#saveEpochs();
    this.#epochFile.whenSaved(one);
    this.saveAborted();
    this.#abortedFile.whenSaved(one);
    this.#irregularitiesFile.whenSaved(one);
    this.#metadataFile.whenSaved(one);
  }

  /**
   * The checkpoint is written on flush rather than when an epoch starts, and omits epochs without records.
   * Becoming leader of many idle partitions therefore writes nothing. Recovery restores the epochs of
   * unflushed records from their batches.
   */
  #saveEpochs(): void {
    const text = this.#epochContent();
    if (text === this.#epochText) return;
    this.#epochText = text;
    this.#epochFile.save();
  }

  /** Writes the transaction index checksums if they have changed. */
  saveAborted(): void {
    const text = this.#abortedContent();
    if (text === this.#abortedText) return;
    this.#abortedText = text;
    this.#abortedFile.save();
  }

  /** Omits the active segment until the log closes, because a crash rebuilds its index anyway. */
  #abortedContent(): string {
    const all = this.#core.segments.all();
    return formatAbortedChecksums(this.#isClosing ? all : all.slice(0, -1));
  }

  #epochContent(): string {
    const { epochs, offsets } = this.#core;
    return formatEpochCheckpoint(epochs.entries.filter(({ startOffset }) => startOffset < offsets.end));
  }

  flushed(endOffset: number): void {
    const { offsets } = this.#core;
    if (endOffset <= offsets.flushedEnd) return;
    offsets.flushedEnd = endOffset;
    this.onFlushed?.();
  }

  flushPostponed(error: DiskError): void {
    // With flush.messages=1 nothing is acknowledged until the flush succeeds.
    if (this.#core.config.flushMessages <= 1) this.#core.reportFailure(error);
    this.#core.resources.flushTimer.schedule(this, FLUSH_RETRY_MS);
  }

  flushFailed(error: DiskError): void {
    // A deleted log's files may be renamed during its last flush. That error does not indicate a disk
    // failure.
    if (!this.#core.closed) this.#core.directory.fail(error);
  }
}
