import type { VirtualClock } from './clock.ts';

export type Packet =
  | { readonly kind: 'open' }
  | { readonly kind: 'data'; readonly bytes: Buffer }
  /** End of stream (FIN), delivered after all earlier data. */
  | { readonly kind: 'end' }
  | { readonly kind: 'reset'; readonly detail: string };

/** The network parameters that a `Pipe` depends on. */
export interface PipeEnvironment {
  readonly clock: VirtualClock;
  /** Returns a random latency for the next packet. */
  drawLatencyMs(): number;
  /** How long a sender can be blocked before it times out. */
  readonly stallTimeoutMs: number;
}

/**
 * One direction of a connection. Packets arrive in order after a random latency, and are queued while the
 * link is blocked.
 */
export class Pipe {
  readonly #environment: PipeEnvironment;
  readonly #isBlocked: () => boolean;
  readonly #deliver: (packet: Packet) => void;
  readonly #onTimeout: () => void;
  readonly #packets: { readonly packet: Packet; readonly dueMs: number }[] = [];
  #isDeliveryScheduled = false;
  #blockedSinceMs: number | null = null;
  #closed = false;

  constructor(
    environment: PipeEnvironment,
    callbacks: { isBlocked: () => boolean; deliver: (packet: Packet) => void; onTimeout: () => void },
  ) {
    this.#environment = environment;
    this.#isBlocked = callbacks.isBlocked;
    this.#deliver = callbacks.deliver;
    this.#onTimeout = callbacks.onTimeout;
  }

  transmit(packet: Packet): void {
    if (this.#closed) return;
    this.#packets.push({
      packet,
      dueMs: this.#environment.clock.monotonicMs() + this.#environment.drawLatencyMs(),
    });
    this.#scheduleDelivery();
  }

  /** Drops all packets in flight and any sent later. */
  close(): void {
    this.#closed = true;
    this.#packets.length = 0;
  }

  /** Resumes delivery if the link is no longer blocked. */
  unblock(): void {
    if (this.#blockedSinceMs === null || this.#isBlocked()) return;
    this.#blockedSinceMs = null;
    this.#scheduleDelivery();
  }

  #scheduleDelivery(): void {
    const first = this.#packets[0];
    if (first === undefined || this.#isDeliveryScheduled || this.#blockedSinceMs !== null) return;
    this.#isDeliveryScheduled = true;
    this.#environment.clock.schedule(first.dueMs, () => {
      this.#isDeliveryScheduled = false;
      if (this.#closed) return;
      if (this.#isBlocked()) {
        this.#block();
        return;
      }
      const next = this.#packets.shift();
      if (next !== undefined) this.#deliver(next.packet);
      this.#scheduleDelivery();
    });
  }

  #block(): void {
    const { clock, stallTimeoutMs } = this.#environment;
    const sinceMs = clock.monotonicMs();
    this.#blockedSinceMs = sinceMs;
    clock.schedule(sinceMs + stallTimeoutMs, () => {
      // Time out only if the link has been blocked without interruption.
      if (!this.#closed && this.#blockedSinceMs === sinceMs) this.#onTimeout();
    });
  }
}
