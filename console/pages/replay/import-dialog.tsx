import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { TopicFormats } from '../../../src/gateway/api/records/payload-model.ts';
import type { MAX_IMPORT_BYTES } from '../../../src/gateway/api/replay/model.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Checkbox, Field, Select, TextField } from '../../ui/form.tsx';
import { formatBytes } from '../../ui/format.ts';
import { ReplayDialog } from './replay-dialog.tsx';

const MAX_FILE_BYTES: typeof MAX_IMPORT_BYTES = 16_777_216;
const ENCODINGS = ['utf-8', 'windows-1252', 'windows-1250', 'windows-1251', 'shift_jis', 'gb18030'];
const VIEWS = [
  { value: '', label: 'Automatic' },
  { value: 'on', label: 'On: decimals are numbers' },
  { value: 'off', label: 'Off: decimals are bytes' },
] as const;
const PARTS = ['key', 'value'] as const;

interface ImportDialogProps {
  readonly topic: string;
  readonly onClose: (hasWritten: boolean) => void;
}

export function ImportDialog({ topic, onClose }: ImportDialogProps): VNode {
  const [choice, setChoice] = useState<{ readonly id: number; readonly file?: File | undefined }>({ id: 0 });
  const [encoding, setEncoding] = useState('');
  const [view, setView] = useState<(typeof VIEWS)[number]['value']>('');
  const [usesSchema, setUsesSchema] = useState({ key: false, value: false });
  const formats = useQuery<TopicFormats>(`topics/${encodeURIComponent(topic)}/formats`).data;
  const { data: base64, error } = useQuery(choice.file ? String(choice.id) : null, {
    load: () => readBase64(choice.file as File),
  });
  const source = useMemo(() => {
    if (base64 === undefined) return null;
    const useLatestSchema = PARTS.filter((part) => usesSchema[part]);
    const logicalTypes = view === '' ? undefined : view === 'on';
    return { file: { base64, encoding: encoding || undefined, useLatestSchema, logicalTypes } };
  }, [base64, encoding, usesSchema, view]);
  return (
    <ReplayDialog
      title="Import records"
      verb="Import"
      source={source}
      defaults={{ to: topic, timestamps: 'keep' }}
      onClose={onClose}
    >
      <div class="replay-options">
        <Field
          label="File"
          hint="An export, or JSON Lines or CSV with key and value fields."
          error={error?.message}
        >
          {(control) => (
            <input
              {...control}
              class="input replay-file"
              type="file"
              onChange={(event) => setChoice({ id: choice.id + 1, file: event.currentTarget.files?.[0] })}
            />
          )}
        </Field>
        <TextField
          label="Text encoding"
          placeholder="UTF-8 or UTF-16"
          value={encoding}
          suggestions={ENCODINGS}
          onChange={setEncoding}
        />
        <Select label="Avro logical types" value={view} options={VIEWS} onChange={setView} />
      </div>
      {PARTS.filter((part) => formats?.[part].schema).map((part) => (
        <Checkbox
          key={part}
          label={`Encode ${part}s with the destination's latest schema`}
          checked={usesSchema[part]}
          onChange={(isChecked) => setUsesSchema({ ...usesSchema, [part]: isChecked })}
        />
      ))}
    </ReplayDialog>
  );
}

function readBase64(file: File): Promise<string> {
  return new Promise((resolve, reject) => {
    if (file.size > MAX_FILE_BYTES)
      throw new Error(`The file exceeds ${formatBytes(MAX_FILE_BYTES)}. Use "odradek replay import".`);
    const reader = new FileReader();
    reader.addEventListener('load', () => resolve((reader.result as string).split(',')[1] ?? ''));
    reader.addEventListener('error', () => reject(new Error('The file cannot be read.')));
    reader.readAsDataURL(file);
  });
}
