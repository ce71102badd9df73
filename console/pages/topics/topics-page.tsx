import './topics.css';
import './topics-page.css';
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { TopicList, TopicSummary } from '../../../src/gateway/api/topics/model.ts';
import type { TopicActivityList } from '../../../src/gateway/api/traffic/model.ts';
import { useQueryFlag } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { Stat, Stats } from '../../ui/card.tsx';
import { type Query, useQuery } from '../../ui/data/query.ts';
import { Checkbox } from '../../ui/form.tsx';
import { formatBytes, formatCount, formatInt } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { ACTIVITY_COLUMNS, type TopicRow } from './activity-columns.tsx';
import { CreateTopicDialog } from './create-topic.tsx';
import { Warnings } from './problems.tsx';
import { REMOTE_COLUMN, RemoteTotal, withTiering } from './tiering.tsx';
import { severity, TopicHealth } from './topic-health.tsx';
import { toBigInt, topicPath } from './values.ts';

const REFRESH_MS = 10_000;
const FILTER = { label: 'Filter topics', text: ({ name }: TopicSummary): string => name };
const COLUMNS: readonly Column<TopicRow>[] = [
  {
    id: 'name',
    header: 'Name',
    sort: ({ name }) => name,
    cell: (topic) => (
      <>
        <a href={topicPath(topic.name)} title={topic.name}>
          {topic.name}
        </a>{' '}
        {isInternal(topic) && <Badge>Internal</Badge>}
      </>
    ),
  },
  {
    id: 'status',
    header: 'Status',
    width: '150px',
    sort: severity,
    cell: (topic) => <TopicHealth topic={topic} />,
  },
  {
    id: 'partitions',
    header: 'Partitions',
    align: 'right',
    width: '88px',
    sort: (t) => t.partitionCount,
    cell: (t) => formatInt(t.partitionCount),
  },
  {
    id: 'replicas',
    header: 'Replicas',
    align: 'right',
    width: '80px',
    sort: (t) => t.replicationFactor,
    cell: (t) => t.replicationFactor,
  },
  {
    id: 'size',
    header: 'Size',
    align: 'right',
    width: '80px',
    sort: (t) => toBigInt(t.sizeBytes),
    cell: (t) => formatBytes(t.sizeBytes),
  },
  ...ACTIVITY_COLUMNS,
];
/** Leaves more room for names while every status is short. */
const HEALTHY_COLUMNS = COLUMNS.map((column) =>
  column.id === 'status' ? { ...column, width: '72px' } : column,
);

export function TopicsPage(): VNode {
  const query = useQuery<TopicList>('topics', { refreshMs: REFRESH_MS });
  const activity = useQuery<TopicActivityList>('traffic/topics', { refreshMs: REFRESH_MS });
  const [isCreating, setCreating] = useState(false);
  const create = (
    <Button variant="primary" icon="plus" mutating onClick={() => setCreating(true)}>
      Create topic
    </Button>
  );
  return (
    <Page title="Topics" actions={create}>
      <QueryView query={query}>{(list) => <Topics list={list} activity={activity} />}</QueryView>
      {isCreating && <CreateTopicDialog onClose={() => setCreating(false)} />}
    </Page>
  );
}

