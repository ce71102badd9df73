import { Command, Option } from 'commander';
import { UsageError } from '../command-options.ts';
import type { StartFlags } from './flags.ts';
import { collectTopics } from './topics-option.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['Start a development broker on 127.0.0.1:9092', 'odradek start'],
  ['Also serve the web console and a schema registry', 'odradek start --console --schema-registry'],
  ['Use all cores of a server', 'odradek start --config server.properties --workers auto'],
  ['Let topics move their older segments to S3', 'odradek start --remote-storage s3://bucket/prefix'],
  ['Start a three-node cluster with TLS and ACLs', 'odradek start --nodes 3 --secure'],
  [
    'Validate a Kafka properties file without starting the broker',
    'odradek start --config server.properties --check',
  ],
];

/** Defines `odradek start`, the default command. */
export function startCommand(): Command {
  const collect = (value: string, previous: string[] | undefined) => [...(previous ?? []), value];
  const command = new Command('start')
    .description('Start a broker (the default command).')
    .argument('[file]', 'same as --config')
    .helpOption('-h, --help', 'display help for command')
    .option('-c, --config <file>', 'Kafka server properties file to use instead of the development defaults')
    .option(
      '--host <address>',
      'address of the Kafka listeners; 0.0.0.0 listens on all addresses and advertises the host name. HTTP ' +
        'stays on loopback unless a setting such as odradek.console.host moves it (default: 127.0.0.1)',
    )
    .option('-p, --port <port>', 'client listener port, or 0 for any free port (default: 9092)')
    .option('-d, --data-dir <directory>', 'data directory (default: ./odradek-data)')
    .option(
      '-s, --set <name=value>',
      'override a broker config, e.g. log.retention.hours=24 (repeatable)',
      collect,
    )
    .option(
      '--topics <topics>',
      'create these topics if missing, as name[:partitions[:replication-factor]], e.g. orders:3,payments',
      collectTopics,
    )
    .option('--remote-storage <location>', 'enable tiered storage in s3://bucket/prefix or a directory')
    .option('--admin-port <port>', 'serve /metrics and the health probes over HTTP on this port')
    .option('--console', 'serve the web console and the HTTP API')
    .option('--console-port <port>', 'port of the console, or 0 for any free port (default: 8080)')
    .option('--schema-registry', 'serve a Confluent-compatible schema registry')
    .option('--schema-registry-port <port>', 'port of the registry, or 0 for any free port (default: 8081)')
    .option(
      '--workers <count>',
      'run this many broker processes as one node, or auto for one per core; each uses ports 100 above the ' +
        "previous one's (default: 1)",
    )
    .option(
      '--nodes <count>',
      'start a development cluster of this many nodes on consecutive ports starting at --port (default ' +
        'data directory: ./odradek-cluster)',
    )
    .option(
      '--racks <names>',
      'with --nodes, racks to assign to the nodes, e.g. a,b,c; enables fetching from followers',
    )
    .option(
      '--secure',
      'enable TLS, HTTPS, authentication and ACLs, with certificates generated in the data directory',
    )
    .option('--cluster-id <id>', 'cluster ID for a new data directory (default: random)')
    .option('--format', 'with --config, format the data directories if they are empty')
    .option('--check', 'validate the config, keystores and storage, print the config and exit')
    .option(
      '--log-format <format>',
      'log format: human, json or auto; auto is human on a terminal, otherwise json (default: auto)',
    )
    .option('--log-level <level>', 'log level: debug, info, warn or error (default: info)')
    // Internal: marks a child process of `--nodes`.
    .addOption(new Option('--member').hideHelp())
    // Internal: marks a child process of `--workers`.
    .addOption(new Option('--supervised').hideHelp())
    .allowExcessArguments(false)
    .action(runStart);
  return withExamples(command, EXAMPLES);
}

async function runStart(file: string | undefined, options: StartFlags): Promise<void> {
  if (options.supervised === true) return await (await import('../workers/run-worker.ts')).runWorker();
  if (file !== undefined && options.config !== undefined)
    throw new UsageError(`unexpected argument "${file}"; --config already names a properties file`);
  const flags = file === undefined ? options : { ...options, config: file };
  if (flags.racks !== undefined && flags.nodes === undefined)
    throw new UsageError('--racks requires --nodes; for a single node, use --set broker.rack=NAME');
  if (flags.secure === true && flags.config !== undefined)
    throw new UsageError(
      '--secure cannot be combined with --config; configure TLS in the file instead, and use ' +
        '"odradek certificates" to generate certificates',
    );
  if (flags.nodes === undefined) await (await import('./start.ts')).start(flags);
  else await (await import('../local-cluster/start-nodes.ts')).startNodes(flags, flags.nodes);
}
