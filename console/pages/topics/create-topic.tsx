import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ConfigDefinitions, NewTopic } from '../../../src/gateway/api/topics/model.ts';
import { navigate } from '../../shell/router.ts';
import { Button, IconButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { useDebounced } from '../../ui/data/debounce.ts';
import { onTopic } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { TextField } from '../../ui/form.tsx';
import { toast } from '../../ui/toast.tsx';
import { useRisks } from './risks.tsx';
import { explainConfigValue, topicPath } from './values.ts';

interface ConfigRow {
  readonly key: number;
  readonly name: string;
  readonly value: string;
}

export function CreateTopicDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const [name, setName] = useState('');
  const [partitions, setPartitions] = useState('');
  const [factor, setFactor] = useState('');
  const [configs, setConfigs] = useState<readonly ConfigRow[]>([]);
  const nameError = /^[\w.-]{0,249}$/.test(name)
    ? null
    : 'Use up to 249 letters, digits, periods, underscores and hyphens.';
  const replication = factor === '' ? {} : { replicationFactor: Number(factor) };
  const set = Object.fromEntries(configs.map((row) => [row.name.trim(), row.value]));
  const isNamed = nameError === null && !/^\.{0,2}$/.test(name);
  const risks = useRisks(
    name,
    isNamed && !('' in set) ? { action: 'create-topic', ...replication, set } : null,
  );
  const isNameSettled = useDebounced(name) === name;
  const create = async (): Promise<void> => {
    const topic: NewTopic = {
      name,
      ...(partitions !== '' && { partitionCount: Number(partitions) }),
      ...replication,
      configs: set,
    };
    await risks.send((query) => api.post(`topics${query}`, topic));
    toast(`Created topic ${name}`);
    navigate(topicPath(name));
  };
  const canSubmit = nameError === null && !configs.some((row) => isRepeated(row, configs));
  return (
    <FormDialog
      title="Create topic"
      submitLabel="Create"
      onSubmit={create}
      onClose={onClose}
      canSubmit={canSubmit}
      requires={isNamed && isNameSettled ? onTopic('CREATE', name) : undefined}
    >
      <TextField label="Name" value={name} onChange={setName} error={nameError} required />
      <div class="field-row">
        <TextField
          label="Partitions"
          type="number"
          min={1}
          placeholder="Broker default"
          value={partitions}
          onChange={setPartitions}
        />
        <TextField
          label="Replication factor"
          type="number"
          min={1}
          placeholder="Broker default"
          value={factor}
          onChange={setFactor}
        />
      </div>
      <ConfigRows rows={configs} onChange={setConfigs} />
      {risks.notices}
    </FormDialog>
  );
}

interface ConfigRowsProps {
  readonly rows: readonly ConfigRow[];
  readonly onChange: (rows: readonly ConfigRow[]) => void;
}

function ConfigRows({ rows, onChange }: ConfigRowsProps): VNode {
  const definitions = useQuery<ConfigDefinitions>('topic-configs').data?.configs ?? [];
  const update = (row: ConfigRow, change: Partial<ConfigRow>): void =>
    onChange(rows.map((other) => (other === row ? { ...row, ...change } : other)));
  const add = (): void => onChange([...rows, { key: (rows.at(-1)?.key ?? 0) + 1, name: '', value: '' }]);
  return (
    <>
      {rows.map((row, index) => (
        <div key={row.key} class="topics-config-row">
          <TextField
            label={`Config ${index + 1} name`}
            placeholder="Config name"
            value={row.name}
            onChange={(name) => update(row, { name })}
            suggestions={definitions.map(({ name }) => name)}
            hint={definitions.find(({ name }) => name === row.name)?.documentation}
            error={isRepeated(row, rows) ? 'This config is listed more than once.' : null}
            hideLabel
            required
            mono
          />
          <TextField
            label={`Config ${index + 1} value`}
            placeholder="Value"
            value={row.value}
            onChange={(value) => update(row, { value })}
            hint={explainConfigValue(row.name, row.value)}
            hideLabel
            mono
          />
          <IconButton
            icon="close"
            label={`Remove config ${index + 1}`}
            onClick={() => onChange(rows.filter((other) => other !== row))}
          />
        </div>
      ))}
      <div>
        <Button small icon="plus" onClick={add}>
          Add config
        </Button>
      </div>
    </>
  );
}

function isRepeated(row: ConfigRow, rows: readonly ConfigRow[]): boolean {
  return row.name !== '' && rows.find(({ name }) => name.trim() === row.name.trim()) !== row;
}
