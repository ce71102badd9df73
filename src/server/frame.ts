import type { FrameTable } from '../io/network.ts';

const EMPTY_BUFFER = Buffer.alloc(0);

/** A request frame. Instances are reused for the next frame; call `own` to keep the bytes. */
export interface Frame {
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
  /** Takes ownership of the bytes so that views into them stay valid. Changes `buffer`, `start` and `end`. */
  own(): void;
}

/** A frame in the network's frame table. Valid only during `onFrames` unless owned. */
export class TableFrame implements Frame {
  #table: FrameTable | null = null;
  #index = 0;
  buffer: Buffer = EMPTY_BUFFER;
  start = 0;
  end = 0;

  /** Points this object at frame `index` of the table. */
  set(table: FrameTable, index: number): this {
    this.#table = table;
    this.#index = index;
    this.buffer = table.buffer(index);
    this.start = table.start(index);
    this.end = table.end(index);
    return this;
  }

  /** Drops the references to the table and the bytes. */
  clear(): void {
    this.#table = null;
    this.buffer = EMPTY_BUFFER;
  }

  own(): void {
    if (this.#table === null) return;
    this.buffer = this.#table.retain(this.#index);
    this.start = 0;
    this.end = this.buffer.length;
    this.#table = null;
  }
}

/** A frame whose bytes are already owned. */
export class OwnedFrame implements Frame {
  buffer: Buffer = EMPTY_BUFFER;
  start = 0;
  end = 0;

  /** Points this object at all of `buffer`. */
  set(buffer: Buffer): this {
    this.buffer = buffer;
    this.start = 0;
    this.end = buffer.length;
    return this;
  }

  clear(): void {
    this.buffer = EMPTY_BUFFER;
  }

  own(): void {}
}
