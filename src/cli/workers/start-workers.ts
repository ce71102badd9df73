import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Ports } from '../../io/node/ports.ts';
import { registerExitHooks } from '../../io/process/exit-hooks.ts';
import { listenForAdmin } from '../../node/startup/admin-server.ts';
import type { RunningBroker } from '../start/serve.ts';
import type { StartOptions } from '../start/start-broker.ts';
import { workersAdminHandler } from './admin-handler.ts';
import { WorkerSupervisor } from './supervisor.ts';

/** Starts a node's workers as child processes, and presents them as one broker. */
export async function startWorkers(
  ports: Ports,
  { config, logger, signal, isOwnerReady = () => true }: StartOptions,
  plan: readonly BrokerConfig[],
): Promise<RunningBroker> {
  const supervisor = new WorkerSupervisor(plan, ports.clock, logger);
  registerExitHooks({ idle: () => undefined, exit: () => supervisor.kill() });
  const handler = workersAdminHandler(supervisor.workers, isOwnerReady);
  const admin = config.admin === null ? null : await listenForAdmin(ports.http, config.admin, handler);
  await supervisor.start(signal);
  const { listeners } = plan[0] ?? config;
  return {
    addresses: listeners.broker,
    controllerAddresses: listeners.controller,
    adminAddress: admin,
    storageLost: supervisor.storageLost,
    prepareShutdown: () => supervisor.leave(true),
    close: () => supervisor.close(),
  };
}
