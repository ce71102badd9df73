/**
 * Checksums of the remote indexes that affect results (ADR 13). The offset and time indexes only speed up
 * lookups, and have none.
 */
import type { Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import type { ObjectStore } from '../../io/object-store.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { SegmentKeys } from './object-keys.ts';
import { checkIndexRanges, fetchIndexes, type Manifest, RemoteFormatError } from './segment-objects.ts';

/** The indexes that each checksum covers, in order. */
const COVERED = {
  txnIndexCrc: ['transaction'],
  endStateCrc: ['producerSnapshot', 'leaderEpoch'],
} as const;
type Checksum = keyof typeof COVERED;
type Covered<C extends Checksum> = (typeof COVERED)[C][number];

export interface IndexSource {
  readonly store: ObjectStore;
  readonly compute: Compute;
  readonly segment: RemoteSegment;
  readonly keys: SegmentKeys;
  /** Downloaded if it is not given. */
  readonly manifest?: Manifest;
}

/** Returns the CRC-32C as a signed integer, as in the metadata record. */
export function checksumOf<C extends Checksum>(
  compute: Compute,
  checksum: C,
  indexes: Readonly<Record<Covered<C>, Buffer | null>>,
): number {
  let crc = 0;
  for (const name of COVERED[checksum] as readonly Covered<C>[]) {
    const index = indexes[name];
    if (index !== null) crc = compute.crc32c(index, 0, index.length, crc);
  }
  return crc | 0;
}

/**
 * Downloads the indexes that a checksum covers, and verifies them if the segment has that checksum.
 * @throws ObjectStoreError, RemoteFormatError
 */
export function* fetchVerified<C extends Checksum>(
  { store, compute, segment, keys, manifest }: IndexSource,
  checksum: C,
): Steps<Record<Covered<C>, Buffer>> {
  const names: readonly Covered<C>[] = COVERED[checksum];
  const indexes = yield* fetchIndexes(store, keys, names, manifest);
  if (segment[checksum] === 0 || segment[checksum] === checksumOf(compute, checksum, indexes)) return indexes;
  throw new RemoteFormatError(
    `The ${names.join(' or ')} index in ${keys.indexes} does not match its checksum`,
  );
}

/** @throws ObjectStoreError, RemoteFormatError */
export function* verifyIndexes(source: Required<IndexSource>): Steps<void> {
  yield* checkIndexRanges(source.store, source.keys, source.manifest);
  for (const checksum of Object.keys(COVERED) as Checksum[])
    if (source.segment[checksum] !== 0) yield* fetchVerified(source, checksum);
}
