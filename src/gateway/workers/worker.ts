/** The pool's view of one worker process: its tasks, and their use of the budgets. */
import type { Logger } from '../../base/logger.ts';
import type { Clock } from '../../io/clock.ts';
import { Subprocess, type SubprocessUsage } from '../../io/process/subprocess.ts';
import type { Lane } from './lanes.ts';
import { outcomeOf, type PoolMessage, settle, type WorkerMessage } from './messages.ts';
import { WorkerError, type WorkerErrorCode, WorkerMemoryError } from './worker-error.ts';

/** A worker that sends no heartbeat for this long is stuck, even if it uses no CPU time. */
const MAX_SILENCE_MS = 120_000;
/** CPU time in which a canceled task must yield. */
const CANCEL_CPU_MS = 500;
/** CPU time after which a background lane loses priority. Occasional tasks stay fast on a busy machine. */
const FOREGROUND_CPU_MS = 2_000;

export interface RunOptions {
  readonly lane: Lane;
  /** How many tasks this one counts as in the lane's concurrency. Defaults to 1. */
  readonly weight?: number;
  /** For a lane with a concurrency of 1: replaces an idle worker instead of reusing it. */
  readonly needsNewWorker?: boolean;
  /** Users take turns in a lane's queue. */
  readonly user?: string | null;
  /** Aborts the task's own signal. A task that keeps computing is killed, unless it shares its worker. */
  readonly signal?: AbortSignal | undefined;
  /** Serves `TaskContext.call`. */
  readonly onCall?: (request: never) => Promise<unknown>;
}

export interface Job extends RunOptions {
  readonly id: number;
  readonly name: string;
  readonly input: unknown;
  readonly queuedAtMs: number;
  readonly result: PromiseWithResolvers<unknown>;
}

export interface WorkerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly script?: string | undefined;
  readonly maxHeapBytes: number;
  /** Includes buffers, which the heap limit does not cover. */
  readonly maxWorkerBytes: number;
}

export class Worker {
  readonly exited: Promise<void>;
  readonly jobs = new Map<number, Job>();
  /** The lane of the current or most recent tasks. */
  lane: Lane;
  lastUsedMs = 0;
  memoryBytes = 0;
  hasLowPriority = false;
  isAlive = true;
  readonly #options: WorkerOptions;
  readonly #process: Subprocess<WorkerMessage, PoolMessage>;
  readonly #onChange: () => void;
  #usage: SubprocessUsage | null = null;
  #reportedBytes = 0;
  #startedTasks = 0;
  #heartbeatMs = 0;
  /** Whether the worker has loaded the code of its tasks. The CPU budget applies from then on. */
  #isReady = false;
  /** CPU time at the first check after the last heartbeat, and after the worker joined its lane. */
  #heartbeatCpuMs: number | null = null;
  #laneCpuMs: number | null = null;

