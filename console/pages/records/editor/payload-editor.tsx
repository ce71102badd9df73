import type { VNode } from 'preact';
import type { SubjectList } from '../../../../src/gateway/api/schemas/model.ts';
import { useSession } from '../../../shell/session.ts';
import { useQuery } from '../../../ui/data/query.ts';
import { Segmented, TextArea, TextField } from '../../../ui/form.tsx';
import { FIXED_WIDTH_ENCODINGS, type PayloadDraft, PLAIN_ENCODINGS } from './drafts.ts';
import { applyEdit, shownText } from './exact-text.ts';

const MAX_KEY_ROWS = 5;

interface PayloadEditorProps {
  readonly name: 'Key' | 'Value';
  readonly draft: PayloadDraft;
  /** Shown for empty text. */
  readonly placeholder?: string;
  readonly onChange: (draft: PayloadDraft) => void;
}

export function PayloadEditor({ name, draft, placeholder, onChange }: PayloadEditorProps): VNode {
  const { hasSchemaRegistry } = useSession();
  const change = (changes: Partial<PayloadDraft>): void => onChange({ ...draft, ...changes });
  const isKey = name === 'Key';
  const encodings = [
    ...PLAIN_ENCODINGS,
    ...FIXED_WIDTH_ENCODINGS.filter(({ value }) => isKey || value === draft.encoding),
    ...(hasSchemaRegistry ? [{ value: 'schema', label: 'Schema' } as const] : []),
    { value: 'null', label: isKey ? 'Null' : 'Tombstone' } as const,
  ];
  const placeholders: Readonly<Record<string, string | undefined>> = {
    text: placeholder,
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
          rows={isKey ? Math.min(draft.data.split('\n').length, MAX_KEY_ROWS) : 8}
          placeholder={placeholders[draft.encoding]}
          value={shownText(draft.data, '\n')}
          onChange={(shown) => change({ data: applyEdit(draft.data, shown, '\n') })}
        />
      )}
    </div>
  );
}

function SchemaFields({ name, draft, onChange }: PayloadEditorProps): VNode {
  const subjects = useQuery<SubjectList>('schemas/subjects').data?.subjects;
  const isOriginal = draft.original !== undefined && draft.subject === '';
  const change = (changes: Partial<PayloadDraft>): void => onChange({ ...draft, ...changes });
  return (
    <div class="field-row">
      <TextField
        label={`${name} subject`}
        required={!draft.original}
        placeholder={draft.original && `Schema ${draft.original.schemaId}, as in the original`}
        value={draft.subject}
        suggestions={subjects?.map(({ subject }) => subject)}
        onChange={(subject) => change({ subject })}
      />
      <TextField
        label="Version"
        type="number"
        min={1}
        placeholder={isOriginal ? undefined : 'Latest'}
        disabled={isOriginal}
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
