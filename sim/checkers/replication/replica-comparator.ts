import type { LogBatch, ReplicaObservation } from '../../replication/replication-events.ts';
import { isSameBatch } from '../../replication/same-batch.ts';

/**
 * Incrementally compares the replicas of a partition with a list of expected batches. Logs start at offset 0
 * and have no gaps, so equal logs have equal batches at equal indexes.
 */
export class ReplicaComparator {
  readonly #comparedCounts = new Map<number, number>();

  /**
   * Compares a replica's batches below `endOffset`, resuming where the previous comparison ended.
   * @param expected the expected batches; with `extend`, the replica's additional batches are appended to it
   * @returns the first mismatch, or null if there is none
   */
  compare(
    { node, batches, retained }: ReplicaObservation,
    expected: LogBatch[],
    options: { readonly endOffset: number; readonly extend: boolean },
  ): { readonly actual: LogBatch; readonly expectedBatch: LogBatch } | null {
    let index = Math.min(this.#comparedCounts.get(node) ?? 0, retained);
    for (; ; index++) {
      const actual = batches[index];
      if (actual === undefined || actual.endOffset > options.endOffset) break;
      const expectedBatch = expected[index];
      if (expectedBatch !== undefined && !isSameBatch(actual, expectedBatch))
        return { actual, expectedBatch };
      if (expectedBatch !== undefined) continue;
      if (!options.extend) break;
      expected.push(actual);
    }
    this.#comparedCounts.set(node, index);
    return null;
  }
}

/** Returns the log end offset. */
export function endOffsetOf(batches: readonly LogBatch[]): number {
  return batches.at(-1)?.endOffset ?? 0;
}

export function describeBatch({ offset, endOffset, leaderEpoch, crc }: LogBatch): string {
  return `batch ${offset}..${endOffset - 1} (epoch ${leaderEpoch}, CRC ${crc})`;
}
