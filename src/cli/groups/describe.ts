import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { ClientError } from '../../client/client-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import type { GroupDescription, StreamsMemberDetails } from '../../client/admin/group-description.ts';
import {
  consumedPartitions,
  fetchStoredOffsets,
  type PartitionLag,
  partitionLags,
} from '../../client/admin/groups/group-lag.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { ConnectionFlags } from '../command-options.ts';
import type { Session } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { pluralize } from '../../base/units.ts';
import { type GroupSession, withGroupSession } from './group-session.ts';

export interface DescribeGroupsFlags extends ConnectionFlags {
  readonly members?: boolean;
  readonly offsets?: boolean;
}

export interface GroupWithOffsets {
  readonly group: GroupDescription;
  readonly offsets: readonly PartitionLag[];
}

/** How long to wait for a group's coordinator to become available, for example during a failover. */
const COORDINATOR_WAIT_MS = 5_000;
const STREAMS_COLUMNS = ['PROCESS', 'ACTIVE', 'STANDBY', 'WARMUP'];

/** Implements `odradek groups describe`. */
export function describeGroups(names: readonly string[], flags: DescribeGroupsFlags): Promise<void> {
  return withGroupSession(flags, async (session) => {
    const groupIds =
      names.length > 0
        ? [...new Set(names)]
        : (await session.groups.listGroups()).map(({ groupId }) => groupId);
    const descriptions = await describeAll(session, groupIds);
    if (session.json) {
      session.out(JSON.stringify(descriptions.map(toJson), null, 2));
      return;
    }
    if (groupIds.length === 0) session.note('No groups found.');
    const showAll = flags.members !== true && flags.offsets !== true;
    for (const [i, { group, offsets }] of descriptions.entries()) {
      if (i > 0) session.out('');
      session.out(formatGroupSummary(group, offsets));
      if (showAll || flags.offsets === true) printOffsets(session, group, offsets);
      if (showAll || flags.members === true) printMembers(session, group);
    }
  });
}

/** Describes each group. Failures are reported and the group is skipped. */
export async function describeAll(
  session: GroupSession,
  groupIds: readonly string[],
): Promise<GroupWithOffsets[]> {
  const descriptions: GroupWithOffsets[] = [];
  let waitMs = COORDINATOR_WAIT_MS;
  for (const groupId of groupIds) {
    try {
      await session.groups.coordinator(groupId, waitMs);
      const [group] = await session.groups.describeGroups([groupId]);
      if (group === undefined) continue;
      if (group.error !== null) session.fail(group.error);
      else descriptions.push({ group, offsets: await fetchGroupOffsets(session, group) });
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      session.fail(error);
      // Groups share coordinators, so wait for an unavailable coordinator only once.
      if (error.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) waitMs = 0;
    }
  }
  return descriptions;
}

/** Returns the offsets and lag of every partition that has a committed offset or is assigned to a member. */
async function fetchGroupOffsets(session: GroupSession, group: GroupDescription): Promise<PartitionLag[]> {
  const progress = { group, stored: await fetchStoredOffsets(session.groups, group) };
  const lookUp = (timestampMs: number) => fetchLogOffsets(session, consumedPartitions(progress), timestampMs);
  return partitionLags(
    progress,
    ...(await Promise.all([lookUp(OffsetSpec.LATEST), lookUp(OffsetSpec.EARLIEST)])),
  );
}

/** Returns offsets keyed by `topic-partition`, omitting deleted and leaderless partitions. */
async function fetchLogOffsets(
  session: Session,
  topicPartitions: readonly TopicPartition[],
  timestampMs: number,
): Promise<Map<string, number>> {
  const topics = await session.admin.describeTopics([...new Set(topicPartitions.map(({ topic }) => topic))]);
  const existingTopics = new Map(
    topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map((topic) => [topic.name, topic]),
  );
  const queries = topicPartitions
    .filter(({ topic, partition }) => (existingTopics.get(topic)?.partitions[partition]?.leader ?? -1) >= 0)
    .map(({ topic, partition }) => ({ topic, partition, timestampMs }));
  if (queries.length === 0) return new Map();
  const results = await session.admin.listOffsets(queries, undefined, { allowLeaderless: true });
  const found = results.filter(({ error }) => error === null);
  return new Map(found.map(({ topic, partition, offset }) => [partitionKey(topic, partition), offset]));
}

function formatGroupSummary(group: GroupDescription, offsets: readonly PartitionLag[]): string {
  const lags = offsets.flatMap(({ lag }) => (lag === null ? [] : [lag]));
  const lag = lags.length === 0 ? '' : `, lag ${lags.reduce((sum, partitionLag) => sum + partitionLag, 0)}`;
  const assignor = group.assignor === '' ? '' : `, assignor ${group.assignor}`;
  const epoch = group.epoch === null ? '' : `, epoch ${group.epoch}`;
  return `${group.groupId}  ${group.type} group, ${group.state}${epoch}${assignor}, ${pluralize(group.members.length, 'member')}${lag}`;
}

function printOffsets(session: Session, { type }: GroupDescription, offsets: readonly PartitionLag[]): void {
  if (offsets.length === 0) return;
  const isShare = type === 'share';
  const rows = offsets.map(({ topic, partition, committedOffset, logEndOffset, lag, member }) => [
    topic,
    partition,
    committedOffset,
    logEndOffset,
    lag,
    ...(isShare ? [] : [member?.memberId ?? '']),
  ]);
  const columns = isShare ? ['START', 'END', 'LAG'] : ['COMMITTED', 'END', 'LAG', 'MEMBER'];
  for (const line of formatTable(['TOPIC', 'PARTITION', ...columns], rows)) session.out(`  ${line}`);
}

function printMembers(session: Session, { type, members }: GroupDescription): void {
  if (members.length === 0) return;
  session.out('');
  const rows = members.map(({ memberId, instanceId, clientId, host, assignment, streams }) => [
    memberId,
    instanceId,
    clientId,
    host,
    ...(streams === undefined ? [formatAssignment(assignment)] : streamsCells(streams)),
  ]);
  const header = [
    'MEMBER',
    'INSTANCE',
    'CLIENT',
    'HOST',
    ...(type === 'streams' ? STREAMS_COLUMNS : ['READS']),
  ];
  const hasStaticMembers = members.some(({ instanceId }) => instanceId !== null);
  // Hide the INSTANCE column unless the group has static members.
  const hiddenColumn = hasStaticMembers ? -1 : header.indexOf('INSTANCE');
  const visibleCells = <T>(cells: readonly T[]) => cells.filter((_, i) => i !== hiddenColumn);
  for (const line of formatTable(visibleCells(header), rows.map(visibleCells))) session.out(`  ${line}`);
}

function streamsCells({ processId, tasks }: StreamsMemberDetails): string[] {
  return [processId, tasks.active.join(','), tasks.standby.join(','), tasks.warmup.join(',')];
}

/** Formats an assignment as `orders(0,1) payments(2)`. */
function formatAssignment(assignment: readonly TopicPartition[]): string {
  return [...Map.groupBy(assignment, ({ topic }) => topic)]
    .map(([topic, partitions]) => {
      const sorted = partitions.map(({ partition }) => partition).sort((a, b) => a - b);
      return `${topic}(${sorted.join(',')})`;
    })
    .join(' ');
}

function toJson({ group, offsets }: GroupWithOffsets) {
  const {
    error: _error,
    protocolType: _protocolType,
    authorizedOperations: _operations,
    ...described
  } = group;
  return {
    ...described,
    offsets: offsets.map(({ member, ...offset }) => ({ ...offset, memberId: member?.memberId ?? null })),
  };
}
