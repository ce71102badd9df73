/**
 * Puts a deadline on asynchronous disk calls (ADR 54). Only the oldest call of each kind ages, so time spent
 * in a queue that is moving does not count. Age is counted in timer ticks, so time during which the process
 * was frozen does not count either.
 *
 *     responsive ── a third of the deadline ──▶ stalled ── the deadline ──▶ hung, until a restart
 *          ▲──────────── the call completes ───────┘
 */
import type { Logger } from '../../base/logger.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import type { DiskCall } from '../../io/forwarding-disk.ts';

const TICK_MS = 1000;
const STALLED_FRACTION = 1 / 3;
/** Extends the deadline of a call while later calls complete, which shows that the device is alive. */
const OVERTAKEN_FACTOR = 4;
/** Calls get extra time for pending flushes to write their bytes at this rate, about 8 MB/s. */
const MIN_BYTES_PER_MS = 8192;
/** A device runs at most this many flushes concurrently. Later ones are queued and delay nothing. */
const MAX_RUNNING_FLUSHES = 8;
/** How long a call that owns a buffer may outlast the failure of its directory. */
const STUCK_AFTER_MS = 5000;

/** Where a call runs. The metadata log has its own threads, so its progress says nothing about other logs. */
export interface DiskLane {
  /** The log directory. */
  readonly directory: string;
  readonly isMetadata: boolean;
}

export interface DiskWatchdogOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** `odradek.disk.timeout.ms`; 0 disables the deadline. */
  readonly timeoutMs: number;
  /** Called once per directory, before its pending calls fail with `error`. */
  readonly onHung: (directory: string, error: DiskError) => void;
  /** Called if a call in a hung directory cannot be abandoned, so that its caller will wait forever. */
  readonly onStuck: (error: DiskError) => void;
}

interface PendingCall {
  readonly call: DiskCall;
  readonly lane: DiskLane;
  readonly sequence: number;
  /** Null once the call has completed or was abandoned. */
  done: DiskCallback | null;
}

/** The pending calls of one kind, in submission order. */
class CallQueue {
  readonly calls = new Set<PendingCall>();
  /** The oldest call as of the last tick, if it is still pending. */
  oldest: PendingCall | null = null;
  ageMs = 0;
  /** The part of `ageMs` that does not count because of large flushes. */
  excusedMs = 0;
  /** The time that counts since another call in the same lane completed. */
  silentMs = 0;
  isStalled = false;

  remove(pending: PendingCall): void {
    this.calls.delete(pending);
    if (pending.lane === this.oldest?.lane) this.silentMs = 0;
    this.restartIfBehind(pending);
  }

  /** Restarts the clock unless the oldest call was submitted before `completed`. */
  restartIfBehind(completed: PendingCall): void {
    if (this.oldest === null || this.oldest.sequence < completed.sequence) return;
    this.oldest = null;
    this.ageMs = 0;
    this.excusedMs = 0;
    this.silentMs = 0;
    this.isStalled = false;
  }

  /** Returns the time that counts toward the deadline of the oldest call. */
  tick(flushSizes: readonly number[]): number {
    if (this.oldest === null) {
      this.oldest = this.calls.values().next().value ?? null;
      return 0;
    }
    this.ageMs += TICK_MS;
    // Other calls may wait for all flushes, through the journal or a thread. A read only competes with them.
    const isRead = this.oldest.call.kind === 'read';
    const bytes = isRead ? Math.max(0, ...flushSizes) : flushSizes.reduce((sum, size) => sum + size, 0);
    if (this.excusedMs + TICK_MS <= bytes / MIN_BYTES_PER_MS) this.excusedMs += TICK_MS;
    else this.silentMs += TICK_MS;
    return Math.max(this.silentMs, (this.ageMs - this.excusedMs) / OVERTAKEN_FACTOR);
  }
}

export class DiskWatchdog {
  readonly #options: DiskWatchdogOptions;
  readonly #dataQueues = new Map<DiskCall['kind'], CallQueue>();
  readonly #metadataQueues = new Map<DiskCall['kind'], CallQueue>();
  readonly #hung = new Map<string, DiskError>();
  /** Calls in hung directories that have not returned, with the time since the failure. */
  readonly #overdue = new Map<PendingCall, number>();
  #nextSequence = 0;
  #timer: TimerHandle | null = null;
  #closed = false;

  constructor(options: DiskWatchdogOptions) {
    this.#options = options;
  }

  /** Whether a thread is still blocked on a hung disk. `Disk.close` would wait for it. */
  get hasHungCalls(): boolean {
    return this.#overdue.size > 0;
  }

  /** Returns the timeout that made the directory fail, if any. */
  timeoutOf(directory: string): DiskError | undefined {
    return this.#hung.size === 0 ? undefined : this.#hung.get(directory);
  }

