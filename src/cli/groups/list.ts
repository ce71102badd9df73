import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { withGroupSession } from './group-session.ts';

export interface ListGroupsFlags extends ConnectionFlags {
  readonly state?: string;
  readonly type?: string;
}

/**
 * Valid states for all group types. Checked locally because the broker returns an empty list for an unknown
 * filter value.
 */
const STATES = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Assigning',
  'Reconciling',
  'Stable',
  'NotReady',
  'Dead',
];
export const GROUP_TYPES = ['classic', 'consumer', 'share', 'streams'];

/**
 * Implements `odradek groups list`.
 * @throws UsageError for an unknown state or type
 */
export async function listGroups(flags: ListGroupsFlags): Promise<void> {
  const filter = parseGroupFilter(flags);
  await withGroupSession(flags, async (session) => {
    const listed = await session.groups.listGroups(filter);
    if (session.json) {
      session.out(JSON.stringify(listed, null, 2));
      return;
    }
    if (listed.length === 0) {
      session.note((flags.state ?? flags.type) ? 'No matching groups found.' : 'No groups found.');
      return;
    }
    const rows = listed.map(({ groupId, type, state, protocolType, coordinator }) => [
      groupId,
      type,
      state,
      protocolType,
      coordinator,
    ]);
    for (const line of formatTable(['GROUP', 'TYPE', 'STATE', 'PROTOCOL', 'COORDINATOR'], rows))
      session.out(line);
  });
}

/** @throws UsageError */
export function parseGroupFilter(flags: Pick<ListGroupsFlags, 'state' | 'type'>) {
  const states = parseFilterValues('--state', flags.state, STATES);
  const types = parseFilterValues('--type', flags.type, GROUP_TYPES);
  return { states, types };
}

function parseFilterValues(option: string, text: string | undefined, allowed: readonly string[]): string[] {
  const values = (text ?? '')
    .split(',')
    .map((value) => value.trim())
    .filter((value) => value !== '');
  for (const value of values) {
    if (allowed.some((candidate) => candidate.toLowerCase() === value.toLowerCase())) continue;
    throw new UsageError(`invalid ${option} "${value}": expected one of ${allowed.join(', ')}`);
  }
  return values;
}
