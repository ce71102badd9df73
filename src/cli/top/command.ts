/** Defines `odradek top`. */
import { Command } from 'commander';
import { DEFAULT_TRAFFIC_WINDOW_MS } from '../../client/traffic/traffic-sample.ts';
import { joinValues, withConnectionOptions } from '../command-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { top } from './top.ts';

const EXAMPLES: readonly Example[] = [
  ['Watch the busiest clients', 'odradek top'],
  ['Show who reads a topic', 'odradek top --topic orders --sort out --once'],
  ['Print the errors of the last minute', 'odradek top --by client,topic --sort errors --window 1m --json'],
];

const DETAILS_HELP = `
Rates are per second. With --topic or --by topic, they cover record batches;
otherwise they cover all requests and responses. A single sample exits with
code 1 if a broker's traffic is missing from it.

Requires Describe on the cluster. Apache Kafka does not report client traffic.`;

export function topCommand(): Command {
  const command = withConnectionOptions(new Command('top'), 'print one sample as JSON')
    .description(
      'Show bytes, requests, errors and throttling by principal, client ID and topic. The view is live on a ' +
        'terminal; otherwise one sample is printed.',
    )
    .option(
      '--by <dimension,...>',
      'group by principal, client or topic (default: principal,client)',
      joinValues,
    )
    .option('--sort <column>', 'sort by bytes, in, out, requests, errors or throttle', 'bytes')
    .option('--principal <principal>', 'show only this principal, e.g. User:anna')
    .option('--client <id>', 'show only this client ID')
    .option('--topic <topic>', 'show only this topic')
    .option('--replication', 'include the traffic between brokers')
    .option('-n, --limit <count>', 'show at most this many rows')
    .option(
      '--window <duration>',
      'average over this period, from 1s to 1m',
      `${DEFAULT_TRAFFIC_WINDOW_MS / 1000}s`,
    )
    .option('--interval <duration>', 'time between updates of the live view, from 1s to 1m', '2s')
    .option('--once', 'print one sample, even on a terminal')
    .addHelpText('after', DETAILS_HELP)
    .action(top);
  return withExamples(command, EXAMPLES);
}
