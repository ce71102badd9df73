import { assert } from './assert.ts';

/**
 * A long-running task written as a generator. It yields where it may be interrupted, or yields a `Wait` to
 * wait for a callback. Everything runs on the event loop, so the code between two yields (a step) is atomic.
 *
 * `runStep` executes one step. The schedulers built on it differ only in when the next step runs:
 * - `runSteps`: immediately, or in the next event loop iteration once the task has used its time slice.
 * - `StepRunner`: round robin, with one time slice shared by all tasks.
 * - `runStepsDeferred`: in the next event loop iteration, for steps that each fill a time slice.
 *
 * `finishSteps` runs all steps synchronously, where no scheduling is needed.
 */
export type Steps<T> = Generator<Wait | undefined, T, void>;

/** The subset of `Clock` needed to schedule steps. */
export interface StepClock {
  monotonicMs(): number;
  /** Runs `callback` in a later event loop iteration. */
  defer(callback: () => void): void;
}

/** Runs `callback` in a later event loop iteration; see `Clock.defer`. */
export type Defer = (callback: () => void) => void;

/** Receives the error thrown by the steps, or null and their result. */
export type StepsCallback<T> = (error: unknown, value: T | undefined) => void;

/** Starts an operation and calls `resume` exactly once when it completes, synchronously or later. */
export type Wait = (resume: () => void) => void;

/** Length of a time slice. */
export const STEP_BUDGET_MS = 4;
/** Maximum steps in a time slice, so that tasks interleave even if the clock does not advance. */
export const MAX_STEPS_PER_SLICE = 256;

/**
 * Runs `steps` up to their next yield, and calls `done` if they return or throw instead.
 * @returns `done` if the steps have ended, `ready` if the next step can run, or the `Wait` that must complete
 * first
 */
export function runStep<T>(steps: Steps<T>, done: StepsCallback<T>): Wait | 'ready' | 'done' {
  let step: IteratorResult<Wait | undefined, T>;
  try {
    step = steps.next();
  } catch (error) {
    done(error, undefined);
    return 'done';
  }
  if (step.done !== true) return step.value ?? 'ready';
  done(null, step.value);
  return 'done';
}

/**
 * Runs `steps` to completion, starting synchronously. `done` receives the error or the result, and should
 * rethrow anything that is not an operational error.
 * @param firstSliceFactor lengthens the first time slice, for latency-sensitive work that usually fits in it
 */
export function runSteps<T>(
  clock: StepClock,
  steps: Steps<T>,
  done: StepsCallback<T>,
  firstSliceFactor = 1,
): void {
  let sliceFactor = firstSliceFactor;
  let running = false;
  let resumed = false;
  const advance = (): void => {
    // If a wait completes synchronously, continue in the loop below instead of recursing.
    resumed = true;
    if (running) return;
    running = true;
    const deadlineMs = clock.monotonicMs() + sliceFactor * STEP_BUDGET_MS;
    const maxSteps = sliceFactor * MAX_STEPS_PER_SLICE;
    sliceFactor = 1;
    let stepCount = 0;
    while (resumed) {
      const next = runStep(steps, done);
      if (next === 'done') break;
      if (next !== 'ready') {
        resumed = false;
        next(advance);
      } else if (++stepCount >= maxSteps || clock.monotonicMs() >= deadlineMs) {
        resumed = false;
        clock.defer(advance);
      }
    }
    running = false;
  };
  advance();
}

/**
 * Runs the first step now. Each later step runs in a later event loop iteration or, after a `Wait`, as soon
 * as the wait completes.
 */
export function runStepsDeferred<T>(defer: Defer, steps: Steps<T>, done: StepsCallback<T>): void {
  const next = runStep(steps, done);
  if (next === 'done') return;
  const resume = (): void => runStepsDeferred(defer, steps, done);
  if (next === 'ready') defer(resume);
  else next(resume);
}

/** Starts an operation and returns the value that it passes to its callback. */
export function* awaitResult<T>(start: (done: (result: T) => void) => void): Steps<T> {
  let result: T | undefined;
  yield (resume) =>
    start((value) => {
      result = value;
      resume();
    });
  return result as T;
}

/** Runs `steps` to completion synchronously. Only for short work that never yields a `Wait`. */
export function finishSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    assert(step.value === undefined, 'steps run synchronously must not yield a Wait');
  }
}

/**
 * Delegates to `steps`, but abandons them and returns undefined if `condition` is false after a yield. The
 * `finally` blocks of abandoned steps do not run.
 */
export function* stepsWhile<T>(condition: () => boolean, steps: Steps<T>): Steps<T | undefined> {
  do {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield step.value;
  } while (condition());
  return undefined;
}
