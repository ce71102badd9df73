import type { LogBatch, ReplicaFacts } from '../replication/replication-events.ts';
import { isSameBatch } from '../replication/same-batch.ts';

/**
 * Incrementally compares the replicas of a partition with a list of expected batches. Logs start at offset 0
 * and have no gaps, so equal logs have equal batches at equal indexes.
 */
export class ReplicaProgress {
  readonly #compared = new Map<number, number>();

  /**
   * Compares a replica's batches below `endOffset`, resuming where the previous comparison ended.
   * @param expected the expected batches; with `extend`, the replica's additional batches are appended to it
   * @returns the first mismatch, or null if there is none
   */
  compare(
    { node, batches, kept }: ReplicaFacts,
    expected: LogBatch[],
    options: { readonly endOffset: number; readonly extend: boolean },
  ): { readonly has: LogBatch; readonly wants: LogBatch } | null {
    let place = Math.min(this.#compared.get(node) ?? 0, kept);
    for (; ; place++) {
      const has = batches[place];
      if (has === undefined || has.endOffset > options.endOffset) break;
      const wants = expected[place];
      if (wants !== undefined && !isSameBatch(has, wants)) return { has, wants };
      if (wants !== undefined) continue;
      if (!options.extend) break;
      expected.push(has);
    }
    this.#compared.set(node, place);
    return null;
  }
}

/** Returns the log end offset. */
export function endOf(batches: readonly LogBatch[]): number {
  return batches.at(-1)?.endOffset ?? 0;
}

export function textOf({ offset, endOffset, leaderEpoch, crc }: LogBatch): string {
  return `batch ${offset}..${endOffset - 1} (epoch ${leaderEpoch}, CRC ${crc})`;
}
