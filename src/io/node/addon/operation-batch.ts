import type { FileRange } from '../../disk.ts';
import type { Connection } from './connection.ts';
import {
  ARENA_BYTES,
  ARENA_PART_BYTES,
  OPERATION_CAPACITY,
  OPERATION_FIELDS,
  Operation,
  PART_FIELDS,
  Part,
  type SharedMemory,
} from './layout.ts';

/**
 * Batches operations so that a single call passes them all to the native side. Calls `flush` when the
 * operations array or the arena (the buffer for small send parts) is full; `Sender` triggers all other
 * flushes.
 */
export class OperationBatch {
  readonly #memory: SharedMemory;
  readonly #flush: () => void;
  /** Entries used in the operations array. */
  count = 0;
  /** Bytes used in the arena. */
  arenaBytes = 0;
  /**
   * Index of the current send's part count in the operations array, and the connection that the send belongs
   * to.
   */
  #partCountIndex = -1;
  #sendConnection: Connection | null = null;

  constructor(memory: SharedMemory, flush: () => void) {
    this.#memory = memory;
    this.#flush = flush;
  }

  /** Resets the tables after a flush. */
  clear(): void {
    this.count = 0;
    this.arenaBytes = 0;
    this.#sendConnection = null;
    if (this.#memory.parts.length > 0) this.#memory.parts.length = 0;
  }

  /** Adds an operation that takes a single value, such as a credit count or close mode. */
  add(operation: number, connection: Connection, value: number): void {
    if (this.count + OPERATION_FIELDS > OPERATION_CAPACITY) this.#flush();
    this.#writeHeader(operation, connection, value);
    this.#sendConnection = null;
  }

  /**
   * Adds a buffer to send. Small buffers are copied; larger ones are referenced and must not be modified
   * until sent.
   */
  sendBytes(connection: Connection, bytes: Buffer): void {
    const { length } = bytes;
    if (length === 0) return;
    const small = length <= ARENA_PART_BYTES;
    if (small && this.arenaBytes + length > ARENA_BYTES) this.#flush();
    this.#prepareSend(connection);
    if (!small) {
      this.#writePart(Part.BUFFER, this.#memory.parts.push(bytes) - 1, length, 0);
      return;
    }
    this.#memory.arena.set(bytes, this.arenaBytes);
    this.#addArenaPart(length);
  }

  /**
   * Adds a copy of the range if the disk has it in memory and the arena has space. Returns whether it did.
   */
  sendCachedRange(connection: Connection, range: FileRange): boolean {
    // This may flush, which resets the arena, so it must precede the copy.
    this.#prepareSend(connection);
    if (this.arenaBytes + range.lengthBytes > ARENA_BYTES) return false;
    if (range.copyIfCached?.(this.#memory.arena, this.arenaBytes) !== true) return false;
    this.#addArenaPart(range.lengthBytes);
    return true;
  }

  /** Adds the `length` bytes that were just copied to the end of the arena. */
  #addArenaPart(length: number): void {
    if (!this.#extendArenaPart(length)) this.#writePart(Part.ARENA, this.arenaBytes, length, 0);
    this.arenaBytes += length;
  }

  /** Adds `lengthBytes` of a file to send, starting at the range's position. */
  sendRange(connection: Connection, range: FileRange, descriptor: number, lengthBytes: number): void {
    this.#prepareSend(connection);
    this.#writePart(Part.RANGE, descriptor, lengthBytes, range.position);
  }

  /**
   * Ensures that the last operation is a send to this connection and that there is space for one more part.
   */
  #prepareSend(connection: Connection): void {
    if (this.count + OPERATION_FIELDS + PART_FIELDS > OPERATION_CAPACITY) this.#flush();
    if (this.#sendConnection === connection) return;
    this.#partCountIndex = this.count + OPERATION_FIELDS - 1;
    this.#writeHeader(Operation.SEND, connection, 0);
    this.#sendConnection = connection;
  }

  #writeHeader(operation: number, connection: Connection, value: number): void {
    const { operations } = this.#memory;
    operations[this.count] = operation;
    operations[this.count + 1] = connection.slot;
    operations[this.count + 2] = connection.generation;
    operations[this.count + 3] = value;
    this.count += OPERATION_FIELDS;
  }

  #writePart(kind: number, source: number, length: number, position: number): void {
    const { operations } = this.#memory;
    operations[this.count] = kind;
    operations[this.count + 1] = source;
    operations[this.count + 2] = length;
    operations[this.count + 3] = position;
    this.count += PART_FIELDS;
    operations[this.#partCountIndex] = (operations[this.#partCountIndex] as number) + 1;
  }

  /**
   * Extends the current send's last part if it is contiguous with the next bytes in the arena. Returns false
   * if a new part is needed.
   */
  #extendArenaPart(length: number): boolean {
    const { operations } = this.#memory;
    const last = this.count - PART_FIELDS;
    if (last <= this.#partCountIndex || operations[last] !== Part.ARENA) return false;
    if ((operations[last + 1] as number) + (operations[last + 2] as number) !== this.arenaBytes) return false;
    operations[last + 2] = (operations[last + 2] as number) + length;
    return true;
  }
}
