/** Implements `odradek start` for a single node: wires up the config, the I/O ports and the broker. */
import { Random } from '../base/random.ts';
import { Broker, type BrokerOptions } from '../node/broker.ts';
import { refuseLocalCluster } from '../node/local-cluster.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { checkMembership } from '../config/quorum-rules.ts';
import { keepCompiledCode } from '../io/node/compiled-code.ts';
import { entropy } from '../io/node/entropy.ts';
import { lowerEngineThreads } from '../io/node/engine-threads.ts';
import { returnIdleMemory } from '../io/node/idle-memory.ts';
import { hasSoleVoter, isFormatted, isOwnHost } from '../io/node/host-info.ts';
import { createPorts, type Ports } from '../io/node/ports.ts';
import { exit, lineSink, nameProcess, onEndSignal, onUncaught, uptimeMs } from '../io/node/process.ts';
import { tellReady } from '../io/node/service-manager.ts';
import { EXIT_USAGE } from './exit-codes.ts';
import { failureLines } from './failure.ts';
import { readNodeSettings, startupConfigOf } from './node-config.ts';
import { GroupMember } from './nodes/group-member.ts';
import { openListenerWarnings } from './open-listeners.ts';
import { processLogger } from './process-logger.ts';
import { secureIfAsked } from './secure/secure.ts';
import type { SecuredStart } from './secure/secured-start.ts';
import type { StartFlags } from './start-flags.ts';
import { type RunningBroker, serve } from './serve.ts';

/** Starts a broker and resolves when it is ready. The broker then runs until the process is signaled. */
export async function start(flags: StartFlags): Promise<void> {
  nameProcess('odradek');
  const out = lineSink('stdout');
  const err = lineSink('stderr');
  let config: BrokerConfig;
  let warnings: readonly string[];
  let secured: SecuredStart | null;
  try {
    const settings = readNodeSettings(flags.config, flags);
    secured = await secureIfAsked(flags, settings, '');
    config = await startupConfigOf(secured?.settings ?? settings);
    secured?.check(config);
    warnings = await checkMembership(config, { isFormatted, hasSoleVoter, isOwnHost });
  } catch (error) {
    for (const line of failureLines(error)) err(line);
    exit(EXIT_USAGE);
  }
  if (flags.check === true)
    await (await import('./check.ts')).check(config, { warnings, createsCertificates: secured !== null });
  const ports = createPorts({
    prefer: config.get('odradek.io') === 'portable' ? 'portable' : 'addon',
  });
  const output = processLogger(config, ports.clock);
  const member = flags.member === true ? GroupMember.connect(config.nodeId) : null;
  const logger = member === null ? output.logger : output.logger.child({ nodeId: config.nodeId });
  for (const warning of warnings) logger.warn(warning, { event: 'config.warning' });
  // This may require DNS lookups, so do not block startup on it.
  void openListenerWarnings(config).then((lines) =>
    lines.forEach((line) => logger.warn(line, { event: 'config.open_listener' })),
  );
  const startBroker = async (signal: AbortSignal) => {
    if (secured !== null) {
      refuseLocalCluster(ports.disk, config);
      secured.provide([config], ports.clock.wallMs());
    }
    return await startOn(ports, { config, logger, signal });
  };
  const system = { out, err, onEndSignal, onUncaught, exit, uptimeMs, tellReady };
  const { human } = output;
  if (member === null) await serve({ config, logger, human, startBroker, secured }, system);
  else await member.serve({ config, logger, startBroker }, system);
}

/** Starts a broker that owns `ports` and closes them when it shuts down. */
async function startOn(
  ports: Ports,
  { config, logger, signal }: Pick<BrokerOptions, 'config' | 'logger' | 'signal'>,
): Promise<RunningBroker> {
  if (ports.reason !== null)
    logger.warn('Native addon is not in use; falling back to slower Node.js I/O', {
      event: 'node.native_addon_unavailable',
      reason: ports.reason,
    });
  lowerEngineThreads();
  const random = new Random(...entropy(3));
  const lost = Promise.withResolvers<Error>();
  const onStorageLost = lost.resolve;
  const broker = await Broker.start({ config, ports: { ...ports, random }, logger, onStorageLost, signal });
  returnIdleMemory();
  keepCompiledCode();
  return {
    addresses: broker.addresses,
    controllerAddresses: broker.controllerAddresses,
    adminAddress: broker.adminAddress,
    storageLost: lost.promise,
    leave: () => broker.leave(),
    async close() {
      await broker.close();
      await new Promise<void>((done) => ports.network.shutdown(done));
      await new Promise<void>((done) => ports.disk.close(done));
    },
  };
}
