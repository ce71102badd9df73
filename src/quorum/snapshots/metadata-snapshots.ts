import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogEnvironment } from '../../log/log-environment.ts';
import {
  MetadataSnapshotStore,
  type SnapshotId,
  type SnapshotReader,
  snapshotFileName,
} from './snapshot-store.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { lowerForSnapshot } from '../flush-checkpoint.ts';
import { awaitDisk, completeDisk } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { reachesSnapshot } from '../../raft/log-state.ts';
import {
  readSnapshot,
  readSnapshotPreamble,
  encodeSnapshotBatches,
  type SnapshotPreamble,
} from './snapshot-format.ts';

/** Snapshot generation and retention settings. */
export interface SnapshotLimits {
  /** `metadata.log.max.record.bytes.between.snapshots`. */
  readonly maxBytesBetweenSnapshots: number;
  /** `metadata.log.max.snapshot.interval.ms`; 0 disables time-based snapshots. */
  readonly maxIntervalMs: number;
  /** `metadata.max.retention.bytes`, covering both the log and the snapshots; negative for unlimited. */
  readonly retentionBytes: number;
  /** `metadata.max.retention.ms`; negative for unlimited. */
  readonly retentionMs: number;
  /** `internal.metadata.delete.delay.millis`. */
  readonly deleteDelayMs: number;
  /** The node whose dynamic TLS settings trigger a snapshot when they change. */
  readonly nodeId: number;
}

export function snapshotLimits(config: BrokerConfig): SnapshotLimits {
  return {
    maxBytesBetweenSnapshots: config.get('metadata.log.max.record.bytes.between.snapshots'),
    maxIntervalMs: config.get('metadata.log.max.snapshot.interval.ms'),
    retentionBytes: config.get('metadata.max.retention.bytes'),
    retentionMs: config.get('metadata.max.retention.ms'),
    deleteDelayMs: config.get('internal.metadata.delete.delay.millis'),
    nodeId: config.nodeId,
  };
}

export function missingSnapshotError(logPath: string, logStartOffset: number): BrokerError {
  return new BrokerError(
    'METADATA_UNREADABLE',
    `${logPath} starts at offset ${logStartOffset} and no snapshot covers the earlier records: ` +
      'restore the latest *.checkpoint file',
  );
}

/** Equal settings give equal strings. */
function describeTls(configs: Iterable<readonly [name: string, value: string | null]>): string {
  return [...configs]
    .flatMap(([name, value]) => (name.includes('ssl.') ? `${name}=${value}` : []))
    .sort()
    .join();
}

export interface LoadedSnapshot {
  readonly id: SnapshotId;
  readonly preamble: SnapshotPreamble;
}

/** Receives the records of a snapshot as it is loaded. */
export interface SnapshotTarget {
  /** Called for each record in order. `offset` is the record's offset within the snapshot file. */
  accept(record: MetadataRecord, offset: number): void;
  /**
   * Discards the records received so far. Called when a snapshot is corrupt, before an older one is tried.
   */
  reset(): void;
}

/** The state to write to a snapshot, captured when the write starts. */
export interface SnapshotContent {
  /** A committed image at an offset where no metadata transaction is open. */
  readonly image: MetadataImage;
  readonly kraftVersion: number;
  readonly voters: SnapshotPreamble['voters'];
}

/** Interval between retention checks, and the delay before a failed snapshot is retried. */
const CLEANUP_INTERVAL_MS = 60_000;

/**
 * A shutdown snapshot must spare the next startup the replay of at least this many records. Replaying fewer
 * is faster than flushing a snapshot.
 */
const FINAL_SNAPSHOT_MIN_SAVED_RECORDS = 500;
/** A shutdown snapshot is abandoned if it takes longer than this. */
const FINAL_SNAPSHOT_TIMEOUT_MS = 1000;

/** Called with the number of records written so far. Returns false to abort the snapshot. */
type ShouldContinue = (records: number) => boolean;

