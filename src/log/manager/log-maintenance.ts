import { runSteps, type Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { LogRegistry } from './log-registry.ts';
import { MaintenanceScheduler } from './maintenance-scheduler.ts';
import type { PartitionLog } from '../partition-log.ts';

export interface LogMaintenanceOptions {
  /** `log.initial.task.delay.ms`: applies to retention and to recovery point and log start checkpoints. */
  readonly initialTaskDelayMs?: number;
  /** `log.flush.offset.checkpoint.interval.ms`. */
  readonly recoveryPointIntervalMs?: number;
  /** `log.flush.start.offset.checkpoint.interval.ms`. */
  readonly logStartIntervalMs?: number;
  /** `replica.high.watermark.checkpoint.interval.ms`. */
  readonly highWatermarkCheckpointIntervalMs?: number;
  /** `log.retention.check.interval.ms`. */
  readonly retentionCheckIntervalMs?: number;
  /** `producer.id.expiration.check.interval.ms`. */
  readonly producerIdExpirationCheckIntervalMs?: number;
}

/** Periodic tasks for all logs: checkpoints, retention, producer expiration and directory checks. */
export class LogMaintenance {
  readonly #environment: LogEnvironment;
  readonly #registry: LogRegistry;
  readonly #scheduler: MaintenanceScheduler;

  constructor(environment: LogEnvironment, registry: LogRegistry, options: LogMaintenanceOptions) {
    this.#environment = environment;
    this.#registry = registry;
    // The defaults are Kafka's.
    this.#scheduler = new MaintenanceScheduler(environment.clock, {
      initialDelayMs: options.initialTaskDelayMs ?? 30_000,
      recoveryPointMs: options.recoveryPointIntervalMs ?? 60_000,
      logStartMs: options.logStartIntervalMs ?? 60_000,
      highWatermarkMs: options.highWatermarkCheckpointIntervalMs ?? 5_000,
      retentionMs: options.retentionCheckIntervalMs ?? 300_000,
      expireProducersMs: options.producerIdExpirationCheckIntervalMs ?? 600_000,
    });
  }

  start(): void {
    this.#scheduler.start({
      checkpointRecoveryPoints: () => this.#checkpointAll('recoveryPoints'),
      checkpointLogStartOffsets: () => this.#checkpointAll('logStarts'),
      checkpointHighWatermarks: () => this.#checkpointAll('highWatermarks'),
      checkDirectoriesExist: () => this.#checkDirectoriesExist(),
      expireProducers: () => this.#forEachLog((log, nowMs) => log.expireProducers(nowMs)),
      applyRetention: () => this.#forEachLog((log, nowMs) => this.#applyRetention(log, nowMs)),
    });
  }

  stop(): void {
    this.#scheduler.stop();
  }

  #checkpointAll(kind: 'recoveryPoints' | 'logStarts' | 'highWatermarks'): void {
    for (const checkpoints of this.#registry.allCheckpoints()) checkpoints.save(kind, () => {});
  }

  /**
   * Detects log and partition directories that were unmounted or removed, in case no append has noticed yet.
   */
  #checkDirectoriesExist(): void {
    for (const { directory } of this.#registry.allCheckpoints()) {
      if (directory.offline || this.#environment.disk.exists(directory.path)) continue;
      directory.fail(new DiskError('ENOENT', directory.path, 'access'));
    }
    this.#forEachLog((log) => log.checkDirectoryExists());
  }

  *#applyRetention(log: PartitionLog, nowMs: number): Steps<void> {
    try {
      yield* log.applyRetentionInSteps(nowMs);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#environment.logger.warn(
        'Failed to delete old segments; the log may exceed its retention limits',
        {
          event: 'log.retention_failed',
          path: log.path,
          error,
        },
      );
    }
  }

  /** Runs `task` for each log that is open now. May yield to the event loop between logs. */
  #forEachLog(task: (log: PartitionLog, nowMs: number) => Steps<void> | undefined | void): void {
    const logs = [...this.#registry.openLogs()];
    const { clock } = this.#environment;
    function* visit(): Steps<void> {
      for (const log of logs) {
        const steps = task(log, clock.wallMs());
        if (steps !== undefined) yield* steps;
        yield;
      }
    }
    runSteps(clock, visit(), (error) => {
      if (error !== null) throw error;
    });
  }
}
