import type { VNode } from 'preact';
import type { ReplaySample } from '../../../src/gateway/api/replay/model.ts';
import { Button } from '../../ui/button.tsx';
import { formatBytes, formatCount, formatInt, MISSING } from '../../ui/format.ts';
import { Loading, Notice } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { PayloadPreview } from '../records/payload-preview.tsx';
import { ProblemsView } from './problems-view.tsx';
import type { PreviewState } from './use-preview.ts';
import { CHOICES, type WriteOptions } from './write-options.tsx';

const COLUMNS: readonly Column<ReplaySample>[] = [
  { id: 'topic', header: 'Destination', width: '20%', cell: ({ topic }) => topic },
  { id: 'key', header: 'Key', width: '16%', mono: true, cell: ({ key }) => <PayloadPreview payload={key} /> },
  {
    id: 'value',
    header: 'Value',
    mono: true,
    cell: ({ value }) => <PayloadPreview payload={value} nullLabel="tombstone" />,
  },
  {
    id: 'headers',
    header: 'Headers',
    width: '18%',
    mono: true,
    cell: ({ headers }) => headers.map(({ key }) => key).join(', ') || MISSING,
  },
];

interface PreviewViewProps extends PreviewState {
  readonly isFile: boolean;
  /** Previews again, even without changes. */
  readonly onChange: (changes: WriteOptions) => void;
}

/** An error, with a button for each choice that would override it. */
export function Refusal({
  message,
  onChange,
}: { readonly message: string } & Pick<PreviewViewProps, 'onChange'>): VNode {
  const choices = CHOICES.filter(({ field }) => message.includes(field));
  const buttons = [...choices, { label: 'Retry', options: {} }].map(({ label, options }) => (
    <Button key={label} small onClick={() => onChange(options)}>
      {label}
    </Button>
  ));
  return (
    <div class="stack">
      <Notice tone="danger">
        {choices.reduce((text, { field, label }) => text.replace(field, `“${label}”`), message)}
      </Notice>
      <div class="row">{buttons}</div>
    </div>
  );
}

export function PreviewView({ preview, progress, error, isFile, onChange }: PreviewViewProps): VNode {
  if (error !== undefined) return <Refusal message={error} onChange={onChange} />;
  if (preview === undefined) {
    const status =
      progress && ` ${Math.floor(100 * progress.fractionRead)}%, ${formatCount(progress.records, 'record')}`;
    return <Loading label={`Preparing the preview…${status ?? ''}`} />;
  }
  const { records, writtenEarlier, sizeBytes, destinations, failed, skipped, warnings, samples } = preview;
  const topics = destinations.map((each) =>
    destinations.length === 1 ? each.topic : `${each.topic} (${formatInt(each.records)})`,
  );
  const again = (
    <Button small onClick={() => onChange({ again: true })}>
      Write again
    </Button>
  );
  return (
    <div class="stack replay-preview">
      <div>
        <h3>Preview</h3>
        <p role="status">
          {records === 0
            ? 'There are no records to write.'
            : `${formatCount(records, 'record')} (${formatBytes(sizeBytes)}) will be written to ${topics.join(', ')}.`}
          {failed > 0 && ` ${formatInt(failed)} will be rejected.`}
          {skipped > 0 && ` ${formatInt(skipped)} will be skipped.`}
        </p>
      </div>
      {writtenEarlier > 0 && (
        <Notice action={records === 0 ? again : undefined}>
          This replay has already written {formatCount(writtenEarlier, 'record')}, which it leaves out.
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning.message} tone="warning">
          {warning.message} ({formatCount(warning.records, 'record')}).
        </Notice>
      ))}
      {samples.length > 0 && (
        <Table
          label="First records"
          rows={samples}
          columns={COLUMNS}
          rowKey={({ sourcePartition, sourceOffset }) => `${sourcePartition}-${sourceOffset}`}
        />
      )}
      <ProblemsView problems={preview.problems} omitted={preview.omitted} isFile={isFile} />
    </div>
  );
}
