import { ErrorCode } from '../../../../base/errors.ts';
import { isInternalTopic } from '../../../../metadata/topics/internal-topics.ts';
import { isValidTopicName } from '../../../../metadata/topics/topic-names.ts';
import type { StreamsGroupHeartbeatRequest } from '../../../../protocol/messages/streams-group-heartbeat.ts';
import { LEAVE_GROUP_STATIC_EPOCH } from '../../modern/member-epochs.ts';
import { Rejection } from '../../modern/rejection.ts';
import { STREAMS_LIMITS } from '../streams-limits.ts';
import type { TaskLists } from '../tasks.ts';
import type { ConfiguredTopology } from '../topology/configure-topology.ts';
import { invalidTopology } from '../topology/partition-counts.ts';
import type { Subtopology } from '../topology/topology.ts';

type Request = StreamsGroupHeartbeatRequest;

/** Topic names listed in an error message, which must fit in a string field. */
const MAX_LISTED_TOPICS = 20;
const MAX_QUOTED_LENGTH = 255;

export function invalidRequest(message: string): Rejection {
  return new Rejection(ErrorCode.INVALID_REQUEST, message);
}

/** Checks the names in a topology, which must be valid before they can be authorized. */
export function validateTopicNames(names: readonly string[]): Rejection | null {
  const internal = names.filter(isInternalTopic);
  if (internal.length > 0) {
    return invalidTopology(
      `Use of Kafka internal topics ${internal.join(',')} in a Kafka Streams topology is prohibited.`,
    );
  }
  const invalid = names.filter((name) => !isValidTopicName(name)).slice(0, MAX_LISTED_TOPICS);
  if (invalid.length === 0) return null;
  return invalidTopology(`Topic names ${invalid.map(truncate).join(',')} are not valid topic names.`);
}

/** Returns a rejection if the request is malformed regardless of the group's state. */
export function validateStreamsHeartbeat(request: Request): Rejection | null {
  const message = findInvalidField(request) ?? findExceededLimit(request);
  if (message !== null) return invalidRequest(message);
  const problem = request.topology === null ? null : findTopologyProblem(request.topology);
  return problem === null ? null : invalidTopology(problem);
}

function findInvalidField(request: Request): string | null {
  const { memberEpoch, topology, activeTasks, standbyTasks, warmupTasks } = request;
  if (topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0) === true)
    return 'Regular expressions for source topics are not supported yet.';
  if (request.memberId.trim() === '') return "MemberId can't be empty.";
  if (request.groupId.trim() === '') return "GroupId can't be empty.";
  if (request.instanceId?.trim() === '') return "InstanceId can't be empty.";
  if (request.rackId?.trim() === '') return "RackId can't be empty.";
  if (memberEpoch === 0) {
    if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.';
    if (activeTasks?.length !== 0) return 'ActiveTasks must be empty when (re-)joining.';
    if (standbyTasks?.length !== 0) return 'StandbyTasks must be empty when (re-)joining.';
    if (warmupTasks?.length !== 0) return 'WarmupTasks must be empty when (re-)joining.';
    return topology === null ? 'Topology must be non-null when (re-)joining.' : null;
  }
  if (memberEpoch === LEAVE_GROUP_STATIC_EPOCH && request.instanceId === null)
    return "InstanceId can't be null.";
  if (memberEpoch < LEAVE_GROUP_STATIC_EPOCH)
    return `MemberEpoch is ${memberEpoch}, but must be greater than or equal to -2.`;
  if ((activeTasks ?? standbyTasks ?? warmupTasks) !== null && ownedTaskLists(request) === null)
    return 'If one task-type is non-null, all must be non-null.';
  return topology === null ? null : 'Topology can only be provided when (re-)joining.';
}

function findExceededLimit(request: Request): string | null {
  const { memberMetadataBytes, clientTags: maxTags, tasks: maxTasks } = STREAMS_LIMITS;
  const tags = request.clientTags ?? [];
  if (tags.length > maxTags) return `A member may have at most ${maxTags} client tags.`;
  if (hasDuplicates(tags.map(({ key }) => key))) return 'ClientTags contain a duplicate key.';
  const { memberId, instanceId, rackId, processId, userEndpoint } = request;
  const texts = [memberId, instanceId, rackId, processId, userEndpoint?.host];
  const sizeBytes = [...texts, ...tags.flatMap(({ key, value }) => [key, value])].reduce(
    (sum, text) => sum + Buffer.byteLength(text ?? ''),
    0,
  );
  if (sizeBytes > memberMetadataBytes) return `The member's metadata exceeds ${memberMetadataBytes} bytes.`;
  const lists = [request.activeTasks, request.standbyTasks, request.warmupTasks];
  const counts = [
    ...lists.map((list) => (list ?? []).reduce((sum, { partitions }) => sum + partitions.length, 0)),
    request.taskOffsets?.length ?? 0,
    request.taskEndOffsets?.length ?? 0,
  ];
  if (counts.some((count) => count > maxTasks)) return `A member may report at most ${maxTasks} tasks.`;
  const reported = [...lists, request.taskOffsets, request.taskEndOffsets];
  return reported.some((list) => list?.some(hasLongId) === true) ? 'SubtopologyId is too long.' : null;
}

