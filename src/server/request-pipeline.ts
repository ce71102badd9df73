/**
 * Passes a connection's frames to their handlers. Decides when a request may start and how many more frames
 * the network may deliver (credits).
 *
 * As in Kafka, a connection processes one request at a time, except that Produce requests may overlap in
 * their waiting phase. Invariants for each connection:
 * - Requests start in arrival order, and responses are sent in that order (`Connection` holds the queue).
 * - A frame stays in `queuedFrames` while a non-overlapping request is pending, or while any request is
 *   pending and the frame does not overlap.
 * - A connection that cannot start a request has no credits at the end of the iteration, so `queuedFrames`
 *   holds at most `CREDITS` frames.
 */
import type { Logger } from '../base/logger.ts';
import { type ConnectionId, type FrameTable, type SendPart, SMALL_FRAME_BYTES } from '../io/network.ts';
import { logHandlerFailure, logMalformed } from './connection-log.ts';
import { ConnectionTurns } from './connection-turns.ts';
import { type Connection, releaseParts } from './connection.ts';
import type { Counters } from './counters.ts';
import type { Dispatcher } from './dispatcher.ts';
import { type Frame, OwnedFrame, TableFrame } from './frame.ts';
import type { AnswerSink, RequestContext } from './request-context.ts';
import { RequestMemory, type RequestMemoryOptions } from './request-memory.ts';
import { ResponseSender, type ResponseSenderOptions } from './response-sender.ts';

/** Frames that the network may deliver before the connection's credits are renewed. */
const CREDITS = 8;
/** Maximum pending requests per connection for APIs that overlap. */
const MAX_OVERLAPPING = 32;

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

