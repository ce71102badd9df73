/** Runs the gateway in a worker thread, so that it never delays the broker's event loop. */
import { nextBackoffMs } from '../../base/backoff.ts';
import { BrokerError, HttpListenError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { startGatewayWorker, type WorkerHandle } from '../../io/process/worker-thread.ts';
import type { BindAddress, GatewayConfig, GatewayUrls } from '../config.ts';
import { CLOSE_MESSAGE, type WorkerMessage } from './messages.ts';

const RESTART_DELAY_MS = 1_000;
const MAX_RESTART_DELAY_MS = 30_000;
/** After this time, a worker that is still closing is terminated. */
const CLOSE_TIMEOUT_MS = 3_000;

/** Restarts the worker on the same ports if it crashes or runs out of memory. */
export class GatewayThread {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #config: GatewayConfig;
  #urls: GatewayUrls = { console: null, schemaRegistry: null };
  #worker: WorkerHandle | null = null;
  #restartTimer: TimerHandle | null = null;
  #isClosed = false;

  private constructor(config: GatewayConfig, clock: Clock, logger: Logger) {
    this.#config = config;
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Resolves when the servers are listening. The worker does not keep the process alive after that.
   * @throws BrokerError if a port is in use or a setting is invalid
   */
  static async start(config: GatewayConfig, clock: Clock, logger: Logger): Promise<GatewayThread> {
    const thread = new GatewayThread(config, clock, logger);
    const urls = await thread.#spawn();
    thread.#urls = urls;
    thread.#config = {
      ...config,
      console: withBoundPort(config.console, urls.console),
      registry: withBoundPort(config.registry, urls.schemaRegistry),
    };
    logger.info('Serving HTTP', {
      event: 'gateway.ready',
      console: urls.console ?? undefined,
      schemaRegistry: urls.schemaRegistry ?? undefined,
    });
    return thread;
  }

  get urls(): GatewayUrls {
    return this.#urls;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#restartTimer !== null) this.#clock.cancel(this.#restartTimer);
    const worker = this.#worker;
    if (worker === null) return;
    worker.setKeepsProcessAlive(true);
    worker.send(CLOSE_MESSAGE);
    const timer = this.#clock.schedule(this.#clock.monotonicMs() + CLOSE_TIMEOUT_MS, () =>
      worker.terminate(),
    );
    await worker.exited;
    this.#clock.cancel(timer);
  }

  #spawn(): Promise<GatewayUrls> {
    const { promise, resolve, reject } = Promise.withResolvers<GatewayUrls>();
    let isReady = false;
    let startupError: BrokerError | null = null;
    const worker = startGatewayWorker<WorkerMessage>(this.#config, (message) => {
      if (message.type === 'log') this.#logger[message.level](message.message, message.fields);
      else if (message.type === 'failed')
        startupError =
          message.code === 'LISTEN_FAILED'
            ? new HttpListenError(message.message)
            : new BrokerError(message.code, message.message);
      else {
        isReady = true;
        worker.setKeepsProcessAlive(this.#isClosed);
        resolve(message.urls);
      }
    });
    this.#worker = worker;
    void worker.exited.then((cause) => {
      this.#worker = null;
      if (isReady) this.#scheduleRestart(cause, RESTART_DELAY_MS);
      else
        reject(startupError ?? new BrokerError('GATEWAY_FAILED', 'The gateway failed to start', { cause }));
    });
    return promise;
  }

  #scheduleRestart(error: unknown, delayMs: number): void {
    if (this.#isClosed) return;
    this.#logger.error('The gateway stopped unexpectedly; restarting it', {
      event: 'gateway.crashed',
      delayMs,
      error,
    });
    this.#restartTimer = this.#clock.schedule(this.#clock.monotonicMs() + delayMs, () => {
      const restart = async (): Promise<unknown> => await this.#spawn();
      restart().catch((next: unknown) =>
        this.#scheduleRestart(next, nextBackoffMs(delayMs, RESTART_DELAY_MS, MAX_RESTART_DELAY_MS)),
      );
    });
  }
}

function withBoundPort<T extends BindAddress>(address: T | null, url: string | null): T | null {
  if (address === null || url === null || address.port !== 0) return address;
  return { ...address, port: Number(new URL(url).port) };
}
