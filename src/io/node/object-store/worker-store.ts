import { Subprocess } from '../../process/subprocess.ts';
import { canceledError } from '../../object-store-errors.ts';
import {
  type ByteRange,
  type FileSlice,
  type ObjectStore,
  type ObjectStoreConfig,
  ObjectStoreError,
  type StoreCallback,
} from '../../object-store.ts';
import { monotonicMs } from '../monotonic.ts';
import type { Operation, ParentMessage, StoreTimeouts, WorkerMessage } from './messages.ts';

const DEFAULT_TIMEOUTS: StoreTimeouts = { hungMs: 30_000, silentMs: 30_000, stallMs: 2000 };
const MAX_HEAP_BYTES = 256 << 20;
/** Exceeds the backends' concurrency, so that no file operation waits for a thread. */
const POOL_THREADS = 24;
/** Pings are counted instead of time, so that a pause of this process is not blamed on the worker. */
const MAX_MISSED_PINGS = 10;
/** A killed process that is still there after this long is blocked in the kernel, and writes no more. */
const EXIT_GRACE_MS = 1000;
/** No worker is started while this many killed ones are blocked in the kernel. */
const MAX_LINGERING_WORKERS = 2;
/** Starting a process pauses the event loop, so a worker that keeps crashing is not replaced immediately. */
const RESTART_DELAY_MS = 1000;

type Worker = Subprocess<WorkerMessage, ParentMessage>;

export interface WorkerStoreOptions {
  /** If set, pending operations do not keep the process alive. */
  readonly background?: boolean;
  readonly timeouts?: Partial<StoreTimeouts>;
}

/**
 * Runs an object store in a child process, which starts with the first operation. A thread would share
 * libuv's pool with the broker, and could be neither stopped nor joined while a mount or a DNS lookup hangs.
 * The worker opens local files itself, so segment data never passes through this process.
 */
export class WorkerObjectStore implements ObjectStore {
  readonly #config: ObjectStoreConfig;
  readonly #isBackground: boolean;
  readonly #timeouts: StoreTimeouts;
  readonly #pending = new Map<number, StoreCallback<unknown>>();
  #worker: Worker | null = null;
  #pingTimer: NodeJS.Timeout | undefined;
  #missedPings = 0;
  #nextId = 0;
  #lingeringWorkers = 0;
  #lastFailure: { readonly error: ObjectStoreError; readonly restartAtMs: number } | null = null;

  constructor(config: ObjectStoreConfig, options: WorkerStoreOptions = {}) {
    this.#config = config;
    this.#isBackground = options.background === true;
    this.#timeouts = { ...DEFAULT_TIMEOUTS, ...options.timeouts };
  }

  get workerPid(): number | undefined {
    return this.#worker?.pid;
  }

  put(key: string, source: Buffer | FileSlice, done: StoreCallback): () => void {
    const id = this.#submit({ name: 'put', key, source }, done);
    return () => {
      if (this.#take(id) === undefined) return;
      this.#worker?.send({ kind: 'cancel', id });
      setImmediate(done, canceledError());
    };
  }

  get(key: string, range: ByteRange | null, done: StoreCallback<Buffer>): void {
    this.#submit({ name: 'get', key, range }, done);
  }

  download(key: string, target: FileSlice, done: StoreCallback): void {
    this.#submit({ name: 'download', key, target }, done);
  }

  list(prefix: string, afterKey: string, done: StoreCallback<string[]>): void {
    this.#submit({ name: 'list', prefix, afterKey }, done);
  }

  delete(key: string, done: StoreCallback): void {
    this.#submit({ name: 'delete', key }, done);
  }

  abortUploads(prefix: string, done: StoreCallback): void {
    this.#submit({ name: 'abortUploads', prefix }, done);
  }

  close(): void {
    this.#stop(canceledError(), Number.POSITIVE_INFINITY);
  }

  #submit<T>(operation: Operation, done: StoreCallback<T>): number {
    const id = this.#nextId++;
    const worker = this.#worker ?? this.#start();
    if (worker instanceof ObjectStoreError) {
      setImmediate(done, worker);
      return id;
    }
    this.#pending.set(id, done as StoreCallback<unknown>);
    if (!this.#isBackground) this.#pingTimer?.ref();
    worker.send({ kind: 'run', id, operation });
    return id;
  }

  #take(id: number): StoreCallback<unknown> | undefined {
    const done = this.#pending.get(id);
    this.#pending.delete(id);
    if (this.#pending.size === 0) this.#pingTimer?.unref();
    return done;
  }

  #start(): Worker | ObjectStoreError {
    const failure = this.#lastFailure;
    if (
      failure !== null &&
      (monotonicMs() < failure.restartAtMs || this.#lingeringWorkers >= MAX_LINGERING_WORKERS)
    )
      return failure.error;
    let worker: Worker;
    try {
      worker = new Subprocess({
        role: 'remote-storage',
        maxHeapBytes: MAX_HEAP_BYTES,
        variables: { UV_THREADPOOL_SIZE: String(POOL_THREADS) },
        onMessage: (message: WorkerMessage) => {
          if (this.#worker === worker) this.#onMessage(message);
        },
      });
    } catch (error) {
      return this.#fail(`Cannot start the remote storage worker: ${(error as Error).message}`);
    }
    this.#worker = worker;
    this.#missedPings = 0;
    this.#pingTimer = setInterval(() => this.#ping(), this.#timeouts.silentMs / MAX_MISSED_PINGS).unref();
    worker.setKeepsParentAlive(false);
    worker.send({ kind: 'open', config: this.#config, timeouts: this.#timeouts });
    void worker.exited.then(({ description }) => {
      if (this.#worker === worker)
        this.#fail(`The remote storage worker stopped unexpectedly (${description})`);
    });
    return worker;
  }

  #onMessage(message: WorkerMessage): void {
    this.#missedPings = 0;
    if (message.kind === 'result') this.#take(message.id)?.(message.value);
    else if (message.kind === 'error')
      this.#take(message.id)?.(new ObjectStoreError(message.code, message.text, message.objectBytes));
    else if (message.kind === 'hung') this.#fail(message.text);
  }

  #ping(): void {
    if (this.#pending.size === 0) return;
    if (++this.#missedPings > MAX_MISSED_PINGS) this.#fail('The remote storage worker stopped responding');
    else this.#worker?.send({ kind: 'ping' });
  }

  #fail(message: string): ObjectStoreError {
    const error = new ObjectStoreError('unavailable', message);
    this.#stop(error, monotonicMs() + RESTART_DELAY_MS);
    return error;
  }

  /** Kills the worker, and fails its operations once it can no longer write to their files. */
  #stop(error: ObjectStoreError, restartAtMs: number): void {
    this.#lastFailure = { error, restartAtMs };
    const worker = this.#worker;
    if (worker === null) return;
    this.#worker = null;
    clearInterval(this.#pingTimer);
    const callbacks = [...this.#pending.values()];
    this.#pending.clear();
    const report = (): void => {
      clearTimeout(graceTimer);
      for (const done of callbacks.splice(0)) setImmediate(done, error);
    };
    const graceTimer = setTimeout(report, EXIT_GRACE_MS);
    this.#lingeringWorkers++;
    worker.kill();
    void worker.exited.then(() => {
      this.#lingeringWorkers--;
      report();
    });
  }
}