function findTopologyProblem({ epoch, subtopologies }: NonNullable<Request['topology']>): string | null {
  if (epoch < 0) return 'Topology epoch must be non-negative.';
  if (subtopologies.length > STREAMS_LIMITS.subtopologies)
    return `A topology may have at most ${STREAMS_LIMITS.subtopologies} subtopologies.`;
  if (subtopologies.reduce((sum, each) => sum + topicReferenceCount(each), 0) > STREAMS_LIMITS.topics)
    return `A topology may refer to topics at most ${STREAMS_LIMITS.topics} times.`;
  if (subtopologies.some(hasLongId)) return 'SubtopologyId is too long.';
  if (hasDuplicates(subtopologies.map(({ subtopologyId }) => subtopologyId)))
    return 'Subtopology ids must be unique.';
  return subtopologies.map(findSubtopologyProblem).find((problem) => problem !== null) ?? null;
}

function findSubtopologyProblem({
  repartitionSourceTopics,
  stateChangelogTopics,
}: Subtopology): string | null {
  for (const { name, partitions } of stateChangelogTopics) {
    if (partitions !== 0)
      return `Changelog topic ${name} must have an undefined partition count, but it is set to ${partitions}.`;
  }
  for (const { name, partitions, topicConfigs } of [...repartitionSourceTopics, ...stateChangelogTopics]) {
    if (partitions < 0) return `Topic ${name} has a negative partition count.`;
    if (hasDuplicates(topicConfigs.map(({ key }) => key))) return `Topic ${name} has a duplicate config.`;
  }
  return null;
}

function topicReferenceCount(subtopology: Subtopology): number {
  const { sourceTopics, repartitionSinkTopics, repartitionSourceTopics, stateChangelogTopics } = subtopology;
  const lists = [sourceTopics, repartitionSinkTopics, repartitionSourceTopics, stateChangelogTopics];
  return subtopology.copartitionGroups.reduce(
    (sum, group) => sum + group.sourceTopics.length + group.repartitionSourceTopics.length,
    lists.reduce((sum, { length }) => sum + length, 0),
  );
}

/** Returns the tasks that the member reports, or null if they have not changed since its last heartbeat. */
export function ownedTaskLists({ activeTasks, standbyTasks, warmupTasks }: Request): TaskLists | null {
  if (activeTasks === null || standbyTasks === null || warmupTasks === null) return null;
  return { activeTasks, standbyTasks, warmupTasks };
}

/** Checks that the reported tasks exist, if the topology is ready, and that their offsets are distinct. */
export function validateReportedTasks(request: Request, topology: ConfiguredTopology): Rejection | null {
  const { activeTasks, standbyTasks, warmupTasks, taskOffsets, taskEndOffsets } = request;
  const owned = topology.status === null ? [activeTasks, standbyTasks, warmupTasks] : [];
  for (const { subtopologyId, partitions } of owned.flatMap((list) => list ?? [])) {
    const taskCount = topology.subtopologies.get(subtopologyId)?.taskCount;
    if (taskCount === undefined)
      return invalidRequest(`Subtopology ${subtopologyId} does not exist in the topology.`);
    const invalid = partitions.find((partition) => partition < 0 || partition >= taskCount);
    if (invalid === undefined) continue;
    return invalidRequest(
      `Task ${invalid} for subtopology ${subtopologyId} is invalid. Number of tasks for this subtopology: ${taskCount}`,
    );
  }
  for (const offsets of [taskOffsets, taskEndOffsets]) {
    const seen = new Map<string, Set<number>>();
    for (const { subtopologyId, partition } of offsets ?? []) {
      const partitions = seen.get(subtopologyId) ?? new Set<number>();
      if (partitions.has(partition)) {
        return invalidRequest(
          `Task offsets contain a duplicate entry for subtopology ${subtopologyId} and partition ${partition}.`,
        );
      }
      seen.set(subtopologyId, partitions.add(partition));
    }
  }
  return null;
}

function hasLongId({ subtopologyId }: { readonly subtopologyId: string }): boolean {
  return subtopologyId.length > STREAMS_LIMITS.subtopologyIdLength;
}

function hasDuplicates(names: readonly string[]): boolean {
  return names.length > 1 && new Set(names).size < names.length;
}

function truncate(name: string): string {
  return name.slice(0, MAX_QUOTED_LENGTH);
}
