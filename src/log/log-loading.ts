import type { Logger } from '../base/logger.ts';
import type { Uuid } from '../base/uuid.ts';
import type { DirectoryEntry } from '../io/disk.ts';
import type { BatchScanner } from './batch-scanner.ts';
import {
  LOG_SUFFIX,
  METADATA_TOPIC,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
} from './file-names.ts';
import type { Irregularities } from './irregularities.ts';
import type { LaneEntry } from './lane-entry.ts';
import type { LeaderEpochCache } from './leader-epoch-cache.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDirectory } from './log-directory.ts';
import type { CheckpointedOffsets } from './log-offsets.ts';
import type { LogPlace } from './log-place.ts';
import type { LogResources } from './log-resources.ts';
import { isCompacted } from './offset-gaps.ts';
import { OffsetIndex } from './offset-index.ts';
import type { ProducerState } from './producer-state.ts';
import { Segment } from './segment.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { type Steps } from '../base/steps.ts';
import { TimeIndex } from './time-index.ts';
import type { AbortedChecksum, TransactionIndex } from './transaction-index.ts';

/** Which log is to be loaded, and what is known of it. */
export interface LoadRequest {
  readonly topic: string;
  readonly partition: number;
  readonly directory: LogDirectory;
  /** The partition's directory; it exists. */
  readonly place: LogPlace;
  readonly config: LogConfig;
  /** True if the last stop was clean: everything in the files is as it was left. */
  readonly trusted: boolean;
  /** From the checkpoints, 0 where they do not name the log. */
  readonly checkpointed: CheckpointedOffsets;
  /**
   * True if the log must be whole: what is damaged is refused and left as it is, where it would else be cut.
   */
  readonly refusesDamage?: boolean;
  /**
   * Which segments recovery keeps behind a gap in the offsets: all (nothing that was written can be lost, so
   * a cleaner left the gap), or those only that a compaction explains, as a loss of power may have taken the
   * end of the segment before. None if left out.
   */
  readonly keepsBehindGaps?: 'all' | 'compacted';
  /** Told when segments were kept behind a gap. */
  readonly onGap?: () => void;
  /** Topic id if `partition.metadata` is missing. */
  readonly defaultTopicId?: Uuid;
  /** What is in the partition's directory, if it has been listed. @throws DiskError */
  readonly entries?: () => readonly DirectoryEntry[];
  /** Told of bytes that were checked. */
  readonly onChecked?: (bytes: number) => void;
}

/** A file, an index or a segment. Closing it twice does no harm. */
export interface Closable {
  close(): void;
}

/** Work on one directory. */
export interface Loading {
  readonly resources: LogResources;
  readonly request: LoadRequest;
  readonly path: string;
  readonly scanner: BatchScanner;
  /** What was opened so far, to be closed if the log cannot be loaded. */
  readonly opened: Closable[];
  readonly logger: Logger;
  readonly files: Map<string, DirectoryEntry>;
  /** Base offsets of the segments, ascending. */
  readonly bases: readonly number[];
  /** As far as the checkpoints can be believed. */
  readonly logStartOffset: number;
  readonly epochs: LeaderEpochCache;
  /** The epochs as the checkpoint has them; none if it cannot be read. */
  readonly checkpointedEpochs: LeaderEpochCache;
  readonly producers: ProducerState<LaneEntry>;
  readonly snapshots: SnapshotStore;
  /** Base offsets of trusted segments whose transaction index cannot be right. */
  readonly lostTransactions: Set<number>;
  /** What the transaction indexes should be, by base offset, and the text that says it. */
  readonly abortedChecksums: ReadonlyMap<number, AbortedChecksum>;
  readonly abortedText: string;
  /** The text of the leader epoch checkpoint; that of none when it is missing. */
  readonly epochText: string;
  /** True if the epochs must be found by going through all headers. */
  readonly epochsLost: boolean;
  readonly irregularities: Irregularities;
}

/** What a log is made of, as far as it has been gone through. */
export interface Found {
  /** Open, oldest first. */
  readonly segments: Segment[];
  readonly logEndOffset: number;
}

/** A last batch that follows a gap is trusted if it ends at or below this offset. */
export function trustedEndOffset({ request, irregularities }: Loading): number {
  const { config, checkpointed } = request;
  if (isCompacted({ config, offsets: checkpointed }) || irregularities.has('offset-gap'))
    return Number.POSITIVE_INFINITY;
  return Math.max(checkpointed.recoveryPoint, checkpointed.highWatermark);
}

/** See `RecoveryContext.staleFromOffset`. */
function staleFromOffset({ request, irregularities }: Loading): number {
  if (request.topic === METADATA_TOPIC) return 0;
  const keepsAll =
    request.trusted || request.keepsBehindGaps === 'all' || irregularities.has('epoch-decrease');
  return keepsAll ? Number.POSITIVE_INFINITY : request.checkpointed.recoveryPoint;
}

/** How segment `i` is gone through, where the last batch before it ends at `previousEndOffset`. */
export function contextOf(loading: Loading, i: number, previousEndOffset: number) {
  return {
    previousEndOffset,
    nextSegmentOffset: loading.bases[i + 1] ?? -1,
    trustedEndOffset: trustedEndOffset(loading),
    staleFromOffset: staleFromOffset(loading),
    hasOrderedEpochs: loading.request.topic === METADATA_TOPIC,
    compute: loading.resources.environment.compute,
    scanner: loading.scanner,
    indexIntervalBytes: loading.request.config.indexIntervalBytes,
    epochs: loading.epochs,
    checkpointedEpochs: loading.checkpointedEpochs,
  };
}

/** The files of the log, for those that open some of them. */
export function filesOf({ resources, path, files }: Loading) {
  return { disk: resources.environment.disk, path, files };
}

/** The segment with empty indexes of batches, to be gone through. @throws DiskError */
export function openUnindexed(loading: Loading, baseOffset: number, txnIndex: TransactionIndex): Segment {
  const { path, files, resources, opened } = loading;
  const { disk } = resources.environment;
  const logName = offsetFileName(baseOffset, LOG_SUFFIX);
  opened.push(txnIndex);
  const segment = new Segment({
    baseOffset,
    file: disk.open(`${path}/${logName}`, 'read-write'),
    // The file is not emptied now: an empty index would be trusted if the log has to be loaded again.
    offsetIndex: OffsetIndex.rebuilt(
      disk,
      `${path}/${offsetFileName(baseOffset, OFFSET_INDEX_SUFFIX)}`,
      baseOffset,
    ),
    timeIndex: TimeIndex.rebuilt(
      disk,
      `${path}/${offsetFileName(baseOffset, TIME_INDEX_SUFFIX)}`,
      baseOffset,
    ),
    txnIndex,
    createdMs: files.get(logName)?.modifiedMs ?? 0,
  });
  opened.push(segment);
  const timeName = offsetFileName(baseOffset, TIME_INDEX_SUFFIX);
  // After a crash an empty file may have been cut by a start that did not live to make that durable.
  const isEmpty = segment.file.sizeBytes === 0 && files.get(timeName)?.sizeBytes === 0;
  if (isEmpty && loading.request.trusted) segment.markFlushed();
  return segment;
}

/** Writes the rebuilt indexes of a sealed segment, so that they need not stay in memory. */
export function* replaceIndexes(loading: Loading, segment: Segment): Steps<void> {
  segment.seal();
  const error = yield* awaitDisk((done) => segment.replaceIndexes(done));
  if (error !== null)
    loading.logger.warn('Failed to write rebuilt indexes', { event: 'index.rebuilt_write_failed', error });
}
