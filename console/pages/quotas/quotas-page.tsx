import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { EntityQuotas, QuotaList } from '../../../src/gateway/api/quotas/model.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button, IconButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { MISSING } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { QuotaDialog } from './quota-dialog.tsx';
import { CLIENT_QUOTAS, describeEntity, ENTITY_TYPES, IP_QUOTAS } from './quota-kinds.ts';

type OpenDialog =
  | { readonly kind: 'edit'; readonly row: EntityQuotas | null }
  | { readonly kind: 'remove'; readonly row: EntityQuotas };

const REFRESH_MS = 30_000;
const FILTER = { label: 'Filter quotas', text: (row: EntityQuotas): string => describeEntity(row.entity) };
const NOT_SET = <span class="muted">{MISSING}</span>;

export function QuotasPage(): VNode {
  const query = useQuery<QuotaList>('quotas', { refreshMs: REFRESH_MS });
  const [dialog, setDialog] = useState<OpenDialog | null>(null);
  const columns = useMemo(() => quotaColumns(setDialog), []);
  const close = (): void => setDialog(null);
  const remove = async ({ entity, quotas }: EntityQuotas): Promise<void> => {
    await api.patch('quotas', {
      entity,
      quotas: Object.fromEntries(Object.keys(quotas).map((name) => [name, null])),
    });
    toast(`Removed the quotas of ${describeEntity(entity)}`);
    query.refresh();
  };
  const add = query.data && (
    <Button
      variant="primary"
      icon="plus"
      mutating
      requires={onCluster('ALTER_CONFIGS')}
      onClick={() => setDialog({ kind: 'edit', row: null })}
    >
      Set quotas
    </Button>
  );
  const empty = (
    <EmptyState icon="quotas" title="No quotas">
      A quota throttles a user, a client ID or an IP address, so that it cannot starve other clients.
    </EmptyState>
  );
  return (
    <Page
      title="Quotas"
      description="Each limit applies per broker, and the most specific match wins."
      actions={add}
    >
      <QueryView query={query}>
        {({ entities }) => (
          <Table
            label="Quotas"
            rows={entities}
            columns={columns}
            rowKey={(row) => JSON.stringify(row.entity)}
            filter={FILTER}
            empty={empty}
          />
        )}
      </QueryView>
      {dialog?.kind === 'edit' && (
        <QuotaDialog current={dialog.row} onSaved={query.refresh} onClose={close} />
      )}
      {dialog?.kind === 'remove' && (
        <ConfirmDialog
          title="Remove quotas"
          confirmLabel="Remove quotas"
          onConfirm={() => remove(dialog.row)}
          onClose={close}
        >
          <p>
            All quotas of <strong>{describeEntity(dialog.row.entity)}</strong> are removed. Its clients fall
            back to a less specific quota, or are no longer throttled.
          </p>
        </ConfirmDialog>
      )}
    </Page>
  );
}

function quotaColumns(open: (dialog: OpenDialog) => void): Column<EntityQuotas>[] {
  return [
    ...ENTITY_TYPES.map(
      ({ field, label }): Column<EntityQuotas> => ({
        id: field,
        header: label,
        cell: ({ entity }) =>
          entity[field] === null ? <Badge tone="info">Default</Badge> : (entity[field] ?? NOT_SET),
        sort: ({ entity }) => entity[field] ?? '',
      }),
    ),
    ...[...CLIENT_QUOTAS, ...IP_QUOTAS].map(
      ({ name, label, format }): Column<EntityQuotas> => ({
        id: name,
        header: label,
        width: '130px',
        align: 'right',
        cell: ({ quotas: { [name]: value } }) =>
          value === undefined ? NOT_SET : <span title={`${name}=${value}`}>{format(value)}</span>,
        sort: ({ quotas }) => quotas[name] ?? Number.MAX_VALUE,
      }),
    ),
    {
      id: 'actions',
      header: 'Actions',
      hideHeader: true,
      width: '100px',
      align: 'right',
      cell: (row) => (
        <>
          <IconButton
            icon="edit"
            label={`Edit the quotas of ${describeEntity(row.entity)}`}
            mutating
            requires={onCluster('ALTER_CONFIGS')}
            onClick={() => open({ kind: 'edit', row })}
          />
          <IconButton
            icon="trash"
            label={`Remove the quotas of ${describeEntity(row.entity)}`}
            mutating
            requires={onCluster('ALTER_CONFIGS')}
            onClick={() => open({ kind: 'remove', row })}
          />
        </>
      ),
    },
  ];
}
