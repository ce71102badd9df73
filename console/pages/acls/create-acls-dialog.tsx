import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AclOperation, ClientConfigQuery } from '../../../src/gateway/api/acls/model.ts';
import { api } from '../../ui/data/api.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { useForce } from '../../ui/force.tsx';
import { Checkbox, Segmented, Select, TextField } from '../../ui/form.tsx';
import { formatCount } from '../../ui/format.ts';
import { toast } from '../../ui/toast.tsx';
import { aclKey, describeAcl, labelOf } from './acl-columns.tsx';
import {
  type AclDraft,
  aclsOf,
  emptyDraft,
  granteeOf,
  OPERATIONS,
  RESOURCE_TYPES,
  type ResourcePattern,
} from './acl-draft.ts';
import './acls.css';

const PRESETS = [
  { value: 'producer', label: 'Producer' },
  { value: 'consumer', label: 'Consumer' },
  { value: 'custom', label: 'Custom' },
] as const;
const PATTERN_TYPES = [
  { value: 'LITERAL', label: 'Exact name' },
  { value: 'PREFIXED', label: 'Prefix' },
] as const;
const PERMISSIONS = [
  { value: 'ALLOW', label: 'Allow' },
  { value: 'DENY', label: 'Deny' },
] as const;

interface CreateAclsDialogProps {
  readonly principal: string;
  readonly onCreated: () => void;
  readonly onGranted: (client: ClientConfigQuery | null) => void;
  readonly onClose: () => void;
}

export function CreateAclsDialog({ principal, onCreated, onGranted, onClose }: CreateAclsDialogProps): VNode {
  const [draft, setDraft] = useState(emptyDraft(principal));
  const update = (changes: Partial<AclDraft>): void => setDraft((last) => ({ ...last, ...changes }));
  const acls = aclsOf(draft);
  const force = useForce(JSON.stringify(acls));
  const create = async (): Promise<void> => {
    // A failed request may still have created some of the ACLs.
    await force.send((query) => api.post(`acls${query}`, { acls })).finally(onCreated);
    toast(`Created ${formatCount(acls.length, 'ACL')}`);
    onGranted(granteeOf(acls));
  };
  return (
    <FormDialog
      title="Create ACLs"
      wide
      submitLabel={acls.length === 0 ? 'Create' : `Create ${formatCount(acls.length, 'ACL')}`}
      canSubmit={acls.length > 0}
      onSubmit={create}
      onClose={onClose}
    >
      <Segmented
        label="Preset"
        value={draft.preset}
        options={PRESETS}
        onChange={(preset) => update({ preset })}
      />
      <div class="field-row">
        <TextField
          label="Principal"
          hint="A user name, or * for all users"
          placeholder="User:alice"
          required
          value={draft.principal}
          onChange={(name) => update({ principal: name })}
        />
        <TextField
          label="Host"
          hint="An IP address, or * for any host"
          value={draft.host}
          onChange={(host) => update({ host })}
        />
      </div>
      {draft.preset === 'custom' ? (
        <CustomFields draft={draft} update={update} />
      ) : (
        <PresetFields draft={draft} update={update} />
      )}
      {acls.length > 0 && (
        <div>
          <strong>Preview</strong>
          <ul class="acls-preview" aria-label="ACLs to create">
            {acls.map((acl) => (
              <li key={aclKey(acl)}>{describeAcl(acl)}</li>
            ))}
          </ul>
        </div>
      )}
      {force.checkbox}
    </FormDialog>
  );
}

interface FieldsProps {
  readonly draft: AclDraft;
  readonly update: (changes: Partial<AclDraft>) => void;
}

function PresetFields({ draft, update }: FieldsProps): VNode {
  return (
    <>
      <PatternFields
        label="Topic"
        hint="A name, or * for all topics"
        required
        value={draft.topic}
        onChange={(topic) => update({ topic })}
      />
      {draft.preset === 'producer' ? (
        <PatternFields
          label="Transactional ID"
          hint="Only for a transactional producer"
          value={draft.transactionalId}
          onChange={(transactionalId) => update({ transactionalId })}
        />
      ) : (
        <PatternFields
          label="Group"
          hint="Leave empty for a consumer without a group"
          value={draft.group}
          onChange={(group) => update({ group })}
        />
      )}
    </>
  );
}

function CustomFields({ draft, update }: FieldsProps): VNode {
  const { resourceType, operations } = draft;
  const toggle = (operation: AclOperation, isChecked: boolean): void =>
    update({
      operations: isChecked ? [...operations, operation] : operations.filter((each) => each !== operation),
    });
  return (
    <>
      <div class="field-row">
        <Select
          label="Resource type"
          value={resourceType}
          options={RESOURCE_TYPES.map((value) => ({ value, label: labelOf(value) }))}
          onChange={(type) => update({ resourceType: type })}
        />
        <Select
          label="Permission"
          value={draft.permission}
          options={PERMISSIONS}
          onChange={(permission) => update({ permission })}
        />
      </div>
      {resourceType !== 'CLUSTER' && (
        <PatternFields
          label="Resource"
          hint="A name, or * for all resources of this type"
          required
          value={draft.resource}
          onChange={(resource) => update({ resource })}
        />
      )}
      <fieldset class="acls-operations">
        <legend>Operations</legend>
        {OPERATIONS[resourceType].map((operation) => (
          <Checkbox
            key={operation}
            label={labelOf(operation)}
            checked={operations.includes(operation)}
            onChange={(isChecked) => toggle(operation, isChecked)}
          />
        ))}
      </fieldset>
    </>
  );
}

interface PatternFieldsProps {
  readonly label: string;
  readonly hint: string;
  readonly required?: boolean;
  readonly value: ResourcePattern;
  readonly onChange: (value: ResourcePattern) => void;
}

function PatternFields({ value, onChange, ...field }: PatternFieldsProps): VNode {
  return (
    <div class="field-row">
      <TextField
        {...field}
        value={value.resourceName}
        onChange={(resourceName) => onChange({ ...value, resourceName })}
      />
      <Select
        label={`${field.label} match`}
        value={value.patternType}
        options={PATTERN_TYPES}
        onChange={(patternType) => onChange({ ...value, patternType })}
      />
    </div>
  );
}
