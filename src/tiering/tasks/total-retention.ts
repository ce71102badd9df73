/** Decides what `retention.ms`, `retention.bytes` and DeleteRecords remove from remote storage. */
import type { Steps } from '../../base/steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { findSegment, gapEnd, matchingEnd, nextUploadOffset } from '../metadata/lineage.ts';
import type { RemotePartition } from '../metadata/remote-partition.ts';
import { lastEpochOf, type RemoteSegment } from '../metadata/remote-segment.ts';
import { liveSegments } from './remote-deleter.ts';

interface LeaderView {
  readonly leaderEpoch: number;
  readonly nowMs: number;
  /** Whether copying has been disabled for so long that no upload will finish. */
  readonly hasCopyingStopped: boolean;
  /** Whether this leader has known an upload for so long that it cannot be a successor's. */
  readonly isOld: (upload: RemoteSegment) => boolean;
}

interface Extent {
  readonly segment: RemoteSegment;
  readonly endOffset: number;
  /** 0 if only a part of the segment counts. Overestimating the log's size would delete too much. */
  readonly sizeBytes: number;
}

/** Returns the log start offset that retention allows. It never passes a record that is not uploaded. */
export function* retainedStartOffset(
  remote: RemotePartition,
  log: PartitionLog,
  nowMs: number,
): Steps<number> {
  const { retentionBytes, cleanupPolicy } = log.config;
  let startOffset = log.logStartOffset;
  let excessBytes = -1;
  if (!cleanupPolicy.includes('delete')) return startOffset;
  if (retentionBytes >= 0 && remote.finishedBytes + log.sizeBytes >= retentionBytes)
    excessBytes = (yield* totalBytes(remote, log)) - retentionBytes;
  for (const { segment, endOffset, sizeBytes } of extentsFrom(remote, log, startOffset)) {
    excessBytes -= sizeBytes;
    if (endOffset > log.highWatermark || (excessBytes < 0 && !isExpired(segment, log, nowMs))) break;
    startOffset = endOffset;
    yield;
  }
  return startOffset;
}

function* totalBytes(remote: RemotePartition, log: PartitionLog): Steps<number> {
  let sizeBytes = 0;
  for (let offset = log.logStartOffset; ; offset = gapEnd(remote, log, offset)) {
    for (const extent of extentsFrom(remote, log, offset)) {
      sizeBytes += extent.sizeBytes;
      offset = extent.endOffset;
      yield;
    }
    if (offset >= log.localStartOffset) return sizeBytes + log.tier.measure(offset).sizeBytes;
  }
}

/** A corrupt segment is never uploaded, so it expires locally once it is the oldest. */
export function startOffsetAfterCorruption(log: PartitionLog, nowMs: number): number {
  const { tier, config, logStartOffset } = log;
  const endOffset = tier.segmentEnd(logStartOffset);
  const isOldest = logStartOffset === log.localStartOffset && config.cleanupPolicy.includes('delete');
  return isOldest && endOffset <= tier.breachedEndOffset(config, nowMs) ? endOffset : logStartOffset;
}

function* extentsFrom(remote: RemotePartition, log: PartitionLog, startOffset: number): Generator<Extent> {
  for (let offset = startOffset; ;) {
    const match = findSegment(remote, log, offset);
    if (match === null) return;
    const { segment, endOffset } = match;
    const isComplete = segment.startOffset === offset && segment.endOffset === endOffset;
    yield { segment, endOffset, sizeBytes: isComplete ? segment.sizeBytes : 0 };
    offset = endOffset;
  }
}

function isExpired({ maxTimestampMs }: RemoteSegment, { config }: PartitionLog, nowMs: number): boolean {
  const { retentionMs, cleanupPolicy } = config;
  return retentionMs >= 0 && nowMs - maxTimestampMs > retentionMs && cleanupPolicy.includes('delete');
}

/**
 * Returns the segments that no replica needs, oldest first. An unfinished upload of the log's records
 * qualifies only once finished ones cover it, because its leader may be about to finish it.
 */
export function obsoleteSegments(
  remote: RemotePartition,
  log: PartitionLog,
  { leaderEpoch, nowMs, hasCopyingStopped, isOld }: LeaderView,
): RemoteSegment[] {
  const { logStartOffset, config } = log;
  const uploadedEnd = nextUploadOffset(remote, log);
  const isObsolete = (segment: RemoteSegment, i: number): boolean => {
    if (config.tiering === null) return config.deletesRemoteOnDisable || segment.endOffset <= logStartOffset;
    const { startOffset, endOffset } = segment;
    if (endOffset <= logStartOffset) return true;
    const offset = Math.max(startOffset, logStartOffset);
    const isUnfinished = i >= remote.finished.length;
    if (isUnfinished && hasCopyingStopped) return true;
    if (isUnfinished && matchingEnd(segment, log, offset) < endOffset && isOld(segment)) return true;
    if (isUnfinished && matchingEnd(segment, log, offset) <= uploadedEnd && findSegment(remote, log, offset))
      return true;
    if (!isExpired(segment, log, nowMs) || matchingEnd(segment, log, offset) > offset) return false;
    // An unclean election has left the segment outside the log.
    return findSegment(remote, log, offset)?.segment !== segment;
  };
  // A later epoch shows that this broker is no longer the leader.
  return liveSegments(remote).filter(
    (segment, i) => isObsolete(segment, i) && lastEpochOf(segment) <= leaderEpoch,
  );
}
