/** The state of mirrors, as the metadata log stores it (ADR 70). Times are wall-clock times. */
import type { Uuid } from '../../base/uuid.ts';

export interface MirrorDefinition {
  readonly name: string;
  /** Below 2^52. Shifts the producer IDs, and distinguishes this mirror from an earlier one of its name. */
  readonly salt: number;
  /** Pinned at creation. Empty for a bucket that does not name its cluster. */
  readonly sourceClusterId: string;
  /** Mirror settings and client properties. Secrets are config provider references. */
  readonly settings: Readonly<Record<string, string>>;
  readonly isPaused: boolean;
  readonly createdMs: number;
}

/**
 * | phase        | clients can write | next phases                         |
 * | ------------ | ----------------- | ----------------------------------- |
 * | mirroring    | no                | promoting, failing-over             |
 * | promoting    | no                | promoted, failing-over, mirroring   |
 * | failing-over | no                | failed-over                         |
 * | promoted     | yes               |                                     |
 * | failed-over  | yes               |                                     |
 */
export type MirrorPhase = 'mirroring' | 'promoting' | 'failing-over' | 'promoted' | 'failed-over';

export interface MirrorTopicState {
  readonly topicId: Uuid;
  /** `ZERO_UUID` if the source has no topic IDs. */
  readonly sourceTopicId: Uuid;
  readonly phase: MirrorPhase;
  /** Increases with every phase change, which fences the decisions of earlier phases. */
  readonly generation: number;
  readonly isPaused: boolean;
  readonly attachedMs: number;
  /** The source's `delete.retention.ms`, or null if the source does not compact the topic. */
  readonly sourceDeleteRetentionMs: number | null;
  /** Why the last promotion was rolled back. */
  readonly rollbackReason: string | null;
}

/** From `startOffset` on, the batches of this or a later local leader epoch had `sourceEpoch`. */
export type SourceEpoch = readonly [localEpoch: number, startOffset: number, sourceEpoch: number];

export type StopCause =
  | 'source-truncated'
  | 'source-recreated'
  | 'source-cluster-changed'
  | 'records-expired'
  | 'tombstones-expired'
  | 'source-leader-changed'
  | 'source-leader-returned'
  | 'old-message-format'
  | 'destination-differs';

/** The end offset is exclusive. */
export interface OffsetRange {
  readonly startOffset: number;
  readonly endOffset: number;
}

/** The most recent range of skipped offsets. */
export interface SkippedOffsets extends OffsetRange {
  /** The last few ranges before it, oldest first. */
  readonly earlier: readonly OffsetRange[];
  /** The number of all offsets that were ever skipped. */
  readonly totalCount: number;
}

export interface MirrorStop {
  readonly cause: StopCause;
  /** Names the cause and the operator's options. */
  readonly message: string;
  /** The offsets that `resume --accept-loss` gives up on, or null if it does not apply. */
  readonly loss: OffsetRange | null;
  /**
   * Set by the controller. The leader then clears the stop. Without a `loss`, it first validates the source,
   * so that a failover cannot forget a divergence.
   */
  readonly isAccepted: boolean;
}

export interface OpenTransaction {
  /** As the source knows it, modulo 2^52. */
  readonly sourceProducerId: number;
  readonly firstOffset: number;
}

/** Where a leader has stopped copying for a promotion or a failover. */
export interface MirrorSeal {
  /** The topic's generation while it was promoting or failing over. */
  readonly generation: number;
  /** The leader epoch in which the seal was completed, or -1 while abort markers are being written. */
  readonly leaderEpoch: number;
  /** The leader epoch in which sealing began, and the log end offset then. No later epoch has copies. */
  readonly origin: { readonly leaderEpoch: number; readonly endOffset: number };
  /** The promotion offset: every record below it was copied from the source. */
  readonly endOffset: number;
  /** The last known high watermark of the source, or null if this leader never reached the source. */
  readonly sourceEndOffset: number | null;
  /** A failover aborts them, and a promotion is rolled back. Lists the first 200. */
  readonly openTransactions: readonly OpenTransaction[];
  readonly openTransactionCount: number;
}

export interface MirrorPartitionState {
  /** Every update must increase it by exactly one. */
  readonly version: number;
  /** Where copying began, or null until it has. */
  readonly startOffset: number | null;
  /** If the topic existed before the mirror, the offset at which its log must end. */
  readonly adoptedOffset: number | null;
  /** The most recent entries, oldest first. */
  readonly epochs: readonly SourceEpoch[];
  /** Everything that the source had at `timeMs` is below `offset`, and was replicated here. */
  readonly synced: { readonly offset: number; readonly timeMs: number } | null;
  /** When copying began or, for an adopted log, since when it may have been behind. */
  readonly startedMs: number | null;
  /** The source broker of the initial copy, or -1 if it had several. Kept only for a compacted topic. */
  readonly sourceBrokerId: number | null;
  /** The last epoch of that broker's unbroken leadership. An operator can clear it after a stop. */
  readonly sourceLeaderEpoch: number | null;
  readonly skipped: SkippedOffsets | null;
  /** An operator has accepted that tombstones below this offset may be missing. */
  readonly uncheckedEndOffset: number;
  /** When that was accepted, or 0. */
  readonly acceptedMs: number;
  /** When the copy crossed a compaction gap. A verification that follows a later sync point clears it. */
  readonly unverifiedMs: number | null;
  readonly stop: MirrorStop | null;
  readonly seal: MirrorSeal | null;
}

export const INITIAL_PARTITION_STATE: MirrorPartitionState = {
  version: 0,
  startOffset: null,
  adoptedOffset: null,
  epochs: [],
  synced: null,
  startedMs: null,
  sourceBrokerId: null,
  sourceLeaderEpoch: null,
  skipped: null,
  uncheckedEndOffset: 0,
  acceptedMs: 0,
  unverifiedMs: null,
  stop: null,
  seal: null,
};

export function isWritablePhase(phase: MirrorPhase): boolean {
  return phase === 'promoted' || phase === 'failed-over';
}
