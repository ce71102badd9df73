import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ConfigChanges, TopicConfig, TopicConfigs } from '../../../src/gateway/api/topics/model.ts';
import { useQueryFlag } from '../../shell/router.ts';
import { useReadOnly } from '../../shell/session.ts';
import { Badge } from '../../ui/badge.tsx';
import { IconButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { onTopic } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox, TextField } from '../../ui/form.tsx';
import { MISSING } from '../../ui/format.ts';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { useRisks } from './risks.tsx';
import { explainConfigValue, topicPath } from './values.ts';

const SOURCE_LABELS: Readonly<Record<TopicConfig['source'], string>> = {
  topic: 'Topic override',
  'dynamic-broker': 'Dynamic broker config',
  'dynamic-cluster': 'Dynamic cluster config',
  'static-broker': 'Static broker config',
  default: 'Default',
  unknown: 'Unknown',
};
/** Changing one of these can make existing records eligible for deletion. */
const RETENTION_CONFIGS = new Set(['cleanup.policy', 'retention.bytes', 'retention.ms']);
const FILTER = { label: 'Filter configs', text: ({ name }: TopicConfig): string => name };
const COLUMNS: readonly Column<TopicConfig>[] = [
  {
    id: 'name',
    header: 'Name',
    mono: true,
    sort: (c) => c.name,
    cell: (c) => <span title={c.documentation ?? undefined}>{c.name}</span>,
  },
  { id: 'value', header: 'Value', cell: (c) => <Value config={c} value={c.value} /> },
  {
    id: 'source',
    header: 'Source',
    sort: (c) => c.source !== 'topic',
    cell: ({ source }) =>
      source === 'topic' ? (
        <Badge tone="info">{SOURCE_LABELS[source]}</Badge>
      ) : (
        <span class="muted">{SOURCE_LABELS[source]}</span>
      ),
  },
  {
    id: 'default',
    header: 'Overridden default',
    cell: (c) => c.source === 'topic' && <Value config={c} value={c.defaultValue} />,
  },
];

interface Edit {
  readonly config: TopicConfig;
  readonly action: 'set' | 'unset';
}

export function TopicConfigsTab({ topic }: { readonly topic: string }): VNode {
  const path = `${topicPath(topic)}/configs`;
  const query = useQuery<TopicConfigs>(path);
  const [onlyOverrides, setOnlyOverrides] = useQueryFlag('overrides');
  const [edit, setEdit] = useState<Edit | null>(null);
  const apply = async (changes: ConfigChanges, search: string): Promise<void> => {
    await api.patch(path + search, changes);
    query.refresh();
  };
  const actions: Column<TopicConfig> = {
    id: 'actions',
    header: 'Actions',
    hideHeader: true,
    align: 'right',
    cell: (config) =>
      !config.isReadOnly && (
        <span class="nowrap">
          {config.source === 'topic' && (
            <IconButton
              icon="refresh"
              requires={onTopic('ALTER_CONFIGS', topic)}
              label={`Reset ${config.name}`}
              onClick={() => setEdit({ config, action: 'unset' })}
            />
          )}
          <IconButton
            icon="edit"
            requires={onTopic('ALTER_CONFIGS', topic)}
            label={`Edit ${config.name}`}
            onClick={() => setEdit({ config, action: 'set' })}
          />
        </span>
      ),
  };
  const columns = useReadOnly() ? COLUMNS : [...COLUMNS, actions];
  return (
    <>
      <QueryView query={query}>
        {({ configs }) => (
          <Table
            label="Configs"
            rows={configs.filter(({ source }) => !onlyOverrides || source === 'topic')}
            columns={columns}
            rowKey={FILTER.text}
            defaultSort="source"
            filter={FILTER}
            toolbar={<Checkbox label="Only overrides" checked={onlyOverrides} onChange={setOnlyOverrides} />}
            empty={
              <EmptyState title="No overrides">This topic inherits every config from the brokers.</EmptyState>
            }
          />
        )}
      </QueryView>
      {edit && <ConfigDialog topic={topic} edit={edit} apply={apply} onClose={() => setEdit(null)} />}
    </>
  );
}

interface ConfigDialogProps {
  readonly topic: string;
  readonly edit: Edit;
  readonly apply: (changes: ConfigChanges, search: string) => Promise<void>;
  readonly onClose: () => void;
}

function ConfigDialog({ topic, edit: { config, action }, apply, onClose }: ConfigDialogProps): VNode {
  const { name, documentation, defaultValue, isSensitive } = config;
  const [value, setValue] = useState(config.value ?? '');
  const isSet = action === 'set';
  const changes = isSet ? { set: { [name]: value } } : { unset: [name] };
  const risks = useRisks(topic, { action: 'alter-configs', ...changes });
  const submit = async (): Promise<void> => {
    await risks.send((query) => apply(changes, query));
    toast(isSet ? `Updated ${name}` : `Reset ${name} to its default`);
  };
  return (
    <FormDialog
      title={`${isSet ? 'Edit' : 'Reset'} ${name}`}
      submitLabel={isSet ? 'Save' : 'Reset to default'}
      onSubmit={submit}
      onClose={onClose}
    >
      {documentation && <p>{documentation}</p>}
      {isSet && (
        <TextField
          label="Value"
          type={isSensitive ? 'password' : 'text'}
          value={value}
          onChange={setValue}
          hint={explainConfigValue(name, value)}
          mono
        />
      )}
      <p>
        Default: <Value config={config} value={defaultValue} />
      </p>
      {RETENTION_CONFIGS.has(name) && (
        <Notice tone="warning">The change also applies to existing records, and may delete them.</Notice>
      )}
      {risks.notices}
    </FormDialog>
  );
}

function Value({ config, value }: { readonly config: TopicConfig; readonly value: string | null }): VNode {
  if (config.isSensitive) return <span class="muted">Hidden</span>;
  if (!value) return <span class="muted">{value === null ? MISSING : 'Empty'}</span>;
  const explanation = explainConfigValue(config.name, value);
  return (
    <>
      <span class="mono topics-config-value">{value}</span>{' '}
      {explanation && <span class="muted nowrap">({explanation})</span>}
    </>
  );
}
