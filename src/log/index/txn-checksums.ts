import { CheckpointFormatError, formatNumbers, parseNumbers } from '../directory/checkpoint-file.ts';
import type { Segment } from '../segment/segment.ts';
import type { TxnIndexChecksum } from './transaction-index.ts';

/**
 * File in a partition directory that holds `baseOffset entries checksum` for each `.txnindex`, in Kafka's
 * checkpoint format. The index format has no checksum, and a wrong or missing entry would expose aborted
 * records as committed. Apache Kafka ignores this file.
 */
export const TXN_CHECKSUM_FILE = 'aborted-transactions-checksum';

/** Returns the file contents, or an empty string if no segment has aborted transactions. */
export function formatTxnChecksums(segments: readonly Segment[]): string {
  const lines = segments
    .filter(({ indexes }) => indexes.hasAbortedTransactions)
    .map(({ baseOffset, txnIndex }) => [baseOffset, txnIndex.count, txnIndex.checksum]);
  return lines.length === 0 ? '' : formatNumbers(lines);
}

/**
 * Returns the checksums by base offset. Malformed text yields an empty map, so the indexes are trusted like
 * those written by Apache Kafka.
 */
export function parseTxnChecksums(text: string): ReadonlyMap<number, TxnIndexChecksum> {
  try {
    return new Map(
      parseNumbers(text, 3).map(([baseOffset = 0, entries = 0, checksum = 0]) => [
        baseOffset,
        { entries, checksum },
      ]),
    );
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    return new Map();
  }
}
