/** Defines `odradek topics` and its subcommands. */
import { Command } from 'commander';
import { collected, joined, withConfirmation, withConnection } from '../command-options.ts';
import { withChanges } from '../configs/changes.ts';
import { alterTopics } from './alter.ts';
import { createTopics } from './create.ts';
import { deleteTopics } from './delete.ts';
import { describeTopics } from './describe.ts';
import { electTopicLeaders } from './elect-leaders.ts';
import { listTopics } from './list.ts';
import { REGEX_HELP } from './matching.ts';
import { topicOffsets } from './offsets.ts';
import { reassignTopics } from './reassign.ts';
import { trimTopics } from './trim.ts';

export function topicsCommand(): Command {
  const topics = new Command('topics')
    .helpCommand(false)
    .description('List, create, describe, alter, trim and delete topics.');
  withConnection(topics.command('list [regex...]'))
    .description(
      'Topics with their partitions and replicas; only those whose names match, if something is given.',
    )
    .option('--internal', 'also those that brokers keep for themselves')
    .action(listTopics);
  withConnection(topics.command('create <name...>'))
    .description('Make topics.')
    .option('-p, --partitions <count>', "partitions of each (default: the broker's num.partitions)")
    .option('-r, --replication-factor <count>', "replicas of each (default: the broker's)")
    .option(
      '-c, --config <name=value>',
      'a setting, such as retention.ms=3600000; may be repeated',
      collected,
    )
    .option('--if-not-exists', 'a topic that is there already is no failure')
    .option('--dry-run', 'only ask the broker whether it would be possible')
    .action(createTopics);
  withConnection(topics.command('describe [name...]'))
    .description(
      'Partitions with leaders, replicas and offsets, and settings; of all topics if none is named.',
    )
    .option('--internal', 'also those that brokers keep for themselves')
    .option('--regex', REGEX_HELP)
    .option('--all-configs', 'every setting in force, not only those that were set for the topic')
    .option('--under-replicated', 'only partitions with replicas that are not in sync')
    .option('--under-min-isr', 'only partitions with fewer in-sync replicas than min.insync.replicas')
    .option('--at-min-isr', 'only partitions with as many in-sync replicas as min.insync.replicas')
    .option('--unavailable', 'only partitions without a leader that runs')
    .action(describeTopics);
  addElectLeaders(topics);
  addReassign(topics);
  withConnection(topics.command('offsets <topic...>'))
    .description('Where the records of topics, or of partitions named as topic:0,1, begin and end.')
    .option(
      '--at <time>',
      'also the first offset from a time on: 2026-01-31T12:00:00 (UTC), or so long ago: 90m, 7d',
    )
    .action(topicOffsets);
  withChanges(withConnection(topics.command('alter <name...>')))
    .description('Change settings of topics, or give them more partitions.')
    .option('-p, --partitions <count>', 'how many each shall have; keys may go to other partitions then')
    .option('--regex', REGEX_HELP)
    .option('--if-exists', 'a topic that is not there is no failure')
    .action(alterTopics);
  withConfirmation(withConnection(topics.command('trim [topic...]')))
    .description('Delete the oldest records of topics, or of partitions named as topic:0,1.')
    .option('-o, --offset <offset>', 'those before an offset')
    .option(
      '--before <time>',
      'those before the first one from a time on: 2026-01-31T12:00:00 (UTC), or so long ago: 90m, 7d',
    )
    .option('--all', 'all that there are')
    .option('--from-file <file>', "lines topic,partition,offset, or the JSON of Kafka's kafka-delete-records")
    .option('--dry-run', 'only show what would go')
    .action(trimTopics);
  withConfirmation(withConnection(topics.command('delete <name...>')))
    .description('Delete topics with all their records.')
    .option('--regex', REGEX_HELP)
    .option('--if-exists', 'a topic that is not there is no failure')
    .action(deleteTopics);
  return topics;
}

function addReassign(topics: Command): void {
  withConnection(topics.command('reassign [topic...]'))
    .description(
      'Spread topics, or partitions named as topic:0,1, over brokers, with as few copies as possible, and wait until all is copied.',
    )
    .option('--all', 'all topics, also those that brokers keep for themselves')
    .option(
      '--internal',
      'topics that brokers keep for themselves and that have fewer replicas than configured',
    )
    .option('--brokers <ids>', 'the brokers they may be on, such as 1,2,3 (default: all that run)', joined)
    .option('--away-from <ids>', 'brokers that are to have none of them any more', joined)
    .option('-r, --replication-factor <count>', 'replicas of each partition (default: as many as it has)')
    .option('--throttle <bytes>', 'copy at most so many bytes a second to and from each broker')
    .option('--dry-run', 'only show what would move')
    .option('--no-wait', 'do not wait until all is copied')
    .option('--status', 'show what is on its way')
    .option('--cancel', 'leave what is on its way where it was')
    .option('--remove-throttle', 'delete the replication throttle configs of all topics and brokers')
    .action(reassignTopics);
}

function addElectLeaders(topics: Command): void {
  withConfirmation(withConnection(topics.command('elect-leaders [topic...]')))
    .description(
      'Make the preferred replicas of topics, or of partitions named as topic:0,1, their leaders where they are in sync.',
    )
    .option('--all', 'of all topics')
    .option('--unclean', 'where there is no leader, take any replica that runs; records may be lost')
    .action(electTopicLeaders);
}
