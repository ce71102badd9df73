import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type {
  AbortHangingRequest,
  HangingTransaction,
  HangingTransactions,
} from '../../../src/gateway/api/transactions/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { setQueryParams, useQueryChoice, useQueryParam } from '../../shell/router.ts';
import { Button } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { Form, Select, TextField } from '../../ui/form.tsx';
import { formatCount, formatInt, formatTime } from '../../ui/format.ts';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';

/** The default of the brokers' `transaction.max.timeout.ms`. */
const DEFAULT_IDLE_MS = '900000';
const IDLE_TIMES = [
  { value: '0', label: 'Any time' },
  { value: '60000', label: 'Over 1 minute ago' },
  { value: DEFAULT_IDLE_MS, label: 'Over 15 minutes ago' },
  { value: '3600000', label: 'Over 1 hour ago' },
];

export function HangingTransactionsTab(): VNode {
  const [topic] = useQueryParam('topic');
  const [idleMs, setIdleMs] = useQueryChoice('idle', [
    DEFAULT_IDLE_MS,
    ...IDLE_TIMES.map(({ value }) => value),
  ]);
  const [typedTopic, setTypedTopic] = useState(topic);
  useEffect(() => setTypedTopic(topic), [topic]);
  const [aborting, setAborting] = useState<HangingTransaction | null>(null);
  const columns = useMemo(() => hangingColumns(setAborting), []);
  const query = useQuery<HangingTransactions>(
    withQuery('transactions/hanging', { topic: topic || null, olderThanMs: idleMs }),
  );
  const search = (): void => {
    setQueryParams({ topic: typedTopic.trim() || null });
    query.refresh();
  };
  return (
    <>
      <p class="muted">
        A hanging transaction is open on a partition but unknown to its coordinator. It blocks{' '}
        <code>read_committed</code> consumers until it is aborted.
      </p>
      <Form class="toolbar" onSubmit={search}>
        <TextField label="Topic" placeholder="All topics" value={typedTopic} onChange={setTypedTopic} />
        <Select label="Last timestamp" value={idleMs} options={IDLE_TIMES} onChange={setIdleMs} />
        <Button type="submit" icon="search">
          Search
        </Button>
      </Form>
      <QueryView query={query}>
        {({ transactions, searchedPartitions, offlinePartitions, warning }) => (
          <>
            {warning !== null && <Notice tone="warning">{warning}.</Notice>}
            {offlinePartitions > 0 && (
              <Notice tone="warning">
                Skipped {formatCount(offlinePartitions, 'partition')} without a leader.
              </Notice>
            )}
            <Table
              label="Hanging transactions"
              rows={transactions}
              columns={columns}
              rowKey={(row) => `${row.topic}:${row.partition}:${row.producerId}`}
              empty={
                <EmptyState icon="success" title="No hanging transactions">
                  Searched {formatCount(searchedPartitions, 'partition')} at {formatTime(query.updatedAtMs)}.
                </EmptyState>
              }
            />
          </>
        )}
      </QueryView>
      {aborting && (
        <AbortDialog transaction={aborting} onAborted={query.refresh} onClose={() => setAborting(null)} />
      )}
    </>
  );
}

function hangingColumns(onAbort: (row: HangingTransaction) => void): Column<HangingTransaction>[] {
  return [
    {
      id: 'topic',
      header: 'Topic',
      cell: ({ topic }) => <a href={`topics/${topic}`}>{topic}</a>,
      sort: (row) => row.topic,
    },
    { id: 'partition', header: 'Partition', width: '100px', align: 'right', cell: (row) => row.partition },
    { id: 'producer', header: 'Producer ID', width: '180px', align: 'right', cell: (row) => row.producerId },
    { id: 'epoch', header: 'Epoch', width: '80px', align: 'right', cell: (row) => row.producerEpoch },
    {
      id: 'offset',
      header: 'Start offset',
      width: '150px',
      align: 'right',
      cell: (row) => formatInt(row.startOffset),
    },
    {
      id: 'written',
      header: 'Last timestamp',
      width: '180px',
      cell: (row) => formatTime(row.lastWriteTimeMs),
      sort: (row) => row.lastWriteTimeMs,
    },
    {
      id: 'actions',
      header: 'Actions',
      hideHeader: true,
      width: '100px',
      align: 'right',
      cell: (row) => (
        <Button
          small
          mutating
          requires={onCluster('ALTER')}
          aria-label={`Abort producer ${row.producerId} on ${row.topic}:${row.partition}`}
          onClick={() => onAbort(row)}
        >
          Abort
        </Button>
      ),
    },
  ];
}

interface AbortDialogProps {
  readonly transaction: HangingTransaction;
  readonly onAborted: () => void;
  readonly onClose: () => void;
}

function AbortDialog({ transaction, onAborted, onClose }: AbortDialogProps): VNode {
  const { topic, partition, producerId, startOffset } = transaction;
  const abort = async (): Promise<void> => {
    const request: AbortHangingRequest = { topic, partition, producerId, startOffset };
    await api.post('transactions/hanging/abort', request);
    toast(`Aborted the transaction on ${topic}:${partition}`);
    onAborted();
  };
  return (
    <ConfirmDialog
      title="Abort hanging transaction"
      confirmLabel="Abort transaction"
      typeToConfirm={topic}
      onConfirm={abort}
      onClose={onClose}
    >
      <p>
        This writes an abort marker for producer {producerId} to <strong>{`${topic}:${partition}`}</strong>.
        Its records from offset {formatInt(startOffset)} on will never be visible to{' '}
        <code>read_committed</code> consumers.
      </p>
    </ConfirmDialog>
  );
}
