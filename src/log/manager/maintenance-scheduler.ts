import type { Clock, TimerHandle } from '../../io/clock.ts';

const DIRECTORY_CHECK_INTERVAL_MS = 2_000;
const TOPIC_ID_SAVE_INTERVAL_MS = 300_000;

export interface MaintenanceTasks {
  checkpointRecoveryPoints(): void;
  checkpointLogStartOffsets(): void;
  checkpointHighWatermarks(): void;
  checkDirectoriesExist(): void;
  expireProducers(): void;
  applyRetention(): void;
  sweepIdleState(): void;
  saveTopicIds(): void;
}

export interface MaintenanceIntervals {
  /** Delay before the first retention run and the first recovery point and log start offset checkpoints. */
  readonly initialDelayMs: number;
  readonly recoveryPointMs: number;
  readonly logStartMs: number;
  readonly highWatermarkMs: number;
  readonly expireProducersMs: number;
  readonly retentionMs: number;
}

/** Schedules the periodic tasks of `LogMaintenance`. */
export class MaintenanceScheduler {
  readonly #clock: Clock;
  readonly #intervals: MaintenanceIntervals;
  readonly #timers = new Map<object, TimerHandle>();
  #stopped = false;

  constructor(clock: Clock, intervals: MaintenanceIntervals) {
    this.#clock = clock;
    this.#intervals = intervals;
  }

  start(tasks: MaintenanceTasks): void {
    const { initialDelayMs, recoveryPointMs, logStartMs, retentionMs } = this.#intervals;
    this.#schedulePeriodic(recoveryPointMs, () => tasks.checkpointRecoveryPoints(), initialDelayMs);
    this.#schedulePeriodic(logStartMs, () => tasks.checkpointLogStartOffsets(), initialDelayMs);
    this.#schedulePeriodic(this.#intervals.highWatermarkMs, () => tasks.checkpointHighWatermarks());
    this.#schedulePeriodic(DIRECTORY_CHECK_INTERVAL_MS, () => tasks.checkDirectoriesExist());
    this.#schedulePeriodic(this.#intervals.expireProducersMs, () => tasks.expireProducers());
    this.#schedulePeriodic(retentionMs, () => tasks.applyRetention(), initialDelayMs);
    this.#schedulePeriodic(recoveryPointMs, () => tasks.sweepIdleState());
    this.#schedulePeriodic(TOPIC_ID_SAVE_INTERVAL_MS, () => tasks.saveTopicIds());
  }

  stop(): void {
    this.#stopped = true;
    for (const timer of this.#timers.values()) this.#clock.cancel(timer);
    this.#timers.clear();
  }

  #schedulePeriodic(periodMs: number, task: () => void, firstDelayMs = periodMs): void {
    const arm = (delayMs: number): void => {
      if (this.#stopped) return;
      this.#timers.set(
        task,
        this.#clock.schedule(this.#clock.monotonicMs() + delayMs, () => {
          task();
          arm(periodMs);
        }),
      );
    };
    arm(firstDelayMs);
  }
}
