/** Turns the source's batches into batches of the local log. */
import type { Compute } from '../../io/compute.ts';
import { confirmedBatches } from '../../log/append/confirmed-batches.ts';
import type { SourceEpoch } from '../../protocol/mirrors/mirror-state.ts';
import {
  assignProducerId,
  BATCH_HEADER_BYTES,
  BatchField,
  BatchView,
  CURRENT_MAGIC,
  FIRST_IMPORTED_PRODUCER_ID,
  isCrcValid,
  REGISTRY_PRODUCER_ID,
} from '../../records/batch.ts';
import { fromHalves } from '../../records/int64.ts';
import { MAX_EPOCHS_PER_APPEND, sourceEpochOf, withEpoch } from './source-epochs.ts';

/** The offsets of one append must fit into a segment's index. */
export const MAX_APPEND_OFFSETS = 2 ** 30;
const ID_RANGE = FIRST_IMPORTED_PRODUCER_ID;

export interface CopyTarget {
  readonly endOffset: number;
  readonly leaderEpoch: number;
  readonly epochs: readonly SourceEpoch[];
  readonly salt: number;
}

export interface CopiedBatches {
  /** May be empty. */
  readonly bytes: Buffer;
  /** The target's array, unless entries must be recorded before the append. */
  readonly epochs: readonly SourceEpoch[];
  /** The end of the last offset range from which records were removed, or -1 if there is none. */
  readonly sparseEndOffset: number;
}

/** Converts a prefix of `fetched` in place. Returns null if a gap is doubtful. The log checks the CRCs. */
export function convertBatches(
  fetched: Buffer,
  highWatermark: number,
  target: CopyTarget,
): CopiedBatches | null {
  const { leaderEpoch, salt } = target;
  const records = confirmedBatches(fetched, true);
  const view = new BatchView();
  let { endOffset: nextOffset, epochs } = target;
  let [position, newEpochs, sparseEndOffset] = [0, 0, -1];
  let followsGap = false;
  while (position + BATCH_HEADER_BYTES <= records.length) {
    const {
      magic,
      sizeBytes,
      baseOffset,
      endOffset,
      partitionLeaderEpoch: epoch,
    } = view.moveTo(records, position);
    if (magic !== CURRENT_MAGIC) break;
    if (sizeBytes < BATCH_HEADER_BYTES || baseOffset < nextOffset || endOffset <= baseOffset) {
      // The previous batch's base offset may be the corrupt one.
      if (followsGap) return null;
      break;
    }
    followsGap = baseOffset > nextOffset;
    // No CRC covers the base offset.
    if (position + sizeBytes > records.length || (followsGap && endOffset > highWatermark)) break;
    if (position > 0 && endOffset - target.endOffset > MAX_APPEND_OFFSETS) break;
    const isRecorded =
      sourceEpochOf(epochs, leaderEpoch, endOffset - 1) === epoch &&
      (!followsGap || sourceEpochOf(epochs, leaderEpoch, baseOffset - 1) === epoch);
    if (!isRecorded && ++newEpochs > MAX_EPOCHS_PER_APPEND) break;
    if (!isRecorded) epochs = withEpoch(epochs, [leaderEpoch, nextOffset, epoch]);
    if (followsGap) sparseEndOffset = baseOffset;
    if (view.recordCount < endOffset - baseOffset) sparseEndOffset = endOffset;
    records.writeInt32BE(leaderEpoch, position + BatchField.partitionLeaderEpoch);
    if (view.hasProducerId && view.producerId !== REGISTRY_PRODUCER_ID)
      assignProducerId(view, localProducerId(view, salt));
    nextOffset = endOffset;
    position += sizeBytes;
  }
  return { bytes: records.subarray(0, position), epochs, sparseEndOffset };
}

/** Returns the converted batches that precede the first one with an invalid CRC. */
export function intactPrefix(batches: Buffer, compute: Compute): Buffer {
  const view = new BatchView().moveTo(batches, 0);
  while (view.start < batches.length && isCrcValid(compute, batches, view.start, view.sizeBytes))
    view.start += view.sizeBytes;
  return batches.subarray(0, view.start);
}

/**
 * With the source's ID, the first writes of a local producer could be discarded as duplicates. The salt keeps
 * the IDs of a chain of mirrors apart.
 */
function localProducerId({ buffer, start }: BatchView, salt: number): number {
  const position = start + BatchField.producerId;
  const sum = fromHalves(buffer.readInt32BE(position) & 0xf_ffff, buffer.readUInt32BE(position + 4)) + salt;
  return sum < ID_RANGE ? ID_RANGE + sum : sum;
}

export function sourceProducerId(localId: number, salt: number): number {
  return (localId - salt) % ID_RANGE;
}
