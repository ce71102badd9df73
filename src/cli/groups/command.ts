/** Defines `odradek groups` and its subcommands. */
import { Command } from 'commander';
import { collected, joined, withConfirmation, withConnection } from '../command-options.ts';
import { deleteGroups } from './delete.ts';
import { deleteOffsets } from './delete-offsets.ts';
import { describeGroups } from './describe.ts';
import { listGroups } from './list.ts';
import { resetOffsets } from './reset-offsets.ts';

const TOPIC_OPTION = '-t, --topic <topic[:partition,...]>';

export function groupsCommand(): Command {
  const groups = new Command('groups')
    .helpCommand(false)
    .description('List and describe groups of consumers, move their offsets, delete them.');
  withConnection(groups.command('list'))
    .description('Groups with their types and states.')
    .option('--state <state,...>', 'only those in these states, such as Stable or Empty', joined)
    .option('--type <type,...>', 'only those of these types: classic, consumer', joined)
    .action(listGroups);
  withConnection(groups.command('describe [group...]'))
    .description('Members, what each reads, committed offsets and lag; of all groups if none is named.')
    .option('--members', 'only the members')
    .option('--offsets', 'only the offsets')
    .action(describeGroups);
  resetCommand(groups);
  withConfirmation(withConnection(groups.command('delete <group...>')))
    .description('Delete groups that have no members, with their offsets.')
    .action(deleteGroups);
  withConfirmation(withConnection(groups.command('delete-offsets <group>')))
    .description('Forget what a group has committed of topics that its members do not read.')
    .requiredOption(TOPIC_OPTION, 'a topic or partitions of it; may be repeated', collected)
    .action(deleteOffsets);
  return groups;
}

function resetCommand(groups: Command): void {
  withConnection(groups.command('reset-offsets <group>'))
    .description('Move the offsets of a group without members. Shows what it would do; --execute does it.')
    .option(TOPIC_OPTION, 'a topic or partitions of it; may be repeated', collected)
    .option('--all-topics', 'every topic of which the group has committed offsets')
    .option('--to-earliest', 'to the first record')
    .option('--to-latest', 'behind the last record')
    .option('--to-current', 'to where it is; behind the last record where it has not been')
    .option('--to-offset <offset>', 'to an offset, or the nearest that there is')
    .option('--shift-by <count>', 'forward by so many records, backward if negative (--shift-by=-10)')
    .option(
      '--to-datetime <time>',
      'to the first record from a time on, such as 2026-01-31T12:00:00 (UTC unless it says otherwise)',
    )
    .option('--by-duration <duration>', 'to the first record from so long ago on, such as 90m, 7d or PT1H30M')
    .option('--from-file <file>', 'to the offsets of a file with lines topic,partition,offset')
    .option('--export', 'print the lines of such a file instead of a table')
    .option('--execute', 'do it')
    .action(resetOffsets);
}
