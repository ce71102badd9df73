import type { MemoryBudget } from '../../base/memory-budget.ts';
import type { Steps } from '../../base/steps.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { type ObjectStore, ObjectStoreError } from '../../io/object-store.ts';
import type { RemoteMiss, RemoteWaiter } from '../../replication/remote-reads.ts';
import { CompressedLog } from '../layout/compressed-log.ts';
import { fetchVerified } from '../layout/index-checksums.ts';
import { type SegmentKeys, segmentKeys } from '../layout/object-keys.ts';
import { checkIndexRanges, fetchIndexes, fetchManifest, type Manifest } from '../layout/segment-objects.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import { ChunkMap } from './chunk-map.ts';
import { type Cacheable, type Download, DownloadCache } from './download-cache.ts';
import type { ReadMonitor, SegmentSource } from './read-monitor.ts';
import { RemoteTimeIndex, RemoteTransactionIndex } from './remote-indexes.ts';

export interface IndexCacheOptions {
  readonly clock: Clock;
  readonly compute: Compute;
  readonly memory: Pick<MemoryBudget, 'indexes'>;
  readonly store: ObjectStore;
  readonly keyPrefix: string;
  /** Includes the dynamic configs. */
  readonly config: () => BrokerConfig;
}

/** What is needed to download a segment's chunks. */
export interface SegmentLayout extends Cacheable {
  readonly keys: SegmentKeys;
  manifest: Manifest;
  compressed: CompressedLog | null;
  map: ChunkMap;
  /** Whether the offset index was unreadable. */
  lacksIndex: boolean;
}

interface Indexes {
  readonly layout: SegmentLayout;
  readonly timestamp: RemoteTimeIndex;
  readonly transaction: RemoteTransactionIndex;
}
type Kind = keyof Indexes;

export const MAX_CHUNK_BYTES = 8 << 20;
const KINDS: readonly Kind[] = ['layout', 'timestamp', 'transaction'];
const LAYOUT_BYTES = 2048;
const NO_INDEX = Buffer.alloc(0);
/** Two copies of an index with an entry for every 4 KiB. */
const DOWNLOAD_BYTES_PER_SEGMENT_BYTE = 1 / 256;
/** Leaves room for the layouts that are in use while large indexes are being downloaded. */
const MAX_RESERVED_FRACTION = 0.3;

/** The manifests and indexes of remote segments, in half as much memory as local indexes may use. */
export class IndexCache {
  readonly downloads: DownloadCache<Indexes[Kind]>;
  readonly #options: IndexCacheOptions;
  readonly #monitor: ReadMonitor;
  readonly #chunkBytes: () => number;
  readonly #retained = new Map<string, { readonly layout: SegmentLayout; count: number }>();

  constructor(options: IndexCacheOptions, monitor: ReadMonitor, chunkBytes: () => number) {
    this.#options = options;
    this.#monitor = monitor;
    this.#chunkBytes = chunkBytes;
    const { clock, config } = options;
    this.downloads = new DownloadCache(clock, {
      maxBytes: () => this.#maxBytes,
      maxActive: () => config().get('remote.log.reader.threads'),
      maxQueued: () => config().get('remote.log.reader.max.pending.tasks'),
      isThrottled: () => false,
    });
  }

  get #maxBytes(): number {
    return Math.floor(this.#options.memory.indexes.limitBytes / 2);
  }

