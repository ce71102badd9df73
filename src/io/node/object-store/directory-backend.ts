import { randomBytes } from 'node:crypto';
import { type FileHandle, open, rename } from 'node:fs/promises';
import { resolve } from 'node:path';
import { notFoundError, tooLargeError, truncatedError } from '../../object-store-errors.ts';
import {
  type ByteRange,
  type DirectoryStoreConfig,
  type FileSlice,
  MAX_GET_BYTES,
  MAX_LISTED_KEYS,
  ObjectStoreError,
} from '../../object-store.ts';
import { ConcurrencyLimiter } from '../../../base/concurrency-limiter.ts';
import { systemCode } from '../system-code.ts';
import { type Backend, runLimited } from './backend.ts';
import { DirectoryTree, PARTIAL_SUFFIX } from './directory-tree.ts';
import {
  copyRange,
  type HangWatch,
  type OpenFile,
  openLocal,
  readFully,
  watched,
  withFile,
  writeFully,
} from './files.ts';

const MAX_UPLOADS = 4;
const MAX_READS = 12;
const MAX_OTHER_OPERATIONS = 6;
/** An upload is flushed after each chunk. Many dirty pages would delay the log's writes and fsyncs. */
const CHUNK_BYTES = 8 << 20;

/** Stores each object as a file whose path below the root is its key. */
export class DirectoryBackend implements Backend {
  readonly #tree: DirectoryTree;
  readonly #watch: HangWatch;
  readonly #uploads = new ConcurrencyLimiter(MAX_UPLOADS);
  readonly #reads = new ConcurrencyLimiter(MAX_READS);
  readonly #others = new ConcurrencyLimiter(MAX_OTHER_OPERATIONS);

  constructor(config: DirectoryStoreConfig, watch: HangWatch) {
    this.#tree = new DirectoryTree(config);
    this.#watch = watch;
  }

  put(key: string, source: Buffer | FileSlice, signal: AbortSignal): Promise<void> {
    if (!('path' in source)) {
      const write = (object: OpenFile): Promise<void> => writeFully(object, source, 0);
      return this.#run(this.#others, key, () => this.#writeAtomically(key, signal, write));
    }
    return this.#run(this.#uploads, key, (onProgress) =>
      withFile(openLocal(source.path, 'r'), (file) =>
        this.#writeAtomically(key, signal, async (object) => {
          for (const { position, lengthBytes } of chunksOf(source)) {
            signal.throwIfAborted();
            if (position > source.position) await object.handle.datasync();
            await copyRange(file, object, {
              from: position,
              to: position - source.position,
              lengthBytes,
              isUpload: true,
            });
            onProgress();
          }
        }),
      ),
    );
  }

  get(key: string, range: ByteRange | null): Promise<Buffer> {
    return this.#read(key, range, async (object, wanted, onProgress) => {
      if (wanted.lengthBytes > MAX_GET_BYTES) throw tooLargeError(this.#tree.pathOf(key));
      const bytes = Buffer.allocUnsafe(wanted.lengthBytes);
      for (let offset = 0; offset < bytes.length; offset += CHUNK_BYTES) {
        await readFully(object, bytes.subarray(offset, offset + CHUNK_BYTES), wanted.position + offset);
        onProgress();
      }
      return bytes;
    });
  }

  download(key: string, target: FileSlice): Promise<void> {
    return this.#read(key, target, (object, wanted, onProgress) =>
      withFile(openLocal(target.path, 'r+'), async (file) => {
        for (const { position, lengthBytes } of chunksOf(wanted)) {
          await copyRange(object, file, { from: position, to: position, lengthBytes, isUpload: false });
          onProgress();
        }
      }),
    );
  }

  list(prefix: string, afterKey: string): Promise<string[]> {
    return this.#run(this.#others, prefix, async (onProgress) => {
      const keys: string[] = [];
      for await (const key of this.#tree.walk(prefix, afterKey)) {
        if (key.endsWith('/')) onProgress();
        else if (!key.endsWith(PARTIAL_SUFFIX) && keys.push(key) === MAX_LISTED_KEYS) break;
      }
      return keys;
    });
  }

  delete(key: string): Promise<void> {
    return this.#run(this.#others, key, () => this.#tree.remove(this.#tree.pathOf(key)));
  }

  abortUploads(prefix: string): Promise<void> {
    const tree = this.#tree;
    return this.#run(this.#others, prefix, async (onProgress) => {
      for await (const key of tree.walk(prefix, '')) {
        if (key.endsWith('/')) await tree.prune(resolve(tree.root, key));
        else if (key.endsWith(PARTIAL_SUFFIX)) await tree.remove(resolve(tree.root, key));
        onProgress();
      }
    });
  }

  async #run<T>(
    limiter: ConcurrencyLimiter,
    key: string,
    work: (onProgress: () => void) => Promise<T>,
  ): Promise<T> {
    const path = `${this.#tree.root}/${key}`;
    try {
      return await runLimited(limiter, () => watched(this.#watch, path, work));
    } catch (error) {
      if (error instanceof ObjectStoreError) throw error;
      const code = systemCode(error);
      const isDenied = ['EACCES', 'EPERM', 'EROFS'].includes(code);
      throw new ObjectStoreError(isDenied ? 'denied' : 'unavailable', `I/O on ${path} failed: ${code}`);
    }
  }

  async #writeAtomically(
    key: string,
    signal: AbortSignal,
    write: (object: OpenFile) => Promise<void>,
  ): Promise<void> {
    const path = this.#tree.pathOf(key);
    const partialPath = `${path}~${randomBytes(6).toString('hex')}${PARTIAL_SUFFIX}`;
    try {
      await withFile(asObject(path, this.#tree.create(partialPath)), async (object) => {
        await write(object);
        await object.handle.sync();
      });
      signal.throwIfAborted();
      await rename(partialPath, path);
    } catch (error) {
      await this.#tree.remove(partialPath).catch(() => undefined);
      throw error;
    }
    await this.#tree.flushParents(path);
  }

  #read<T>(
    key: string,
    range: ByteRange | null,
    work: (object: OpenFile, range: ByteRange, onProgress: () => void) => Promise<T>,
  ): Promise<T> {
    return this.#run(this.#reads, key, (onProgress) => {
      const path = this.#tree.pathOf(key);
      const opening = open(path, 'r').catch(async (error: unknown) => {
        await this.#tree.tolerateMissing(error);
        throw notFoundError(path);
      });
      return withFile(asObject(path, opening), async (object) => {
        const stats = await object.handle.stat();
        if (stats.isDirectory()) throw notFoundError(path);
        if (range !== null && range.position + range.lengthBytes > stats.size)
          throw truncatedError(path, range, stats.size);
        return work(object, range ?? { position: 0, lengthBytes: stats.size }, onProgress);
      });
    });
  }
}

async function asObject(path: string, opening: Promise<FileHandle>): Promise<OpenFile> {
  return {
    handle: await opening,
    fail: (error) => {
      throw error;
    },
    endOfFile: () => new ObjectStoreError('truncated', `Object ${path} was truncated during a read`),
  };
}

function* chunksOf({ position, lengthBytes }: ByteRange): Generator<ByteRange> {
  for (let offset = 0; offset < lengthBytes; offset += CHUNK_BYTES)
    yield { position: position + offset, lengthBytes: Math.min(CHUNK_BYTES, lengthBytes - offset) };
}
