import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID, randomUuid, type Uuid } from '../../base/uuid.ts';
import type { Steps } from '../../base/steps.ts';
import { PersistentMap } from '../../base/timeline/persistent-map.ts';
import { isReservedDirectory } from '../../metadata/cluster/directory-id.ts';
import { INTERNAL_TOPICS } from '../../metadata/topics/internal-topics.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  deletionKey,
  validateTopicDeletion,
  type TopicDeletion,
} from '../../metadata/topics/topic-deletions.ts';
import { MAX_NEW_PARTITIONS } from '../../metadata/topics/topic-limits.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import { setTopicConfigs } from '../configs/alter-configs.ts';
import {
  checkCreationPolicy,
  checkDeletionPolicy,
  checkPartitionCountPolicy,
} from '../configs/policy-checks.ts';
import type { ControllerContext } from '../controller-context.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { type ApiError, type ControllerResult, apiError } from '../controller-request.ts';
import { validateManualAssignment, newPartitionRecords, placePartitions } from './partition-records.ts';
import { defaultReplicationFactor, withDefaultMinIsr } from './replication-defaults.ts';
import { canCollide, normalizeTopicName, validateTopicName } from '../../metadata/topics/topic-names.ts';
import { targetReplicas } from '../partitions/reassignment.ts';
import { isRemoteMetadataInUse } from '../configs/tiering-rules.ts';
import { deletedTopicRecords, mirrorOf } from '../mirrors/mirror-changes.ts';

type CreatableTopic = ControllerApis[typeof ApiKey.CREATE_TOPICS]['request']['topics'][number];
type TopicResult = ControllerApis[typeof ApiKey.CREATE_TOPICS]['response']['topics'][number];

/** Reserved for the metadata log, which is not a regular topic. */
const CLUSTER_METADATA_TOPIC = '__cluster_metadata';

/** The records and response entry for a successfully validated topic. */
interface NewTopic {
  readonly records: readonly MetadataRecord[];
  readonly result: TopicResult;
}

/**
 * Handles CreateTopics. Topics are validated independently, and the valid ones are created in one atomic
 * batch.
 * @param finalPartitionCount the count to check against policies, if the caller will add more partitions
 */
export function* createTopics(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.CREATE_TOPICS]['request'],
  finalPartitionCount?: number,
): Steps<ControllerResult<ControllerApis[typeof ApiKey.CREATE_TOPICS]['response']>> {
  const records: MetadataRecord[] = [];
  const results: TopicResult[] = [];
  const errors = validateTopicNames(context, request.topics);
  const exceedsLimit = totalPartitionCount(context, request.topics) > MAX_NEW_PARTITIONS;
  const reported = new Set<string>();
  for (const topic of request.topics) {
    const outcome =
      errors.get(topic.name) ??
      (exceedsLimit
        ? apiError(ErrorCode.POLICY_VIOLATION, 'Excessively large number of partitions per request.')
        : yield* createTopic(context, topic, finalPartitionCount));
    if ('errorCode' in outcome) {
      if (reported.has(topic.name)) continue; // Report the error for a duplicated name only once.
      reported.add(topic.name);
      results.push({ name: topic.name, ...outcome });
    } else {
      for (const record of outcome.records) records.push(record);
      results.push(outcome.result);
    }
    yield;
  }
  return {
    records: request.validateOnly ? [] : records,
    isAtomic: true,
    response: { throttleTimeMs: 0, topics: results },
  };
}

/**
 * Handles DeleteTopics by name or, since v6, by id. A topic listed more than once gets one error and is not
 * deleted.
 */
export function deleteTopics(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.DELETE_TOPICS]['request'],
  apiVersion: number,
): ControllerResult<ControllerApis[typeof ApiKey.DELETE_TOPICS]['response']> {
  const requested: readonly TopicDeletion[] =
    apiVersion >= 6 ? request.topics : request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }));
  const deletions = new TopicDeletions(context, requested);
  const records: MetadataRecord[] = [];
  const responses: ControllerApis[typeof ApiKey.DELETE_TOPICS]['response']['responses'][number][] = [];
  for (const deletion of deletions.distinct()) {
    const topic = deletions.topicOf(deletion);
    const error = validateDeletion(context, deletion, apiVersion, deletions);
    // `validateDeletion` rejects unknown topics, so the UNKNOWN_SERVER_ERROR fallback is only defensive.
    if (error !== null || topic === undefined) {
      responses.push({ ...deletion, ...(error ?? apiError(ErrorCode.UNKNOWN_SERVER_ERROR)) });
    } else if (deletions.isReferencedByNameAndId(topic)) {
      // The error is reported once, on the entry that uses the name.
      if (deletion.name === null) continue;
      const message = 'The provided topic name maps to an ID that was already supplied.';
      responses.push({
        name: topic.name,
        topicId: topic.id,
        ...apiError(ErrorCode.INVALID_REQUEST, message),
      });
    } else {
      records.push(metadataRecord('RemoveTopicRecord', { topicId: topic.id }));
      for (const record of deletedTopicRecords(context, topic.name)) records.push(record);
      responses.push({ name: topic.name, topicId: topic.id, ...apiError(ErrorCode.NONE) });
    }
  }
  return { records, response: { throttleTimeMs: 0, responses } };
}

