/** Shows where a group is stalled, and what each partition is waiting for. */
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { GroupDetail, PartitionBacklog } from '../../../src/gateway/api/groups/model.ts';
import { topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { Card, Stat } from '../../ui/card.tsx';
import { onGroup, onTopic } from '../../ui/data/permissions.ts';
import { formatAgo, formatCount, formatDuration, formatInt, formatTime, MISSING } from '../../ui/format.ts';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { recordPath } from '../records/links.ts';

export interface BacklogProps {
  readonly group: GroupDetail;
  readonly onSkip: (backlog: PartitionBacklog) => void;
}

/** The statuses that need attention. */
const PROBLEMS: Partial<Record<PartitionBacklog['status'], { label: string; tone: Tone; meaning: string }>> =
  {
    stalled: {
      label: 'Stalled',
      tone: 'danger',
      meaning: 'The offset has not moved for over a minute, although records are waiting.',
    },
    'possibly-stalled': {
      label: 'Possibly stalled',
      tone: 'warning',
      meaning:
        'No progress has been seen, and the next record is old or unreadable. A slow consumer looks the same until it commits.',
    },
    'no-commit': {
      label: 'Nothing committed',
      tone: 'warning',
      meaning:
        'The position is unknown. The consumer may be stuck before its first commit, or may have started at the end of the log.',
    },
  };

const COLUMNS: readonly Column<PartitionBacklog>[] = [
  { id: 'topic', header: 'Topic', cell: ({ topic }) => <a href={topicLink(topic)}>{topic}</a> },
  { id: 'partition', header: 'Partition', width: '90px', cell: (b) => b.partition },
  {
    id: 'status',
    header: 'Status',
    width: '160px',
    cell: ({ status }) => <Badge tone={PROBLEMS[status]?.tone}>{PROBLEMS[status]?.label}</Badge>,
  },
  {
    id: 'since',
    header: 'No progress since',
    width: '230px',
    cell: ({ waitingSinceMs, isLowerBound }) => (
      <span title={formatAgo(waitingSinceMs)}>
        {formatTime(waitingSinceMs)}
        {isLowerBound && <span class="muted"> or earlier</span>}
      </span>
    ),
  },
  { id: 'lag', header: 'Time lag', width: '150px', align: 'right', cell: formatTimeLag },
  { id: 'next', header: 'Waiting at', width: '190px', cell: (backlog) => <NextRecord {...backlog} /> },
];

export function rowKey({ topic, partition }: Pick<PartitionBacklog, 'topic' | 'partition'>): string {
  return `${topic}-${partition}`;
}

export function StalledPartitions({
  group: { groupId, backlogs, state },
  onSkip,
}: BacklogProps): VNode | null {
  const columns = useMemo(
    () => [...COLUMNS, skipColumn<PartitionBacklog>(groupId, (row) => row, onSkip)],
    [groupId, onSkip],
  );
  const rows = backlogs.filter(({ status }) => status in PROBLEMS);
  if (rows.length === 0) return null;
  const legend = (
    <>
      {[...new Set(rows.flatMap(({ status }) => PROBLEMS[status] ?? []))].map(({ label, meaning }) => (
        <div key={label}>
          <strong>{label}:</strong> {meaning}
        </div>
      ))}
      {rows.some((row) => row.isTransactionOpen) && (
        <div>
          An open transaction blocks only <code>read_committed</code> consumers.
        </div>
      )}
      {rows.some((row) => row.isCommitPending) && (
        <div>
          A consumer cannot start while an open transaction is committing its offset. Wait for that
          transaction to end, or abort it.
        </div>
      )}
      {state === 'Empty' && <div>The group has no members at the moment.</div>}
    </>
  );
  return (
    <Card title={`${formatCount(rows.length, 'partition')} without progress`} description={legend} flush>
      <Table label="Partitions without progress" rows={rows} columns={columns} rowKey={rowKey} />
    </Card>
  );
}

export function TimeLagStat({ group: { backlogs, lag, maxLag } }: { readonly group: GroupDetail }): VNode {
  const known = backlogs.flatMap(({ status, timeLagMs }) =>
    status === 'no-commit' ? [] : (timeLagMs ?? []),
  );
  const oldestMs = Math.max(0, ...known);
  const isPartial = known.length < backlogs.length || (maxLag === null && lag !== null);
  const exact = lag === null ? MISSING : formatAge(oldestMs);
  const partial = oldestMs === 0 ? 'Unknown' : `≥ ${formatAge(oldestMs)}`;
  return <Stat label="Time lag" value={isPartial ? partial : exact} hint="Age of the next record" />;
}

export function skipColumn<Row>(
  groupId: string,
  backlogOf: (row: Row) => PartitionBacklog | undefined,
  onSkip: BacklogProps['onSkip'],
): Column<Row> {
  const cell = (row: Row): VNode | null => {
    const backlog = backlogOf(row);
    if (backlog === undefined || backlog.status === 'caught-up') return null;
    if (backlog.isTransactionOpen || backlog.isCommitPending) return null;
    const { topic, partition } = backlog;
    return (
      <Button
        small
        mutating
        requires={[onGroup('READ', groupId), onTopic('READ', topic)]}
        aria-label={`Skip record in ${topic}-${partition}`}
        onClick={() => onSkip(backlog)}
      >
        Skip record
      </Button>
    );
  };
  return { id: 'actions', header: 'Actions', hideHeader: true, align: 'right', width: '140px', cell };
}

export function formatTimeLag({ status, timeLagMs }: PartitionBacklog): string {
  if (timeLagMs === null) return 'Unknown';
  return `${status === 'no-commit' ? 'Up to ' : ''}${formatAge(timeLagMs)}`;
}

export function NextRecord({
  topic,
  partition,
  status,
  nextOffset: offset,
  isTransactionOpen,
  isCommitPending,
  error,
}: PartitionBacklog): VNode {
  if (isCommitPending)
    return <a href={topicLink('__consumer_offsets', 'transactions')}>Pending offset commit</a>;
  if (error !== null)
    return (
      <span class="muted" title={error.message}>
        {error.code === 'TOPIC_AUTHORIZATION_FAILED' ? 'Needs Read on the topic' : 'Unknown'}
      </span>
    );
  if (offset === null)
    return (
      <span class="muted" title="Only transaction markers, aborted records or compacted offsets remain">
        No records left
      </span>
    );
  if (isTransactionOpen)
    return <a href={topicLink(topic, 'transactions')}>Open transaction at {formatInt(offset)}</a>;
  return (
    <a href={withQuery(recordPath({ topic, partition, offset }), { uncommitted: true })}>
      Record {formatInt(offset)}
      {status === 'no-commit' && ' or later'}
    </a>
  );
}

function formatAge(ageMs: number): string {
  return ageMs === 0 ? '0 s' : formatDuration(ageMs);
}
