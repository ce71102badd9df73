import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type {
  MirrorDetail,
  MirrorPartition,
  MirrorPartitions,
  MirrorState,
  MirrorTopic,
} from '../../../src/gateway/api/mirrors/model.ts';
import { mirrorLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQuery } from '../../ui/data/query.ts';
import { formatAgo, formatInt, formatTime } from '../../ui/format.ts';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import {
  LAG_COLUMNS,
  numberColumn,
  REFRESH,
  StateBadges,
  stateRank,
  TOTALS_COLUMNS,
} from './mirror-status.tsx';

export interface Scope {
  readonly mirror: string;
  /** Undefined selects all topics. */
  readonly topic: string | undefined;
}

const TOPIC_FILTER = {
  label: 'Filter by topic or state',
  text: ({ name, states }: MirrorTopic): string => `${name} ${states.map(({ state }) => state).join(' ')}`,
};
const PARTITION_FILTER = {
  label: 'Filter partitions',
  text: (row: MirrorPartition): string => `${partitionName(row)} ${row.state}`,
};
const NEWEST_RECORD: Column<MirrorTopic> = {
  ...numberColumn('newest', 'Newest record', (row) => row.newestRecordMs),
  width: '170px',
  cell: (row) => formatAgo(row.newestRecordMs),
};
const NAME: Column<MirrorPartition> = {
  id: 'name',
  header: 'Partition',
  cell: partitionName,
  sort: partitionName,
};
const COPIED = numberColumn<MirrorPartition>('end', 'Copied to', (row) => row.endOffset);
const SKIPPED = numberColumn<MirrorPartition>('skipped', 'Skipped', (row) => row.skippedOffsets);

const PARTITION_COLUMNS: readonly Column<MirrorPartition>[] = [
  NAME,
  {
    id: 'state',
    header: 'State',
    width: '125px',
    cell: ({ state }) => <StateBadges states={[{ state, partitionCount: 1 }]} />,
    sort: ({ state }) => stateRank(state),
  },
  COPIED,
  {
    ...numberColumn('source', 'Source end', (row) => row.sourceEndOffset),
    cell: (row) => <SourceEnd {...row} />,
  },
  SKIPPED,
  ...LAG_COLUMNS,
];

const FAILOVER_COLUMNS: readonly Column<MirrorPartition>[] = [
  NAME,
  {
    id: 'synced',
    header: 'Complete as of',
    width: '190px',
    cell: (row) => formatTime(row.syncedMs),
    sort: (row) => row.syncedMs,
  },
  COPIED,
  SKIPPED,
  {
    id: 'missing',
    header: 'Missing at least',
    align: 'right',
    width: '160px',
    cell: ({ failover }) => (failover?.missingOffsets ? formatInt(failover.missingOffsets) : 'Unknown'),
    // An aborted transaction also loses at least one record.
    sort: ({ failover }) =>
      Number(failover?.missingOffsets ?? Infinity) + (failover?.abortedTransactionCount ?? 0),
  },
  {
    ...numberColumn(
      'aborted',
      'Aborted transactions',
      (row) => row.failover?.abortedTransactionCount ?? null,
    ),
    width: '200px',
  },
];

export function partitionsPath({ mirror, topic }: Scope, state?: MirrorState): string {
  return withQuery(`${mirrorLink(mirror)}/partitions`, { topic, state });
}

export function TopicsTable({ mirror }: { readonly mirror: MirrorDetail }): VNode {
  const columns = useMemo(
    (): Column<MirrorTopic>[] => [
      {
        id: 'name',
        header: 'Topic',
        cell: ({ name }) => <a href={mirrorLink(mirror.name, name)}>{name}</a>,
        sort: ({ name }) => name,
      },
      ...TOTALS_COLUMNS,
      ...(mirror.sourceKind === 'bucket' ? [NEWEST_RECORD] : []),
    ],
    [mirror.name, mirror.sourceKind],
  );
  return (
    <Table
      label="Mirror topics"
      rows={mirror.topics}
      columns={columns}
      rowKey={(row) => row.name}
      filter={TOPIC_FILTER}
      defaultSort="state"
      empty={<EmptyState icon="topics" title="No topics have been copied yet" />}
    />
  );
}

export function PartitionsTable(scope: Scope): VNode {
  return <Partitions path={partitionsPath(scope)} columns={PARTITION_COLUMNS} defaultSort="state" />;
}

export function FailoverReport(scope: Scope): VNode {
  return (
    <>
      <p class="muted">
        Records that the source received after the last contact are also missing. The source may have
        committed an aborted transaction, and other partitions may have its commit.
      </p>
      <Partitions
        path={partitionsPath(scope, 'failed-over')}
        columns={FAILOVER_COLUMNS}
        defaultSort="-missing"
      />
    </>
  );
}

interface PartitionsProps {
  readonly path: string;
  readonly columns: readonly Column<MirrorPartition>[];
  readonly defaultSort: string;
}

function Partitions({ path, ...table }: PartitionsProps): VNode {
  return (
    <QueryView query={useQuery<MirrorPartitions>(path, REFRESH)}>
      {({ partitions, total }) => (
        <>
          {total > partitions.length && (
            <Notice tone="warning">
              Showing {formatInt(partitions.length)} of {formatInt(total)} partitions. Open a topic to see its
              own.
            </Notice>
          )}
          <Table
            {...table}
            label="Mirror partitions"
            rows={partitions}
            rowKey={partitionName}
            filter={PARTITION_FILTER}
            detail={describeDetail}
          />
        </>
      )}
    </QueryView>
  );
}

/** The lag is known only while the source confirms its end. */
function SourceEnd({ sourceEndOffset, lagRecords }: MirrorPartition): VNode {
  if (sourceEndOffset === null || lagRecords !== null) return <>{formatInt(sourceEndOffset)}</>;
  return (
    <span class="muted" title="The end at the last contact with the source">
      ≥ {formatInt(sourceEndOffset)}
    </span>
  );
}

function partitionName({ topic, partition }: MirrorPartition): string {
  return `${topic}:${partition}`;
}

function describeDetail({ problem, failover }: MirrorPartition): string | null {
  const aborted = (failover?.abortedTransactions ?? []).map(
    ({ sourceProducerId, firstOffset }) =>
      `Aborted the transaction of producer ${sourceProducerId} from offset ${formatInt(firstOffset)}.`,
  );
  return [problem ?? [], aborted].flat().join(' ') || null;
}
