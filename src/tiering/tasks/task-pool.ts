import { Fifo } from '../../base/fifo.ts';
import type { StepClock, Steps } from '../../base/steps.ts';

/** Limits concurrency like one of Kafka's thread pools. Each replica has at most two tasks waiting. */
export class TaskPool {
  readonly #clock: StepClock;
  readonly #size: () => number;
  readonly #waiting = new Fifo<() => void>();
  #runningCount = 0;

  constructor(clock: StepClock, size: () => number) {
    this.#clock = clock;
    this.#size = size;
  }

  *run<T>(steps: Steps<T>): Steps<T> {
    yield (resume) => {
      this.#waiting.push(resume);
      this.#admit();
    };
    try {
      return yield* steps;
    } finally {
      this.#runningCount--;
      this.#admit();
    }
  }

  #admit(): void {
    while (!this.#waiting.isEmpty && this.#runningCount < this.#size()) {
      this.#runningCount++;
      this.#clock.defer(this.#waiting.shift() as () => void);
    }
  }
}
