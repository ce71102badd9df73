import { SteadyRate } from '../../base/sampled-rate.ts';
import { type Steps, stepsWhile } from '../../base/steps.ts';
import type { DiskFile } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import type { ObjectStoreError } from '../../io/object-store.ts';
import { isTruncation, truncatedError } from '../../io/object-store-errors.ts';
import { downloadAvailable } from '../../io/object-store-steps.ts';
import type { BatchScanner } from '../../log/segment/batch-scanner.ts';
import type { RemoteMiss, RemoteWaiter } from '../../replication/remote-reads.ts';
import { InconclusiveReadError, isStoredCorruption, RemoteFormatError } from '../layout/segment-objects.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import { ActivePartitions } from './active-partitions.ts';
import type { BatchTable } from './batch-table.ts';
import { CacheDirectory, type CacheDirectoryOptions } from './cache-directory.ts';
import { CachedChunk } from './cached-chunk.ts';
import type { Boundary } from './chunk-map.ts';
import { ChunkVerifier, LOOKAHEAD_BYTES, type Verification } from './chunk-verifier.ts';
import { type Download, DownloadCache } from './download-cache.ts';
import {
  type IndexCache,
  type IndexCacheOptions,
  MAX_CHUNK_BYTES,
  minChunkBytes,
  type SegmentLayout,
} from './index-cache.ts';
import {
  isCacheFailure,
  type ReadMonitor,
  type ReadMonitorOptions,
  type SegmentSource,
} from './read-monitor.ts';

export type ChunkCacheOptions = IndexCacheOptions & CacheDirectoryOptions & ReadMonitorOptions;

export interface ChunkAddress extends SegmentSource {
  readonly layout: SegmentLayout;
  readonly boundary: Boundary;
}

interface ChunkRequest extends ChunkAddress {
  readonly lengthBytes: number;
}

interface ChunkDownload extends Verification {
  /** Set if the object ends within the download. */
  readonly truncation: ObjectStoreError | null;
}

const MIN_CHUNK_BYTES = 4 << 10;
/** A small cache uses smaller chunks, so that it can still serve many partitions concurrently. */
const MIN_CHUNK_COUNT = 64;
/** Leaves each partition room for the chunk that it is reading, and for read-ahead. */
const CHUNKS_PER_PARTITION = 4;
/** Bounds the number of requests, and of the boundaries that they add to a map. */
const MAX_SHRINK_FACTOR = 16;
const MIN_CHUNK_MEMORY_BYTES = 4096;
/** Bounds how far a corrupt batch length can overfill a small cache. */
const MAX_OVERSIZED_BYTES = 128 << 20;

/** Downloads, verifies and retains the chunks of remote segments. */
export class ChunkCache {
  readonly downloads: DownloadCache<CachedChunk>;
  readonly activePartitions: ActivePartitions;
  readonly #options: ChunkCacheOptions;
  readonly #monitor: ReadMonitor;
  readonly #directory: CacheDirectory;
  readonly #indexes: IndexCache;
  readonly #rate: SteadyRate;
  readonly #loadingFiles = new Set<DiskFile>();
  #scanner: BatchScanner | null = null;
  #isClosed = false;

