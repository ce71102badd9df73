import {
  MAX_STEPS_PER_SLICE,
  runStep,
  STEP_BUDGET_MS,
  type Steps,
  type StepsCallback,
  type StepClock,
} from './steps.ts';

interface Task {
  readonly steps: Steps<unknown>;
  readonly done: StepsCallback<unknown>;
}

/**
 * Runs multiple `Steps` tasks round robin within one shared time slice, so that together they block the event
 * loop no longer than a single task would. In contrast, `runSteps` gives each task its own slice.
 */
export class StepRunner {
  readonly #clock: StepClock;
  readonly #ready: Task[] = [];
  readonly #unstarted: Task[] = [];
  readonly #maxReady: number;
  #running = false;
  #deferred = false;

  /**
   * @param maxReady new tasks wait while this many are taking turns, which bounds the memory of their partial
   * results. A task that another one starts does not wait, because it may already hold such a result.
   */
  constructor(clock: StepClock, maxReady = Number.POSITIVE_INFINITY) {
    this.#maxReady = maxReady;
    this.#clock = clock;
  }

  /**
   * Schedules `steps`, which may start before this method returns. `done` receives the error or the result.
   */
  run<T>(steps: Steps<T>, done: StepsCallback<T>): void {
    const mustWait = !this.#running && this.#ready.length >= this.#maxReady;
    (mustWait ? this.#unstarted : this.#ready).push({ steps, done: done as Task['done'] });
    this.#wake();
  }

  #wake(): void {
    if (!this.#running && !this.#deferred) this.#runSlice();
  }

  #runSlice(): void {
    this.#running = true;
    const deadlineMs = this.#clock.monotonicMs() + STEP_BUDGET_MS;
    let stepCount = 0;
    for (let task = this.#ready.shift(); task !== undefined; task = this.#ready.shift()) {
      this.#step(task);
      if (this.#unstarted.length > 0 && this.#ready.length < this.#maxReady)
        this.#ready.push(this.#unstarted.shift() as Task);
      if (this.#ready.length === 0) continue;
      if (++stepCount < MAX_STEPS_PER_SLICE && this.#clock.monotonicMs() < deadlineMs) continue;
      this.#deferred = true;
      this.#clock.defer(() => {
        this.#deferred = false;
        this.#runSlice();
      });
      break;
    }
    this.#running = false;
  }

  #step(task: Task): void {
    const next = runStep(task.steps, task.done);
    if (next === 'ready') this.#ready.push(task);
    else if (next !== 'done') {
      next(() => {
        this.#ready.push(task);
        this.#wake();
      });
    }
  }
}
