/** Runs tasks in disposable child processes, with budgets for CPU time and memory (ADR 46). */
import type { TimerHandle } from '../../io/clock.ts';
import { residentBytes } from '../../io/node/process-usage.ts';
import { FairQueue } from './fair-queue.ts';
import type { Lane } from './lanes.ts';
import type { TaskTable } from './messages.ts';
import { type Job, type RunOptions, Worker, type WorkerOptions } from './worker.ts';
import { WorkerError, WorkerMemoryError, WorkerOverloadError } from './worker-error.ts';

const MIB = 1024 * 1024;
const BUSY_CHECK_INTERVAL_MS = 20;
const OVERLOAD_MESSAGE = 'The gateway has too little memory for this request next to the others';

export interface PoolLimits extends Pick<WorkerOptions, 'maxHeapBytes' | 'maxWorkerBytes'> {
  /** For this process and all workers together. They can exceed it between two checks. */
  readonly maxTotalBytes: number;
  /** The most that this process counts for, so that stored schemas cannot leave the workers no memory. */
  readonly maxHostBytes: number;
  /**
   * A larger worker is blamed for a lack of memory. It is not reused either, so that a task does not pay for
   * what earlier ones left behind.
   */
  readonly ordinaryWorkerBytes: number;
  readonly maxIdleMs: number;
  /** Per lane. */
  readonly maxQueuedTasks: number;
  readonly maxQueuedMs: number;
}

export const POOL_LIMITS: PoolLimits = {
  maxHeapBytes: 192 * MIB,
  maxWorkerBytes: 256 * MIB,
  maxTotalBytes: 448 * MIB,
  maxHostBytes: 256 * MIB,
  ordinaryWorkerBytes: 128 * MIB,
  maxIdleMs: 60_000,
  maxQueuedTasks: 1024,
  maxQueuedMs: 30_000,
};

type TaskOf<Tasks extends TaskTable, Name extends keyof Tasks> = Awaited<ReturnType<Tasks[Name]>>;

/** Starts a worker only when none is idle, so there is at most one busy worker per lane. */
export class WorkerPool<Tasks extends TaskTable> {
  readonly #options: WorkerOptions & PoolLimits;
  readonly #queues = new Map<Lane, FairQueue<Job>>();
  /** Includes killed workers until they have exited. */
  readonly #workers = new Set<Worker>();
  #timer: { readonly handle: TimerHandle; readonly deadlineMs: number } | null = null;
  #nextId = 0;
  #isClosed = false;

  constructor(options: WorkerOptions & PoolLimits) {
    this.#options = options;
  }

