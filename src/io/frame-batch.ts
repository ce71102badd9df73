import { assert } from '../base/assert.ts';
import type { ConnectionId, FrameTable } from './network.ts';

/** In debug mode, this byte overwrites frames that were delivered but not retained. */
const POISON = 0xdd;

/**
 * The `FrameTable` of the portable and virtual networks. One instance is refilled for each `onFrames` call.
 */
export class FrameBatch implements FrameTable {
  readonly #connections: ConnectionId[] = [];
  readonly #buffers: Buffer[] = [];
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];
  /** Whether each frame has a dedicated buffer, and whether the caller has retained it. */
  readonly #dedicated: boolean[] = [];
  readonly #retained: boolean[] = [];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  connection(i: number): ConnectionId {
    this.#check(i);
    return this.#connections[i] as ConnectionId;
  }

  buffer(i: number): Buffer {
    this.#check(i);
    return this.#buffers[i] as Buffer;
  }

  start(i: number): number {
    this.#check(i);
    return this.#starts[i] as number;
  }

  end(i: number): number {
    this.#check(i);
    return this.#ends[i] as number;
  }

  retain(i: number): Buffer {
    this.#check(i);
    assert(!this.#retained[i], 'frame already retained');
    this.#retained[i] = true;
    const view = (this.#buffers[i] as Buffer).subarray(this.#starts[i], this.#ends[i]);
    const retained = this.#dedicated[i] ? view : Buffer.from(view);
    // The frame was copied, so its bytes in the shared buffer are no longer valid.
    if (!this.#dedicated[i]) this.#poisonRange?.(view);
    this.#buffers[i] = retained;
    this.#starts[i] = 0;
    this.#ends[i] = retained.length;
    return retained;
  }

  /**
   * Adds a frame. If `dedicated` is set, the buffer holds only this frame and `retain` returns it without
   * copying.
   */
  add(connection: ConnectionId, buffer: Buffer, start: number, end: number, dedicated: boolean): void {
    const i = this.#count++;
    this.#connections[i] = connection;
    this.#buffers[i] = buffer;
    this.#starts[i] = start;
    this.#ends[i] = end;
    this.#dedicated[i] = dedicated;
    this.#retained[i] = false;
  }

  /** Empties the table and invalidates its frames. */
  clear(): void {
    if (this.#poisonRange !== null) {
      for (let i = 0; i < this.#count; i++) {
        if (!this.#retained[i])
          this.#poisonRange((this.#buffers[i] as Buffer).subarray(this.#starts[i], this.#ends[i]));
      }
    }
    this.#buffers.length = 0;
    this.#count = 0;
  }

  /** Overwrites frames as they become invalid, to expose code that keeps a view without retaining it. */
  poisonAfterUse(): void {
    this.#poisonRange = (view) => void view.fill(POISON);
  }

  #poisonRange: ((view: Buffer) => void) | null = null;

  #check(i: number): void {
    assert(i >= 0 && i < this.#count, 'frame accessed outside onFrames');
  }
}
