import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { EntityQuotas, QuotaEntity } from '../../../src/gateway/api/quotas/model.ts';
import { api } from '../../ui/data/api.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { useForce } from '../../ui/force.tsx';
import { Checkbox, Select, TextField } from '../../ui/form.tsx';
import { toast } from '../../ui/toast.tsx';
import { CLIENT_QUOTAS, describeEntity, ENTITY_TYPES, IP_QUOTAS, parseQuota } from './quota-kinds.ts';
import './quotas.css';

/** Each value lists the entity's fields. */
const SCOPES = [
  { value: 'user', label: 'A user' },
  { value: 'clientId', label: 'A client ID' },
  { value: 'user clientId', label: 'A user with a client ID' },
  { value: 'ip', label: 'An IP address' },
];

interface QuotaDialogProps {
  /** Null lets the user choose the entity. */
  readonly current: EntityQuotas | null;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

export function QuotaDialog({ current, onSaved, onClose }: QuotaDialogProps): VNode {
  const [entity, setEntity] = useState<QuotaEntity>(current?.entity ?? { user: '' });
  const [texts, setTexts] = useState<Readonly<Record<string, string>>>(
    Object.fromEntries(Object.entries(current?.quotas ?? {}).map(([name, value]) => [name, String(value)])),
  );
  const fields = (entity.ip === undefined ? CLIENT_QUOTAS : IP_QUOTAS).map((kind) => ({
    ...kind,
    value: parseQuota(kind.name, texts[kind.name] ?? ''),
  }));
  // Only changes are sent, so that an empty field cannot remove a quota that the dialog did not show.
  const changes = fields.filter(({ name, value }) => value !== (current?.quotas[name] ?? null));
  const force = useForce(JSON.stringify(entity));
  const save = async (): Promise<void> => {
    const quotas = Object.fromEntries(changes.map(({ name, value }) => [name, value]));
    await force.send((query) => api.patch(`quotas${query}`, { entity, quotas }));
    toast(`Updated the quotas of ${describeEntity(entity)}`);
    onSaved();
  };
  const canSubmit = changes.length > 0 && !changes.some(({ value }) => Number.isNaN(value));
  return (
    <FormDialog
      title={current === null ? 'Set quotas' : 'Edit quotas'}
      submitLabel="Save"
      canSubmit={canSubmit}
      onSubmit={save}
      onClose={onClose}
    >
      {current === null ? (
        <EntityFields entity={entity} onChange={setEntity} />
      ) : (
        <p>
          For <strong>{describeEntity(entity)}</strong>. Clear a field to remove its quota.
        </p>
      )}
      <div class="quotas-fields">
        {fields.map(({ name, label, hint, value }) => (
          <TextField
            key={name}
            label={label}
            hint={hint}
            error={Number.isNaN(value) ? `Expected a positive number. ${hint}.` : null}
            placeholder="Not set"
            value={texts[name] ?? ''}
            onChange={(text) => setTexts((last) => ({ ...last, [name]: text }))}
          />
        ))}
      </div>
      {force.checkbox}
    </FormDialog>
  );
}

interface EntityFieldsProps {
  readonly entity: QuotaEntity;
  readonly onChange: (entity: QuotaEntity) => void;
}

function EntityFields({ entity, onChange }: EntityFieldsProps): VNode {
  const types = ENTITY_TYPES.filter(({ field }) => field in entity);
  const setScope = (scope: string): void => {
    const selected = ENTITY_TYPES.filter(({ field }) => scope.split(' ').includes(field));
    onChange(Object.fromEntries(selected.map(({ field }) => [field, field in entity ? entity[field] : ''])));
  };
  return (
    <>
      <Select
        label="Applies to"
        value={types.map(({ field }) => field).join(' ')}
        options={SCOPES}
        onChange={setScope}
      />
      {types.map(({ field, label, noun }) => (
        <div key={field} class="quotas-entity">
          <TextField
            label={label}
            required
            disabled={entity[field] === null}
            value={entity[field] ?? ''}
            onChange={(name) => onChange({ ...entity, [field]: name })}
          />
          <Checkbox
            label={`Default for each ${noun} without its own quota`}
            checked={entity[field] === null}
            onChange={(isDefault) => onChange({ ...entity, [field]: isDefault ? null : '' })}
          />
        </div>
      ))}
    </>
  );
}
