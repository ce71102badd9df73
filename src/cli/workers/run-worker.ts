/** The main function of a worker process. The supervisor gives it its settings and decides when it stops. */
import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import { describeError, isOperationalError } from '../../base/printable.ts';
import type { Clock } from '../../io/clock.ts';
import type { HttpHandler, HttpServer } from '../../io/http.ts';
import { setProcessMemoryShare } from '../../io/node/memory-limits.ts';
import { ParentChannel } from '../../io/process/parent-channel.ts';
import { exit, onUncaught, setProcessTitle } from '../../io/process/process.ts';
import { probeResponse } from '../../node/admin-http.ts';
import { START_ABANDONED } from '../../node/startup/startup-abort.ts';
import { resolveConfig } from '../start/node-config.ts';
import { createProcessLogger } from '../start/process-logger.ts';
import { exitOnStorageLoss, exitOnUncaught, type RunningBroker } from '../start/serve.ts';
import { createNodePorts, startBroker } from '../start/start-broker.ts';
import type { StartMessage, SupervisorMessage, WorkerMessage } from './messages.ts';

export async function runWorker(): Promise<void> {
  await new Worker().run();
}

class Worker {
  readonly #parent = new ParentChannel<SupervisorMessage, WorkerMessage>((message) => this.#handle(message));
  readonly #started = Promise.withResolvers<StartMessage>();
  readonly #closed = Promise.withResolvers<void>();
  readonly #startupAbort = new AbortController();
  #broker: RunningBroker | null = null;
  #adminHandler: HttpHandler = (_request, respond) => respond(probeResponse('starting'));

  async run(): Promise<void> {
    const { settings, terminal, wereFormatted } = await this.#started.promise;
    const config = await resolveConfig(settings);
    setProcessTitle(`odradek worker ${config.workerIndex}`);
    setProcessMemoryShare(config.get('odradek.memory.limit.bytes'));
    const nodePorts = createNodePorts(config);
    const ports = { ...nodePorts, http: this.#adminServer(nodePorts.clock) };
    const logger = createProcessLogger(config, ports.clock, terminal).logger.child({
      worker: config.workerIndex,
      nodeId: config.nodeId,
    });
    exitOnUncaught(logger, { onUncaught, exit });
    try {
      this.#broker = await startBroker(ports, {
        config,
        logger,
        wereFormatted,
        signal: this.#startupAbort.signal,
        onDirectoriesOpened: () => this.#parent.send({ type: 'opened' }),
      });
    } catch (error) {
      return await this.#reportFailure(error, logger);
    }
    exitOnStorageLoss(this.#broker, logger, { exit });
    this.#parent.send({ type: 'ready' });
    await this.#closed.promise;
    await this.#broker.close();
    exit(0);
  }

  /** Serves the broker's admin endpoints to the supervisor instead of binding a port. */
  #adminServer(clock: Clock): HttpServer {
    const close = (closed: () => void): void => {
      this.#adminHandler = (_request, respond) => respond(probeResponse('stopping'));
      closed();
    };
    return {
      listen: ({ host, port, handler }, done) => {
        this.#adminHandler = handler;
        clock.defer(() => done(null, { host, port, close }));
      },
    };
  }

  /** The supervisor kills this process once it has received the error. */
  #reportFailure(error: unknown, logger: Logger): Promise<never> {
    if (error instanceof BrokerError && error.code === START_ABANDONED) exit(0);
    if (!(error instanceof Error && isOperationalError(error)))
      logger.error('Startup failed with an unexpected error; please report this as a bug', {
        event: 'worker.unexpected_error',
        error,
      });
    const code = error instanceof BrokerError ? error.code : 'WORKER_FAILED';
    this.#parent.send({
      type: 'failed',
      code,
      message: error instanceof Error ? describeError(error) : String(error),
    });
    return new Promise(() => undefined);
  }

  #handle(message: SupervisorMessage): void {
    switch (message.type) {
      case 'start':
        return this.#started.resolve(message);
      case 'ping':
        return this.#parent.send({ type: 'pong' });
      case 'request':
        return this.#adminHandler({ method: 'GET', path: message.path }, (response) =>
          this.#parent.send({ type: 'response', path: message.path, response }),
        );
      case 'leave':
        return void this.#broker?.prepareShutdown(message).then(() => this.#parent.send({ type: 'left' }));
      case 'close':
        this.#startupAbort.abort();
        return this.#closed.resolve();
    }
  }
}
