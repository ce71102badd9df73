/** Describes topics. The number of requests depends on the number of brokers, not of topics. */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey, partitionKeyOf } from '../../../base/partition-key.ts';
import type {
  BestEffortAdmin,
  PartitionMetadata,
  TopicMetadata,
} from '../../../client/admin/best-effort-admin.ts';
import { DESCRIBE_LOG_DIRS, logDirsError } from '../../../client/admin/cluster-description.ts';
import {
  LIST_REASSIGNMENTS,
  type OngoingReassignment,
  toOngoingReassignments,
} from '../../../client/admin/reassignments.ts';
import { type TieredSizes, TieringReport } from '../../../client/admin/tiering-report.ts';
import { topicMirrorOf, topicMirrorRequest } from '../../../client/admin/topic-mirror.ts';
import { DESCRIBE_CONFIGS } from '../../../client/apis.ts';
import { ClientError, responseError } from '../../../client/client-error.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import { holdsInternalState } from '../../../client/metadata-cache.ts';
import type { TieredReplicasResponse } from '../../../protocol/extensions/tiered-replicas.ts';
import type { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import { kafkaError } from '../../http/api-error.ts';
import type { Partition, TopicDetail, TopicList, TopicSummary, TopicTiering } from './model.ts';
import { toInt64, toWarnings } from './partial-results.ts';

/** What Metadata does not report. The maps are keyed by `partitionKey`. */
interface ReplicaState {
  /** Replica sizes by broker. */
  readonly sizes: Map<string, Map<number, number>>;
  readonly tiering: TieringReport;
  readonly reassignments: Map<string, OngoingReassignment>;
  readonly failures: ClientError[];
  /** Without a controller quorum, the metadata keeps listing a dead broker as leader and in sync. */
  readonly silentBrokers: Set<number>;
}

type PartitionState = Omit<Partition, 'startOffset' | 'endOffset'>;

export async function listTopics(admin: BestEffortAdmin, broker?: number): Promise<TopicList> {
  const metadata = await admin.metadata(null);
  const state = await fetchReplicaState(admin, metadata, null);
  const isSelected = ({ replicas }: PartitionState): boolean =>
    broker === undefined || replicas.includes(broker);
  const topics = metadata.topics
    .map((topic) => summarize(topic, describePartitions(topic, state).filter(isSelected), state))
    .filter(({ partitionCount }) => broker === undefined || partitionCount > 0)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return { topics, warnings: toWarnings(state.failures) };
}

export async function describeTopic(admin: BestEffortAdmin, name: string): Promise<TopicDetail> {
  const metadata = await admin.metadata([name]);
  const topic = requireTopic(metadata, name);
  const indexes = topic.partitions.map(({ partitionIndex }) => partitionIndex);
  const all = indexes.map((partition) => ({ topic: name, partition }));
  const [state, starts, ends, configs] = await Promise.all([
    fetchReplicaState(admin, metadata, [{ topic: name, partitions: indexes }]),
    admin.listOffsets(metadata, all, OffsetSpec.EARLIEST),
    admin.listOffsets(metadata, all, OffsetSpec.LATEST),
    admin.send('any', DESCRIBE_CONFIGS, () => topicMirrorRequest(name)),
  ]);
  const mirror = configs instanceof ClientError ? null : topicMirrorOf(configs);
  const partitions = describePartitions(topic, state).map((entry) => {
    const key = partitionKeyOf({ topic: name, partition: entry.partition });
    return {
      ...entry,
      startOffset: toInt64(starts.offsets.get(key)),
      endOffset: toInt64(ends.offsets.get(key)),
    };
  });
  return {
    ...summarize(topic, partitions, state),
    topicId: topic.topicId,
    ...(typeof mirror === 'string' && { mirror }),
    partitions: partitions.sort((a, b) => a.partition - b.partition),
    brokers: metadata.brokers.map(({ nodeId, rack }) => ({ id: nodeId, rack })).sort((a, b) => a.id - b.id),
    warnings: toWarnings([...starts.failures, ...ends.failures, ...state.failures]),
  };
}

/** @throws ApiError if the topic does not exist or the caller may not describe it */
export function requireTopic({ topics }: MetadataResponse, name: string): TopicMetadata {
  const topic = topics.find((candidate) => candidate.name === name);
  if (topic === undefined || topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    throw kafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Topic ${name} does not exist`);
  if (topic.errorCode !== ErrorCode.NONE) throw responseError(`describe topic ${name}`, topic.errorCode);
  return topic;
}

/**
 * Returns the distinct selected partitions of a topic, or all of them by default.
 * @throws ApiError if one does not exist
 */
export function selectPartitions(topic: TopicMetadata, selected: readonly number[] | undefined): number[] {
  const count = topic.partitions.length;
  const unknown = selected?.find((partition) => partition >= count);
  if (unknown !== undefined)
    throw kafkaError(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      `Partition ${unknown} does not exist; ${topic.name} has partitions 0 to ${count - 1}`,
    );
  return [...new Set(selected ?? topic.partitions.keys())];
}

async function fetchReplicaState(
  admin: BestEffortAdmin,
  { brokers, topics, controllerId }: MetadataResponse,
  filter: { readonly topic: string; readonly partitions: number[] }[] | null,
): Promise<ReplicaState> {
  const state: ReplicaState = {
    sizes: new Map(),
    tiering: new TieringReport(),
    reassignments: new Map(),
    failures: [],
    silentBrokers: new Set(),
  };
  const partitions = topics.flatMap((topic) => topic.partitions);
  const hosts = new Set(partitions.flatMap(({ replicaNodes }) => replicaNodes));
  const fetchSizes = async (broker: number): Promise<void> => {
    const response = await admin.send(broker, DESCRIBE_LOG_DIRS, () => ({
      topics: filter,
      includeTiering: true,
    }));
    if (!(response instanceof ClientError)) return addSizes(state, broker, response);
    state.failures.push(response);
    if (response.retriable) state.silentBrokers.add(broker);
  };
  await Promise.all(
    brokers.filter(({ nodeId }) => hosts.has(nodeId)).map(({ nodeId }) => fetchSizes(nodeId)),
  );
  // A reassignment completes once all replicas are in sync, so a healthy topic needs no controller request.
  if (partitions.every(({ isrNodes, replicaNodes }) => isrNodes.length >= replicaNodes.length)) return state;
  const request = {
    topics:
      filter?.map(({ topic, partitions: partitionIndexes }) => ({ name: topic, partitionIndexes })) ?? null,
  };
  let response = await admin.send('any', LIST_REASSIGNMENTS, () => request);
  // A ZooKeeper broker does not forward it.
  if (response.errorCode === ErrorCode.NOT_CONTROLLER && controllerId >= 0)
    response = await admin.send(controllerId, LIST_REASSIGNMENTS, () => request);
  if (response instanceof ClientError) state.failures.push(response);
  else if (response.errorCode !== ErrorCode.NONE)
    state.failures.push(responseError('list partition reassignments', response.errorCode));
  else
    for (const entry of toOngoingReassignments(response))
      state.reassignments.set(partitionKeyOf(entry), entry);
  return state;
}

function addSizes(
  { sizes, tiering, failures }: ReplicaState,
  broker: number,
  response: TieredReplicasResponse,
): void {
  const error = logDirsError('describe log directories', response);
  if (error !== null) failures.push(error);
  tiering.add(response.tieredReplicas);
  for (const { name: topic, partitions } of response.results.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions) {
      if (isFutureKey) continue;
      const key = partitionKey(topic, partition);
      sizes.set(key, (sizes.get(key) ?? new Map<number, number>()).set(broker, partitionSize));
    }
  }
}

function describePartitions({ name, partitions }: TopicMetadata, state: ReplicaState): PartitionState[] {
  return partitions.map((partition) => {
    const key = partitionKeyOf({ topic: name ?? '', partition: partition.partitionIndex });
    const tiering = state.tiering.partition(name ?? '', partition.partitionIndex);
    return {
      ...describePartition(partition, state.sizes.get(key), state.reassignments.get(key)),
      ...(partition.isrNodes.some((id) => state.silentBrokers.has(id)) && { isUnconfirmed: true as const }),
      ...(tiering && {
        tiering: { ...toTiering(tiering), localStartOffset: String(tiering.localStartOffset) },
      }),
    };
  });
}

function describePartition(
  { partitionIndex, leaderId, replicaNodes, isrNodes, offlineReplicas }: PartitionMetadata,
  sizes: ReadonlyMap<number, number> | undefined,
  reassignment: OngoingReassignment | undefined,
): PartitionState {
  const adding = reassignment?.adding ?? [];
  return {
    partition: partitionIndex,
    leader: leaderId < 0 ? null : leaderId,
    replicas: [...replicaNodes],
    isr: [...isrNodes],
    offlineReplicas: [...offlineReplicas],
    isUnderReplicated: replicaNodes.some((id) => !isrNodes.includes(id) && !adding.includes(id)),
    sizeBytes: sizes === undefined ? null : String(sizes.get(leaderId) ?? Math.max(...sizes.values())),
    reassignment:
      reassignment === undefined
        ? null
        : {
            target: [...reassignment.replicas],
            adding: adding.map((broker) => ({
              broker,
              isInSync: isrNodes.includes(broker),
              sizeBytes: toInt64(sizes?.get(broker)),
            })),
            removing: [...reassignment.removing],
          },
  };
}

function summarize(
  topic: TopicMetadata,
  partitions: readonly PartitionState[],
  state: ReplicaState,
): TopicSummary {
  const name = topic.name ?? '';
  const tiering = state.tiering.topic(name, partitions);
  const count = (matches: (partition: PartitionState) => boolean): number =>
    partitions.filter(matches).length;
  const unconfirmedPartitions = count(({ isUnconfirmed }) => isUnconfirmed === true);
  const isSizeKnown = partitions.every(({ sizeBytes }) => sizeBytes !== null);
  return {
    name,
    isInternal: holdsInternalState(topic),
    partitionCount: partitions.length,
    replicationFactor: partitions.reduce(
      (max, { replicas, reassignment }) => Math.max(max, (reassignment?.target ?? replicas).length),
      0,
    ),
    underReplicatedPartitions: count(({ isUnderReplicated }) => isUnderReplicated),
    offlinePartitions: count(({ leader }) => leader === null),
    ...(unconfirmedPartitions > 0 && { unconfirmedPartitions }),
    reassigningPartitions: count(({ reassignment }) => reassignment !== null),
    sizeBytes: isSizeKnown
      ? String(partitions.reduce((sum, { sizeBytes }) => sum + Number(sizeBytes), 0))
      : null,
    ...(tiering && { tiering: toTiering(tiering) }),
  };
}

function toTiering({ remoteBytes, uploadLagBytes, hasProblem }: TieredSizes): TopicTiering {
  return { remoteBytes: toInt64(remoteBytes), uploadLagBytes: toInt64(uploadLagBytes), hasProblem };
}
