/** Defines `odradek configs` and its subcommands. */
import { Command } from 'commander';
import { collectValues, withConnectionOptions } from '../command-options.ts';
import { runAlterConfigs } from './alter.ts';
import { withConfigChangeOptions } from './changes.ts';
import { runDescribeConfigs } from './describe.ts';
import { type Example, withExamples } from '../help-examples.ts';

const HELP = `
Resource types:
  topic NAME           topic configs
  broker ID            configs of one broker; use "broker default" for
                       cluster-wide defaults
  broker-logger ID     log levels of one broker
  group NAME           group configs
  client-metrics NAME  a client metrics subscription
  client ENTITY        client quotas. ENTITY is user=NAME and/or
                       client-id=ID, or ip=ADDRESS. Omit "=NAME" to select the
                       default entity. See "odradek quotas --help".`;

const EXAMPLES: readonly Example[] = [
  ['Show the non-default configs of a topic', 'odradek configs describe topic orders'],
  [
    'Set the default retention time for all brokers',
    'odradek configs alter broker default -c log.retention.ms=86400000',
  ],
  [
    'Collect all producer metrics from clients every 30 s',
    'odradek configs alter client-metrics producers -c metrics=org.apache.kafka.producer. -c interval.ms=30s',
  ],
  [
    'Limit the produce rate of a user and client ID',
    'odradek configs alter client user=alice client-id=app -c producer_byte_rate=1000000',
  ],
];

export function configsCommand(): Command {
  const configs = new Command('configs')
    .helpCommand(false)
    .description(
      'Describe and alter configs for topics, brokers, groups, client metrics subscriptions and client quotas.',
    )
    .addHelpText('after', HELP);
  withConnectionOptions(configs.command('describe <resource-type> [name...]'))
    .description(
      'Show configs with their values and sources. If no name is given, all resources of that type are ' +
        'described.',
    )
    .option(
      '-c, --config <name>',
      'show only this config, even if it has its default value (repeatable)',
      collectValues,
    )
    .option('-a, --all', 'include configs that have their default value')
    .addHelpText('after', HELP)
    .action(runDescribeConfigs);
  withConfigChangeOptions(withConnectionOptions(configs.command('alter <resource-type> <name...>')))
    .description('Set or delete config overrides.')
    .addHelpText('after', HELP)
    .action(runAlterConfigs);
  return withExamples(configs, EXAMPLES);
}