/**
 * Manages the snapshots of a metadata log. Loads the latest one at startup, writes a new one after enough
 * bytes or time, and deletes old ones along with the log prefix they cover. Snapshots are written
 * incrementally from an immutable image, so they do not block other work.
 */
export class MetadataSnapshots {
  readonly store: MetadataSnapshotStore;
  readonly #environment: LogEnvironment;
  readonly #logger: Logger;
  readonly #log: PartitionLog;
  readonly #limits: SnapshotLimits;
  readonly #getContent: () => SnapshotContent | null;
  readonly #onChanged: () => void;
  /** The timestamp of each snapshot's last record, keyed by file name. */
  readonly #timestamps = new Map<string, number>();
  readonly #pendingUnlinks = new Map<TimerHandle, () => void>();
  #bytesSinceSnapshot = 0;
  #lastSnapshotMs: number;
  /** Those of the latest snapshot, or of the one that is due. */
  #tlsConfigs = '';
  #isDue = false;
  #writing = false;
  #retryAtMs = 0;
  #timer: { readonly handle: TimerHandle; readonly atMs: number } | null = null;
  #cleanupTimer: TimerHandle | null = null;
  #closed = false;

  /**
   * @param options.content returns the state to snapshot, or null if none is available. No snapshot is
   * written unless that state is newer than the latest snapshot.
   * @param options.onChanged called after a snapshot is written or abandoned, and after old snapshots and
   * their log prefix are deleted
   * @throws DiskError if the directory cannot be read
   */
  constructor(options: {
    readonly environment: LogEnvironment;
    readonly log: PartitionLog;
    readonly limits: SnapshotLimits;
    readonly content: () => SnapshotContent | null;
    readonly onChanged?: () => void;
  }) {
    const { environment, log, limits } = options;
    this.#environment = environment;
    this.#logger = environment.logger.child({ component: 'snapshots' });
    this.#log = log;
    this.#limits = limits;
    this.#getContent = options.content;
    this.#onChanged = options.onChanged ?? (() => undefined);
    this.#lastSnapshotMs = environment.clock.monotonicMs();
    this.store = MetadataSnapshotStore.open(environment.disk, log.path, environment.random);
    this.#scheduleCleanup();
  }

