/** The state that a tiered partition must reach once faults and writes have stopped. */
import { SegmentState } from '../../../src/tiering/metadata/remote-segment.ts';
import { lastBelow, lineageOf } from '../../tiering/partition-history.ts';
import type { ReplicaState } from '../../tiering/replica-tracker.ts';
import { describeBatch } from '../replication/replica-comparator.ts';
import { retentionLimit } from './retention-limit.ts';
import { isReadable } from './segment-ledger.ts';
import type { TieredPartitionChecker } from './tiered-partition.ts';

export const CATCH_UP = 'uploads and retention catch up after healing';
export const NO_ORPHANS = 'no orphaned object remains';
export const EMPTY_BUCKET = 'deleted topics leave no objects';

/** Time retention must have deleted what expired this long ago. */
const RETENTION_GRACE_MS = 1_000;

export function findDivergence(
  { replicas, history }: TieredPartitionChecker,
  leader: ReplicaState,
): string | null {
  if (leader.log.lastStableOffset < leader.endOffset) return `${history.name} has unstable records`;
  for (const { name, state } of replicas) {
    if (state === null) continue;
    const isEmpty = state.startOffset === state.endOffset || leader.startOffset === leader.endOffset;
    if (state.endOffset !== leader.endOffset || (!isEmpty && state.last !== leader.last))
      return `${name} does not end with the leader's last batch`;
    if (state.startOffset < leader.startOffset) return `${name} starts below the leader's log start offset`;
  }
  return null;
}

/** Describes a sealed segment that is still to be uploaded, or a segment that retention must delete. */
export function findBacklog(
  partition: TieredPartitionChecker,
  leader: ReplicaState,
  nowMs: number,
): string | null {
  const { ledger, history, plan, replicas } = partition;
  const sealed = lastBelow(leader.last, leader.log.segments.at(-1)?.baseOffset ?? 0);
  const missing = lineageOf(sealed, leader.startOffset).find((batch) => !ledger.has(batch));
  if (missing !== undefined) return `${describeBatch(missing)} of ${history.name} is not remote`;
  const dueMs = nowMs - RETENTION_GRACE_MS;
  const retained = lineageOf(leader.last, leader.startOffset);
  const limit = Math.max(leader.startOffset, retentionLimit(retained, plan, dueMs));
  for (const segment of ledger.segments.values()) {
    const isInLog =
      segment.endOffset <= leader.startOffset || retained.some((b) => b === segment.batches.at(-1));
    if (isReadable(segment) && isInLog && segment.endOffset <= limit)
      return `${segment.name} has not been deleted, although only offsets from ${limit} are retained`;
  }
  for (const { name, state } of replicas) {
    const second = state?.log.segments[1];
    if (state === null || second === undefined) continue;
    const local = lineageOf(state.last, state.localStartOffset);
    const isRemote = local.every((batch) => batch.offset >= second.baseOffset || ledger.has(batch));
    if (isRemote && second.baseOffset <= retentionLimit(local, plan.local, dueMs))
      return `${name} still has its segment below offset ${second.baseOffset}`;
  }
  return null;
}

/** @param isTiered if not, finished segments are orphans too */
export function findOrphan({ ledger }: TieredPartitionChecker, isTiered: boolean): string | null {
  for (const segment of ledger.segments.values()) {
    const { name, state, objects } = segment;
    if (objects.size > 0 && !(isTiered && state === SegmentState.COPY_FINISHED))
      return `${name} is in state ${state} and has [${[...objects].join(', ')}]`;
  }
  return null;
}
