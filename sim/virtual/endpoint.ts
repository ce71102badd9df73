import type { Random } from '../../src/base/random.ts';
import type { Clock } from '../../src/io/clock.ts';
import type {
  CloseReason,
  ConnectionId,
  ConnectionLimits,
  NetworkHandler,
  SendPart,
} from '../../src/io/network.ts';
import type { BudgetGate } from '../../src/io/receive-budget.ts';
import { type ReceiveShared, ReceiveSide, type ReceiveSource } from '../../src/io/receive-side.ts';
import { SendQueue } from '../../src/io/send-queue.ts';
import type { Packet, Pipe } from './pipe.ts';

/** The network services that an `Endpoint` depends on. */
export interface EndpointOwner {
  readonly clock: Clock;
  readonly random: Random;
  readonly shared: ReceiveShared;
  /** TCP window size: the number of bytes a sender can have outstanding before the receiver reads them. */
  readonly windowBytes: number;
  /** Time after which an unresponsive peer is detected. */
  readonly keepAliveMs: number;
  /** False once the host has crashed, after which no handlers are called. */
  readonly alive: boolean;
  gateOf(limits: ConnectionLimits): BudgetGate;
  forget(endpoint: Endpoint): void;
}

const MAX_PACKET_BYTES = 48 * 1024;
/** Frame size, API key, API version and correlation ID precede the client ID. */
const CLIENT_ID_POSITION = 12;

/**
 * One end of a virtual connection.
 *
 *     connecting ── open packet ──> open ── close('drain') ──> draining
 *         └─────── abort ─────────────┴───────── abort ───────────┴──> closed (onClose is deferred)
 *
 * Bytes leave the send queue while the window is open; file ranges are read at that point. They travel in
 * packets of random size and are buffered at the peer until it reads them, which reopens the window.
 */
export class Endpoint implements ReceiveSource {
  readonly id: ConnectionId;
  readonly remote: { readonly host: string; readonly port: number };
  readonly #owner: EndpointOwner;
  readonly #handler: NetworkHandler;
  readonly #receive: ReceiveSide;
  readonly #queue: SendQueue;
  #peer: Endpoint | null = null;
  #out: Pipe | null = null;
  #state: 'connecting' | 'open' | 'draining' | 'closed' = 'connecting';
  #told = false;
  /** Whether the connection is in the listener's backlog, so its handler has not been notified yet. */
  waits = false;
  /** True on the side that initiated the connection. */
  isInitiator = false;
  /** Client ID from the first request sent. Null until then, and always null on the accepting side. */
  clientId: string | null = null;
  /** Simulates a middlebox that dropped the connection: no packets arrive and neither side is notified. */
  isBlackholed = false;
  #drainOwed = false;
  #pumpBooked = false;
  /** Bytes sent that the peer has not read yet. */
  #windowUsedBytes = 0;
  #reading = false;
  #activeMs: number;
  /** The kernel's receive buffer. A null entry marks the end of the stream. */
  readonly #arrived: (Buffer | null)[] = [];
  #feedBooked = false;

