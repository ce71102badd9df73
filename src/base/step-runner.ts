import {
  MAX_STEPS_PER_SLICE,
  runStep,
  STEP_BUDGET_MS,
  type Steps,
  type StepsCallback,
  type TurnClock,
} from './steps.ts';

interface Task {
  readonly steps: Steps<unknown>;
  readonly done: StepsCallback<unknown>;
}

/**
 * Runs many `Steps` side by side, one step of each in turn, and all of them together keep the loop no longer
 * than one alone would (`runSteps` gives each its own few milliseconds).
 */
export class StepRunner {
  readonly #clock: TurnClock;
  readonly #ready: Task[] = [];
  #running = false;
  #deferred = false;

  constructor(clock: TurnClock) {
    this.#clock = clock;
  }

  /**
   * Begins now or in one of the next turns; `done` gets what was thrown, or what was returned, as with
   * `runSteps`.
   */
  run<T>(steps: Steps<T>, done: StepsCallback<T>): void {
    this.#ready.push({ steps, done: done as Task['done'] });
    this.#wake();
  }

  #wake(): void {
    if (!this.#running && !this.#deferred) this.#turn();
  }

  #turn(): void {
    this.#running = true;
    const deadlineMs = this.#clock.monotonicMs() + STEP_BUDGET_MS;
    let steps = 0;
    for (let task = this.#ready.shift(); task !== undefined; task = this.#ready.shift()) {
      this.#step(task);
      if (this.#ready.length === 0) continue;
      if (++steps < MAX_STEPS_PER_SLICE && this.#clock.monotonicMs() < deadlineMs) continue;
      this.#deferred = true;
      this.#clock.defer(() => {
        this.#deferred = false;
        this.#turn();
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
