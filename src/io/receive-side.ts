import { assert } from '../base/assert.ts';
import type { Clock } from './clock.ts';
import type { FrameBatch } from './frame-batch.ts';
import type { FrameAllocator } from './frame-memory.ts';
import { FrameReceiver } from './frame-receiver.ts';
import type { CloseReason, ConnectionId, ConnectionLimits, NetworkHandler } from './network.ts';
import type { BudgetGate, BudgetUser } from './receive-budget.ts';

/** The transport that feeds a `ReceiveSide`. */
export interface ReceiveSource {
  /** Pauses or resumes reading. May be called repeatedly with the same value. */
  setReading(reading: boolean): void;
  /** Calls `ReceiveSide.deliver` in a later event loop iteration. */
  deliverSoon(): void;
  /** Closes the connection immediately. */
  cut(reason: CloseReason, detail: string): void;
}

/** State shared by the connections of one network. */
export interface ReceiveShared {
  readonly batch: FrameBatch;
  readonly clock: Clock;
  /** Defaults to allocating a new buffer for each frame. */
  readonly memory?: FrameAllocator;
}

/**
 * The receiving half of a connection in the portable and virtual networks. Handles framing, credits and the
 * memory budget. The source is only read while there are credits, no bytes are waiting to be parsed, and any
 * large frame has the memory it needs.
 */
export class ReceiveSide implements BudgetUser {
  readonly #handler: NetworkHandler;
  readonly #source: ReceiveSource;
  readonly #shared: ReceiveShared;
  #gate: BudgetGate;
  readonly #receiver: FrameReceiver;
  #delivering = false;
  #deliveryAsked = false;
  #peerEnded = false;
  #closed = false;
  #reading = false;
  /** When bytes last arrived or reading resumed. */
  #progressMs = 0;

  constructor(
    connection: ConnectionId,
    limits: ConnectionLimits,
    handler: NetworkHandler,
    inner: { source: ReceiveSource; shared: ReceiveShared; gate: BudgetGate },
  ) {
    this.#handler = handler;
    this.#source = inner.source;
    this.#shared = inner.shared;
    this.#gate = inner.gate;
    this.#receiver = new FrameReceiver(connection, limits.maxFrameBytes, inner.shared.memory);
  }

  get wantsBytes(): boolean {
    return !this.#closed && this.#receiver.credits > 0;
  }

  /**
   * Takes ownership of a received chunk and delivers any complete frames. Must be called from the event loop,
   * not from within another network call.
   */
  arrived(chunk: Buffer): void {
    if (this.#closed) return;
    this.#progressMs = this.#shared.clock.monotonicMs();
    this.#receiver.push(chunk);
    this.deliver();
  }

  /**
   * Like `onData`, but the caller reuses `buffer` after this returns. Optimized for short lengths, since a
   * TLS record is only as large as the peer's write.
   */
  lent(memory: Buffer, lengthBytes: number): void {
    if (!this.#closed && !this.#delivering && this.#receiver.append(memory, lengthBytes)) {
      this.#progressMs = this.#shared.clock.monotonicMs();
      if (this.#receiver.needsMemory) this.#update();
      return;
    }
    this.arrived(memory.subarray(0, lengthBytes));
    if (this.#receiver.hasBacklog) this.#receiver.releaseChunk();
  }

  /** Called at end of stream. The connection closes once all received frames have been delivered. */
  ended(): void {
    this.#peerEnded = true;
    this.#update();
  }

  /** See `Network.setCredits`. */
  setCredits(credits: number): void {
    this.#receiver.credits = credits;
    if (this.#delivering || this.#closed) return;
    if (credits > 0 && this.#receiver.hasBacklog && !this.#deliveryAsked) {
      this.#deliveryAsked = true;
      this.#source.deliverSoon();
    }
    this.#update();
  }

  /** See `Network.setLimits`. `gate` must be the gate for `limits.budget`. */
  setLimits(limits: ConnectionLimits, gate: BudgetGate): void {
    if (this.#closed) return;
    this.#receiver.maxFrameBytes = limits.maxFrameBytes;
    if (gate !== this.#gate) {
      this.#gate.hold(this, 0);
      this.#gate.leave(this);
      this.#gate = gate;
    }
    if (!this.#delivering) this.#update();
  }

  /** Delivers complete frames while credits remain. Must be called from the event loop. */
  deliver(): void {
    this.#deliveryAsked = false;
    if (this.#closed) return;
    assert(!this.#delivering, 'onFrames must not be reentered');
    const { batch } = this.#shared;
    this.#delivering = true;
    while (!this.#closed && this.#receiver.credits > 0 && this.#receiver.hasBacklog) {
      this.#receiver.take(batch);
      if (batch.count > 0) this.#handler.onFrames(batch);
      batch.clear();
    }
    this.#delivering = false;
    this.#update();
  }

  /** Stops delivery and frees buffered data. Called when the connection closes. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#receiver.clear();
    this.#gate.hold(this, 0);
    this.#gate.leave(this);
  }

  resumeReading(): void {
    this.#update();
  }

  get progressMs(): number | null {
    return this.#reading && this.#receiver.incomplete ? this.#progressMs : null;
  }

  stalled(): void {
    this.#source.cut(
      'frame-timeout',
      'a partial frame stalled while other connections were waiting for its memory',
    );
  }

  #update(): void {
    if (this.#closed) return;
    const receiver = this.#receiver;
    this.#gate.hold(this, receiver.heldBytes);
    if (receiver.badSize !== null) {
      this.#source.cut(
        'frame-size',
        `frame size ${receiver.badSize} is outside the allowed range of 0 to ` +
          `${receiver.maxFrameBytes} bytes`,
      );
      return;
    }
    if (this.#peerEnded && !receiver.hasBacklog) {
      this.#source.cut(
        'peer',
        receiver.incomplete ? 'closed by the peer in the middle of a frame' : 'closed by the peer',
      );
      return;
    }
    if (receiver.credits === 0) this.#gate.leave(this);
    const wanted = receiver.credits > 0 && !receiver.hasBacklog;
    const reading = wanted && (!receiver.needsMemory || this.#gate.mayRead(this));
    if (reading && receiver.needsMemory) {
      receiver.grow();
      this.#gate.hold(this, receiver.heldBytes);
    }
    if (reading && !this.#reading) this.#progressMs = this.#shared.clock.monotonicMs();
    this.#reading = reading;
    this.#source.setReading(reading);
  }
}
