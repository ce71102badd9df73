/** Checks that the store has the objects of a finished upload. */
import type { Steps } from '../../base/steps.ts';
import { ObjectStoreError } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { CompressedLog } from '../layout/compressed-log.ts';
import { verifyIndexes } from '../layout/index-checksums.ts';
import { segmentKeys } from '../layout/object-keys.ts';
import { fetchManifest, isStoredCorruption, probeObject } from '../layout/segment-objects.ts';
import { findSegment } from '../metadata/lineage.ts';
import type { RemotePartition } from '../metadata/remote-partition.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { TieringContext } from './tiering-context.ts';
import { MissingObjectError, TieringError } from './tiering-error.ts';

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
 * @param detectsCorruption whether a truncated object, or a corrupt manifest or index, counts as missing
 * @param needsIndexes false if only the batches will be read
 */
export function* checkObjects(
  { store, keyPrefix, compute }: TieringContext,
  remote: RemotePartition,
  segment: RemoteSegment,
  { detectsCorruption = false, needsIndexes = true } = {},
): Steps<TieringError | null> {
  const keys = segmentKeys(keyPrefix, remote, segment);
  let key = keys.manifest;
  try {
    const manifest =
      detectsCorruption && segment.sizeBytes > 0
        ? yield* fetchManifest(store, keys, segment.sizeBytes)
        : null;
    if (manifest === null) yield* probeObject(store, key);
    if (segment.sizeBytes === 0) return null;
    key = keys.indexes;
    if (needsIndexes)
      yield* manifest === null
        ? probeObject(store, key)
        : verifyIndexes({ store, compute, segment, keys, manifest });
    key = keys.log;
    const compressed = manifest && (yield* CompressedLog.open(compute, key, manifest));
    yield* probeObject(store, key, Math.max(1, compressed?.objectBytes ?? manifest?.sizeBytes ?? 1));
    return null;
  } catch (error) {
    const isCorrupt = detectsCorruption && isStoredCorruption(error);
    if (!isCorrupt && !(error instanceof ObjectStoreError && error.code === 'not-found')) throw error;
    if (!remote.isFinished(segment)) return new TieringError('canceled', `${key} has been deleted`);
    return new MissingObjectError(segment, isCorrupt ? (error as Error).message : missingMessage(key));
  }
}

function missingMessage(key: string): string {
  return `${key} is missing; the store and prefix must be the same on all brokers, and must not change`;
}
