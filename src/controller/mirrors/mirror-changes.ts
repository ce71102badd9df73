/** What the handlers of all mirror commands share. */
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import { MIRROR_CONFIG } from '../../config/topic-config.ts';
import { ConfigResourceType, type ConfigurationsImage } from '../../metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  MIRROR_RESOURCE_TYPE,
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../metadata/mirrors/mirror-records.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { TopicFence } from '../../protocol/mirrors/mirror-commands.ts';
import {
  isWritablePhase,
  type MirrorPartitionState,
  type MirrorTopicState,
} from '../../protocol/mirrors/mirror-state.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, apiError, type ControllerResult } from '../controller-request.ts';

export type Change = Pick<ControllerResult<null>, 'records' | 'isAtomic' | 'isPartial'>;
export type Outcome = Change | ApiError;
/** Records that must be committed together. */
export type RecordGroup = readonly MetadataRecord[];

export interface AttachedTopic {
  readonly topic: TopicImage;
  readonly state: MirrorTopicState;
}

export const NO_CHANGE: Change = { records: [] };
/** The maximum size of a string in a metadata record. */
export const MAX_VALUE_BYTES = 32_767;
export const ITEMS_PER_STEP = 128;
/** Fits in one batch even with the longest names. */
const MAX_RECORDS_PER_PART = 4096;

/** A null value removes the entry. */
export function stateRecord(path: readonly string[], name: string, value: object | null): MetadataRecord {
  const resource = { resourceType: MIRROR_RESOURCE_TYPE, resourceName: path.join('/') };
  return metadataRecord('ConfigRecord', { ...resource, name, value: value && JSON.stringify(value) });
}

/** Makes a topic read-only or, if `mirror` is null, writable. */
export function markerRecord(topic: string, mirror: string | null): MetadataRecord {
  const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: topic };
  return metadataRecord('ConfigRecord', { ...resource, name: MIRROR_CONFIG, value: mirror });
}

/** The mirror that writes a read-only topic. */
export function mirrorOf({ state }: ControllerContext, topic: string): string | undefined {
  return state.image.configs.of(ConfigResourceType.TOPIC, topic).get(MIRROR_CONFIG);
}

export function attachedTopic(
  context: ControllerContext,
  mirror: string,
  name: string,
): AttachedTopic | null {
  const { configs, topics } = context.state.image;
  const state = mirrorTopicState(configs, mirror, name);
  const topic = topics.byName(name);
  return state !== null && topic?.id === state.topicId ? { topic, state } : null;
}

/** Returns null unless the topic is read-only and matches the fence. */
export function fencedTopic(
  context: ControllerContext,
  mirror: string,
  fence: TopicFence,
): AttachedTopic | null {
  const attached = attachedTopic(context, mirror, fence.topic);
  if (attached === null || isWritablePhase(attached.state.phase)) return null;
  return attached.topic.id === fence.topicId && attached.state.generation === fence.generation
    ? attached
    : null;
}

export function staleError(topic: string): ApiError {
  return apiError(ErrorCode.INVALID_UPDATE_VERSION, `Topic ${topic} was deleted or has changed its phase.`);
}

/**
 * Takes as many groups of small records as fit in one atomic batch. The command is then handled again for the
 * rest, so `groups` must omit what has already been applied.
 */
export function* nextPart(groups: Iterable<RecordGroup>): Steps<Change> {
  const records: MetadataRecord[] = [];
  let count = 0;
  for (const group of groups) {
    if (records.length >= MAX_RECORDS_PER_PART) return { records, isAtomic: true, isPartial: true };
    for (const record of group) records.push(record);
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
  return { records, isAtomic: true };
}

export function* removeEntries(
  configs: ConfigurationsImage,
  ...path: [string] | [string, string]
): IterableIterator<RecordGroup> {
  for (const name of mirrorEntries(configs, ...path).keys()) yield [stateRecord(path, name, null)];
}

/** Appends a record for each partition that `change` modifies. Its version fences the leader's updates. */
export function* changePartitionStates(
  { state }: ControllerContext,
  path: [mirror: string, topic: string],
  records: MetadataRecord[],
  change: (current: MirrorPartitionState, partition: number) => Partial<MirrorPartitionState> | null,
): Steps<void> {
  let count = 0;
  for (const [partition, text] of mirrorEntries(state.image.configs, ...path)) {
    const current = parsePartitionState(text);
    const changed = change(current, Number(partition));
    if (changed !== null)
      records.push(stateRecord(path, partition, { ...current, ...changed, version: current.version + 1 }));
    if (count++ % ITEMS_PER_STEP === 0) yield;
  }
}

/**
 * The records that follow a topic's RemoveTopicRecord. If a failover loses some, attaching the topic again or
 * deleting the mirror removes the leftovers.
 */
export function* deletedTopicRecords(
  context: ControllerContext,
  topic: string,
): IterableIterator<MetadataRecord> {
  const { configs } = context.state.image;
  for (const mirror of mirrorEntries(configs).keys()) {
    for (const group of removeEntries(configs, mirror, topic)) yield* group;
    const state = mirrorTopicState(configs, mirror, topic);
    if (state !== null && !isWritablePhase(state.phase)) yield stateRecord([mirror], topic, null);
  }
}
