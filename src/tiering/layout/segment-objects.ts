/** A segment's `.indexes` object and its JSON manifest, in the format of Aiven's plugin. */
import { awaitResult, type Steps } from '../../base/steps.ts';
import { type ByteRange, MAX_GET_BYTES, type ObjectStore, ObjectStoreError } from '../../io/object-store.ts';
import { isTruncation, truncatedError } from '../../io/object-store-errors.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import { epochsOf, type RemoteSegment, type TopicIdPartition } from '../metadata/remote-segment.ts';
import type { SegmentKeys } from './object-keys.ts';

/** A download is corrupt or in an unsupported format. Another download may be intact. */
export class RemoteFormatError extends Error {
  override readonly name = 'RemoteFormatError';
}

/** The stored object may be intact: two downloads differ, or its format is unsupported. */
export class InconclusiveReadError extends RemoteFormatError {}

export function isStoredCorruption(error: unknown): boolean {
  return error instanceof RemoteFormatError ? !(error instanceof InconclusiveReadError) : isTruncation(error);
}

/** In the order of the `.indexes` object. */
const INDEX_NAMES = ['offset', 'timestamp', 'producerSnapshot', 'leaderEpoch', 'transaction'] as const;
export type IndexName = (typeof INDEX_NAMES)[number];

export interface SegmentDescription {
  readonly partition: TopicIdPartition;
  readonly segment: RemoteSegment;
  readonly brokerId: number;
  readonly eventTimestampMs: number;
  /** The unit in which the plugin downloads the segment. */
  readonly chunkBytes: number;
  readonly indexes: Readonly<Record<Exclude<IndexName, 'transaction'>, Buffer>> & {
    readonly transaction: Buffer | null;
  };
}

export interface Manifest {
  /** Uncompressed, like `chunkBytes`. */
  readonly sizeBytes: number;
  readonly chunkBytes: number;
  /** The encoded sizes of the compressed chunks, or null if the segment is stored as it is. */
  readonly compressedSizes: string | null;
  /** A missing transaction index is empty. */
  readonly indexes: Readonly<Record<IndexName, ByteRange>>;
}

/** Below this size, two corrupt copies are too likely to be equal, so a third one is compared. */
const TINY_INDEX_BYTES = 512;
/** The largest double that fits in an int64. */
const MAX_TIMESTAMP_MS = 2 ** 63 - 1024;

export function buildSegmentObjects(description: SegmentDescription): { indexes: Buffer; manifest: Buffer } {
  const { segment, chunkBytes, brokerId, eventTimestampMs, indexes } = description;
  const { topic, topicId, partition } = description.partition;
  const segmentIndexes: Record<string, object | null> = {};
  let position = 0;
  for (const name of INDEX_NAMES) {
    const size = indexes[name]?.length;
    segmentIndexes[name] = size === undefined ? null : { position, size };
    position += size ?? 0;
  }
  // The plugin rejects unknown fields.
  const manifest = {
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: chunkBytes,
      originalFileSize: segment.sizeBytes,
      transformedChunkSize: chunkBytes,
      finalTransformedChunkSize: segment.sizeBytes % chunkBytes || Math.min(chunkBytes, segment.sizeBytes),
    },
    segmentIndexes,
    compression: false,
    remoteLogSegmentMetadata: {
      remoteLogSegmentId: {
        topicIdPartition: { topicId, topicPartition: { topic, partition } },
        id: segment.id,
      },
      startOffset: segment.startOffset,
      endOffset: segment.endOffset - 1,
      maxTimestampMs: Math.min(segment.maxTimestampMs, MAX_TIMESTAMP_MS),
      brokerId,
      eventTimestampMs,
      segmentLeaderEpochs: Object.fromEntries(
        epochsOf(segment).map((entry) => [entry.epoch, entry.startOffset]),
      ),
      txnIdxEmpty: indexes.transaction === null,
    },
  };
  return {
    indexes: Buffer.concat(INDEX_NAMES.flatMap((name) => indexes[name] ?? [])),
    manifest: Buffer.from(JSON.stringify(manifest)),
  };
}

/**
 * Downloads indexes, and the manifest unless it is given. A missing transaction index is empty.
 * @throws ObjectStoreError, RemoteFormatError
 */
export function* fetchIndexes<Name extends IndexName>(
  store: ObjectStore,
  keys: SegmentKeys,
  names: readonly Name[],
  manifest?: Manifest,
): Steps<Record<Name, Buffer>> {
  const { indexes } = manifest ?? (yield* fetchManifest(store, keys));
  const fetched = {} as Record<Name, Buffer>;
  for (const name of names) {
    const range = indexes[name];
    if (range.lengthBytes > MAX_GET_BYTES)
      throw new InconclusiveReadError(`The ${name} index in ${keys.indexes} exceeds ${MAX_GET_BYTES} bytes`);
    fetched[name] =
      range.lengthBytes === 0 ? Buffer.alloc(0) : yield* getConfirmed(store, keys.indexes, range);
  }
  return fetched;
}

