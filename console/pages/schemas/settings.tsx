/** The compatibility level and mode of a subject or, with a null subject, of the registry. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  CompatibilityLevel,
  RegistryMode,
  SchemaSettings,
  SettingsChange,
} from '../../../src/gateway/api/schemas/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { api } from '../../ui/data/api.ts';
import { type Query, useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox, Select } from '../../ui/form.tsx';
import { MISSING } from '../../ui/format.ts';
import { toast } from '../../ui/toast.tsx';

const LEVELS: Readonly<Record<CompatibilityLevel, string>> = {
  BACKWARD: 'A new schema can read data written with the latest version. Upgrade consumers first.',
  BACKWARD_TRANSITIVE: 'A new schema can read data written with every earlier version.',
  FORWARD: 'The latest version can read data written with a new schema. Upgrade producers first.',
  FORWARD_TRANSITIVE: 'Every earlier version can read data written with a new schema.',
  FULL: 'A new schema is backward and forward compatible with the latest version.',
  FULL_TRANSITIVE: 'A new schema is backward and forward compatible with every earlier version.',
  NONE: 'New schemas are not checked.',
};
const MODES: Readonly<Record<RegistryMode, string>> = {
  READWRITE: 'Schemas can be registered and deleted.',
  READONLY: 'Schemas cannot be registered or deleted.',
  READONLY_OVERRIDE: 'Read-only. As the global mode, it overrides the mode of every subject.',
  IMPORT: 'Schemas are registered with explicit IDs and without compatibility checks.',
};

export function useSettings(subject: string | null): Query<SchemaSettings> {
  return useQuery(withQuery('schemas/settings', { subject }));
}

export function Setting({
  setting,
}: {
  readonly setting: SchemaSettings[keyof SchemaSettings] | undefined;
}): VNode {
  if (!setting) return <>{MISSING}</>;
  return (
    <>
      {setting.value}
      {setting.isInherited && <span class="muted"> (global)</span>}
    </>
  );
}

interface SettingsDialogProps {
  readonly subject: string | null;
  readonly settings: SchemaSettings;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

export function SettingsDialog({ subject, settings, onSaved, onClose }: SettingsDialogProps): VNode {
  const oldLevel = settings.compatibility?.isInherited === false ? settings.compatibility.value : '';
  const oldMode = settings.mode?.isInherited === false ? settings.mode.value : '';
  const [level, setLevel] = useState<CompatibilityLevel | ''>(oldLevel);
  const [mode, setMode] = useState<RegistryMode | ''>(oldMode);
  const [force, setForce] = useState(false);
  const inherit = subject === null ? [] : [{ value: '', label: 'Use the global setting' } as const];
  const save = async (): Promise<void> => {
    const change: SettingsChange = {
      compatibility: level === oldLevel ? undefined : level || null,
      mode: mode === oldMode ? undefined : mode || null,
      force,
    };
    await api.patch(withQuery('schemas/settings', { subject }), change);
    toast('Settings saved');
    onSaved();
  };
  return (
    <FormDialog
      title={subject === null ? 'Global settings' : `Settings of ${subject}`}
      submitLabel="Save"
      canSubmit={level !== oldLevel || mode !== oldMode}
      onSubmit={save}
      onClose={onClose}
    >
      <Select
        label="Compatibility level"
        value={level}
        options={[...inherit, ...(Object.keys(LEVELS) as CompatibilityLevel[])]}
        hint={level && LEVELS[level]}
        onChange={setLevel}
      />
      <Select
        label="Mode"
        value={mode}
        options={[...inherit, ...(Object.keys(MODES) as RegistryMode[])]}
        hint={mode && MODES[mode]}
        onChange={setMode}
      />
      {mode === 'IMPORT' && (
        <Checkbox label="Switch even if schemas exist" checked={force} onChange={setForce} />
      )}
    </FormDialog>
  );
}
