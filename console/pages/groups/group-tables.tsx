import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type {
  GroupDetail,
  GroupMember,
  GroupOffset,
  PartitionBacklog,
} from '../../../src/gateway/api/groups/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { Badge } from '../../ui/badge.tsx';
import { formatInt, MISSING } from '../../ui/format.ts';
import { EmptyState } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { formatRanges, toBigInt, topicPath } from '../topics/values.ts';
import { type BacklogProps, formatTimeLag, NextRecord, rowKey, skipColumn } from './backlogs.tsx';

interface OffsetRow extends GroupOffset {
  readonly backlog: PartitionBacklog | undefined;
}

const BACKLOG_COLUMNS: readonly Column<OffsetRow>[] = [
  {
    id: 'timeLag',
    header: 'Time lag',
    align: 'right',
    sort: ({ backlog }) => backlog?.timeLagMs,
    cell: ({ backlog }) => (backlog ? formatTimeLag(backlog) : MISSING),
  },
  {
    id: 'next',
    header: 'Next',

    cell: ({ backlog }) => (backlog ? <NextRecord {...backlog} /> : MISSING),
  },
];
const OFFSET_FILTER = {
  label: 'Filter by topic or member',
  text: ({ topic, memberId }: GroupOffset): string => `${topic} ${memberId ?? ''}`,
};
const MEMBER_FILTER = {
  label: 'Filter members',
  text: ({ memberId, instanceId, clientId, host }: GroupMember): string =>
    [memberId, instanceId, clientId, host].join(' '),
};
const MEMBER_COLUMNS: readonly Column<GroupMember>[] = [
  {
    id: 'member',
    header: 'Member',
    sort: (m) => m.memberId,
    cell: ({ memberId, instanceId }) => (
      <>
        <span class="mono" title={memberId}>
          {memberId}
        </span>
        {instanceId !== null && <div class="muted">Static instance {instanceId}</div>}
      </>
    ),
  },
  {
    id: 'client',
    header: 'Client ID',
    sort: (m) => m.clientId,
    cell: ({ clientId }) =>
      clientId ? <a href={withQuery('clients', { clientId })}>{clientId}</a> : MISSING,
  },
  { id: 'host', header: 'Host', sort: (m) => m.host, cell: (m) => m.host },
  { id: 'assignment', header: 'Assignment', cell: (m) => <Assignment member={m} /> },
];
const EPOCH_COLUMN: Column<GroupMember> = {
  id: 'epoch',
  header: 'Epoch',
  align: 'right',
  width: '90px',
  sort: (m) => m.epoch,
  cell: (m) => formatInt(m.epoch),
};
const STREAMS_COLUMNS: readonly Column<GroupMember>[] = [
  {
    id: 'process',
    header: 'Process',
    sort: ({ streams }) => streams?.processId,
    cell: ({ streams }) => (
      <>
        {streams?.processId}
        {streams?.endpoint && <div class="muted">{streams.endpoint}</div>}
      </>
    ),
  },
  { id: 'tasks', header: 'Tasks', cell: ({ streams }) => streams && <Tasks streams={streams} /> },
];

export function OffsetsTable({ group, onSkip }: BacklogProps): VNode {
  const { groupId, type, offsets, backlogs } = group;
  const columns = useMemo(
    () => [
      ...offsetColumns(type === 'share'),
      ...BACKLOG_COLUMNS,
      skipColumn<OffsetRow>(groupId, (row) => row.backlog, onSkip),
    ],
    [groupId, type, onSkip],
  );
  const rows = useMemo(() => {
    const byPartition = new Map(backlogs.map((backlog) => [rowKey(backlog), backlog]));
    return offsets.map((offset): OffsetRow => ({ ...offset, backlog: byPartition.get(rowKey(offset)) }));
  }, [offsets, backlogs]);
  const empty = (
    <EmptyState title="No offsets">
      The group has no assigned partitions or committed offsets in topics that you may describe.
    </EmptyState>
  );
  return (
    <Table
      label="Offsets"
      rows={rows}
      columns={columns}
      rowKey={rowKey}
      defaultSort="topic"
      filter={OFFSET_FILTER}
      empty={empty}
    />
  );
}

