import type { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { StateBatch } from './state-batches.ts';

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

export interface StoredState extends DeliveryState {
  /** Raised by each initialization; fences leaders that loaded the state before it. */
  readonly stateEpoch: number;
  /** The highest epoch of a partition leader that has read the state; fences earlier leaders. */
  readonly leaderEpoch: number;
}

/** The operations of the share coordinator, with the fields that Kafka's requests have for each partition. */
export type StateOperation =
  | { readonly kind: 'initialize'; readonly stateEpoch: number; readonly startOffset: number }
  | { readonly kind: 'read' | 'summarize'; readonly leaderEpoch: number }
  | ({ readonly kind: 'write' } & StoredState)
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
