import type { FetchPartition } from './fetch-partition.ts';

/**
 * Maximum partitions with records in one response, since each holds a file open until it is sent. The
 * remaining partitions are read by the next fetch.
 */
export const MAX_RANGES = 512;

/**
 * Keeps `MAX_RANGES` from starving the last partitions of a client without a fetch session, which may list
 * them in the same order every time. A session rotates its partitions itself.
 */
export class SkippedPartitions {
  readonly #firstByConnection = new WeakMap<
    object,
    Pick<FetchPartition, 'topic' | 'topicId' | 'partition'>
  >();

  /** Records the first partition whose records `MAX_RANGES` kept out of a response, if any. */
  onResponse(connection: object, skipped: FetchPartition | null): void {
    if (skipped === null) return void this.#firstByConnection.delete(connection);
    const { topic, topicId, partition } = skipped;
    this.#firstByConnection.set(connection, { topic, topicId, partition });
  }

  /** Returns `partitions`, rotated to start where the connection's previous response stopped. */
  readOrder(connection: object, partitions: readonly FetchPartition[]): readonly FetchPartition[] {
    const first = this.#firstByConnection.get(connection);
    if (first === undefined) return partitions;
    // A request that uses topic IDs has no names until its partitions are read.
    const index = partitions.findIndex(
      ({ topic, topicId, partition }) =>
        partition === first.partition && topicId === first.topicId && (topic === '' || topic === first.topic),
    );
    return index <= 0 ? partitions : [...partitions.slice(index), ...partitions.slice(0, index)];
  }
}
