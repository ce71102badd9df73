/** Detects hanging transactions (KIP-664). */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey, topicsOf } from '../../base/partition-key.ts';
import { FIRST_IMPORTED_PRODUCER_ID } from '../../records/batch.ts';
import { DESCRIBE_CONFIGS } from '../apis.ts';
import { ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import type { Admin } from './admin.ts';
import { withAllTransactionsVisible } from './coordinator-visibility.ts';
import { topicMirrorOf, topicMirrorRequest } from './topic-mirror.ts';
import type { PartitionProducer, TransactionAdmin } from './transaction-admin.ts';

/** The default of `transaction.max.timeout.ms`, after which a coordinator has ended its transaction. */
const MAX_TIMEOUT_MS = 15 * 60_000;

export interface HangingSearch {
  readonly hanging: PartitionProducer[];
  /** Set if the caller's ACLs did not allow the result to be verified. */
  readonly warning: string | null;
}

/**
 * Returns the open transactions, idle for at least `olderThanMs`, whose coordinator does not list the
 * partition and so will never write a marker to it. The only evidence of idleness is the timestamp that the
 * producer chose, so one in the future does not exclude a transaction.
 * @throws ClientError, also if an offline coordinator or a hidden transactional ID may explain one of them
 */
export async function findHangingTransactions(
  admin: Admin,
  transactions: TransactionAdmin,
  partitions: readonly TopicPartition[],
  { nowMs, olderThanMs }: { readonly nowMs: number; readonly olderThanMs: number },
): Promise<HangingSearch> {
  const open = (await transactions.producers(partitions)).filter(
    ({ transactionStart, lastTimeMs }) =>
      transactionStart !== null && (lastTimeMs <= nowMs - olderThanMs || lastTimeMs > nowMs),
  );
  let warning: string | null = null;
  const untracked = await filterUntracked(admin, transactions, open, (error, unlisted) => {
    const mayBeLive = unlisted.some(({ lastTimeMs }) => nowMs - lastTimeMs < MAX_TIMEOUT_MS);
    if (mayBeLive && error.errorCode === ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED) throw error;
    if (unlisted.length > 0) warning = error.message;
  });
  if (untracked.length === 0) return { hanging: [], warning: null };
  // A transaction that completed after the first lookup is no longer listed by its coordinator either.
  const affected = new Map(
    untracked.map((producer) => [partitionKey(producer.topic, producer.partition), producer]),
  );
  const stillOpen = new Set((await transactions.producers([...affected.values()])).map(transactionKey));
  const hanging = untracked.filter((producer) => stillOpen.has(transactionKey(producer)));
  return { hanging, warning: hanging.length > 0 ? warning : null };
}

/**
 * Returns the open transactions that no coordinator tracks. Those of a mirror topic belong to its source.
 * @param onDenied may tolerate a missing ACL, given the producers for which no transactional ID is visible
 * @throws ClientError, also if an ACL or an offline coordinator may hide one of them
 */
export async function filterUntracked(
  admin: Admin,
  transactions: TransactionAdmin,
  open: readonly PartitionProducer[],
  onDenied: (error: ClientError, unlisted: readonly PartitionProducer[]) => void = (error) => {
    throw error;
  },
): Promise<PartitionProducer[]> {
  const { suspects, unlisted } = await findSuspects(transactions, await withoutMirrored(admin, open));
  if (suspects.length === 0) return [];
  const confirmed = await withAllTransactionsVisible(
    admin,
    () => findSuspects(transactions, suspects),
    (error) => onDenied(error, unlisted),
  );
  return confirmed.suspects;
}

async function withoutMirrored(
  admin: Admin,
  open: readonly PartitionProducer[],
): Promise<PartitionProducer[]> {
  const mirrored = new Set<string>();
  // Only a mapped producer ID can be mirrored, so other transactions need no DescribeConfigs permission.
  for (const topic of topicsOf(open.filter(({ producerId }) => producerId >= FIRST_IMPORTED_PRODUCER_ID))) {
    const mirror = topicMirrorOf(await admin.request(DESCRIBE_CONFIGS, () => topicMirrorRequest(topic)));
    if (mirror instanceof ClientError) throw mirror;
    if (mirror !== null) mirrored.add(topic);
  }
  return open.filter(({ topic }) => !mirrored.has(topic));
}

async function findSuspects(
  transactions: TransactionAdmin,
  open: readonly PartitionProducer[],
): Promise<{ readonly suspects: PartitionProducer[]; readonly unlisted: PartitionProducer[] }> {
  if (open.length === 0) return { suspects: [], unlisted: [] };
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))];
  const listed = new Set<number>();
  const tracked = new Set<string>();
  for (const { transactionalId } of await transactions.list({ producerIds })) {
    try {
      const { producerId, partitions } = await transactions.describe(transactionalId);
      listed.add(producerId);
      for (const { topic, partition } of partitions)
        tracked.add(`${producerId} ${partitionKey(topic, partition)}`);
    } catch (error) {
      // The transactional ID may have expired since it was listed.
      const isExpired =
        error instanceof ClientError && error.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
      if (!isExpired) throw error;
    }
  }
  const suspects = open.filter(
    ({ producerId, topic, partition }) => !tracked.has(`${producerId} ${partitionKey(topic, partition)}`),
  );
  return { suspects, unlisted: suspects.filter(({ producerId }) => !listed.has(producerId)) };
}

function transactionKey({ producerId, topic, partition, transactionStart }: PartitionProducer): string {
  return `${producerId} ${partitionKey(topic, partition)} ${transactionStart}`;
}
