import { parseDurationMs } from '../../base/time.ts';
import { findHangingTransactions } from '../../client/admin/hanging-transactions.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { printProducers } from './producers.ts';
import { withTransactionSession } from './transaction-session.ts';

export interface FindHangingFlags extends ConnectionFlags {
  readonly olderThan: string;
}

/** Implements `odradek transactions find-hanging`. */
export async function findHanging(args: readonly string[], flags: FindHangingFlags): Promise<void> {
  const olderThanMs = parseDurationMs('--older-than', flags.olderThan);
  await withTransactionSession(flags, async (session) => {
    const topics =
      args.length > 0 ? args : (await session.admin.describeTopics(null)).map(({ name }) => name);
    const partitions = await resolveTopicArguments(session, topics);
    const age = { nowMs: session.ports.clock.wallMs(), olderThanMs };
    const { hanging, warning } = await findHangingTransactions(
      session.admin,
      session.transactions,
      partitions,
      age,
    );
    if (warning !== null) session.note(`Warning: ${warning}.`);
    if (hanging.length === 0 && !session.json) {
      session.note('No hanging transactions found.');
      return;
    }
    printProducers(session, hanging);
    const [first] = hanging;
    if (first !== undefined && !session.json)
      session.note(
        'To abort a transaction, run for example: odradek transactions abort ' +
          `${first.topic}:${first.partition} ${first.transactionStart}`,
      );
  });
}
