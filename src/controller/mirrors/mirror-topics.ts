/** The commands with which brokers attach topics to a mirror and keep their state current. */
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import {
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../metadata/mirrors/mirror-records.ts';
import { isBrokerOwnedTopic } from '../../metadata/topics/internal-topics.ts';
import { MAX_NEW_PARTITIONS } from '../../metadata/topics/topic-limits.ts';
import { isValidTopicName } from '../../metadata/topics/topic-names.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { CommandOf } from '../../protocol/mirrors/mirror-commands.ts';
import {
  INITIAL_PARTITION_STATE,
  isWritablePhase,
  type MirrorDefinition,
  type MirrorTopicState,
} from '../../protocol/mirrors/mirror-state.ts';
import { setTopicConfigs } from '../configs/alter-configs.ts';
import type { ControllerContext } from '../controller-context.ts';
import { apiError } from '../controller-request.ts';
import { addPartitions, createTopics } from '../topics/topic-requests.ts';
import {
  fencedTopic,
  ITEMS_PER_STEP,
  markerRecord,
  MAX_VALUE_BYTES,
  mirrorOf,
  nextPart,
  NO_CHANGE,
  type Outcome,
  type RecordGroup,
  removeEntries,
  staleError,
  stateRecord,
} from './mirror-changes.ts';

type Attachment = CommandOf<'attach-topic'>;

/** Bounds what a faulty source can make the controller create. */
const MAX_PARTITIONS = 200_000;
const TOO_MANY_PARTITIONS = apiError(
  ErrorCode.POLICY_VIOLATION,
  `A mirror topic can have at most ${MAX_PARTITIONS} partitions.`,
);

/** The topic becomes read-only in the batch that creates or adopts it. Further partitions may follow. */
export function* attachTopic(
  context: ControllerContext,
  definition: MirrorDefinition,
  command: Attachment,
): Steps<Outcome> {
  const { mirror, topic: name, adoption } = command;
  const { configs, topics } = context.state.image;
  if (!isValidTopicName(name) || isBrokerOwnedTopic(name))
    return apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, `Topic name ${name} is invalid or reserved.`);
  if (command.partitionCount > MAX_PARTITIONS) return TOO_MANY_PARTITIONS;
  const topic = topics.byName(name);
  const state = mirrorTopicState(configs, mirror, name);
  if (state !== null && isWritablePhase(state.phase))
    return apiError(ErrorCode.TOPIC_ALREADY_EXISTS, `Mirror ${mirror} has already made ${name} writable.`);
  if (topic !== undefined && state?.topicId === topic.id && state.sourceTopicId === command.sourceTopicId)
    return yield* grow(context, topic, command.partitionCount);
  const owner = mirrorOf(context, name);
  if (owner !== undefined)
    return apiError(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic ${name} already exists in mirror ${owner}.`);
  if (definition.isPaused) return apiError(ErrorCode.INVALID_UPDATE_VERSION, `Mirror ${mirror} is paused.`);
  if (adoption === null) return yield* createTopic(context, command);
  if (topic?.id !== adoption.topicId) return staleError(name);
  return yield* adoptTopic(context, command, topic, adoption.endOffsets);
}

export function* updateTopic(context: ControllerContext, command: CommandOf<'update-topic'>): Steps<Outcome> {
  const { mirror, topic: name, sourceDeleteRetentionMs } = command;
  const attached = fencedTopic(context, mirror, command);
  if (attached === null) return staleError(name);
  if (command.partitionCount > MAX_PARTITIONS) return TOO_MANY_PARTITIONS;
  const records = setTopicConfigs(context, name, configList(command));
  if ('errorCode' in records) return records;
  if (attached.state.sourceDeleteRetentionMs !== sourceDeleteRetentionMs)
    records.push(stateRecord([mirror], name, { ...attached.state, sourceDeleteRetentionMs }));
  const growth = yield* grow(context, attached.topic, command.partitionCount);
  return 'errorCode' in growth
    ? growth
    : { ...growth, records: [...records, ...growth.records], isAtomic: true };
}

export function* updatePartitions(
  context: ControllerContext,
  { mirror, updates }: CommandOf<'update-partitions'>,
): Steps<Outcome> {
  const records = new Map<string, MetadataRecord>();
  for (const [i, update] of updates.entries()) {
    if ((i + 1) % ITEMS_PER_STEP === 0) yield;
    const { topic, partition, leaderEpoch, state } = update;
    const key = `${topic}-${partition}`;
    if (fencedTopic(context, mirror, update)?.topic.partition(partition)?.leaderEpoch !== leaderEpoch)
      continue;
    const text = mirrorEntries(context.state.image.configs, mirror, topic).get(String(partition));
    if (state.version !== parsePartitionState(text).version + 1 || records.has(key)) continue;
    if (Buffer.byteLength(JSON.stringify(state)) > MAX_VALUE_BYTES)
      return apiError(ErrorCode.INVALID_REQUEST, `The state of ${key} exceeds ${MAX_VALUE_BYTES} bytes.`);
    records.set(key, stateRecord([mirror, topic], String(partition), state));
  }
  return { records: [...records.values()] };
}

function* createTopic(context: ControllerContext, command: Attachment): Steps<Outcome> {
  const { mirror, topic: name, partitionCount, replicationFactor } = command;
  const leftovers = yield* nextPart(removeEntries(context.state.image.configs, mirror, name));
  if (leftovers.records.length > 0) return { ...leftovers, isPartial: true };
  const numPartitions = Math.min(partitionCount, MAX_NEW_PARTITIONS);
  const request = {
    topics: [{ name, numPartitions, replicationFactor, assignments: [], configs: configList(command) }],
    timeoutMs: 0,
    validateOnly: false,
  };
  const { records, response } = yield* createTopics(context, request, partitionCount);
  const { errorCode = ErrorCode.NONE, errorMessage, topicId = ZERO_UUID } = response.topics[0] ?? {};
  if (errorCode !== ErrorCode.NONE) return apiError(errorCode, errorMessage);
  return {
    records: records.toSpliced(1, 0, ...attachmentRecords(context, command, topicId)),
    isAtomic: true,
    isPartial: numPartitions < partitionCount,
  };
}

function* adoptTopic(
  context: ControllerContext,
  command: Attachment,
  topic: TopicImage,
  endOffsets: readonly number[],
): Steps<Outcome> {
  if (endOffsets.length !== topic.partitionCount || command.partitionCount < topic.partitionCount)
    return apiError(
      ErrorCode.INVALID_PARTITIONS,
      `Cannot adopt ${topic.name}: its ${topic.partitionCount} partition(s) do not match the source's.`,
    );
  const configRecords = setTopicConfigs(context, topic.name, configList(command));
  if ('errorCode' in configRecords) return configRecords;
  // Partition states have no effect until the topic is attached, so they can precede it in several parts.
  const states = yield* nextPart(adoptedStates(context, command, endOffsets));
  if (states.isPartial === true) return states;
  return {
    records: [...states.records, ...attachmentRecords(context, command, topic.id), ...configRecords],
    isAtomic: true,
    isPartial: topic.partitionCount < command.partitionCount,
  };
}

