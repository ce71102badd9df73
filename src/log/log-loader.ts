import type { Logger } from '../base/logger.ts';
import { ZERO_UUID, type Uuid } from '../base/uuid.ts';
import { ABORTED_CHECKSUM_FILE, formatAbortedChecksums, parseAbortedChecksums } from './aborted-checksums.ts';
import type { BatchScanner } from './batch-scanner.ts';
import { CheckpointFormatError, formatEpochCheckpoint, parseEpochCheckpoint } from './checkpoint-file.ts';
import {
  LEADER_EPOCH_FILE,
  LOG_START_FILE,
  LOG_SUFFIX,
  offsetFileName,
  offsetOfFileName,
  PARTITION_METADATA_FILE,
  SNAPSHOT_SUFFIX,
} from './file-names.ts';
import { IRREGULARITIES_FILE, Irregularities } from './irregularities.ts';
import type { LaneEntry } from './lane-entry.ts';
import { LeaderEpochCache } from './leader-epoch-cache.ts';
import { clearLeftovers, orphanedBases, removeSegmentFiles } from './leftovers.ts';
import type { Found, Loading, LoadRequest } from './log-loading.ts';
import { LogOffsets } from './log-offsets.ts';
import { recoverFrom } from './log-recovery.ts';
import type { LogResources } from './log-resources.ts';
import { PartitionLog } from './partition-log.ts';
import { parsePartitionMetadata } from './partition-metadata.ts';
import { ProducerState } from './producer-state.ts';
import { SegmentList } from './segment-list.ts';
import { type Segment, createSegment } from './segment.ts';
import { SnapshotStore } from './snapshot-store.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { type Steps } from '../base/steps.ts';
import { suspectFrom } from './suspect-segments.ts';
import {
  checkSealedEnd,
  openSegment,
  openWhole,
  rebuildTransactions,
  storedIndexedOffset,
} from './trusted-segments.ts';

/**
 * Opens the log in a partition directory (docs/formats.md §14). After a clean shutdown, the indexes are
 * trusted and little is read. Otherwise the log is validated from the recovery point on and truncated at the
 * first invalid batch, and its derived state is rebuilt. Needs exclusive use of `scanner`.
 * @throws DiskError after closing all files
 */
export function* loadLog(
  resources: LogResources,
  scanner: BatchScanner,
  request: LoadRequest,
): Steps<PartitionLog> {
  const loading = yield* prepare(resources, scanner, request);
  try {
    return yield* load(loading);
  } catch (error) {
    for (const one of loading.opened) one.close();
    throw error;
  }
}

function* load(loading: Loading): Steps<PartitionLog> {
  const { resources, request, epochs, producers, snapshots, path } = loading;
  epochs.onDecrease = () => loading.irregularities.add('epoch-decrease');
  const found = yield* loadSegments(loading);
  const { disk, clock } = resources.environment;
  let { segments, logEndOffset } = found;
  const { checkpointed } = request;
  const { topicId, isWritten } = readTopicId(loading);
  // If a log has no topic ID and ends below the checkpointed start offset, that offset belongs to a deleted
  // log with the same name.
  const isInherited = topicId === ZERO_UUID && loading.logStartOffset > logEndOffset;
  const logStartOffset = Math.max(isInherited ? 0 : loading.logStartOffset, segments[0]?.baseOffset ?? 0);
  const promised = Math.max(checkpointed.recoveryPoint, checkpointed.highWatermark, loading.logStartOffset);
  const lacksRecords = logEndOffset < promised;
  if (lacksRecords)
    loading.logger.error('Records are missing at the end of the log', {
      event: 'log.records_missing_at_end',
      path,
      logEndOffset,
      promised,
    });
  if (segments.length === 0 || logEndOffset < logStartOffset) {
    for (const segment of segments.toReversed()) segment.discard();
    segments = [createSegment(disk, path, logStartOffset, clock.wallMs())];
    loading.opened.push(...segments);
    logEndOffset = logStartOffset;
    epochs.clear();
    producers.clear();
    if (logStartOffset > 0) yield* makeNamesDurable(loading);
  }
  epochs.truncateFromEnd(logEndOffset);
  epochs.truncateFromStart(logStartOffset);
  snapshots.removeAbove(logEndOffset);
  snapshots.removeStrays(new Set(segments.map((segment) => segment.baseOffset)));
  (segments.at(-1) as Segment).indexes.holdLast();
  return new PartitionLog(resources, {
    topic: request.topic,
    partition: request.partition,
    topicId,
    directory: request.directory,
    place: request.place,
    config: request.config,
    segments: new SegmentList(segments),
    epochs,
    irregularities: loading.irregularities,
    producers,
    snapshots,
    offsets: new LogOffsets(
      {
        start: logStartOffset,
        end: logEndOffset,
        // Offsets below the log start count as flushed, since the high watermark is never below it.
        flushedEnd: request.trusted
          ? logEndOffset
          : Math.max(Math.min(checkpointed.recoveryPoint, logEndOffset), logStartOffset),
        highWatermark: Math.max(Math.min(checkpointed.highWatermark, logEndOffset), logStartOffset),
      },
      { ...checkpointed },
    ),
    abortedDirty: formatAbortedChecksums(segments) !== loading.abortedText,
    epochsDirty: formatEpochCheckpoint(epochs.entries) !== loading.epochText,
    writeMetadata: !isWritten && topicId !== ZERO_UUID,
    entriesDirty: !request.trusted,
    lacksRecords: lacksRecords && request.trusted,
  });
}

