import type { VNode } from 'preact';
import type { TopicList, TopicSummary } from '../../../src/gateway/api/topics/model.ts';
import { topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQuery } from '../../ui/data/query.ts';
import { formatBytes, formatInt } from '../../ui/format.ts';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { Warnings } from '../topics/problems.tsx';
import { severity, TopicHealth } from '../topics/topic-health.tsx';
import { toBigInt } from '../topics/values.ts';

const REFRESH_MS = 10_000;
const FILTER = { label: 'Filter topics', text: ({ name }: TopicSummary): string => name };
const COLUMNS: readonly Column<TopicSummary>[] = [
  {
    id: 'name',
    header: 'Topic',
    sort: FILTER.text,
    cell: ({ name }) => <a href={topicLink(name, 'partitions')}>{name}</a>,
  },
  { id: 'status', header: 'Status', width: '190px', sort: severity, cell: (t) => <TopicHealth topic={t} /> },
  {
    id: 'replicas',
    header: 'Replicas here',
    align: 'right',
    width: '150px',
    sort: (t) => t.partitionCount,
    cell: (t) => formatInt(t.partitionCount),
  },
  {
    id: 'size',
    header: 'Size',
    align: 'right',
    width: '120px',
    sort: (t) => toBigInt(t.sizeBytes),
    cell: (t) => formatBytes(t.sizeBytes),
  },
];

export function BrokerTopics({ nodeId }: { readonly nodeId: string }): VNode {
  const query = useQuery<TopicList>(withQuery('topics', { broker: nodeId }), { refreshMs: REFRESH_MS });
  const empty = (
    <EmptyState icon="topics" title="No replicas">
      This broker hosts no topic that you may describe.
    </EmptyState>
  );
  return (
    <QueryView query={query}>
      {({ topics, warnings }) => (
        <>
          <Warnings warnings={warnings} />
          <Table
            label="Topics"
            rows={topics}
            columns={COLUMNS}
            rowKey={FILTER.text}
            defaultSort="name"
            filter={FILTER}
            empty={empty}
            fixed
          />
        </>
      )}
    </QueryView>
  );
}
