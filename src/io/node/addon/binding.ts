/** Type declarations for the functions exported by the native addon. */
import type { NativeTlsOptions, VerifyCallback } from './tls/tls-binding.ts';

/** Opaque handle to a native object. */
export type NativeHandle = { readonly native: unique symbol };

/** See `native/net/network.c`. Negative return values are system errors. */
export interface NetworkBinding extends TlsBinding {
  /**
   * Opens a reactor that calls `onWakeup` once per wakeup. `shared` holds the values of `SharedMemory`. If
   * `background` is 1, its sockets do not keep the process alive.
   */
  networkOpen(
    onWakeup: (frames: number, events: number, receivedBytes: number) => void,
    shared: readonly unknown[],
    background: number,
  ): NativeHandle;
  /** Registers the shared cell of a receive budget and returns its index. */
  networkAddBudget(handle: NativeHandle, cell: Float64Array): number;
  /** Resumes the connections that no longer have to wait for their budget. */
  networkResume(handle: NativeHandle): void;
  /** Starts listening and returns `index * 65536 + port`. */
  networkListen(
    handle: NativeHandle,
    host: string,
    port: number,
    backlog: number,
    maxFrameBytes: number,
    sendBufferBytes: number,
    receiveBufferBytes: number,
    budget: number,
  ): number;
  networkUnlisten(handle: NativeHandle, index: number): void;
  /** Resumes (1) or pauses (0) accepting. While paused, connections wait in the kernel's backlog. */
  networkAccept(handle: NativeHandle, index: number, accepting: number): void;
  /** Connects to a numeric address. Writes the slot and generation to the first two result entries. */
  networkConnect(
    handle: NativeHandle,
    host: string,
    port: number,
    maxFrameBytes: number,
    sendBufferBytes: number,
    receiveBufferBytes: number,
    budget: number,
  ): number;
  /** Returns the peer address as `host port`. */
  networkPeer(handle: NativeHandle, slot: number, generation: number): string;
  /** Returns the connection's idle time in milliseconds, as defined by `Network.idleMs`. */
  networkIdle(handle: NativeHandle, slot: number, generation: number): number;
  /** Changes the connection's frame size limit and receive budget (an index from `networkAddBudget`). */
  networkLimit(
    handle: NativeHandle,
    slot: number,
    generation: number,
    maxFrameBytes: number,
    budget: number,
  ): void;
  /** Executes the first `count` entries of the operations array and returns the number of results. */
  networkFlush(handle: NativeHandle, count: number, arenaBytes: number): number;
  /**
   * Offers a retained large-frame buffer to the pool. Returns the pool index at which to store it, or -1 if
   * the pool does not need it.
   */
  networkAdopt(handle: NativeHandle, buffer: Buffer): number;
  /** Sets the maximum number of network threads. Lowering it waits for the threads to stop. */
  networkSetThreads(handle: NativeHandle, count: number): void;
  /** Returns the total bytes that network threads have sent (1) or received (0). */
  networkThreadBytes(handle: NativeHandle, sent: number): number;
  networkClose(handle: NativeHandle): void;
}

/** See `native/tls/context.c` and `native/net/tls-binding.c`. */
export interface TlsBinding {
  /** Returns the version of the OpenSSL that the addon found. Throws if there is none that it can use. */
  tlsVersion(): string;
  /** Creates an OpenSSL context. Throws OpenSSL's reason on failure. */
  tlsContext(options: NativeTlsOptions): NativeHandle;
  /** Returns OpenSSL's reason string for an error code. */
  tlsErrorText(error: number): string;
  /**
   * Attaches a TLS session to a connection, which then reports `Event.HANDSHAKE` for its socket's events.
   * Returns 0 or a negative system error.
   * @param serverName for SNI, or empty
   */
  tlsStart(
    handle: NativeHandle,
    slot: number,
    generation: number,
    context: NativeHandle,
    serverName: string,
  ): number;
  /**
   * Starts a step of the handshake on a thread. While it returns `HandshakeStatus.RUNNING`, call it again for
   * each `Event.HANDSHAKE`. The step's result is another status, or a negated OpenSSL error code.
   * After a failure, further steps deliver the alert and discard input until the peer closes.
   */
  tlsHandshake(handle: NativeHandle, slot: number, generation: number, verify: VerifyCallback): number;
  /** Cancels all handshakes and joins their threads, because the process is exiting. */
  tlsStop(handle: NativeHandle): void;
}

