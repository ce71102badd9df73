import type { FetchedBatch } from '../../src/raft/raft-api.ts';
import type { SnapshotId } from '../../src/raft/log-state.ts';
import type { QuorumInfo } from '../../src/raft/voter-history.ts';

/**
 * A batch in the simulated log. The leader creates the object once and every log shares it, so batches are
 * compared by identity.
 */
export interface Batch extends FetchedBatch {
  /** The payload, which is unique across all batches. */
  readonly value: number;
}

/** A snapshot, with the voter set, kraft.version and image at its end offset. */
export interface Snapshot {
  readonly id: SnapshotId;
  readonly sizeBytes: number;
  readonly quorumInfo: QuorumInfo;
  /** A running hash of all batches before the end offset, which stands in for the metadata image. */
  readonly image: number;
}

/** The image of an empty log. */
export const EMPTY_IMAGE = 0x811c9dc5;

/**
 * Returns the image after applying `batch`. An image is a running hash, so equal images imply equal batch
 * sequences, barring collisions.
 */
export function applyBatch(image: number, batch: Batch): number {
  // The multipliers are the FNV prime and a MurmurHash3 constant.
  let hash = Math.imul(image ^ batch.baseOffset, 0x01000193);
  hash = Math.imul(hash ^ batch.endOffset, 0x01000193) ^ (hash >>> 15);
  hash = Math.imul(hash ^ batch.epoch, 0x01000193) ^ (hash >>> 13);
  return Math.imul(hash ^ batch.value, 0x85ebca6b) ^ (hash >>> 16);
}

/** Formats a batch for failure messages. */
export function describeBatch(batch: Batch | null): string {
  if (batch === null) return 'nothing';
  return `${batch.baseOffset}..${batch.endOffset} of epoch ${batch.epoch} (value ${batch.value})`;
}
