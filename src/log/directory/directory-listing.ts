import type { Disk, DirectoryEntry, SubdirectoryListing } from '../../io/disk.ts';
import type { Steps } from '../../base/steps.ts';

/**
 * A listing of a log directory and its subdirectories, prefetched by a worker thread during startup. It is
 * valid only for the initial load. Code that changes the directory before then must call `invalidate`.
 */
export class DirectoryListing {
  readonly #disk: Disk;
  readonly #path: string;
  #prefetched: SubdirectoryListing | null = null;
  #entries: readonly DirectoryEntry[] | null = null;
  #onPrefetched: (() => void) | null = null;

  /** Starts listing the log directory at `path`. */
  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
    disk.listSubdirectories(path, (listed) => {
      // Ignore the result if the listing was invalidated while the prefetch was running.
      this.#prefetched ??= listed;
      this.#onPrefetched?.();
    });
  }

  /** Discards the prefetched listing after a rename or removal. */
  invalidate(): void {
    this.#entries = null;
    this.#prefetched = EMPTY_LISTING;
  }

  /** Waits until the prefetch has completed. */
  *ready(): Steps<void> {
    if (this.#prefetched !== null) return;
    yield (resume) => {
      this.#onPrefetched = resume;
    };
  }

  /**
   * Returns the entries of the log directory, listing it synchronously if they were not prefetched.
   * @throws DiskError
   */
  entries(): readonly DirectoryEntry[] {
    // The empty name denotes the log directory itself.
    const listed = this.#entries ?? this.#prefetched?.('') ?? null;
    // Cache the entries, because startup reads them more than once.
    this.#entries = listed;
    return listed ?? this.#disk.list(this.#path);
  }

  /**
   * Returns the entries of a subdirectory, listing it synchronously if they were not prefetched.
   * @throws DiskError
   */
  entriesOf(name: string): DirectoryEntry[] {
    return this.#prefetched?.(name) ?? this.#disk.list(`${this.#path}/${name}`);
  }
}

const EMPTY_LISTING: SubdirectoryListing = () => null;
