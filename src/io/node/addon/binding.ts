/** The functions of the native addon, as the files beside this one call them. Nobody else does. */

/** Names an object of the native side; opaque. */
export type NativeHandle = { readonly native: unique symbol };

/** `native/network.c`. A negative number is a system error. */
export interface NetworkBinding {
  /**
   * Opens a reactor that calls `turn` once for each wake-up; `shared` are the values of `SharedMemory`. With
   * `background` 1 its sockets do not keep the process alive.
   */
  networkOpen(
    turn: (frames: number, events: number, receivedBytes: number) => void,
    shared: readonly unknown[],
    background: number,
  ): NativeHandle;
  /** Registers the cell of a receive budget; returns its index. */
  networkAddBudget(handle: NativeHandle, cell: Float64Array): number;
  /** Listens; returns `index * 65536 + port`. */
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
  /** Whether a listener accepts (1) or leaves connections to the kernel (0). */
  networkAccept(handle: NativeHandle, index: number, accepting: number): void;
  /** Starts a connection to a numeric address; slot and generation are the first two results. */
  networkConnect(
    handle: NativeHandle,
    host: string,
    port: number,
    maxFrameBytes: number,
    sendBufferBytes: number,
    receiveBufferBytes: number,
    budget: number,
  ): number;
  /** Address of the other side: `host port`. */
  networkPeer(handle: NativeHandle, slot: number, generation: number): string;
  /** See `Network.idleMs`. */
  networkIdle(handle: NativeHandle, slot: number, generation: number): number;
  /** See `Network.setLimits`. */
  networkLimit(
    handle: NativeHandle,
    slot: number,
    generation: number,
    maxFrameBytes: number,
    budget: number,
  ): void;
  /** Carries out the first `count` numbers of the operations; returns the number of results. */
  networkFlush(handle: NativeHandle, count: number, arenaBytes: number): number;
  /**
   * Offers a large frame's buffer that was taken over; returns the place in the pool where it is to be put,
   * -1 when it is not wanted.
   */
  networkAdopt(handle: NativeHandle, buffer: Buffer): number;
  networkClose(handle: NativeHandle): void;
}

/** `native/crc32c.c`. */
export interface ChecksumBinding {
  crc32c(buffer: Buffer, start: number, end: number, seed: number): number;
  /** Without the processor's instruction; for tests. */
  crc32cByTables(buffer: Buffer, start: number, end: number, seed: number): number;
}

/** `native/records.c`. */
export interface RecordsBinding {
  /** Walks records; the result's numbers are in the order of `WalkField`. */
  walkRecords(
    buffer: Buffer,
    start: number,
    end: number,
    expectedCount: number,
    result: Float64Array,
    firstOffsetDelta: number,
  ): void;
}

/** `native/files.c`, `native/listing.c` and `native/file-threads.c`. A negative number is a system error. */
export interface FilesBinding {
  /** Returns a descriptor. */
  fileOpen(path: string, mode: number): number;
  fileClose(descriptor: number): void;
  /** Writes the buffer from `start` on; returns the bytes written. */
  fileWrite(descriptor: number, data: Buffer, start: number, position: number): number;
  fileWriteParts(descriptor: number, parts: readonly Buffer[], position: number): number;
  fileRead(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number;
  /** Like `fileRead`, but the error `EAGAIN` where it would have to wait for the device. */
  fileReadCached(
    descriptor: number,
    target: Buffer,
    targetStart: number,
    lengthBytes: number,
    position: number,
  ): number;
  fileTruncate(descriptor: number, sizeBytes: number): number;
  /** The kernel reads nothing ahead of what is read through this descriptor. */
  fileNoReadAhead(descriptor: number): void;
  /** What is in a directory, for `directory-text.ts`. */
  fileList(path: string): string | number;
  /**
   * Has a thread list the directories in a directory and itself; `done` gets the text for `directoriesIn`. It
   * leaves out directories once it is longer than `maxBytes`.
   */
  fileListInside(path: string, maxBytes: number, done: (text: string) => void): number;
  /** Makes room in the table of descriptors, in a thread. */
  fileReserve(descriptors: number): void;
  /** Returns a descriptor that holds the lock, or the error `EAGAIN` when another process does. */
  fileLock(path: string): number;
  /** Whether a range is in the page cache: 0 no, 1 yes, 2 unknown. `probe`: without `cachestat`. */
  fileWarmth(descriptor: number, position: number, lengthBytes: number, probe: boolean): number;
  /**
   * Opens a set of threads, which put ids and results into `results` and have `completed` called with the
   * number of rows.
   */
  fileThreadsOpen(completed: (rows: number) => void, results: Float64Array): NativeHandle;
  fileThreadsClose(handle: NativeHandle): void;
  fileSyncLater(handle: NativeHandle, lane: number, descriptor: number, id: number): number;
  fileWarmLater(
    handle: NativeHandle,
    lane: number,
    descriptor: number,
    position: number,
    lengthBytes: number,
    id: number,
  ): number;
  fileWriteLater(
    handle: NativeHandle,
    lane: number,
    descriptor: number,
    parts: readonly Buffer[],
    position: number,
    id: number,
  ): number;
}

/** `native/memory.c`. */
export interface MemoryBinding {
  /** Gives free memory of all threads back to the system; takes about a millisecond. */
  memoryTrim(): void;
}

/** `native/scheduling.c`. A negative number is a system error. */
export interface SchedulingBinding {
  /**
   * Has a thread of this process yield to the others: by so much niceness, and without taking the processor
   * from who is running when it wakes.
   */
  threadYields(thread: number, niceness: number): number;
}

/** All of it. */
export interface AddonBinding
  extends NetworkBinding,
    ChecksumBinding,
    RecordsBinding,
    FilesBinding,
    MemoryBinding,
    SchedulingBinding {}