function Topics({
  list,
  activity,
}: {
  readonly list: TopicList;
  readonly activity: Query<TopicActivityList>;
}): VNode {
  const [showsInternal, setShowsInternal] = useQueryFlag('internal');
  const [onlyUnhealthy, setOnlyUnhealthy] = useQueryFlag('unhealthy');
  const topics = useMemo(
    () => list.topics.filter((topic) => showsInternal || !isInternal(topic)),
    [list, showsInternal],
  );
  // After a failed refresh, the previous rates would pass for current ones.
  const current = activity.error ? undefined : activity.data;
  const rows = useMemo(() => {
    const byName = new Map(current?.topics.map((topic) => [topic.name, topic]));
    return topics
      .filter((topic) => !onlyUnhealthy || severity(topic) > 1)
      .map((topic): TopicRow => ({ ...topic, activity: byName.get(topic.name) }));
  }, [topics, onlyUnhealthy, current]);
  const warnings = activity.error ? [activity.error] : (current?.warnings ?? []);
  const failures = warnings.filter(({ code }) => code !== 'TRAFFIC_UNAVAILABLE');
  const hasLongStatus = list.topics.some((topic) => severity(topic) > 0);
  const isTiered = list.topics.some(({ tiering }) => tiering);
  const columns = useMemo(() => columnsFor(hasLongStatus, isTiered), [hasLongStatus, isTiered]);
  const toolbar = (
    <>
      <Checkbox label="Show internal topics" checked={showsInternal} onChange={setShowsInternal} />
      <Checkbox label="Only unhealthy" checked={onlyUnhealthy} onChange={setOnlyUnhealthy} />
      {failures.length < warnings.length && (
        <span class="muted">This cluster does not report bytes out.</span>
      )}
      {current !== undefined && current.pendingPartitions > 0 && (
        <span class="muted">Looking up last writes…</span>
      )}
    </>
  );
  const empty =
    topics.length > 0 ? (
      <EmptyState icon="success" title="All of these topics are healthy" />
    ) : (
      <EmptyState icon="topics" title="No topics">
        Topics that you may describe appear here as soon as they are created.
      </EmptyState>
    );
  return (
    <>
      <Warnings warnings={[...list.warnings, ...failures]} />
      <Totals topics={topics} hiddenCount={list.topics.length - topics.length} />
      <div class={hasLongStatus && !isTiered ? 'topics-list topics-long-status' : 'topics-list'}>
        <Table
          label="Topics"
          rows={rows}
          columns={columns}
          rowKey={FILTER.text}
          defaultSort="name"
          filter={FILTER}
          toolbar={toolbar}
          empty={empty}
          fixed
        />
      </div>
    </>
  );
}

/** The remote size takes the place of the growth, which covers only local segments. */
function columnsFor(hasLongStatus: boolean, isTiered: boolean): readonly Column<TopicRow>[] {
  const columns = hasLongStatus ? COLUMNS : HEALTHY_COLUMNS;
  return isTiered ? withTiering(columns, REMOTE_COLUMN).filter(({ id }) => id !== 'growth') : columns;
}

function Totals({
  topics,
  hiddenCount,
}: {
  readonly topics: readonly TopicSummary[];
  readonly hiddenCount: number;
}): VNode {
  const sum = (valueOf: (topic: TopicSummary) => number): number =>
    topics.reduce((total, topic) => total + valueOf(topic), 0);
  const underReplicated = sum((topic) => topic.underReplicatedPartitions);
  const offline = sum((topic) => topic.offlinePartitions);
  const tiered = topics.flatMap(({ tiering }) => tiering ?? []);
  const unsized = sum((topic) => Number(topic.sizeBytes === null));
  return (
    <Stats>
      <Stat
        label="Topics"
        value={formatInt(topics.length)}
        hint={hiddenCount > 0 && `${formatInt(hiddenCount)} internal hidden`}
      />
      <Stat label="Partitions" value={formatInt(sum((topic) => topic.partitionCount))} />
      <Stat
        label="Under-replicated"
        value={formatInt(underReplicated)}
        tone={underReplicated > 0 ? 'warning' : undefined}
      />
      <Stat label="Offline" value={formatInt(offline)} tone={offline > 0 ? 'danger' : undefined} />
      <Stat
        label={tiered.length > 0 ? 'Local size' : 'Size'}
        value={formatBytes(
          unsized > 0 && unsized === topics.length ? null : sum((topic) => Number(topic.sizeBytes)),
        )}
        hint={unsized > 0 ? `Unknown for ${formatCount(unsized, 'topic')}` : 'Before replication'}
      />
      {tiered.length > 0 && <RemoteTotal topics={tiered} />}
    </Stats>
  );
}

/** Brokers flag only their own topics. By convention, those of other tools start with `_`. */
function isInternal(topic: TopicSummary): boolean {
  return topic.isInternal || topic.name.startsWith('_');
}