/** See `native/records/crc32c.c`. */
export interface ChecksumBinding {
  crc32c(buffer: Buffer, start: number, end: number, seed: number): number;
  /** Table-driven implementation that avoids the CPU's CRC instruction; for tests. */
  crc32cByTables(buffer: Buffer, start: number, end: number, seed: number): number;
}

/** See `native/records/records.c`. */
export interface RecordsBinding {
  /** Validates records and fills `result` in the order of `WalkField`. */
  walkRecords(
    buffer: Buffer,
    start: number,
    end: number,
    expectedCount: number,
    result: Float64Array,
    firstOffsetDelta: number,
  ): void;
}

/** See `native/records/validator.c`. */
export interface ValidatorBinding {
  /** Returns 1 if the codec's library is available, loading it if necessary. */
  codecAvailable(codec: number): number;
  /** Creates a validator that writes the walk of each valid batch to `walk`. The GC frees it. */
  validatorOpen(walk: Float64Array): NativeHandle;
  /** Validates about `workBytes` of the batch's records and returns a `Verdict`. */
  validatorStart(
    handle: NativeHandle,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
    workBytes: number,
  ): number;
  /** Continues an unfinished batch, whose buffer the caller must have kept alive. */
  validatorContinue(handle: NativeHandle, workBytes: number): number;
  /** Returns the number of bytes written to `target`, or -1 if the input is declined or does not fit. */
  validatorDecompress(
    handle: NativeHandle,
    buffer: Buffer,
    start: number,
    end: number,
    codec: number,
    target: Buffer,
  ): number;
}

/** See `native/records/io-pool.c`. Negative return values are system errors. */
export interface IoPoolBinding {
  /** Opens a pool that calls `completed` for each finished job, after writing its walk, if any, to `walk`. */
  ioPoolOpen(
    completed: (id: number, result: number) => void,
    walk: Float64Array,
    maxThreads: number,
    forCleaner: 0 | 1,
  ): NativeHandle | number;
  /** Queues a job whose result is a `Verdict`. */
  ioPoolValidate(
    handle: NativeHandle,
    id: number,
    buffer: Buffer,
    start: number,
    end: number,
    maxOutputBytes: number,
  ): number;
  /** Queues a job whose result is the size of the leading batches that match their CRC. */
  ioPoolVerifyChecksums(handle: NativeHandle, id: number, buffer: Buffer, start: number, end: number): number;
  /** Queues a job whose result is a compaction status; see `compactor.ts`. */
  ioPoolCompact(handle: NativeHandle, id: number, ...memory: CompactionMemory): number;
  ioPoolClose(handle: NativeHandle): void;
}

export type CompactionMemory = readonly [
  batches: Buffer,
  decisions: Uint8Array,
  table: Uint8Array,
  secret: Uint8Array,
  target: Buffer,
  fields: Float64Array,
];

/**
 * See `native/disk/files.c`, `native/disk/listing.c` and `native/disk/file-threads.c`. Negative return values
 * are system errors.
 */
