import type { Clock, TimerHandle } from '../io/clock.ts';

const LOOK_AFTER_MS = 2_000;

export interface ManagerChores {
  recoveryPoints(): void;
  logStarts(): void;
  highWatermarks(): void;
  lookAfter(): void;
  expireProducers(): void;
  applyRetention(): void;
}

export interface ManagerPeriods {
  /** Delay before the first retention run and the first recovery point and log start offset checkpoints. */
  readonly initialDelayMs: number;
  readonly recoveryPointMs: number;
  readonly logStartMs: number;
  readonly highWatermarkMs: number;
  readonly expireProducersMs: number;
  readonly retentionMs: number;
}

/** Schedules the periodic tasks of `LogMaintenance`. */
export class ManagerTimers {
  readonly #clock: Clock;
  readonly #periods: ManagerPeriods;
  readonly #timers = new Map<object, TimerHandle>();
  #stopped = false;

  constructor(clock: Clock, periods: ManagerPeriods) {
    this.#clock = clock;
    this.#periods = periods;
  }

  start(chores: ManagerChores): void {
    const { initialDelayMs, recoveryPointMs, logStartMs, retentionMs } = this.#periods;
    this.#every(recoveryPointMs, () => chores.recoveryPoints(), initialDelayMs);
    this.#every(logStartMs, () => chores.logStarts(), initialDelayMs);
    this.#every(this.#periods.highWatermarkMs, () => chores.highWatermarks());
    this.#every(LOOK_AFTER_MS, () => chores.lookAfter());
    this.#every(this.#periods.expireProducersMs, () => chores.expireProducers());
    this.#every(retentionMs, () => chores.applyRetention(), initialDelayMs);
  }

  stop(): void {
    this.#stopped = true;
    for (const timer of this.#timers.values()) this.#clock.cancel(timer);
    this.#timers.clear();
  }

  #every(periodMs: number, chore: () => void, firstMs = periodMs): void {
    const arm = (delayMs: number): void => {
      if (this.#stopped) return;
      this.#timers.set(
        chore,
        this.#clock.schedule(this.#clock.monotonicMs() + delayMs, () => {
          chore();
          arm(periodMs);
        }),
      );
    };
    arm(firstMs);
  }
}
