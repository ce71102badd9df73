import { assert } from './assert.ts';

/**
 * Long work as a generator. It yields where it may be interrupted, or yields a `Wait` to wait for a callback.
 * Everything runs on the event loop, so the code between two yields is atomic.
 *
 * `runStep` executes one step. The schedulers built on it differ only in when the next step runs:
 *
 *     runSteps          until the task has used its time slice, then in the next event loop iteration
 *     StepRunner        round robin, with one time slice shared by all tasks
 *     runStepsDeferred  in the next event loop iteration, for steps that each fill a time slice
 *
 * `finishSteps` drains steps synchronously, where no scheduling is needed.
 */
export type Steps<T> = Generator<Wait | undefined, T, void>;

/** What a runner needs of a clock. */
export interface TurnClock {
  monotonicMs(): number;
  /** Runs `callback` in a later turn of the loop. */
  defer(callback: () => void): void;
}

/** Runs `callback` in a later event loop iteration; see `Clock.defer`. */
export type Defer = (callback: () => void) => void;

/** Receives what the steps threw, or null and what they returned. */
export type StepsCallback<T> = (error: unknown, value: T | undefined) => void;

/** Starts something and calls `resume` once when it is finished, inline or later. */
export type Wait = (resume: () => void) => void;

/** Length of a time slice. */
export const STEP_BUDGET_MS = 4;
/** Maximum steps in a time slice, so that tasks interleave even if the clock stands still. */
export const MAX_STEPS_PER_SLICE = 256;

/**
 * Runs `steps` up to their next yield, and calls `done` if they return or throw instead.
 * @returns the `Wait` that must complete before the next step, if there is one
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
 * Runs `steps` to their end; begins before it returns. `done` gets what was thrown, or what was returned.
 * Only operating errors are to be expected in `error`; the caller rethrows others.
 * @param patience how many times longer than others the first turn may take, for what is mostly over then and
 * is waited for
 */
export function runSteps<T>(clock: TurnClock, steps: Steps<T>, done: StepsCallback<T>, patience = 1): void {
  let turn = patience;
  let running = false;
  let resumed = false;
  const advance = (): void => {
    // A wait that is answered before it returns must not recurse: the loop below goes on instead.
    resumed = true;
    if (running) return;
    running = true;
    const deadlineMs = clock.monotonicMs() + turn * STEP_BUDGET_MS;
    const maxPoints = turn * MAX_STEPS_PER_SLICE;
    turn = 1;
    let points = 0;
    while (resumed) {
      const next = runStep(steps, done);
      if (next === 'done') break;
      if (next !== 'ready') {
        resumed = false;
        next(advance);
      } else if (++points >= maxPoints || clock.monotonicMs() >= deadlineMs) {
        resumed = false;
        clock.defer(advance);
      }
    }
    running = false;
  };
  advance();
}

/** Runs the first step now, and defers the next one at every plain yield. */
export function runStepsDeferred<T>(defer: Defer, steps: Steps<T>, done: StepsCallback<T>): void {
  const next = runStep(steps, done);
  if (next === 'done') return;
  const resume = (): void => runStepsDeferred(defer, steps, done);
  if (next === 'ready') defer(resume);
  else next(resume);
}

/**
 * Does all of it at once, for work that is known to be short and never waits. @returns what `steps` returns
 * @throws what `steps` throws
 */
export function finishSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    assert(step.value === undefined, 'nothing is waited for within a turn');
  }
}

/** Delegates to `steps`, but abandons them and returns undefined if `condition` is false after a yield. */
export function* stepsWhile<T>(condition: () => boolean, steps: Steps<T>): Steps<T | undefined> {
  do {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield step.value;
  } while (condition());
  return undefined;
}
