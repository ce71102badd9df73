import { awaitResult, runSteps, type Steps, stepsWhile, type Wait } from '../../src/base/steps.ts';
import type { Clock } from '../../src/io/clock.ts';
import { type Disk, DiskError, MAX_UNCACHED_READ_BYTES } from '../../src/io/disk.ts';
import { canceledError, notFoundError, truncatedError } from '../../src/io/object-store-errors.ts';
import {
  type ByteRange,
  type FileSlice,
  MAX_LISTED_KEYS,
  type ObjectStore,
  ObjectStoreError,
  type StoreCallback,
} from '../../src/io/object-store.ts';
import type { StoreOperation, StoreRequest, VirtualBucket } from './object-store-bucket.ts';

const THAW_POLL_MS = 100;

export interface ClientHost {
  readonly clock: Clock;
  readonly disk: Disk;
  /** Identifies the client to hooks and faults. */
  readonly name?: string;
}

/** One process's connection to a `VirtualObjectStore`. */
export class VirtualStoreClient implements ObjectStore {
  readonly #bucket: VirtualBucket;
  readonly #host: ClientHost;
  readonly #cancelers = new Set<() => void>();
  #isClosed = false;

  constructor(bucket: VirtualBucket, host: ClientHost) {
    this.#bucket = bucket;
    this.#host = host;
  }

  put(key: string, source: Buffer | FileSlice, done: StoreCallback): () => void {
    return this.#run(this.#put(this.#request('put', key), source), done);
  }

  get(key: string, range: ByteRange | null, done: StoreCallback<Buffer>): void {
    this.#run(this.#get(this.#request('get', key), range), done);
  }

  download(key: string, target: FileSlice, done: StoreCallback): void {
    this.#run(this.#download(this.#request('download', key), target), done);
  }

  list(prefix: string, afterKey: string, done: StoreCallback<string[]>): void {
    const list = (): string[] =>
      this.#bucket
        .keys(prefix)
        .filter((key) => key > afterKey)
        .slice(0, MAX_LISTED_KEYS);
    this.#run(this.#send(this.#request('list', prefix), list), done);
  }

  delete(key: string, done: StoreCallback): void {
    const request = this.#request('delete', key);
    const remove = (): null => {
      if (this.#bucket.objects.has(key)) this.#bucket.onDelete?.(key, request.client);
      this.#bucket.objects.delete(key);
      return null;
    };
    this.#run(this.#send(request, remove), done);
  }

  abortUploads(prefix: string, done: StoreCallback): void {
    const { partialUploads } = this.#bucket;
    const abort = (): null => {
      for (const upload of partialUploads) if (upload.key.startsWith(prefix)) partialUploads.delete(upload);
      return null;
    };
    this.#run(this.#send(this.#request('abortUploads', prefix), abort), done);
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancelers) cancel();
  }

  #request(operation: StoreOperation, key: string): StoreRequest {
    this.#bucket.requestCounts[operation]++;
    return { client: this.#host.name ?? '', operation, key };
  }