export interface FilesBinding {
  /** Returns a descriptor. */
  fileOpen(path: string, mode: number): number;
  fileClose(descriptor: number): void;
  /** Writes the buffer from index `start` and returns the number of bytes written. */
  fileWrite(descriptor: number, data: Buffer, start: number, position: number): number;
  fileWriteParts(descriptor: number, parts: readonly Buffer[], position: number): number;
  fileRead(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number;
  /** Like `fileRead`, but fails with `EAGAIN` instead of blocking. */
  fileReadCached(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number;
  fileTruncate(descriptor: number, sizeBytes: number): number;
  /** Returns 0 if no byte from `position` to the end of the file remains in the page cache. */
  fileEvict(descriptor: number, position: number, sizeBytes: number): number;
  /** Disables kernel read-ahead for the descriptor. */
  fileNoReadAhead(descriptor: number): void;
  /** Copies on libuv's pool. Returns the number of bytes copied, which is short only at end of file. */
  fileCopy(
    source: number,
    from: number,
    target: number,
    to: number,
    lengthBytes: number,
    isUpload: boolean,
  ): Promise<number>;
  /** Lists a directory in the format parsed by `directory-listing.ts`. */
  fileList(path: string): string | number;
  /**
   * Lists a directory and its subdirectories on a worker thread. `done` receives the text for
   * `parseSubdirectoryListing`. Omits further subdirectories once the text exceeds `maxBytes`.
   */
  fileListInside(path: string, maxBytes: number, done: (text: string) => void): number;
  /** Grows the process's descriptor table on a worker thread. */
  fileReserve(descriptors: number): void;
  /** Returns a descriptor that holds the lock, or `-EAGAIN` if another process holds it. */
  fileLock(path: string): number;
  /**
   * Whether a range is in the page cache: 0 no, 1 yes, 2 unknown. `probe` forces the fallback that avoids
   * `cachestat`.
   */
  pageCacheState(descriptor: number, position: number, lengthBytes: number, probe: boolean): number;
  /**
   * Starts a thread pool for the `file…Later` functions, which each queue a job. A row with the ID and result
   * of each finished job is written to `results`, and `completed` is called with the number of rows.
   */
  fileThreadsOpen(completed: (rows: number) => void, results: Float64Array): NativeHandle;
  fileThreadsClose(handle: NativeHandle): void;
  fileSyncLater(handle: NativeHandle, queueId: number, descriptor: number, id: number): number;
  fileProbeLater(handle: NativeHandle, queueId: number, descriptor: number, id: number): number;
  /** See `native/disk/batch-scan.h`. */
  fileScanLater(
    handle: NativeHandle,
    queueId: number,
    descriptor: number,
    position: number,
    lengthBytes: number,
    headers: Buffer,
    id: number,
  ): number;
  fileWarmLater(
    handle: NativeHandle,
    queueId: number,
    descriptor: number,
    position: number,
    lengthBytes: number,
    id: number,
  ): number;
  fileWriteLater(
    handle: NativeHandle,
    queueId: number,
    descriptor: number,
    parts: readonly Buffer[],
    position: number,
    id: number,
  ): number;
}

/** See `native/base/memory.c`. */
export interface MemoryBinding {
  /** Returns the free heap memory of all threads to the OS. Takes about a millisecond. */
  memoryTrim(): void;
}

/** See `native/base/scheduling.c`. Negative return values are system errors. */
export interface SchedulingBinding {
  /**
   * Lowers a thread's priority by setting its niceness and preventing it from preempting other threads on
   * wakeup.
   */
  threadYields(thread: number, niceness: number): number;
  /** How often the calling thread has blocked. Being preempted does not count. */
  threadSleepCount(): number;
}

export interface AddonBinding
  extends NetworkBinding,
    ChecksumBinding,
    RecordsBinding,
    ValidatorBinding,
    IoPoolBinding,
    FilesBinding,
    MemoryBinding,
    KerberosBinding,
    SchedulingBinding {}

export interface KerberosBinding {
  /** Loads the library, which the other functions require. Returns the problem, or an empty string. */
  kerberosLoad(): string;
  /** Runs an operation on a new thread. Returns 0, or a negative errno without calling `done`. */
  kerberosStart(request: KerberosRequest, done: (result: KerberosResult) => void): number;
  kerberosRun(request: KerberosRequest): KerberosResult;
}

/**
 * | operation          | takes                           | returns                               |
 * | ------------------ | ------------------------------- | ------------------------------------- |
 * | find-key           | principal, keytab               |                                       |
 * | accept             | principal, keytab, input        | context, output, client, defaultRealm |
 * | login              | principal, keytab, cache        | lifetimeSeconds                       |
 * | initiate           | principal, cache, service, host | context, output                       |
 * | initiate-canonical | the same, but resolves the host | context, output                       |
 * | wrap, unwrap       | context, input                  | output                                |
 *
 * An empty principal, keytab or cache selects the library's default.
 */
export interface KerberosRequest {
  readonly operation: 'find-key' | 'accept' | 'login' | 'initiate' | 'initiate-canonical' | 'wrap' | 'unwrap';
  readonly principal?: string;
  readonly keytab?: string;
  readonly cache?: string;
  readonly service?: string;
  readonly host?: string;
  readonly context?: Buffer;
  readonly input?: Buffer;
}

export interface KerberosResult {
  /** Empty on success. */
  readonly error: string;
  /** The library's error code, or 0 if it has none. */
  readonly code: number;
  readonly context: Buffer;
  readonly output: Buffer;
  readonly client: Buffer;
  readonly defaultRealm: string;
  readonly lifetimeSeconds: number;
}
