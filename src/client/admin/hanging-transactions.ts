/** Detects hanging transactions (KIP-664). */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import type { Admin } from './admin.ts';
import { withAllTransactionsVisible } from './coordinator-visibility.ts';
import type { PartitionProducer, TransactionAdmin } from './transaction-admin.ts';

/**
 * Returns the open transactions, last written at or before `cutoffMs`, whose coordinator does not list the
 * partition and so will never write a marker to it.
 * @throws ClientError
 */
export async function findHangingTransactions(
  admin: Admin,
  transactions: TransactionAdmin,
  partitions: readonly TopicPartition[],
  cutoffMs: number,
): Promise<PartitionProducer[]> {
  const open = (await transactions.producers(partitions)).filter(
    ({ transactionStart, lastTimeMs }) => transactionStart !== null && lastTimeMs <= cutoffMs,
  );
  const untracked = await filterUntracked(admin, transactions, open);
  if (untracked.length === 0) return [];
  // A transaction that completed after the first lookup is no longer listed by its coordinator either.
  const affected = new Map(
    untracked.map((producer) => [partitionKey(producer.topic, producer.partition), producer]),
  );
  const stillOpen = new Set((await transactions.producers([...affected.values()])).map(transactionKey));
  return untracked.filter((producer) => stillOpen.has(transactionKey(producer)));
}

/**
 * Returns the open transactions that no coordinator tracks.
 * @throws ClientError, also if an ACL or an offline coordinator may hide one of them
 */
export async function filterUntracked(
  admin: Admin,
  transactions: TransactionAdmin,
  open: readonly PartitionProducer[],
): Promise<PartitionProducer[]> {
  const suspects = await filterUnlisted(transactions, open);
  if (suspects.length === 0) return [];
  return await withAllTransactionsVisible(admin, () => filterUnlisted(transactions, suspects));
}

async function filterUnlisted(
  transactions: TransactionAdmin,
  open: readonly PartitionProducer[],
): Promise<PartitionProducer[]> {
  if (open.length === 0) return [];
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))];
  const tracked = new Set<string>();
  for (const { transactionalId } of await transactions.list({ producerIds })) {
    try {
      const { producerId, partitions } = await transactions.describe(transactionalId);
      for (const { topic, partition } of partitions)
        tracked.add(`${producerId} ${partitionKey(topic, partition)}`);
    } catch (error) {
      // The transactional ID may have expired since it was listed.
      const isExpired =
        error instanceof ClientError && error.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
      if (!isExpired) throw error;
    }
  }
  return open.filter(
    ({ producerId, topic, partition }) => !tracked.has(`${producerId} ${partitionKey(topic, partition)}`),
  );
}

function transactionKey({ producerId, topic, partition, transactionStart }: PartitionProducer): string {
  return `${producerId} ${partitionKey(topic, partition)} ${transactionStart}`;
}
