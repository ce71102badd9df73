/** The options with which `odradek consume` searches a topic. */
import { type Command, Option } from 'commander';
import { UsageError } from '../command-options.ts';
import { type FilterFlags, withFilterOptions } from './filter-options.ts';

export interface SearchFlags extends FilterFlags {
  readonly oldestFirst?: boolean;
  readonly newestFirst?: boolean;
  readonly latest?: boolean;
  readonly field?: readonly string[];
  readonly csv?: boolean;
  readonly skipErrors?: boolean;
  readonly discardUnmatched?: boolean;
  readonly follow?: boolean;
  readonly group?: string;
  readonly shareGroup?: string;
}

export const SEARCH_HELP = `
Searching:
  Filters decode records as needed; add --decode to print them decoded too.
  Without a group or --follow, a search merges each topic's partitions by time.
  Records that a filter cannot evaluate are counted on standard error. Unless
  they only lack a field, the exit code is 1, and a group stops before it
  commits or acknowledges them.`;

const STREAMING = ['follow', 'group', 'shareGroup'];
const RANGES = ['offset', 'fromBeginning', 'newest', 'since', 'until'];

export function withSearchOptions(command: Command): Command {
  const options = [
    new Option('--oldest-first', 'merge the partitions by time').conflicts([...STREAMING, 'newestFirst']),
    new Option('--newest-first', 'read the range backward, merging the partitions by time').conflicts(
      STREAMING,
    ),
    new Option('--latest', 'print only the latest record for --key, which may be a tombstone').conflicts([
      ...STREAMING,
      ...RANGES,
      'filter',
      'grep',
    ]),
    new Option('--field <expression>', 'print only this field, such as value.id, as JSON or CSV (repeatable)')
      .argParser((field, earlier: string[] | undefined) => [...(earlier ?? []), field])
      .conflicts('format'),
    new Option('--csv', 'print decoded records as CSV').conflicts(['format', 'json']),
    new Option('--skip-errors', 'do not fail if a filter or field cannot be evaluated for a record'),
    new Option('--discard-unmatched', 'let a group commit or accept the records that a filter excludes'),
  ];
  return options.reduce((result, option) => result.addOption(option), withFilterOptions(command));
}

/**
 * Returns whether any search option is set.
 * @throws UsageError
 */
export function checkSearchOptions(flags: SearchFlags): boolean {
  const filters = (flags.filter ?? flags.grep ?? flags.key) !== undefined;
  const group = flags.group ?? flags.shareGroup;
  if (flags.latest === true && flags.key === undefined) throw new UsageError('--latest requires --key');
  if (flags.until !== undefined && (group ?? flags.follow) !== undefined)
    throw new UsageError('--until cannot be combined with --follow, --group or --share-group');
  if (filters && group !== undefined && flags.discardUnmatched !== true)
    throw new UsageError(
      `group ${group} would never receive the records that the filter excludes; add --discard-unmatched, ` +
        'or search without a group',
    );
  return (
    filters ||
    (flags.until ?? flags.oldestFirst ?? flags.newestFirst ?? flags.field ?? flags.csv) !== undefined
  );
}
