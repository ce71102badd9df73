/** Defines `odradek topics` and its subcommands. */
import { Command } from 'commander';
import {
  collectValues,
  joinValues,
  withConfirmationOption,
  withConnectionOptions,
  withForceOption,
} from '../command-options.ts';
import { withConfigChangeOptions } from '../configs/changes.ts';
import { THROTTLE_HELP } from '../reassignment/throttle.ts';
import { alterTopics } from './alter.ts';
import { createTopics } from './create.ts';
import { deleteTopics } from './delete.ts';
import { describeTopics } from './describe.ts';
import { electTopicLeaders } from './elect-leaders.ts';
import { listTopics } from './list.ts';
import { REGEX_HELP } from './matching.ts';
import { printTopicOffsets } from './offsets.ts';
import { reassignTopics } from './reassign.ts';
import { trimTopics } from './trim.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['List topics whose name starts with "orders"', "odradek topics list 'orders.*'"],
  [
    'Create a topic with six partitions and one day of retention',
    'odradek topics create orders -p 6 -c retention.ms=86400000',
  ],
  ['Show all under-replicated partitions', 'odradek topics describe --under-replicated'],
  ['Restore the preferred leaders after a broker restart', 'odradek topics elect-leaders --all'],
  [
    'Move all replicas off broker 3 at up to 10 MB/s',
    'odradek topics reassign --all --away-from 3 --throttle 10MB',
  ],
  ['Find the offsets as of one hour ago', 'odradek topics offsets orders --at 1h'],
  ['Add partitions and keep records for a week', 'odradek topics alter orders -p 12 -c retention.ms=7d'],
  [
    'Delete records older than seven days from partitions 0 and 1',
    'odradek topics trim orders:0,1 --before 7d',
  ],
  ['Delete all topics whose name starts with "test-"', "odradek topics delete --regex 'test-.*'"],
];

const PARTITIONS_HELP = 'To select partitions, append them to the topic name, e.g. orders:0,1.';

export function topicsCommand(): Command {
  const topics = new Command('topics')
    .helpCommand(false)
    .description('Create, list, describe, alter, trim and delete topics.');
  withConnectionOptions(topics.command('list [regex...]'))
    .description(
      'List topics with their partition count and replication factor, optionally filtered by regular ' +
        'expressions that must match the entire name.',
    )
    .option('--internal', 'include internal topics')
    .action(listTopics);
  withForceOption(withConnectionOptions(topics.command('create <name...>')))
    .description('Create topics.')
    .option('-p, --partitions <count>', "number of partitions (default: the broker's num.partitions)")
    .option(
      '-r, --replication-factor <count>',
      "replication factor (default: the broker's default.replication.factor)",
    )
    .option(
      '-c, --config <name=value>',
      'set a topic config, e.g. retention.ms=3600000 (repeatable)',
      collectValues,
    )
    .option('--if-not-exists', 'do not fail if a topic already exists')
    .option('--dry-run', 'validate the request on the broker without creating the topics')
    .action(createTopics);
  withConnectionOptions(topics.command('describe [name...]'))
    .description(
      "Show each topic's configs and its partitions' leaders, replicas and offsets. By default, all " +
        'non-internal topics are described.',
    )
    .option('--internal', 'include internal topics')
    .option('--regex', REGEX_HELP)
    .option('--all-configs', 'include configs that have their default value')
    .option('--under-replicated', 'show only partitions with out-of-sync replicas')
    .option('--under-min-isr', 'show only partitions whose ISR is smaller than min.insync.replicas')
    .option('--at-min-isr', 'show only partitions whose ISR size equals min.insync.replicas')
    .option('--unavailable', 'show only partitions without an available leader')
    .action(describeTopics);
  addElectLeadersCommand(topics);
  addReassignCommand(topics);
  withConnectionOptions(topics.command('offsets <topic...>'))
    .description(`Show the earliest and latest offsets of topics. ${PARTITIONS_HELP}`)
    .option(
      '--at <time>',
      'also show the first offset at or after this time: a timestamp (e.g. 2026-01-31T12:00:00, UTC by ' +
        'default) or an age (e.g. 90m, 7d)',
    )
    .action(printTopicOffsets);
  withConfigChangeOptions(withConnectionOptions(topics.command('alter <name...>')))
    .description('Change topic configs or increase the number of partitions.')
    .option(
      '-p, --partitions <count>',
      'new total number of partitions; this changes which partition a key maps to',
    )
    .option('--regex', REGEX_HELP)
    .option('--if-exists', 'do not fail if a topic does not exist')
    .action(alterTopics);
  addTrimCommand(topics);
  withConfirmationOption(withForceOption(withConnectionOptions(topics.command('delete <name...>'))))
    .description('Delete topics and all their records.')
    .option('--regex', REGEX_HELP)
    .option('--if-exists', 'do not fail if a topic does not exist')
    .action(deleteTopics);
  return withExamples(topics, EXAMPLES);
}

