import './clients.css';
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { EntityQuotas, QuotaEntity, QuotaList } from '../../../src/gateway/api/quotas/model.ts';
import type { ClientTraffic, TrafficRow } from '../../../src/gateway/api/traffic/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { setQueryParams, useLocation, useQueryChoice, useQueryFlag } from '../../shell/router.ts';
import { Button, LinkButton } from '../../ui/button.tsx';
import { Stat, Stats } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { useMutation, useQuery } from '../../ui/data/query.ts';
import { Checkbox, Segmented, Select } from '../../ui/form.tsx';
import { formatByteRate, formatCount, formatRate } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import { Table } from '../../ui/table/table.tsx';
import { QuotaDialog } from '../quotas/quota-dialog.tsx';
import { Warnings } from '../topics/problems.tsx';
import { formatThrottle, type Grouping, RATES, trafficColumns } from './traffic-columns.tsx';

const REFRESH_MS = 5_000;
const GROUPINGS: readonly { value: Grouping; label: string }[] = [
  { value: 'client', label: 'By client' },
  { value: 'principal', label: 'By principal' },
  { value: 'topic', label: 'By topic' },
];
const WINDOWS = [
  { value: '15000', label: 'Last 15 seconds' },
  { value: '60000', label: 'Last minute' },
] as const;
/** Query parameters of both the page and the API. */
const SCOPES = { principal: 'Principal', clientId: 'Client ID', topic: 'Topic' };
const FILTER = {
  label: 'Filter by name',
  text: (row: TrafficRow): string => [row.clientId, row.principal, row.topic, row.kind].join(' '),
};

export function ClientsPage(): VNode {
  const params = useLocation().query;
  const [grouping, setGrouping] = useQueryChoice('by', ['client', 'principal', 'topic']);
  const [windowMs, setWindowMs] = useQueryChoice('window', ['15000', '60000']);
  const [includeReplication, setIncludeReplication] = useQueryFlag('replication');
  const scopes = Object.entries(SCOPES).filter(([name]) => params.has(name));
  const path = withQuery('traffic/clients', {
    groupBy: grouping === 'client' ? ['principal', 'clientId'] : grouping,
    windowMs,
    includeReplication,
    ...Object.fromEntries(scopes.map(([name]) => [name, params.get(name)])),
  });
  // The order decides which rows a refresh omits. It is not part of the key, so that sorting keeps the table.
  const sort = RATES.find(({ id }) => params.get('sort') === `-${id}`)?.id;
  const query = useQuery<ClientTraffic>(path, {
    refreshMs: REFRESH_MS,
    load: (signal) => api.get(`${path}&sort=${sort ?? 'bytes'}`, signal),
  });
  const countsBatches = grouping === 'topic' || params.has('topic');
  return (
    <Page
      title="Clients"
      description={`Recent traffic on all brokers, counting ${countsBatches ? 'record batches' : 'entire requests and responses'}.`}
      actions={
        <LinkButton href="quotas" icon="quotas">
          View quotas
        </LinkButton>
      }
    >
      {query.error?.status !== 501 && query.error?.status !== 403 && (
        <div class="row">
          <Segmented label="Group" value={grouping} options={GROUPINGS} onChange={setGrouping} />
          <Select label="Period" hideLabel value={windowMs} options={WINDOWS} onChange={setWindowMs} />
          <Checkbox label="Show replication" checked={includeReplication} onChange={setIncludeReplication} />
          {scopes.map(([name, label]) => (
            <Button
              key={name}
              icon="close"
              title="Remove this filter"
              onClick={() => setQueryParams({ [name]: null })}
            >
              <span class="clients-scope truncate">
                {label}: {params.get(name) || '(none)'}
              </span>
            </Button>
          ))}
        </div>
      )}
      <QueryView query={query}>
        {(traffic) => (
          <>
            <Caveats traffic={traffic} />
            <Totals traffic={traffic} />
            <TrafficTable traffic={traffic} grouping={grouping} onChange={query.refresh} />
          </>
        )}
      </QueryView>
    </Page>
  );
}

function Caveats({ traffic: { warnings } }: { readonly traffic: ClientTraffic }): VNode {
  const restarts = warnings.filter(({ code }) => code === 'BROKER_RESTARTED');
  const nodeIds = restarts.map(({ nodeId }) => nodeId).join(', ');
  return (
    <>
      <Warnings warnings={warnings.filter((warning) => !restarts.includes(warning))} />
      {restarts.length === 1 && <Notice>{restarts[0]?.message}</Notice>}
      {restarts.length > 1 && (
        <Notice>
          Brokers {nodeIds} started during this period; their rates cover only the time since then.
        </Notice>
      )}
    </>
  );
}

function Totals({ traffic: { total, brokers } }: { readonly traffic: ClientTraffic }): VNode {
  const { bytesIn, bytesOut, requests, errors, throttleMs } = total.perSecond;
  const reporting = brokers.filter(({ windowMs }) => windowMs !== null).length;
  const hint = reporting < brokers.length && `On ${reporting} of ${brokers.length} brokers`;
  return (
    <Stats>
      <Stat label="Bytes in" value={formatByteRate(bytesIn)} hint={hint} />
      <Stat label="Bytes out" value={formatByteRate(bytesOut)} hint={hint} />
      <Stat label="Requests" value={formatRate(requests)} hint={hint} />
      <Stat label="Errors" value={formatRate(errors)} hint={hint} tone={errors > 0 ? 'warning' : undefined} />
      <Stat
        label="Throttled"
        value={formatThrottle(throttleMs)}
        hint={hint}
        tone={throttleMs > 0 ? 'warning' : undefined}
      />
    </Stats>
  );
}

interface TrafficTableProps {
  readonly traffic: ClientTraffic;
  readonly grouping: Grouping;
  readonly onChange: () => void;
}

function TrafficTable({ traffic: { rows, omittedRows }, grouping, onChange }: TrafficTableProps): VNode {
  const [edited, setEdited] = useState<EntityQuotas | null>(null);
  const editQuotas = useMutation(async (entity: QuotaEntity) => {
    const { entities } = await api.get<QuotaList>('quotas');
    const existing = entities.find(
      ({ entity: { user, clientId } }) => user === entity.user && clientId === entity.clientId,
    );
    setEdited(existing ?? { entity, quotas: {} });
  });
  const columns = useMemo(() => trafficColumns(grouping, editQuotas.run), [grouping, editQuotas.run]);
  return (
    <>
      {editQuotas.error && <Notice tone="danger">Cannot load the quotas: {editQuotas.error.message}</Notice>}
      {omittedRows > 0 && (
        <Notice>
          The table omits {formatCount(omittedRows, 'less busy row')}, which the totals include.
        </Notice>
      )}
      <div class="clients-table">
        <Table
          label="Traffic"
          rows={rows}
          columns={columns}
          rowKey={(row) => JSON.stringify([row.kind, row.principal, row.clientId, row.topic])}
          defaultSort="-bytes"
          filter={FILTER}
          empty={
            <EmptyState icon="clients" title="No traffic">
              No matching requests were reported for this period.
            </EmptyState>
          }
          fixed
        />
      </div>
      {edited && <QuotaDialog current={edited} onSaved={onChange} onClose={() => setEdited(null)} />}
    </>
  );
}