/**
 * The checkpoint omits a log start offset that equals the first segment's base offset, so the file name must
 * be durable. @throws DiskError
 */
function* makeNamesDurable({ resources, path }: Loading): Steps<void> {
  const error = yield* awaitDisk((done) => resources.environment.disk.flushDirectory(path, done));
  if (error !== null) throw error;
}

function* prepare(resources: LogResources, scanner: BatchScanner, request: LoadRequest): Steps<Loading> {
  const { disk, compute, logger } = resources.environment;
  const { path } = request.place;
  const entries = request.entries?.() ?? disk.list(path);
  const files = yield* clearLeftovers(resources.environment, path, scanner, entries);
  const offsetsOf = (suffix: string): number[] =>
    [...files.keys()]
      .map((name) => offsetOfFileName(name, suffix))
      .filter((offset) => offset !== null)
      .sort((a, b) => a - b);
  const bases = offsetsOf(LOG_SUFFIX);
  const textOf = (name: string): string | null =>
    files.has(name) ? disk.readFile(`${path}/${name}`).toString() : null;
  const epochText = textOf(LEADER_EPOCH_FILE);
  const abortedText = textOf(ABORTED_CHECKSUM_FILE) ?? '';
  const logOf = logger.child({ topic: request.topic, partition: request.partition });
  const checkpointedEpochs = readEpochs(epochText, logOf);
  const epochs = usableEpochs(checkpointedEpochs, { request, bases, files });
  const logStartOffset = logStartOf(request, epochs, logOf);
  // Finish deleting segments below the log start offset. Some may already be gone, so the rest need not be
  // contiguous.
  while (bases[1] !== undefined && bases[1] <= logStartOffset) {
    logOf.info('Deleting segment below the log start offset', {
      event: 'log.segment_below_start_deleted',
      baseOffset: bases[0],
      logStartOffset,
    });
    removeSegmentFiles(disk, path, bases.shift() as number);
  }
  const irregularities = new Irregularities(textOf(IRREGULARITIES_FILE) ?? '');
  // An orphaned index before the last segment indicates a lost segment. A crash during a roll or truncation
  // leaves orphans only after the last segment.
  for (const orphan of orphanedBases(entries)) {
    const next = bases.findIndex((base) => base > orphan);
    if (next > 0) irregularities.add(`lost-after ${bases[next - 1] as number}`);
  }
  return {
    resources,
    request,
    path,
    scanner,
    opened: [],
    logger: logOf,
    files,
    bases,
    logStartOffset,
    producers: new ProducerState<LaneEntry>(resources.producerExpiration),
    lostTransactions: new Set<number>(),
    snapshots: new SnapshotStore(disk, compute, request.place, offsetsOf(SNAPSHOT_SUFFIX)),
    abortedText,
    abortedChecksums: parseAbortedChecksums(abortedText),
    epochs: epochs ?? new LeaderEpochCache(),
    checkpointedEpochs: checkpointedEpochs ?? new LeaderEpochCache(),
    epochText: epochText ?? formatEpochCheckpoint([]),
    epochsLost: epochs === null,
    irregularities,
  };
}

/**
 * Returns the checkpointed log start offset. After a clean shutdown, the first leader epoch starts there too.
 * A higher checkpoint is corrupt, and is ignored because it would delete valid records.
 */
