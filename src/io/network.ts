import type { FileRange } from './disk.ts';
import type { TlsClient, TlsServer } from './tls.ts';

/**
 * The network port: connections of Kafka frames (int32 big-endian size, then that many bytes), in and out.
 * All calls back happen on the JS thread. Connections are named by numbers so that one wake-up can hand over
 * a flat table.
 */

/** Names a connection within one `Network`; never used again within the process. A safe integer > 0. */
export type ConnectionId = number;

/**
 * What is sent: bytes (owned by the network until sent) or a leased file range. Of a range one reference and
 * the `onRevoked` callback are taken over, so one range is given to one connection at a time.
 */
export type SendPart = Buffer | FileRange;

/** Why a connection ended. */
export type CloseReason =
  | 'peer' // the other side closed
  | 'local' // close() was called
  | 'reset' // a system error on the socket
  | 'frame-size' // a size prefix below 0 or over the limit
  | 'frame-timeout' // a frame did not get on while others waited for the memory it held
  | 'range' // a file range could not be sent whole: revoked, short or unreadable
  | 'connect'; // an outgoing connection could not be made

/**
 * The whole frames of one wake-up, in order of arrival per connection. Valid during `onFrames` only: frames
 * are views into buffers that are overwritten afterwards; `retain(i)` gives one that lasts.
 */
export interface FrameTable {
  readonly count: number;
  /** The connection frame `i` came on. */
  connection(i: number): ConnectionId;
  /** The buffer frame `i` lies in, at `[start(i), end(i))`, without the size prefix. */
  buffer(i: number): Buffer;
  start(i: number): number;
  end(i: number): number;
  /**
   * The frame's bytes as a buffer the caller owns: taken over without a copy if the frame has a buffer of its
   * own, else copied. Once per frame; the view must be fetched anew after it.
   */
  retain(i: number): Buffer;
}

/** The other side of a connection. */
export interface Peer {
  readonly host: string;
  readonly port: number;
  /** Distinguished name in its certificate (RFC 2253); left out if it has shown none. */
  readonly subject?: string;
  /** The handshake that this connection comes from, if the handler has `onHandshake`. */
  readonly handshake?: Handshake;
}

/** An accepted TLS connection that is not open yet. */
export interface Handshake {
  /** The peer's address. */
  readonly host: string;
  /** Begins the handshake; `onOpen` follows if it succeeds. */
  start(): void;
  /** Closes the socket. */
  abort(): void;
}

/**
 * Who is told about connections: one object per listener or outgoing connection. No method is called from
 * inside a call into the network.
 */
export interface NetworkHandler {
  /** A connection was accepted, or the outgoing one is established. It has no credits yet. */
  onOpen(connection: ConnectionId, peer: Peer): void;
  /** Frames arrived; never more per connection than its credits. */
  onFrames(frames: FrameTable): void;
  /**
   * The connection is gone; called once for each `onOpen`, and for a failed `connect` without one. `detail`
   * is for the log line.
   */
  onClose(connection: ConnectionId, reason: CloseReason, detail: string): void;
  /**
   * All that was given to `send` has left for the kernel (called when the unsent bytes come down to 0 after
   * `send` reported more than it could take).
   */
  onDrain(connection: ConnectionId): void;
  /**
   * Connections cannot be accepted for want of descriptors or memory. They wait; it is tried again soon.
   * `detail` has the system's error.
   */
  onAcceptFailed?(detail: string): void;
  /**
   * A TLS connection was accepted and waits for `start` or `abort`. Without this method it starts by itself.
   */
  onHandshake?(handshake: Handshake): void;
  /** The socket of a handshake is closed, before or after `onOpen`; called once for each `onHandshake`. */
  onHandshakeClosed?(handshake: Handshake): void;
}

/** Bounds of a listener or an outgoing connection. */
export interface ConnectionLimits {
  /** Largest frame in bytes (`socket.request.max.bytes`); the size prefix is not counted. */
  readonly maxFrameBytes: number;
  /** Bounds the memory of unfinished frames over all connections that share it. */
  readonly budget: ReceiveBudget;
  /** `SO_SNDBUF` in bytes; undefined leaves it to the system, which then tunes it. */
  readonly sendBufferBytes?: number | undefined;
  /** `SO_RCVBUF` in bytes; undefined leaves it to the system, which then tunes it. */
  readonly receiveBufferBytes?: number | undefined;
}

