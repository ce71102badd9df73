import { type ConnectionFlags, UsageError, wholeNumber } from '../command-options.ts';
import { anyDurationMs } from '../groups/reset-target.ts';
import { tableLines } from '../table.ts';
import { inTransactionSession } from './transaction-session.ts';

export interface ListFlags extends ConnectionFlags {
  readonly state?: string;
  readonly producerId?: string;
  readonly olderThan?: string;
  readonly match?: string;
}

/** Valid states. Checked locally because the broker returns an empty list for an unknown filter value. */
const STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'PrepareEpochFence',
  'Dead',
];

/** Implements `odradek transactions list`. @throws UsageError for an unknown state */
export async function listTransactions(flags: ListFlags): Promise<void> {
  const filter = {
    states: words(flags.state).map(stateOf),
    producerIds: words(flags.producerId).map((id) =>
      wholeNumber('--producer-id', id, 0, Number.MAX_SAFE_INTEGER),
    ),
    ...(flags.olderThan === undefined ? {} : { olderThanMs: anyDurationMs('--older-than', flags.olderThan) }),
    ...(flags.match === undefined ? {} : { pattern: flags.match }),
  };
  await inTransactionSession(flags, async (session) => {
    const listed = await session.transactions.list(filter);
    if (session.json) {
      session.out(JSON.stringify(listed, null, 2));
      return;
    }
    if (listed.length === 0) {
      const isFiltered = [flags.state, flags.producerId, flags.olderThan, flags.match].some((flag) => flag);
      session.note(isFiltered ? 'No matching transactions found.' : 'No transactions found.');
      return;
    }
    const rows = listed.map(({ transactionalId, producerId, state, coordinator }) => [
      transactionalId,
      producerId,
      state,
      coordinator,
    ]);
    for (const line of tableLines(['TRANSACTIONAL ID', 'PRODUCER', 'STATE', 'COORDINATOR'], rows))
      session.out(line);
  });
}

function words(text: string | undefined): string[] {
  return (text ?? '')
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');
}

function stateOf(word: string): string {
  const state = STATES.find((known) => known.toLowerCase() === word.toLowerCase());
  if (state !== undefined) return state;
  throw new UsageError(`invalid --state "${word}": expected one of ${STATES.join(', ')}`);
}
