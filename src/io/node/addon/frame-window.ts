import type { ConnectionId, FrameTable } from '../../network.ts';
import type { Connection } from './connection.ts';
import type { FrameCopyPool } from './frame-copy-pool.ts';
import { FRAME_FIELDS, type SharedMemory } from './layout.ts';

// Columns of the frame table; see `FRAME_FIELDS`.
const SLOT = 0;
const BUFFER_ID = 1;
const START = 2;
const END = 3;
/** ID of the shared receive buffer. Any other ID `1 + i` refers to `pool[i]`. */
const SHARED_BUFFER_ID = 0;

/**
 * A view of rows `[first, first + count)` of the native frame table, which are the frames delivered to one
 * handler. A single instance is repositioned for each `onFrames` call.
 */
export class FrameWindow implements FrameTable {
  readonly #memory: SharedMemory;
  readonly #slots: readonly (Connection | undefined)[];
  readonly #copies: FrameCopyPool;
  #first = 0;
  #count = 0;
  /** Retained buffers, by row. */
  readonly #retained: (Buffer | undefined)[] = [];
  #anyRetained = false;

  constructor(memory: SharedMemory, slots: readonly (Connection | undefined)[], copies: FrameCopyPool) {
    this.#memory = memory;
    this.#slots = slots;
    this.#copies = copies;
  }

  get count(): number {
    return this.#count;
  }

  move(first: number, count: number): void {
    // Emptying the array instead would make V8 reallocate it on every wakeup.
    if (this.#anyRetained) for (let i = 0; i < this.#count; i++) this.#retained[i] = undefined;
    this.#first = first;
    this.#count = count;
    this.#anyRetained = false;
  }

  connection(i: number): ConnectionId {
    return (this.#slots[this.#field(i, SLOT)] as Connection).id;
  }

  buffer(i: number): Buffer {
    const retained = this.#retainedAt(i);
    if (retained !== undefined) return retained;
    const bufferId = this.#field(i, BUFFER_ID);
    return bufferId === SHARED_BUFFER_ID ? this.#memory.receive : (this.#memory.pool[bufferId - 1] as Buffer);
  }

  start(i: number): number {
    return this.#retainedAt(i) === undefined ? this.#field(i, START) : 0;
  }

  end(i: number): number {
    return this.#retainedAt(i)?.length ?? this.#field(i, END);
  }

  retain(i: number): Buffer {
    const existing = this.#retainedAt(i);
    if (existing !== undefined) return existing;
    const start = this.#field(i, START);
    const end = this.#field(i, END);
    const bufferId = this.#field(i, BUFFER_ID);
    const buffer =
      bufferId === SHARED_BUFFER_ID
        ? this.#copies.copy(this.#memory.receive, start, end)
        : this.#detachBuffer(i, bufferId).subarray(start, end);
    this.#retained[i] = buffer;
    this.#anyRetained = true;
    return buffer;
  }

  /**
   * Removes a large frame's buffer from the pool and negates the row's buffer ID to inform the native side.
   */
  #detachBuffer(i: number, bufferId: number): Buffer {
    const buffer = this.#memory.pool[bufferId - 1] as Buffer;
    this.#memory.pool[bufferId - 1] = undefined;
    this.#memory.detached.add(buffer.buffer);
    this.#memory.frames[(this.#first + i) * FRAME_FIELDS + BUFFER_ID] = -bufferId;
    return buffer;
  }

  #retainedAt(i: number): Buffer | undefined {
    return this.#anyRetained ? this.#retained[i] : undefined;
  }

  #field(i: number, field: number): number {
    return this.#memory.frames[(this.#first + i) * FRAME_FIELDS + field] as number;
  }
}
