/** How a mirror hands the source's group offsets to a group coordinator. */
import type { ErrorCode } from '../../base/errors.ts';
import type { TopicFence } from './mirror-commands.ts';

export interface CopiedOffset {
  readonly topic: string;
  readonly partition: number;
  /** As committed on the source. */
  readonly offset: number;
  readonly metadata: string;
  /** The mirrored high watermark, which may be stale. The group's offset is not advanced beyond it. */
  readonly endOffset: number;
}

export interface CopiedGroup {
  readonly groupId: string;
  readonly offsets: readonly CopiedOffset[];
}

export interface OffsetCopy {
  readonly mirror: string;
  readonly salt: number;
  /** The topics of all the offsets. */
  readonly topics: readonly TopicFence[];
  /** Reports the conflicts without writing. */
  readonly isPreview: boolean;
  readonly groups: readonly CopiedGroup[];
  /**
   * The partitions of `__consumer_offsets` in which to review all mirrored offsets of the topics. A cutover
   * lowers them to the seals. Before one, those that the source has long ceased to report are deleted.
   */
  readonly clampedShards: readonly number[];
}

/** Why a group's offsets for a topic were not copied. */
export interface OffsetConflict {
  readonly groupId: string;
  readonly topic: string;
  readonly cause: 'active' | 'committed' | 'share-group';
  /** The local offsets relative to the source's. A missing offset is behind. */
  readonly position: 'behind' | 'equal' | 'ahead';
}

export interface OffsetCopyResult {
  /** The first error. Some offsets may have been written nevertheless. */
  readonly errorCode: ErrorCode;
  readonly conflicts: readonly OffsetConflict[];
}
