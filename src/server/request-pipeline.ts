/**
 * Passes a connection's frames to their handlers. Decides when a request may start and how many more frames
 * the network may deliver (credits).
 *
 * As in Kafka, a connection processes one request at a time, except that Produce requests may overlap in
 * their waiting phase, unless one sets `blocksLaterRequests`. Invariants for each connection:
 * - Requests start in arrival order, and responses are sent in that order (`Connection` holds the queue).
 * - A frame stays in `queuedFrames` while a non-overlapping request is pending, or while any request is
 *   pending and the frame does not overlap.
 * - A connection that cannot start a request has no credits at the end of the iteration, so `queuedFrames`
 *   holds at most `CREDITS` frames.
 */
import type { Logger } from '../base/logger.ts';
import { type ConnectionId, type FrameTable, type SendPart, SMALL_FRAME_BYTES } from '../io/network.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { logHandlerFailure, logMalformed } from './connections/connection-log.ts';
import { ConnectionScheduler } from './connections/connection-scheduler.ts';
import { type Connection, releaseParts } from './connections/connection.ts';
import type { Counters } from './counters.ts';
import type { Dispatcher } from './dispatcher.ts';
import { type Frame, OwnedFrame, TableFrame } from './frame.ts';
import type { ResponseSink, RequestContext } from './request-context.ts';
import { RequestMemory, type RequestMemoryOptions } from './request-memory.ts';
import { READ_APIS } from './response-memory.ts';
import { ResponseSender, type ResponseSenderOptions } from './response-sender.ts';

/** Frames that the network may deliver before the connection's credits are renewed. */
const CREDITS = 8;
/** Maximum pending requests per connection for APIs that overlap. */
const MAX_OVERLAPPING = 32;
const SIZE_PREFIX_BYTES = 4;
const API_KEY_BYTES = 2;

export interface RequestPipelineOptions
  extends Omit<RequestMemoryOptions, 'onAvailable'>,
    Omit<ResponseSenderOptions, 'onUnblocked'> {
  readonly dispatcher: Dispatcher;
  readonly logger: Logger;
  /** Rate-limited logger for errors caused by peers. */
  readonly peerLogger: Logger;
  /** Called before and after the frames of one network wakeup are processed, so that appends are batched. */
  readonly cork: () => void;
  readonly uncork: () => void;
  readonly connections: ReadonlyMap<ConnectionId, Connection>;
  /** Closes a connection after the network has sent its queued bytes. */
  readonly close: (connection: Connection) => void;
}

export class RequestPipeline implements ResponseSink {
  readonly scheduler: ConnectionScheduler;
  readonly #options: RequestPipelineOptions;
  readonly #counters: Counters;
  readonly #memory: RequestMemory;
  readonly #sender: ResponseSender;
  readonly #frame = new TableFrame();
  readonly #ownedFrame = new OwnedFrame();
  #isDraining = false;