/**
 * @param sizeBytes the size in the segment's metadata, which the manifest must match
 * @throws ObjectStoreError, RemoteFormatError
 */
export function* fetchManifest(store: ObjectStore, keys: SegmentKeys, sizeBytes?: number): Steps<Manifest> {
  const manifest = parseManifest(keys.manifest, yield* getConfirmed(store, keys.manifest, null));
  if (sizeBytes === undefined || manifest.sizeBytes === sizeBytes) return manifest;
  throw new RemoteFormatError(
    `${keys.manifest} describes ${manifest.sizeBytes} bytes instead of ${sizeBytes}`,
  );
}

/**
 * Checks that the manifest's ranges cover the `.indexes` object exactly, since they could otherwise hide
 * aborted transactions of a segment without a checksum.
 * @throws ObjectStoreError, RemoteFormatError
 */
export function* checkIndexRanges(store: ObjectStore, keys: SegmentKeys, manifest: Manifest): Steps<void> {
  const ranges = Object.values(manifest.indexes).sort((a, b) => a.position - b.position);
  let sizeBytes = 0;
  for (const { position, lengthBytes } of ranges) {
    if (lengthBytes > 0 && position !== sizeBytes)
      throw new RemoteFormatError(`The indexes in ${keys.manifest} are not contiguous`);
    sizeBytes += lengthBytes;
  }
  if (sizeBytes === 0) throw new RemoteFormatError(`${keys.manifest} lists no indexes`);
  // One request checks both bounds, because the object may change between two.
  const outcome = yield* awaitResult<Buffer | ObjectStoreError>((done) =>
    store.get(keys.indexes, { position: sizeBytes - 1, lengthBytes: 2 }, done),
  );
  if (!(outcome instanceof ObjectStoreError))
    throw new RemoteFormatError(`${keys.manifest} omits the end of ${keys.indexes}`);
  if (outcome.code !== 'truncated') throw outcome;
  if (outcome.objectBytes !== sizeBytes)
    throw truncatedError(keys.indexes, { position: 0, lengthBytes: sizeBytes });
}

/** @throws ObjectStoreError if the object is missing or shorter than `minBytes` */
export function* probeObject(store: ObjectStore, key: string, minBytes = 1): Steps<void> {
  yield* completeStore<Buffer>((done) => store.get(key, { position: minBytes - 1, lengthBytes: 1 }, done));
}

/** Compares several downloads, which tells corruption in transit from corruption at rest. */
export function* getConfirmed(store: ObjectStore, key: string, range: ByteRange | null): Steps<Buffer> {
  const count = range !== null && range.lengthBytes < TINY_INDEX_BYTES ? 3 : 2;
  const outcomes: (Buffer | ObjectStoreError)[] = [];
  yield (resume) => {
    for (let i = 0; i < count; i++)
      store.get(key, range, (outcome) => {
        if (outcomes.push(outcome) === count) resume();
      });
  };
  for (const outcome of outcomes) if (outcome instanceof ObjectStoreError) throw outcome;
  const [first, ...others] = outcomes as [Buffer, ...Buffer[]];
  if (others.some((other) => !other.equals(first)))
    throw new InconclusiveReadError(`Two downloads of ${key} differ`);
  return first;
}

/** @throws RemoteFormatError */
export function parseManifest(key: string, bytes: Buffer): Manifest {
  const prefix = `Cannot use the manifest ${key}: `;
  const invalid = (why: string): Error => new RemoteFormatError(prefix + why);
  const unsupported = (why: string): Error => new InconclusiveReadError(prefix + why);
  let root: unknown;
  try {
    root = JSON.parse(bytes.toString());
  } catch {
    throw invalid('it is not JSON');
  }
  const field = (path: string): unknown =>
    path.split('.').reduce((parent, name) => (parent as Record<string, unknown> | null)?.[name], root);
  const size = (path: string, min = 0): number => {
    const value = field(path);
    if (typeof value === 'number' && value === (value | 0) && value >= min) return value;
    throw invalid(`${path} is missing or invalid`);
  };
  if (field('version') === undefined) throw invalid('version is missing');
  if (field('version') !== '1') throw unsupported('only version 1 is supported');
  if ((field('encryption') ?? null) !== null)
    throw unsupported('the segment is encrypted (rsm.config.encryption.enabled), which is not supported');
  const sizes = field('chunkIndex.transformedChunks');
  const compressedSizes = typeof sizes === 'string' ? sizes : null;
  if (field('compression') !== (compressedSizes !== null))
    throw invalid('compression does not match chunkIndex');
  const indexes = {} as Record<IndexName, ByteRange>;
  for (const name of INDEX_NAMES) {
    const path = `segmentIndexes.${name}`;
    indexes[name] =
      name === 'transaction' && field(path) === null
        ? { position: 0, lengthBytes: 0 }
        : { position: size(`${path}.position`), lengthBytes: size(`${path}.size`) };
  }
  const sizeBytes = size('chunkIndex.originalFileSize');
  return { sizeBytes, chunkBytes: size('chunkIndex.originalChunkSize', 1), compressedSizes, indexes };
}