  constructor(options: ChunkCacheOptions, monitor: ReadMonitor, indexes: IndexCache) {
    const { clock, config } = options;
    this.#options = options;
    this.activePartitions = new ActivePartitions(clock);
    this.#monitor = monitor;
    this.#indexes = indexes;
    this.#directory = new CacheDirectory(options, (error) => monitor.onCacheFailure(error));
    this.#rate = new SteadyRate(
      config().get('remote.log.manager.fetch.quota.window.num'),
      config().get('remote.log.manager.fetch.quota.window.size.seconds') * 1000,
    );
    this.downloads = new DownloadCache(clock, {
      maxBytes: () => this.maxBytes,
      maxActive: () => config().get('remote.log.reader.threads'),
      maxQueued: () => config().get('remote.log.reader.max.pending.tasks'),
      isThrottled: () => this.#rate.delayMs(this.#maxBytesPerSecond, clock.monotonicMs()) > 0,
    });
  }

  get maxBytes(): number {
    return this.#directory.maxBytes;
  }

  /** The usual size of a chunk. */
  get chunkBytes(): number {
    const bytes = Math.min(this.maxBytes / MIN_CHUNK_COUNT, this.#maxBytesPerSecond / 4, MAX_CHUNK_BYTES);
    return Math.max(Math.floor(bytes), MIN_CHUNK_BYTES);
  }

  get #maxBytesPerSecond(): number {
    return Number(this.#options.config().get('remote.log.manager.fetch.max.bytes.per.second'));
  }

  /** Chunks shrink if many partitions are being read, or they would evict each other's unread batches. */
  lengthAt({ map, compressed, manifest }: SegmentLayout, boundary: Boundary): number {
    const { chunkBytes } = this;
    const totalBytes = Math.max(this.maxBytes, MIN_CHUNK_COUNT * MIN_CHUNK_BYTES);
    const shareBytes = totalBytes / (CHUNKS_PER_PARTITION * this.activePartitions.count);
    if (shareBytes >= chunkBytes || compressed !== null)
      return map.lengthAt(boundary, Math.max(chunkBytes, minChunkBytes(manifest)));
    // A partial batch is downloaded in vain, and neighboring batches tend to have similar sizes.
    const batchBytes = Math.max(boundary.batchBytes ?? 0, 1);
    const batchCount = Math.ceil(Math.max(shareBytes, chunkBytes / MAX_SHRINK_FACTOR) / batchBytes);
    return map.lengthAt(boundary, Math.min(batchCount * batchBytes, chunkBytes));
  }

  get(address: ChunkAddress, waiter: RemoteWaiter): CachedChunk | RemoteMiss {
    return this.downloads.get(this.#download(address), waiter);
  }

  prefetch(address: ChunkAddress, waiter: RemoteWaiter): CachedChunk | 'loading' | null {
    return this.downloads.prefetch(this.#download(address), waiter);
  }

  takeCorruption(segment: RemoteSegment, position: number): boolean {
    return this.#monitor.takeCorruption(segment, keyOf(segment, position));
  }

  delete(segment: RemoteSegment, position: number): void {
    this.downloads.delete(keyOf(segment, position));
  }

  close(): void {
    this.#isClosed = true;
    this.downloads.close();
    // These may have appends in flight, so the disk closes them.
    for (const { path } of this.#loadingFiles) this.#directory.remove(path);
  }

  #download(address: ChunkAddress): Download<CachedChunk> {
    const { segment, layout, boundary } = address;
    const key = keyOf(segment, boundary.position);
    const lengthBytes = this.lengthAt(layout, boundary);
    return {
      key,
      reservedBytes: this.#weightOf(lengthBytes, 0),
      retain: () => this.#indexes.retain(segment, layout),
      run: () => this.#monitor.observe(address, key, this.#load({ ...address, lengthBytes })),
    };
  }

  *#load(request: ChunkRequest): Steps<CachedChunk | 'obsolete'> {
    let file: DiskFile | null = null;
    try {
      file = this.#directory.create(request.segment);
      this.#loadingFiles.add(file);
      const table = (yield* stepsWhile(() => !this.#isClosed, this.#loadOrRefresh(file, request))) ?? null;
      if (table === null) return 'obsolete';
      this.#loadingFiles.delete(file);
      return this.#createChunk(request, file, table);
    } catch (error) {
      // The volume may be full before the cache is.
      if (isCacheFailure(error)) this.downloads.evictAll();
      throw error;
    } finally {
      if (file !== null && this.#loadingFiles.delete(file) && !this.#isClosed) this.#directory.discard(file);
    }
  }

  #createChunk(
    { segment, layout, lengthBytes }: ChunkRequest,
    file: DiskFile,
    table: BatchTable,
  ): CachedChunk {
    const dispose = (): void => this.#directory.discard(file);
    const weightBytes = this.#weightOf(lengthBytes, table.memoryBytes + layout.weightBytes);
    return new CachedChunk({ segment, file, table, weightBytes, dispose });
  }

  /** A chunk of tiny batches counts for more than its size, so that the disk limit also bounds memory. */
  #weightOf(lengthBytes: number, memoryBytes: number): number {
    const memoryShare =
      Math.max(memoryBytes, MIN_CHUNK_MEMORY_BYTES) / this.#options.memory.indexes.limitBytes;
    return Math.max(lengthBytes, Math.ceil(memoryShare * this.maxBytes));
  }

  /** The cached layout may be the reason that a chunk seems corrupt. */
  *#loadOrRefresh(file: DiskFile, request: ChunkRequest): Steps<BatchTable | null> {
    try {
      return yield* this.#loadInto(file, request);
    } catch (error) {
      if (isStoredCorruption(error)) yield* this.#indexes.refresh(request, request.layout);
      throw error;
    }
  }

  /**
   * Returns the valid batches at the start of the chunk, or null if the map has been corrected instead.
   * @throws ObjectStoreError, RemoteFormatError, DiskError
   */
  *#loadInto(file: DiskFile, request: ChunkRequest): Steps<BatchTable | null> {
    const { layout, boundary } = request;
    let verified = yield* this.#downloadAndVerify(file, request);
    const differ = `Two downloads of ${layout.keys.log} at position ${boundary.position} differ`;
    if (this.#needsConfirmation(verified, boundary)) {
      const { digest } = verified;
      verified = yield* this.#downloadAndVerify(file, request);
      if (verified.digest !== digest) {
        if (!verified.isConfirmed) throw new InconclusiveReadError(differ);
        this.#monitor.onCorruption(request, differ);
      }
    }
    const { table, isCorrupt, truncation } = verified;
    const why = `${layout.keys.log} has an invalid batch at position ${table.endPosition}`;
    if (table.count > 0) {
      if (isCorrupt) this.#monitor.onCorruption(request, why);
      return table;
    }
    const isTooShort = this.#isTooShort(verified);
    if (isTooShort && boundary.minBytes === 0) {
      boundary.minBytes = table.nextBatchBytes;
      return null;
    }
    boundary.minBytes = 0;
    boundary.invalidDigest = verified.digest;
    if (this.#isFailure(verified, boundary))
      throw isTooShort ? new InconclusiveReadError(differ) : (truncation ?? new RemoteFormatError(why));
    this.#monitor.onCorruption(request, why);
    layout.map.distrust(boundary);
    return null;
  }

  /** Unlike corruption in transit, compaction gaps, legacy formats and corruption at rest recur. */
  #needsConfirmation(verified: ChunkDownload, boundary: Boundary): boolean {
    if (verified.table.count > 0) return !verified.isConfirmed;
    if (this.#isTooShort(verified) || verified.digest === boundary.invalidDigest) return false;
    return this.#isFailure(verified, boundary);
  }

  /** Whether a download without valid batches fails the read. Otherwise an earlier chunk is tried. */
  #isFailure({ isCorrupt, truncation }: ChunkDownload, boundary: Boundary): boolean {
    return boundary.isVerified || (truncation !== null && !isCorrupt);
  }

  /** Whether a download without valid batches ends within a first batch of a plausible size. */
  #isTooShort({ table, isCorrupt, truncation }: ChunkDownload): boolean {
    return (
      !isCorrupt &&
      truncation === null &&
      table.nextBatchBytes <= Math.max(this.maxBytes, MAX_OVERSIZED_BYTES)
    );
  }

  *#downloadAndVerify(file: DiskFile, request: ChunkRequest): Steps<ChunkDownload> {
    const { clock, store, countersOf } = this.#options;
    const { log, segment, layout, boundary } = request;
    const { position } = boundary;
    const lengthBytes = Math.min(request.lengthBytes + LOOKAHEAD_BYTES, segment.sizeBytes - position);
    const target = { path: file.path, position, lengthBytes };
    const storedBytes = layout.compressed?.storedBytes(target) ?? lengthBytes;
    this.#rate.record(storedBytes, clock.monotonicMs());
    let missingBytes = 0;
    if (layout.compressed === null) {
      file.truncate(position + lengthBytes);
      missingBytes = position + lengthBytes - (yield* downloadAvailable(store, layout.keys.log, target));
      if (missingBytes > 0) file.truncate(position + lengthBytes - missingBytes);
    } else {
      file.truncate(position);
      try {
        yield* layout.compressed.read(store, target, (part) =>
          completeDisk((done) => file.append([part], done)),
        );
      } catch (error) {
        if (!isTruncation(error)) throw error;
        missingBytes = position + lengthBytes - file.sizeBytes;
      }
    }
    countersOf(log.topic).fetchBytes += Math.round(storedBytes * (1 - missingBytes / lengthBytes));
    this.#scanner ??= ChunkVerifier.createScanner();
    const endPosition =
      position + (missingBytes > 0 ? lengthBytes - missingBytes : Math.min(request.lengthBytes, lengthBytes));
    const chunk = { segment, file, boundary, endPosition };
    const verified = yield* new ChunkVerifier(this.#options, this.#scanner, chunk).run();
    return { ...verified, truncation: missingBytes > 0 ? truncatedError(layout.keys.log, target) : null };
  }
}

function keyOf({ id }: RemoteSegment, position: number): string {
  return `${id}${position}`;
}
