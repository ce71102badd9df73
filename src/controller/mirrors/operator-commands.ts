import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import { checkSecrets } from '../../config/mirror/mirror-secrets.ts';
import { alteredSettings, parseMirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { parseConfigResourceKey } from '../../metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  MIRROR_RESOURCE_TYPE,
  mirrorEntries,
  parsePartitionState,
} from '../../metadata/mirrors/mirror-records.ts';
import type { AcceptedLoss, CommandOf } from '../../protocol/mirrors/mirror-commands.ts';
import type { MirrorDefinition } from '../../protocol/mirrors/mirror-state.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, apiError } from '../controller-request.ts';
import {
  attachedTopic,
  changePartitionStates,
  MAX_VALUE_BYTES,
  mirrorOf,
  nextPart,
  NO_CHANGE,
  type Outcome,
  type RecordGroup,
  removeEntries,
  stateRecord,
} from './mirror-changes.ts';
import { hasMarker, MIRRORS_MARKER } from '../../metadata/features/supported-features.ts';
import { checkDeletionPolicy } from '../configs/policy-checks.ts';

type Settings = MirrorDefinition['settings'];

const VALID_NAME = /^[a-zA-Z0-9][\w.-]{0,99}$/;
const MAX_MIRRORS = 100;

export function createMirror(
  context: ControllerContext,
  existing: MirrorDefinition | null,
  { mirror: name, sourceClusterId, settings }: CommandOf<'create'>,
): Outcome {
  if (existing !== null) {
    // A retry follows its request closely, long before a cutover.
    if (
      mirrorEntries(context.state.image.configs, name).size > 0 &&
      readOnlyTopics(context, name).length === 0
    )
      return apiError(
        ErrorCode.DUPLICATE_RESOURCE,
        `Mirror ${name} already exists and no longer copies its topics. Delete it first.`,
      );
    const isSame = existing.sourceClusterId === sourceClusterId && areEqual(existing.settings, settings);
    return isSame ? NO_CHANGE : apiError(ErrorCode.DUPLICATE_RESOURCE, `Mirror ${name} already exists.`);
  }
  if (!VALID_NAME.test(name))
    return apiError(
      ErrorCode.INVALID_REQUEST,
      "A mirror name has 1 to 100 letters, digits, '.', '_' and '-', and starts with a letter or digit.",
    );
  if (mirrorEntries(context.state.image.configs).size >= MAX_MIRRORS)
    return apiError(ErrorCode.POLICY_VIOLATION, `A cluster can have at most ${MAX_MIRRORS} mirrors.`);
  const error = validateSettings(settings) ?? validateNodes(context);
  if (error !== null) return error;
  const salt = context.random.below(2 ** 20) * 2 ** 32 + context.random.uint32();
  return store({ name, salt, sourceClusterId, settings, isPaused: false, createdMs: context.wallMs() });
}

export function alterMirror(definition: MirrorDefinition, command: CommandOf<'alter'>): Outcome {
  const settings = alteredSettings(definition.settings, command.settings);
  if (areEqual(settings, definition.settings)) return NO_CHANGE;
  const error = validateSettings(settings);
  if (error !== null) return error;
  const before = parseMirrorSettings(definition.settings);
  const after = parseMirrorSettings(settings);
  if (after.retention !== before.retention)
    return apiError(ErrorCode.INVALID_CONFIG, 'retention cannot be altered after a mirror is created.');
  if (after.source.kind !== before.source.kind)
    return apiError(ErrorCode.INVALID_CONFIG, `The source must remain a ${before.source.kind}.`);
  return store({ ...definition, settings });
}

/** Each record is valid on its own, and a retry completes the rest. */
export function* pauseOrResume(
  context: ControllerContext,
  definition: MirrorDefinition,
  command: CommandOf<'pause' | 'resume'>,
): Steps<Outcome> {
  const { mirror, topics } = command;
  const isPaused = command.type === 'pause';
  const losses = new Set(isPaused ? [] : command.acceptedLosses.map(lossKey));
  const records: MetadataRecord[] = [];
  if (topics === null && definition.isPaused !== isPaused)
    records.push(stateRecord([], mirror, { ...definition, isPaused }));
  for (const topic of new Set(topics ?? readOnlyTopics(context, mirror))) {
    const state = attachedTopic(context, mirror, topic)?.state;
    if (state === undefined || mirrorOf(context, topic) !== mirror)
      return apiError(ErrorCode.INVALID_REQUEST, `${topic} is not a read-only topic of mirror ${mirror}.`);
    if (state.isPaused !== isPaused) records.push(stateRecord([mirror], topic, { ...state, isPaused }));
    yield;
    if (command.type === 'pause') continue;
    yield* changePartitionStates(context, [mirror, topic], records, ({ stop }, partition) => {
      if (stop === null || stop.isAccepted) return null;
      const accepted = { stop: { ...stop, isAccepted: true } };
      const { cause, loss } = stop;
      if (losses.size === 0) return loss === null ? accepted : { stop: null };
      return loss !== null && losses.has(lossKey({ topic, partition, cause, ...loss })) ? accepted : null;
    });
  }
  return { records };
}

function lossKey({ topic, partition, cause, startOffset, endOffset }: AcceptedLoss): string {
  return [topic, partition, cause, startOffset, endOffset].join();
}

