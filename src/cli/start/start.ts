/** Implements `odradek start` for a single node: wires up the config, the I/O ports and the broker. */
import { Random } from '../../base/random.ts';
import { exitAfterOutput, lineSink } from '../../io/process/output.ts';
import { Broker, type BrokerOptions } from '../../node/broker.ts';
import { rejectLocalCluster } from '../../node/local-cluster.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { checkMembership } from '../../config/validation/quorum-rules.ts';
import type { GatewayProcess } from '../../gateway/host/gateway-process.ts';
import { saveCodeCache } from '../../io/process/code-cache.ts';
import { entropy } from '../../io/node/entropy.ts';
import { tuneV8 } from '../../io/process/v8-flags.ts';
import { deprioritizeV8Threads } from '../../io/process/v8-threads.ts';
import { killOnHungExit } from '../../io/process/hung-exit.ts';
import { trimMemoryWhenIdle } from '../../io/process/idle-memory.ts';
import { hasSoleVoter, isFormatted, isLocalHost } from '../../io/process/host-info.ts';
import { createPorts, type Ports } from '../../io/node/ports.ts';
import {
  exit,
  setProcessTitle,
  onTerminationSignal,
  onUncaught,
  uptimeMs,
} from '../../io/process/process.ts';
import { notifyReady } from '../../io/process/service-manager.ts';
import { EXIT_USAGE } from '../exit-codes.ts';
import { formatError } from '../output/format-error.ts';
import { withHost } from './bind-host.ts';
import { containerAdminServer, markContainerStarting } from './container-admin.ts';
import { announceContainerReady, prepareContainer } from './container.ts';
import { readNodeSettings, resolveStartupConfig } from './node-config.ts';
import { ChildNode } from '../local-cluster/child-node.ts';
import { openListenerWarnings } from './open-listeners.ts';
import { createProcessLogger } from './process-logger.ts';
import { loadSecureMode } from './load-secure-mode.ts';
import type { SecureMode } from './secure-mode.ts';
import type { StartFlags } from './flags.ts';
import { type RunningBroker, serve } from './serve.ts';

/** Starts a broker and resolves when it is ready. The broker then runs until the process is signaled. */
export async function start(flags: StartFlags): Promise<void> {
  setProcessTitle('odradek');
  if (flags.check !== true) markContainerStarting();
  const out = lineSink('stdout');
  const err = lineSink('stderr');
  let config: BrokerConfig;
  let warnings: readonly string[];
  let secureMode: SecureMode | null;
  try {
    const settings = readNodeSettings(flags.config, flags);
    secureMode = await loadSecureMode(flags, settings, '');
    config = await resolveStartupConfig(withHost(secureMode?.settings ?? settings, flags.host));
    secureMode?.checkListeners(config);
    if (flags.check !== true) await prepareContainer(config, settings);
    warnings = await checkMembership(config, { isFormatted, hasSoleVoter, isLocalHost });
  } catch (error) {
    for (const line of formatError(error)) err(line);
    await exitAfterOutput(EXIT_USAGE);
    return;
  }
  if (flags.check === true)
    await (await import('./check.ts')).checkConfig(config, {
      warnings,
      createsCertificates: secureMode !== null,
    });
  const ports = createPorts({
    prefer: config.get('odradek.io') === 'portable' ? 'portable' : 'addon',
  });
  const output = createProcessLogger(config, ports.clock);
  const childNode = flags.member === true ? ChildNode.connect(config.nodeId) : null;
  const logger = childNode === null ? output.logger : output.logger.child({ nodeId: config.nodeId });
  for (const warning of warnings) logger.warn(warning, { event: 'config.warning' });
  // This may require DNS lookups, so do not block startup on it.
  void openListenerWarnings(config).then((lines) =>
    lines.forEach((line) => logger.warn(line, { event: 'config.open_listener' })),
  );
  const startBroker = async (signal: AbortSignal) => {
    if (secureMode !== null) {
      rejectLocalCluster(ports.disk, config);
      secureMode.ensureCertificates([config], ports.clock.wallMs());
    }
    const broker = await startWithPorts(ports, { config, logger, signal }, flags.topics);
    announceContainerReady(config, logger);
    return broker;
  };
  const system = { out, err, onTerminationSignal, onUncaught, exit, uptimeMs, notifyReady };
  const { isHumanReadable } = output;
  if (childNode === null) await serve({ config, logger, isHumanReadable, startBroker, secureMode }, system);
  else await childNode.serve({ config, logger, startBroker }, system);
}

/** Starts a broker that owns `ports` and closes them when it shuts down. */
async function startWithPorts(
  ports: Ports,
  { config, logger, signal }: Pick<BrokerOptions, 'config' | 'logger' | 'signal'>,
  topics: StartFlags['topics'],
): Promise<RunningBroker> {
  if (ports.reason !== null)
    logger.warn('Native addon is unavailable; falling back to slower Node.js I/O', {
      event: 'node.native_addon_unavailable',
      reason: ports.reason,
    });
  deprioritizeV8Threads();
  const random = new Random(...entropy(3));
  const storageFailure = Promise.withResolvers<Error>();
  const onStorageLost = storageFailure.resolve;
  let isReady = false;
  const broker = await Broker.start({
    config,
    ports: { ...ports, random, http: containerAdminServer(ports.http, config) },
    logger,
    onStorageLost,
    signal,
    isOwnerReady: () => isReady,
  });
  const gateway = await completeStartup(broker, ports, { config, logger }, topics);
  isReady = true;
  killOnHungExit(() => broker.hasHungDiskCalls);
  trimMemoryWhenIdle();
  saveCodeCache(tuneV8);
  return {
    addresses: broker.addresses,
    controllerAddresses: broker.controllerAddresses,
    adminAddress: broker.adminAddress,
    gatewayUrls: gateway?.urls,
    storageLost: storageFailure.promise,
    prepareShutdown: () => broker.prepareShutdown(),
    async close() {
      await gateway?.close();
      await broker.close();
      await new Promise<void>((done) => ports.network.shutdown(done));
      if (!broker.hasHungDiskCalls) await new Promise<void>((done) => ports.disk.close(done));
    },
  };
}

/** Creates the topics and starts the gateway, if any. Shuts the broker down cleanly if either fails. */
async function completeStartup(
  broker: Broker,
  ports: Ports,
  { config, logger }: Pick<BrokerOptions, 'config' | 'logger'>,
  topics: StartFlags['topics'],
): Promise<GatewayProcess | null> {
  const nodes = [{ config, addresses: broker.addresses }];
  try {
    if (topics !== undefined)
      await (await import('./initial-topics.ts')).createInitialTopics(ports, config, nodes, topics);
    if (!config.hasGateway) return null;
    const { startNodeGateway } = await import('../../gateway/host/node-gateway.ts');
    return await startNodeGateway(config, nodes, ports.clock, logger);
  } catch (error) {
    await broker.close();
    throw error;
  }
}