  /** Returns the age of the directory's stalled call, or 0 if it has none. */
  stalledMs(directory: string): number {
    const stalled = this.#queues().filter(
      (queue) => queue.isStalled && queue.oldest?.lane.directory === directory,
    );
    return Math.max(0, ...stalled.map(({ ageMs }) => ageMs));
  }

  /** Starts a call, unless its directory is hung. `done` receives its result or `ETIMEDOUT`. */
  run(lane: DiskLane, call: DiskCall, done: DiskCallback): void {
    const timeout = this.timeoutOf(lane.directory);
    if (timeout !== undefined) return done(timeout);
    const pending: PendingCall = { call, lane, done, sequence: this.#nextSequence++ };
    let queue: CallQueue | null = null;
    call.start((error) => {
      const callback = pending.done;
      pending.done = null;
      if (queue !== null && !this.#overdue.delete(pending)) this.#onCompleted(queue, pending);
      callback?.(error);
    });
    // Most appends complete inline.
    if (pending.done === null) return;
    const queues = lane.isMetadata ? this.#metadataQueues : this.#dataQueues;
    queue = queues.get(call.kind) ?? null;
    if (queue === null) queues.set(call.kind, (queue = new CallQueue()));
    queue.calls.add(pending);
    this.#scheduleTick();
  }

  close(): void {
    this.#closed = true;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
  }

  #onCompleted(queue: CallQueue, pending: PendingCall): void {
    queue.remove(pending);
    // Calls of all kinds share the file descriptors, except those of the metadata log.
    if (!pending.lane.isMetadata)
      for (const other of this.#dataQueues.values()) other.restartIfBehind(pending);
  }

  #queues(): CallQueue[] {
    return [...this.#dataQueues.values(), ...this.#metadataQueues.values()];
  }

  #scheduleTick(): void {
    const { clock, timeoutMs } = this.#options;
    if (this.#timer !== null || this.#closed || timeoutMs === 0) return;
    this.#timer = clock.schedule(clock.monotonicMs() + TICK_MS, () => {
      this.#timer = null;
      this.#checkOverdue();
      const flushSizes = this.#runningFlushSizes();
      for (const queue of this.#queues()) this.#check(queue, flushSizes);
      if (this.hasHungCalls || this.#queues().some(({ calls }) => calls.size > 0)) this.#scheduleTick();
    });
  }

  /** Covers all directories, because they may share a device or threads. */
  #runningFlushSizes(): number[] {
    const flushes = [this.#dataQueues, this.#metadataQueues].flatMap((queues) => [
      ...(queues.get('flush')?.calls ?? []),
    ]);
    return [...Map.groupBy(flushes, ({ lane }) => lane).values()].flatMap((calls) =>
      calls.slice(0, MAX_RUNNING_FLUSHES).map(({ call }) => call.sizeBytes ?? 0),
    );
  }

  #check(queue: CallQueue, flushSizes: readonly number[]): void {
    const { timeoutMs, logger } = this.#options;
    const waitedMs = queue.tick(flushSizes);
    if (queue.oldest === null) return;
    const { call, lane } = queue.oldest;
    if (waitedMs >= timeoutMs) {
      const detail = `no response for ${queue.ageMs} ms; see odradek.disk.timeout.ms`;
      this.#fail(lane.directory, new DiskError('ETIMEDOUT', call.path, call.kind, { detail }));
    } else if (waitedMs >= timeoutMs * STALLED_FRACTION && !queue.isStalled) {
      queue.isStalled = true;
      logger.warn('Disk operation is stalled; the log directory will go offline unless it completes', {
        event: 'log_dir.stalled',
        path: call.path,
        operation: call.kind,
        durationMs: queue.ageMs,
      });
    }
  }

  #fail(directory: string, error: DiskError): void {
    this.#hung.set(directory, error);
    this.#options.onHung(directory, error);
    for (const queue of this.#queues()) {
      for (const pending of queue.calls) {
        if (pending.lane.directory !== directory) continue;
        queue.remove(pending);
        this.#overdue.set(pending, 0);
        // The caller would reuse the buffer, and the call might then write unrelated bytes to the log.
        if (pending.call.ownsBuffer === true) continue;
        const { done } = pending;
        pending.done = null;
        done?.(error);
      }
    }
  }

  #checkOverdue(): void {
    for (const [pending, ageMs] of this.#overdue) {
      this.#overdue.set(pending, ageMs + TICK_MS);
      if (pending.done !== null && ageMs + TICK_MS === STUCK_AFTER_MS)
        this.#options.onStuck(this.#hung.get(pending.lane.directory) as DiskError);
    }
  }
}
