import type { Random } from '../../src/base/random.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchView } from '../../src/records/batch.ts';
import { LOG_SUFFIX, offsetOfFileName, SWAP_SUFFIX } from '../../src/log/directory/file-names.ts';
import type { VirtualDisk } from '../virtual/disk.ts';
import type { FileNode, TreeNode } from '../virtual/disk-tree.ts';
import type { LogBatch } from './replication-events.ts';
import { isSameBatch } from './same-batch.ts';

interface BatchLocation {
  readonly file: FileNode;
  readonly position: number;
  readonly endPosition: number;
}

/**
 * Tracks one replica's log by reading its disk directly, whether or not the broker is running. Each refresh
 * reads the headers of newly appended batches. Truncation is detected when the last known batch is gone.
 */
export class ReplicaLog {
  readonly #disk: VirtualDisk;
  readonly #directories: readonly string[];
  #batches: LogBatch[] = [];
  #locations: BatchLocation[] = [];
  /** The directory that held the log at the last refresh, or null. Compared only by identity. */
  #currentDirectory: unknown = null;
  readonly #header = Buffer.alloc(BATCH_HEADER_BYTES);
  readonly #view = new BatchView();

  /** @param directories the possible paths of the partition directory, which may move between them */
  constructor(disk: VirtualDisk, directories: readonly string[]) {
    this.#disk = disk;
    this.#directories = directories;
  }

  /** All known batches. `refresh` updates this array. */
  get batches(): readonly LogBatch[] {
    return this.#batches;
  }

  /** Rereads the log from disk. Returns how many of the previously known batches are unchanged. */
  refresh(): number {
    const previousDirectory = this.#currentDirectory;
    const segments = this.#segments();
    if (
      previousDirectory === null ||
      this.#currentDirectory === null ||
      previousDirectory === this.#currentDirectory
    )
      return this.#scan(segments);
    // The log was moved, or lost and recreated, so compare it by content.
    const previous = this.#batches;
    this.#batches = [];
    this.#locations = [];
    this.#scan(segments);
    const changed = previous.findIndex((batch, i) => {
      const current = this.#batches[i];
      return current === undefined || !isSameBatch(current, batch);
    });
    return changed < 0 ? previous.length : changed;
  }

  /**
   * Returns the future log that is about to replace the current one, or null. Used when no directory has the
   * partition's name.
   */
  #findFutureLog(): TreeNode | null {
    for (const path of this.#directories) {
      const parent = this.#disk.tree.find(path.slice(0, path.lastIndexOf('/')));
      const name = path.slice(path.lastIndexOf('/') + 1);
      if (parent?.kind !== 'directory') continue;
      for (const [entry, node] of parent.entries)
        if (entry.startsWith(`${name}.`) && entry.endsWith('-future')) return node;
    }
    return null;
  }

  #scan(segments: readonly FileNode[]): number {
    while (this.#batches.length > 0 && !this.#isLastBatchIntact(segments)) {
      this.#batches.pop();
      this.#locations.pop();
    }
    const retained = this.#batches.length;
    const last = this.#locations.at(-1);
    let index = last === undefined ? 0 : segments.indexOf(last.file);
    let position = last?.endPosition ?? 0;
    for (; index < segments.length; index++, position = 0) {
      const file = segments[index] as FileNode;
      for (;;) {
        const batch = this.#read(file, position);
        if (batch === null) break;
        // A segment that has not been deleted yet can overlap the one that follows it.
        if (batch.offset < (this.#batches.at(-1)?.endOffset ?? 0)) break;
        const endPosition = position + this.#view.sizeBytes;
        this.#batches.push(batch);
        this.#locations.push({ file, position, endPosition });
        position = endPosition;
      }
    }
    return retained;
  }

  bytesOf(index: number): Buffer {
    const { file, position, endPosition } = this.#locations[index] as BatchLocation;
    const bytes = Buffer.alloc(endPosition - position);
    file.content.read(position, bytes, 0, bytes.length);
    return bytes;
  }

  /** Corrupts one byte of the records in the batch at `index`. */
  corrupt(index: number, random: Random, nowMs: number): void {
    const { file, position, endPosition } = this.#locations[index] as BatchLocation;
    const bytePosition = random.between(position + BATCH_HEADER_BYTES, endPosition - 1);
    const byte = Buffer.alloc(1);
    file.content.read(bytePosition, byte, 0, 1);
    file.content.write(bytePosition, Buffer.from([(byte[0] as number) ^ random.between(1, 255)]), nowMs);
  }

  #segments(): FileNode[] {
    const found = this.#directories.map((path) => this.#disk.tree.find(path));
    const directory = found.find((node) => node?.kind === 'directory') ?? this.#findFutureLog();
    this.#currentDirectory = directory ?? null;
    if (directory?.kind !== 'directory') return [];
    const files: FileNode[] = [];
    for (const [name, node] of directory.entries) {
      // During a swap, the new segment counts as soon as the one that it replaces is gone.
      const finalName = name.endsWith(SWAP_SUFFIX) ? name.slice(0, -SWAP_SUFFIX.length) : name;
      if (finalName !== name && directory.entries.has(finalName)) continue;
      if (node.kind === 'file' && offsetOfFileName(finalName, LOG_SUFFIX) !== null) files.push(node);
    }
    return files.length < 2 ? files : files.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  #isLastBatchIntact(segments: readonly FileNode[]): boolean {
    const { file, position } = this.#locations.at(-1) as BatchLocation;
    const previous = this.#batches.at(-1) as LogBatch;
    if (!segments.includes(file)) return false;
    const current = this.#read(file, position);
    return current !== null && isSameBatch(current, previous);
  }

  /**
   * Returns the complete batch at `position`, or null if there is none. Leaves `#view` pointing at its
   * header.
   */
  #read(file: FileNode, position: number): LogBatch | null {
    const { content } = file;
    if (content.read(position, this.#header, 0, BATCH_HEADER_BYTES) < BATCH_HEADER_BYTES) return null;
    const view = this.#view.moveTo(this.#header, 0);
    const isComplete =
      view.sizeBytes >= BATCH_HEADER_BYTES &&
      view.sizeBytes > BATCH_OVERHEAD_BYTES &&
      position + view.sizeBytes <= content.sizeBytes;
    if (!isComplete) return null;
    return {
      offset: view.baseOffset,
      endOffset: view.endOffset,
      leaderEpoch: view.partitionLeaderEpoch,
      crc: view.crc,
    };
  }
}
