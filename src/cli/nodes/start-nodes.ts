/** Implements `odradek start --nodes N`, which runs a development cluster with one process per node. */
import { printable } from '../../base/printable.ts';
import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { formatAddress } from '../../config/listeners.ts';
import {
  developmentClusterSettings,
  freePortCount,
  localNodeSettings,
  MAX_LOCAL_NODES,
  nodeDirectoryName,
  nodeEnvironment,
} from '../../config/local-cluster.ts';
import { formatProperties } from '../../config/properties.ts';
import { configError, type Settings } from '../../config/settings.ts';
import type { Disk } from '../../io/disk.ts';
import { ChildProgram } from '../../io/node/child-program.ts';
import { freePorts } from '../../io/node/free-ports.ts';
import { createPorts, type Ports } from '../../io/node/ports.ts';
import { environment, exit, lineSink, nameProcess, onEndSignal, uptimeMs } from '../../io/node/process.ts';
import { tellReady } from '../../io/node/service-manager.ts';
import { writeUserFile } from '../../io/node/user-files.ts';
import { prepareLocalCluster } from '../../node/local-cluster.ts';
import { UsageError, wholeNumber } from '../command-options.ts';
import { EXIT_FAILURE, EXIT_USAGE } from '../exit-codes.ts';
import { failureLines } from '../failure.ts';
import { configOf, readNodeSettings } from '../node-config.ts';
import { openListenerWarnings } from '../open-listeners.ts';
import { processLogger } from '../process-logger.ts';
import { secureIfAsked } from '../secure/secure.ts';
import type { SecuredStart } from '../secure/secured-start.ts';
import type { StartFlags } from '../start-flags.ts';
import { type NodeEvents, NodeGroup } from './node-group.ts';

interface Plan {
  /** Config shared by all nodes. */
  readonly shared: BrokerConfig;
  readonly nodes: readonly { readonly settings: Settings; readonly config: BrokerConfig }[];
  /** Parent of the nodes' data directories. */
  readonly directory: string;
  /** Null without `--secure`. */
  readonly secured: SecuredStart | null;
}

/** Starts the nodes. The process then runs until it is signaled or the last node exits. */
export async function startNodes(flags: StartFlags, count: string): Promise<void> {
  nameProcess('odradek');
  const err = lineSink('stderr');
  const plan = await orExit(planNodes(flags, count), EXIT_USAGE);
  if (flags.check === true) {
    await tellSettings(plan);
    exit(0);
  }
  const { shared, directory, nodes, secured } = plan;
  const ports = createPorts({
    prefer: shared.get('odradek.io') === 'portable' ? 'portable' : 'addon',
    background: true,
  });
  const { logger, human } = processLogger(shared, ports.clock);
  const configs = nodes.map(({ config }) => config);
  const place = { ports, directory, nodes: configs, clusterId: shared.clusterId };
  // The directory lock is held until the process exits.
  await orExit(prepareLocalCluster(place), EXIT_FAILURE);
  await orExit(writeFiles(ports, plan), EXIT_FAILURE);

  const listeners = configs.flatMap((config) => config.listeners.advertised);
  const addresses = listeners.map(formatAddress);
  const group = new NodeGroup(logger, {
    startNode: ({ nodeId }, events) => startNode({ disk: ports.disk, directory, nodeId, logger }, events),
    onEndSignal,
    exit,
    uptimeMs,
    onReady() {
      const introduction = secured?.introduce(listeners, logger);
      logger.info('The cluster is ready', {
        event: 'cluster.ready',
        connectTo: addresses.join(),
        data: directory,
        commandConfig: introduction?.commandConfig,
        startMs: Math.round(uptimeMs()),
      });
      tellReady((error) =>
        logger.warn('Failed to notify the service manager of readiness', {
          event: 'node.notify_failed',
          error,
        }),
      );
      if (!human) return;
      const out = lineSink('stdout');
      const lines = introduction?.lines ?? [`  Connect Kafka clients to ${addresses.join()}`];
      lines.forEach(out);
      out(`  Data directory: ${directory}. Press Ctrl-C to stop all nodes.`);
      out(`  To simulate a node crash: kill -9 $(cat ${directory}/${nodeDirectoryName(1)}.pid)`);
    },
  });
  group.start(
    configs.map(({ nodeId }) => ({
      nodeId,
      command: `odradek start --config ${settingsFile(directory, nodeId)}`,
    })),
  );

  /** Awaits `promise`. If it rejects, prints the error and exits with `code`. */
  async function orExit<T>(work: Promise<T>, code: number): Promise<T> {
    try {
      return await work;
    } catch (error) {
      for (const line of failureLines(error)) err(line);
      return exit(code);
    }
  }
}