export class RequestPipeline implements AnswerSink {
  readonly turns: ConnectionTurns;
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
    const turns = new ConnectionTurns({
      advance: (connection) => this.#advance(connection),
      finish: (connection) => this.#finishTurn(connection),
    });
    this.turns = turns;
    this.#memory = new RequestMemory({
      ...options,
      onAvailable: (connection) => turns.markDirty(connection),
    });
    this.#sender = new ResponseSender({ ...options, onUnblocked: (connection) => turns.resume(connection) });
  }

  /** Bytes retained by pending requests and queued frames. */
  get retainedBytes(): number {
    return this.#memory.retainedBytes;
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
    this.#setCredits(connection, connection.awaitsLogin ? 1 : CREDITS);
  }

  revokeCredits(connection: Connection): void {
    this.#setCredits(connection, 0);
  }

  /** Processes the frames of one network wakeup as a single iteration. */
  onFrames(frames: FrameTable): void {
    const startedMs = this.#options.monotonicMs();
    this.turns.begin();
    this.#options.cork();
    try {
      for (let i = 0; i < frames.count; i++) {
        const connection = this.#options.connections.get(frames.connection(i));
        if (connection === undefined || connection.closing) continue;
        connection.credits--;
        connection.lastActiveMs = startedMs;
        connection.sendsLarge = frames.end(i) - frames.start(i) > SMALL_FRAME_BYTES;
        this.#counters.framesReceived++;
        this.#counters.bytesReceived += frames.end(i) - frames.start(i) + 4;
        this.turns.markDirty(connection);
        const frame = this.#frame.set(frames, i);
        if (connection.waiting === null && this.#mayActivate(connection, frame))
          this.#activate(connection, frame);
        else this.#enqueue(connection, frame);
      }
    } finally {
      this.#frame.clear();
      this.#options.uncork();
      this.turns.end();
      this.#counters.turn(this.#options.monotonicMs() - startedMs);
    }
  }

  /** Called when the network has sent all queued bytes of a connection. */
  onSent(id: ConnectionId): void {
    const connection = this.#options.connections.get(id);
    if (connection !== undefined) this.#sender.onSent(connection);
  }

  /** Drops the frames, requests and responses of a closing connection. */
  discard(connection: Connection): void {
    this.#memory.remove(connection);
    connection.waiting = null;
    this.#sender.discard(connection);
    connection.cancelRequests();
  }

  encode(context: RequestContext, body: object): SendPart[] {
    return this.#options.dispatcher.encode(context, body);
  }

  settled(context: RequestContext): void {
    this.#recycleFrame(context);
    const connection = context.connection as Connection;
    if (context.cancelled || connection.closing) {
      releaseParts(context.parts);
      context.parts = null;
      return;
    }
    if (!this.#sender.collect(connection)) this.#flushAndClose(connection);
    this.turns.resume(connection);
  }

  failed(context: RequestContext, error: unknown): void {
    this.#handlerFailed(context.connection as Connection, context, error);
  }

  frameReleased(context: RequestContext): void {
    this.#recycleFrame(context);
    this.turns.resumeDirty();
  }

  laterMayPass(context: RequestContext): void {
    if (!context.cancelled) this.turns.resume(context.connection as Connection);
  }

  #mayActivate(connection: Connection, frame: Frame): boolean {
    if (connection.held || connection.serial || this.#isDraining) return false;
    const isSmall = frame.end - frame.start <= SMALL_FRAME_BYTES;
    if (!isSmall && !this.#memory.admitLargeRequest(connection)) return false;
    if (connection.pendingCount === 0) return true;
    if (connection.pendingCount >= MAX_OVERLAPPING || frame.end - frame.start < 2) return false;
    return connection.dispatcher.overlaps(frame.buffer.readInt16BE(frame.start));
  }

  #enqueue(connection: Connection, frame: TableFrame): void {
    frame.own();
    connection.waiting ??= [];
    connection.waiting.push(frame.buffer);
    this.#memory.retainWaiting(frame.buffer.length);
  }

  #activate(connection: Connection, frame: Frame): void {
    const { dispatcher } = connection;
    try {
      const request = dispatcher.parse(connection, frame, this);
      if (typeof request === 'string') return this.#malformed(connection, request);
      connection.pushRequest(request.context);
      if (request.keepsFrame) {
        request.context.frame = frame.buffer;
        this.#memory.retainPending(frame.buffer.length);
      }
      return dispatcher.handle(request);
    } catch (error) {
      return this.#handlerFailed(connection, null, error);
    }
  }

  /** Sends the completed responses, then starts as many queued frames as possible. */
  #advance(connection: Connection): void {
    this.#sender.flush(connection);
    if (connection.pumping) return;
    connection.pumping = true;
    while (connection.waiting !== null) {
      const buffer = connection.waiting[0] as Buffer;
      const frame = this.#ownedFrame.set(buffer);
      if (!this.#mayActivate(connection, frame)) break;
      if (connection.waiting.length === 1) connection.waiting = null;
      else connection.waiting.shift();
      this.#memory.releaseWaiting(buffer.length);
      this.#activate(connection, frame);
    }
    this.#ownedFrame.clear();
    connection.pumping = false;
  }

  #finishTurn(connection: Connection): void {
    if (connection.outbox !== null) this.#sender.flush(connection);
    this.#renewCredits(connection);
    if (this.#isDraining && connection.pendingCount === 0) this.#options.close(connection);
  }

  #renewCredits(connection: Connection): void {
    if (connection.closing) return;
    const isStarved = connection.sendsLarge && !this.#memory.admitLargeFrames(connection);
    const isBlocked =
      isStarved ||
      connection.held ||
      connection.serial ||
      connection.waiting !== null ||
      connection.pendingCount >= MAX_OVERLAPPING ||
      this.#isDraining;
    if (isBlocked) {
      if (connection.credits > 0) this.revokeCredits(connection);
    } else if (connection.credits < CREDITS / 2) {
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

  #malformed(connection: Connection, reason: string): void {
    this.#counters.malformedFrames++;
    logMalformed(this.#options.peerLogger, connection, reason);
    this.#flushAndClose(connection);
  }

  #handlerFailed(connection: Connection, context: RequestContext | null, error: unknown): void {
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