function* adoptedStates(
  context: ControllerContext,
  { mirror, topic, adoption }: Attachment,
  endOffsets: readonly number[],
): IterableIterator<RecordGroup> {
  const entries = mirrorEntries(context.state.image.configs, mirror, topic);
  for (const partition of entries.keys())
    if (Number(partition) >= endOffsets.length) yield [stateRecord([mirror, topic], partition, null)];
  for (const [partition, adoptedOffset] of endOffsets.entries()) {
    const state = {
      ...INITIAL_PARTITION_STATE,
      version: 1,
      adoptedOffset,
      startedMs: adoption?.syncedMs ?? null,
    };
    const isStored = entries.get(String(partition)) === JSON.stringify(state);
    yield isStored ? [] : [stateRecord([mirror, topic], String(partition), state)];
  }
}

function attachmentRecords(context: ControllerContext, command: Attachment, topicId: Uuid): RecordGroup {
  const { mirror, topic, sourceTopicId, sourceDeleteRetentionMs } = command;
  const state: MirrorTopicState = {
    topicId,
    sourceTopicId,
    phase: 'mirroring',
    generation: 0,
    isPaused: false,
    attachedMs: context.wallMs(),
    sourceDeleteRetentionMs,
    rollbackReason: null,
  };
  return [stateRecord([mirror], topic, state), markerRecord(topic, mirror)];
}

function* grow(context: ControllerContext, topic: TopicImage, partitionCount: number): Steps<Outcome> {
  if (partitionCount <= topic.partitionCount) return NO_CHANGE;
  const count = Math.min(partitionCount, topic.partitionCount + MAX_NEW_PARTITIONS);
  const records = yield* addPartitions(
    context,
    { name: topic.name, count, assignments: null },
    MAX_NEW_PARTITIONS,
  );
  return 'errorCode' in records ? records : { records, isAtomic: true, isPartial: count < partitionCount };
}

function configList({ configs }: Pick<Attachment, 'configs'>): { name: string; value: string }[] {
  return Object.entries(configs).map(([name, value]) => ({ name, value }));
}
