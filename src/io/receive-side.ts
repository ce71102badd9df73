import { assert } from '../base/assert.ts';
import type { Clock } from './clock.ts';
import type { FrameBatch } from './frame-batch.ts';
import type { FrameAllocator } from './frame-pool.ts';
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
  abort(reason: CloseReason, detail: string): void;
}

/** State shared by the connections of one network. */
export interface SharedReceiveState {
  readonly batch: FrameBatch;
  readonly clock: Clock;
  /** Defaults to allocating a new buffer for each frame. */
  readonly allocator?: FrameAllocator;
}

/**
 * The receiving half of a connection in the portable and virtual networks. Handles framing, credits and the
 * memory budget. The source is only read while there are credits, no bytes are waiting to be parsed, and any
 * large frame has the memory it needs.
 */
export class ReceiveSide implements BudgetUser {
  readonly #handler: NetworkHandler;
  readonly #source: ReceiveSource;
  readonly #shared: SharedReceiveState;
  #gate: BudgetGate;
  readonly #receiver: FrameReceiver;
  #delivering = false;
  #isDeliveryScheduled = false;
  #peerEnded = false;
  #closed = false;
  #reading = false;
  /** When bytes last arrived or reading resumed. */
  #progressMs = 0;

  constructor(
    connection: ConnectionId,
    limits: ConnectionLimits,
    handler: NetworkHandler,
    context: { source: ReceiveSource; shared: SharedReceiveState; gate: BudgetGate },
  ) {
    this.#handler = handler;
    this.#source = context.source;
    this.#shared = context.shared;
    this.#gate = context.gate;
    this.#receiver = new FrameReceiver(connection, limits.maxFrameBytes, context.shared.allocator);
  }

  get wantsBytes(): boolean {
    return !this.#closed && this.#receiver.credits > 0;
  }

  /**
   * Takes ownership of a received chunk and delivers any complete frames. Must be called from the event loop,
   * not from within another network call.
   */
  onData(chunk: Buffer): void {
    if (this.#closed) return;
    this.#progressMs = this.#shared.clock.monotonicMs();
    this.#receiver.push(chunk);
    this.deliver();
  }

  /** Called at end of stream. The connection closes once it has credits and no frames to deliver. */
  onEnd(): void {
    this.#peerEnded = true;
    this.#update();
  }

  /**
   * Sets how many more frames may be delivered. Frames that are already buffered are delivered
   * asynchronously.
   */
  setCredits(credits: number): void {
    this.#receiver.credits = credits;
    if (this.#delivering || this.#closed) return;
    if (credits > 0 && this.#receiver.hasBacklog && !this.#isDeliveryScheduled) {
      this.#isDeliveryScheduled = true;
      this.#source.deliverSoon();
    }
    this.#update();
  }

  /** Applies new limits and moves the held memory to `gate`, which must be the gate for `limits.budget`. */
  setLimits(limits: ConnectionLimits, gate: BudgetGate): void {
    if (this.#closed) return;
    this.#receiver.maxFrameBytes = limits.maxFrameBytes;
    if (gate !== this.#gate) {
      this.#gate.setHeldBytes(this, 0);
      this.#gate.withdraw(this);
      this.#gate = gate;
    }
    if (!this.#delivering) this.#update();
  }

  /** Delivers complete frames while credits remain. Must be called from the event loop. */
  deliver(): void {
    this.#isDeliveryScheduled = false;
    if (this.#closed) return;
    assert(!this.#delivering, 'onFrames must not be reentered');
    const { batch } = this.#shared;
    this.#delivering = true;
    while (!this.#closed && this.#receiver.credits > 0 && this.#receiver.hasBacklog) {
      this.#receiver.drainTo(batch);
      if (batch.count > 0) {
        this.#handler.onFrames(batch);
        this.#gate.withdraw(this);
      }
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
    this.#gate.setHeldBytes(this, 0);
    this.#gate.withdraw(this);
  }

  resumeReading(): void {
    this.#update();
  }

  get progressMs(): number | null {
    return this.#reading && this.#receiver.incomplete ? this.#progressMs : null;
  }

  onStalled(): void {
    this.#source.abort(
      'frame-timeout',
      'the peer stalled in the middle of a frame while other connections were waiting for memory',
    );
  }

  #update(): void {
    if (this.#closed) return;
    const receiver = this.#receiver;
    this.#gate.setHeldBytes(this, receiver.heldBytes);
    if (receiver.invalidSize !== null) {
      this.#source.abort(
        'frame-size',
        `frame size ${receiver.invalidSize} is outside the allowed range of 0 to ` +
          `${receiver.maxFrameBytes} bytes`,
      );
      return;
    }
    // The handler of a muted connection may still have frames to process.
    if (this.#peerEnded && !receiver.hasBacklog && receiver.credits > 0) {
      this.#source.abort(
        'peer',
        receiver.incomplete ? 'closed by the peer in the middle of a frame' : 'closed by the peer',
      );
      return;
    }
    if (receiver.credits === 0) this.#gate.withdraw(this);
    const canConsume = receiver.credits > 0 && !receiver.hasBacklog;
    const reading = canConsume && (!receiver.needsMemory || this.#gate.canRead(this));
    if (reading && receiver.needsMemory) {
      receiver.grow();
      this.#gate.setHeldBytes(this, receiver.heldBytes);
    }
    // Time spent paused by this side does not count against the peer's stall timeout.
    if (reading && !this.#reading) this.#progressMs = this.#shared.clock.monotonicMs();
    this.#reading = reading;
    this.#source.setReading(reading);
  }
}
