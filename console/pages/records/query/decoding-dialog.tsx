import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TopicFormats } from '../../../../src/gateway/api/records/payload-model.ts';
import { Button } from '../../../ui/button.tsx';
import { useQuery } from '../../../ui/data/query.ts';
import { Dialog } from '../../../ui/dialog.tsx';
import { Checkbox, Select } from '../../../ui/form.tsx';
import { ENCODING_LABELS } from '../encodings.ts';
import { changeView, type Decoding, FORMATS, type RecordView } from '../view-state.ts';

const FORMAT_LABELS = { ...ENCODING_LABELS, auto: 'Automatic', schema: 'Schema registry' };
const FORMAT_OPTIONS = FORMATS.map((value) => ({ value, label: FORMAT_LABELS[value] }));

interface DecodingDialogProps {
  readonly topic: string;
  readonly view: RecordView;
  readonly onClose: () => void;
}

export function DecodingDialog({ topic, view, onClose }: DecodingDialogProps): VNode {
  const [changes, setChanges] = useState<Partial<Decoding>>({});
  const draft: Decoding = { ...view, ...changes };
  const edit = (change: Partial<Decoding>): void => setChanges({ ...changes, ...change });
  const { data, error } = useQuery<TopicFormats>(`topics/${encodeURIComponent(topic)}/formats`);
  const contexts = [...new Set(['', ...(data?.contexts ?? []), view.schemaContext])];
  const apply = (): void => {
    onClose();
    changeView({ ...changes, cursor: view.cursor });
  };
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button type="submit" variant="primary">
        Apply
      </Button>
    </>
  );
  return (
    <Dialog title="Decoding" onClose={onClose} footer={footer} onSubmit={apply}>
      <p class="muted">The formats and the context also apply to searches, columns and exports.</p>
      <div class="field-row">
        <Select
          label="Keys as"
          value={draft.keyFormat}
          options={FORMAT_OPTIONS}
          onChange={(keyFormat) => edit({ keyFormat })}
        />
        <Select
          label="Values as"
          value={draft.valueFormat}
          options={FORMAT_OPTIONS}
          onChange={(valueFormat) => edit({ valueFormat })}
        />
      </div>
      <Select
        label="Schema context"
        hint="The same schema ID can name a different schema in each context."
        error={error && `The contexts could not be listed: ${error.message}`}
        value={draft.schemaContext}
        options={contexts.map((value) => ({ value, label: contextLabel(value) }))}
        onChange={(schemaContext) => edit({ schemaContext })}
      />
      <Checkbox
        label="Show logical types as decimals, dates and times"
        checked={draft.logicalTypes}
        onChange={(logicalTypes) => edit({ logicalTypes })}
      />
    </Dialog>
  );
}

function contextLabel(context: string): string {
  if (context === '') return 'Automatic';
  return context === '.' ? 'Default context' : context;
}
