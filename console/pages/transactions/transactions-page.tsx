import type { VNode } from 'preact';
import type {
  TransactionList,
  TransactionState,
  TransactionSummary,
} from '../../../src/gateway/api/transactions/model.ts';
import { transactionLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { setQueryParams, useQueryChoice, useQueryParam } from '../../shell/router.ts';
import { Button } from '../../ui/button.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { Select, TextField } from '../../ui/form.tsx';
import { formatInt } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { BrokerLink } from '../../ui/resource-links.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { HangingTransactionsTab } from './hanging-tab.tsx';
import { StateBadge } from './state-badge.tsx';

const REFRESH_MS = 5_000;
const STATES = [
  'Ongoing',
  'Empty',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'PrepareEpochFence',
] as const satisfies readonly TransactionState[];
const AGES = [
  { value: '', label: 'Any time' },
  { value: '60000', label: 'Over 1 minute ago' },
  { value: '300000', label: 'Over 5 minutes ago' },
  { value: '3600000', label: 'Over 1 hour ago' },
];

const COLUMNS: readonly Column<TransactionSummary>[] = [
  {
    id: 'id',
    header: 'Transactional ID',
    cell: ({ transactionalId: id }) => <a href={transactionLink(id)}>{id}</a>,
    sort: (row) => row.transactionalId,
  },
  {
    id: 'state',
    header: 'State',
    width: '180px',
    cell: (row) => <StateBadge state={row.state} />,
    sort: (row) => row.state,
  },
  {
    id: 'producer',
    header: 'Producer ID',
    width: '180px',
    align: 'right',
    cell: (row) => row.producerId,
    sort: (row) => BigInt(row.producerId),
  },
  {
    id: 'coordinator',
    header: 'Coordinator',
    width: '140px',
    align: 'right',
    cell: (row) => <BrokerLink nodeId={row.coordinator} />,
    sort: (row) => row.coordinator,
  },
];

export function TransactionsPage(): VNode {
  return (
    <Page title="Transactions">
      <Tabs
        label="Transactions"
        tabs={[
          { id: 'ids', label: 'Transactional IDs', render: () => <TransactionalIdsTab /> },
          { id: 'hanging', label: 'Hanging transactions', render: () => <HangingTransactionsTab /> },
        ]}
      />
    </Page>
  );
}

function TransactionalIdsTab(): VNode {
  const [search, setSearch] = useQueryParam('search');
  const [state, setState] = useQueryChoice('state', ['', ...STATES]);
  const [age, setAge] = useQueryChoice('age', ['', ...AGES.map(({ value }) => value)]);
  const filter = { search: search || null, state: state || null, olderThanMs: age || null };
  const query = useQuery<TransactionList>(withQuery('transactions', filter), { refreshMs: REFRESH_MS });
  const clear = (): void => setQueryParams({ search: null, state: null, age: null });
  const empty =
    search || state || age ? (
      <EmptyState
        icon="search"
        title="No matching transactions"
        action={<Button onClick={clear}>Clear filters</Button>}
      />
    ) : (
      <EmptyState icon="transactions" title="No transactional IDs">
        A producer appears here once it has initialized with a <code>transactional.id</code> that you may
        describe.
      </EmptyState>
    );
  return (
    <>
      <div class="toolbar">
        <TextField
          type="search"
          label="Transactional ID"
          placeholder="Contains…"
          value={search}
          onChange={setSearch}
        />
        <Select
          label="State"
          value={state}
          options={[{ value: '', label: 'All states' }, ...STATES]}
          onChange={setState}
        />
        <Select label="Started" value={age} options={AGES} onChange={setAge} />
      </div>
      <QueryView query={query}>
        {({ transactions, total }) => (
          <>
            {total > transactions.length && (
              <Notice tone="warning">
                Showing the first {formatInt(transactions.length)} of {formatInt(total)} matches. Narrow the
                filters to see the others.
              </Notice>
            )}
            <Table
              label="Transactional IDs"
              rows={transactions}
              columns={COLUMNS}
              rowKey={(row) => row.transactionalId}
              defaultSort="id"
              empty={empty}
            />
          </>
        )}
      </QueryView>
    </>
  );
}
