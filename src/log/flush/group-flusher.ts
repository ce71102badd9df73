import { appendItem } from '../../base/append-item.ts';
import type { DiskCallback, DiskError } from '../../io/disk.ts';
import { isResourceExhausted, mostSevereError } from '../disk-errors.ts';
import type { Segment } from '../segment/segment.ts';
import type { BackgroundWork } from './background-work.ts';

/** The operations that `GroupFlusher` needs from its log. */
export interface FlushHost {
  readonly logEndOffset: number;
  /** Returns the segments with unflushed changes, in offset order. */
  unflushedSegments(): Segment[];
  isSealed(segment: Segment): boolean;
  /**
   * Flushes everything except the segments: directory entries and small files such as the epoch checkpoint.
   */
  flushAuxiliaryFiles(done: DiskCallback): void;
  /** Called when everything below `endOffset` is durable. */
  onFlushSucceeded(endOffset: number): void;
  /**
   * Called when a flush fails for lack of disk space or file descriptors. No data is lost, and the flush may
   * be retried.
   */
  onFlushPostponed(error: DiskError): void;
  /**
   * Called when a flush fails for any other reason. It is then impossible to know whether the data reached
   * the disk.
   */
  onFlushFailed(error: DiskError): void;
}

/**
 * Implements group commit: one flush runs at a time, and all requests that arrive meanwhile share the next
 * one.
 */
export class GroupFlusher {
  readonly #host: FlushHost;
  readonly #background: BackgroundWork;
  #waiting: DiskCallback[] = [];
  #inFlight = false;
  #isStarting = false;
  /** The `BackgroundWork` ticket of the latest flush, or null once no further flush is requested. */
  #ticket: number | null = null;
  /** The first fatal error. No flush is attempted after it. */
  #failure: DiskError | null = null;

  constructor(host: FlushHost, background: BackgroundWork) {
    this.#background = background;
    this.#host = host;
  }

  /** Makes everything published before the call durable. */
  flush(done: DiskCallback): void {
    if (this.#failure !== null) return done(this.#failure);
    this.#waiting = appendItem(this.#waiting, done);
    return this.#maybeStartFlush();
  }

  /**
   * Starts a flush if one is requested and none is in flight. Loops instead of recursing when a flush
   * completes synchronously.
   */
  #maybeStartFlush(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    try {
      while (!this.#inFlight && this.#waiting.length > 0) {
        this.#inFlight = true;
        // Each flush is a separate write, but the log must not look idle between two of them.
        this.#replaceTicket(this.#background.beginWrite());
        this.#startFlush();
      }
    } finally {
      this.#isStarting = false;
    }
    if (!this.#inFlight) this.#replaceTicket(null);
  }

  #replaceTicket(ticket: number | null): void {
    const previous = this.#ticket;
    this.#ticket = ticket;
    if (previous !== null) this.#background.endWrite(previous);
  }

  #startFlush(): void {
    const waiters = this.#waiting;
    this.#waiting = [];
    const { logEndOffset } = this.#host;
    const segments = this.#host.unflushedSegments();
    // One completion per segment, plus one for the auxiliary files.
    let remaining = segments.length + 1;
    let failure: DiskError | null = null;
    const onPartDone: DiskCallback = (error) => {
      failure = mostSevereError(failure, error);
      if (--remaining === 0) this.#finish(failure, logEndOffset, waiters);
    };
    for (const segment of segments) segment.flush(this.#host.isSealed(segment), onPartDone);
    this.#host.flushAuxiliaryFiles(onPartDone);
  }

  #finish(error: DiskError | null, endOffset: number, waiters: DiskCallback[]): void {
    if (error === null) {
      this.#host.onFlushSucceeded(endOffset);
    } else if (isResourceExhausted(error)) {
      this.#host.onFlushPostponed(error);
    } else {
      this.#failure = error;
      waiters = [...waiters, ...this.#waiting.splice(0)];
      this.#host.onFlushFailed(error);
    }
    try {
      for (const done of waiters) done(error);
    } finally {
      // A callback that throws must not block later flushes.
      this.#inFlight = false;
      this.#maybeStartFlush();
    }
  }
}
