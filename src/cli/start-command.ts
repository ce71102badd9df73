import { Command, Option } from 'commander';
import { printable } from '../base/printable.ts';
import { lineSink } from '../io/node/process.ts';
import { UsageError } from './command-options.ts';
import type { StartFlags } from './start-flags.ts';

/** Defines `odradek start`, the default command. */
export function startCommand(): Command {
  const collect = (value: string, former: string[] | undefined) => [...(former ?? []), value];
  return new Command('start')
    .description('Start a broker; "odradek" alone does the same.')
    .helpOption('-h, --help', 'print this help')
    .option(
      '-c, --config <file>',
      "a properties file with Apache Kafka's names, instead of the development profile",
      lastFile,
    )
    .option('-p, --port <port>', 'port that clients connect to; 0 takes any free one (default: 9092)')
    .option('-d, --data-dir <directory>', 'where data is kept (default: ./odradek-data)')
    .option(
      '-s, --set <name=value>',
      'any setting, such as log.retention.hours=24; may be repeated',
      collect,
      [],
    )
    .option('--admin-port <port>', 'serve /metrics, /healthz and /readyz over HTTP on this port')
    .option(
      '--nodes <number>',
      'a cluster of so many nodes for development, on ports from --port on, with data in ./odradek-cluster',
    )
    .option('--racks <names>', 'with --nodes: racks of the nodes, such as a,b,c; consumers read in theirs')
    .option(
      '--secure',
      'TLS, access rights, and only clients with credentials; makes certificates in the data directory',
    )
    .option('--cluster-id <id>', 'cluster id for a new data directory, instead of a random one')
    .option('--format', 'with --config: format the data directories if they are empty')
    .option('--check', 'verify the settings, keystores and directories, print the settings, and exit')
    .option('--log-format <format>', 'human, json, or auto: human on a terminal (default: auto)')
    .option('--log-level <level>', 'debug, info, warn or error (default: info)')
    .addOption(new Option('--member').hideHelp())
    .allowExcessArguments(false)
    .action(async (flags: StartFlags) => {
      if (flags.racks !== undefined && flags.nodes === undefined)
        throw new UsageError('--racks is for --nodes; one node has --set broker.rack=NAME');
      if (flags.secure === true && flags.config !== undefined)
        throw new UsageError(
          '--secure and --config cannot be combined, since a file has its own settings of TLS: odradek certificates makes what they need',
        );
      if (flags.nodes === undefined) await (await import('./start.ts')).start(flags);
      else await (await import('./nodes/start-nodes.ts')).startNodes(flags, flags.nodes);
    });
}

/** If `--config` is repeated, uses the last file and prints a warning. */
function lastFile(path: string, former: string | undefined): string {
  if (former !== undefined && former !== path)
    lineSink('stderr')(`odradek: only one --config counts, the last; ${printable(former, 500)} is not read`);
  return path;
}
