/**
 * The group offsets that a mirror copies. While a topic is read-only, they expire only when the mirror
 * requests it after reading the source, so that they outlast an outage of any length.
 */
import { ErrorCode } from '../../../base/errors.ts';
import {
  ConfigResourceType,
  type ConfigurationsImage,
} from '../../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import {
  mirrorDefinition,
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../../metadata/mirrors/mirror-records.ts';
import {
  isWritablePhase,
  type MirrorPartitionState,
  type MirrorTopicState,
} from '../../../protocol/mirrors/mirror-state.ts';
import type {
  CopiedGroup,
  CopiedOffset,
  OffsetConflict,
  OffsetCopy,
} from '../../../protocol/mirrors/offset-copy.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import {
  type CoordinatorResult,
  errorResult,
  nonAtomicWriteResult,
} from '../../runtime/coordinator-result.ts';
import { GROUP_MEMORY_FULL } from '../group-admission.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import { type OffsetKey, offsetCommitRecord, offsetTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import { isOfDeletedTopic, type OffsetAndMetadata } from './offset-and-metadata.ts';

/** An unchanged offset gets a new timestamp after this fraction of `offsets.retention.minutes`. */
const RENEWAL_FRACTION = 0.1;
const MAX_RECORDS_PER_CLAMP = 2000;
const FENCED = ErrorCode.FENCED_STATE_EPOCH;

/** Executes one `OffsetCopy`. Every operation is fenced by the coordinator's metadata at that moment. */
export class MirroredOffsets {
  readonly #request: OffsetCopy;
  readonly #topics = new Map<string, MirrorTopicState>();
  #checkedImage: MetadataImage | null = null;

  constructor(request: OffsetCopy) {
    this.#request = request;
  }

