/** Fails a read to the end if an open transaction hides that end. */
import { BrokerError } from '../../base/broker-error.ts';
import { Cluster } from '../../client/cluster.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { awaitStableEnds } from '../../topic-data/scan/open-transactions.ts';
import { TopicReader } from '../../topic-data/scan/topic-reader.ts';
import type { Session } from '../session.ts';

/**
 * @param selected null for all partitions
 * @param remedy ends the error's message
 * @returns the error for a read to the end, if a transaction is still open
 */
export async function awaitOpenTransactions(
  { ports, clientOptions }: Session,
  topics: readonly TopicInfo[],
  selected: readonly number[] | null,
  remedy: string,
): Promise<BrokerError | null> {
  const cluster = new Cluster(ports, clientOptions);
  const { signal } = new AbortController();
  const findBlocked = async (info: TopicInfo): Promise<TopicPartition[]> => {
    const topic = info.name;
    const reader = new TopicReader(cluster, info, { topic, isolation: 'read_committed', retryMs: 0, signal });
    await reader.refresh();
    return (await awaitStableEnds(reader, selected ?? [])).map((partition) => ({ topic, partition }));
  };
  try {
    const blocked = (await Promise.all(topics.map(findBlocked))).flat();
    if (blocked.length === 0) return null;
    return new BrokerError(
      'RECORDS_OMITTED',
      `The output is incomplete, because an open transaction hides the end of ${formatSomePartitions(blocked)}; ${remedy}`,
    );
  } finally {
    cluster.close();
  }
}
