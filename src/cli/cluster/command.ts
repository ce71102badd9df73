/** Defines `odradek cluster` and its subcommands. */
import { Command } from 'commander';
import { nearestName } from '../../config/nearest.ts';
import { collected, type ConnectionFlags, UsageError, withControllers } from '../command-options.ts';
import { describeCluster } from './describe.ts';
import { unregisterBrokers } from './unregister.ts';
import { upgradeFeatures } from './upgrade.ts';
import { addControllers, removeControllers } from './voters.ts';

export function clusterCommand(): Command {
  const cluster = withControllers(new Command('cluster'))
    .helpCommand(false)
    .enablePositionalOptions()
    .allowExcessArguments(true)
    .description('Nodes with their roles and addresses, levels of features, and the quorum of controllers.')
    .action(async (flags: ConnectionFlags, command: Command) => {
      const [verb] = command.args;
      if (verb !== undefined) throw unknownVerb(command, verb);
      await describeCluster(flags);
    })
    .hook('preSubcommand', inheritOptions);
  withControllers(cluster.command('add-controller <node...>'))
    .description('Give running controllers a vote in the quorum.')
    .option('--directory-id <id>', 'of its metadata directory (default: what the quorum knows)')
    .option(
      '--endpoint <name://host:port>',
      'its controller listener (default: what the controllers know); may be repeated',
      collected,
    )
    .option('--dry-run', 'only show what would be added')
    .action(addControllers);
  withControllers(cluster.command('remove-controller <node...>'))
    .description('Take their vote from controllers; they go on as observers until they are stopped.')
    .option('--force', 'also if the others are no majority, or if it would join again')
    .option('--dry-run', 'only show what would be removed')
    .action(removeControllers);
  withControllers(cluster.command('unregister <broker...>'))
    .description('Remove the registrations of brokers that are gone for good.')
    .option('--force', 'even if the broker is running or has the only replica of a partition')
    .action(unregisterBrokers);
  withControllers(cluster.command('upgrade <feature=level...>'))
    .description('Set levels of features, such as kraft.version=1 or metadata.version=4.2.')
    .option('--downgrade', 'also to lower levels, where nothing is lost')
    .option('--dry-run', 'only find out whether it could be done')
    .action(upgradeFeatures);
  return cluster;
}

function unknownVerb(cluster: Command, verb: string): UsageError {
  const nearest = nearestName(
    verb.slice(0, 100),
    cluster.commands.map((one) => one.name()),
  );
  const meant = nearest === null ? '' : ` (did you mean ${nearest}?)`;
  return new UsageError(`odradek cluster has no "${verb}"${meant}; odradek cluster --help tells more`);
}

/** Passes options that precede the subcommand on to the subcommand. */
function inheritOptions(cluster: Command, verb: Command): void {
  for (const option of cluster.options) {
    const name = option.attributeName();
    if (cluster.getOptionValueSource(name) === 'cli')
      verb.setOptionValueWithSource(name, cluster.getOptionValue(name), 'cli');
  }
}
