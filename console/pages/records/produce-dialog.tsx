import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  PayloadInput,
  ProduceRecord,
  ProduceResponse,
} from '../../../src/gateway/api/records/produce/model.ts';
import type { SubjectList } from '../../../src/gateway/api/schemas/model.ts';
import { useSession } from '../../shell/session.ts';
import { Button, IconButton } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Segmented, Select, TextArea, TextField } from '../../ui/form.tsx';
import { toast } from '../../ui/toast.tsx';
import { recordsPath } from './links.ts';
import { partitionOptions } from './query/controls.ts';
import { recordId } from './view-state.ts';

const PLAIN_ENCODINGS = [
  { value: 'text', label: 'Text' },
  { value: 'json', label: 'JSON' },
  { value: 'hex', label: 'Hex' },
  { value: 'base64', label: 'Base64' },
] as const;
type PlainEncoding = (typeof PLAIN_ENCODINGS)[number]['value'];

interface PayloadDraft {
  readonly encoding: PlainEncoding | 'schema' | 'null';
  readonly data: string;
  readonly subject: string;
  readonly version: string;
  readonly messageName: string;
}

interface HeaderDraft {
  readonly key: string;
  readonly encoding: PlainEncoding | 'null';
  readonly data: string;
}

interface ProduceDialogProps {
  readonly topic: string;
  readonly partitionCount: number;
  readonly onProduced: (recordId: string) => void;
  readonly onClose: () => void;
}

export function ProduceDialog({ topic, partitionCount, onProduced, onClose }: ProduceDialogProps): VNode {
  const blank = { encoding: 'text', data: '', version: '', messageName: '' } as const;
  const [key, setKey] = useState<PayloadDraft>({ ...blank, subject: `${topic}-key` });
  const [value, setValue] = useState<PayloadDraft>({ ...blank, subject: `${topic}-value` });
  const [headers, setHeaders] = useState<readonly HeaderDraft[]>([]);
  const [partition, setPartition] = useState('');
  const produce = async (): Promise<void> => {
    const record: ProduceRecord = {
      // An empty key would send every record to the same partition.
      key: key.encoding === 'text' && key.data === '' ? null : toInput(key),
      value: toInput(value),
      headers: headers.map(({ key: name, encoding, data }) => ({
        key: name,
        value: encoding === 'null' ? null : { encoding, data },
      })),
      partition: partition === '' ? undefined : Number(partition),
    };
    const [result] = (await api.post<ProduceResponse>(recordsPath(topic), { records: [record] })).results;
    if (!result || result.partition === null || result.offset === null)
      throw new Error(result?.error?.message ?? 'The record was not acknowledged.');
    toast(`Produced to partition ${result.partition} at offset ${result.offset}`);
    onProduced(recordId({ partition: result.partition, offset: result.offset }));
  };
  return (
    <FormDialog
      title={`Produce to ${topic}`}
      wide
      submitLabel="Produce record"
      onSubmit={produce}
      onClose={onClose}
    >
      <PayloadEditor name="Key" draft={key} onChange={setKey} />
      <PayloadEditor name="Value" draft={value} onChange={setValue} />
      <HeadersEditor headers={headers} onChange={setHeaders} />
      <Select
        label="Target partition"
        value={partition}
        options={partitionOptions(partitionCount, 'Automatic')}
        onChange={setPartition}
      />
    </FormDialog>
  );
}

function toInput({ encoding, data, subject, version, messageName }: PayloadDraft): PayloadInput {
  if (encoding === 'null') return null;
  if (encoding !== 'schema') return { encoding, data };
  return {
    encoding,
    data,
    subject,
    version: Number(version) || undefined,
    messageName: messageName || undefined,
  };
}

interface PayloadEditorProps {
  readonly name: 'Key' | 'Value';
  readonly draft: PayloadDraft;
  readonly onChange: (draft: PayloadDraft) => void;
}