  /**
   * Loads the latest valid snapshot that the log continues from. Returns null if there is none and the log
   * starts at offset 0. A corrupt snapshot is deleted with a warning if an older snapshot or the log can
   * replace it.
   *
   * If a snapshot is ahead of the log at startup, the log is reset to start after it. After startup such a
   * snapshot is skipped, because it has been fetched but not yet installed by the Raft client.
   * @param isStartup whether the Raft client has yet to be started
   * @throws BrokerError as for `readSnapshot`, or `METADATA_UNREADABLE` if no snapshot covers the log prefix
   * @throws DiskError
   */
  *load(target: SnapshotTarget, isStartup: boolean): Steps<LoadedSnapshot | null> {
    const logStartOffset = this.#log.logStartOffset;
    const corruptIds: SnapshotId[] = [];
    let corruptionError: unknown = null;
    for (const id of this.store.ids.toReversed()) {
      // Skip snapshots that would leave a gap before the log, and the bootstrap snapshot, which covers no
      // records.
      if (id.endOffset < logStartOffset || id.endOffset === 0) continue;
      const logReachesSnapshot = this.#logReaches(id);
      if (!logReachesSnapshot && !isStartup) continue;
      try {
        const preamble = yield* this.#read(id, target);
        if (!logReachesSnapshot) yield* this.#resetLog(id);
        this.#deleteCorrupt(corruptIds);
        return { id, preamble };
      } catch (error) {
        if (!(error instanceof BrokerError) || error.code !== 'METADATA_CORRUPT') throw error;
        this.#logger.warn('Skipping corrupt metadata snapshot', {
          event: 'metadata.snapshot_corrupt',
          error,
        });
        corruptionError ??= error;
        if (logReachesSnapshot) corruptIds.push(id);
        target.reset();
      }
    }
    if (logStartOffset === 0) {
      this.#deleteCorrupt(corruptIds);
      return null;
    }
    throw corruptionError ?? missingSnapshotError(this.#log.path, logStartOffset);
  }

  /**
   * Deletes corrupt snapshots that are no longer needed, so that they are never served to a follower.
   * @throws DiskError
   */
  #deleteCorrupt(corruptIds: readonly SnapshotId[]): void {
    for (const id of corruptIds) this.#unlinkLater(this.store.markForDeletion(id));
  }

  *#read(id: SnapshotId, target: SnapshotTarget): Steps<SnapshotPreamble> {
    const reader = this.store.openReader(id);
    const nodeName = String(this.#limits.nodeId);
    const configs = new Map<string, string | null>();
    const accept = (record: MetadataRecord, offset: number): void => {
      const config = record.type === 'ConfigRecord' ? record.value : null;
      if (config?.resourceType === ConfigResourceType.BROKER && config.resourceName === nodeName)
        configs.set(config.name, config.value);
      target.accept(record, offset);
    };
    try {
      const preamble = yield* readSnapshot(this.#sourceOf(reader), this.#environment.compute, accept);
      this.#tlsConfigs = describeTls(configs);
      this.#timestamps.set(snapshotFileName(id), preamble.lastContainedLogTimestampMs);
      return preamble;
    } finally {
      reader.close();
    }
  }

  #sourceOf(reader: SnapshotReader) {
    return {
      path: this.store.pathOf(reader.id),
      sizeBytes: reader.sizeBytes,
      read: (position: number, target: Buffer, lengthBytes: number) =>
        reader.read(position, target, lengthBytes),
    };
  }

  /**
   * Whether the log extends at least to the end of the snapshot. False if the log was lost, or if the
   * snapshot has been fetched but not yet installed.
   */
  #logReaches(id: SnapshotId): boolean {
    const { logStartOffset, logEndOffset } = this.#log;
    const lastEpoch = logEndOffset > logStartOffset ? this.#log.epochOfOffset(logEndOffset - 1) : -1;
    return reachesSnapshot(logEndOffset, lastEpoch < 0 ? null : lastEpoch, id);
  }

  *#resetLog(id: SnapshotId): Steps<void> {
    const log = this.#log;
    this.#logger.warn(
      'Metadata log ends before the latest snapshot; discarding the log and continuing from the snapshot',
      { event: 'metadata.log_reset', logEndOffset: log.logEndOffset, snapshot: snapshotFileName(id) },
    );
    yield (resume) => lowerForSnapshot(this.#environment.disk, log, id.endOffset, resume);
    yield* completeDisk((done) => log.truncateFullyAndStartAt(id.endOffset, done));
  }

  /** Accounts for record bytes appended or replayed since the latest snapshot. */
  addBytes(bytes: number): void {
    this.#bytesSinceSnapshot += bytes;
  }

  /**
   * Starts a snapshot if one is due. Called after each commit, and when the interval or retry timer fires.
   */
  onCommit(): void {
    if (this.#closed || this.#bytesSinceSnapshot === 0) return;
    const { maxBytesBetweenSnapshots, maxIntervalMs } = this.#limits;
    const { clock } = this.#environment;
    if (this.#bytesSinceSnapshot >= maxBytesBetweenSnapshots) this.#isDue = true;
    if (maxIntervalMs > 0 && clock.monotonicMs() >= this.#lastSnapshotMs + maxIntervalMs) this.#isDue = true;
    this.#checkTlsConfigs();
    if (this.#isDue) this.#maybeStartSnapshot();
    else if (maxIntervalMs > 0) this.#armTimer(this.#lastSnapshotMs + maxIntervalMs);
  }

  /**
   * The node needs its dynamic TLS settings to reach the quorum, so it cannot fetch them again. A snapshot is
   * their second copy, next to the log.
   */
  #checkTlsConfigs(): void {
    const image = this.#getContent()?.image;
    if (image === undefined) return;
    const tlsConfigs = describeTls(image.configs.of(ConfigResourceType.BROKER, String(this.#limits.nodeId)));
    if (tlsConfigs !== this.#tlsConfigs) this.#isDue = true;
    this.#tlsConfigs = tlsConfigs;
  }

  /** Cancels all timers and aborts any snapshot being written. */
  close(): void {
    this.#closed = true;
    const { clock } = this.#environment;
    if (this.#timer !== null) clock.cancel(this.#timer.handle);
    if (this.#cleanupTimer !== null) clock.cancel(this.#cleanupTimer);
    for (const timer of this.#pendingUnlinks.keys()) clock.cancel(timer);
    this.#pendingUnlinks.clear();
  }

  /** Schedules the next check for no later than `atMs`. */
  #armTimer(atMs: number): void {
    const { clock } = this.#environment;
    if (this.#timer !== null && this.#timer.atMs <= atMs) return;
    if (this.#timer !== null) clock.cancel(this.#timer.handle);
    const handle = clock.schedule(atMs, () => {
      this.#timer = null;
      this.onCommit();
    });
    this.#timer = { handle, atMs };
  }

  /**
   * Call before `close` during a clean shutdown. Writes a snapshot to speed up the next startup, provided
   * that it would hold significantly fewer records than the log since the last snapshot. The write is
   * abandoned if it grows too large or takes too long. `done` is called once in every case.
   */
  writeFinalSnapshot(done: () => void): void {
    const { clock } = this.#environment;
    const content = this.#closed || this.#writing ? null : this.#getContent();
    const lastEndOffset = this.store.latest?.endOffset ?? 0;
    const newRecords = (content?.image.provenance.offset ?? -1) + 1 - lastEndOffset;
    if (content === null || newRecords < FINAL_SNAPSHOT_MIN_SAVED_RECORDS) return done();
    const deadlineMs = clock.monotonicMs() + FINAL_SNAPSHOT_TIMEOUT_MS;
    return this.#startSnapshot(
      content,
      (records) =>
        records + FINAL_SNAPSHOT_MIN_SAVED_RECORDS <= newRecords && clock.monotonicMs() < deadlineMs,
      done,
    );
  }

  #maybeStartSnapshot(): void {
    const { clock } = this.#environment;
    if (this.#writing) return;
    if (clock.monotonicMs() < this.#retryAtMs) return this.#armTimer(this.#retryAtMs);
    const content = this.#getContent();
    if (content === null) return;
    // The latest snapshot already contains this image.
    if (content.image.provenance.offset < (this.store.latest?.endOffset ?? 0)) return;
    this.#startSnapshot(content, () => true);
  }

  #startSnapshot(content: SnapshotContent, shouldContinue: ShouldContinue, done?: () => void): void {
    const { clock } = this.#environment;
    this.#isDue = false;
    this.#bytesSinceSnapshot = 0;
    this.#lastSnapshotMs = clock.monotonicMs();
    this.#writing = true;
    runSteps(clock, this.#write(content, shouldContinue), (error) => {
      this.#writing = false;
      if (error === null) {
        this.#onChanged();
        this.#deleteOldSnapshots();
      } else this.#onWriteFailed(error);
      done?.();
    });
  }

  #onWriteFailed(error: unknown): void {
    if (!(error instanceof DiskError)) throw error;
    if (this.#closed) return;
    this.#logger.warn('Failed to write metadata snapshot; will retry', {
      event: 'metadata.snapshot_write_failed',
      error,
    });
    this.#isDue = true;
    // The counter was reset when the write started, and `onCommit` does nothing while it is zero.
    this.#bytesSinceSnapshot++;
    this.#retryAtMs = this.#environment.clock.monotonicMs() + CLEANUP_INTERVAL_MS;
    this.#armTimer(this.#retryAtMs);
  }

  *#write({ image, kraftVersion, voters }: SnapshotContent, shouldContinue: ShouldContinue): Steps<void> {
    const { clock, compute } = this.#environment;
    const { offset, epoch, timestampMs: lastContainedLogTimestampMs } = image.provenance;
    const id = { endOffset: offset + 1, epoch };
    const preamble = { lastContainedLogTimestampMs, kraftVersion, voters };
    const batchFields = { epoch: id.epoch, nowMs: clock.wallMs() };
    const writer = this.store.createWriter(id);
    let records = 0;
    const countedRecords = function* () {
      for (const record of image.toRecords()) {
        records++;
        yield record;
      }
    };
    for (const batch of encodeSnapshotBatches(preamble, countedRecords(), batchFields, compute)) {
      const error = yield* awaitDisk((done) => writer.append(batch, done));
      if (error !== null || this.#closed || !shouldContinue(records)) {
        writer.abort();
        if (error !== null) throw error;
        return;
      }
      yield;
    }
    yield* completeDisk((done) => writer.freeze(done));
    this.#timestamps.set(snapshotFileName(id), lastContainedLogTimestampMs);
    this.#logger.info('Wrote metadata snapshot', {
      event: 'metadata.snapshot_written',
      file: snapshotFileName(id),
      sizeBytes: writer.sizeBytes,
    });
  }

  // Retention.

  #scheduleCleanup(): void {
    const { clock } = this.#environment;
    this.#cleanupTimer = clock.schedule(clock.monotonicMs() + CLEANUP_INTERVAL_MS, () => {
      this.#scheduleCleanup();
      this.#deleteOldSnapshots();
    });
  }

  /**
   * Deletes the oldest snapshots while retention limits are exceeded, advancing the log start offset to the
   * oldest remaining snapshot. The latest snapshot is always kept.
   */
  #deleteOldSnapshots(): void {
    if (this.#closed || this.#log.offline) return;
    try {
      for (;;) {
        // A snapshot beyond the high watermark has been fetched but not yet installed.
        const [oldest, next] = this.store.ids.filter(({ endOffset }) => endOffset <= this.#log.highWatermark);
        if (oldest === undefined || next === undefined || !this.#isPastRetention(oldest)) return;
        this.#unlinkLater(this.store.markForDeletion(oldest));
        this.#log.advanceLogStart(next.endOffset);
        this.#onChanged();
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#logger.warn(
        'Failed to delete old metadata snapshots; the metadata log may exceed its retention limits',
        {
          event: 'metadata.retention_failed',
          error,
        },
      );
    }
  }

  #isPastRetention(id: SnapshotId): boolean {
    const { retentionBytes, retentionMs } = this.#limits;
    if (retentionMs >= 0 && this.#environment.clock.wallMs() - this.#timestampOf(id) > retentionMs)
      return true;
    if (retentionBytes < 0) return false;
    let totalBytes = this.#log.sizeBytes;
    for (const snapshotId of this.store.ids) totalBytes += this.store.sizeOf(snapshotId);
    return totalBytes > retentionBytes;
  }

  /**
   * Returns the timestamp of the snapshot's last record. Returns infinity if the snapshot header is corrupt,
   * so that the snapshot never expires by age.
   * @throws DiskError
   */
  #timestampOf(id: SnapshotId): number {
    const name = snapshotFileName(id);
    const cached = this.#timestamps.get(name);
    if (cached !== undefined) return cached;
    const reader = this.store.openReader(id);
    let timestampMs = Number.POSITIVE_INFINITY;
    try {
      timestampMs = readSnapshotPreamble(
        this.#sourceOf(reader),
        this.#environment.compute,
      ).lastContainedLogTimestampMs;
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
    } finally {
      reader.close();
    }
    this.#timestamps.set(name, timestampMs);
    return timestampMs;
  }

  #unlinkLater(unlink: () => void): void {
    const { clock } = this.#environment;
    const timer = clock.schedule(clock.monotonicMs() + this.#limits.deleteDelayMs, () => {
      this.#pendingUnlinks.delete(timer);
      try {
        unlink();
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        this.#logger.warn('Failed to delete old metadata snapshot file', {
          event: 'metadata.snapshot_delete_failed',
          error,
        });
      }
    });
    this.#pendingUnlinks.set(timer, unlink);
  }
}
