import { appendItem } from '../../../base/append-item.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { Partition } from '../../../replication/partition.ts';
import type { ConnectionInfo } from '../../../server/request-context.ts';
import type { FetchPartition } from './fetch-partition.ts';
import type { FetchPlan } from './fetch-session.ts';
import { onConnectionClosed } from '../../../server/connection-close.ts';

/** Maximum partitions tracked per response. */
const MAX_TRACKED_PARTITIONS = 64;

/** The offset from which a consumer was sent records of a partition. */
interface SentRange {
  readonly replica: Partition;
  readonly fetchOffset: number;
  /** The session's entry for the partition, whose fetch offset is updated by later requests. */
  readonly fetchPartition: FetchPartition;
}

const NOTHING_SENT: readonly SentRange[] = [];

/**
 * Tracks the records last sent to each consumer. A consumer that receives corrupt records either disconnects
 * or fetches the same offset again; both are reported to the partition.
 */
export class LastFetchResponses {
  readonly #sentByConnection = new WeakMap<ConnectionInfo, readonly SentRange[]>();

  /** Records the partitions of a response. `partitions` is null if the response has no records. */
  onResponse(connection: ConnectionInfo, partitions: readonly FetchPartition[] | null): void {
    if (partitions === null) {
      if (this.#sentByConnection.has(connection)) this.#sentByConnection.set(connection, NOTHING_SENT);
      return;
    }
    let sent: SentRange[] = [];
    for (const fetchPartition of partitions) {
      const { replica, fetchOffset, lengthBytes } = fetchPartition;
      if (lengthBytes > 0 && replica !== null && sent.length < MAX_TRACKED_PARTITIONS)
        sent = appendItem(sent, { replica, fetchOffset, fetchPartition });
    }
    const isFirst = !this.#sentByConnection.has(connection);
    this.#sentByConnection.set(connection, sent);
    if (!isFirst) return;
    onConnectionClosed(connection, () => {
      for (const entry of this.#sentByConnection.get(connection) ?? [])
        entry.replica.onReadAbandoned(entry.fetchOffset);
    });
  }

  /** Reports the partitions that the consumer is fetching again from the same offset. */
  onRequest(connection: ConnectionInfo, { session, partitions }: FetchPlan): void {
    for (const { replica, fetchOffset, fetchPartition } of this.#sentByConnection.get(connection) ?? []) {
      // Without a session, every request has new partition entries.
      const current =
        session === null
          ? partitions.find((candidate) => isSamePartition(candidate, fetchPartition))
          : fetchPartition;
      if (current?.fetchOffset === fetchOffset) replica.onReadAbandoned(fetchOffset);
    }
  }
}

function isSamePartition(a: FetchPartition, b: FetchPartition): boolean {
  if (a.partition !== b.partition || a.topicId !== b.topicId) return false;
  return a.topicId !== ZERO_UUID || a.topic === b.topic;
}