  get<K extends Kind>(source: SegmentSource, kind: K, waiter: RemoteWaiter): Indexes[K] | RemoteMiss {
    const retained = this.#retained.get(keyOf(source.segment, kind))?.layout;
    return (retained ?? this.downloads.get(this.#download(source, kind), waiter)) as Indexes[K] | RemoteMiss;
  }

  prefetch<K extends Kind>(
    source: SegmentSource,
    kind: K,
    waiter: RemoteWaiter,
  ): Indexes[K] | 'loading' | null {
    const retained = this.#retained.get(keyOf(source.segment, kind))?.layout;
    return (retained ?? this.downloads.prefetch(this.#download(source, kind), waiter)) as
      | Indexes[K]
      | 'loading'
      | null;
  }

  peekLayout(segment: RemoteSegment): SegmentLayout | null {
    const key = keyOf(segment, 'layout');
    return this.#retained.get(key)?.layout ?? (this.downloads.peek(key) as SegmentLayout | null);
  }

  /**
   * Keeps the layout that a chunk was requested with, until the returned function is called. A new download
   * would lack the verified boundaries that lead to the chunk.
   */
  retain(segment: RemoteSegment, layout: SegmentLayout): () => void {
    const key = keyOf(segment, 'layout');
    this.#retained.set(key, { layout, count: (this.#retained.get(key)?.count ?? 0) + 1 });
    return () => {
      const retained = this.#retained.get(key);
      if (retained !== undefined && --retained.count === 0) this.#retained.delete(key);
    };
  }

  /**
   * Picks up a restored manifest or offset index, since a layout stays cached while its chunks are retried.
   * @throws ObjectStoreError, RemoteFormatError
   */
  *refresh(source: SegmentSource, layout: SegmentLayout): Steps<void> {
    if (layout.compressed === null && !layout.lacksIndex) return;
    const manifest = yield* fetchManifest(this.#options.store, layout.keys, source.segment.sizeBytes);
    layout.compressed = yield* CompressedLog.open(this.#options.compute, layout.keys.log, manifest);
    layout.manifest = manifest;
    if (!layout.lacksIndex) return;
    const { map, lacksIndex } = yield* this.#loadLayout(source, layout.keys, manifest);
    // Without an index, the current map is better, because it has the verified boundaries.
    if (!lacksIndex) Object.assign(layout, { map, lacksIndex });
  }

  takeLayoutCorruption(segment: RemoteSegment): boolean {
    return this.#monitor.takeCorruption(segment, keyOf(segment, 'layout'));
  }

  evict(segment: RemoteSegment): void {
    for (const kind of KINDS) this.downloads.delete(keyOf(segment, kind));
  }

  #download(source: SegmentSource, kind: Kind): Download<Indexes[Kind]> {
    const key = keyOf(source.segment, kind);
    const expectedBytes = LAYOUT_BYTES + source.segment.sizeBytes * DOWNLOAD_BYTES_PER_SEGMENT_BYTE;
    const reservedBytes = Math.ceil(Math.min(expectedBytes, this.#maxBytes * MAX_RESERVED_FRACTION));
    return { key, reservedBytes, run: () => this.#monitor.observe(source, key, this.#load(source, kind)) };
  }

  *#load(source: SegmentSource, kind: Kind): Steps<Indexes[Kind]> {
    const { log, segment } = source;
    const { store, compute, keyPrefix } = this.#options;
    const keys = segmentKeys(keyPrefix, log, segment);
    // A layout can outlive a manifest that has invalid index ranges and has since been restored.
    const cached = kind === 'transaction' ? null : this.peekLayout(segment);
    const manifest = cached?.manifest ?? (yield* fetchManifest(store, keys, segment.sizeBytes));
    if (kind === 'timestamp')
      return new RemoteTimeIndex(
        segment,
        (yield* this.#fetchOptional(source, keys, kind, manifest)) ?? NO_INDEX,
      );
    if (kind === 'transaction') {
      yield* checkIndexRanges(store, keys, manifest);
      const { transaction } = yield* fetchVerified(
        { store, compute, segment, keys, manifest },
        'txnIndexCrc',
      );
      return yield* RemoteTransactionIndex.open(segment, transaction);
    }
    return yield* this.#loadLayout(source, keys, manifest);
  }

  *#loadLayout(source: SegmentSource, keys: SegmentKeys, manifest: Manifest): Steps<SegmentLayout> {
    const { segment } = source;
    const chunkBytes = Math.max(this.#chunkBytes(), minChunkBytes(manifest));
    const offsetIndex =
      segment.sizeBytes <= 2 * chunkBytes
        ? NO_INDEX
        : yield* this.#fetchOptional(source, keys, 'offset', manifest);
    const map = new ChunkMap(segment, offsetIndex ?? NO_INDEX, chunkBytes);
    const compressed = yield* CompressedLog.open(this.#options.compute, keys.log, manifest);
    const weightBytes = LAYOUT_BYTES + map.memoryBytes + 2 * (compressed?.memoryBytes ?? 0);
    return { keys, manifest, compressed, map, lacksIndex: offsetIndex === null, weightBytes };
  }

  /** These indexes only speed up lookups. Returns null if the object is truncated or missing. */
  *#fetchOptional(
    source: SegmentSource,
    keys: SegmentKeys,
    name: 'offset' | 'timestamp',
    manifest: Manifest,
  ): Steps<Buffer | null> {
    try {
      return (yield* fetchIndexes(this.#options.store, keys, [name], manifest))[name];
    } catch (error) {
      if (!(error instanceof ObjectStoreError) || !['truncated', 'not-found'].includes(error.code))
        throw error;
      this.#monitor.onCorruption(source, error.message);
      return null;
    }
  }
}

/** Compressed frames can only be downloaded whole, and neighboring chunks share one. */
export function minChunkBytes({ compressedSizes, chunkBytes }: Manifest): number {
  return compressedSizes === null ? 0 : Math.min(2 * chunkBytes, MAX_CHUNK_BYTES);
}

function keyOf({ id }: RemoteSegment, kind: Kind): string {
  return id + kind;
}
