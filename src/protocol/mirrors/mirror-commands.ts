/** Changes of mirror state. They are idempotent, and the controller applies large ones in several batches. */
import type { Uuid } from '../../base/uuid.ts';
import type { CreateAclsRequest } from '../messages/create-acls.ts';
import type { MirrorPartitionState, OffsetRange } from './mirror-state.ts';

/** Null selects all read-only topics and, for `pause` and `resume`, the mirror itself. */
type Topics = readonly string[] | null;
type Configs = Readonly<Record<string, string>>;

/** Applies only to a stop with exactly this cause and `loss`, which the operator has seen. */
export interface AcceptedLoss extends OffsetRange {
  readonly topic: string;
  readonly partition: number;
  readonly cause: string;
}

/** A partition that had caught up before a comparison began, and has passed it. */
export interface VerifiedCopy {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly unverifiedMs: number;
}

export type OperatorCommand = { readonly mirror: string } & (
  | { readonly type: 'create'; readonly sourceClusterId: string; readonly settings: Configs }
  | { readonly type: 'alter'; readonly settings: Readonly<Record<string, string | null>> }
  | { readonly type: 'pause'; readonly topics: Topics }
  /** Without `acceptedLosses`, also retries the stopped partitions. With them, other stops remain. */
  | { readonly type: 'resume'; readonly topics: Topics; readonly acceptedLosses: readonly AcceptedLoss[] }
  /** Ignores the partitions that have crossed another compaction gap since. */
  | { readonly type: 'mark-verified'; readonly copies: readonly VerifiedCopy[] }
  /** Rejected while the mirror has read-only topics, unless they are deleted with it. */
  | { readonly type: 'delete'; readonly deletesTopics: boolean }
);

export interface TopicAttachment {
  readonly topic: string;
  readonly sourceTopicId: Uuid;
  readonly partitionCount: number;
  /** -1 for the default. */
  readonly replicationFactor: number;
  readonly configs: Configs;
  readonly sourceDeleteRetentionMs: number | null;
  /** Attaches an existing topic, whose partitions must end at these offsets. */
  readonly adoption: {
    readonly topicId: Uuid;
    readonly endOffsets: readonly number[];
    /** When the source had nothing beyond them. Null unless it is a failback. */
    readonly syncedMs: number | null;
  } | null;
}

/** A command applies only while the topic has this ID and generation. */
export interface TopicFence {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly generation: number;
}

/** Also applies only in the current leader epoch, and if `state.version` is the next one. */
export interface PartitionUpdate extends TopicFence {
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly state: MirrorPartitionState;
}

export interface TopicUpdate extends TopicFence {
  readonly partitionCount: number;
  /** The configs that are not listed stay unchanged. */
  readonly configs: Configs;
  readonly sourceDeleteRetentionMs: number | null;
}

/** Requires ClusterAction, and applies only to the mirror with this salt. */
export type BrokerCommand = { readonly mirror: string; readonly salt: number } & (
  | ({ readonly type: 'attach-topic' } & TopicAttachment)
  | ({ readonly type: 'update-topic' } & TopicUpdate)
  /** Stale updates are ignored, and do not fail the others. */
  | { readonly type: 'update-partitions'; readonly updates: readonly PartitionUpdate[] }
  /** The complete selection. Removes the ACLs that this mirror created and that are no longer listed. */
  | { readonly type: 'set-acls'; readonly acls: CreateAclsRequest['creations'] }
  | {
      readonly type: 'begin-cutover';
      readonly mode: 'promote' | 'failover';
      readonly topics: readonly TopicFence[];
    }
  /** Requires that every partition is sealed in its current leader epoch. Makes the topics writable. */
  | { readonly type: 'complete-cutover'; readonly topics: readonly TopicFence[] }
  | { readonly type: 'roll-back'; readonly topics: readonly TopicFence[]; readonly reason: string }
);

export type MirrorCommand = OperatorCommand | BrokerCommand;

export type CommandOf<T extends MirrorCommand['type']> = Extract<MirrorCommand, { readonly type: T }>;