  constructor(options: RequestPipelineOptions) {
    this.#options = options;
    this.#counters = options.counters;
    const scheduler = new ConnectionScheduler({
      advance: (connection) => this.#advance(connection),
      finish: (connection) => this.#finishIteration(connection),
    });
    this.scheduler = scheduler;
    this.#memory = new RequestMemory({
      ...options,
      onAvailable: (connection) => scheduler.markDirty(connection),
    });
    this.#sender = new ResponseSender({
      ...options,
      onUnblocked: (connection) => scheduler.resume(connection),
    });
  }

  /** Bytes retained by pending requests and queued frames. */
  get retainedBytes(): number {
    return this.#memory.retainedBytes;
  }

  get pendingBytes(): number {
    return this.#memory.pendingBytes;
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Stops starting requests, and closes each connection when its last pending request completes. */
  drain(): void {
    this.#isDraining = true;
  }

  /** Lets the network deliver frames; one at a time until the client has authenticated. */
  grantCredits(connection: Connection): void {
    this.#setCredits(connection, connection.awaitsAuthentication ? 1 : CREDITS);
  }

  revokeCredits(connection: Connection): void {
    this.#setCredits(connection, 0);
  }

  /** Processes the frames of one network wakeup as a single iteration. */
  onFrames(frames: FrameTable): void {
    const startedMs = this.#options.monotonicMs();
    this.scheduler.begin();
    this.#options.cork();
    try {
      for (let i = 0; i < frames.count; i++) {
        const connection = this.#options.connections.get(frames.connection(i));
        if (connection === undefined || connection.closing) continue;
        connection.credits--;
        connection.lastActiveMs = startedMs;
        connection.lastRequestWasLarge = frames.end(i) - frames.start(i) > SMALL_FRAME_BYTES;
        this.#counters.framesReceived++;
        this.#counters.bytesReceived += frames.end(i) - frames.start(i) + SIZE_PREFIX_BYTES;
        this.scheduler.markDirty(connection);
        const frame = this.#frame.set(frames, i);
        if (connection.queuedFrames === null && this.#canStart(connection, frame))
          this.#startRequest(connection, frame);
        else this.#enqueue(connection, frame);
      }
    } finally {
      this.#frame.clear();
      this.#options.uncork();
      this.scheduler.end();
      this.#counters.recordIteration(this.#options.monotonicMs() - startedMs);
    }
  }

  /** Called when the network has sent all queued bytes of a connection. */
  onSent(id: ConnectionId): void {
    const connection = this.#options.connections.get(id);
    if (connection !== undefined) this.#sender.onSent(connection);
  }

  onClosed(connection: Connection): void {
    this.#sender.memory.onClosed(connection);
  }

  /** Drops the frames, requests and responses of a closing connection. */
  discard(connection: Connection): void {
    this.#memory.remove(connection);
    connection.queuedFrames = null;
    this.#sender.discard(connection);
    const { traffic, monotonicMs } = this.#options;
    connection.cancelRequests((context) => traffic?.recordRequest(context, 0, monotonicMs()));
    this.scheduler.resumeDirty();
  }

  encode(context: RequestContext, body: object): SendPart[] {
    return this.#options.dispatcher.encode(context, body);
  }

  onCompleted(context: RequestContext): void {
    this.#recycleFrame(context);
    const connection = context.connection as Connection;
    if (context.cancelled || connection.closing) {
      releaseParts(context.parts);
      context.parts = null;
      this.scheduler.resumeDirty();
      return;
    }
    if (!this.#sender.collect(connection)) this.#flushAndClose(connection);
    // Responses are charged when they are sent, so large buffers must not pile up until the iteration ends.
    else if (context.apiKey > ApiKey.FETCH && READ_APIS.has(context.apiKey)) this.#sender.flush(connection);
    this.scheduler.resume(connection);
  }

  onFailed(context: RequestContext, error: unknown): void {
    this.#onHandlerFailure(context.connection as Connection, context, error);
  }

  onFrameReleased(context: RequestContext): void {
    this.#recycleFrame(context);
    this.scheduler.resumeDirty();
  }

  onUnblocked(context: RequestContext): void {
    if (!context.cancelled) this.scheduler.resume(context.connection as Connection);
  }

  /** Whether the request in `frame` may start now; see the invariants at the top of the file. */
  #canStart(connection: Connection, frame: Frame): boolean {
    if (connection.isPaused || connection.isSerialized || this.#isDraining) return false;
    const isSmall = frame.end - frame.start <= SMALL_FRAME_BYTES;
    if (!isSmall && !this.#memory.admitLargeRequest(connection)) return false;
    if (connection.pendingCount === 0) {
      const { memory } = this.#sender;
      if (!memory.isFull || frame.end - frame.start < API_KEY_BYTES) return true;
      return memory.admit(connection, frame.buffer.readInt16BE(frame.start));
    }
    if (connection.pendingCount >= MAX_OVERLAPPING || frame.end - frame.start < API_KEY_BYTES) return false;
    return connection.dispatcher.overlaps(frame.buffer.readInt16BE(frame.start));
  }

  #enqueue(connection: Connection, frame: TableFrame): void {
    frame.own();
    connection.queuedFrames ??= [];
    connection.queuedFrames.push(frame.buffer);
    this.#memory.retainQueued(frame.buffer.length);
  }

  #startRequest(connection: Connection, frame: Frame): void {
    const { dispatcher } = connection;
    try {
      const request = dispatcher.parse(connection, frame, this);
      if (typeof request === 'string') return this.#onMalformedRequest(connection, frame, request);
      connection.pushRequest(request.context);
      if (request.keepsFrame) {
        request.context.frame = frame.buffer;
        this.#memory.retainPending(frame.buffer.length);
      }
      return dispatcher.handle(request);
    } catch (error) {
      return this.#onHandlerFailure(connection, null, error);
    }
  }

  /** Sends the completed responses, then starts as many queued frames as possible. */
  #advance(connection: Connection): void {
    this.#sender.flush(connection);
    if (connection.isAdvancing) return;
    connection.isAdvancing = true;
    connection.resumeOldest();
    while (connection.queuedFrames !== null) {
      const buffer = connection.queuedFrames[0] as Buffer;
      const frame = this.#ownedFrame.set(buffer);
      if (!this.#canStart(connection, frame)) break;
      if (connection.queuedFrames.length === 1) connection.queuedFrames = null;
      else connection.queuedFrames.shift();
      this.#memory.releaseQueued(buffer.length);
      this.#startRequest(connection, frame);
    }
    this.#ownedFrame.clear();
    connection.isAdvancing = false;
  }

  #finishIteration(connection: Connection): void {
    if (connection.outbox !== null) this.#sender.flush(connection);
    this.#renewCredits(connection);
    if (this.#isDraining && connection.pendingCount === 0) this.#options.close(connection);
  }

  #renewCredits(connection: Connection): void {
    if (connection.closing) return;
    const isStarved = connection.lastRequestWasLarge && !this.#memory.admitLargeFrames(connection);
    const isBlocked =
      isStarved ||
      connection.isPaused ||
      connection.isSerialized ||
      connection.queuedFrames !== null ||
      connection.pendingCount >= (this.#memory.allowsPipelining(connection) ? MAX_OVERLAPPING : 1) ||
      this.#isDraining;
    if (isBlocked) {
      if (connection.credits > 0) this.revokeCredits(connection);
    } else if (connection.credits < CREDITS / 2) {
      // Renew only after more than half the credits are used, to avoid a network call per request.
      this.grantCredits(connection);
    }
  }

  #setCredits(connection: Connection, credits: number): void {
    if (connection.credits === credits) return;
    connection.credits = credits;
    this.#options.network.setCredits(connection.id, credits);
  }

  /** Releases the request's frame and lets the network reuse its buffer. */
  #recycleFrame(context: RequestContext): void {
    const frame = this.#releaseFrame(context);
    if (frame !== null) this.#options.network.recycle(frame);
  }

  #releaseFrame(context: RequestContext): Buffer | null {
    const { frame } = context;
    if (frame === null) return null;
    context.frame = null;
    this.#memory.releasePending(frame.length);
    return frame;
  }

  #onMalformedRequest(connection: Connection, frame: Frame, reason: string): void {
    this.#options.traffic?.recordMalformed(connection, frame, this.#options.monotonicMs());
    this.#counters.malformedFrames++;
    logMalformed(this.#options.peerLogger, connection, reason);
    this.#flushAndClose(connection);
  }

  #onHandlerFailure(connection: Connection, context: RequestContext | null, error: unknown): void {
    this.#counters.handlerFailures++;
    // Not recycled: work that the failed handler started may still be using the buffer.
    if (context !== null) this.#releaseFrame(context);
    logHandlerFailure(this.#options.logger, connection, context, error);
    this.#flushAndClose(connection);
  }

  #flushAndClose(connection: Connection): void {
    this.#sender.flush(connection);
    this.#options.close(connection);
  }
}