  #run<T>(steps: Steps<T>, done: StoreCallback<T>): () => void {
    const { clock } = this.#host;
    const cancel = (): void => {
      if (this.#cancelers.delete(cancel)) clock.defer(() => done(canceledError()));
    };
    const isPending = (): boolean => this.#cancelers.has(cancel);
    this.#cancelers.add(cancel);
    if (this.#isClosed) cancel();
    clock.defer(() => {
      if (!isPending()) return;
      runSteps(clock, stepsWhile(isPending, steps), (error, value) => {
        if (!this.#cancelers.delete(cancel)) return;
        if (error === null) done(value as T);
        else if (error instanceof ObjectStoreError) done(error);
        else if (error instanceof DiskError) done(new ObjectStoreError('local', error.message));
        else throw error;
      });
    });
    return cancel;
  }

  *#put(request: StoreRequest, source: Buffer | FileSlice): Steps<null> {
    const bucket = this.#bucket;
    const isFile = 'path' in source;
    const content = isFile ? yield* this.#readFile(source) : Buffer.from(source);
    // Like a multipart upload, a file takes a second request to complete.
    if (isFile) yield* this.#send(request, () => bucket.partialUploads.add(request));
    const isStored = yield* this.#send(request, () => {
      if (isFile && !bucket.partialUploads.delete(request)) return false;
      bucket.onPut?.(request.key, content, request.client);
      bucket.objects.set(request.key, content);
      return true;
    });
    if (!isStored) throw unavailable(request, 'the upload was aborted');
    return null;
  }

  *#readFile({ path, position, lengthBytes }: FileSlice): Steps<Buffer> {
    const content = Buffer.alloc(lengthBytes);
    for (let offset = 0; offset < lengthBytes;) {
      const chunkBytes = Math.min(lengthBytes - offset, MAX_UNCACHED_READ_BYTES);
      const copied = yield* awaitResult<number | DiskError>((done) =>
        this.#host.disk.readUncached(path, position + offset, chunkBytes, (chunk) =>
          done(chunk instanceof DiskError ? chunk : chunk.copy(content, offset)),
        ),
      );
      if (copied instanceof DiskError) throw copied;
      if (copied === 0) throw new ObjectStoreError('local', `Unexpected end of file in ${path}`);
      offset += copied;
    }
    return content;
  }

  *#get(request: StoreRequest, range: ByteRange | null): Steps<Buffer> {
    const { objects, faults, faultCounts, random } = this.#bucket;
    const content = yield* this.#send(request, () => objects.get(request.key));
    if (content === undefined) throw notFoundError(request.key);
    if (range !== null && range.position + range.lengthBytes > content.length)
      throw truncatedError(request.key, range, range.position < content.length ? content.length : null);
    const { position, lengthBytes } = range ?? { position: 0, lengthBytes: content.length };
    const bytes = Buffer.from(content.subarray(position, position + lengthBytes));
    if (lengthBytes > 0 && this.#suffers(request, faults.corruptionRate)) {
      faultCounts.corruptions++;
      const index = random.below(lengthBytes);
      bytes[index] = bytes.readUInt8(index) ^ (1 << random.below(8));
    }
    return bytes;
  }

  *#download(request: StoreRequest, target: FileSlice): Steps<null> {
    const bytes = yield* this.#get(request, target);
    const file = this.#host.disk.open(target.path, 'read-write');
    try {
      if (file.sizeBytes < target.position + bytes.length) file.truncate(target.position + bytes.length);
      file.write(target.position, bytes);
    } finally {
      file.close();
    }
    return null;
  }

  /** Makes one round trip. `apply` runs in the store, even if this process has died by then. */
  *#send<T>(request: StoreRequest, apply: () => T): Steps<T> {
    const { clock, faults, faultCounts, random } = this.#bucket;
    for (let waitedMs = 0; faults.isFrozen && faults.affects(request); waitedMs += THAW_POLL_MS) {
      if (waitedMs >= faults.timeoutMs) {
        faultCounts.timeouts++;
        throw unavailable(request, 'timed out');
      }
      yield this.#sleep(THAW_POLL_MS);
    }
    const latencyMs = random.between(...faults.latencyMs);
    const isWrite = request.operation === 'put' || request.operation === 'delete';
    const responses: T[] = [];
    if (this.#suffers(request, faults.isDown ? 1 : faults.errorRate)) {
      faultCounts.errors++;
    } else if (isWrite && this.#suffers(request, faults.lateWriteRate)) {
      faultCounts.lateWrites++;
      clock.schedule(clock.monotonicMs() + latencyMs + random.between(...faults.lateWriteMs), apply);
    } else if (this.#suffers(request, faults.lostResponseRate)) {
      faultCounts.lostResponses++;
      clock.schedule(clock.monotonicMs() + latencyMs / 2, apply);
    } else {
      clock.schedule(clock.monotonicMs() + latencyMs / 2, () => responses.push(apply()));
    }
    yield this.#sleep(latencyMs);
    if (responses.length === 0) throw unavailable(request, 'the store is unavailable');
    return responses[0] as T;
  }

  #suffers(request: StoreRequest, rate: number): boolean {
    return rate > 0 && this.#bucket.faults.affects(request) && this.#bucket.random.chance(rate);
  }

  #sleep(durationMs: number): Wait {
    const { clock } = this.#host;
    return (resume) => clock.schedule(clock.monotonicMs() + durationMs, resume);
  }
}

function unavailable({ operation, key }: StoreRequest, reason: string): ObjectStoreError {
  return new ObjectStoreError('unavailable', `Cannot ${operation} ${key}: ${reason}`);
}
