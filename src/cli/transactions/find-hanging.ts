import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { PartitionProducer, TransactionAdmin } from '../../client/transaction-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { anyDurationMs } from '../groups/reset-target.ts';
import { partitionsOf } from '../groups/topic-argument.ts';
import { printProducers } from './producers.ts';
import { inTransactionSession } from './transaction-session.ts';

export interface FindFlags extends ConnectionFlags {
  readonly olderThan: string;
}

/** Implements `odradek transactions find-hanging`. */
export async function findHanging(texts: readonly string[], flags: FindFlags): Promise<void> {
  const olderThanMs = anyDurationMs('--older-than', flags.olderThan);
  await inTransactionSession(flags, async (session) => {
    const topics =
      texts.length > 0 ? texts : (await session.admin.describeTopics(null)).map(({ name }) => name);
    const producers = await session.transactions.producers(await partitionsOf(session, topics));
    const beforeMs = session.ports.clock.wallMs() - olderThanMs;
    const old = producers.filter(
      ({ transactionStart, lastTimeMs }) => transactionStart !== null && lastTimeMs <= beforeMs,
    );
    const hanging = await withoutCoordinator(session.transactions, old);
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
async function withoutCoordinator(
  transactions: TransactionAdmin,
  open: readonly PartitionProducer[],
): Promise<PartitionProducer[]> {
  if (open.length === 0) return [];
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))];
  const known = new Set<string>();
  for (const { transactionalId } of await transactions.list({ producerIds })) {
    try {
      const { producerId, partitions } = await transactions.describe(transactionalId);
      for (const { topic, partition } of partitions) known.add(`${producerId} ${topic}:${partition}`);
    } catch (error) {
      const isGone = error instanceof ClientError && error.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
      if (!isGone) throw error;
    }
  }
  return open.filter(({ producerId, topic, partition }) => !known.has(`${producerId} ${topic}:${partition}`));
}
