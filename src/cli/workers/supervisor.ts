import { nextBackoffMs } from '../../base/backoff.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import { START_ABANDONED } from '../../node/startup/startup-abort.ts';
import { terminalInfo } from '../start/process-logger.ts';
import { WORKER_KILLED, WorkerProcess } from './worker-process.ts';
import { sleep } from '../../io/sleep.ts';

const RESTART_DELAY_MS = 250;
const MAX_RESTART_DELAY_MS = 10_000;
/** A worker that has run for this long restarts with the initial delay. */
const STABLE_RUN_MS = 60_000;
const MAX_STARTUP_RESTARTS = 5;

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
  readonly #storageLoss = Promise.withResolvers<Error>();
  /** The workers whose last attempt to open their directories failed. */
  readonly #withoutStorage = new Set<SupervisedWorker>();
  #wereFormatted = false;
  #isStopping = false;

  constructor(plan: readonly BrokerConfig[], clock: Clock, logger: Logger) {
    this.workers = plan.map((config) => ({ config, child: null, restarts: 0 }));
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Resolves when no worker can reopen its directories. */
  get storageLost(): Promise<Error> {
    return this.#storageLoss.promise;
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
    const formatted = Promise.withResolvers<void>();
    await Promise.all(
      this.workers.map(async (worker, index) => {
        if (index > 0) await formatted.promise;
        await new Promise<void>((onReady, reject) => {
          this.#supervise(worker, formatted.resolve, onReady).catch(reject);
        });
      }),
    );
  }

  /**
   * Runs a worker until the node stops.
   * @throws BrokerError if its first startup fails, or it is killed repeatedly before it is ready
   */
  async #supervise(worker: SupervisedWorker, onOpened: () => void, onReady: () => void): Promise<void> {
    const clock = this.#clock;
    const { config } = worker;
    const start = { type: 'start', settings: config.settings, terminal: terminalInfo() } as const;
    let hasBeenReady = false;
    for (let delayMs = 0; !this.#isStopping; worker.restarts++) {
      const startedMs = clock.monotonicMs();
      const message = { ...start, wereFormatted: this.#wereFormatted };
      const child = new WorkerProcess(clock, message, config.get('odradek.worker.timeout.ms'));
      const logger = this.#logger.child({
        worker: config.workerIndex,
        nodeId: config.nodeId,
        pid: child.pid,
      });
      worker.child = child;
      logger.info('Starting worker', { event: 'worker.starting' });
      if (await child.reaches('opened')) {
        this.#wereFormatted = true;
        this.#withoutStorage.delete(worker);
        onOpened();
      }
      if (await child.reaches('ready')) {
        hasBeenReady = true;
        logger.info('Worker is serving', { event: 'worker.ready' });
        onReady();
      }
      const error = await child.exited;
      if (this.#isStopping) return;
      const mayRetry = error?.code === WORKER_KILLED && worker.restarts < MAX_STARTUP_RESTARTS;
      if (!hasBeenReady && !mayRetry) throw workerError(config.workerIndex, error);
      if (error?.code === 'DIRECTORY_UNREADABLE') this.#withoutStorage.add(worker);
      if (this.#withoutStorage.size === this.workers.length)
        return this.#storageLoss.resolve(workerError(config.workerIndex, error));
      const wasStable = clock.monotonicMs() - startedMs >= STABLE_RUN_MS;
      delayMs = nextBackoffMs(wasStable ? 0 : delayMs, RESTART_DELAY_MS, MAX_RESTART_DELAY_MS);
      logger.error('Worker stopped unexpectedly; restarting it', { event: 'worker.exited', delayMs, error });
      await sleep(clock, delayMs);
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
