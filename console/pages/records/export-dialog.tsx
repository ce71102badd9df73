import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { withQuery } from '../../shell/paths.ts';
import { Button, LinkButton } from '../../ui/button.tsx';
import { Properties } from '../../ui/card.tsx';
import { apiUrl } from '../../ui/data/api.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { TextField } from '../../ui/form.tsx';
import { formatTime } from '../../ui/format.ts';
import { filterParams, type RecordView, recordsPath, sourceParams, startParams } from './view-state.ts';

interface ExportDialogProps {
  readonly topic: string;
  readonly view: RecordView;
  readonly onClose: () => void;
}

export function ExportDialog({ topic, view, onClose }: ExportDialogProps): VNode {
  const [limit, setLimit] = useState('');
  const isValid = /^([1-9]\d{0,14})?$/.test(limit);
  const params = {
    ...sourceParams(view),
    ...startParams(view, true),
    ...filterParams(view),
    limit: limit || null,
  };
  const starts = { offset: `Offset ${view.offset}`, timestamp: formatTime(view.timestamp) };
  const footer = (
    <>
      <Button onClick={onClose}>Done</Button>
      {isValid && (
        <LinkButton
          download
          variant="primary"
          icon="download"
          href={apiUrl(withQuery(`${recordsPath(topic)}/export`, params))}
        >
          Download
        </LinkButton>
      )}
    </>
  );
  return (
    <Dialog title="Export as JSON Lines" onClose={onClose} footer={footer}>
      <Properties
        items={[
          [
            'From',
            view.from === 'offset' || view.from === 'timestamp' ? starts[view.from] : 'The oldest record',
          ],
          ['To', 'The current end of the topic'],
          ['Partition', view.partition || 'All'],
          ['Matching', view.q === '' ? 'All records' : <code>{view.q}</code>],
        ]}
      />
      <TextField
        label="Maximum records"
        placeholder="No limit"
        inputMode="numeric"
        value={limit}
        onChange={setLimit}
        error={isValid ? null : 'Enter a positive integer.'}
      />
      <p class="muted">
        The file keeps the original bytes. Load it into a topic with <code>odradek produce --json</code>.
      </p>
    </Dialog>
  );
}
