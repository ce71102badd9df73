import './groups.css';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { GroupList, GroupSummary } from '../../../src/gateway/api/groups/model.ts';
import { groupLink, topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQueryChoice } from '../../shell/router.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Select } from '../../ui/form.tsx';
import { formatInt } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { LinkList } from '../../ui/resource-links.tsx';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { Warnings } from '../topics/problems.tsx';
import { toBigInt } from '../topics/values.ts';
import { formatLag, GroupState, groupName, typeLabel } from './group-labels.tsx';

const REFRESH_MS = 5_000;
const TYPE_OPTIONS = [
  { value: 'all', label: 'All types' },
  { value: 'classic', label: 'Classic and simple' },
  { value: 'consumer', label: 'Consumer' },
  { value: 'share', label: 'Share' },
  { value: 'streams', label: 'Streams' },
] as const;
const FILTER = {
  label: 'Filter groups',
  text: ({ groupId, state, topics }: GroupSummary): string => [groupId, state, ...topics].join(' '),
};
const COLUMNS: readonly Column<GroupSummary>[] = [
  {
    id: 'id',
    header: 'Group',
    sort: (g) => g.groupId,
    cell: ({ groupId }) => (
      <a href={groupLink(groupId)} title={groupId}>
        {groupName(groupId)}
      </a>
    ),
  },
  { id: 'type', header: 'Type', width: '140px', sort: typeLabel, cell: typeLabel },
  {
    id: 'state',
    header: 'State',
    width: '180px',
    sort: (g) => g.state,
    cell: (g) => <GroupState state={g.state} />,
  },
  {
    id: 'topics',
    header: 'Topics',
    width: 'var(--groups-topics-width, 22%)',
    cell: ({ topics }) => <LinkList names={topics} linkTo={topicLink} />,
  },
  {
    id: 'members',
    header: 'Members',
    align: 'right',
    width: '100px',
    sort: (g) => g.memberCount,
    cell: (g) => formatInt(g.memberCount),
  },
  {
    id: 'lag',
    header: 'Lag',
    align: 'right',
    width: '130px',
    sort: (g) => toBigInt(g.maxLag ?? g.lag),
    cell: formatLag,
  },
];
const TOPIC_COLUMNS = COLUMNS.filter(({ id }) => id !== 'topics').map((column) =>
  column.id === 'lag' ? { ...column, header: 'Lag in this topic', width: '170px' } : column,
);

export function GroupsPage(): VNode {
  const query = useQuery<GroupList>('groups', { refreshMs: REFRESH_MS });
  return (
    <Page title="Groups">
      <QueryView query={query}>{(list) => <Groups list={list} />}</QueryView>
    </Page>
  );
}

function Groups({ list }: { readonly list: GroupList }): VNode {
  const [type, setType] = useQueryChoice('type', ['all', 'classic', 'consumer', 'share', 'streams']);
  const rows = useMemo(
    () => list.groups.filter((group) => type === 'all' || group.type === type),
    [list, type],
  );
  const empty = (
    <EmptyState icon="groups" title={type === 'all' ? 'No groups' : `No ${type} groups`}>
      A group that you may describe appears here once a client joins it or commits an offset.
    </EmptyState>
  );
  const toolbar = (
    <Select label="Group type" hideLabel value={type} options={TYPE_OPTIONS} onChange={setType} />
  );
  return (
    <>
      <Warnings warnings={list.warnings} />
      <div class="groups-list">
        <Table
          label="Groups"
          rows={rows}
          columns={COLUMNS}
          rowKey={(group) => group.groupId}
          defaultSort="id"
          filter={FILTER}
          toolbar={toolbar}
          empty={empty}
          fixed
        />
      </div>
    </>
  );
}

/** The groups that a broker coordinates. */
export function BrokerGroups({ nodeId }: { readonly nodeId: number }): VNode {
  const query = useQuery<GroupList>('groups', { refreshMs: REFRESH_MS });
  return (
    <QueryView query={query}>
      {(list) => (
        <Groups list={{ ...list, groups: list.groups.filter(({ coordinator }) => coordinator === nodeId) }} />
      )}
    </QueryView>
  );
}

/** The Groups tab of a topic. */
export function TopicGroups({ topic }: { readonly topic: string }): VNode {
  const query = useQuery<GroupList>(withQuery('groups', { topic }), { refreshMs: REFRESH_MS });
  const empty = (
    <EmptyState icon="groups" title="No groups consume this topic">
      A group appears here once it is assigned one of the topic’s partitions or commits an offset for one.
    </EmptyState>
  );
  return (
    <QueryView query={query}>
      {({ groups, warnings }) => (
        <>
          <Warnings warnings={warnings} />
          <Table
            label="Groups"
            rows={groups}
            columns={TOPIC_COLUMNS}
            rowKey={(group) => group.groupId}
            defaultSort="id"
            filter={FILTER}
            empty={empty}
            fixed
          />
        </>
      )}
    </QueryView>
  );
}
