/** Defines `odradek cluster` and its subcommands. */
import { Command, Option } from 'commander';
import { nearestName } from '../../base/nearest-name.ts';
import {
  collectValues,
  type ConnectionFlags,
  UsageError,
  withConfirmationOption,
  withConnectionOptions,
  withControllerOptions,
} from '../command-options.ts';
import { THROTTLE_HELP } from '../reassignment/throttle.ts';
import { BALANCER_MODES } from '../../placement/balancer-status.ts';
import { showBalancer } from './balancer.ts';
import { decommission, rebalance } from './balancing.ts';
import { checkHealth } from './health.ts';
import { describeCluster } from './describe.ts';
import { addMaintenanceCommand } from './maintenance.ts';
import { unregisterBrokers, unregisterControllers } from './unregister.ts';
import { upgradeFeatures } from './upgrade.ts';
import { addControllers, removeControllers } from './voters.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['Describe the cluster', 'odradek cluster'],
  [
    'Query the controllers directly when no broker is available',
    'odradek cluster --bootstrap-controller localhost:9093',
  ],
  ['List what is wrong with the cluster', 'odradek cluster health'],
  ['Let the controller heal and balance the cluster', 'odradek cluster balancer --mode auto'],
  ['Spread the partitions over new brokers at up to 50 MB/s', 'odradek cluster rebalance --throttle 50MB'],
  ['Move all replicas off broker 4', 'odradek cluster decommission 4'],
  ['Promote controller 4 from observer to voter', 'odradek cluster add-controller 4'],
  ['Remove controller 1 from the quorum', 'odradek cluster remove-controller 1'],
  ['Unregister a decommissioned broker', 'odradek cluster unregister 5'],
  [
    'Check whether the metadata version can be upgraded',
    'odradek cluster upgrade metadata.version=4.4 --dry-run',
  ],
];

export function clusterCommand(): Command {
  const cluster = withControllerOptions(new Command('cluster'))
    .helpCommand(false)
    .enablePositionalOptions()
    .allowExcessArguments(true)
    .description(
      'Describe the cluster and manage its nodes, features and controller quorum. Without a subcommand, ' +
        'the cluster is described.',
    )
    .action(async (flags: ConnectionFlags, command: Command) => {
      const [subcommand] = command.args;
      if (subcommand !== undefined) throw unknownSubcommandError(command, subcommand);
      await describeCluster(flags);
    })
    .hook('preSubcommand', inheritOptions);
  withConnectionOptions(cluster.command('health'))
    .description(
      'Check the quorum, brokers, disks and partitions. Exits with status 1 if there is a problem.',
    )
    .action(checkHealth);
  withControllerOptions(cluster.command('add-controller <node-id...>'))
    .description('Add running controllers to the quorum as voters.')
    .option(
      '--directory-id <id>',
      "the controller's metadata directory ID (default: discovered from the quorum)",
    )
    .option(
      '--endpoint <name://host:port>',
      "the controller's listener (repeatable; default: its registered listeners)",
      collectValues,
    )
    .option('--dry-run', 'show the change without applying it')
    .action(addControllers);
  withControllerOptions(cluster.command('remove-controller <node-id...>'))
    .description('Remove voters from the quorum. They keep running as observers until you stop them.')
    .option(
      '--force',
      'remove the voter even if the quorum would lose its majority, or if ' +
        'controller.quorum.auto.join.enable would add it back',
    )
    .option('--dry-run', 'show the change without applying it')
    .action(removeControllers);
  withControllerOptions(cluster.command('unregister <broker-id...>'))
    .description('Unregister brokers that have been permanently shut down.')
    .option('--force', 'unregister even if the broker is running or has the only replica of a partition')
    .action(unregisterBrokers);
  withControllerOptions(cluster.command('unregister-controller <node-id...>'))
    .description('Unregister controllers that have been removed from the quorum and shut down.')
    .action(unregisterControllers);
  withControllerOptions(cluster.command('upgrade <feature=level...>'))
    .description('Set feature levels, e.g. kraft.version=1 or metadata.version=4.4.')
    .option('--downgrade', 'allow downgrades that do not lose metadata')
    .option('--dry-run', 'validate the change without applying it')
    .action(upgradeFeatures);
  addBalancingCommands(cluster);
  addMaintenanceCommand(cluster, inheritOptions);
  return withExamples(cluster, EXAMPLES);
}

function addBalancingCommands(cluster: Command): void {
  withConnectionOptions(cluster.command('balancer'))
    .description("Check the placement of replicas, and show the balancer's moves, drains and unmet goals.")
    .addOption(
      new Option('--mode <mode>', 'set whether the balancer proposes or performs moves').choices(
        BALANCER_MODES,
      ),
    )
    .option('--end-drain <broker-ids>', 'let these comma-separated brokers keep and receive replicas again')
    .action(showBalancer);
  const withBalancingOptions = (command: Command): Command =>
    withConfirmationOption(
      withConnectionOptions(command, "print the plan in Kafka's reassignment JSON format"),
    )
      .option('--throttle <bytes-per-second>', THROTTLE_HELP)
      .option('--dry-run', 'show the plan, with every partition, without executing it')
      .option('--no-wait', 'start the reassignment and exit without waiting');
  withBalancingOptions(cluster.command('rebalance'))
    .description(
      'Balance bytes, replicas and leaders across all brokers. Run it again to resume after an ' +
        'interruption.',
    )
    .action(rebalance);
  withBalancingOptions(cluster.command('decommission <broker-id...>'))
    .description(
      'Move all replicas off brokers, and unregister those that are stopped. Run it again to resume after an ' +
        'interruption.',
    )
    .action(decommission);
}

function unknownSubcommandError(cluster: Command, subcommand: string): UsageError {
  const nearest = nearestName(
    subcommand.slice(0, 100),
    cluster.commands.map((command) => command.name()),
  );
  const suggestion = nearest === null ? '' : ` (did you mean ${nearest}?)`;
  return new UsageError(
    `unknown command "${subcommand}" for "odradek cluster"${suggestion}; run "odradek cluster --help" for usage`,
  );
}

/** Passes options that precede the subcommand on to the subcommand. */
function inheritOptions(cluster: Command, subcommand: Command): void {
  for (const option of cluster.options) {
    const name = option.attributeName();
    if (cluster.getOptionValueSource(name) !== 'cli') continue;
    if (!subcommand.options.some(({ long }) => long === option.long))
      throw new UsageError(`"odradek cluster ${subcommand.name()}" does not support ${option.long}`);
    subcommand.setOptionValueWithSource(name, cluster.getOptionValue(name), 'cli');
  }
}
