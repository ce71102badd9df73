import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import { type Disk, DiskError, type DiskFile } from '../../io/disk.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';

export interface CacheDirectoryOptions {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly config: () => BrokerConfig;
  readonly cacheDir: string;
  /** Null derives the size from the free space. */
  readonly cacheBytes: number | null;
}

const CHUNK_FILE = /^\d+-[\w-]{22}\.chunk$/;
const MIN_AUTOMATIC_BYTES = 1 << 20;
const MAX_AUTOMATIC_BYTES = 1 << 30;
/** The volume may also have a log directory. */
const FREE_SPACE_FRACTION = 0.1;
const FREE_SPACE_INTERVAL_MS = 5000;

/** The files of the chunk cache. The directory is created on first use, and may contain other files. */
export class CacheDirectory {
  readonly #options: CacheDirectoryOptions;
  readonly #onError: (error: DiskError) => void;
  #nextId = 0;
  #freeBytes = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;

  /** Discards the chunks of an earlier process, which were never flushed. */
  constructor(options: CacheDirectoryOptions, onError: (error: DiskError) => void) {
    this.#options = options;
    this.#onError = onError;
    const { disk, cacheDir } = options;
    this.#try(() => {
      for (const { name, kind } of disk.exists(cacheDir) ? disk.list(cacheDir) : []) {
        if (kind !== 'file' || !CHUNK_FILE.test(name)) continue;
        this.#nextId = Math.max(this.#nextId, Number.parseInt(name, 10) + 1);
        this.remove(`${cacheDir}/${name}`);
      }
    });
  }

  get maxBytes(): number {
    const { cacheBytes, cacheDir, clock, disk, config } = this.#options;
    if (cacheBytes !== null) return cacheBytes;
    if (clock.monotonicMs() - this.#measuredMs >= FREE_SPACE_INTERVAL_MS) {
      this.#measuredMs = clock.monotonicMs();
      this.#try(() => {
        let path = cacheDir;
        while (path !== '' && !disk.exists(path)) path = path.slice(0, path.lastIndexOf('/'));
        this.#freeBytes = disk.freeBytes(path || '/');
      });
    }
    const shareBytes = Math.floor((this.#freeBytes * FREE_SPACE_FRACTION) / config().workerCount);
    return Math.min(Math.max(shareBytes, MIN_AUTOMATIC_BYTES), MAX_AUTOMATIC_BYTES);
  }

  /** @throws DiskError */
  create(segment: RemoteSegment): DiskFile {
    const { disk, cacheDir } = this.#options;
    if (!disk.exists(cacheDir)) disk.makeDirectory(cacheDir);
    return disk.open(`${cacheDir}/${this.#nextId++}-${segment.id}.chunk`, 'create');
  }

  /** Files are never reused, because a socket may still refer to their pages. */
  discard(file: DiskFile): void {
    // Closing first leaves the work of freeing the pages to the thread that unlinks.
    this.#try(() => file.close());
    this.remove(file.path);
  }

  remove(path: string): void {
    this.#options.disk.removeAsync(path, (error) => {
      if (error !== null) this.#onError(error);
    });
  }

  #try(operation: () => void): void {
    try {
      operation();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#onError(error);
    }
  }
}
