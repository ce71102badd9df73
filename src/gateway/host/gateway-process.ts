/** Runs the gateway in a child process, so that it can neither delay nor crash the broker. */
import { nextBackoffMs } from '../../base/backoff.ts';
import { BrokerError, HttpListenError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { Subprocess } from '../../io/process/subprocess.ts';
import type { BindAddress, GatewayConfig, GatewayUrls } from '../config.ts';
import type { GatewayMessage, HostMessage } from './messages.ts';

/** The registry keeps every schema in this heap. Requests use little of it. */
const MAX_HEAP_BYTES = 1024 * 1024 * 1024;
const RESTART_DELAY_MS = 1_000;
const MAX_RESTART_DELAY_MS = 30_000;
/** After this time, a child that is still closing is killed. */
const CLOSE_TIMEOUT_MS = 3_000;

/** Restarts the child on the same ports if it crashes or runs out of memory. */
export class GatewayProcess {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #config: GatewayConfig;
  #urls: GatewayUrls = { console: null, schemaRegistry: null };
  #child: Subprocess<GatewayMessage, HostMessage> | null = null;
  #restartTimer: TimerHandle | null = null;
  #isClosed = false;

  private constructor(config: GatewayConfig, clock: Clock, logger: Logger) {
    this.#config = config;
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Resolves when the servers are listening. The child does not keep the process alive after that.
   * @throws BrokerError if a port is in use or a setting is invalid
   */
  static async start(config: GatewayConfig, clock: Clock, logger: Logger): Promise<GatewayProcess> {
    const gateway = new GatewayProcess(config, clock, logger);
    const urls = await gateway.#spawn();
    gateway.#urls = urls;
    gateway.#config = {
      ...config,
      console: withBoundPort(config.console, urls.console),
      registry: withBoundPort(config.registry, urls.schemaRegistry),
    };
    logger.info('Serving HTTP', {
      event: 'gateway.ready',
      console: urls.console ?? undefined,
      schemaRegistry: urls.schemaRegistry ?? undefined,
    });
    return gateway;
  }

  get urls(): GatewayUrls {
    return this.#urls;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#restartTimer !== null) this.#clock.cancel(this.#restartTimer);
    const child = this.#child;
    if (child === null) return;
    child.setKeepsParentAlive(true);
    child.send({ type: 'close' });
    const timer = this.#clock.schedule(this.#clock.monotonicMs() + CLOSE_TIMEOUT_MS, () => child.kill());
    await child.exited;
    this.#clock.cancel(timer);
  }

  #spawn(): Promise<GatewayUrls> {
    const { promise, resolve, reject } = Promise.withResolvers<GatewayUrls>();
    let isReady = false;
    let startupError: BrokerError | null = null;
    const onMessage = (message: GatewayMessage): void => {
      if (message.type === 'log') return this.#logger[message.level](message.message, message.fields);
      if (message.type === 'ready') {
        isReady = true;
        child.setKeepsParentAlive(this.#isClosed);
        return resolve(message.urls);
      }
      if (message.type === 'failed')
        startupError =
          message.code === 'LISTEN_FAILED'
            ? new HttpListenError(message.message)
            : new BrokerError(message.code, message.message);
      child.kill();
    };
    const child = new Subprocess<GatewayMessage, HostMessage>({
      role: 'gateway',
      maxHeapBytes: MAX_HEAP_BYTES,
      onMessage,
    });
    child.send({ type: 'start', config: this.#config });
    this.#child = child;
    void child.exited.then(({ description }) => {
      this.#child = null;
      if (isReady) this.#scheduleRestart(description, RESTART_DELAY_MS);
      else
        reject(
          startupError ?? new BrokerError('GATEWAY_FAILED', `The gateway failed to start: ${description}`),
        );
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
      this.#child?.setKeepsParentAlive(false);
    });
  }
}

function withBoundPort<T extends BindAddress>(address: T | null, url: string | null): T | null {
  if (address === null || url === null || address.port !== 0) return address;
  return { ...address, port: Number(new URL(url).port) };
}
