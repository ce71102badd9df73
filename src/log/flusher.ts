import type { DiskCallback, DiskError } from '../io/disk.ts';
import { isShortage } from './shortage.ts';
import type { Segment } from './segment.ts';

/** The operations that `GroupFlusher` needs from its log. */
export interface FlushHost {
  readonly logEndOffset: number;
  /** Returns the segments with unflushed changes, in offset order. */
  unflushed(): Segment[];
  isSealed(segment: Segment): boolean;
  /**
   * Flushes everything except the segments: directory entries and small files such as the epoch checkpoint.
   */
  flushBeside(done: DiskCallback): void;
  /** Called when everything below `endOffset` is durable. */
  flushed(endOffset: number): void;
  /** Called when a flush starts on an idle flusher. */
  started(): void;
  /** Called when no flush is in flight any more and all callbacks have run. */
  settled(): void;
  /**
   * Called when an auxiliary file could not be written for lack of resources. No data is lost, and the flush
   * may be retried.
   */
  flushPostponed(error: DiskError): void;
  /** Called when a flush fails. It is then impossible to know whether the data reached the disk. */
  flushFailed(error: DiskError): void;
}

/**
 * Implements group commit: one flush runs at a time, and all requests that arrive meanwhile share the next
 * one.
 */
export class Flusher {
  readonly #host: FlushHost;
  #waiting: DiskCallback[] = [];
  #inFlight = false;
  #pumping = false;
  /** True from the start of a flush until no further flush is requested. */
  #busy = false;
  /** The first fatal error. No flush is attempted after it. */
  #failure: DiskError | null = null;

  constructor(host: FlushHost) {
    this.#host = host;
  }

  /** Makes everything published before the call durable. */
  flush(done: DiskCallback): void {
    if (this.#failure !== null) return done(this.#failure);
    this.#waiting.push(done);
    return this.#pump();
  }

  /**
   * Starts a flush if one is requested and none is in flight. Loops instead of recursing when a flush
   * completes synchronously.
   */
  #pump(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    try {
      while (!this.#inFlight && this.#waiting.length > 0) {
        if (!this.#busy) this.#host.started();
        this.#busy = true;
        this.#inFlight = true;
        this.#begin();
      }
    } finally {
      this.#pumping = false;
    }
    if (!this.#busy || this.#inFlight) return;
    this.#busy = false;
    this.#host.settled();
  }

  #begin(): void {
    const served = this.#waiting;
    this.#waiting = [];
    const { logEndOffset } = this.#host;
    const segments = this.#host.unflushed();
    let left = segments.length + 1;
    let failed: DiskError | null = null;
    const one: DiskCallback = (error) => {
      failed ??= error;
      if (--left === 0) this.#finish(failed, logEndOffset, served);
    };
    for (const segment of segments) segment.flush(this.#host.isSealed(segment), one);
    this.#host.flushBeside(one);
  }

  #finish(error: DiskError | null, endOffset: number, served: DiskCallback[]): void {
    if (error === null) {
      this.#host.flushed(endOffset);
    } else if (isShortage(error)) {
      this.#host.flushPostponed(error);
    } else {
      this.#failure = error;
      served = [...served, ...this.#waiting.splice(0)];
      this.#host.flushFailed(error);
    }
    try {
      for (const done of served) done(error);
    } finally {
      // A callback that throws must not block later flushes.
      this.#inFlight = false;
      this.#pump();
    }
  }
}
