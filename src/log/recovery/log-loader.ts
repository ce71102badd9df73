import type { Logger } from '../../base/logger.ts';
import { ZERO_UUID, type Uuid } from '../../base/uuid.ts';
import { TXN_CHECKSUM_FILE, formatTxnChecksums, parseTxnChecksums } from '../index/txn-checksums.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import {
  CheckpointFormatError,
  formatEpochCheckpoint,
  parseEpochCheckpoint,
} from '../directory/checkpoint-file.ts';
import {
  LEADER_EPOCH_FILE,
  LOG_START_FILE,
  LOG_SUFFIX,
  METADATA_TOPIC,
  offsetFileName,
  offsetOfFileName,
  PARTITION_METADATA_FILE,
  REBUILT_EPOCHS_MARKER_FILE,
  SNAPSHOT_COPY_SUFFIX,
  SNAPSHOT_SUFFIX,
} from '../directory/file-names.ts';
import { HeaderEvidence, isHeaderEvidenceFile } from '../segment/header-evidence.ts';
import { IRREGULARITIES_FILE, Irregularities } from '../segment/irregularities.ts';
import type { PendingAppend } from '../append/pending-append.ts';
import { GAP_EVIDENCE_FILE, GapEvidence } from '../segment/gap-evidence.ts';
import { finishGapEvidence, reconcileGapEvidence } from './gap-loading.ts';
import { findUndecidedTransactions } from './undecided-transactions.ts';
import { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import { completeInterruptedOperations, removeSegmentFiles } from './interrupted-operations.ts';
import type { LoadedSegments, LoadContext, LoadRequest } from './load-context.ts';
import { LogOffsets } from '../log-offsets.ts';
import { recoverFrom, truncateFile } from './log-recovery.ts';
import type { LogResources } from '../log-resources.ts';
import { PartitionLog } from '../partition-log.ts';
import { parsePartitionMetadata } from '../directory/partition-metadata.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { SegmentList } from '../segment/segment-list.ts';
import { type Segment, createSegment } from '../segment/segment.ts';
import { SnapshotStore } from '../producer/snapshot-store.ts';
import type { DirectoryEntry } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';
import { checkFirstSnapshot, firstRetainedOffset, tieredStartOffset } from './tiered-loading.ts';
import { salvageTail } from './salvage.ts';
import { firstUnflushedSegment } from './unflushed-segments.ts';
import {
  checkSealedEnd,
  openUnlessSplit,
  recheckSealedEnd,
  scanSegment,
  rebuildCorruptTransactionIndexes,
} from './trusted-segments.ts';

/**
 * Opens the log in a partition directory. After a clean shutdown, the indexes are trusted and little is read.
 * Otherwise the log is validated from the recovery point on and truncated at the first invalid batch, and its
 * derived state is rebuilt. Needs exclusive use of `scanner`.
 * @throws DiskError after closing all files
 */
export function* loadLog(
  resources: LogResources,
  scanner: BatchScanner,
  request: LoadRequest,
): Steps<PartitionLog> {
  const entries = request.entries?.() ?? resources.environment.disk.list(request.location.path);
  // Without a boot ID, assume a power loss, unless the log is from Kafka and has no evidence for its gaps.
  const assumesPowerLoss =
    request.keepAfterGaps === 'all' &&
    request.directory.mayHaveLostWrites === null &&
    entries.some(({ name }) => isHeaderEvidenceFile(name));
  const effective: LoadRequest = assumesPowerLoss ? { ...request, keepAfterGaps: 'flushed' } : request;
  const context = yield* createLoadContext(resources, scanner, effective, entries);
  try {
    yield* reconcileGapEvidence(context, entries);
    const log = yield* load(context);
    const hasLostEpochs = context.hasLostEpochs && log.logEndOffset > 0;
    // The metadata log has no gaps, and no leader to ask.
    if (request.topic !== METADATA_TOPIC)
      log.corruption.setRebuiltEpochs(hasLostEpochs || context.files.has(REBUILT_EPOCHS_MARKER_FILE));
    return log;
  } catch (error) {
    for (const resource of context.opened) resource.close();
    throw error;
  }
}

function* load(context: LoadContext): Steps<PartitionLog> {
  const { resources, request, epochs, producers, snapshots, path } = context;
  epochs.irregularities = context.irregularities;
  let { segments, logEndOffset } = yield* loadSegments(context);
  const { disk, clock } = resources.environment;
  const { topicId, isWritten } = readTopicId(context);
  // If a log has no topic ID and ends below the checkpointed start offset, that offset belongs to a deleted
  // log with the same name.
  const isStartOffsetStale = topicId === ZERO_UUID && context.logStartOffset > logEndOffset;
  const localStartOffset = Math.max(
    isStartOffsetStale ? 0 : context.localStartOffset,
    segments[0]?.baseOffset ?? 0,
  );
  const hasLostRecords = reportMissingTail(context, logEndOffset);
  // No readable record is left, so restart with an empty segment at the log start offset.
  if (segments.length === 0 || logEndOffset < localStartOffset) {
    for (const segment of segments.toReversed()) segment.discard();
    segments = [createSegment(disk, path, localStartOffset, clock.wallMs())];
    for (const segment of segments) context.opened.push(segment);
    logEndOffset = localStartOffset;
    epochs.clear();
    producers.clear();
    if (localStartOffset > 0) yield* flushPartitionDirectory(context);
  }
  epochs.truncateFromEnd(logEndOffset);
  const isTiered = request.config.tiering !== null && !isStartOffsetStale;
  const start = isTiered ? Math.min(tieredStartOffset(context), localStartOffset) : localStartOffset;
  epochs.truncateFromStart(start);
  snapshots.removeAbove(logEndOffset);
  snapshots.removeStrays(new Set(segments.map((segment) => segment.baseOffset)));
  prepareForAppends(segments.at(-1) as Segment, logEndOffset);
  yield* finishGapEvidence(context, { segments, logEndOffset }, hasLostRecords);
  yield* findUndecidedTransactions(context, { segments, logEndOffset });
  const firstMissingOffset = Math.max(
    context.missingOffsets.reduce((a, b) => Math.min(a, b), Infinity),
    localStartOffset,
  );
  const offsets = loadedOffsets(context, segments, {
    start,
    localStart: localStartOffset,
    end: logEndOffset,
  });
  checkFirstSnapshot(context, offsets);
  return new PartitionLog(resources, {
    topic: request.topic,
    partition: request.partition,
    topicId,
    directory: request.directory,
    location: request.location,
    config: request.config,
    segments: new SegmentList(segments),
    epochs,
    irregularities: context.irregularities,
    producers,
    snapshots,
    offsets,
    txnChecksumsDirty: formatTxnChecksums(segments) !== context.txnChecksumText,
    epochsDirty: formatEpochCheckpoint(epochs.entries) !== context.epochText,
    needsMetadataWrite: !isWritten && topicId !== ZERO_UUID,
    directoryEntriesDirty: !request.trusted,
    gaps: context.gaps,
    headers: context.headers,
    missingOffset: firstMissingOffset < logEndOffset ? firstMissingOffset : null,
  });
}

/** @throws DiskError */
function loadedOffsets(
  { request, gaps }: LoadContext,
  segments: readonly Segment[],
  { start, localStart, end }: Pick<LogOffsets, 'start' | 'localStart' | 'end'>,
): LogOffsets {
  const { checkpointed, trusted } = request;
  // Offsets below the local start count as flushed, since the high watermark is never below it.
  const flushedEnd = trusted ? end : Math.max(Math.min(checkpointed.recoveryPoint, end), localStart);
  const highWatermark = Math.max(
    Math.min(checkpointed.highWatermark, gaps.unverifiedOffset ?? end),
    localStart,
  );
  const abortedEnd = segments
    .filter((_, i) => (segments[i + 1]?.baseOffset ?? end) > flushedEnd)
    .reduce((offset, { txnIndex }) => Math.max(offset, Math.min(txnIndex.lastOffset + 1, end)), 0);
  return new LogOffsets(
    { start, localStart, end, flushedEnd, highWatermark, abortedEnd },
    { ...checkpointed },
  );
}

/** @throws DiskError */
function prepareForAppends(active: Segment, logEndOffset: number): void {
  active.indexes.loadLastEntries();
  if (active.txnIndex.lastOffset < logEndOffset) return;
  // The entries of lost markers would abort the records that reuse their offsets.
  active.txnIndex.truncateTo(logEndOffset);
  active.indexes.loadLastEntries();
  active.markDirty();
}

/** Logs an error and returns true if the log ends below an offset that its own checkpoints record. */
function reportMissingTail(context: LoadContext, logEndOffset: number): boolean {
  const { recoveryPoint, highWatermark } = context.request.checkpointed;
  const expectedEndOffset = Math.max(recoveryPoint, highWatermark, context.logStartOffset);
  // A truncation into a gap leaves the log end offset past the last batch.
  if (context.gaps.explainsTailGap(logEndOffset, expectedEndOffset)) return false;
  const { request, files, logger, path } = context;
  // A crash during a full truncation leaves only the log start offset, which implies no flushed records.
  if (!request.trusted && recoveryPoint === 0 && highWatermark === 0) return false;
  // A crash right after a topic was recreated leaves the new log with the checkpoints of the deleted one.
  const wasWritten = logEndOffset > 0 || files.has(PARTITION_METADATA_FILE) || files.has(LEADER_EPOCH_FILE);
  if (!wasWritten && !request.trusted && request.defaultTopicId === undefined) {
    logger.warn(
      'Ignoring the checkpoints of an empty log; its topic was recreated or its files were removed',
      {
        event: 'log.stale_checkpoints_ignored',
        path,
        checkpointedOffset: expectedEndOffset,
      },
    );
    return false;
  }
  logger.error('Records are missing at the end of the log; check the disk', {
    event: 'log.records_missing_at_end',
    path,
    logEndOffset,
    promised: expectedEndOffset,
  });
  return true;
}

/**
 * Makes the name of a new first segment durable. The checkpoint omits a log start offset that equals that
 * segment's base offset, so the name may be its only record.
 * @throws DiskError
 */
function* flushPartitionDirectory({ resources, path }: LoadContext): Steps<void> {
  yield* completeDisk((done) => resources.environment.disk.flushDirectory(path, done));
}

function* createLoadContext(
  resources: LogResources,
  scanner: BatchScanner,
  request: LoadRequest,
  entries: readonly DirectoryEntry[],
): Steps<LoadContext> {
  const { disk, compute, logger } = resources.environment;
  const { path } = request.location;
  const files = yield* completeInterruptedOperations(resources.environment, path, scanner, entries);
  const baseOffsets = offsetsOf(files, LOG_SUFFIX);
  const textOf = (name: string): string | null =>
    files.has(name) ? disk.readFile(`${path}/${name}`).toString() : null;
  const epochText = textOf(LEADER_EPOCH_FILE);
  const txnChecksumText = textOf(TXN_CHECKSUM_FILE) ?? '';
  const partitionLogger = logger.child({ topic: request.topic, partition: request.partition });
  const checkpointedEpochs = readEpochs(epochText, partitionLogger);
  const headers = HeaderEvidence.load(disk, path, files.keys());
  const isCheckpointCorrupt = headers.contradictsCheckpoint(epochText ?? '', request.trusted, compute);
  const mayLackCheckpoint = epochText === null && isCheckpointOptional(headers, request);
  if (!isCheckpointCorrupt) headers.expectCheckpoint(epochText ?? '', compute);
  const listed = { resources, request, baseOffsets, files };
  const epochs = isCheckpointCorrupt ? null : usableEpochs(checkpointedEpochs, listed);
  const logStartOffset = validatedLogStartOffset(request, epochs, partitionLogger);
  const evidence = GapEvidence.parse(textOf(GAP_EVIDENCE_FILE) ?? '', compute);
  const retainedOffset = firstRetainedOffset(listed, evidence?.baseOffsets);
  const localStartOffset = Math.max(logStartOffset, retainedOffset);
  // Finish deleting the earlier segments. Some may already be gone, so the rest need not be contiguous.
  while (baseOffsets[1] !== undefined && baseOffsets[1] <= localStartOffset) {
    partitionLogger.info('Deleting segment below the log start offset', {
      event: 'log.segment_below_start_deleted',
      baseOffset: baseOffsets[0],
      logStartOffset,
    });
    removeSegmentFiles(disk, path, baseOffsets.shift() as number);
  }
  return {
    resources,
    request,
    path,
    scanner,
    opened: [],
    logger: partitionLogger,
    files,
    baseOffsets,
    logStartOffset,
    localStartOffset,
    producers: new ProducerStateManager<PendingAppend>(resources.producerExpiration),
    corruptTxnIndexes: new Set<number>(),
    incompleteReplays: new Set<number>(),
    snapshots: new SnapshotStore(
      disk,
      compute,
      request.location,
      offsetsOf(files, SNAPSHOT_SUFFIX),
    ).addCopies(offsetsOf(files, SNAPSHOT_COPY_SUFFIX)),
    txnChecksumText,
    txnChecksums: parseTxnChecksums(txnChecksumText),
    epochs: epochs ?? new LeaderEpochCache(),
    checkpointedEpochs: checkpointedEpochs ?? new LeaderEpochCache(),
    epochText: isCheckpointCorrupt ? '' : (epochText ?? formatEpochCheckpoint([])),
    needsEpochRebuild: epochs === null,
    hasLostEpochs: isCheckpointCorrupt || (checkpointedEpochs === null && !mayLackCheckpoint),
    irregularities: new Irregularities(textOf(IRREGULARITIES_FILE) ?? ''),
    headers,
    gaps: evidence?.gaps ?? new GapEvidence(),
    expectedBaseOffsets: evidence?.baseOffsets ?? null,
    missingOffsets: [],
  };
}

/** Whether the log is known never to have written its leader epoch checkpoint. */
function isCheckpointOptional(headers: HeaderEvidence, { checkpointed }: LoadRequest): boolean {
  return headers.exists && !headers.expectsCheckpoint && checkpointed.recoveryPoint <= 0;
}

function offsetsOf(files: LoadContext['files'], suffix: string): number[] {
  return [...files.keys()]
    .map((name) => offsetOfFileName(name, suffix))
    .filter((offset) => offset !== null)
    .sort((a, b) => a - b);
}

/**
 * Returns the checkpointed log start offset, unless it is corrupt. After a clean shutdown, the first leader
 * epoch starts at the log start offset. A higher checkpointed offset would delete valid records, so the start
 * of that epoch is returned instead.
 */
function validatedLogStartOffset(
  request: LoadRequest,
  epochs: LeaderEpochCache | null,
  logger: Logger,
): number {
  const { logStartOffset } = request.checkpointed;
  const first = epochs?.entries[0]?.startOffset ?? logStartOffset;
  if (!request.trusted || first >= logStartOffset) return logStartOffset;
  logger.warn(
    'Ignoring the checkpointed log start offset because the leader epoch cache starts at a lower offset; using that offset',
    {
      event: 'log.start_offset_checkpoint_ignored',
      file: LOG_START_FILE,
      logStartOffset,
      firstOffset: first,
    },
  );
  return first;
}

/** Returns the checkpointed epochs, or null if the file is missing or malformed. */
function readEpochs(text: string | null, logger: Logger): LeaderEpochCache | null {
  if (text === null) return null;
  try {
    return new LeaderEpochCache(parseEpochCheckpoint(text));
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    logger.warn('Failed to parse the leader epoch checkpoint; rebuilding it', {
      event: 'log.epoch_checkpoint_corrupt',
      error,
    });
    return null;
  }
}

/**
 * Returns the initial epoch cache, or null if it must be rebuilt from the batches. That is the case if a
 * non-empty log has a missing or malformed checkpoint, or if the checkpoint starts later than the log because
 * a crash undid a segment deletion.
 */
function usableEpochs(
  checkpointed: LeaderEpochCache | null,
  { request, baseOffsets, files }: Pick<LoadContext, 'request' | 'baseOffsets' | 'files'>,
): LeaderEpochCache | null {
  const isEmpty = baseOffsets.every((base) => files.get(offsetFileName(base, LOG_SUFFIX))?.sizeBytes === 0);
  if (checkpointed === null) return isEmpty ? new LeaderEpochCache() : null;
  const logStartOffset = Math.max(request.checkpointed.logStartOffset, baseOffsets[0] ?? 0);
  const startsTooLate = !request.trusted && (checkpointed.entries[0]?.startOffset ?? 0) > logStartOffset;
  return startsTooLate ? null : new LeaderEpochCache(checkpointed.entries);
}

/** Returns the topic ID in `partition.metadata`, or the default if the file is missing or corrupt. */
function readTopicId(context: LoadContext): { readonly topicId: Uuid; readonly isWritten: boolean } {
  const { files, path, logger, request, resources } = context;
  const fallback = { topicId: request.defaultTopicId ?? ZERO_UUID, isWritten: false };
  if (!files.has(PARTITION_METADATA_FILE)) return fallback;
  try {
    const text = resources.environment.disk.readFile(`${path}/${PARTITION_METADATA_FILE}`).toString();
    return { topicId: parsePartitionMetadata(text), isWritten: true };
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    logger.warn('Failed to parse partition.metadata; treating the file as missing', {
      event: 'log.partition_metadata_corrupt',
      error,
    });
    return fallback;
  }
}

/**
 * Opens the trusted segments, recovers the rest, and rebuilds the epochs and producer state up to the log
 * end.
 */
function* loadSegments(context: LoadContext): Steps<LoadedSegments> {
  const { request, needsEpochRebuild, baseOffsets } = context;
  const segments: Segment[] = [];
  // Counted from the end, because salvaging inserts segments.
  const unflushedCount = request.trusted
    ? 0
    : baseOffsets.length - firstUnflushedSegment(baseOffsets, request.checkpointed.recoveryPoint);
  let endOffset = baseOffsets[0] ?? 0;
  for (let i = 0; i < baseOffsets.length - unflushedCount; i++) {
    const segment = openUnlessSplit(context, i);
    // Unless a segment is scanned, it is assumed to end at the next segment's base offset.
    const isLast = i === baseOffsets.length - 1;
    const needsScan = segment === null || segment.sizeBytes === 0 || needsEpochRebuild;
    let end = needsScan || isLast ? yield* scanSegment(context, i, segment, endOffset) : null;
    if (end !== null && end.isTorn) {
      // A clean shutdown never leaves a segment in this state.
      context.logger.warn('Found invalid data in a flushed segment; truncating it to the last valid batch', {
        event: 'log.corrupt_after_clean_shutdown',
        segment: end.segment.file.path,
        logEndOffset: end.endOffset,
      });
      if (isLast) {
        end.segment.close();
        return yield* recoverLastSegment(context, {
          segments,
          logEndOffset: baseOffsets[i] as number,
        });
      }
      // An emptied segment still has its old index entries, which would be reported at every startup.
      if (end.segment === segment) {
        segment.close();
        end = { ...(yield* scanSegment(context, i, null, endOffset)), isTorn: true };
      }
      yield* salvageTail(context, end.segment, end.endOffset);
      truncateFile(context, end.segment, end.endOffset);
    }
    segments.push(end?.segment ?? (segment as Segment));
    if (!isLast && end !== null)
      checkSealedEnd(context, end.segment, end.endOffset, baseOffsets[i + 1] as number);
    else if (!isLast) recheckSealedEnd(context, segment as Segment, baseOffsets[i + 1] as number);
    endOffset = end?.endOffset ?? (baseOffsets[i + 1] as number);
    yield;
  }
  yield* rebuildCorruptTransactionIndexes(context, segments);
  return yield* recoverFrom(context, { segments, logEndOffset: endOffset });
}

/** Recovers the last segment from its start, while still trusting the earlier segments. */
function* recoverLastSegment(context: LoadContext, loaded: LoadedSegments): Steps<LoadedSegments> {
  const recoveryPoint = Math.min(context.request.checkpointed.recoveryPoint, loaded.logEndOffset);
  const request: LoadRequest = {
    ...context.request,
    keepAfterGaps: 'all',
    checkpointed: { ...context.request.checkpointed, recoveryPoint },
  };
  yield* rebuildCorruptTransactionIndexes(context, loaded.segments);
  return yield* recoverFrom({ ...context, request }, loaded);
}