function PayloadEditor({ name, draft, onChange }: PayloadEditorProps): VNode {
  const { hasSchemaRegistry } = useSession();
  const change = (changes: Partial<PayloadDraft>): void => onChange({ ...draft, ...changes });
  const isKey = name === 'Key';
  const encodings = [
    ...PLAIN_ENCODINGS,
    ...(hasSchemaRegistry ? [{ value: 'schema', label: 'Schema' } as const] : []),
    { value: 'null', label: isKey ? 'Null' : 'Tombstone' } as const,
  ];
  const placeholders = {
    text: isKey ? 'Leave empty for a null key' : '',
    json: '',
    hex: '00ff1a',
    base64: 'AP8a',
    schema: 'The data as JSON',
  };
  return (
    <div class="records-section">
      <div class="row">
        <h3 class="grow">{name}</h3>
        <Segmented
          label={`${name} encoding`}
          value={draft.encoding}
          options={encodings}
          onChange={(encoding) => change({ encoding })}
        />
      </div>
      {draft.encoding === 'schema' && <SchemaFields name={name} draft={draft} onChange={onChange} />}
      {draft.encoding === 'null' ? (
        <p class="muted">
          {isKey
            ? 'The record has no key.'
            : 'The value is null. In a compacted topic, this deletes the key.'}
        </p>
      ) : (
        <TextArea
          label={name}
          hideLabel
          rows={isKey ? 1 : 8}
          placeholder={placeholders[draft.encoding]}
          value={draft.data}
          onChange={(data) => change({ data })}
        />
      )}
    </div>
  );
}

function SchemaFields({ name, draft, onChange }: PayloadEditorProps): VNode {
  const subjects = useQuery<SubjectList>('schemas/subjects').data?.subjects;
  const change = (changes: Partial<PayloadDraft>): void => onChange({ ...draft, ...changes });
  return (
    <div class="field-row">
      <TextField
        label={`${name} subject`}
        required
        value={draft.subject}
        suggestions={subjects?.map(({ subject }) => subject)}
        onChange={(subject) => change({ subject })}
      />
      <TextField
        label="Version"
        type="number"
        min={1}
        placeholder="Latest"
        value={draft.version}
        onChange={(version) => change({ version })}
      />
      {subjects?.find(({ subject }) => subject === draft.subject)?.type === 'PROTOBUF' && (
        <TextField
          label="Message"
          placeholder="The first message"
          value={draft.messageName}
          onChange={(messageName) => change({ messageName })}
        />
      )}
    </div>
  );
}

interface HeadersEditorProps {
  readonly headers: readonly HeaderDraft[];
  readonly onChange: (headers: readonly HeaderDraft[]) => void;
}

function HeadersEditor({ headers, onChange }: HeadersEditorProps): VNode {
  const encodings = [...PLAIN_ENCODINGS, { value: 'null', label: 'Null' } as const];
  return (
    <div class="records-section">
      <div class="row">
        <h3 class="grow">Headers</h3>
        <Button
          small
          icon="plus"
          onClick={() => onChange([...headers, { key: '', encoding: 'text', data: '' }])}
        >
          Add header
        </Button>
      </div>
      {headers.map((header, index) => {
        const change = (changes: Partial<HeaderDraft>): void =>
          onChange(headers.with(index, { ...header, ...changes }));
        const label = `Header ${index + 1}`;
        return (
          <div key={index} class="records-header-editor">
            <TextField
              label={`${label} name`}
              hideLabel
              mono
              required
              placeholder="Name"
              value={header.key}
              onChange={(key) => change({ key })}
            />
            <TextField
              label={`${label} value`}
              hideLabel
              mono
              placeholder="Value"
              disabled={header.encoding === 'null'}
              value={header.data}
              onChange={(data) => change({ data })}
            />
            <Select
              label={`${label} encoding`}
              hideLabel
              value={header.encoding}
              options={encodings}
              onChange={(encoding) => change({ encoding })}
            />
            <IconButton
              icon="trash"
              label={`Remove header ${index + 1}`}
              onClick={() => onChange(headers.toSpliced(index, 1))}
            />
          </div>
        );
      })}
    </div>
  );
}
