import { ErrorCode } from '../../base/errors.ts';
import { partitionKey, topicsOf } from '../../base/partition-key.ts';
import { ClientError } from '../../client/client-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import type { GroupDescription, StreamsMemberDetails } from '../../client/admin/group-description.ts';
import {
  consumedPartitions,
  fetchStoredOffsets,
  groupLag,
  type GroupLag,
  subscribedPartitions,
} from '../../client/admin/groups/group-lag.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { ConnectionFlags } from '../command-options.ts';
import type { Session } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { pluralize } from '../../base/units.ts';
import { type GroupSession, withGroupSession } from './group-session.ts';
import { fetchTimeLags, TIME_LAG_COLUMNS, type TimeLag, timeLagCells } from './time-lag.ts';

export interface DescribeGroupsFlags extends ConnectionFlags {
  readonly members?: boolean;
  readonly offsets?: boolean;
  readonly timeLag?: boolean;
}

export interface GroupWithOffsets {
  readonly group: GroupDescription;
  readonly lag: GroupLag;
  /** For each of `lag.partitions`, if requested. */
  readonly timeLags: readonly TimeLag[] | null;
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
    const descriptions = await describeAll(session, groupIds, flags);
    if (session.json) {
      session.out(JSON.stringify(descriptions.map(toJson), null, 2));
      return;
    }
    if (groupIds.length === 0) session.note('No groups found.');
    const showAll = flags.members !== true && flags.offsets !== true;
    for (const [i, described] of descriptions.entries()) {
      const { group, lag } = described;
      if (i > 0) session.out('');
      session.out(formatGroupSummary(group, lag));
      if (showAll || flags.offsets === true) printOffsets(session, described);
      if (showAll || flags.members === true) printMembers(session, group);
    }
  });
}

/** Describes each group. Failures are reported and the group is skipped. */
export async function describeAll(
  session: GroupSession,
  groupIds: readonly string[],
  { timeLag = false }: Pick<DescribeGroupsFlags, 'timeLag'> = {},
): Promise<GroupWithOffsets[]> {
  const descriptions: GroupWithOffsets[] = [];
  let waitMs = COORDINATOR_WAIT_MS;
  for (const groupId of groupIds) {
    try {
      await session.groups.coordinator(groupId, waitMs);
      const [group] = await session.groups.describeGroups([groupId]);
      if (group === undefined) continue;
      if (group.error !== null) session.fail(group.error);
      else {
        const lag = await fetchLag(session, group);
        descriptions.push({
          group,
          lag,
          timeLags: timeLag ? await fetchTimeLags(session, group, lag) : null,
        });
      }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      session.fail(error);
      // Groups share coordinators, so wait for an unavailable coordinator only once.
      if (error.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) waitMs = 0;
    }
  }
  return descriptions;
}

async function fetchLag(session: GroupSession, group: GroupDescription): Promise<GroupLag> {
  const progress = { group, stored: await fetchStoredOffsets(session.groups, group) };
  const topics = await session.admin.describeTopics(topicsOf(consumedPartitions(progress)));
  const counts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
  const subscribed = subscribedPartitions(progress, counts);
  const [starts, ends] = await Promise.all([
    fetchLogOffsets(session, topics, subscribed, OffsetSpec.EARLIEST),
    fetchLogOffsets(session, topics, subscribed, OffsetSpec.LATEST),
  ]);
  return groupLag(progress, subscribed, { starts, ends });
}

/** Returns offsets keyed by `topic-partition`, omitting deleted and leaderless partitions. */
async function fetchLogOffsets(
  session: Session,
  topics: readonly TopicInfo[],
  topicPartitions: readonly TopicPartition[],
  timestampMs: number,
): Promise<Map<string, number>> {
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

function formatLag(lag: GroupLag): string {
  const { total, max, unavailable } = lag;
  if (unavailable.length > 0) return total ? `, lag ${total} or more` : ', lag unknown';
  const uncommitted = uncommittedPartitions(lag);
  if (uncommitted.length === 0) return total === null ? '' : `, lag ${total}`;
  return `, lag ${total || 'up'} to ${max} (no committed offset for ${formatSomePartitions(uncommitted)})`;
}

function uncommittedPartitions({ backlogs }: GroupLag): TopicPartition[] {
  return backlogs
    .filter(({ committedOffset }) => committedOffset === null)
    .map(({ topic, partition }) => ({ topic, partition }));
}

function formatGroupSummary(group: GroupDescription, lag: GroupLag): string {
  const assignor = group.assignor === '' ? '' : `, assignor ${group.assignor}`;
  const epoch = group.epoch === null ? '' : `, epoch ${group.epoch}`;
  return `${group.groupId}  ${group.type} group, ${group.state}${epoch}${assignor}, ${pluralize(group.members.length, 'member')}${formatLag(lag)}`;
}

function printOffsets(session: Session, described: GroupWithOffsets): void {
  const { group, timeLags } = described;
  const offsets = described.lag.partitions;
  if (offsets.length === 0) return;
  const isShare = group.type === 'share';
  const rows = offsets.map(({ topic, partition, committedOffset, logEndOffset, lag, member }, i) => [
    topic,
    partition,
    committedOffset,
    logEndOffset,
    lag,
    ...(timeLags === null ? [] : timeLagCells(timeLags[i])),
    ...(isShare ? [] : [member?.memberId ?? '']),
  ]);
  const lagColumns = ['END', 'LAG', ...(timeLags === null ? [] : TIME_LAG_COLUMNS)];
  const columns = isShare ? ['START', ...lagColumns] : ['COMMITTED', ...lagColumns, 'MEMBER'];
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

function toJson({ group, lag, timeLags }: GroupWithOffsets) {
  const {
    error: _error,
    protocolType: _protocolType,
    authorizedOperations: _operations,
    ...described
  } = group;
  return {
    ...described,
    offsets: lag.partitions.map(({ member, ...offset }, i) => ({
      ...offset,
      memberId: member?.memberId ?? null,
      ...timeLags?.[i],
    })),
    uncommittedPartitions: uncommittedPartitions(lag),
  };
}
