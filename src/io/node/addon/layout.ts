/**
 * Layout of the memory shared between the reactor and JavaScript; must match native/net/layout.h. The tables
 * are flat numeric arrays, so that a wakeup with a thousand frames takes one call and allocates no objects.
 */
import type { CloseReason } from '../../network.ts';

/** Size of the buffer that holds the small frames of one wakeup. */
const RECEIVE_BYTES = 1 << 20;
/** Size of the arena that holds the small parts of one flush. */
export const ARENA_BYTES = 1 << 20;
/**
 * Parts up to this size are copied into the arena, which is cheaper than having the native side look up the
 * buffer.
 */
export const ARENA_PART_BYTES = 4096;
/** Maximum frames per wakeup. */
const FRAME_CAPACITY = 8192;
/** Maximum events per wakeup, and results per flush. */
const EVENT_CAPACITY = 4096;
/** Length of the operations array. */
export const OPERATION_CAPACITY = 64 * 1024;

/** Budget fields: limit, used bytes, 1 if high priority, `stallMs`, `maxFrames`, 1 if congested. */
export const BUDGET_FIELDS = 6;

/**
 * Frame fields: slot, buffer ID (0 for the shared buffer, `1 + i` for `pool[i]`, negated once retained),
 * start, end.
 */
export const FRAME_FIELDS = 4;
/** Event and result fields: kind, slot and two values. */
export const EVENT_FIELDS = 4;
/** Operation fields: kind, slot, generation, value. */
export const OPERATION_FIELDS = 4;
/** Send part fields: kind and three values. */
export const PART_FIELDS = 4;

export const Event = {
  ACCEPTED: 0,
  CONNECTED: 1,
  PROGRESS: 2,
  CLOSED: 3,
  ACCEPT_FAILED: 4,
  HANDSHAKE: 5,
} as const;
export const Operation = { CREDITS: 0, CLOSE: 1, SEND: 2, PRIORITIZE: 3 } as const;
/**
 * `DRAIN` closes after sending queued data and `NOW` immediately. `RANGE` closes immediately because a file
 * range cannot be sent.
 */
export const CloseMode = { DRAIN: 0, NOW: 1, RANGE: 2 } as const;
/** A send part is stored in the arena, in a buffer in `SharedMemory.parts`, or in a file range. */
export const Part = { ARENA: 0, BUFFER: 1, RANGE: 2 } as const;

/** In the order of `enum close_reason`. */
export const CLOSE_REASONS: readonly CloseReason[] = [
  'peer',
  'local',
  'reset',
  'frame-size',
  'frame-timeout',
  'range',
  'connect',
];

/** The shared objects, in the order in which they are passed to the native side. */
export interface SharedMemory {
  readonly receive: Buffer;
  readonly frames: Int32Array;
  readonly events: Float64Array;
  readonly operations: Float64Array;
  readonly results: Float64Array;
  readonly arena: Buffer;
  /**
   * One cell of `BUDGET_FIELDS` numbers per budget. Cells are never removed because the native side holds
   * pointers to them.
   */
  readonly budgets: Float64Array[];
  /** Buffers of the current flush. */
  readonly parts: Buffer[];
  /** Buffers for large frames, added by the native side. */
  readonly pool: (Buffer | undefined)[];
  /** The memory of retained large frames, which alone may return to `pool`. The native side ignores it. */
  readonly detached: WeakSet<ArrayBufferLike>;
}

export function createSharedMemory(): SharedMemory {
  return {
    receive: Buffer.allocUnsafeSlow(RECEIVE_BYTES),
    frames: new Int32Array(FRAME_CAPACITY * FRAME_FIELDS),
    events: new Float64Array(EVENT_CAPACITY * EVENT_FIELDS),
    operations: new Float64Array(OPERATION_CAPACITY),
    results: new Float64Array(EVENT_CAPACITY * EVENT_FIELDS),
    arena: Buffer.allocUnsafeSlow(ARENA_BYTES),
    budgets: [],
    parts: [],
    pool: [],
    detached: new WeakSet(),
  };
}
