import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { tableLines } from '../table.ts';
import { inGroupSession } from './group-session.ts';

export interface ListFlags extends ConnectionFlags {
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
const TYPES = ['classic', 'consumer', 'share', 'streams'];

/** Implements `odradek groups list`. @throws UsageError for an unknown state or type */
export async function listGroups(flags: ListFlags): Promise<void> {
  const states = words('--state', flags.state, STATES);
  const types = words('--type', flags.type, TYPES);
  await inGroupSession(flags, async (session) => {
    const listed = await session.groups.listGroups({ states, types });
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
    for (const line of tableLines(['GROUP', 'TYPE', 'STATE', 'PROTOCOL', 'COORDINATOR'], rows))
      session.out(line);
  });
}

function words(option: string, text: string | undefined, known: readonly string[]): string[] {
  const named = (text ?? '')
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');
  for (const word of named) {
    if (known.some((each) => each.toLowerCase() === word.toLowerCase())) continue;
    throw new UsageError(`invalid ${option} "${word}": expected one of ${known.join(', ')}`);
  }
  return named;
}
