import { Fifo } from '../../base/fifo.ts';
import type { Steps } from '../../base/steps.ts';
import type { Clock } from '../../io/clock.ts';
import type { Assignment, Work } from './partition-work.ts';

/** Maximum number of partition directories that background threads create concurrently. */
const MAX_PREPARED = 64;
/**
 * How long the queue may run before it yields to the event loop. Within these limits, it runs for as long as
 * the rest of the last iteration took. Requests for partitions that are still queued fail and are retried, so
 * a fixed slice would let those retries starve the work that ends them.
 */
const MIN_SLICE_MS = 4;
const MAX_SLICE_MS = 50;

export interface WorkHandler {
  /** Creates the partition directory in the background, if needed. May call `done` synchronously. */
  readonly prepare: (work: Assignment, done: () => void) => void;
  readonly execute: (work: Work) => void;
  /** Called whenever the queue drains, yields or starts to wait for the disk. */
  readonly onPause: () => void;
}

/**
 * Runs metadata deltas and the resulting work in short time slices. Deltas take priority and enqueue further
 * work. Assignments of replicas that have their log come next, so that a leader change does not wait for
 * other logs to be loaded or created. Disk work runs last, in metadata order, and only after `start`.
 */
export class PartitionWorkQueue {
  readonly #clock: Clock;
  readonly #handler: WorkHandler;
  readonly #deltas: Steps<void>[] = [];
  #roleChanges = new Fifo<Assignment>();
  readonly #work: Work[] = [];
  #nextIndex = 0;
  /** Work below this index has been prepared. */
  #preparedEnd = 0;
  /** Whether a call to `#resume` is pending. */
  #isSuspended = false;
  #isStarted = false;

  constructor(clock: Clock, handler: WorkHandler) {
    this.#clock = clock;
    this.#handler = handler;
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  get hasPendingDeltas(): boolean {
    return this.#deltas.length > 0;
  }

  get isDrained(): boolean {
    return !this.#hasUrgentWork && this.#nextIndex >= this.#work.length;
  }

  get #hasUrgentWork(): boolean {
    return this.hasPendingDeltas || !this.#roleChanges.isEmpty;
  }

  /** Enqueues the steps that apply a delta. The caller must then call `run`. */
  addDelta(steps: Steps<void>): void {
    this.#deltas.push(steps);
  }

  /** Enqueues work. The caller must then call `run`. */
  add(work: Work): void {
    if (work.kind === 'assign' && work.partition.log !== null) this.#roleChanges.push(work);
    else this.#work.push(work);
  }

  start(): void {
    this.#isStarted = true;
    this.run();
  }

  /** Discards everything that is queued. */
  stop(): void {
    this.#isStarted = false;
    this.#clearWork();
    this.#deltas.length = 0;
    this.#roleChanges = new Fifo();
  }

  /** Runs one time slice now, unless suspended, and the rest in later event loop iterations. */
  run(sliceMs = MIN_SLICE_MS): void {
    if (this.#isSuspended) return;
    const deadlineMs = this.#clock.monotonicMs() + sliceMs;
    while (this.#hasUrgentWork || (this.#isStarted && this.#nextIndex < this.#work.length)) {
      if (!this.#step()) return this.#handler.onPause();
      if (this.#clock.monotonicMs() < deadlineMs) continue;
      this.#yield();
      return this.#handler.onPause();
    }
    if (this.isDrained) this.#clearWork();
    this.#handler.onPause();
  }

  #yield(): void {
    const clock = this.#clock;
    const yieldedMs = clock.monotonicMs();
    this.#isSuspended = true;
    clock.defer(() =>
      this.#resume(Math.min(Math.max(clock.monotonicMs() - yieldedMs, MIN_SLICE_MS), MAX_SLICE_MS)),
    );
  }

  #resume(sliceMs?: number): void {
    this.#isSuspended = false;
    this.run(sliceMs);
  }

  /** Returns false if the queue is suspended to wait for the disk. */
  #step(): boolean {
    const [delta] = this.#deltas;
    if (delta !== undefined) {
      if (delta.next().done === true) this.#deltas.shift();
      return true;
    }
    const roleChange = this.#roleChanges.shift();
    if (roleChange !== undefined) {
      this.#handler.execute(roleChange);
      return true;
    }
    const work = this.#work[this.#nextIndex] as Work;
    if (this.#nextIndex >= this.#preparedEnd && !this.#prepareBatch()) return false;
    this.#nextIndex++;
    this.#handler.execute(work);
    return true;
  }

  /** Prepares the next run of consecutive assignments. Returns false if the queue must wait for the disk. */
  #prepareBatch(): boolean {
    const batch = this.#work.slice(this.#nextIndex, this.#nextIndex + MAX_PREPARED);
    const firstNonAssignment = batch.findIndex(({ kind }) => kind !== 'assign');
    const assignments = (
      firstNonAssignment < 0 ? batch : batch.slice(0, firstNonAssignment)
    ) as readonly Assignment[];
    // Work other than assignments needs no preparation and forms a batch of one.
    this.#preparedEnd = this.#nextIndex + Math.max(assignments.length, 1);
    // The extra count keeps synchronous completions from resuming the queue.
    let remaining = assignments.length + 1;
    this.#isSuspended = true;
    const onPrepared = (): void => {
      if (--remaining === 0) this.#resume();
    };
    for (const work of assignments) this.#handler.prepare(work, onPrepared);
    if (--remaining > 0) return false;
    this.#isSuspended = false;
    return true;
  }

  #clearWork(): void {
    this.#work.length = 0;
    this.#nextIndex = 0;
    this.#preparedEnd = 0;
  }
}
