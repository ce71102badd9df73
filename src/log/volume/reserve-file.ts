import { Random } from '../../base/random.ts';
import type { Steps } from '../../base/steps.ts';
import type { Disk } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';

/** Apache Kafka and earlier releases ignore regular files in a log directory. */
export const RESERVE_FILE = '.odradek-reserve';
/** At least the block size of a compressing file system. */
const CHUNK_BYTES = 1 << 20;

/** A file that only occupies disk space, so that other programs cannot. All methods throw `DiskError`. */
export class ReserveFile {
  readonly #disk: Disk;
  readonly #path: string;
  #isGrowing = false;
  /** As of the last `measure`, `grow` or `shrink`. */
  sizeBytes = 0;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#path = `${directory}/${RESERVE_FILE}`;
  }

  /** Reads the size from disk. An operator may have deleted the file. */
  measure(): void {
    const file = this.#disk.exists(this.#path) ? this.#disk.open(this.#path, 'read') : null;
    this.sizeBytes = file?.sizeBytes ?? 0;
    file?.close();
  }

  /** Appends incompressible bytes for as long as `wantedBytes` returns a positive number. */
  *grow(wantedBytes: () => number): Steps<void> {
    let chunk: Buffer | null = null;
    for (let bytes = wantedBytes(); bytes > 0 && !this.#isGrowing; bytes = wantedBytes()) {
      chunk ??= new Random(1).bytes(Math.min(bytes, CHUNK_BYTES));
      const parts = [chunk.subarray(0, bytes)];
      const file = this.#disk.open(this.#path, 'open-or-create');
      this.#isGrowing = true;
      const error = yield* awaitDisk((done) => file.append(parts, done));
      this.#isGrowing = false;
      this.sizeBytes = file.sizeBytes;
      file.close();
      if (error !== null) throw error;
      yield;
    }
  }

  /** Frees up to `bytes`, unless an append is in flight. Returns whether it freed any. */
  shrink(bytes: number): boolean {
    if (this.#isGrowing) return false;
    this.measure();
    if (this.sizeBytes === 0) return false;
    const file = this.#disk.open(this.#path, 'read-write');
    try {
      file.truncate(Math.max(0, this.sizeBytes - bytes));
      this.sizeBytes = file.sizeBytes;
    } finally {
      file.close();
    }
    return true;
  }
}
