import type { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import { combineBatches, isTerminal, type StateBatch } from './state-batches.ts';

export const MAX_COMPLETE_COUNT = 0x7fff_ffff;
export const MAX_EPOCH_HISTORY = 8;

/** Identifies a share partition: one topic partition as consumed by one share group. */
export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

/** The delivery progress of a share partition. Every offset below `startOffset` is finished. */
export interface DeliveryState {
  /** -1 until the partition leader has applied `share.auto.offset.reset`. */
  readonly startOffset: number;
  /** Number of finished offsets at or above `startOffset`, or -1 if unknown. Used to compute the lag. */
  readonly deliveryCompleteCount: number;
  readonly stateBatches: readonly StateBatch[];
}

export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

export interface StoredState extends DeliveryState {
  /** Raised by each initialization; fences leaders that loaded the state before it. */
  readonly stateEpoch: number;
  /** The highest epoch of a partition leader that has read the state; fences earlier leaders. */
  readonly leaderEpoch: number;
  /**
   * The partition's leader epoch at the last write or offset reset, which identifies the log that the offsets
   * refer to. -1 if there are no offsets yet, or if the leader or the coordinator does not support it.
   */
  readonly writerEpoch: number;
  /** The latest epochs of that log, from `writerEpoch` backward. Empty if unknown, as after a reset. */
  readonly epochHistory: readonly EpochStart[];
}

export interface StateWrite extends StoredState {
  /** Replaces the state of an earlier writer epoch instead of merging with it. */
  readonly truncates: boolean;
}

/** The operations of the share coordinator, with the fields that Kafka's requests have for each partition. */
export type StateOperation =
  | { readonly kind: 'initialize'; readonly stateEpoch: number; readonly startOffset: number }
  | { readonly kind: 'read' | 'summarize'; readonly leaderEpoch: number }
  | ({ readonly kind: 'write' } & StateWrite)
  | { readonly kind: 'delete' };

/** The state is present if a `read` or `summarize` succeeded. */
export interface StateResult extends Partial<StoredState> {
  readonly errorCode: ErrorCode;
  readonly errorMessage?: string | null;
}

/** Returns the key that is hashed to a partition of `__share_group_state`, and that FindCoordinator takes. */
export function coordinatorKey({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Returns the state without the offsets at and above `endOffset`, or null if it has none of them. */
export function truncateState(
  state: Pick<DeliveryState, 'startOffset' | 'stateBatches'>,
  endOffset: number,
): DeliveryState | null {
  const batches = combineBatches(state.stateBatches, state.startOffset);
  if (state.startOffset <= endOffset && batches.every(({ lastOffset }) => lastOffset < endOffset))
    return null;
  const stateBatches = batches
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }));
  let finishedCount = 0;
  for (const { firstOffset, lastOffset, deliveryState } of stateBatches)
    if (isTerminal(deliveryState)) finishedCount += lastOffset - firstOffset + 1;
  return {
    startOffset: Math.min(state.startOffset, endOffset),
    deliveryCompleteCount: Math.min(finishedCount, MAX_COMPLETE_COUNT),
    stateBatches,
  };
}
