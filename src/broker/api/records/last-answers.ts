import { ZERO_UUID } from '../../../base/uuid.ts';
import type { Partition } from '../../../replication/partition.ts';
import type { ConnectionInfo } from '../../../server/request-context.ts';
import type { FetchPartition, FetchPlan } from './fetch-session.ts';

/** Maximum partitions tracked per response. */
const MAX_COMPARED = 64;

/** The offset from which a consumer was sent records of a partition. */
interface Given {
  readonly target: Partition;
  readonly fetchOffset: number;
  /** The session's entry for the partition, whose fetch offset is updated by later requests. */
  readonly wanted: FetchPartition;
}

/**
 * Tracks the records last sent to each consumer. A consumer that receives corrupt records either disconnects
 * or fetches the same offset again; both are reported to the partition.
 */
export class LastAnswers {
  readonly #given = new WeakMap<ConnectionInfo, readonly Given[]>();

  /** Records the partitions of a response. `partitions` is null if the response has no records. */
  onResponse(connection: ConnectionInfo, partitions: readonly FetchPartition[] | null): void {
    if (partitions === null) {
      this.#given.delete(connection);
      return;
    }
    const sent: Given[] = [];
    for (const wanted of partitions) {
      const { target, fetchOffset, lengthBytes } = wanted;
      if (lengthBytes > 0 && target !== null && sent.length < MAX_COMPARED)
        sent.push({ target, fetchOffset, wanted });
    }
    this.#given.set(connection, sent);
    connection.onEnded ??= () => {
      for (const one of this.#given.get(connection) ?? []) one.target.readerLeft(one.fetchOffset);
    };
  }

  /** Reports the partitions that the consumer is fetching again from the same offset. */
  asked(connection: ConnectionInfo, { session, partitions }: FetchPlan): void {
    for (const { target, fetchOffset, wanted } of this.#given.get(connection) ?? []) {
      const now = session === null ? partitions.find((one) => isSame(one, wanted)) : wanted;
      if (now?.fetchOffset === fetchOffset) target.readerLeft(fetchOffset);
    }
  }
}

function isSame(one: FetchPartition, other: FetchPartition): boolean {
  if (one.partition !== other.partition || one.topicId !== other.topicId) return false;
  return one.topicId !== ZERO_UUID || one.topic === other.topic;
}
