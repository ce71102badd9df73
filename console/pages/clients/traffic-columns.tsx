import type { VNode } from 'preact';
import type { QuotaEntity } from '../../../src/gateway/api/quotas/model.ts';
import type { TrafficCounts, TrafficRow } from '../../../src/gateway/api/traffic/model.ts';
import { topicLink } from '../../shell/links.ts';
import { withQuery } from '../../shell/paths.ts';
import { useLocation } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { IconButton } from '../../ui/button.tsx';
import { onCluster } from '../../ui/data/permissions.ts';
import { formatByteRate, formatCompact, formatRate, MISSING } from '../../ui/format.ts';
import type { Column } from '../../ui/table/column.ts';
import { describeEntity } from '../quotas/quota-kinds.ts';

export type Grouping = 'client' | 'principal' | 'topic';

interface Rate {
  /** Also the API's name of the order. */
  readonly id: 'bytes' | keyof TrafficCounts;
  readonly header: string;
  readonly format: (perSecond: number) => string;
  readonly isProblem?: true;
}

export const RATES: readonly Rate[] = [
  { id: 'bytes', header: 'Total', format: formatByteRate },
  { id: 'bytesIn', header: 'In', format: formatByteRate },
  { id: 'bytesOut', header: 'Out', format: formatByteRate },
  { id: 'requests', header: 'Requests', format: formatRate },
  { id: 'errors', header: 'Errors', format: formatRate, isProblem: true },
  { id: 'throttleMs', header: 'Throttled', format: formatThrottle, isProblem: true },
];

const KIND_LABELS = { replication: 'Replication', console: 'Console', unauthenticated: 'Unauthenticated' };
const EVICTED = '(evicted)';
const PLACEHOLDERS: ReadonlyMap<string, string> = new Map([
  [EVICTED, 'The least busy names, counted together to save memory'],
  ['(hidden)', 'Topics that you may not describe'],
  ['(invalid)', 'Invalid topic names and unknown topic IDs'],
]);

export function formatThrottle(msPerSecond: number): string {
  return `${formatCompact(msPerSecond)} ms/s`;
}

export function trafficColumns(
  grouping: Grouping,
  editQuotas: (entity: QuotaEntity) => void,
): Column<TrafficRow>[] {
  const name: Column<TrafficRow> = {
    id: 'name',
    header: { client: 'Client', principal: 'Principal', topic: 'Topic' }[grouping],
    sort: (row) => row.topic ?? row.clientId ?? row.principal,
    cell: (row) => <RowName row={row} />,
  };
  const rates = RATES.map(rateColumn);
  const actions = { id: 'actions', header: 'Actions', hideHeader: true, align: 'right' } as const;
  if (grouping === 'topic')
    return [
      name,
      ...rates,
      { ...actions, width: '120px', cell: ({ topic }) => <DrillDown to={{ topic }} text="Show clients" /> },
    ];
  const quotaButton = (row: TrafficRow): VNode | null => {
    const entity = quotaEntityOf(row);
    return (
      entity && (
        <IconButton
          icon="quotas"
          label={`Set the quotas of ${describeEntity(entity)}`}
          mutating
          requires={onCluster('ALTER_CONFIGS')}
          onClick={() => editQuotas(entity)}
        />
      )
    );
  };
  return [
    name,
    { id: 'topics', header: 'Busiest topic', width: '16%', cell: (row) => <BusiestTopic row={row} /> },
    ...rates,
    { ...actions, width: '60px', cell: quotaButton },
  ];
}

function rateColumn({ id, header, format, isProblem }: Rate): Column<TrafficRow> {
  const valueOf = ({ perSecond }: TrafficRow): number =>
    id === 'bytes' ? perSecond.bytesIn + perSecond.bytesOut : perSecond[id];
  return {
    id,
    header,
    align: 'right',
    width: '104px',
    sort: valueOf,
    cell: (row) => (
      <span class={valueOf(row) === 0 ? 'muted' : isProblem && 'warning-text'}>{format(valueOf(row))}</span>
    ),
  };
}

function RowName({ row }: { readonly row: TrafficRow }): VNode {
  const { kind, principal, clientId, topic } = row;
  return (
    <>
      <div class="clients-name">
        <NameLink row={row} />
        {kind !== 'application' && <Badge>{KIND_LABELS[kind]}</Badge>}
      </div>
      {topic === undefined && clientId !== undefined && (
        <div class="clients-principal muted truncate" title={principal ?? undefined}>
          {principal ?? EVICTED}
        </div>
      )}
    </>
  );
}

function NameLink({ row: { principal, clientId, topic } }: { readonly row: TrafficRow }): VNode {
  if (topic !== undefined) return <TopicName name={topic} />;
  if (!principal || clientId === null) return <Placeholder name={EVICTED} />;
  if (clientId === undefined) return <DrillDown to={{ principal }} text={principal} />;
  return <DrillDown to={{ by: 'topic', principal, clientId }} text={clientId || '(no client ID)'} />;
}

function BusiestTopic({
  row: {
    busiestTopics: [busiest],
    topicCount,
  },
}: {
  readonly row: TrafficRow;
}): VNode {
  if (busiest === undefined) return <span class="muted">{MISSING}</span>;
  return (
    <div class="clients-name">
      <TopicName name={busiest} />
      {topicCount > 1 && <span class="muted">+{topicCount - 1}</span>}
    </div>
  );
}

function TopicName({ name }: { readonly name: string }): VNode {
  return PLACEHOLDERS.has(name) ? (
    <Placeholder name={name} />
  ) : (
    <a class="truncate" href={topicLink(name)} title={name}>
      {name}
    </a>
  );
}

function Placeholder({ name }: { readonly name: string }): VNode {
  return (
    <span class="muted" title={PLACEHOLDERS.get(name)}>
      {name}
    </span>
  );
}

/** Links to another view of the same period. */
function DrillDown({
  to,
  text,
}: {
  readonly to: Readonly<Record<string, string | undefined>>;
  readonly text: string;
}): VNode {
  const { query } = useLocation();
  const href = withQuery('clients', {
    ...to,
    window: query.get('window'),
    replication: query.get('replication'),
  });
  return (
    <a class="truncate" href={href} title={text}>
      {text}
    </a>
  );
}

/** Returns null if no quota can apply to exactly this row. */
function quotaEntityOf({ kind, principal, clientId }: TrafficRow): QuotaEntity | null {
  if (kind === 'replication' || kind === 'unauthenticated' || !principal) return null;
  // Brokers mark a truncated name with an ellipsis.
  if (clientId === null || clientId === '' || [principal, clientId].some((name) => name?.endsWith('…')))
    return null;
  const user = principal.slice(principal.indexOf(':') + 1);
  return clientId === undefined ? { user } : { user, clientId };
}
