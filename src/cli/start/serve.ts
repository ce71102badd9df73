/** Broker process lifecycle: startup, readiness, signal handling and shutdown. */
import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import { VERSION } from '../../base/version.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { formatAddress, type ListenerEndpoint } from '../../config/endpoints.ts';
import type { GatewayUrls } from '../../gateway/config.ts';
import { type TerminationSignal, SIGNAL_NUMBERS } from '../../io/process/process.ts';
import { START_ABANDONED } from '../../node/startup/startup-abort.ts';
import { EXIT_FAILURE, EXIT_SIGNAL_BASE, exitCodeFor } from '../exit-codes.ts';
import { formatError } from '../output/format-error.ts';
import { gatewayHints } from './gateway-hints.ts';
import type { SecureMode } from './secure-mode.ts';

/**
 * A signal that arrives this soon after the first one is ignored as a duplicate, because `timeout` and
 * similar tools signal both the process and its process group.
 */
export const DUPLICATE_SIGNAL_WINDOW_MS = 300;

export interface RunningBroker {
  /** Listener addresses with their bound ports. */
  readonly addresses: readonly {
    readonly listenerName: string;
    readonly host: string;
    readonly port: number;
  }[];
  /** Controller listener addresses. Empty on a broker-only node. */
  readonly controllerAddresses: readonly { readonly host: string; readonly port: number }[];
  /** Address of /metrics, /livez, /healthz and /readyz, or null if the admin server is disabled. */
  readonly adminAddress: { readonly host: string; readonly port: number } | null;
  /** Set if the console or the schema registry is enabled. */
  readonly gatewayUrls?: GatewayUrls | undefined;
  /** Resolves when a storage failure prevents the broker from continuing. */
  readonly storageLost: Promise<Error>;
  /**
   * Moves partition leadership away and drains connections. When a whole cluster stops, this is called on
   * every node before any is closed, while a controller is still available.
   */
  prepareShutdown(scope?: { readonly isClusterStopping: boolean }): Promise<void>;
  /** Completes in-flight requests, flushes the logs and writes the clean shutdown marker. */
  close(): Promise<void>;
}

/** Process-level operations that `serve` depends on. */
export interface ServeSystem {
  readonly out: (line: string) => void;
  readonly err: (line: string) => void;
  /** Registers the shutdown handler. Its `signal` is null if the parent process requested the shutdown. */
  readonly onTerminationSignal: (handler: (signal: TerminationSignal | null) => void) => void;
  readonly onUncaught: (handler: (error: unknown) => void) => void;
  readonly exit: (code: number) => void;
  /** Notifies the service manager or parent process that the broker is ready. */
  readonly notifyReady: (onFailure: (error: Error) => void) => void;
  /** Time since this process started. */
  readonly uptimeMs: () => number;
}

/** The broker to run and its output settings. */
export interface Service {
  readonly config: BrokerConfig;
  readonly logger: Logger;
  /** Whether logs are human-readable. If so, connection hints are printed once the broker is ready. */
  readonly isHumanReadable: boolean;
  /** @param signal aborts a startup that is waiting for other nodes */
  readonly startBroker: (signal: AbortSignal) => Promise<RunningBroker>;
  /** Set only with `--secure`. */
  readonly secureMode?: Pick<SecureMode, 'prepareClients'> | null;
}

/**
 * Starts a broker and ties its lifetime to the process. Resolves when the broker is ready or the process is
 * about to exit.
 *
 * The first SIGINT, SIGTERM or SIGHUP triggers a clean shutdown with exit code 0, even during startup; a
 * second signal exits immediately. After an uncaught error the broker's state is unknown, so the process
 * exits without a clean shutdown and relies on recovery at the next startup.
 */
