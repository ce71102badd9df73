/** Brings a replica's view of its remote records in line with the remote metadata. */
import type { Steps } from '../../base/steps.ts';
import { MAX_LISTED_KEYS } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { parseManifestKey, partitionPrefix } from '../layout/object-keys.ts';
import { findSegment, gapEnd } from '../metadata/lineage.ts';
import type { RemotePartition } from '../metadata/remote-partition.ts';
import { epochsOf, type RemoteSegment, SegmentState } from '../metadata/remote-segment.ts';
import type { TieringContext } from './tiering-context.ts';
import { TieringError } from './tiering-error.ts';

/** Restores the leader epochs of the remote records after the epoch checkpoint was lost, newest first. */
export function* restoreEpochs(remote: RemotePartition, log: PartitionLog): Steps<void> {
  const { tier } = log;
  while (!log.offline && !log.isTruncating) {
    const { epoch, startOffset } = tier.epochs[0] ?? { epoch: Infinity, startOffset: log.logEndOffset };
    if (startOffset <= log.logStartOffset || startOffset > log.localStartOffset) return;
    // Unclean elections can leave several candidates. One that shares a record with the log is certain.
    const rank = (segment: RemoteSegment): number =>
      epochAt(segment, startOffset) === epoch ? Number.MAX_SAFE_INTEGER : epochAt(segment, startOffset - 1);
    const [segment] = [...remote.containing(startOffset - 1)]
      .filter((candidate) => epochAt(candidate, startOffset - 1) <= epoch)
      .sort((a, b) => rank(b) - rank(a));
    if (segment === undefined || epochAt(segment, startOffset - 1) < 0) return;
    tier.restoreEpochs(epochsOf(segment).filter((entry) => entry.startOffset < startOffset));
    yield;
  }
}

function epochAt(segment: RemoteSegment, offset: number): number {
  return epochsOf(segment).findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1;
}

/**
 * Returns the first offset that still exists. The log start offset is lower if this replica has missed a
 * former leader's deletion.
 * @throws TieringError if the store has records there whose metadata is lost
 */
export function* firstExistingOffset(
  context: TieringContext,
  remote: RemotePartition,
  log: PartitionLog,
): Steps<number> {
  const hasGap = (): boolean =>
    log.logStartOffset < log.localStartOffset && findSegment(remote, log, log.logStartOffset) === null;
  if (hasGap()) yield* context.metadataLog.commit(log, []);
  if (!hasGap()) return log.logStartOffset;
  const { logStartOffset } = log;
  const endOffset = gapEnd(remote, log, logStartOffset);
  if (remote.deletedEndOffset > logStartOffset) return Math.min(remote.deletedEndOffset, endOffset);
  if (yield* hasManifestBelow(context, remote, endOffset)) throw missingRecords(logStartOffset, endOffset);
  return endOffset;
}

function* hasManifestBelow(
  { store, keyPrefix }: TieringContext,
  remote: RemotePartition,
  offset: number,
): Steps<boolean> {
  const prefix = partitionPrefix(keyPrefix, remote);
  for (let afterKey = ''; ;) {
    const keys = yield* completeStore<string[]>((done) => store.list(prefix, afterKey, done));
    for (const { startOffset, id } of keys.flatMap((key) => parseManifestKey(key) ?? [])) {
      if (startOffset >= offset) return false;
      const isDeleted = remote.pending.get(id)?.state === SegmentState.DELETE_STARTED;
      if (startOffset >= remote.deletedEndOffset && !isDeleted) return true;
    }
    if (keys.length < MAX_LISTED_KEYS) return false;
    afterKey = keys.at(-1) as string;
  }
}

/** @throws TieringError unless every offset below the local start offset has a remote segment */
export function* checkContiguous(remote: RemotePartition, log: PartitionLog): Steps<void> {
  for (let offset = log.logStartOffset; offset < log.localStartOffset;) {
    const match = findSegment(remote, log, offset);
    if (match === null) throw missingRecords(offset, gapEnd(remote, log, offset));
    yield;
    offset = Math.max(match.endOffset, log.logStartOffset);
  }
}

function missingRecords(offset: number, endOffset: number): TieringError {
  return new TieringError('missing', `no segment is known for offsets ${offset} to ${endOffset - 1}`);
}
