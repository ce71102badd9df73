/** Defines `odradek groups` and its subcommands. */
import { Command } from 'commander';
import {
  collectValues,
  joinValues,
  withConfirmationOption,
  withConnectionOptions,
} from '../command-options.ts';
import { deleteGroups } from './delete.ts';
import { deleteOffsets } from './delete-offsets.ts';
import { describeGroups } from './describe.ts';
import { listGroups } from './list.ts';
import { resetOffsets } from './reset-offsets.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['List groups that have no members', 'odradek groups list --state Empty'],
  ["Show a group's offsets and lag", 'odradek groups describe billing --offsets'],
  [
    'Preview rewinding a group by one hour',
    'odradek groups reset-offsets billing --all-topics --by-duration 1h',
  ],
  [
    'Reprocess a topic from the beginning',
    'odradek groups reset-offsets billing -t orders --to-earliest --execute',
  ],
  [
    'Make a new share group start at the beginning of a topic',
    'odradek groups reset-offsets workers --type share -t jobs --to-earliest --execute',
  ],
  ['Delete a group without prompting', 'odradek groups delete billing --yes'],
  [
    'Delete the offsets of a topic that the group no longer consumes',
    'odradek groups delete-offsets billing -t orders',
  ],
];

const TOPIC_OPTION = '-t, --topic <topic[:partition,...]>';

export function groupsCommand(): Command {
  const groups = new Command('groups')
    .helpCommand(false)
    .description('List, describe and delete consumer, share and streams groups, and reset their offsets.');
  withConnectionOptions(groups.command('list'))
    .description('List groups with their type and state.')
    .option('--state <state,...>', 'filter by state, e.g. Stable or Empty', joinValues)
    .option('--type <type,...>', 'filter by type: classic, consumer, share or streams', joinValues)
    .action(listGroups);
  withConnectionOptions(groups.command('describe [group...]'))
    .description(
      'Show members, assignments or tasks, committed offsets and lag. By default, all groups are described.',
    )
    .option('--members', 'show only members and their assignments or tasks')
    .option('--offsets', 'show only offsets and lag')
    .option('--time-lag', "also show each partition's next record and its age; needs Read on the topics")
    .action(describeGroups);
  addResetOffsetsCommand(groups);
  withConfirmationOption(withConnectionOptions(groups.command('delete <group...>')))
    .description('Delete groups and their committed offsets. The groups must have no active members.')
    .action(deleteGroups);
  withConfirmationOption(withConnectionOptions(groups.command('delete-offsets <group>')))
    .description(
      "Delete a group's committed offsets for the given topics. The group must not be subscribed to them, " +
        'and a share group must have no active members.',
    )
    .requiredOption(
      TOPIC_OPTION,
      'topic whose offsets to delete, optionally with a list of partitions (required; repeatable)',
      collectValues,
    )
    .action(deleteOffsets);
  return withExamples(groups, EXAMPLES);
}

function addResetOffsetsCommand(groups: Command): void {
  withConnectionOptions(groups.command('reset-offsets <group>'))
    .description(
      "Reset a group's committed offsets, or a share group's start offsets. " +
        'The group must have no active members. This is a dry run ' +
        'unless --execute is given. Specify one reset option. Also specify --topic or --all-topics, ' +
        'unless you use --from-file.',
    )
    .option(TOPIC_OPTION, 'topic to reset, optionally with a list of partitions (repeatable)', collectValues)
    .option('--all-topics', 'reset all topics for which the group has committed offsets')
    .option('--to-earliest', 'reset to the earliest offset')
    .option('--to-latest', 'reset to the latest offset')
    .option('--to-current', 'keep the committed offset')
    .option('--to-offset <offset>', 'reset to this offset')
    .option('--shift-by <count>', 'shift by this many offsets; a negative value rewinds (--shift-by=-10)')
    .option(
      '--to-datetime <time>',
      'reset to the first offset at or after a timestamp, e.g. 2026-01-31T12:00:00 (UTC by default)',
    )
    .option('--by-duration <duration>', 'reset to the offset as of this long ago, e.g. 90m, 7d or PT1H30M')
    .option('--from-file <file>', 'reset to the offsets in a CSV file of topic,partition,offset lines')
    .option(
      '--skip-other-groups',
      "ignore other groups' rows in a file of group,topic,partition,offset lines",
    )
    .option('--clamp', 'use the nearest end of the log for an offset outside it or a future time')
    .option('--type <type>', 'set to share to create a share group that does not exist yet')
    .option('--export', 'print the new offsets as CSV for use with --from-file')
    .option('--execute', 'apply the reset instead of previewing it')
    .action(resetOffsets);
}
