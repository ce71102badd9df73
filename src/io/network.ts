import type { FileRange } from './disk.ts';
import type { TlsClient, TlsServer } from './tls.ts';

/**
 * The network port: inbound and outbound connections that carry Kafka frames (a big-endian int32 size
 * followed by that many bytes). All callbacks run on the main thread. Connections are identified by numbers
 * so that each wakeup can deliver its frames as a flat table.
 */

/**
 * Identifies a connection within a `Network`. A positive safe integer that is never reused within the
 * process.
 */
export type ConnectionId = number;

/**
 * A buffer, which the network owns until it is sent, or a leased file range. The network takes over one
 * reference to a range and its `onRevoked` callback, so a range can be queued on only one connection at a
 * time.
 */
export type SendPart = Buffer | FileRange;

export type CloseReason =
  | 'peer' // the other side closed
  | 'local' // close() was called
  | 'reset' // socket error
  | 'frame-size' // the size prefix was negative or over the limit
  | 'frame-timeout' // a partial frame stalled while other connections were waiting for its memory
  | 'range' // a file range was revoked, truncated or unreadable
  | 'connect'; // an outgoing connection could not be established

/**
 * The complete frames received in one wakeup, in arrival order per connection. Only valid during `onFrames`,
 * because frames are views into reused buffers; call `retain(i)` to keep one.
 */
export interface FrameTable {
  readonly count: number;
  /** The connection on which frame `i` arrived. */
  connection(i: number): ConnectionId;
  /** The buffer that holds frame `i` at `[start(i), end(i))`, excluding the size prefix. */
  buffer(i: number): Buffer;
  start(i: number): number;
  end(i: number): number;
  /**
   * Returns the frame as a buffer owned by the caller, copying it unless it has a dedicated buffer. May be
   * called once per frame, and invalidates earlier results of `buffer`, `start` and `end`.
   */
  retain(i: number): Buffer;
}

