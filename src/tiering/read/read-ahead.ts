import type { PartitionLog } from '../../log/partition-log.ts';
import type { RemoteWaiter } from '../../replication/remote-reads.ts';
import type { SegmentMatch } from '../metadata/lineage.ts';
import type { CachedChunk } from './cached-chunk.ts';
import type { SegmentLayout } from './index-cache.ts';
import type { RemoteSegments } from './remote-segments.ts';

/** The window grows with what has been read, so that a single lookup downloads little. */
const WINDOW_BYTES_PER_READ_BYTE = 16;
/** The part of the cache that the windows of all partitions share. */
const CACHE_FRACTION = 0.5;
/** Manifests and indexes take two more round trips than data. */
const LAYOUT_WINDOW_FACTOR = 3;
const MAX_SEGMENTS = 64;
/** After a pause of this length, the window starts small again. */
const IDLE_MS = 20_000;

/** Downloads the chunks that sequential readers will need next. */
export class ReadAhead {
  readonly #segments: RemoteSegments;
  readonly #maxChunks: () => number;
  readonly #streams = new WeakMap<PartitionLog, Stream>();

  constructor(segments: RemoteSegments, maxChunks: () => number) {
    this.#segments = segments;
    this.#maxChunks = maxChunks;
  }

  onRead(log: PartitionLog, { table }: CachedChunk, lengthBytes: number): void {
    const { clock, chunks } = this.#segments;
    const stream = this.#activate(log);
    stream.readBytes += lengthBytes;
    const windowBytes = Math.min(
      stream.readBytes * WINDOW_BYTES_PER_READ_BYTE,
      chunks.chunkBytes * this.#maxChunks(),
      (chunks.maxBytes * CACHE_FRACTION) / chunks.activePartitions.count,
    );
    if (stream.offset === table.endOffset && stream.windowBytes === windowBytes) return;
    stream.offset = table.endOffset;
    stream.windowBytes = windowBytes;
    clock.defer(() => stream.onRemoteProgress());
  }

  #activate(log: PartitionLog): Stream {
    const nowMs = this.#segments.clock.monotonicMs();
    let stream = this.#streams.get(log);
    if (stream === undefined || nowMs - stream.readMs >= IDLE_MS) {
      stream = new Stream(this.#segments, log);
      this.#streams.set(log, stream);
    }
    stream.readMs = nowMs;
    return stream;
  }
}

/** Fills the window that follows a partition's most recent read. */
class Stream implements RemoteWaiter {
  offset = -1;
  windowBytes = 0;
  readBytes = 0;
  readMs = 0;
  readonly #segments: RemoteSegments;
  readonly #log: PartitionLog;

  constructor(segments: RemoteSegments, log: PartitionLog) {
    this.#segments = segments;
    this.#log = log;
  }

  onRemoteProgress(): void {
    const log = this.#log;
    let { offset } = this;
    let aheadBytes = 0;
    for (let i = 0; i < MAX_SEGMENTS && aheadBytes < LAYOUT_WINDOW_FACTOR * this.windowBytes; i++) {
      const match = log.offline || offset >= log.localStartOffset ? null : this.#segments.find(log, offset);
      if (match === null) return;
      const { segment } = match;
      const layout = this.#segments.indexes.prefetch({ log, segment }, 'layout', this);
      if (layout === null) return;
      if (layout !== 'loading') {
        this.#prefetchChunks(match, layout, offset, this.windowBytes - aheadBytes);
        aheadBytes -= layout.map.find(offset)?.position ?? segment.sizeBytes;
      }
      aheadBytes += segment.sizeBytes;
      offset = match.endOffset;
    }
  }

  #prefetchChunks(
    { segment, endOffset }: SegmentMatch,
    layout: SegmentLayout,
    offset: number,
    maxBytes: number,
  ): void {
    const { chunks } = this.#segments;
    const { map } = layout;
    let boundary = map.find(offset);
    const endPosition = (boundary?.position ?? 0) + maxBytes;
    for (; boundary !== null && boundary.offset < endOffset; boundary = map.after(boundary)) {
      if (boundary.position + chunks.lengthAt(layout, boundary) > endPosition) return;
      if (chunks.prefetch({ log: this.#log, segment, layout, boundary }, this) === null) return;
    }
  }
}
