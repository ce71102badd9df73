import type { DirectoryEntry, Disk, DiskError } from '../../io/disk.ts';
import { offsetFileName, TXN_INDEX_SUFFIX } from '../directory/file-names.ts';
import {
  applyCurrentBatch,
  onlyOpenTransactions,
  type ReplaySource,
  replayProducers,
} from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { ReplayCursor } from '../producer/replay-cursor.ts';
import type { Segment } from '../segment/segment.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';
import {
  type AbortedTransaction,
  type TxnIndexChecksum,
  TransactionIndex,
} from '../index/transaction-index.ts';

export interface PartitionFiles {
  readonly disk: Disk;
  /** The partition directory. */
  readonly path: string;
  readonly files: ReadonlyMap<string, DirectoryEntry>;
}

/**
 * Opens the transaction index of a trusted segment. If it is corrupt or does not match `expected`, calls
 * `onCorrupt` and returns an empty index to be rebuilt.
 * @throws DiskError
 */
export function openTransactionIndex(
  { disk, path, files }: PartitionFiles,
  baseOffset: number,
  expected: TxnIndexChecksum | undefined,
  onCorrupt: () => void,
): TransactionIndex {
  const name = offsetFileName(baseOffset, TXN_INDEX_SUFFIX);
  const file = `${path}/${name}`;
  const entry = files.get(name);
  if (entry === undefined && expected === undefined) return TransactionIndex.empty(disk, file);
  const index = TransactionIndex.open(disk, file, baseOffset, entry?.sizeBytes ?? 0, expected);
  if (index !== null) return index;
  onCorrupt();
  return TransactionIndex.forRebuild(disk, file);
}

/**
 * Returns the initial transaction index for a segment that is being recovered. If the file matches
 * `expected`, its entries below `durableOffset` are kept, because rebuilding them from a corrupt marker would
 * expose aborted records as committed. If no entry is kept, the file is deleted.
 * @throws DiskError
 */
export function openTransactionIndexForRecovery(
  { disk, path, files }: PartitionFiles,
  baseOffset: number,
  expected: TxnIndexChecksum | undefined,
  durableOffset: number,
): TransactionIndex {
  const name = offsetFileName(baseOffset, TXN_INDEX_SUFFIX);
  const file = `${path}/${name}`;
  if (expected !== undefined && baseOffset < durableOffset) {
    const existing = TransactionIndex.open(disk, file, baseOffset, files.get(name)?.sizeBytes ?? 0, expected);
    const index = TransactionIndex.forRebuild(disk, file);
    if (existing !== null) copyBelow(existing, durableOffset, index);
    if (index.count > 0) return index;
  }
  if (files.has(name) && disk.exists(file)) disk.remove(file);
  return TransactionIndex.empty(disk, file);
}

/**
 * Fills the empty transaction index of segment `i` from its batches up to `endOffset`. The earlier
 * segments are replayed to find the transactions that are open at its start.
 * @returns the error if the rebuilt index could not be written, otherwise null
 * @throws DiskError if a read fails
 */
export function* rebuildTransactionIndex(
  source: Omit<ReplaySource, 'producers' | 'highWatermark'>,
  segments: readonly Segment[],
  i: number,
  endOffset: number,
): Steps<DiskError | null> {
  const segment = segments[i] as Segment;
  yield* replayAbortedTransactions(source, segments.slice(0, i), { segment, endOffset }, (aborted) =>
    segment.addAborted(aborted),
  );
  // An empty index must have no file, because `TransactionIndex.open` treats an empty file as corrupt.
  if (segment.txnIndex.count > 0) return yield* awaitDisk((done) => segment.txnIndex.replace(done));
  segment.txnIndex.remove();
  return null;
}

/** Finds the transactions that are aborted in `segment`, which follows the `earlier` segments. */
export function* replayAbortedTransactions(
  source: Omit<ReplaySource, 'producers' | 'highWatermark'>,
  earlier: readonly Segment[],
  { segment, endOffset }: { readonly segment: Segment; readonly endOffset: number },
  onAborted: (aborted: AbortedTransaction) => void,
): Steps<void> {
  const { scanner } = source;
  const producers = new ProducerStateManager<never>({ afterMs: Number.POSITIVE_INFINITY });
  yield* replayProducers(
    { ...source, producers, highWatermark: Number.POSITIVE_INFINITY, filter: onlyOpenTransactions },
    earlier,
    segment.baseOffset,
  );
  const cursor = new ReplayCursor(source, segment, endOffset);
  while (cursor.next()) {
    const aborted = cursor.isIntact ? applyCurrentBatch(producers, scanner, onlyOpenTransactions) : null;
    if (aborted !== null) onAborted(aborted);
    yield;
  }
}

function copyBelow(from: TransactionIndex, endOffset: number, into: TransactionIndex): void {
  for (let i = 0; i < from.count; i++) {
    const aborted = from.at(i);
    if (aborted.lastOffset < endOffset) into.append(aborted);
  }
  from.close();
}
