/** Describes groups and their lag. An unavailable broker makes the result partial instead of failing it. */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey, topicsOf } from '../../../base/partition-key.ts';
import type { BestEffortAdmin } from '../../../client/admin/best-effort-admin.ts';
import { GroupAdmin } from '../../../client/admin/group-admin.ts';
import type { GroupDescription, MemberDescription } from '../../../client/admin/group-description.ts';
import {
  consumedPartitions,
  fetchStoredOffsets,
  groupLag,
  type GroupLag,
  type GroupProgress,
  type LogOffsets,
  subscribedPartitions,
} from '../../../client/admin/groups/group-lag.ts';
import {
  MAX_DESCRIBED_GROUPS_PER_BROKER,
  type SurveyedGroup,
  surveyGroups,
} from '../../../client/admin/groups/group-survey.ts';
import type { ClientError } from '../../../client/client-error.ts';
import { compareTopicPartitions, type TopicPartition } from '../../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import type { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import { type Caller, CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import { kafkaError } from '../../http/api-error.ts';
import { createBestEffortAdmin, type Problem, toInt64, toWarnings } from '../topics/partial-results.ts';
import type { GroupDetail, GroupList, GroupMember, GroupSummary } from './model.ts';

export interface GroupSnapshot {
  readonly description: Omit<GroupDetail, 'lagHistory' | 'backlogs'>;
  readonly lag: GroupLag;
  readonly metadata: MetadataResponse;
}

interface Logs extends LogOffsets {
  readonly metadata: MetadataResponse;
  /** The partitions of each group. */
  readonly subscribed: readonly (readonly TopicPartition[])[];
  readonly failures: readonly ClientError[];
}

const OFFSETS_TOPIC = '__consumer_offsets';

/** Pass this to `Caller.shared`. */
export function createGroupAdmin({ ports, clientOptions }: Caller): GroupAdmin {
  const timeouts = { timeoutMs: CLUSTER_TIMEOUT_MS, requestTimeoutMs: CLUSTER_TIMEOUT_MS };
  return new GroupAdmin(ports, { ...clientOptions, ...timeouts });
}

/**
 * A broker holds a request for a share group's offsets while a share coordinator is offline, and with it all
 * later requests on the connection. Such requests therefore use separate clients.
 */
export function offsetsAdminFor(caller: Caller, type: GroupDescription['type']): GroupAdmin {
  return caller.shared(type === 'share' ? createShareGroupAdmin : createGroupAdmin);
}

function createShareGroupAdmin(caller: Caller): GroupAdmin {
  return createGroupAdmin(caller);
}

function createShareSurveyAdmin(caller: Caller): BestEffortAdmin {
  return createBestEffortAdmin(caller);
}

/** @param topic restricts the result to the groups that consume it, and their lag to its partitions */
export async function listGroups(caller: Caller, topic: string | undefined): Promise<GroupList> {
  const admin = caller.shared(createBestEffortAdmin);
  const cluster = await admin.metadata([]);
  const shareAdmin = caller.shared(createShareSurveyAdmin);
  shareAdmin.useBrokers(cluster);
  const survey = await surveyGroups(
    admin,
    shareAdmin,
    cluster.brokers.map(({ nodeId }) => nodeId),
  );
  // The offsets topic may not exist before the first group, and naming it would count as a client error.
  const coordinators = await admin.metadata(survey.groups.length > 0 ? [OFFSETS_TOPIC] : null);
  const isSelected = (entry: TopicPartition): boolean => topic === undefined || entry.topic === topic;
  const logs = await fetchLogs(admin, survey.groups.map(progressOf), isSelected);
  const groups = survey.groups.map((group, index): GroupSummary => {
    const { groupId, type, protocolType, coordinator, description, stored } = group;
    const lag = groupLag(progressOf(group), logs.subscribed[index] ?? [], logs);
    return {
      groupId,
      type,
      protocolType,
      state: description?.state ?? group.state,
      coordinator,
      memberCount: description?.members.length ?? null,
      topics: topicsOf(lag.partitions),
      ...totalLag(lag),
      ...(stored === null && { isLagPartial: true, maxLag: null }),
    };
  });
  const warnings = [
    ...toWarnings([...survey.failures, ...logs.failures]),
    ...coordinatorWarnings(coordinators),
  ];
  if (survey.exceedsLimit)
    warnings.push({
      code: 'TOO_MANY_GROUPS',
      message: `Members and lag are shown for at most ${MAX_DESCRIBED_GROUPS_PER_BROKER} groups per coordinator`,
    });
  return { groups: groups.filter(({ topics }) => topic === undefined || topics.length > 0), warnings };
}

