import { ErrorCode } from '../../../base/errors.ts';
import type { ReadIsolation } from '../../../replication/partition-read.ts';
import type { FetchPartition } from './fetch-partition.ts';

/**
 * Counts the bytes in the logs toward the `minBytes` of one fetch, as Kafka's `DelayedFetch` does. The reads
 * alone may never reach it, because each stops at a batch boundary and at the end of a segment.
 */
export class FetchBacklog {
  readonly #isolation: ReadIsolation;
  readonly #countedBytes = new Map<FetchPartition, number>();
  #missingBytes: number;

  constructor(isolation: ReadIsolation, minBytes: number) {
    this.#isolation = isolation;
    this.#missingBytes = minBytes;
  }

  /** Measures partitions that have just been read. Returns whether the fetch should complete. */
  update(partitions: readonly FetchPartition[]): boolean {
    for (const partition of partitions) {
      const { replica, errorCode, fetchOffset, maxBytes, lengthBytes } = partition;
      if (replica === null || errorCode !== ErrorCode.NONE || partition.remote !== null) continue;
      const backlogBytes = replica.log?.backlogBytes(fetchOffset, replica.upperBound(this.#isolation)) ?? 0;
      if (backlogBytes === Infinity) return true;
      const bytes = Math.max(Math.min(backlogBytes, maxBytes), lengthBytes);
      this.#missingBytes -= bytes - (this.#countedBytes.get(partition) ?? 0);
      if (this.#missingBytes <= 0) return true;
      this.#countedBytes.set(partition, bytes);
    }
    return false;
  }
}