  /** @param onChange called when a task or the process has ended */
  constructor({ lane, name }: Job, options: WorkerOptions, onChange: () => void) {
    this.lane = lane;
    this.#options = options;
    this.#onChange = onChange;
    this.#process = new Subprocess({
      ...options,
      role: 'worker',
      firstTask: name,
      onMessage: (message) => this.#receive(message),
    });
    this.exited = this.#process.exited.then(({ isOutOfMemory, description }) => {
      if (isOutOfMemory) this.exceedMemory(options.maxHeapBytes);
      else
        this.fail(new WorkerError('WORKER_FAILED', 'The worker process stopped unexpectedly'), description);
    });
  }

  get isIdle(): boolean {
    return this.jobs.size === 0;
  }

  get load(): number {
    return [...this.jobs.values()].reduce((sum, { weight = 1 }) => sum + weight, 0);
  }

  start(job: Job): void {
    this.#process.send({ type: 'run', taskId: job.id, name: job.name, input: job.input });
    if (this.isIdle) {
      this.#heartbeatMs = this.#options.clock.monotonicMs();
      this.#isReady = false;
    }
    if (job.lane !== this.lane) this.#laneCpuMs = null;
    this.lane = job.lane;
    this.jobs.set(job.id, job);
    this.#startedTasks++;
  }

  cancel({ id }: Job): void {
    if (this.jobs.has(id)) this.#process.send({ type: 'cancel', taskId: id });
  }

  /** Measures the process, and kills it if it exceeds a budget. */
  check(): void {
    const { clock, maxWorkerBytes } = this.#options;
    const nowMs = clock.monotonicMs();
    // Without /proc, elapsed time and the last heartbeat stand in for measurements.
    this.#usage = this.#process.usage() ?? this.#usage;
    const { cpuMs, memoryBytes } = this.#usage ?? { cpuMs: nowMs, memoryBytes: this.#reportedBytes };
    this.memoryBytes = memoryBytes;
    if (this.isIdle) return;
    if (memoryBytes > maxWorkerBytes) this.exceedMemory(maxWorkerBytes);
    else if (nowMs - this.#heartbeatMs > MAX_SILENCE_MS)
      this.fail(new WorkerError('WORKER_FAILED', 'The worker process stopped responding'));
    else if (this.#isReady) this.#checkCpu(cpuMs);
  }

  exceedMemory(limitBytes: number): void {
    this.#exceed('MEMORY_LIMIT_EXCEEDED', `${Math.floor(limitBytes / 2 ** 20)} MiB of memory`);
  }

  /** Like `stop`, but logs the reason. */
  fail(error: WorkerError, detail?: string): void {
    if (!this.isAlive) return;
    if (error instanceof WorkerMemoryError) error.wasWorkerReused = this.#startedTasks > 1;
    this.#options.logger.warn('A gateway worker exceeded a budget or crashed', {
      event: 'gateway.worker_failed',
      reason: error.message,
      detail,
      requests: this.jobs.size,
    });
    this.stop(error);
  }

  /** Kills the process, and rejects its tasks with `error`. */
  stop(error?: WorkerError): void {
    this.isAlive = false;
    this.#process.kill();
    for (const { result, signal } of this.jobs.values()) result.reject(signal?.reason ?? error);
    this.jobs.clear();
    this.#options.clock.defer(this.#onChange);
  }

  #checkCpu(cpuMs: number): void {
    const { maxCpuMs, isBackground = false } = this.lane;
    const blockedMs = cpuMs - (this.#heartbeatCpuMs ??= cpuMs);
    const busyMs = cpuMs - (this.#laneCpuMs ??= cpuMs);
    if (blockedMs > maxCpuMs) this.#exceed('TIME_LIMIT_EXCEEDED', `${maxCpuMs / 1000} s of CPU time`);
    else if (blockedMs > CANCEL_CPU_MS && [...this.jobs.values()].every(({ signal }) => signal?.aborted))
      this.stop();
    else if (isBackground && busyMs > FOREGROUND_CPU_MS && !this.hasLowPriority) {
      this.hasLowPriority = true;
      this.#process.lowerPriority();
    }
  }

  #exceed(code: WorkerErrorCode, limit: string): void {
    const Failure = code === 'MEMORY_LIMIT_EXCEEDED' ? WorkerMemoryError : WorkerError;
    if (this.jobs.size === 1) this.fail(new Failure(code, `The request exceeded its limit of ${limit}`));
    else
      this.fail(new Failure('WORKER_FAILED', `Concurrent requests exceeded their shared limit of ${limit}`));
  }

  #receive(message: WorkerMessage): void {
    const { clock, logger } = this.#options;
    if (message.type === 'log') return logger[message.level](message.message, message.fields);
    if (message.type === 'heartbeat') {
      this.#isReady = true;
      this.#heartbeatMs = clock.monotonicMs();
      this.#heartbeatCpuMs = null;
      this.#reportedBytes = message.residentBytes ?? this.#reportedBytes;
      return;
    }
    const job = this.jobs.get(message.taskId);
    if (job === undefined) return;
    if (message.type === 'call') {
      const { taskId, callId } = message;
      void outcomeOf(Promise.resolve(job.onCall?.(message.request as never))).then((outcome) =>
        this.#process.send({ type: 'reply', taskId, callId, outcome }),
      );
      return;
    }
    this.jobs.delete(job.id);
    this.lastUsedMs = clock.monotonicMs();
    settle(job.result, job.signal?.aborted === true ? { error: job.signal.reason } : message.outcome);
    this.#onChange();
  }
}
