import { DiskError } from '../../io/disk.ts';
import type { LogCore } from '../log-core.ts';
import { findOffset } from '../read/offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * Accepts the unconfirmed last batch of a replica that becomes the leader in `leaderEpoch` (ADR 57). Unless
 * the batch begins an earlier epoch, it gets this one, so that followers accept it in place of their own.
 */
export function adoptUnconfirmedBatch(core: LogCore, offset: number, leaderEpoch: number): void {
  const { epochs, segments, offsets, scanner, headers } = core;
  const beginsEpoch = epochs.epochOf(offset - 1) < epochs.latestEpoch && epochs.latestEpoch <= leaderEpoch;
  const segment = segments.at(Math.max(segments.floor(offsets.end - 1), 0)) as Segment;
  try {
    if (!beginsEpoch && findOffset(segment, scanner, offsets.end - 1)) {
      segment.writeEpoch(scanner.position, leaderEpoch);
      epochs.assign(leaderEpoch, offset);
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    core.takeOffline(error);
  }
  headers.unconfirmedOffset = null;
  core.resetHeaderEvidence();
}