function addTrimCommand(topics: Command): void {
  withConfirmationOption(withForceOption(withConnectionOptions(topics.command('trim [topic...]'))))
    .description(
      'Delete records from the beginning of topics. Specify one of --offset, --before, --all or ' +
        `--from-file. ${PARTITIONS_HELP}`,
    )
    .option('-o, --offset <offset>', 'delete records before this offset, or all records for -1')
    .option(
      '--before <time>',
      'delete records before a timestamp (e.g. 2026-01-31T12:00:00, UTC by default) or older than a ' +
        'duration (e.g. 90m, 7d)',
    )
    .option('--all', 'delete all records of the specified topics')
    .option(
      '--from-file <file>',
      'read offsets from a CSV file (topic,partition,offset) or a kafka-delete-records.sh JSON file',
    )
    .option('--dry-run', 'show what would be deleted without deleting it')
    .action(trimTopics);
}

function addReassignCommand(topics: Command): void {
  withForceOption(withConnectionOptions(topics.command('reassign [topic...]')))
    .description(
      'Balance replicas across brokers with minimal data movement, and wait for the reassignment to ' +
        `complete. Specify topics, --all, --internal or --from-file. ${PARTITIONS_HELP}`,
    )
    .option('--all', 'reassign all topics, including internal topics')
    .option(
      '--internal',
      'increase the replication factor of internal topics to the value in the broker config, e.g. ' +
        'offsets.topic.replication.factor, or from 1 to default.replication.factor (at most 3)',
    )
    .option(
      '--from-file <file>',
      'read the replicas, or the topics to move, from a kafka-reassign-partitions.sh JSON file',
    )
    .option('--brokers <ids>', 'target brokers, e.g. 1,2,3 (default: all live brokers)', joinValues)
    .option('--away-from <ids>', 'move all replicas off these brokers', joinValues)
    .option('-r, --replication-factor <count>', 'new replication factor (default: unchanged)')
    .option('--throttle <bytes-per-second>', THROTTLE_HELP)
    .option('--dry-run', 'show the plan without executing it')
    .option('--no-wait', 'start the reassignment and exit without waiting')
    .option('--status', 'show reassignments in progress')
    .option('--cancel', 'cancel reassignments in progress')
    .option('--remove-throttle', 'remove the replication throttle from all topics and brokers')
    .action(reassignTopics);
}

function addElectLeadersCommand(topics: Command): void {
  withConfirmationOption(withConnectionOptions(topics.command('elect-leaders [topic...]')))
    .description(
      "Move leadership to each partition's preferred replica if it is in sync. Specify topics or --all. " +
        PARTITIONS_HELP,
    )
    .option('--all', 'run the election for all topics')
    .option('--unclean', 'elect the most complete live replica of a leaderless partition; may lose data')
    .action(electTopicLeaders);
}
