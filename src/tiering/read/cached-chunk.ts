import type { DiskFile, FileRange } from '../../io/disk.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { BatchTable } from './batch-table.ts';
import type { Cacheable } from './download-cache.ts';

interface ChunkContent {
  readonly segment: RemoteSegment;
  readonly file: DiskFile;
  readonly table: BatchTable;
  readonly weightBytes: number;
  readonly dispose: () => void;
}

/**
 * Verified batches, at their original positions in a sparse file. Each chunk has its own file, so that it can
 * be evicted without punching holes into pages that a socket may still be sending.
 */
export class CachedChunk implements Cacheable {
  readonly segment: RemoteSegment;
  /** Not empty. */
  readonly table: BatchTable;
  readonly weightBytes: number;
  readonly dispose: () => void;
  isPartlyRead = true;
  readonly #file: DiskFile;
  readonly #leases = new Set<FileRange>();

  constructor({ segment, file, table, weightBytes, dispose }: ChunkContent) {
    this.dispose = dispose;
    this.#file = file;
    this.segment = segment;
    this.table = table;
    this.weightBytes = weightBytes;
  }

  /** @throws DiskError */
  lease(position: number, endPosition: number): FileRange {
    this.#pruneLeases();
    const range = this.#file.lease(position, endPosition - position);
    this.#leases.add(range);
    this.isPartlyRead = endPosition < this.table.endPosition;
    return range;
  }

  isLeased(): boolean {
    this.#pruneLeases();
    return this.#leases.size > 0;
  }

  revokeLeases(): void {
    this.#file.revokeLeases();
  }

  #pruneLeases(): void {
    for (const range of this.#leases) if (range.released || range.revoked) this.#leases.delete(range);
  }
}