export function* markVerified(
  context: ControllerContext,
  { mirror, copies }: CommandOf<'mark-verified'>,
): Steps<Outcome> {
  const records: MetadataRecord[] = [];
  for (const [topic, listed] of Map.groupBy(copies, (copy) => copy.topic)) {
    const topicId = attachedTopic(context, mirror, topic)?.state.topicId;
    const current = listed.filter((copy) => copy.topicId === topicId);
    const verified = new Map(current.map(({ partition, unverifiedMs }) => [partition, unverifiedMs]));
    yield;
    if (verified.size === 0) continue;
    yield* changePartitionStates(context, [mirror, topic], records, ({ unverifiedMs }, partition) =>
      verified.get(partition) === unverifiedMs ? { unverifiedMs: null } : null,
    );
  }
  return { records };
}

export function* deleteMirror(
  context: ControllerContext,
  definition: MirrorDefinition,
  { mirror, deletesTopics }: CommandOf<'delete'>,
): Steps<Outcome> {
  const topics = readOnlyTopics(context, mirror);
  if (topics.length > 0 && !deletesTopics)
    return apiError(
      ErrorCode.INVALID_REQUEST,
      `Mirror ${mirror} has ${topics.length} read-only topic(s), such as ${topics[0]}. Promote them or fail ` +
        'over to keep their records, or delete them with the mirror.',
    );
  if (topics.length > 0 && !context.configRules.deleteTopicEnable)
    return apiError(ErrorCode.TOPIC_DELETION_DISABLED, 'Topic deletion is disabled.');
  for (const topic of topics) {
    const violation = checkDeletionPolicy(context, topic);
    if (violation !== null) return apiError(violation.errorCode, `Topic ${topic}: ${violation.errorMessage}`);
    for (const text of mirrorEntries(context.state.image.configs, mirror, topic).values()) {
      if ((parsePartitionState(text).adoptedOffset ?? 0) > 0)
        return apiError(
          ErrorCode.INVALID_REQUEST,
          `Topic ${topic} had records before mirror ${mirror} adopted it. Fail it over to keep them, or ` +
            'pause the mirror and delete the topic first.',
        );
      yield;
    }
  }
  return yield* nextPart(deletionRecords(context, definition, topics));
}

/** The definition goes last, so that an interrupted deletion can be repeated. Copied ACLs remain. */
function* deletionRecords(
  { state }: ControllerContext,
  definition: MirrorDefinition,
  names: readonly string[],
): IterableIterator<RecordGroup> {
  const { configs, topics } = state.image;
  // A paused mirror attaches no topics between the parts.
  if (!definition.isPaused) yield [stateRecord([], definition.name, { ...definition, isPaused: true })];
  for (const name of names) {
    const topic = topics.byName(name);
    if (topic !== undefined) yield [metadataRecord('RemoveTopicRecord', { topicId: topic.id })];
  }
  for (const key of configs.resources.keys()) {
    const { type, name } = parseConfigResourceKey(key);
    if (type === MIRROR_RESOURCE_TYPE && name.split('/')[0] === definition.name)
      yield* removeEntries(configs, name);
    else yield [];
  }
  yield [stateRecord([], definition.name, null)];
}

function readOnlyTopics(context: ControllerContext, mirror: string): string[] {
  const topics = [...mirrorEntries(context.state.image.configs, mirror).keys()];
  return topics.filter((topic) => mirrorOf(context, topic) === mirror);
}

function store(definition: MirrorDefinition): Outcome {
  if (Buffer.byteLength(JSON.stringify({ ...definition, isPaused: false })) <= MAX_VALUE_BYTES)
    return { records: [stateRecord([], definition.name, definition)] };
  return apiError(
    ErrorCode.INVALID_CONFIG,
    `The settings exceed ${MAX_VALUE_BYTES} bytes. Use patterns for topics, and files for certificates.`,
  );
}

function validateSettings(settings: Settings): ApiError | null {
  try {
    parseMirrorSettings(settings);
    checkSecrets(settings);
    return null;
  } catch (error) {
    if (error instanceof BrokerError) return apiError(ErrorCode.INVALID_CONFIG, error.message);
    throw error;
  }
}

function validateNodes({ state, nodeId, voterIds }: ControllerContext): ApiError | null {
  const { brokers, controllers } = state.image.cluster;
  const nodes = [...brokers.values()]
    .filter((broker) => !hasMarker(broker, MIRRORS_MARKER))
    .map(({ id }) => `broker ${id}`);
  // A removed voter stays registered, and AddRaftVoter checks it before it can be elected again.
  for (const id of voterIds())
    if (id !== nodeId && !hasMarker(controllers.get(id), MIRRORS_MARKER)) nodes.push(`controller ${id}`);
  if (nodes.length === 0) return null;
  return apiError(
    ErrorCode.UNSUPPORTED_VERSION,
    `Every node must support mirrors, but these have not registered that they do: ${nodes.join(', ')}. ` +
      'Run this release of Odradek on them, or remove them. Controllers register only with ' +
      'metadata.version 3.7 or later.',
  );
}

function areEqual(a: Settings, b: Settings): boolean {
  return Object.keys({ ...a, ...b }).every((name) => a[name] === b[name]);
}