  constructor(
    id: ConnectionId,
    remote: { host: string; port: number },
    options: { limits: ConnectionLimits; handler: NetworkHandler },
    owner: EndpointOwner,
  ) {
    this.id = id;
    this.remote = remote;
    this.#owner = owner;
    this.#handler = options.handler;
    this.#activeMs = owner.clock.monotonicMs();
    this.#receive = new ReceiveSide(id, options.limits, options.handler, {
      source: this,
      shared: owner.shared,
      gate: owner.gateOf(options.limits),
    });
    this.#queue = new SendQueue((range) =>
      this.cut('range', `${range.path} was truncated or its lease expired`),
    );
  }

  get closed(): boolean {
    return this.#state === 'closed';
  }

  /** See `Network.idleMs`. */
  get idleMs(): number {
    return this.closed ? 0 : this.#owner.clock.monotonicMs() - this.#activeMs;
  }

  get unsentBytes(): number {
    return this.#queue.unsentBytes;
  }

  /** Connects this endpoint to its peer through the outbound pipe. */
  join(peer: Endpoint, out: Pipe): void {
    this.#peer = peer;
    this.#out = out;
  }

  /**
   * Drops all further packets in both directions.
   * @returns the connection's endpoints
   */
  blackhole(): Endpoint[] {
    const ends = this.#peer === null ? [this] : [this, this.#peer];
    for (const end of ends) end.isBlackholed = true;
    return ends;
  }

  /** Retries delivery after the link may have been unblocked. */
  unblock(): void {
    this.#out?.unblock();
  }

  /** Called when the connection is established on this side. */
  opened(): void {
    if (this.#state !== 'connecting') return;
    this.#state = 'open';
    this.waits = false;
    this.#told = true;
    this.#pump();
    this.#handler.onOpen(this.id, this.remote);
  }

  send(parts: readonly SendPart[]): number {
    if (this.isInitiator) this.clientId ??= clientIdOf(parts[0]);
    this.#queue.push(parts);
    if (this.#state === 'open') this.#pump();
    const { unsentBytes } = this.#queue;
    if (unsentBytes > 0) this.#drainOwed = true;
    return unsentBytes;
  }

  setCredits(credits: number): void {
    this.#receive.setCredits(credits);
  }

  setLimits(limits: ConnectionLimits): void {
    this.#receive.setLimits(limits, this.#owner.gateOf(limits));
  }

  close(how: 'drain' | 'now'): void {
    if (this.closed || (this.#state === 'draining' && how === 'drain')) return;
    if (how === 'now' || this.#queue.unsentBytes === 0 || this.#state === 'connecting') {
      this.cut('local', '');
      return;
    }
    this.#state = 'draining';
    this.#receive.close();
  }

  /** Called when a packet arrives from the peer. */
  onPacket(packet: Packet): void {
    if (!this.#owner.alive || this.closed) {
      // As in TCP, data sent to a closed socket triggers a reset.
      if (packet.kind === 'data') this.#out?.transmit({ kind: 'reset', detail: 'connection reset by peer' });
      return;
    }
    if (packet.kind === 'open') this.opened();
    else if (packet.kind === 'reset') this.cut('reset', packet.detail);
    else {
      this.#arrived.push(packet.kind === 'data' ? packet.bytes : null);
      this.#feed();
    }
  }

  /**
   * Closes the endpoint after a host crash without notifying its handler. With `silent` (a power loss), the
   * peer only notices after the keepalive timeout.
   */
  die(silent: boolean): void {
    if (this.closed) return;
    this.#state = 'closed';
    this.#receive.close();
    this.#queue.close();
    if (!silent) {
      this.#out?.transmit({ kind: 'reset', detail: 'connection reset by peer' });
      return;
    }
    const { clock, keepAliveMs } = this.#owner;
    clock.schedule(clock.monotonicMs() + keepAliveMs, () => this.#peer?.cut('reset', 'keepalive timed out'));
  }

  // `ReceiveSource` implementation.

  setReading(reading: boolean): void {
    this.#reading = reading;
    if (!reading || this.#arrived.length === 0 || this.#feedBooked) return;
    this.#feedBooked = true;
    this.#owner.clock.defer(() => {
      this.#feedBooked = false;
      this.#feed();
    });
  }

  deliverSoon(): void {
    this.#owner.clock.defer(() => {
      if (this.#owner.alive) this.#receive.deliver();
    });
  }

  cut(reason: CloseReason, detail: string): void {
    if (this.closed) return;
    // As in TCP, closing with unread data resets the connection.
    const rude = this.#arrived.some((bytes) => bytes !== null) || reason === 'range';
    this.#state = 'closed';
    this.#receive.close();
    this.#queue.close();
    if (reason !== 'reset') {
      this.#out?.transmit(rude ? { kind: 'reset', detail: 'connection reset by peer' } : { kind: 'end' });
    }
    this.#owner.clock.defer(() => {
      if (this.#owner.alive && !this.waits) this.#handler.onClose(this.id, reason, detail);
      this.#owner.forget(this);
    });
  }

  /** Whether `onOpen` has been called. */
  get wasOpened(): boolean {
    return this.#told;
  }

  /** Passes buffered data to the receiver while reading is enabled. Called from the event loop. */
  #feed(): void {
    while (this.#reading && !this.closed && this.#owner.alive) {
      const bytes = this.#arrived.shift();
      if (bytes === undefined) return;
      if (bytes === null) {
        this.#receive.ended();
        continue;
      }
      this.#activeMs = this.#owner.clock.monotonicMs();
      this.#peer?.windowOpens(bytes.length);
      this.#receive.arrived(bytes);
    }
  }

  /** Called when the peer has read `bytes` bytes, which reopens the window. */
  windowOpens(bytes: number): void {
    this.#windowUsedBytes -= bytes;
    this.#activeMs = this.#owner.clock.monotonicMs();
    if (this.closed || this.#pumpBooked || !this.#worthSending) return;
    if (this.#queue.unsentBytes === 0 && !this.#drainOwed && this.#state !== 'draining') return;
    this.#pumpBooked = true;
    this.#owner.clock.defer(() => {
      this.#pumpBooked = false;
      if (!this.#owner.alive || this.closed) return;
      this.#pump();
      this.#tellDrained();
    });
  }

  /**
   * Avoids silly window syndrome, as TCP does: sending into a nearly full window would produce ever smaller
   * packets.
   */
  get #worthSending(): boolean {
    return this.#windowUsedBytes <= 0.75 * this.#owner.windowBytes;
  }

  #pump(): void {
    const { random, windowBytes } = this.#owner;
    if (!this.#worthSending) return;
    try {
      while (!this.closed && this.#windowUsedBytes < windowBytes) {
        const mostBytes = random.chance(0.2) ? random.between(1, 16) : random.between(1, MAX_PACKET_BYTES);
        const bytes = this.#queue.take(
          Math.min(mostBytes, windowBytes - this.#windowUsedBytes),
          (lengthBytes) => Buffer.alloc(lengthBytes),
        );
        if (bytes === null) return;
        this.#windowUsedBytes += bytes.length;
        this.#out?.transmit({ kind: 'data', bytes: Buffer.from(bytes) });
      }
    } catch (error) {
      this.cut('range', String(error));
    }
  }

  #tellDrained(): void {
    if (this.closed || this.#queue.unsentBytes > 0) return;
    if (this.#state === 'draining') {
      this.cut('local', '');
    } else if (this.#drainOwed) {
      this.#drainOwed = false;
      this.#handler.onDrain(this.id);
    }
  }
}

/** Returns an empty string if `part` is not the start of a Kafka request. */
function clientIdOf(part: SendPart | undefined): string {
  const start = CLIENT_ID_POSITION + 2;
  if (!Buffer.isBuffer(part) || part.length < start) return '';
  return part.toString('utf8', start, start + part.readInt16BE(CLIENT_ID_POSITION));
}
