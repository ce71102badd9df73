import type { Logger } from '../../base/logger.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { DirectoryEntry } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import {
  LOG_SUFFIX,
  METADATA_TOPIC,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
} from '../directory/file-names.ts';
import type { Irregularities } from '../segment/irregularities.ts';
import type { PendingAppend } from '../append/pending-append.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import type { CheckpointedOffsets } from '../log-offsets.ts';
import type { LogLocation } from '../directory/log-location.ts';
import type { LogResources } from '../log-resources.ts';
import type { GapEvidence } from '../segment/gap-evidence.ts';
import type { HeaderEvidence } from '../segment/header-evidence.ts';
import { OffsetIndex } from '../index/offset-index.ts';
import type { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { Segment } from '../segment/segment.ts';
import type { SnapshotStore } from '../producer/snapshot-store.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';
import { TimeIndex } from '../index/time-index.ts';
import type { TxnIndexChecksum, TransactionIndex } from '../index/transaction-index.ts';

/** Identifies a log to load, and carries the state known before its files are read. */
export interface LoadRequest {
  readonly topic: string;
  readonly partition: number;
  readonly directory: LogDirectory;
  /** The partition directory, which must exist. */
  readonly location: LogLocation;
  readonly config: LogConfig;
  /** Whether the last shutdown was clean, so that the files need no recovery. */
  readonly trusted: boolean;
  /** The checkpointed offsets, each 0 if its checkpoint has no entry for the log. */
  readonly checkpointed: CheckpointedOffsets;
  /** If not, `checkpointed.logStartOffset` is 0. */
  readonly hasLogStartEntry?: boolean;
  /** Called before corruption in `file` truncates the log. Throwing fails the load and keeps the records. */
  readonly beforeTruncation?: (endOffset: number, file: string, reason: string) => void;
  /**
   * Whether recovery keeps the segments after an offset gap; by default it deletes them. Use `all` if no
   * write can have been lost. Use `flushed` after a possible power loss, to keep them only if the gap is
   * legal or lies in the flushed part of the log.
   */
  readonly keepAfterGaps?: 'all' | 'flushed';
  /** The topic ID to use if `partition.metadata` is missing. */
  readonly defaultTopicId?: Uuid;
  /**
   * Returns a prefetched listing of the partition directory.
   * @throws DiskError
   */
  readonly entries?: () => readonly DirectoryEntry[];
  /** Called with the size of each recovered segment. */
  readonly onChecked?: (bytes: number) => void;
}

/** A file, index or segment. `close` is idempotent. */
export interface Closable {
  close(): void;
}

/** The state shared by the steps that load one log. */
export interface LoadContext {
  readonly resources: LogResources;
  readonly request: LoadRequest;
  readonly path: string;
  readonly scanner: BatchScanner;
  /** Everything opened so far, to be closed if the load fails. */
  readonly opened: Closable[];
  readonly logger: Logger;
  readonly files: Map<string, DirectoryEntry>;
  /** Base offsets of the segments, ascending. */
  readonly baseOffsets: number[];
  /** The checkpointed log start offset, after validation against the leader epochs. */
  readonly logStartOffset: number;
  /** Local segments below this offset were being deleted. At least `logStartOffset`. */
  readonly localStartOffset: number;
  readonly epochs: LeaderEpochCache;
  /** The epochs in the checkpoint. Empty if it is missing or malformed. */
  readonly checkpointedEpochs: LeaderEpochCache;
  readonly producers: ProducerStateManager<PendingAppend>;
  readonly snapshots: SnapshotStore;
  /** Base offsets of the trusted segments whose transaction index must be rebuilt. */
  readonly corruptTxnIndexes: Set<number>;
  /** Base offsets of the segments in which the producer state replay may have skipped corrupt batches. */
  readonly incompleteReplays: Set<number>;
  /** The expected transaction index checksums by base offset, and the file contents they were parsed from. */
  readonly txnChecksums: ReadonlyMap<number, TxnIndexChecksum>;
  readonly txnChecksumText: string;
  /** The contents of the leader epoch checkpoint, or an empty checkpoint if the file is missing. */
  readonly epochText: string;
  /** Whether the epochs must be rebuilt by scanning all batch headers. */
  readonly needsEpochRebuild: boolean;
  /** Whether the leader epoch checkpoint is corrupt, or is missing although the log may have had one. */
  readonly hasLostEpochs: boolean;
  readonly irregularities: Irregularities;
  readonly gaps: GapEvidence;
  readonly headers: HeaderEvidence;
  /** The segments that the gap evidence lists, or null if the log has no valid evidence. */
  readonly expectedBaseOffsets: readonly number[] | null;
  /** The first offset of each unexplained gap between segments, and of the corrupt batches found. */
  readonly missingOffsets: number[];
}

/** The segments loaded so far. */
export interface LoadedSegments {
  /** Open segments, oldest first. */
  readonly segments: Segment[];
  readonly logEndOffset: number;
}

/**
 * Returns the offset below which the log's last batch is trusted even if it follows an offset gap. Such a gap
 * could otherwise be a corrupt base offset, which no CRC covers.
 */
export function trustedEndOffset(context: LoadContext): number {
  const { headers, request } = context;
  if (!headers.exists) return plausibleEndOffset(context);
  return Math.max(headers.trustedEndOffset, request.checkpointed.cleaned);
}

function plausibleEndOffset({ request, irregularities }: LoadContext): number {
  const { config, checkpointed } = request;
  if (
    config.cleanupPolicy.includes('compact') ||
    checkpointed.cleaned > 0 ||
    irregularities.has('offset-gap')
  )
    return Number.POSITIVE_INFINITY;
  return Math.max(checkpointed.recoveryPoint, checkpointed.highWatermark);
}

function mayBeNewGap(context: LoadContext, start: number): boolean {
  const { request, gaps, scanner } = context;
  const { recoveryPoint } = request.checkpointed;
  if (request.trusted) return false;
  if (gaps.explainsTailGap(start, scanner.baseOffset)) return true;
  // A flushed batch cannot end above the recovery point.
  return scanner.lastOffset < (start < recoveryPoint ? recoveryPoint : plausibleEndOffset(context));
}

/** Whether the last batch may have moved down to `endOffset`, which would close the gap before it. */
function mayHideGap(context: LoadContext, endOffset: number): boolean {
  if (context.headers.trustedEndOffset > endOffset) return true;
  // A power loss may have kept the batch but not the header evidence.
  const { keepAfterGaps, checkpointed } = context.request;
  const isCheckpointed = endOffset === checkpointed.highWatermark || endOffset === checkpointed.recoveryPoint;
  return (
    keepAfterGaps === 'flushed' && !isCheckpointed && plausibleEndOffset(context) === Number.POSITIVE_INFINITY
  );
}

/** @throws DiskError */
function peekSegment(
  { baseOffsets, resources, path }: LoadContext,
  i: number,
): ReturnType<BatchScanner['peekNext']> {
  const baseOffset = baseOffsets[i];
  if (baseOffset === undefined) return null;
  const file = resources.environment.disk.open(`${path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`, 'read');
  try {
    return new BatchScanner(Buffer.alloc(2 * BATCH_HEADER_BYTES)).over(file, 0, file.sizeBytes).peekNext();
  } finally {
    file.close();
  }
}

/**
 * Returns the offset from which a decrease in the leader epoch indicates a stale batch, left over from a
 * truncation that a power loss undid.
 */
function staleFromOffset({ request, irregularities }: LoadContext): number {
  // Epochs never decrease in the metadata log, so a lower one is always stale.
  if (request.topic === METADATA_TOPIC) return 0;
  const acceptsLowerEpochs =
    request.trusted || request.keepAfterGaps === 'all' || irregularities.has('epoch-decrease');
  return acceptsLowerEpochs ? Number.POSITIVE_INFINITY : request.checkpointed.recoveryPoint;
}

/** Returns the recovery parameters for segment `i`. The previous segment ends at `previousEndOffset`. */
export function recoveryOptions(context: LoadContext, i: number, previousEndOffset: number) {
  return {
    previousEndOffset,
    nextSegmentOffset: context.baseOffsets[i + 1] ?? -1,
    trustedEndOffset: trustedEndOffset(context),
    mayBeNewGap: (start: number) => mayBeNewGap(context, start),
    mayHideGap: (endOffset: number) => mayHideGap(context, endOffset),
    peekNextSegment: () => peekSegment(context, i + 1),
    staleFromOffset: staleFromOffset(context),
    isMetadataLog: context.request.topic === METADATA_TOPIC,
    hasEpochDecrease: context.irregularities.has('epoch-decrease'),
    headers: context.headers,
    gaps: context.gaps,
    onCorruptHeader: (offset: number): void => void context.missingOffsets.push(offset),
    compute: context.resources.environment.compute,
    scanner: context.scanner,
    indexIntervalBytes: context.request.config.indexIntervalBytes,
    epochs: context.epochs,
    checkpointedEpochs: context.checkpointedEpochs,
  };
}

export function partitionFiles({ resources, path, files }: LoadContext) {
  return { disk: resources.environment.disk, path, files };
}

/**
 * Opens a segment with empty offset and time indexes, which recovery then fills.
 * @throws DiskError
 */
export function openUnindexed(context: LoadContext, baseOffset: number, txnIndex: TransactionIndex): Segment {
  const { path, files, resources, opened } = context;
  const { disk } = resources.environment;
  const logName = offsetFileName(baseOffset, LOG_SUFFIX);
  opened.push(txnIndex);
  const segment = new Segment({
    baseOffset,
    file: disk.open(`${path}/${logName}`, 'read-write'),
    // Do not truncate the index files yet: if the load is interrupted, the next one would trust an empty
    // index.
    offsetIndex: OffsetIndex.forRebuild(
      disk,
      `${path}/${offsetFileName(baseOffset, OFFSET_INDEX_SUFFIX)}`,
      baseOffset,
    ),
    timeIndex: TimeIndex.forRebuild(
      disk,
      `${path}/${offsetFileName(baseOffset, TIME_INDEX_SUFFIX)}`,
      baseOffset,
    ),
    txnIndex,
    createdMs: files.get(logName)?.modifiedMs ?? 0,
  });
  opened.push(segment);
  const timeIndexName = offsetFileName(baseOffset, TIME_INDEX_SUFFIX);
  // An empty segment needs no flush after a clean shutdown. After a crash, it may be the result of a
  // truncation that an earlier startup never flushed.
  const isEmpty = segment.file.sizeBytes === 0 && files.get(timeIndexName)?.sizeBytes === 0;
  if (isEmpty && context.request.trusted) segment.markFlushed();
  return segment;
}

/** Seals a segment and writes its rebuilt indexes, so that they need not stay in memory. */
export function* writeRebuiltIndexes(context: LoadContext, segment: Segment): Steps<void> {
  segment.seal();
  const error = yield* awaitDisk((done) => segment.replaceIndexes(done));
  if (error !== null)
    context.logger.warn('Failed to write rebuilt index files; record data is not affected', {
      event: 'index.rebuilt_write_failed',
      error,
    });
}
