/** An open transaction hides everything after it, including the committed records of other producers. */
import { BrokerError } from '../../base/broker-error.ts';
import { Cluster } from '../../client/cluster.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { sleep } from '../../io/sleep.ts';
import { TopicReader } from '../../topic-data/scan/topic-reader.ts';
import type { Session } from '../session.ts';

/** Long enough for the markers of a completed transaction, and for a stream processor's commit interval. */
const MAX_WAIT_MS = 2000;

/**
 * Waits until the records that the topics have now are stable. Unavailable partitions are left for the read
 * to report.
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
  const deadlineMs = ports.clock.monotonicMs() + MAX_WAIT_MS;
  const findBlocked = async (info: TopicInfo): Promise<TopicPartition[]> => {
    const topic = info.name;
    const reader = new TopicReader(cluster, info, { topic, isolation: 'read_committed', retryMs: 0, signal });
    await reader.refresh();
    const partitions = selected ?? info.partitions.map(({ partition }) => partition);
    const ends = await reader.offsets(partitions, OffsetSpec.LATEST, IsolationLevel.READ_UNCOMMITTED);
    let blocked = partitions.filter((partition) => typeof ends.get(partition) === 'number');
    for (;;) {
      const stable = await reader.offsets(blocked, OffsetSpec.LATEST);
      blocked = blocked.filter((partition) => {
        const offset = stable.get(partition);
        return typeof offset === 'number' && offset < (ends.get(partition) as number);
      });
      if (blocked.length === 0 || ports.clock.monotonicMs() >= deadlineMs)
        return blocked.map((partition) => ({ topic, partition }));
      await sleep(ports.clock, cluster.retryBackoffMs);
    }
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