/** Frames up to this size never wait for a budget. */
export const SMALL_FRAME_BYTES = 64 * 1024;
/** See `ReceiveBudget.stallMs`. */
export const DEFAULT_STALL_MS = 10_000;

/**
 * A bound on the memory of unfinished frames, shared by listeners (data listeners share one, controller
 * listeners have their own). Past it a frame over `SMALL_FRAME_BYTES` is given no
 * more memory until some is free, except for one connection at a time, so that there is always progress.
 * Smaller frames always get through.
 */
export interface ReceiveBudget {
  readonly maxBytes: number;
  /**
   * While others wait for memory, a connection that does not continue its large frame for this long is
   * closed.
   */
  readonly stallMs?: number;
  /**
   * True if connections that share it go before others when several wake at a time (controller listeners), as
   * far as the implementation can tell.
   */
  readonly first?: boolean;
  /**
   * Frames that are handed over before the answers to them leave, at least one; all that have arrived when
   * left out. An implementation that hands over the frames of one connection at a time may pass over it.
   */
  readonly maxFrames?: number;
  /** Bytes taken now; kept by the network. */
  usedBytes: number;
}

/** A listening socket. */
export interface Listener {
  readonly host: string;
  /** The port really bound (when 0 was asked for). */
  readonly port: number;
  /**
   * With false, new connections wait in the system's queue or are closed at once; some that were under way
   * may still be told.
   */
  setAccepting(accepting: boolean): void;
  /** Stops accepting; connections stay. */
  close(): void;
}

/** Sockets as the broker sees them. */
export interface Network {
  /**
   * Binds and listens at once; an empty host stands for all addresses. `backlog` is the length of the
   * system's queue of connections that wait to be accepted, 511 when left out.
   * @throws BrokerError `LISTEN_FAILED` naming address and system error.
   */
  listen(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    backlog?: number;
    tls?: TlsServer | null;
  }): Listener;
  /** Starts an outgoing connection; `onOpen` or `onClose` follows in a later turn. */
  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    tls?: TlsClient | null;
  }): ConnectionId;
  /**
   * Queues parts in order; they leave as one stream. Returns the bytes still unsent of this connection, for
   * back-pressure. After the connection has ended this releases the ranges and does nothing else.
   */
  send(connection: ConnectionId, parts: readonly SendPart[]): number;
  /**
   * Sets how many more frames may be handed over (0 mutes). Frames already received wait in the connection's
   * buffer, the rest in the kernel.
   */
  setCredits(connection: ConnectionId, credits: number): void;
  /**
   * From now on an open connection is held to other bounds; a frame whose size was read before may exceed
   * them. The system's socket buffers stay as they are. An implementation that bounds nothing leaves it out.
   */
  setLimits?(connection: ConnectionId, limits: ConnectionLimits): void;
  /**
   * Others wait for what this peer receives: large answers to it leave as soon as small ones. An
   * implementation that makes no difference leaves it out.
   */
  favour?(connection: ConnectionId): void;
  /**
   * Gives back a buffer that `FrameTable.retain` gave: its memory takes later frames, so neither it nor a
   * view of it may be touched again. Nobody has to; what is not given back is garbage like anything else.
   */
  recycle(frame: Buffer): void;
  /** Bytes given to `send` that have not yet left for the kernel. */
  unsentBytes(connection: ConnectionId): number;
  /**
   * Calls `done` in a later turn with the address that peers on this host show in `onOpen`; null when there
   * is no such host.
   */
  addressOf(host: string, done: (address: string | null) => void): void;
  /**
   * Milliseconds since bytes were last received from the peer or taken by it; 0 when the connection has
   * ended.
   */
  idleMs(connection: ConnectionId): number;
  /**
   * Ends the connection: after what is queued was sent (`drain`), or at once, also after a `drain`.
   * `onClose('local')` follows in a later turn.
   */
  close(connection: ConnectionId, how: 'drain' | 'now'): void;
  /** Closes listeners and connections at once, then the network itself. */
  shutdown(done: () => void): void;
}