/** @throws ApiError or ClientError if the group does not exist or cannot be described */
export async function requireGroup(caller: Caller, groupId: string): Promise<GroupDescription> {
  const [group] = await caller.shared(createGroupAdmin).describeGroups([groupId]);
  if (group === undefined || group.error?.errorCode === ErrorCode.GROUP_ID_NOT_FOUND)
    throw kafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} does not exist`);
  if (group.error !== null) throw group.error;
  return group;
}

export async function describeGroup(caller: Caller, groupId: string): Promise<GroupSnapshot> {
  const admin = caller.shared(createBestEffortAdmin);
  const groups = caller.shared(createGroupAdmin);
  const group = await requireGroup(caller, groupId);
  const [stored, coordinator] = await Promise.all([
    fetchStoredOffsets(offsetsAdminFor(caller, group.type), group),
    groups.coordinator(groupId),
  ]);
  const logs = await fetchLogs(admin, [{ group, stored }], () => true);
  const measured = groupLag({ group, stored }, logs.subscribed.flat(), logs);
  const { type, protocolType, state, assignor, epoch, members } = group;
  const description = {
    groupId,
    type,
    protocolType,
    state,
    coordinator: coordinator?.nodeId ?? null,
    memberCount: members.length,
    topics: topicsOf(measured.partitions),
    ...totalLag(measured),
    assignor,
    epoch,
    members: members.map(toMember).sort((a, b) => (a.memberId < b.memberId ? -1 : 1)),
    offsets: measured.partitions.map(({ topic, partition, committedOffset, logEndOffset, lag, member }) => ({
      topic,
      partition,
      committedOffset: toInt64(committedOffset),
      startOffset: toInt64(logs.starts.get(partitionKey(topic, partition))),
      endOffset: toInt64(logEndOffset),
      lag: lag === null ? null : String(Math.max(0, lag)),
      memberId: member?.memberId ?? null,
    })),
    warnings: toWarnings(logs.failures),
  };
  return { description, lag: measured, metadata: logs.metadata };
}

async function fetchLogs(
  admin: BestEffortAdmin,
  groups: readonly GroupProgress[],
  isSelected: (partition: TopicPartition) => boolean,
): Promise<Logs> {
  const metadata = await admin.metadata(topicsOf(groups.flatMap(consumedPartitions).filter(isSelected)));
  const counts = new Map(metadata.topics.map(({ name, partitions }) => [name, partitions.length]));
  const subscribed = groups.map((group) => subscribedPartitions(group, counts).filter(isSelected));
  const [starts, ends] = await Promise.all([
    admin.listOffsets(metadata, subscribed.flat(), OffsetSpec.EARLIEST),
    admin.listOffsets(metadata, subscribed.flat(), OffsetSpec.LATEST),
  ]);
  const failures = [...starts.failures, ...ends.failures];
  return { metadata, subscribed, starts: starts.offsets, ends: ends.offsets, failures };
}

function progressOf({ type, protocolType, description, stored }: SurveyedGroup): GroupProgress {
  const fallback = { type: type === 'share' ? 'share' : 'classic', protocolType, members: [] } as const;
  return { group: description ?? fallback, stored: stored ?? [] };
}

function totalLag({
  total,
  max,
  unavailable,
}: GroupLag): Pick<GroupSummary, 'lag' | 'maxLag' | 'isLagPartial'> {
  return {
    lag: total?.toString() ?? null,
    maxLag: max?.toString() ?? null,
    isLagPartial: unavailable.length > 0 || (max ?? 0n) > (total ?? 0n),
  };
}

/** No broker lists the groups of an offline offsets partition, so they would be missing without any error. */
function coordinatorWarnings({ topics }: MetadataResponse): Problem[] {
  const partitions = topics.find(({ name }) => name === OFFSETS_TOPIC)?.partitions ?? [];
  if (partitions.every(({ leaderId }) => leaderId >= 0)) return [];
  const message = `Some groups may be missing because ${OFFSETS_TOPIC} has offline partitions`;
  return [{ code: 'COORDINATOR_NOT_AVAILABLE', message }];
}

function toMember(member: MemberDescription): GroupMember {
  const { memberId, instanceId, clientId, host, epoch, assignment, target, streams } = member;
  return {
    memberId,
    instanceId,
    clientId,
    host,
    epoch,
    assignment: byTopic(assignment),
    targetAssignment: target && byTopic(target),
    streams:
      streams === undefined
        ? null
        : {
            processId: streams.processId,
            endpoint: streams.endpoint,
            activeTasks: [...streams.tasks.active],
            standbyTasks: [...streams.tasks.standby],
            warmupTasks: [...streams.tasks.warmup],
          },
  };
}

function byTopic(partitions: readonly TopicPartition[]): GroupMember['assignment'] {
  return [...Map.groupBy(partitions.toSorted(compareTopicPartitions), ({ topic }) => topic)].map(
    ([topic, entries]) => ({ topic, partitions: entries.map(({ partition }) => partition) }),
  );
}
