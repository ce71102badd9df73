import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../../../ui/button.tsx';
import { Dialog } from '../../../ui/dialog.tsx';
import { Checkbox, TextField } from '../../../ui/form.tsx';
import { changeView, type RecordView } from '../view-state.ts';
import { columnOf } from './conditions.ts';
import type { Sample } from './use-sample.ts';

interface ColumnsDialogProps {
  readonly view: RecordView;
  readonly sample: Sample;
  readonly onClose: () => void;
}

export function ColumnsDialog({ view, sample, onClose }: ColumnsDialogProps): VNode {
  const [chosen, setChosen] = useState(view.column);
  const [custom, setCustom] = useState('');
  const labels = new Map(sample.fields.map((field) => [columnOf(field), field.name]));
  const offered = [...new Set([...labels.keys(), ...view.column])];
  const apply = (columns: readonly string[]): void => {
    onClose();
    changeView({ column: [...new Set(columns)].filter((each) => each !== ''), cursor: view.cursor });
  };
  const footer = (
    <>
      <Button onClick={() => apply([])}>Reset</Button>
      <Button type="submit" variant="primary">
        Show columns
      </Button>
    </>
  );
  return (
    <Dialog
      title="Columns"
      onClose={onClose}
      footer={footer}
      onSubmit={() => apply([...chosen, custom.trim()])}
    >
      <p class="muted">The chosen fields replace the Value column, in the order selected.</p>
      <div class="records-columns" role="group" aria-label="Fields">
        {offered.length === 0 && sample.emptyText}
        {offered.map((column) => (
          <Checkbox
            key={column}
            label={
              <span class="mono truncate" title={column}>
                {labels.get(column) ?? column}
              </span>
            }
            checked={chosen.includes(column)}
            onChange={(isChecked) =>
              setChosen(isChecked ? [...chosen, column] : chosen.filter((each) => each !== column))
            }
          />
        ))}
      </div>
      <TextField
        label="Another field or CEL expression"
        mono
        placeholder="size(value.items)"
        value={custom}
        onChange={setCustom}
      />
    </Dialog>
  );
}
