/** Brings a replica's view of its remote records in line with the remote metadata. */
import { awaitResult, type Steps } from '../../base/steps.ts';
import { MAX_LISTED_KEYS, type ObjectStore, ObjectStoreError } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { parseManifestKey, partitionPrefix, type SegmentKeys, segmentKeys } from '../layout/object-keys.ts';
import { fetchManifest, indexesSize, MalformedManifestError } from '../layout/segment-objects.ts';
import { findSegment, gapEnd } from '../metadata/lineage.ts';
import type { RemotePartition } from '../metadata/remote-partition.ts';
import { epochsOf, type RemoteSegment, SegmentState } from '../metadata/remote-segment.ts';
import type { TieringContext } from './tiering-context.ts';
import { MissingObjectError, TieringError } from './tiering-error.ts';
import { isTruncation } from '../../io/object-store-errors.ts';
import { CompressedLog } from '../layout/compressed-log.ts';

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
  for (let afterKey = ''; ; ) {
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
  for (let offset = log.logStartOffset; offset < log.localStartOffset; ) {
    const match = findSegment(remote, log, offset);
    if (match === null) throw missingRecords(offset, gapEnd(remote, log, offset));
    yield;
    offset = Math.max(match.endOffset, log.logStartOffset);
  }
}

/**
 * Keeps a changed bucket or prefix from splitting a log between two stores.
 * @returns false if there is no remote-only segment to check
 * @throws TieringError if the store has neither the last nor the first of the remote-only segments
 */
export function* checkSameStore(
  context: TieringContext,
  remote: RemotePartition,
  log: PartitionLog,
): Steps<boolean> {
  const { logStartOffset, localStartOffset } = log;
  let failure: TieringError | null = null;
  for (const offset of logStartOffset < localStartOffset ? [localStartOffset - 1, logStartOffset] : []) {
    const match = findSegment(remote, log, offset);
    failure = match && (yield* checkObjects(context, remote, match.segment));
    if (failure === null) return match !== null;
  }
  if (failure !== null) throw failure;
  return false;
}

export function* hasAnyObject(
  { store, keyPrefix }: TieringContext,
  remote: RemotePartition,
  segment: RemoteSegment,
): Steps<boolean> {
  const { base } = segmentKeys(keyPrefix, remote, segment);
  return (yield* completeStore<string[]>((done) => store.list(base, '', done))).length > 0;
}

/**
 * Returns an error if the store works but lacks the segment.
 * @param checksLength whether an object of the wrong length counts as missing
 */
export function* checkObjects(
  context: TieringContext,
  remote: RemotePartition,
  segment: RemoteSegment,
  { checksLength = false } = {},
): Steps<TieringError | null> {
  const { store, keyPrefix } = context;
  const keys = segmentKeys(keyPrefix, remote, segment);
  const probe = (key: string, sizeBytes = 1): Steps<Buffer> =>
    completeStore((done) => store.get(key, { position: sizeBytes - 1, lengthBytes: 1 }, done));
  let key = keys.manifest;
  try {
    const sizes = checksLength && segment.sizeBytes > 0 ? yield* objectSizes(context, keys, segment) : null;
    if (sizes === null) yield* probe(key);
    for (const name of segment.sizeBytes > 0 ? (['indexes', 'log'] as const) : []) {
      key = keys[name];
      yield* probe(key, sizes?.[name]);
    }
    return null;
  } catch (error) {
    const isDamaged = checksLength && (isTruncation(error) || error instanceof MalformedManifestError);
    if (!isDamaged && !(error instanceof ObjectStoreError && error.code === 'not-found')) throw error;
    return remote.isFinished(segment)
      ? new MissingObjectError(segment, key, isDamaged)
      : new TieringError('canceled', `${key} has been deleted`);
  }
}

function* objectSizes(
  { store, compute }: TieringContext,
  keys: SegmentKeys,
  segment: RemoteSegment,
): Steps<Record<'indexes' | 'log', number>> {
  const manifest = yield* fetchManifest(store, keys, segment.sizeBytes);
  const compressed = yield* CompressedLog.open(compute, keys.log, manifest);
  const indexes = indexesSize(keys, manifest);
  if (indexes === 0 || (yield* isLongerThan(store, keys.indexes, indexes)))
    throw new MalformedManifestError(`${keys.manifest} omits the end of ${keys.indexes}`);
  return { indexes, log: Math.max(1, compressed?.objectBytes ?? manifest.sizeBytes) };
}

function* isLongerThan(store: ObjectStore, key: string, sizeBytes: number): Steps<boolean> {
  // The range overlaps an object of the expected size, so that the store does not count a failed request.
  const outcome = yield* awaitResult<Buffer | ObjectStoreError>((done) =>
    store.get(key, { position: sizeBytes - 1, lengthBytes: 2 }, done),
  );
  if (!(outcome instanceof ObjectStoreError)) return true;
  if (outcome.code === 'truncated' || outcome.code === 'not-found') return false;
  throw outcome;
}

function missingRecords(offset: number, endOffset: number): TieringError {
  return new TieringError('missing', `no segment is known for offsets ${offset} to ${endOffset - 1}`);
}
