import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Balancer, BalancerMove } from '../../../src/gateway/api/balancer/model.ts';
import type {
  BrokerSummary,
  ClusterSummary,
  LogDir,
  LogDirList,
} from '../../../src/gateway/api/cluster/model.ts';
import { topicLink } from '../../shell/links.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { Card, Stat, Stats } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { formatBytes, formatCount, formatDuration, formatInt, MISSING } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { BrokerLink } from '../../ui/resource-links.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { type DrainAction, DrainDialog, UnmetGoals } from './drain-dialog.tsx';
import { BrokerBadge, REFRESH, usedFraction, withMachineColumn } from './node-cards.tsx';

const STATUS_REFRESH_MS = 2_000;
const MODES = {
  off: 'Performs only drains',
  advise: 'Proposes moves, and performs drains',
  auto: 'Performs its moves',
} as const;

interface StoredLogs {
  readonly replicaCount: number;
  readonly sizeBytes: bigint;
  readonly diskUsed: string | undefined;
}

interface BrokerRow extends BrokerSummary {
  /** What the broker stores now. Undefined if that is unknown. */
  readonly logs: StoredLogs | undefined;
  /** The balancer counts each moving replica at its destination. */
  readonly load: Balancer['brokers'][number] | undefined;
  readonly drain: Balancer['draining'][number] | undefined;
  readonly isInMaintenance: boolean;
  readonly openDialog: () => void;
}

const BROKER_COLUMNS: readonly Column<BrokerRow>[] = [
  { id: 'id', header: 'Broker', cell: (b) => <BrokerLink nodeId={b.nodeId} /> },
  { id: 'state', header: 'State', cell: (b) => <BrokerState {...b} /> },
  { id: 'rack', header: 'Rack', cell: (b) => b.rack ?? MISSING },
  { id: 'replicas', header: 'Replicas', align: 'right', cell: (b) => formatInt(b.logs?.replicaCount) },
  { id: 'leaders', header: 'Leaders', align: 'right', cell: (b) => formatInt(b.leaders) },
  { id: 'size', header: 'Size', align: 'right', cell: (b) => formatBytes(b.logs?.sizeBytes) },
  { id: 'disk', header: 'Disk used', align: 'right', cell: (b) => b.logs?.diskUsed ?? MISSING },
  {
    id: 'planned',
    header: 'After reassignments',
    align: 'right',
    cell: ({ load }) =>
      load === undefined ? (
        MISSING
      ) : (
        <span class="muted">
          {formatCount(load.replicaCount, 'replica')}, {formatBytes(load.sizeBytes)}
        </span>
      ),
  },
  {
    id: 'actions',
    header: 'Actions',
    align: 'right',
    cell: ({ nodeId, drain, openDialog }) => {
      const label = drain ? 'Stop draining' : 'Drain';
      return (
        <Button
          small
          mutating
          requires={onCluster('ALTER_CONFIGS')}
          aria-label={`${label} broker ${nodeId}`}
          onClick={openDialog}
        >
          {label}
        </Button>
      );
    },
  },
];

const MOVE_COLUMNS: readonly Column<BalancerMove>[] = [
  {
    id: 'partition',
    header: 'Partition',
    cell: (m) => <a href={topicLink(m.topic, 'partitions')}>{`${m.topic}:${m.partition}`}</a>,
  },
  { id: 'size', header: 'Size', align: 'right', width: '110px', cell: (m) => formatBytes(m.sizeBytes) },
  { id: 'from', header: 'From', width: '150px', cell: (m) => m.from.join(', ') },
  { id: 'to', header: 'To', width: '150px', cell: (m) => m.replicas.join(', ') },
  { id: 'reason', header: 'Reason', cell: (m) => <span title={m.reason}>{m.reason}</span> },
];

export function BalancerPage(): VNode {
  // A check surveys every partition, so the periodic refreshes do not request one.
  const wantsCheck = useRef(true);
  const query = useQuery<Balancer>('cluster/balancer', {
    refreshMs: STATUS_REFRESH_MS,
    load(signal) {
      if (!wantsCheck.current) return api.get('cluster/balancer', signal);
      wantsCheck.current = false;
      return api.post('cluster/balancer/check', {}, signal);
    },
  });
  const check = (): void => {
    wantsCheck.current = true;
    query.refresh();
  };
  const actions = query.data && (
    <Button icon="refresh" onClick={check}>
      Check now
    </Button>
  );
  return (
    <Page title="Balancer" breadcrumbs={[{ label: 'Overview', href: '' }]} actions={actions}>
      <QueryView query={query}>
        {(status) => (
          <>
            <Summary {...status} />
            <Brokers status={status} onChange={check} />
            <Moves title="Running moves" moves={status.running} count={status.running.length} />
            <Moves title="Proposed moves" moves={status.proposed} count={status.proposedCount} />
          </>
        )}
      </QueryView>
    </Page>
  );
}

