import type { VirtualClock } from './clock.ts';

export type Packet =
  | { readonly kind: 'open' }
  | { readonly kind: 'data'; readonly bytes: Buffer }
  /** End of stream (FIN), delivered after all earlier data. */
  | { readonly kind: 'end' }
  | { readonly kind: 'reset'; readonly detail: string };

/** The network parameters that a `Pipe` depends on. */
export interface PipeSurroundings {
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
  readonly #around: PipeSurroundings;
  readonly #isBlocked: () => boolean;
  readonly #arrive: (packet: Packet) => void;
  readonly #gaveUp: () => void;
  readonly #packets: { readonly packet: Packet; readonly dueMs: number }[] = [];
  #armed = false;
  #blockedSinceMs: number | null = null;
  #closed = false;

  constructor(
    around: PipeSurroundings,
    ends: { isBlocked: () => boolean; arrive: (packet: Packet) => void; gaveUp: () => void },
  ) {
    this.#around = around;
    this.#isBlocked = ends.isBlocked;
    this.#arrive = ends.arrive;
    this.#gaveUp = ends.gaveUp;
  }

  transmit(packet: Packet): void {
    if (this.#closed) return;
    this.#packets.push({ packet, dueMs: this.#around.clock.monotonicMs() + this.#around.drawLatencyMs() });
    this.#arm();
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
    this.#arm();
  }

  #arm(): void {
    const first = this.#packets[0];
    if (first === undefined || this.#armed || this.#blockedSinceMs !== null) return;
    this.#armed = true;
    this.#around.clock.schedule(first.dueMs, () => {
      this.#armed = false;
      if (this.#closed) return;
      if (this.#isBlocked()) {
        this.#block();
        return;
      }
      const next = this.#packets.shift();
      if (next !== undefined) this.#arrive(next.packet);
      this.#arm();
    });
  }

  #block(): void {
    const { clock, stallTimeoutMs } = this.#around;
    const sinceMs = clock.monotonicMs();
    this.#blockedSinceMs = sinceMs;
    clock.schedule(sinceMs + stallTimeoutMs, () => {
      if (!this.#closed && this.#blockedSinceMs === sinceMs) this.#gaveUp();
    });
  }
}
