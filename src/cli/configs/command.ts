/** Defines `odradek configs` and its subcommands. */
import { Command } from 'commander';
import { collected, withConnection } from '../command-options.ts';
import { alter } from './alter.ts';
import { withChanges } from './changes.ts';
import { describe } from './describe.ts';

const HELP = `
Kinds and their names:
  topic NAME           settings of a topic
  broker ID            settings of one broker; "broker default" are those of all brokers
  broker-logger ID     log levels of one broker, where it has loggers (Apache Kafka)
  group NAME           settings of a consumer group
  client-metrics NAME  a subscription to metrics of clients
  client WHO           quotas: user=NAME, client-id=ID, both, or ip=ADDRESS; "user" alone is every other user

Examples:
  odradek configs describe topic spool
  odradek configs alter broker default -c log.retention.ms=86400000
  odradek configs alter client user=alice client-id=app -c producer_byte_rate=1000000`;

export function configsCommand(): Command {
  const configs = new Command('configs')
    .helpCommand(false)
    .description('Describe and alter settings of topics, brokers, groups, client metrics and clients.')
    .addHelpText('after', HELP);
  withConnection(configs.command('describe <kind> [name...]'))
    .description('What is set, where, and what would count instead; of all of a kind if none is named.')
    .option('-c, --config <name>', 'only this config, also if it has its default; may be repeated', collected)
    .option('-a, --all', 'also configs that have their defaults')
    .addHelpText('after', HELP)
    .action(describe);
  withChanges(withConnection(configs.command('alter <kind> <name...>')))
    .description('Set configs, or remove what was set.')
    .addHelpText('after', HELP)
    .action(alter);
  return configs;
}