  copy(state: GroupState, { groupId, offsets }: CopiedGroup): CoordinatorResult<OffsetConflict[]> {
    if (!this.#isCurrent(state.metadata())) return errorResult(FENCED);
    const records: CoordinatorRecord[] = [];
    const conflicts = new Map<string, OffsetConflict>();
    let grows = false;
    for (const copied of offsets) {
      const key = { groupId, topic: copied.topic, partition: copied.partition };
      const topic = this.#topics.get(key.topic);
      if (
        topic === undefined ||
        state.metadata().topics.partition(topic.topicId, key.partition) === undefined
      )
        return errorResult(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      const stored = state.offsets.get(key);
      const local = stored !== undefined && isOfDeletedTopic(stored, topic.topicId) ? undefined : stored;
      const cause = this.#conflictCause(state, key, topic, local);
      if (cause === null) {
        grows ||= stored === undefined;
        const updated = updatedOffset(state, topic, copied, local);
        if (updated !== null && !this.#request.isPreview) records.push(offsetCommitRecord(key, updated));
        continue;
      }
      const position = positionOf(local, copied);
      if (position === 'behind' || (conflicts.get(key.topic)?.position ?? 'equal') === 'equal')
        conflicts.set(key.topic, { groupId, topic: key.topic, cause, position });
    }
    if (grows && !admit(state, groupId)) return errorResult(GROUP_MEMORY_FULL.errorCode);
    return nonAtomicWriteResult(records, [...conflicts.values()]);
  }

  /** See `OffsetCopy.clampedShards`. Responds with false if it must be called again. */
  clamp(state: GroupState): CoordinatorResult<boolean> {
    const image = state.metadata();
    if (!this.#isCurrent(image)) return errorResult(FENCED);
    const records: CoordinatorRecord[] = [];
    for (const [key, offset, topic] of this.#mirroredOffsets(state)) {
      if (records.length >= MAX_RECORDS_PER_CLAMP) return nonAtomicWriteResult(records, false);
      if (topic.phase === 'mirroring') {
        if (ageOf(state, offset) >= 1 && !isInUse(state, key)) records.push(offsetTombstone(key));
        continue;
      }
      const { seal } = this.#partitionState(image.configs, key);
      if (seal?.generation !== topic.generation) return errorResult(FENCED);
      const committedOffset = Math.min(offset.committedOffset, seal.endOffset);
      const isLowered = committedOffset < offset.committedOffset;
      // A later record would supersede the transaction's offset.
      if (state.offsets.hasPending(key)) {
        if (isLowered) return errorResult(ErrorCode.UNSTABLE_OFFSET_COMMIT);
      } else if (isLowered || ageOf(state, offset) >= RENEWAL_FRACTION) {
        const commitTimestampMs = state.context.wallMs;
        records.push(offsetCommitRecord(key, { ...offset, committedOffset, commitTimestampMs }));
      }
    }
    return nonAtomicWriteResult(records, true);
  }

  *#mirroredOffsets(state: GroupState): IterableIterator<[OffsetKey, OffsetAndMetadata, MirrorTopicState]> {
    for (const [groupId, topics] of state.offsets.byGroup.view()) {
      for (const [name, partitions] of topics) {
        const topic = this.#topics.get(name);
        if (topic === undefined) continue;
        for (const [partition, offset] of partitions)
          if (offset.isMirrored === true && offset.topicId === topic.topicId)
            yield [{ groupId, topic: name, partition }, offset, topic];
      }
    }
  }

  #isCurrent(image: MetadataImage): boolean {
    if (image === this.#checkedImage) return true;
    const { mirror, salt, topics, isPreview } = this.#request;
    const definition = mirrorDefinition(image.configs, mirror);
    if (definition?.salt !== salt) return false;
    for (const { topic, topicId, generation } of topics) {
      const state = mirrorTopicState(image.configs, mirror, topic);
      if (state?.topicId !== topicId || image.topics.byName(topic)?.id !== topicId) return false;
      if (state.generation !== generation || isWritablePhase(state.phase)) return false;
      if (state.phase === 'mirroring' && (definition.isPaused || state.isPaused) && !isPreview) return false;
      this.#topics.set(topic, state);
    }
    this.#checkedImage = image;
    return true;
  }

  #conflictCause(
    state: GroupState,
    key: OffsetKey,
    topic: MirrorTopicState,
    local: OffsetAndMetadata | undefined,
  ): OffsetConflict['cause'] | null {
    if (state.groups.get(key.groupId)?.type === 'share') return 'share-group';
    if (isInUse(state, key)) return 'active';
    if (local === undefined || local.isMirrored === true) return null;
    // Only an adopted topic can have earlier commits, so the others do not depend on two nodes' clocks.
    const isEarlier =
      local.commitTimestampMs < topic.attachedMs &&
      this.#partitionState(state.metadata().configs, key).adoptedOffset !== null;
    return isEarlier ? null : 'committed';
  }

  #partitionState(configs: ConfigurationsImage, { topic, partition }: OffsetKey): MirrorPartitionState {
    return parsePartitionState(mirrorEntries(configs, this.#request.mirror, topic).get(String(partition)));
  }
}

/** Even in a group that has long been empty, a mirrored offset is retained from when it was written. */
export function isMirroredOffsetRetained(
  state: GroupState,
  topic: string,
  offset: OffsetAndMetadata,
): boolean {
  const { configs, topics } = state.metadata();
  const isReadOnly = configs.of(ConfigResourceType.TOPIC, topic).has('odradek.mirror');
  return (isReadOnly && topics.byName(topic)?.id === offset.topicId) || ageOf(state, offset) < 1;
}

/** As a fraction of the retention time. */
function ageOf({ context, config }: GroupState, offset: OffsetAndMetadata): number {
  return (context.wallMs - offset.commitTimestampMs) / config.offsetsRetentionMs;
}

function isInUse({ groups, offsets }: GroupState, key: OffsetKey): boolean {
  const group = groups.get(key.groupId);
  return (group?.isEmpty === false && group.isSubscribedTo(key.topic)) || offsets.hasPending(key);
}

function admit({ groups, context }: GroupState, groupId: string): boolean {
  if (groups.has(groupId)) return context.memory.admitGrowth();
  return groups.size < GROUP_LIMITS.groupsPerShard && context.memory.admitNew();
}

/** Returns null if the local offset is up to date. */
function updatedOffset(
  state: GroupState,
  { topicId, phase }: MirrorTopicState,
  { offset, metadata, endOffset }: CopiedOffset,
  local: OffsetAndMetadata | undefined,
): OffsetAndMetadata | null {
  const previous = local?.isMirrored === true ? local : undefined;
  // A stale high watermark must not move the group back, but a seal is exact.
  const limit = phase === 'mirroring' ? Math.max(endOffset, previous?.committedOffset ?? 0) : endOffset;
  const committedOffset = Math.min(offset, limit);
  const isUnchanged = previous?.committedOffset === committedOffset && previous.metadata === metadata;
  if (isUnchanged && ageOf(state, previous) < RENEWAL_FRACTION) return null;
  return {
    recordOffset: -1,
    committedOffset,
    // A consumer would wait for the source's leader epoch to appear here.
    leaderEpoch: -1,
    metadata,
    commitTimestampMs: state.context.wallMs,
    expireTimestampMs: -1,
    topicId,
    isMirrored: true,
  };
}

function positionOf(local: OffsetAndMetadata | undefined, source: CopiedOffset): OffsetConflict['position'] {
  const offset = local?.committedOffset ?? 0;
  if (offset > source.offset) return 'ahead';
  return offset < Math.min(source.offset, source.endOffset) ? 'behind' : 'equal';
}