/** Handles CreatePartitions. Topics are validated independently. */
export function* createPartitions(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.CREATE_PARTITIONS]['request'],
): Steps<ControllerResult<ControllerApis[typeof ApiKey.CREATE_PARTITIONS]['response']>> {
  const records: MetadataRecord[] = [];
  const results: ControllerApis[typeof ApiKey.CREATE_PARTITIONS]['response']['results'][number][] = [];
  const counts = new Map<string, number>();
  for (const { name } of request.topics) counts.set(name, (counts.get(name) ?? 0) + 1);
  const reported = new Set<string>();
  for (const topic of request.topics) {
    if (reported.has(topic.name)) continue;
    reported.add(topic.name);
    const outcome =
      counts.get(topic.name) === 1
        ? (readOnlyError(context, topic.name) ??
          checkPartitionCountPolicy(context, topic.name, topic.count) ??
          (yield* addPartitions(context, topic, MAX_NEW_PARTITIONS - records.length)))
        : apiError(ErrorCode.INVALID_REQUEST, 'Duplicate topic name.');
    if ('errorCode' in outcome) {
      results.push({ name: topic.name, ...outcome });
    } else {
      for (const record of outcome) records.push(record);
      results.push({ name: topic.name, ...apiError(ErrorCode.NONE) });
    }
  }
  return {
    records: request.validateOnly ? [] : records,
    isAtomic: true,
    response: { throttleTimeMs: 0, results },
  };
}

/**
 * Returns an error for each name that is duplicated, reserved, malformed or already in use, or that collides
 * with another name because they differ only in `.` versus `_`.
 */
