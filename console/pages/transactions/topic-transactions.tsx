import type { VNode } from 'preact';
import type { OpenTransaction, OpenTransactions } from '../../../src/gateway/api/transactions/model.ts';
import { transactionLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQuery } from '../../ui/data/query.ts';
import { formatCount, formatInt, formatTime } from '../../ui/format.ts';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { recordInContextPath } from '../records/links.ts';
import { topicPath } from '../topics/values.ts';

const REFRESH_MS = 5_000;
const COLUMNS: readonly Column<OpenTransaction>[] = [
  {
    id: 'id',
    header: 'Transactional ID',
    cell: ({ transactionalId, topic }) =>
      transactionalId === null ? (
        <a href={withQuery('transactions', { tab: 'hanging', topic, idle: 0 })}>
          Unknown: check whether it hangs
        </a>
      ) : (
        <a href={transactionLink(transactionalId)}>{transactionalId}</a>
      ),
  },
  { id: 'partition', header: 'Partition', width: '110px', align: 'right', cell: (row) => row.partition },
  {
    id: 'offset',
    header: 'Start offset',
    width: '160px',
    align: 'right',
    cell: (row) => (
      <a href={recordInContextPath({ ...row, offset: row.startOffset }, true)}>
        {formatInt(row.startOffset)}
      </a>
    ),
  },
  { id: 'producer', header: 'Producer ID', width: '160px', align: 'right', cell: (row) => row.producerId },
  { id: 'written', header: 'Last timestamp', width: '190px', cell: (row) => formatTime(row.lastWriteTimeMs) },
];

/** Only the source knows the transactional IDs. */
const MIRROR_COLUMNS = COLUMNS.filter(({ id }) => id !== 'id');

/** The Transactions tab of a topic. */
export function TopicTransactions({
  topic,
  isMirror,
}: {
  readonly topic: string;
  readonly isMirror: boolean;
}): VNode {
  const query = useQuery<OpenTransactions>(`${topicPath(topic)}/transactions`, { refreshMs: REFRESH_MS });
  return (
    <QueryView query={query}>
      {({ transactions, offlinePartitions }) => (
        <>
          <p class="muted">
            In each partition, <code>read_committed</code> consumers wait at the start of the first open
            transaction.{isMirror && " The mirror's source commits or aborts it."}
          </p>
          {offlinePartitions > 0 && (
            <Notice tone="warning">
              Skipped {formatCount(offlinePartitions, 'partition')} without a leader.
            </Notice>
          )}
          <Table
            label="Open transactions"
            rows={transactions}
            columns={isMirror ? MIRROR_COLUMNS : COLUMNS}
            rowKey={(row) => `${row.partition}:${row.producerId}`}
            empty={<EmptyState icon="transactions" title="No open transactions" />}
          />
        </>
      )}
    </QueryView>
  );
}
