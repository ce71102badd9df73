import { nextBackoffMs } from '../../base/backoff.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import { START_ABANDONED } from '../../node/startup/startup-abort.ts';
import { terminalInfo } from '../start/process-logger.ts';
import { WorkerProcess } from './worker-process.ts';

const RESTART_DELAY_MS = 250;
const MAX_RESTART_DELAY_MS = 30_000;
/** A worker that has run for this long restarts with the initial delay. */
const STABLE_RUN_MS = 60_000;

export interface SupervisedWorker {
  readonly config: BrokerConfig;
  /** The latest run, or null before the first. */
  child: WorkerProcess | null;
  restarts: number;
}

/** Starts a node's workers, restarts those that exit, and stops them in order. */
export class WorkerSupervisor {
  readonly workers: readonly SupervisedWorker[];
  readonly #clock: Clock;
  readonly #logger: Logger;
  #isStopping = false;

  constructor(plan: readonly BrokerConfig[], clock: Clock, logger: Logger) {
    this.workers = plan.map((config) => ({ config, child: null, restarts: 0 }));
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Resolves when every worker has been ready. If one fails before that, the others are shut down.
   * @throws BrokerError
   */
  async start(signal: AbortSignal): Promise<void> {
    const aborted = Promise.withResolvers<never>();
    const onAbort = (): void => aborted.reject(new BrokerError(START_ABANDONED, 'stopped during startup'));
    signal.addEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    try {
      await Promise.race([aborted.promise, this.#startAll()]);
    } catch (error) {
      await this.#stop();
      throw error;
    }
  }

  /** Moves leadership off all workers at once, so that none of them inherits another's. */
  async leave(isClusterStopping: boolean): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.workers.map(async ({ child }) => await child?.leave(isClusterStopping)));
  }

  /** @throws BrokerError if a running worker does not shut down cleanly */
  async close(): Promise<void> {
    const [failure] = await this.#stop();
    if (failure !== undefined) throw failure;
  }

  /** A frozen worker would not notice that the supervisor has exited. */
  kill(): void {
    for (const { child } of this.workers) child?.kill();
  }

  async #startAll(): Promise<void> {
    await Promise.all(
      this.workers.map(async (worker, index) => {
        // Worker 0 formats the others' directories. If it fails, its own promise reports the error.
        if (index > 0 && (await this.workers[0]?.child?.reaches('opened')) !== true) return;
        if (this.#isStopping) return;
        const child = this.#spawn(worker);
        if (!(await child.reaches('ready'))) throw workerError(index, await child.exited);
        void this.#restartOnExit(worker, child);
      }),
    );
  }

  #spawn(worker: SupervisedWorker): WorkerProcess {
    const { config } = worker;
    const start = { type: 'start', settings: config.settings, terminal: terminalInfo() } as const;
    const child = new WorkerProcess(this.#clock, start, config.get('odradek.worker.timeout.ms'));
    const fields = { worker: config.workerIndex, nodeId: config.nodeId, pid: child.pid };
    this.#logger.info('Starting worker', { event: 'worker.starting', ...fields });
    void child.reaches('ready').then((isReady) => {
      if (isReady) this.#logger.info('Worker is serving', { event: 'worker.ready', ...fields });
    });
    return (worker.child = child);
  }

  async #restartOnExit(worker: SupervisedWorker, first: WorkerProcess): Promise<void> {
    const clock = this.#clock;
    let delayMs = 0;
    for (let child = first; ; child = this.#spawn(worker)) {
      const startedMs = clock.monotonicMs();
      const error = await child.exited;
      if (this.#isStopping) return;
      const wasStable = clock.monotonicMs() - startedMs >= STABLE_RUN_MS;
      delayMs = nextBackoffMs(wasStable ? 0 : delayMs, RESTART_DELAY_MS, MAX_RESTART_DELAY_MS);
      this.#logger.error('Worker stopped unexpectedly; restarting it', {
        event: 'worker.exited',
        worker: worker.config.workerIndex,
        pid: child.pid,
        delayMs,
        error,
      });
      await new Promise<void>((resolve) => clock.schedule(clock.monotonicMs() + delayMs, resolve));
      if (this.#isStopping) return;
      worker.restarts++;
    }
  }

  /** Worker 0 closes after the others have left, because it may be the only controller. */
  async #stop(): Promise<BrokerError[]> {
    const running = this.workers.map(({ child }) => (child?.state === 'exited' ? null : child));
    const allLeft = this.leave(false);
    const closing = running.map(async (child, index) => {
      await (index === 0 ? allLeft : child?.leave(false));
      const error = (await child?.close()) ?? null;
      return error === null ? [] : [workerError(index, error)];
    });
    return (await Promise.all(closing)).flat();
  }
}

function workerError(index: number, cause: BrokerError | null): BrokerError {
  const isShiftedPort = index > 0 && cause?.code === 'LISTEN_FAILED';
  const hint = isShiftedPort ? "; a worker's ports are offset by odradek.worker.port.step" : '';
  return new BrokerError(
    cause?.code ?? 'WORKER_FAILED',
    `worker ${index}: ${cause?.message ?? 'stopped'}${hint}`,
  );
}
