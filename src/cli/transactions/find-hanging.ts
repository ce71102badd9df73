import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { PartitionProducer, TransactionAdmin } from '../../client/admin/transaction-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { parseShortOrIsoDurationMs } from '../groups/reset-target.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { printProducers } from './producers.ts';
import { withTransactionSession } from './transaction-session.ts';

export interface FindHangingFlags extends ConnectionFlags {
  readonly olderThan: string;
}

/** Implements `odradek transactions find-hanging`. */
export async function findHanging(args: readonly string[], flags: FindHangingFlags): Promise<void> {
  const olderThanMs = parseShortOrIsoDurationMs('--older-than', flags.olderThan);
  await withTransactionSession(flags, async (session) => {
    const topics =
      args.length > 0 ? args : (await session.admin.describeTopics(null)).map(({ name }) => name);
    const producers = await session.transactions.producers(await resolveTopicArguments(session, topics));
    const cutoffMs = session.ports.clock.wallMs() - olderThanMs;
    const candidates = producers.filter(
      ({ transactionStart, lastTimeMs }) => transactionStart !== null && lastTimeMs <= cutoffMs,
    );
    const hanging = await filterHanging(session.transactions, candidates);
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

/**
 * Returns the open transactions whose coordinator does not list the partition, and so will never write a
 * marker to it.
 */
async function filterHanging(
  transactions: TransactionAdmin,
  open: readonly PartitionProducer[],
): Promise<PartitionProducer[]> {
  if (open.length === 0) return [];
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))];
  const tracked = new Set<string>();
  for (const { transactionalId } of await transactions.list({ producerIds })) {
    try {
      const { producerId, partitions } = await transactions.describe(transactionalId);
      for (const { topic, partition } of partitions) tracked.add(`${producerId} ${topic}:${partition}`);
    } catch (error) {
      // The transactional ID may have expired since it was listed.
      const isExpired =
        error instanceof ClientError && error.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
      if (!isExpired) throw error;
    }
  }
  return open.filter(
    ({ producerId, topic, partition }) => !tracked.has(`${producerId} ${topic}:${partition}`),
  );
}