export async function serve(service: Service, system: ServeSystem): Promise<void> {
  const { config, logger } = service;
  let broker: RunningBroker | null = null;
  let stopping = false;
  let firstSignalMs = 0;
  const startupAbort = new AbortController();

  system.onTerminationSignal((signal) => {
    // Once stopping, ignore a shutdown request from the parent and a duplicate of the first signal.
    if (stopping && (signal === null || system.uptimeMs() < firstSignalMs + DUPLICATE_SIGNAL_WINDOW_MS))
      return;
    if (stopping && signal !== null) {
      logger.warn('Received a second signal; stopping immediately', { event: 'node.forced_stop', signal });
      system.exit(EXIT_SIGNAL_BASE + SIGNAL_NUMBERS[signal]);
      return;
    }
    stopping = true;
    firstSignalMs = system.uptimeMs();
    if (signal === null) logger.info('Shutting down', { event: 'node.stop_requested' });
    else
      logger.info('Shutting down; send the signal again to stop immediately', {
        event: 'node.signal_received',
        signal,
      });
    if (broker !== null) void shutDown(broker, logger, system);
    else startupAbort.abort();
  });
  exitOnUncaught(logger, system);

  logger.info('Starting Odradek', { event: 'node.starting', version: VERSION, nodeId: config.nodeId });
  for (const warning of config.warnings) logger.warn(warning, { event: 'config.warning' });
  try {
    broker = await service.startBroker(startupAbort.signal);
  } catch (error) {
    if (stopping && error instanceof BrokerError && error.code === START_ABANDONED) {
      logger.info('Startup aborted by a shutdown request while waiting for other nodes', {
        event: 'node.startup_aborted',
      });
      system.exit(0);
      return;
    }
    for (const line of formatError(error)) system.err(line);
    system.exit(exitCodeFor(error));
    return;
  }
  exitOnStorageLoss(broker, logger, system);
  if (stopping) await shutDown(broker, logger, system);
  else announceReady(service, system, broker);
}

export function exitOnUncaught(logger: Logger, system: Pick<ServeSystem, 'onUncaught' | 'exit'>): void {
  system.onUncaught((error) => {
    logger.error('Exiting because of an unexpected error; please report this as a bug', {
      event: 'node.uncaught_error',
      error,
    });
    system.exit(EXIT_FAILURE);
  });
}

export function exitOnStorageLoss(
  broker: RunningBroker,
  logger: Logger,
  system: Pick<ServeSystem, 'exit'>,
): void {
  void broker.storageLost.then((error) => {
    // Exit with a failure code so that the service manager sees that the broker is down.
    logger.error('Shutting down because of a storage failure', {
      event: 'node.storage_failed',
      reason: error.message,
      error: error.cause,
    });
    system.exit(EXIT_FAILURE);
  });
}

function announceReady(service: Service, system: ServeSystem, broker: RunningBroker): void {
  const { config, logger } = service;
  const listeners = boundAdvertisedListeners(config, broker);
  const addresses = listeners.map(formatAddress);
  const data = config.logDirs.join(',');
  const instructions = service.secureMode?.prepareClients(listeners, logger);
  logger.info('Ready', {
    event: 'node.ready',
    connectTo: addresses.length === 0 ? undefined : addresses.join(','),
    controller: addresses.length === 0 ? broker.controllerAddresses.map(formatAddress).join(',') : undefined,
    admin: broker.adminAddress === null ? undefined : formatAddress(broker.adminAddress),
    data,
    commandConfig: instructions?.commandConfig,
    startMs: Math.round(system.uptimeMs()),
  });
  system.notifyReady((error) =>
    logger.warn('Failed to notify the service manager of readiness; it may time out and stop this process', {
      event: 'node.notify_failed',
      error,
    }),
  );
  if (!service.isHumanReadable) return;
  const [address] = addresses;
  // A dedicated controller has no client address.
  if (address === undefined) return;
  if (instructions !== undefined) instructions.lines.forEach(system.out);
  else
    system.out(
      `  Connect Kafka clients to ${address}, for example: echo hello | kcat -b ${address} -P -t greetings`,
    );
  gatewayHints(broker.gatewayUrls).forEach((line) => system.out(line));
  system.out(`  Data directory: ${data}. Press Ctrl-C to stop, or run "odradek --help" for options.`);
}

/** Returns the advertised listeners, with port 0 replaced by the bound port. */
function boundAdvertisedListeners(config: BrokerConfig, broker: RunningBroker): ListenerEndpoint[] {
  return config.listeners.advertised.map((endpoint) => {
    const bound = broker.addresses.find((address) => address.listenerName === endpoint.listenerName);
    return { ...endpoint, port: endpoint.port === 0 ? (bound?.port ?? 0) : endpoint.port };
  });
}

async function shutDown(running: RunningBroker, logger: Logger, system: ServeSystem): Promise<void> {
  try {
    await running.close();
    logger.info('Shutdown complete', { event: 'node.stopped' });
    system.exit(0);
  } catch (error) {
    logger.error('Failed to shut down cleanly; log recovery may run at the next startup', {
      event: 'node.shutdown_failed',
      error,
    });
    system.exit(EXIT_FAILURE);
  }
}