function logStartOf(request: LoadRequest, epochs: LeaderEpochCache | null, logger: Logger): number {
  const { logStartOffset } = request.checkpointed;
  const first = epochs?.entries[0]?.startOffset ?? logStartOffset;
  if (!request.trusted || first >= logStartOffset) return logStartOffset;
  logger.warn(
    'Checkpointed log start offset is ahead of the leader epoch cache; using the start offset of the first epoch',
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
 * Returns the initial epoch cache, or null if it must be rebuilt from the batches. That is the case if the
 * checkpoint is missing, or starts later than the log because a crash undid a segment deletion.
 */
function usableEpochs(
  checkpointed: LeaderEpochCache | null,
  { request, bases, files }: Pick<Loading, 'request' | 'bases' | 'files'>,
): LeaderEpochCache | null {
  const isEmpty = bases.every((base) => files.get(offsetFileName(base, LOG_SUFFIX))?.sizeBytes === 0);
  if (checkpointed === null) return isEmpty ? new LeaderEpochCache() : null;
  const logStartOffset = Math.max(request.checkpointed.logStartOffset, bases[0] ?? 0);
  const isShort = !request.trusted && (checkpointed.entries[0]?.startOffset ?? 0) > logStartOffset;
  return isShort ? null : new LeaderEpochCache(checkpointed.entries);
}

/** Returns the topic ID in `partition.metadata`, or the default if the file is missing or corrupt. */
function readTopicId(loading: Loading): { readonly topicId: Uuid; readonly isWritten: boolean } {
  const { files, path, logger, request, resources } = loading;
  const otherwise = { topicId: request.defaultTopicId ?? ZERO_UUID, isWritten: false };
  if (!files.has(PARTITION_METADATA_FILE)) return otherwise;
  try {
    const text = resources.environment.disk.readFile(`${path}/${PARTITION_METADATA_FILE}`).toString();
    return { topicId: parsePartitionMetadata(text), isWritten: true };
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    logger.warn('Failed to parse partition.metadata', { event: 'log.partition_metadata_corrupt', error });
    return otherwise;
  }
}

/**
 * Opens the trusted segments, recovers the rest, and rebuilds the epochs and producer state up to the log
 * end.
 */
function* loadSegments(loading: Loading): Steps<Found> {
  const { request, epochsLost, bases } = loading;
  const segments: Segment[] = [];
  const firstSuspect = request.trusted
    ? bases.length
    : suspectFrom(bases, request.checkpointed.recoveryPoint);
  let endOffset = bases[0] ?? 0;
  for (let i = 0; i < firstSuspect; i++) {
    const segment = openSegment(loading, bases[i] as number);
    // Unless a segment is scanned, it is assumed to end at the next segment's base offset.
    const isLast = i === bases.length - 1;
    const needsEnd = segment === null || segment.sizeBytes === 0 || epochsLost;
    const indexedOffset = needsEnd && !isLast ? storedIndexedOffset(loading, bases[i] as number) : -1;
    const end = needsEnd || isLast ? yield* openWhole(loading, i, segment, endOffset) : null;
    if (end !== null && end.torn) {
      // A clean shutdown never leaves a segment in this state.
      loading.logger.warn(
        'Segment is inconsistent despite a clean shutdown; truncating at the first invalid batch, if any',
        {
          event: 'log.corrupt_after_clean_shutdown',
          segment: end.segment.file.path,
          logEndOffset: end.endOffset,
        },
      );
      if (isLast) {
        end.segment.close();
        return yield* recoverLast(loading, bases, { segments, logEndOffset: bases[i] as number });
      }
      end.segment.file.truncate(end.segment.sizeBytes);
      end.segment.markChanged();
    }
    segments.push(end?.segment ?? (segment as Segment));
    if (!isLast && end !== null) checkSealedEnd(loading, end, indexedOffset, bases[i + 1] as number);
    endOffset = end?.endOffset ?? (bases[i + 1] as number);
    yield;
  }
  yield* rebuildTransactions(loading, segments);
  return yield* recoverFrom(loading, bases, firstSuspect, { segments, logEndOffset: endOffset });
}

/** Recovers the last segment from its start, while still trusting the earlier segments. */
function* recoverLast(loading: Loading, bases: readonly number[], before: Found): Steps<Found> {
  const recoveryPoint = Math.min(loading.request.checkpointed.recoveryPoint, before.logEndOffset);
  const request = { ...loading.request, checkpointed: { ...loading.request.checkpointed, recoveryPoint } };
  yield* rebuildTransactions(loading, before.segments);
  return yield* recoverFrom({ ...loading, request }, bases, bases.length - 1, before);
}
