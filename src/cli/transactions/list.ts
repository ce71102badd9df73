import { parseDurationMs } from '../../base/time.ts';
import { type ConnectionFlags, UsageError, parseInteger } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { withTransactionSession } from './transaction-session.ts';

export interface ListTransactionsFlags extends ConnectionFlags {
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

/**
 * Implements `odradek transactions list`.
 * @throws UsageError for an unknown state
 */
export async function listTransactions(flags: ListTransactionsFlags): Promise<void> {
  const filter = {
    states: parseFilterValues(flags.state).map(parseState),
    producerIds: parseFilterValues(flags.producerId).map((id) =>
      parseInteger('--producer-id', id, 0, Number.MAX_SAFE_INTEGER),
    ),
    ...(flags.olderThan === undefined
      ? {}
      : { olderThanMs: parseDurationMs('--older-than', flags.olderThan) }),
    ...(flags.match === undefined ? {} : { pattern: flags.match }),
  };
  await withTransactionSession(flags, async (session) => {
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
    for (const line of formatTable(['TRANSACTIONAL ID', 'PRODUCER', 'STATE', 'COORDINATOR'], rows))
      session.out(line);
  });
}

function parseFilterValues(text: string | undefined): string[] {
  return (text ?? '')
    .split(',')
    .map((value) => value.trim())
    .filter((value) => value !== '');
}

function parseState(value: string): string {
  const state = STATES.find((candidate) => candidate.toLowerCase() === value.toLowerCase());
  if (state !== undefined) return state;
  throw new UsageError(`invalid --state "${value}": expected one of ${STATES.join(', ')}`);
}
