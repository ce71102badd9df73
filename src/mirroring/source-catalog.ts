/** Everything but the records of a mirror's source, which is a cluster or a bucket. */
import type { Uuid } from '../base/uuid.ts';
import type { CreateAclsRequest } from '../protocol/messages/create-acls.ts';
import type { MirrorProblem } from '../protocol/mirrors/mirror-status.ts';
import type { SourceOffsets } from './record-source.ts';

/** The source could not be read. The message contains no secrets. */
export class SourceError extends Error {
  override readonly name = 'SourceError';
  readonly code = 'MIRROR_SOURCE_FAILED';
}

export interface SourceTopic {
  readonly name: string;
  /** `ZERO_UUID` if the source has no topic IDs. */
  readonly topicId: Uuid;
  readonly partitionCount: number;
  /** Null if unknown. */
  readonly replicationFactor: number | null;
  /** The effective values, including those inherited from the source's brokers. Null if unreadable. */
  readonly configs: ReadonlyMap<string, string> | null;
  /** Only for a bucket. */
  readonly newestRecordMs?: number;
}

export interface SourceTopics {
  readonly clusterId: string;
  readonly topics: readonly SourceTopic[];
  /** Only for a bucket: when its configs and group offsets were saved. */
  readonly backupMs: number | null;
  readonly problems: readonly MirrorProblem[];
}

export interface SourcePartition extends SourceOffsets {
  readonly topic: string;
  readonly partition: number;
}

export interface SourceGroup {
  readonly groupId: string;
  readonly offsets: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
    readonly metadata: string;
  }[];
}

export interface SourceGroups {
  readonly groups: readonly SourceGroup[];
  /** Includes a blocker if the groups are incomplete. */
  readonly problems: readonly MirrorProblem[];
}

export type SourceAcl = CreateAclsRequest['creations'][number];

/** Every call completes in bounded time, and rejects with a `SourceError`. */
export interface SourceCatalog {
  topics(isSelected: (topic: string) => boolean): Promise<SourceTopics>;
  offsets(topics: readonly SourceTopic[]): Promise<SourcePartition[]>;
  groups(isSelected: (groupId: string) => boolean): Promise<SourceGroups>;
  acls(): Promise<SourceAcl[]>;
  close(): void;
}
