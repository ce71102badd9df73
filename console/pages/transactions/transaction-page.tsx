import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AbortRequest, Transaction } from '../../../src/gateway/api/transactions/model.ts';
import { topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQueryParam } from '../../shell/router.ts';
import { Button } from '../../ui/button.tsx';
import { Card, Stat, Stats } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { onTransactionalId } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { formatCount, formatDuration, formatTime, MISSING } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { BrokerLink } from '../../ui/resource-links.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { StateBadge } from './state-badge.tsx';

const REFRESH_MS = 3_000;

const COLUMNS: readonly Column<Transaction['partitions'][number]>[] = [
  {
    id: 'topic',
    header: 'Topic',
    cell: ({ topic }) => <a href={topicLink(topic, 'transactions')}>{topic}</a>,
  },
  { id: 'partition', header: 'Partition', width: '120px', align: 'right', cell: (row) => row.partition },
];

export function TransactionPage(): VNode {
  const [transactionalId] = useQueryParam('id');
  const [isAborting, setAborting] = useState(false);
  const query = useQuery<Transaction>(withQuery('transactions/describe', { transactionalId }), {
    refreshMs: REFRESH_MS,
  });
  const state = query.data?.state;
  return (
    <Page
      title={transactionalId || 'Transaction'}
      breadcrumbs={[{ label: 'Transactions', href: 'transactions' }]}
      badges={state && <StateBadge state={state} />}
      actions={
        state === 'Ongoing' && (
          <Button
            variant="danger"
            icon="stop"
            mutating
            requires={onTransactionalId('WRITE', transactionalId)}
            onClick={() => setAborting(true)}
          >
            Abort transaction
          </Button>
        )
      }
    >
      <QueryView query={query}>{(transaction) => <Details transaction={transaction} />}</QueryView>
      {isAborting && (
        <AbortDialog
          transactionalId={transactionalId}
          onChange={query.refresh}
          onClose={() => setAborting(false)}
        />
      )}
    </Page>
  );
}

interface AbortDialogProps {
  readonly transactionalId: string;
  readonly onChange: () => void;
  readonly onClose: () => void;
}

/** Has its own description, because the page's may move on to the next transaction while the user reads. */
function AbortDialog({ transactionalId, onChange, onClose }: AbortDialogProps): VNode {
  const preview = useQuery<Transaction>(withQuery('transactions/describe', { transactionalId }));
  const request = preview.data ? toAbortRequest(preview.data) : null;
  const abort = async (): Promise<void> => {
    await api.post('transactions/abort', request).finally(onChange);
    toast(`Aborted the transaction of ${transactionalId}`);
  };
  return (
    <FormDialog
      title="Abort transaction"
      submitLabel="Abort and fence producer"
      danger
      canSubmit={request !== null}
      onSubmit={abort}
      onStale={preview.refresh}
      onClose={onClose}
    >
      <QueryView query={preview}>
        {({ startTimeMs, partitions }) =>
          request === null ? (
            <Notice>{transactionalId} has no ongoing transaction now.</Notice>
          ) : (
            <div class="prose">
              <p>
                This aborts the transaction that <strong>{transactionalId}</strong> began at{' '}
                {formatTime(startTimeMs, { milliseconds: true })}, in{' '}
                {formatCount(partitions.length, 'partition')} so far. <code>read_committed</code> consumers
                will never see its records.
              </p>
              <p>Its producer is fenced. The application must create a new producer to continue.</p>
            </div>
          )
        }
      </QueryView>
    </FormDialog>
  );
}

function toAbortRequest(transaction: Transaction): AbortRequest | null {
  const { transactionalId, state, producerId, producerEpoch, startTimeMs } = transaction;
  if (state !== 'Ongoing' || startTimeMs === null) return null;
  return { transactionalId, producerId, producerEpoch, startTimeMs };
}

function Details({ transaction }: { readonly transaction: Transaction }): VNode {
  const { producerId, producerEpoch, coordinator, timeoutMs, startTimeMs, partitions } = transaction;
  return (
    <>
      <Stats>
        <Stat label="Producer ID" value={producerId} hint={`Epoch ${producerEpoch}`} />
        <Stat label="Coordinator" value={<BrokerLink nodeId={coordinator} />} />
        <Stat label="Timeout" value={formatDuration(timeoutMs)} />
        <Stat
          label="Open for"
          value={startTimeMs === null ? MISSING : formatDuration(Math.max(0, Date.now() - startTimeMs))}
          hint={startTimeMs !== null && `Since ${formatTime(startTimeMs)}`}
        />
      </Stats>
      <Card
        title="Partitions"
        description={
          partitions.length > 0 &&
          `The open transaction includes ${formatCount(partitions.length, 'partition')}.`
        }
        flush
      >
        <Table
          label="Partitions of the transaction"
          rows={partitions}
          columns={COLUMNS}
          rowKey={({ topic, partition }) => `${topic}:${partition}`}
          empty={<EmptyState icon="transactions" title="No open transaction" />}
        />
      </Card>
    </>
  );
}