function validateTopicNames(
  context: ControllerContext,
  topics: readonly CreatableTopic[],
): Map<string, ApiError> {
  const errors = new Map<string, ApiError>();
  const namesByNormalizedName = new Map<string, string>();
  const seen = new Set<string>();
  for (const { name } of topics) {
    if (seen.has(name)) errors.set(name, apiError(ErrorCode.INVALID_REQUEST, 'Duplicate topic name.'));
    seen.add(name);
    if (errors.has(name)) continue;
    const nameError = validateTopicName(name);
    const normalized = canCollide(name) ? normalizeTopicName(name) : name;
    const colliding = context.state.collidingTopic(name) ?? namesByNormalizedName.get(normalized);
    if (name === CLUSTER_METADATA_TOPIC) {
      const message = `Creation of internal topic ${name} is prohibited.`;
      errors.set(name, apiError(ErrorCode.INVALID_REQUEST, message));
    } else if (nameError !== null) {
      errors.set(name, apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, nameError));
    } else if (context.state.image.topics.byName(name) !== undefined) {
      errors.set(name, apiError(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`));
    } else if (colliding !== undefined) {
      const message = `Topic '${name}' collides with existing topic: ${colliding}`;
      errors.set(name, apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, message));
    } else {
      namesByNormalizedName.set(normalized, name);
    }
  }
  return errors;
}

function readOnlyError(context: ControllerContext, topic: string): ApiError | null {
  const mirror = mirrorOf(context, topic);
  if (mirror === undefined) return null;
  const message = `Topic ${topic} is read-only in mirror ${mirror}. Add partitions on the source instead.`;
  return apiError(ErrorCode.POLICY_VIOLATION, message);
}

function totalPartitionCount(context: ControllerContext, topics: readonly CreatableTopic[]): number {
  let total = 0;
  for (const { assignments, numPartitions } of topics) {
    total +=
      assignments.length > 0
        ? assignments.length
        : Math.max(numPartitions === -1 ? context.configRules.defaultPartitionCount : numPartitions, 0);
  }
  return total;
}

function* createTopic(
  context: ControllerContext,
  topic: CreatableTopic,
  finalPartitionCount: number | undefined,
): Steps<NewTopic | ApiError> {
  const replicationFactor =
    topic.assignments[0]?.brokerIds.length ??
    (topic.replicationFactor === -1 ? defaultReplicationFactor(context) : topic.replicationFactor);
  if (typeof replicationFactor !== 'number') return replicationFactor;
  const configs = withDefaultMinIsr(context, topic.configs, replicationFactor);
  const configRecords = setTopicConfigs(context, topic.name, configs);
  if ('errorCode' in configRecords) return configRecords;
  const placements =
    topic.assignments.length > 0
      ? manualPlacements(context, topic)
      : yield* automaticPlacements(context, topic, replicationFactor);
  if ('errorCode' in placements) return placements;
  let entries = PersistentMap.empty<string, string>();
  for (const { name, value } of configs) if (value !== null) entries = entries.set(name, value);
  const partitionCount = finalPartitionCount ?? placements.length;
  const violation = checkCreationPolicy(context, topic.name, { partitionCount, replicationFactor }, entries);
  if (violation !== null) return violation;
  const topicId = newTopicId(context);
  return {
    records: [
      metadataRecord('TopicRecord', { name: topic.name, topicId }),
      ...configRecords,
      ...(yield* newPartitionRecords(context, topicId, 0, placements)),
    ],
    result: {
      name: topic.name,
      topicId,
      ...apiError(ErrorCode.NONE),
      numPartitions: placements.length,
      replicationFactor,
      configs: context.configRules.describeTopic(context.state.image.configs, entries),
    },
  };
}

/** Validates a manual assignment. Partition ids must be consecutive from 0, with equal replica counts. */
function manualPlacements(
  context: ControllerContext,
  topic: CreatableTopic,
): (readonly number[])[] | ApiError {
  if (topic.replicationFactor !== -1) {
    const message = 'A manual partition assignment was specified, but replication factor was not set to -1.';
    return apiError(ErrorCode.INVALID_REQUEST, message);
  }
  if (topic.numPartitions !== -1) {
    const message = 'A manual partition assignment was specified, but numPartitions was not set to -1.';
    return apiError(ErrorCode.INVALID_REQUEST, message);
  }
  const placements = new Map<number, readonly number[]>();
  let replicationFactor: number | null = null;
  for (const { partitionIndex, brokerIds } of topic.assignments) {
    if (placements.has(partitionIndex)) {
      const message = `Found multiple manual partition assignments for partition ${partitionIndex}`;
      return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
    }
    const error = validateManualAssignment(context, partitionIndex, brokerIds, replicationFactor);
    if (error !== null) return error;
    replicationFactor = brokerIds.length;
    placements.set(partitionIndex, brokerIds);
  }
  const ordered: (readonly number[])[] = [];
  for (let partitionId = 0; partitionId < placements.size; partitionId++) {
    const replicas = placements.get(partitionId);
    if (replicas === undefined) {
      const message = 'partitions should be a consecutive 0-based integer sequence';
      return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
    }
    ordered.push(replicas);
  }
  return ordered;
}

/** Places replicas automatically. A partition count of -1 selects the default. */
function* automaticPlacements(
  context: ControllerContext,
  topic: CreatableTopic,
  replicationFactor: number,
): Steps<number[][] | ApiError> {
  if (topic.replicationFactor < -1 || topic.replicationFactor === 0) {
    const message = 'Replication factor must be larger than 0, or -1 to use the default value.';
    return apiError(ErrorCode.INVALID_REPLICATION_FACTOR, message);
  }
  if (topic.numPartitions < -1 || topic.numPartitions === 0) {
    const message = 'Number of partitions was set to an invalid non-positive value.';
    return apiError(ErrorCode.INVALID_PARTITIONS, message);
  }
  const count = topic.numPartitions === -1 ? context.configRules.defaultPartitionCount : topic.numPartitions;
  return yield* placePartitions(context, count, replicationFactor);
}

/**
 * Generates a random topic id. Skips ids that are in use, ids below 100 (the same range is reserved for topic
 * ids and directory ids), and ids starting with `-`, which look like command-line flags.
 */
function newTopicId(context: ControllerContext): Uuid {
  for (;;) {
    const id = randomUuid(context.random);
    if (!isReservedDirectory(id) && !id.startsWith('-') && !context.state.image.topics.byId(id)) return id;
  }
}

export function* addPartitions(
  context: ControllerContext,
  requested: ControllerApis[typeof ApiKey.CREATE_PARTITIONS]['request']['topics'][number],
  maxNewPartitions: number,
): Steps<MetadataRecord[] | ApiError> {
  const topic = context.state.image.topics.byName(requested.name);
  if (topic === undefined) return apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const currentCount = topic.partitionCount;
  if (requested.count === currentCount) {
    return apiError(ErrorCode.INVALID_PARTITIONS, `Topic already has ${currentCount} partition(s).`);
  }
  if (requested.count < currentCount) {
    const message = `The topic ${requested.name} currently has ${currentCount} partition(s); ${requested.count} would not be an increase.`;
    return apiError(ErrorCode.INVALID_PARTITIONS, message);
  }
  if (INTERNAL_TOPICS.has(requested.name)) {
    const message =
      `Cannot change the partition count of ${requested.name}: coordinators use it to locate groups and ` +
      'transactions, so existing state would become unreachable.';
    return apiError(ErrorCode.INVALID_PARTITIONS, message);
  }
  if (isRemoteMetadataInUse(context, requested.name)) {
    const message =
      `Cannot change the partition count of ${requested.name} while a topic is tiered: brokers use it to ` +
      'locate the metadata of remote segments.';
    return apiError(ErrorCode.INVALID_PARTITIONS, message);
  }
  const additional = requested.count - currentCount;
  if (additional > maxNewPartitions) {
    return apiError(ErrorCode.POLICY_VIOLATION, 'Excessively large number of partitions per request.');
  }
  const first = topic.partition(0);
  const replicationFactor = first === undefined ? 1 : targetReplicas(first).length;
  let placements: (readonly number[])[] | ApiError;
  if (requested.assignments === null) {
    placements = yield* placePartitions(context, additional, replicationFactor);
  } else {
    if (requested.assignments.length !== additional) {
      const message = `Attempted to add ${additional} additional partition(s), but only ${requested.assignments.length} assignment(s) were specified.`;
      return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
    }
    placements = requested.assignments.map(({ brokerIds }) => brokerIds);
    for (const [i, replicas] of placements.entries()) {
      const error = validateManualAssignment(context, currentCount + i, replicas, replicationFactor);
      if (error !== null) return error;
    }
  }
  if ('errorCode' in placements) return placements;
  return yield* newPartitionRecords(context, topic.id, currentCount, placements);
}

/** Counts how often each topic appears in a DeleteTopics request. */
class TopicDeletions {
  readonly #context: ControllerContext;
  /** Keyed by `deletionKey`, so references by name, by id and by both are counted separately. */
  readonly #entries = new Map<string, { readonly deletion: TopicDeletion; count: number }>();

  constructor(context: ControllerContext, requested: readonly TopicDeletion[]) {
    this.#context = context;
    for (const deletion of requested) {
      const entry = this.#entries.get(deletionKey(deletion));
      if (entry === undefined) this.#entries.set(deletionKey(deletion), { deletion, count: 1 });
      else entry.count++;
    }
  }

  /** Yields each distinct reference once. A topic referenced by name and by id appears twice. */
  *distinct(): IterableIterator<TopicDeletion> {
    for (const { deletion } of this.#entries.values()) yield deletion;
  }

  topicOf({ name, topicId }: TopicDeletion): TopicImage | undefined {
    const { topics } = this.#context.state.image;
    return name !== null ? topics.byName(name) : topics.byId(topicId);
  }

  countOf(deletion: TopicDeletion): number {
    return this.#entries.get(deletionKey(deletion))?.count ?? 0;
  }

  /** Whether the request references the topic once by name and also by id. */
  isReferencedByNameAndId({ name, id }: TopicImage): boolean {
    const byName = this.#entries.get(deletionKey({ name, topicId: ZERO_UUID }));
    return byName?.count === 1 && this.#entries.has(deletionKey({ name: null, topicId: id }));
  }
}

function validateDeletion(
  context: ControllerContext,
  deletion: TopicDeletion,
  apiVersion: number,
  deletions: TopicDeletions,
): ApiError | null {
  if (!context.configRules.deleteTopicEnable) {
    // Clients older than v3 do not know TOPIC_DELETION_DISABLED.
    const code = apiVersion < 3 ? ErrorCode.INVALID_REQUEST : ErrorCode.TOPIC_DELETION_DISABLED;
    return apiError(code, 'Topic deletion is disabled.');
  }
  const invalidReason = validateTopicDeletion(deletion, deletions.countOf(deletion));
  if (invalidReason !== null) return apiError(ErrorCode.INVALID_REQUEST, invalidReason);
  const topic = deletions.topicOf(deletion);
  if (topic !== undefined && isRemoteMetadataInUse(context, topic.name)) {
    const message = `Cannot delete ${topic.name} while a topic is tiered: all remote segments would be lost.`;
    return apiError(ErrorCode.INVALID_REQUEST, message);
  }
  if (topic !== undefined) return checkDeletionPolicy(context, topic.name);
  return deletion.name === null
    ? apiError(ErrorCode.UNKNOWN_TOPIC_ID, 'This server does not host this topic ID.')
    : apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'This server does not host this topic-partition.');
}