function Summary(status: Balancer): VNode {
  const { mode, pause, checkedAgoMs } = status;
  return (
    <>
      <Stats>
        <Stat label="Mode" value={mode} hint={MODES[mode]} />
        <Stat label="Running moves" value={formatInt(status.running.length)} />
        <Stat
          label="Proposed moves"
          value={checkedAgoMs === null ? MISSING : formatInt(status.proposedCount)}
        />
        <Stat
          label="Last check"
          value={checkedAgoMs === null ? MISSING : `${formatDuration(checkedAgoMs)} ago`}
          hint={status.isChecking && 'Checking…'}
        />
      </Stats>
      {pause !== null && <Notice>Balancing is paused: {pause}.</Notice>}
      {status.unsupportedVoters.map((id) => (
        <Notice key={id} tone="warning">
          Controller {id} has no balancer. While it is active, balancing, drains and maintenance have no
          effect.
        </Notice>
      ))}
      <UnmetGoals unmet={status.unmet} />
    </>
  );
}

function Brokers({ status, onChange }: { readonly status: Balancer; readonly onChange: () => void }): VNode {
  const cluster = useQuery<ClusterSummary>('cluster', REFRESH);
  const disks = useQuery<LogDirList>('cluster/log-dirs', REFRESH);
  const logDirs = disks.error ? [] : (disks.data?.logDirs ?? []);
  const [action, setAction] = useState<DrainAction | null>(null);
  const brokers = cluster.data?.brokers ?? [];
  const rows = brokers.map((broker): BrokerRow => {
    const { nodeId, machineId = nodeId } = broker;
    const drain = status.draining.find(({ id }) => id === nodeId);
    const workers = brokers.filter((b) => (b.machineId ?? b.nodeId) === machineId).map((b) => b.nodeId);
    return {
      ...broker,
      drain,
      logs: sumLogs(logDirs.filter((logDir) => logDir.nodeId === nodeId)),
      load: status.brokers.find(({ id }) => id === nodeId),
      isInMaintenance: status.maintenance.includes(nodeId),
      openDialog: () => setAction({ kind: drain ? 'stop' : 'start', nodeId, workers }),
    };
  });
  const controllersInMaintenance = status.maintenance.filter((id) => !brokers.some((b) => b.nodeId === id));
  return (
    <>
      {cluster.data &&
        controllersInMaintenance.map((id) => <Notice key={id}>Node {id} is in maintenance.</Notice>)}
      <Card title="Brokers" flush>
        <QueryView query={cluster}>
          {() => (
            <Table
              label="Broker loads"
              rows={rows}
              columns={withMachineColumn(BROKER_COLUMNS, rows)}
              rowKey={(b) => b.nodeId}
            />
          )}
        </QueryView>
      </Card>
      {action && <DrainDialog {...action} onChange={onChange} onClose={() => setAction(null)} />}
    </>
  );
}

function sumLogs(logDirs: readonly LogDir[]): StoredLogs | undefined {
  if (logDirs.length === 0 || logDirs.some(({ state }) => state === 'offline')) return undefined;
  const fractions = logDirs.flatMap((logDir) => usedFraction(logDir) ?? []);
  return {
    replicaCount: logDirs.reduce((sum, { replicas }) => sum + replicas, 0),
    sizeBytes: logDirs.reduce((sum, { sizeBytes }) => sum + BigInt(sizeBytes), 0n),
    diskUsed: fractions.length === 0 ? undefined : `${Math.ceil(100 * Math.max(...fractions))}%`,
  };
}

function BrokerState(broker: BrokerRow): VNode {
  const { isInMaintenance, drain } = broker;
  return (
    <span class="row">
      <BrokerBadge {...broker} />
      {isInMaintenance && <Badge tone="warning">Maintenance</Badge>}
      {drain && (
        <Badge tone="info">
          {drain.replicaCount === 0
            ? 'Drained'
            : `Draining, ${formatCount(drain.replicaCount, 'replica')} left`}
        </Badge>
      )}
    </span>
  );
}

interface MovesProps {
  readonly title: string;
  readonly moves: readonly BalancerMove[];
  readonly count: number;
}

function Moves({ title, moves, count }: MovesProps): VNode | null {
  if (count === 0) return null;
  return (
    <Card
      title={title}
      description={count > moves.length && `The first ${moves.length} of ${formatInt(count)}`}
      flush
    >
      <Table label={title} rows={moves} columns={MOVE_COLUMNS} rowKey={(m) => `${m.topic}:${m.partition}`} />
    </Card>
  );
}
