import type { VNode } from 'preact';
import { Button, IconButton } from '../../../ui/button.tsx';
import { Select, TextField } from '../../../ui/form.tsx';
import { FIXED_WIDTH_ENCODINGS, type HeaderDraft, PLAIN_ENCODINGS } from './drafts.ts';
import { applyEdit, shownText } from './exact-text.ts';

interface HeadersEditorProps {
  readonly headers: readonly HeaderDraft[];
  readonly onChange: (headers: readonly HeaderDraft[]) => void;
}

export function HeadersEditor({ headers, onChange }: HeadersEditorProps): VNode {
  const encodings = [...PLAIN_ENCODINGS, ...FIXED_WIDTH_ENCODINGS, { value: 'null', label: 'Null' } as const];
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
              required={header.index === undefined}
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
              value={shownText(header.data, '↵')}
              onChange={(shown) => change({ data: applyEdit(header.data, shown, '↵') })}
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
