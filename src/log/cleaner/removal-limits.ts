/** Decides which expired tombstones and markers the other replicas no longer need (ADR 74). */
import type { LogCore } from '../log-core.ts';

export interface RemovalLimits {
  /** Tombstones and markers from this offset on are kept. */
  readonly endOffset: number;
  /** Markers with a later delete horizon are kept too. */
  readonly markerHorizonMs: number;
}

export const KEEP_ALL: RemovalLimits = { endOffset: 0, markerHorizonMs: -Infinity };

/**
 * A commit marker is obsolete once later records have superseded those of its transaction. A log that was
 * copied from another replica does not show where those records are. The markers that have expired at a pass
 * are therefore removed once the other replicas have compacted up to the log end offset of that time.
 * @param peerOffset the lowest first dirty offset of the other replicas, which must all be in sync
 */
export function advanceRemovalLimits(core: LogCore, peerOffset: number, nowMs: number): RemovalLimits {
  const { offsets, pendingRemoval } = core;
  const isPendingDue = pendingRemoval !== null && peerOffset >= pendingRemoval.endOffset;
  if (pendingRemoval === null || isPendingDue)
    core.pendingRemoval = { endOffset: offsets.end, markerHorizonMs: nowMs };
  return {
    endOffset: peerOffset,
    markerHorizonMs: isPendingDue ? pendingRemoval.markerHorizonMs : -Infinity,
  };
}
