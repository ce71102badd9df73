import type { Disk, DirectoryEntry, ListedDirectories } from '../io/disk.ts';
import type { Steps } from '../base/steps.ts';

/**
 * A listing of a log directory and its subdirectories, prefetched by a worker thread during startup. It is
 * valid only for the initial load. Code that changes the directory before then must call `invalidate`.
 */
export class DirectoryListing {
  readonly #disk: Disk;
  readonly #path: string;
  #found: ListedDirectories | null = null;
  #entries: readonly DirectoryEntry[] | null = null;
  #onFound: (() => void) | null = null;

  /** Starts listing the log directory at `path`. */
  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
    disk.listInside(path, (found) => {
      this.#found ??= found;
      this.#onFound?.();
    });
  }

  /** Discards the prefetched listing after a rename or removal. */
  changed(): void {
    this.#entries = null;
    this.#found = NOTHING;
  }

  /** Waits until the prefetch has completed. */
  *ready(): Steps<void> {
    if (this.#found !== null) return;
    yield (resume) => {
      this.#onFound = resume;
    };
  }

  /**
   * Returns the entries of the log directory, listing it synchronously if they were not prefetched. @throws
   * DiskError
   */
  entries(): readonly DirectoryEntry[] {
    const found = this.#entries ?? this.#found?.('') ?? null;
    // Cached because startup reads them more than once.
    this.#entries = found;
    return found ?? this.#disk.list(this.#path);
  }

  /**
   * Returns the entries of a subdirectory, listing it synchronously if they were not prefetched. @throws
   * DiskError
   */
  entriesOf(name: string): DirectoryEntry[] {
    return this.#found?.(name) ?? this.#disk.list(`${this.#path}/${name}`);
  }
}

const NOTHING: ListedDirectories = () => null;