/** Spawns a node's process and maintains a PID file while it runs. */
function startNode(
  of: { readonly disk: Disk; readonly directory: string; readonly nodeId: number; readonly logger: Logger },
  { onWord, onEnd }: NodeEvents,
): ChildProgram {
  const { disk, directory, nodeId, logger } = of;
  const file = `${directory}/${nodeDirectoryName(nodeId)}.pid`;
  const program = new ChildProgram({
    args: ['start', '--member', '--config', settingsFile(directory, nodeId)],
    environment: nodeEnvironment(environment()),
    onWord,
    onEnd(end) {
      if (disk.exists(file)) disk.remove(file);
      onEnd(end);
    },
  });
  disk.replaceFile(file, Buffer.from(`${program.pid}\n`), (error) => {
    if (error !== null)
      logger.warn('Failed to write PID file', { event: 'cluster.pid_file_write_failed', file, error });
  });
  return program;
}

/** @throws BrokerError if the options or settings are invalid */
async function planNodes(flags: StartFlags, count: string): Promise<Plan> {
  const nodeCount = wholeNumber('--nodes', count, 1, MAX_LOCAL_NODES);
  if (flags.config !== undefined)
    throw new UsageError(
      '--nodes cannot be combined with --config because a config file describes a single node; use ' +
        '--set name=value to configure all nodes',
    );
  const given = developmentClusterSettings(readNodeSettings(undefined, flags), nodeCount);
  const secured = await secureIfAsked(flags, given, 'certificates');
  const settings = secured?.settings ?? given;
  const shared = await configOf(settings);
  if (flags.check === true && shared.pluginProblems.length > 0) throw configError(shared.pluginProblems);
  const ports = await freePorts(freePortCount(shared, nodeCount));
  const own = localNodeSettings({
    settings,
    config: shared,
    nodeCount,
    freePorts: ports,
    racks: flags.racks?.split(',') ?? [],
    origin: `--nodes ${nodeCount}`,
  });
  const nodes = [];
  for (const each of own) {
    const config = await configOf(each);
    secured?.check(config);
    nodes.push({ settings: each, config });
  }
  return { shared, nodes, directory: shared.logDirs[0] ?? '', secured };
}

async function tellSettings({ nodes }: Plan): Promise<void> {
  const out = lineSink('stdout');
  const err = lineSink('stderr');
  const open = await Promise.all(nodes.map(({ config }) => openListenerWarnings(config)));
  for (const warning of [...(nodes[0]?.config.warnings ?? []), ...open.flat()]) err(`odradek: ${warning}`);
  for (const { config } of nodes)
    for (const { name, text, origin } of config.given)
      out(`node ${config.nodeId}: ${name} = ${printable(text, 1000)} (${origin})`);
}

function settingsFile(directory: string, nodeId: number): string {
  return `${directory}/${nodeDirectoryName(nodeId)}.properties`;
}

/**
 * Writes each node's properties file, which also allows starting the node separately, and the certificates
 * for `--secure`. The files may contain passwords, so only the owner can read them.
 */
async function writeFiles({ clock }: Ports, { directory, nodes, secured }: Plan): Promise<void> {
  secured?.provide(
    nodes.map(({ config }) => config),
    clock.wallMs(),
  );
  for (const { settings, config } of nodes) {
    const entries = [...settings].map(([name, { text, written }]) => [name, written ?? text] as const);
    writeUserFile(settingsFile(directory, config.nodeId), formatProperties(entries));
  }
}
