/** Each section loads on its own, so a missing ACL or a dead broker affects only that section. */
import './overview.css';
import type { VNode } from 'preact';
import type {
  ClusterHealth,
  ClusterSummary,
  LogDirList,
  Throughput,
} from '../../../src/gateway/api/cluster/model.ts';
import type { Tone } from '../../ui/badge.tsx';
import { CopyButton } from '../../ui/button.tsx';
import { Card, Stat, Stats } from '../../ui/card.tsx';
import { Chart } from '../../ui/chart.tsx';
import { type Query, useQuery } from '../../ui/data/query.ts';
import { formatByteRate, formatBytes, formatCount, formatInt, formatRate, MISSING } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import { FindingNotice } from './findings.tsx';
import { BrokersCard, DisksCard, QuorumCard, REFRESH } from './node-cards.tsx';

const THROUGHPUT_REFRESH_MS = 2_500;

const STATUSES: Readonly<Record<ClusterHealth['status'], { label: string; tone: Tone }>> = {
  healthy: { label: 'Healthy', tone: 'success' },
  warning: { label: 'Warning', tone: 'warning' },
  unhealthy: { label: 'Unhealthy', tone: 'danger' },
  unknown: { label: 'Unknown', tone: 'neutral' },
};

export function OverviewPage(): VNode {
  const cluster = useQuery<ClusterSummary>('cluster', REFRESH);
  const health = useQuery<ClusterHealth>('cluster/health', REFRESH);
  const disks = useQuery<LogDirList>('cluster/log-dirs', REFRESH);
  const clusterId = cluster.data?.clusterId;
  // The machine column needs the full width.
  const hasWorkers = cluster.data?.brokers.some(({ machineId }) => machineId !== undefined);
  const identity = clusterId && (
    <span class="row muted">
      Cluster ID <code>{clusterId}</code>
      <CopyButton text={clusterId} label="Copy cluster ID" />
    </span>
  );
  return (
    <Page title="Overview" actions={identity}>
      <Summary cluster={current(cluster)} health={health} disks={current(disks)} />
      <Findings health={health} />
      <ThroughputCards />
      <div class={hasWorkers ? 'stack' : 'columns overview-nodes'}>
        <BrokersCard query={cluster} />
        <QuorumCard />
      </div>
      <DisksCard query={disks} />
    </Page>
  );
}

/** The figures have no room for the notice that marks old data. */
function current<T>({ data, error }: Query<T>): T | undefined {
  return error ? undefined : data;
}

interface SummaryProps {
  readonly cluster: ClusterSummary | undefined;
  readonly health: Query<ClusterHealth>;
  readonly disks: LogDirList | undefined;
}

function Summary({ cluster, health, disks }: SummaryProps): VNode {
  // An earlier "Healthy" must not outlive a cluster that has stopped responding.
  const status = health.error ? STATUSES.unknown : health.data && STATUSES[health.data.status];
  const problems = !health.error && health.data && formatCount(health.data.findings.length, 'problem');
  const active = cluster?.brokers.filter(({ isResponding }) => isResponding).length;
  const machines = new Set(cluster?.brokers.flatMap(({ machineId }) => machineId ?? [])).size;
  const replicas = cluster?.brokers.reduce((total, broker) => total + broker.replicas, 0);
  const storedBytes = disks?.logDirs.reduce((total, { sizeBytes }) => total + BigInt(sizeBytes), 0n);
  const missing = disks?.unavailableBrokers.length ?? 0;
  return (
    <Stats>
      <Stat
        label="Health"
        value={status?.label ?? MISSING}
        tone={status?.tone}
        hint={problems && `${problems} found`}
      />
      <Stat
        label="Brokers"
        value={cluster ? `${active} of ${cluster.brokers.length}` : MISSING}
        hint={machines > 0 ? `active, on ${formatCount(machines, 'machine')}` : 'active'}
      />
      <Stat
        label="Topics"
        value={formatInt(cluster && cluster.topics + cluster.internalTopics)}
        hint="including internal topics"
      />
      <Stat
        label="Partitions"
        value={formatInt(cluster?.partitions)}
        hint={replicas !== undefined && formatCount(replicas, 'replica')}
      />
      <Stat
        label="Stored"
        value={`${missing > 0 ? '≥ ' : ''}${formatBytes(storedBytes)}`}
        hint={missing > 0 ? `excluding ${formatCount(missing, 'broker')}` : 'including replicas'}
      />
    </Stats>
  );
}

function Findings({ health: { data, error } }: { readonly health: Query<ClusterHealth> }): VNode | null {
  if (error) return <Notice tone="danger">The health check failed: {error.message}</Notice>;
  if (data === undefined || data.status === 'healthy') return null;
  return (
    <section class="overview-findings" aria-label="Health findings">
      {data.findings.map((finding, index) => (
        <FindingNotice key={index} {...finding} />
      ))}
      {data.skippedChecks.length > 0 && (
        <Notice tone="neutral">
          <details>
            <summary>
              The cluster rejected {formatCount(data.skippedChecks.length, 'health check')}. The checks need
              Describe and DescribeConfigs on the cluster.
            </summary>
            <ul>
              {data.skippedChecks.map((message) => (
                <li key={message}>{message}</li>
              ))}
            </ul>
          </details>
        </Notice>
      )}
    </section>
  );
}

function ThroughputCards(): VNode {
  const query = useQuery<Throughput>('cluster/throughput', { refreshMs: THROUGHPUT_REFRESH_MS });
  return <QueryView query={query}>{(throughput) => <ThroughputCharts {...throughput} />}</QueryView>;
}

function ThroughputCharts({ samples }: Throughput): VNode {
  const timesMs = samples.map(({ timeMs }) => timeMs);
  const records = [{ label: 'Records in', values: samples.map((sample) => sample.recordsPerSecond) }];
  const bytes = [{ label: 'Bytes in', values: samples.map((sample) => sample.bytesPerSecond) }];
  const lacksSizes =
    samples.some((sample) => sample.recordsPerSecond !== null) &&
    samples.every((sample) => sample.bytesPerSecond === null);
  const unavailable = samples.at(-1)?.unavailablePartitions ?? 0;
  const scope = unavailable > 0 && (
    <span class="warning-text">Excludes {formatCount(unavailable, 'unavailable partition')}</span>
  );
  return (
    <div class="columns">
      <Card title="Records in" actions={scope}>
        <Chart
          label="Records per second"
          timesMs={timesMs}
          series={records}
          format={formatRate}
          heightPx={150}
        />
      </Card>
      <Card title="Bytes in" actions={scope}>
        {lacksSizes ? (
          <EmptyState icon="lock" title="Log sizes are not available">
            This chart needs Describe on the cluster.
          </EmptyState>
        ) : (
          <Chart
            label="Bytes per second"
            timesMs={timesMs}
            series={bytes}
            format={formatByteRate}
            ticks="bytes"
            heightPx={150}
          />
        )}
      </Card>
    </div>
  );
}
