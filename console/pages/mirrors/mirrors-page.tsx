import type { VNode } from 'preact';
import type { MirrorList, MirrorSummary } from '../../../src/gateway/api/mirrors/model.ts';
import { mirrorLink } from '../../shell/links.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { numberColumn, REFRESH, TOTALS_COLUMNS } from './mirror-status.tsx';

const COLUMNS: readonly Column<MirrorSummary>[] = [
  {
    id: 'name',
    header: 'Name',
    cell: ({ name }) => <a href={mirrorLink(name)}>{name}</a>,
    sort: ({ name }) => name,
  },
  { id: 'source', header: 'Source', mono: true, cell: (row) => row.source },
  ...TOTALS_COLUMNS,
  numberColumn('problems', 'Problems', (row) => row.problemCount),
];

export function MirrorsPage(): VNode {
  const query = useQuery<MirrorList>('mirrors', REFRESH);
  const empty = (
    <EmptyState icon="copy" title="No mirrors">
      Create one with <code>odradek mirror create</code>.
    </EmptyState>
  );
  return (
    <Page title="Mirrors" description="A mirror copies another cluster or a bucket, with the same offsets.">
      <QueryView query={query}>
        {({ mirrors }) => (
          <Table
            label="Mirrors"
            rows={mirrors}
            columns={COLUMNS}
            rowKey={(row) => row.name}
            defaultSort="name"
            empty={empty}
          />
        )}
      </QueryView>
    </Page>
  );
}
