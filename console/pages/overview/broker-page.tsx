import type { VNode } from 'preact';
import type { BrokerConfig, BrokerConfigList } from '../../../src/gateway/api/cluster/model.ts';
import type { PageProps } from '../../shell/page-definition.ts';
import { useQueryFlag } from '../../shell/router.ts';
import { Badge } from '../../ui/badge.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { Checkbox } from '../../ui/form.tsx';
import { MISSING } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { BrokerGroups } from '../groups/groups-page.tsx';
import { BrokerTopics } from './broker-topics.tsx';
import { RelatedFindings } from './findings.tsx';

const SOURCES: Readonly<Record<BrokerConfig['source'], string>> = {
  'dynamic-broker': 'Dynamic, this broker',
  'dynamic-cluster': 'Dynamic, all brokers',
  'static-broker': 'Static',
  default: 'Default',
  unknown: 'Unknown',
};

const COLUMNS: readonly Column<BrokerConfig>[] = [
  { id: 'name', header: 'Name', mono: true, cell: (c) => c.name, sort: (c) => c.name },
  {
    id: 'value',
    header: 'Value',
    mono: true,
    cell: (c) =>
      c.isSensitive ? (
        <Badge>Sensitive</Badge>
      ) : (
        <span title={c.value ?? undefined}>{c.value ?? MISSING}</span>
      ),
  },
  {
    id: 'source',
    header: 'Source',
    width: '170px',
    cell: (c) => <Badge tone={c.source === 'default' ? 'neutral' : 'info'}>{SOURCES[c.source]}</Badge>,
    sort: (c) => c.source,
  },
  {
    id: 'update',
    header: 'Changes',
    width: '130px',
    cell: (c) => (c.isReadOnly ? 'On restart' : 'At runtime'),
  },
];

const FILTER = {
  label: 'Filter configs',
  text: ({ name, value }: BrokerConfig): string => `${name} ${value ?? ''}`,
};

export function BrokerPage({ params: { nodeId = '' } }: PageProps): VNode {
  const tabs = [
    { id: 'configs', label: 'Configuration', render: () => <BrokerConfigs nodeId={nodeId} /> },
    { id: 'topics', label: 'Topics', render: () => <BrokerTopics nodeId={nodeId} /> },
    { id: 'groups', label: 'Coordinated groups', render: () => <BrokerGroups nodeId={Number(nodeId)} /> },
  ];
  return (
    <Page title={`Broker ${nodeId}`} breadcrumbs={[{ label: 'Overview', href: '' }]}>
      <RelatedFindings concerns={({ brokers }) => brokers?.includes(Number(nodeId))} />
      <Tabs label="Broker" tabs={tabs} />
    </Page>
  );
}

function BrokerConfigs({ nodeId }: { readonly nodeId: string }): VNode {
  const query = useQuery<BrokerConfigList>(`cluster/brokers/${encodeURIComponent(nodeId)}/configs`);
  const [hidesDefaults, setHidesDefaults] = useQueryFlag('hideDefaults');
  return (
    <QueryView query={query}>
      {({ configs }) => (
        <Table
          label="Broker configs"
          rows={hidesDefaults ? configs.filter(({ source }) => source !== 'default') : configs}
          columns={COLUMNS}
          rowKey={(config) => config.name}
          filter={FILTER}
          toolbar={<Checkbox label="Hide defaults" checked={hidesDefaults} onChange={setHidesDefaults} />}
        />
      )}
    </QueryView>
  );
}
