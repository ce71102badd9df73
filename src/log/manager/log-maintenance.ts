import { runSteps, type Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { LogResources } from '../log-resources.ts';
import type { LogTask } from '../log-tasks.ts';
import type { ProducerExpiration } from '../producer/producer-state-manager.ts';
import type { LogRegistry } from './log-registry.ts';
import { LogSchedule } from './log-schedule.ts';
import { MaintenanceScheduler } from './maintenance-scheduler.ts';
import { ProducerEvictor } from './producer-evictor.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { IdleSweeper } from '../idle-sweeper.ts';

export interface LogMaintenanceOptions {
  /** `log.initial.task.delay.ms`: applies to retention and to recovery point and log start checkpoints. */
  readonly initialTaskDelayMs?: number;
  /** `log.flush.offset.checkpoint.interval.ms`. Also that of the `IdleSweeper` and the `ProducerEvictor`. */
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

/**
 * The periodic tasks of the logs: checkpoints, retention, producer expiration, directory checks and deferred
 * topic ID writes. Each visits only the logs that have changed or reached a deadline.
 */
export class LogMaintenance {
  readonly #environment: LogEnvironment;
  readonly #registry: LogRegistry;
  readonly #scheduler: MaintenanceScheduler;
  readonly #sweeper: IdleSweeper;
  readonly #producerExpiration: ProducerExpiration;
  readonly #evictor: ProducerEvictor;
  readonly #directoryChecks: LogSchedule;
  readonly #retention: LogSchedule;
  /**
   * A deadline is the time of the oldest producer's last write, so it survives a change of the expiration.
   */
  readonly #idleProducers: LogSchedule;
  /** Logs without appends. Their `partition.metadata` is written one at a time, to shorten the shutdown. */
  readonly #unsavedTopicIds: LogSchedule;

  constructor(resources: LogResources, registry: LogRegistry, options: LogMaintenanceOptions) {
    const { environment } = resources;
    this.#environment = environment;
    this.#registry = registry;
    this.#sweeper = resources.sweeper;
    this.#producerExpiration = resources.producerExpiration;
    this.#evictor = new ProducerEvictor(resources.producerMemory.share, environment.clock);
    this.#directoryChecks = new LogSchedule(registry, (log) => log.logEndOffset > 0);
    this.#retention = new LogSchedule(registry, (log) => log.logEndOffset > 0 || log.isDeletingSegments);
    this.#idleProducers = new LogSchedule(registry, (log) => log.producerCount > 0);
    this.#unsavedTopicIds = new LogSchedule(registry, (log) => log.hasUnsavedTopicId);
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
      expireProducers: () => this.#expireProducers(),
      applyRetention: () =>
        this.#visit('retention', this.#retention, 0, (log, nowMs) => this.#applyRetention(log, nowMs)),
      sweepIdleState: () => {
        this.#run(this.#sweeper.sweep());
        this.#run(this.#evictProducers());
      },
      saveTopicIds: () => this.#visit('topic-id-write', this.#unsavedTopicIds, 0, (log) => log.saveTopicId()),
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
    this.#visit('directory-check', this.#directoryChecks, 0, (log) => log.checkDirectoryExists());
  }

  #expireProducers(): void {
    const { afterMs } = this.#producerExpiration;
    this.#visit('producer-expiration', this.#idleProducers, afterMs, (log, nowMs) =>
      this.#expire(log, nowMs),
    );
  }

  *#expire(log: PartitionLog, nowMs: number): Steps<void> {
    this.#idleProducers.revisitAt(log, yield* log.expireProducers(nowMs));
    try {
      yield* log.sealExpiredProducers();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#idleProducers.revisitAt(log, Number.NEGATIVE_INFINITY);
    }
  }

  *#evictProducers(): Steps<void> {
    for (const log of this.#evictor.select(this.#registry.openLogs())) {
      yield* log.tasks.guard('producer-expiration', this.#evict(log));
      yield;
    }
  }

  *#evict(log: PartitionLog): Steps<void> {
    if (yield* this.#evictor.visit(log)) yield* this.#expire(log, this.#environment.clock.wallMs());
  }

  *#applyRetention(log: PartitionLog, nowMs: number): Steps<void> {
    try {
      yield* log.applyRetentionInSteps(nowMs);
      this.#retention.revisitAt(log, log.retentionDeadlineMs(nowMs));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#retention.revisitAt(log, Number.NEGATIVE_INFINITY);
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

  /**
   * Runs `task` for each log that has changed, or whose deadline was at least `delayMs` ago. May yield to the
   * event loop between logs.
   */
  #visit(
    name: LogTask,
    schedule: LogSchedule,
    delayMs: number,
    task: (log: PartitionLog, nowMs: number) => Steps<void> | undefined | void,
  ): void {
    const { clock } = this.#environment;
    function* run(log: PartitionLog): Steps<void> {
      const steps = task(log, clock.wallMs());
      if (steps !== undefined) yield* steps;
    }
    function* visit(): Steps<void> {
      for (const log of yield* schedule.takeDue(clock.wallMs() - delayMs)) {
        yield* log.tasks.guard(name, run(log));
        yield;
      }
    }
    this.#run(visit());
  }

  #run(steps: Steps<void>): void {
    runSteps(this.#environment.clock, steps, (error) => {
      if (error !== null) throw error;
    });
  }
}
