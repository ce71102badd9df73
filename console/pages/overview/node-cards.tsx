/** The overview's tables of brokers, quorum members and log directories. */
import type { VNode } from 'preact';
import type {
  BrokerSummary,
  ClusterSummary,
  LogDir,
  LogDirList,
  Quorum,
  QuorumMember,
} from '../../../src/gateway/api/cluster/model.ts';
import { Badge, ProgressBar } from '../../ui/badge.tsx';
import { Card } from '../../ui/card.tsx';
import { type Query, useQuery } from '../../ui/data/query.ts';
import { formatBytes, formatDuration, formatInt, MISSING } from '../../ui/format.ts';
import { BrokerLink } from '../../ui/resource-links.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';

export const REFRESH = { refreshMs: 5_000 };

const ROLES = { leader: 'Leader', follower: 'Follower', observer: 'Observer' } as const;
const DISK_STATES = {
  online: { label: 'Online', tone: 'success' },
  cordoned: { label: 'Cordoned', tone: 'warning' },
  offline: { label: 'Offline', tone: 'danger' },
} as const;

const BROKER_COLUMNS: readonly Column<BrokerSummary>[] = [
  { id: 'id', header: 'Broker', cell: (b) => <BrokerLink nodeId={b.nodeId} />, sort: (b) => b.nodeId },
  {
    id: 'state',
    header: 'State',
    cell: (b) => <BrokerBadge {...b} />,
  },
  {
    id: 'address',
    header: 'Address',
    cell: (b) => `${b.host.includes(':') ? `[${b.host}]` : b.host}:${b.port}`,
  },
  { id: 'rack', header: 'Rack', cell: (b) => b.rack ?? MISSING, sort: (b) => b.rack },
  {
    id: 'leaders',
    header: 'Leaders',
    align: 'right',
    cell: (b) => formatInt(b.leaders),
    sort: (b) => b.leaders,
  },
  {
    id: 'replicas',
    header: 'Replicas',
    align: 'right',
    cell: (b) => formatInt(b.replicas),
    sort: (b) => b.replicas,
  },
];

const QUORUM_COLUMNS: readonly Column<QuorumMember>[] = [
  { id: 'id', header: 'Node', cell: (m) => m.nodeId },
  {
    id: 'role',
    header: 'Role',
    cell: (m) => (
      <span class="row">
        <Badge tone={m.role === 'leader' ? 'info' : 'neutral'}>{ROLES[m.role]}</Badge>
        {!m.isFetching && <Badge tone="danger">Not fetching</Badge>}
      </span>
    ),
  },
  { id: 'offset', header: 'End offset', align: 'right', cell: (m) => formatInt(m.logEndOffset) },
  { id: 'lag', header: 'Lag', align: 'right', cell: (m) => formatInt(m.lag) },
  {
    id: 'fetch',
    header: 'Last fetch',
    align: 'right',
    cell: (m) =>
      m.role === 'leader' || m.lastFetchAgeMs === null ? MISSING : `${formatDuration(m.lastFetchAgeMs)} ago`,
  },
];

const DISK_COLUMNS: readonly Column<LogDir>[] = [
  { id: 'broker', header: 'Broker', cell: (d) => <BrokerLink nodeId={d.nodeId} />, sort: (d) => d.nodeId },
  {
    id: 'state',
    header: 'State',
    cell: ({ state }) => <Badge tone={DISK_STATES[state].tone}>{DISK_STATES[state].label}</Badge>,
  },
  { id: 'path', header: 'Log directory', cell: (d) => <code>{d.path}</code> },
  {
    id: 'replicas',
    header: 'Replicas',
    align: 'right',
    cell: (d) => formatInt(d.replicas),
    sort: (d) => d.replicas,
  },
  {
    id: 'size',
    header: 'Log size',
    align: 'right',
    cell: (d) => formatBytes(d.sizeBytes),
    sort: (d) => BigInt(d.sizeBytes),
  },
  { id: 'usage', header: 'Volume', width: '310px', cell: (d) => <Usage logDir={d} />, sort: usedFraction },
];

export function BrokersCard({ query }: { readonly query: Query<ClusterSummary> }): VNode {
  return (
    <Card title="Brokers" actions={<a href="balancer">Balancer and drains</a>} flush>
      <QueryView query={query}>
        {({ brokers }) => (
          <Table
            label="Brokers"
            rows={brokers}
            columns={withMachineColumn(BROKER_COLUMNS, brokers)}
            rowKey={(b) => b.nodeId}
            paramPrefix="brokers."
          />
        )}
      </QueryView>
    </Card>
  );
}

export function BrokerBadge({ isFenced, isResponding }: BrokerSummary): VNode {
  if (isResponding) return <Badge tone="success">Active</Badge>;
  return <Badge tone="danger">{isFenced ? 'Fenced' : 'Not responding'}</Badge>;
}

export function QuorumCard(): VNode {
  const query = useQuery<Quorum>('cluster/quorum', REFRESH);
  const state = query.data && (
    <span class="muted">
      Epoch {query.data.leaderEpoch} · High watermark {formatInt(query.data.highWatermark)}
    </span>
  );
  return (
    <Card title="KRaft quorum" actions={state} flush>
      <QueryView query={query}>
        {({ members }) => (
          <Table
            label="Quorum members"
            rows={members}
            columns={QUORUM_COLUMNS}
            rowKey={(m) => `${m.nodeId} ${m.directoryId}`}
          />
        )}
      </QueryView>
    </Card>
  );
}

export function DisksCard({ query }: { readonly query: Query<LogDirList> }): VNode {
  return (
    <Card title="Disks" flush>
      <QueryView query={query}>
        {({ logDirs, unavailableBrokers }) => (
          <>
            <Table
              label="Log directories"
              rows={logDirs}
              columns={withMachineColumn(DISK_COLUMNS, logDirs)}
              rowKey={(d) => `${d.nodeId} ${d.path}`}
              paramPrefix="disks."
            />
            {unavailableBrokers.map(({ nodeId, message }) => (
              <Notice key={nodeId} tone="warning">
                The disks of broker {nodeId} are not listed: {message}.
              </Notice>
            ))}
          </>
        )}
      </QueryView>
    </Card>
  );
}

/** Adds the column only if the cluster has workers. */
export function withMachineColumn<Row extends BrokerSummary | LogDir>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
): readonly Column<Row>[] {
  if (rows.every(({ machineId }) => machineId === undefined)) return columns;
  const machineOf = (row: Row): number => row.machineId ?? row.nodeId;
  return [{ id: 'machine', header: 'Machine', cell: machineOf, sort: machineOf }, ...columns];
}

function Usage({ logDir }: { readonly logDir: LogDir }): VNode {
  const fraction = usedFraction(logDir);
  if (fraction === null) return <>{MISSING}</>;
  const { nodeId, machineId = nodeId } = logDir;
  if (machineId !== nodeId) return <span class="muted">Shared with broker {machineId}</span>;
  const tone = fraction > 0.95 ? 'danger' : fraction > 0.85 ? 'warning' : 'info';
  return (
    <span class="overview-usage">
      <ProgressBar label="Used space" fraction={fraction} tone={tone} />
      {formatBytes(logDir.usableBytes)} free of {formatBytes(logDir.totalBytes)}
    </span>
  );
}

export function usedFraction({ usableBytes, totalBytes }: LogDir): number | null {
  return usableBytes === null || totalBytes === null ? null : 1 - Number(usableBytes) / Number(totalBytes);
}