export function MembersTable({ group: { type, members } }: { readonly group: GroupDetail }): VNode {
  const columns = [
    ...MEMBER_COLUMNS,
    ...(type === 'streams' ? STREAMS_COLUMNS : []),
    ...(type === 'classic' ? [] : [EPOCH_COLUMN]),
  ];
  const empty = (
    <EmptyState icon="groups" title="No members">
      No client is in the group. Consumers that assign their own partitions commit offsets without joining.
    </EmptyState>
  );
  return (
    <Table
      label="Members"
      rows={members}
      columns={columns}
      rowKey={({ memberId }) => memberId}
      defaultSort="member"
      filter={MEMBER_FILTER}
      empty={empty}
    />
  );
}

function offsetColumns(isShare: boolean): Column<GroupOffset>[] {
  const number = { align: 'right' } as const;
  const columns: Column<GroupOffset>[] = [
    {
      id: 'topic',
      header: 'Topic',
      sort: (o) => o.topic,
      cell: ({ topic }) => (
        <a href={topicPath(topic)} title={topic}>
          {topic}
        </a>
      ),
    },
    {
      id: 'partition',
      header: 'Partition',
      width: '100px',
      sort: (o) => o.partition,
      cell: (o) => o.partition,
    },
    {
      id: 'member',
      header: 'Member',
      mono: true,
      sort: (o) => o.memberId,
      cell: ({ memberId }) => (
        <div class="groups-member truncate" title={memberId ?? undefined}>
          {memberId ?? MISSING}
        </div>
      ),
    },
    {
      id: 'committed',
      header: isShare ? 'Share start offset' : 'Committed offset',
      align: 'right',

      sort: (o) => toBigInt(o.committedOffset),
      cell: (offset) => (
        <>
          {isOutOfRange(offset) && <Badge tone="warning">Out of range</Badge>}{' '}
          {formatInt(offset.committedOffset)}
        </>
      ),
    },
    {
      id: 'end',
      header: 'End offset',
      ...number,
      sort: (o) => toBigInt(o.endOffset),
      cell: (o) => formatInt(o.endOffset),
    },
    { id: 'lag', header: 'Lag', ...number, sort: (o) => toBigInt(o.lag), cell: (o) => formatInt(o.lag) },
  ];
  return columns.filter(({ id }) => !isShare || id !== 'member');
}

function isOutOfRange({ committedOffset, startOffset, endOffset }: GroupOffset): boolean {
  if (committedOffset === null || startOffset === null || endOffset === null) return false;
  return BigInt(committedOffset) < BigInt(startOffset) || BigInt(committedOffset) > BigInt(endOffset);
}

function Assignment({ member: { assignment, targetAssignment } }: { readonly member: GroupMember }): VNode {
  const format = (topics: GroupMember['assignment']): string =>
    topics.map(({ topic, partitions }) => `${topic} ${formatRanges(partitions)}`).join('; ') || 'none';
  const isReconciling = targetAssignment !== null && format(targetAssignment) !== format(assignment);
  return (
    <>
      {assignment.length === 0 && MISSING}
      {assignment.map(({ topic, partitions }) => (
        <div key={topic}>
          <a href={topicPath(topic)}>{topic}</a> {formatRanges(partitions)}
        </div>
      ))}
      {isReconciling && <div class="muted">Target: {format(targetAssignment)}</div>}
    </>
  );
}

function Tasks({ streams }: { readonly streams: NonNullable<GroupMember['streams']> }): VNode {
  const roles = Object.entries({
    Active: streams.activeTasks,
    Standby: streams.standbyTasks,
    Warmup: streams.warmupTasks,
  }).filter(([, tasks]) => tasks.length > 0);
  return (
    <>
      {roles.length === 0 && MISSING}
      {roles.map(([role, tasks]) => (
        <div key={role}>
          <span class="muted">{role}</span> {tasks.join(', ')}
        </div>
      ))}
    </>
  );
}