/** The remote end of a connection. */
export interface Peer {
  readonly host: string;
  readonly port: number;
  /** Distinguished name (RFC 2253) from the peer's certificate, if it presented one. */
  readonly subject?: string;
  /** The handshake that established this connection, if the handler implements `onHandshake`. */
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
 * Receives the connection events of one listener or outgoing connection. Its methods are never called
 * synchronously from a `Network` method.
 */
export interface NetworkHandler {
  /** Called when a connection is accepted or established. The connection starts with no credits. */
  onOpen(connection: ConnectionId, peer: Peer): void;
  /** Delivers received frames. Each frame uses one of its connection's credits; see `Network.setCredits`. */
  onFrames(frames: FrameTable): void;
  /** Called once for each `onOpen`, and for each failed `connect`. `detail` is intended for logging. */
  onClose(connection: ConnectionId, reason: CloseReason, detail: string): void;
  /** Called when all queued data has been written to the kernel after `send` reported unsent bytes. */
  onDrain(connection: ConnectionId): void;
  /**
   * Called when `accept` fails for lack of file descriptors or memory. Connections stay in the backlog and
   * are retried shortly. `detail` contains the system error.
   */
  onAcceptFailed?(detail: string): void;
  /**
   * Called when a TLS connection is accepted; the handler must then call `start` or `abort`. If this method
   * is omitted, handshakes start automatically.
   */
  onHandshake?(handshake: Handshake): void;
  /** Called once for each `onHandshake` when its socket closes, whether before or after `onOpen`. */
  onHandshakeClosed?(handshake: Handshake): void;
}

/** Limits for a listener or an outgoing connection. */
export interface ConnectionLimits {
  /** Maximum frame size, excluding the size prefix (`socket.request.max.bytes`). */
  readonly maxFrameBytes: number;
  /** Limits the memory used by partial frames across all connections that share the budget. */
  readonly budget: ReceiveBudget;
  /** `SO_SNDBUF`; undefined leaves kernel autotuning enabled. */
  readonly sendBufferBytes?: number | undefined;
  /** `SO_RCVBUF`; undefined leaves kernel autotuning enabled. */
  readonly receiveBufferBytes?: number | undefined;
}

/** Frames up to this size are never delayed by a `ReceiveBudget`. */
export const SMALL_FRAME_BYTES = 64 * 1024;
/** Default value of `ReceiveBudget.stallMs`. */
export const DEFAULT_STALL_MS = 10_000;

/**
 * Limits the memory used by partial frames. Data listeners share one budget, and controller listeners have a
 * separate one. When it is exhausted, frames larger than `SMALL_FRAME_BYTES` cannot grow until memory is
 * freed, except for one frame at a time, which guarantees progress. Smaller frames are always accepted.
 */
export interface ReceiveBudget {
  readonly maxBytes: number;
  /**
   * A connection whose partial frame makes no progress for this long may be closed if others are waiting for
   * memory.
   */
  readonly stallMs?: number;
  /**
   * Whether these connections are served first when several are ready (best effort). Set for controller
   * listeners.
   */
  readonly highPriority?: boolean;
  /**
   * Maximum number of frames (at least 1) to deliver before their responses are sent; unlimited by default.
   * Implementations that deliver frames for one connection at a time may ignore it.
   */
  readonly maxFrames?: number;
  /** Bytes currently in use, maintained by the network. */
  usedBytes: number;
}

/** A listening socket. */
export interface Listener {
  readonly host: string;
  /** The bound port, which is chosen by the OS if port 0 was requested. */
  readonly port: number;
  /**
   * Set if the implementation cannot bind synchronously. `port` is valid only once it has resolved. Rejects
   * with the error that `Network.listen` would throw.
   */
  readonly binding?: Promise<void>;
  /**
   * While false, new connections wait in the backlog or are closed immediately. Connections that were already
   * being accepted may still be reported.
   */
  setAccepting(accepting: boolean): void;
  /** Stops accepting. Existing connections stay open. */
  close(): void;
}

/** The broker's interface to sockets. */
export interface Network {
  /**
   * On plaintext connections, file ranges above this size are sent without being buffered. Omitted by
   * implementations that buffer every range.
   */
  readonly zeroCopyAboveBytes?: number | undefined;
  /**
   * Estimates the memory that an accepted connection can hold beyond its `ReceiveBudget` and its
   * unsent bytes. Omitted by implementations without real sockets.
   */
  socketBytes?(usesTls: boolean): number;
  /**
   * Binds and listens; see `Listener.binding`. An empty host means all interfaces. `backlog` is the length of
   * the kernel's accept queue and defaults to 511.
   * @throws BrokerError `LISTEN_FAILED` with the address and the system error
   */
  listen(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    backlog?: number;
    tls?: TlsServer | null;
  }): Listener;
  /** Starts an outgoing connection. `onOpen` or `onClose` follows asynchronously. */
  connect(options: {
    host: string;
    port: number;
    limits: ConnectionLimits;
    handler: NetworkHandler;
    tls?: TlsClient | null;
  }): ConnectionId;
  /**
   * Queues parts to be sent in order. Returns the connection's unsent bytes, for backpressure. If the
   * connection is closed, only releases the ranges.
   */
  send(connection: ConnectionId, parts: readonly SendPart[]): number;
  /**
   * Sets how many more frames may be delivered; 0 mutes the connection. Data already received waits in the
   * connection's buffer, and the rest waits in the kernel.
   */
  setCredits(connection: ConnectionId, credits: number): void;
  /**
   * Changes the limits of an open connection. A frame whose size prefix was already read may exceed them, and
   * socket buffer sizes are not affected. Omitted by implementations that enforce no limits.
   */
  setLimits?(connection: ConnectionId, limits: ConnectionLimits): void;
  /**
   * Reports whether the handler has more frames than it can process. Meanwhile, no further frame is exempted
   * from the budget, and a connection is not read again until its handler has had a chance to mute it.
   * Omitted by implementations that enforce no limits.
   */
  setCongested?(budget: ReceiveBudget, isCongested: boolean): void;
  /**
   * Marks a connection as latency-sensitive, so that large responses on it are sent as promptly as small
   * ones. Omitted by implementations that treat all responses alike.
   */
  prioritize?(connection: ConnectionId): void;
  /**
   * Sets the maximum number of threads that transfer large frames (`num.network.threads`); initially 0. They
   * start on first use and do not change the behavior of this port. Omitted by single-threaded
   * implementations.
   */
  setThreads?(count: number): void;
  /** The total bytes that those threads have transferred. */
  threadBytes?(direction: 'received' | 'sent'): number;
  /**
   * Returns a buffer obtained from `FrameTable.retain` for reuse. Neither the buffer nor any view of it may
   * be used afterward. Buffers that are not recycled are simply garbage collected.
   */
  recycle(frame: Buffer): void;
  /** Bytes passed to `send` that have not yet been written to the kernel. */
  unsentBytes(connection: ConnectionId): number;
  /**
   * Asynchronously resolves a host to the address that `onOpen` reports for its connections, or null if the
   * host is unknown.
   */
  resolveHost(host: string, done: (address: string | null) => void): void;
  /**
   * Milliseconds since data was last received from or accepted by the peer; 0 if the connection is closed.
   */
  idleMs(connection: ConnectionId): number;
  /**
   * Closes the connection after sending queued data (`drain`) or immediately (`now`, which also aborts a
   * drain). `onClose('local')` follows asynchronously.
   */
  close(connection: ConnectionId, mode: 'drain' | 'now'): void;
  /** Immediately closes all listeners and connections, then the network itself. */
  shutdown(done: () => void): void;
}