  /** @throws WorkerError, the reason of the aborted signal, or a copy of what the task threw */
  async run<Name extends keyof Tasks & string>(
    name: Name,
    input: Parameters<TaskOf<Tasks, Name>>[0],
    options: RunOptions,
  ): Promise<Awaited<ReturnType<TaskOf<Tasks, Name>>>> {
    const { lane, signal } = options;
    signal?.throwIfAborted();
    if (this.#isClosed) throw closedError();
    const queue = this.#queues.get(lane) ?? new FairQueue<Job>(this.#options.maxQueuedTasks);
    this.#queues.set(lane, queue);
    const result = Promise.withResolvers<unknown>();
    const queuedAtMs = this.#options.clock.monotonicMs();
    const job: Job = { ...options, id: this.#nextId++, name, input, queuedAtMs, result };
    if (!queue.add(job)) throw busyError();
    const cancel = (): void => {
      if (queue.delete(job)) result.reject(signal?.reason);
      else for (const worker of this.#workers) worker.cancel(job);
    };
    signal?.addEventListener('abort', cancel);
    try {
      this.#dispatch();
      return (await result.promise) as Awaited<ReturnType<TaskOf<Tasks, Name>>>;
    } finally {
      signal?.removeEventListener('abort', cancel);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer.handle);
    this.#rejectQueued(() => true, closedError);
    for (const worker of this.#live) worker.stop(closedError());
    await Promise.all([...this.#workers].map(({ exited }) => exited));
  }

  get #live(): Worker[] {
    return [...this.#workers].filter(({ isAlive }) => isAlive);
  }

  #dispatch(): void {
    for (const worker of this.#live) if (this.#isSpent(worker)) worker.stop();
    for (const [lane, queue] of this.#queues) {
      let worker = this.#live.find((candidate) => candidate.lane === lane && !candidate.isIdle);
      while ((worker?.load ?? 0) < lane.concurrency) {
        const job = queue.take();
        if (job === undefined) break;
        try {
          worker ??= this.#workerFor(job);
          worker.start(job);
        } catch (error) {
          job.result.reject(error);
        }
      }
    }
    this.#scheduleCheck();
  }

  #isSpent({ isIdle, lane, memoryBytes, lastUsedMs }: Worker): boolean {
    const { clock, ordinaryWorkerBytes, maxIdleMs } = this.#options;
    if (lane.memory !== undefined) return isIdle;
    return isIdle && (memoryBytes > ordinaryWorkerBytes || clock.monotonicMs() >= lastUsedMs + maxIdleMs);
  }

  #workerFor(job: Job): Worker {
    const idle = this.#idleWorker(job.lane);
    if (idle !== undefined && job.needsNewWorker !== true) return idle;
    idle?.stop();
    return this.#spawn(job);
  }

  /** Prefers the worker that has the lane's code and caches. */
  #idleWorker(lane: Lane): Worker | undefined {
    if (lane.memory !== undefined) return undefined;
    const idle = this.#live.filter(({ isIdle }) => isIdle);
    return idle.find((worker) => worker.lane === lane) ?? idle.find(({ hasLowPriority }) => !hasLowPriority);
  }

  #spawn(job: Job): Worker {
    const worker = new Worker(job, { ...this.#options, ...job.lane.memory }, () => this.#dispatch());
    this.#workers.add(worker);
    void worker.exited.then(() => this.#workers.delete(worker));
    return worker;
  }

  #scheduleCheck(): void {
    const { clock, maxIdleMs } = this.#options;
    const deadlineMs = Math.min(
      ...this.#live.map(({ isIdle, lastUsedMs }) =>
        isIdle ? lastUsedMs + maxIdleMs : clock.monotonicMs() + BUSY_CHECK_INTERVAL_MS,
      ),
    );
    if (deadlineMs >= (this.#timer?.deadlineMs ?? Number.POSITIVE_INFINITY)) return;
    if (this.#timer !== null) clock.cancel(this.#timer.handle);
    this.#timer = { deadlineMs, handle: clock.schedule(deadlineMs, () => this.#check()) };
  }

  #check(): void {
    const { clock, maxQueuedMs } = this.#options;
    this.#timer = null;
    for (const worker of this.#live) worker.check();
    this.#enforceTotalMemory();
    this.#rejectQueued(({ queuedAtMs }) => clock.monotonicMs() - queuedAtMs > maxQueuedMs, busyError);
    this.#dispatch();
  }

  /** Kills idle workers first, and then the largest. */
  #enforceTotalMemory(): void {
    const { maxTotalBytes, maxHostBytes, ordinaryWorkerBytes } = this.#options;
    const workers = this.#live
      .filter(({ lane }) => lane.memory === undefined)
      .sort((a, b) => Number(b.isIdle) - Number(a.isIdle) || b.memoryBytes - a.memoryBytes);
    const hostBytes = Math.min(residentBytes() ?? maxHostBytes, maxHostBytes);
    let totalBytes = workers.reduce((sum, { memoryBytes }) => sum + memoryBytes, hostBytes);
    for (const worker of workers) {
      if (totalBytes <= maxTotalBytes) return;
      totalBytes -= worker.memoryBytes;
      if (worker.isIdle) worker.stop();
      else if (worker.memoryBytes <= ordinaryWorkerBytes)
        worker.fail(new WorkerOverloadError('WORKER_FAILED', OVERLOAD_MESSAGE));
      else if (worker === workers.at(-1)) worker.exceedMemory(maxTotalBytes - hostBytes);
      else worker.fail(new WorkerMemoryError('WORKER_FAILED', OVERLOAD_MESSAGE));
    }
  }

  #rejectQueued(matches: (job: Job) => boolean, createError: () => WorkerError): void {
    for (const queue of this.#queues.values())
      for (const job of queue.takeAll(matches)) job.result.reject(createError());
  }
}

function busyError(): WorkerError {
  return new WorkerError('WORKERS_BUSY', 'Too many requests are waiting for a worker; retry later');
}

function closedError(): WorkerError {
  return new WorkerError('WORKER_FAILED', 'The gateway is shutting down');
}
