import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ExportQuery } from '../../../src/gateway/api/records/model.ts';
import { type QueryParams, withQuery } from '../../shell/paths.ts';
import { Button } from '../../ui/button.tsx';
import { Properties } from '../../ui/card.tsx';
import { apiUrl } from '../../ui/data/api.ts';
import { useMutation } from '../../ui/data/query.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { Checkbox, Select, TextField } from '../../ui/form.tsx';
import { formatBytes, formatCount, formatTime } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import { fetchExport, saveFile, startDownload } from './export-file.ts';
import { recordsPath } from './links.ts';
import { ReadNotices } from './notices.tsx';
import { labelled } from './query/controls.ts';
import { describeBounds, timeZoneName } from './query/time-range.ts';
import { hasConditions, type RecordView, selectionParams } from './view-state.ts';

type ExportFormat = ExportQuery['format'];

interface ExportOptions {
  readonly format: ExportFormat;
  readonly order: ExportQuery['order'];
  readonly onError: ExportQuery['onError'];
  /** Empty for no limit. */
  readonly limit: string;
  readonly onlyColumns: boolean;
}

/** Oldest first, so that importing the file preserves the order of each key's records. */
const DEFAULT_OPTIONS: ExportOptions = {
  format: 'jsonl',
  order: 'oldest-first',
  onError: 'fail',
  limit: '',
  onlyColumns: true,
};
const FORMATS = labelled<ExportFormat>({ jsonl: 'JSON Lines', csv: 'CSV', raw: 'Raw JSON Lines' });
const ORDERS = labelled({ 'oldest-first': 'Oldest first', 'newest-first': 'Newest first' });
const FORMAT_HINTS: Readonly<Record<ExportFormat, string>> = {
  jsonl: 'One record per line, decoded as it is displayed.',
  csv: 'Decoded, and formulas stay text. For one column per field, choose Columns first.',
  raw: 'Keeps the original bytes, so an import reproduces the records exactly.',
};
const FIXED_COLUMNS = ['timestamp', 'partition', 'offset', 'key'];
/** Without it, Excel reads a CSV file in the system's legacy encoding. */
const BYTE_ORDER_MARK = '\uFEFF';
const VALID_LIMIT = /^([1-9]\d{0,14})?$/;

interface ExportDialogProps {
  readonly topic: string;
  readonly view: RecordView;
  readonly onClose: () => void;
}

export function ExportDialog({ topic, view, onClose }: ExportDialogProps): VNode {
  const [options, setOptions] = useState(DEFAULT_OPTIONS);
  const [receivedBytes, setReceivedBytes] = useState(0);
  const controller = useMemo(() => new AbortController(), []);
  useEffect(() => () => controller.abort(), []);
  const { run, isPending, data, error } = useMutation(async () => {
    setReceivedBytes(0);
    const [path, params] = [`${recordsPath(topic)}/export`, exportParams(view, options)];
    const request = { body: { ...params, events: true }, signal: controller.signal };
    const file = await fetchExport(path, request, setReceivedBytes);
    const name = `${topic}.${options.format === 'csv' ? 'csv' : 'jsonl'}`;
    if (file === null) startDownload(name, apiUrl(withQuery(path, params)));
    else saveFile(name, options.format === 'csv' ? new Blob([BYTE_ORDER_MARK, file.blob]) : file.blob);
    return { file, name };
  });
  const footer = (
    <>
      {isPending && <span class="grow muted">{formatBytes(receivedBytes)} received</span>}
      {error && (
        <Notice tone="danger">
          The export failed, and no file was saved.{' '}
          {error.message.replace('Set onError=skip', 'Select “Skip records”')}
        </Notice>
      )}
      {data?.file === null && (
        <Notice tone="warning">
          The export is too large for this page, so your browser is now downloading {data.name}. Check its
          downloads for success or failure. Records that are skipped or behind an open transaction are not
          counted.
        </Notice>
      )}
      {data?.file && (
        <>
          <Notice tone="success">
            Exported {formatCount(data.file.records, 'record')} to {data.name} (
            {formatBytes(data.file.blob.size)}).
          </Notice>
          <ReadNotices topic={topic} omitted={data.file.omitted} />
        </>
      )}
      <Button onClick={onClose}>{data ? 'Done' : 'Cancel'}</Button>
      <Button
        type="submit"
        variant="primary"
        icon="download"
        busy={isPending}
        disabled={!VALID_LIMIT.test(options.limit)}
      >
        Download
      </Button>
    </>
  );
  return (
    <Dialog title="Export records" onClose={onClose} footer={footer} onSubmit={run}>
      <SelectionSummary view={view} />
      <OptionFields
        options={options}
        columnCount={view.column.length}
        onChange={(changes) => setOptions({ ...options, ...changes })}
      />
    </Dialog>
  );
}

function exportParams(view: RecordView, { limit, onlyColumns, ...options }: ExportOptions): QueryParams {
  const hasColumns = onlyColumns && options.format !== 'raw' && view.column.length > 0;
  const field = hasColumns ? [...new Set([...FIXED_COLUMNS, ...view.column])] : undefined;
  return { ...selectionParams(view), ...options, field, limit: limit || undefined };
}

function SelectionSummary({ view }: { readonly view: RecordView }): VNode {
  const bounds = describeBounds(view);
  const starts = {
    end: '',
    beginning: '',
    offset: `, from offset ${view.offset}`,
    timestamp: `, from ${formatTime(view.timestamp)}`,
  };
  const conditions = (
    <>
      {view.filter && <code>{view.filter}</code>}
      {view.key && (
        <div>
          Every record with the key <code>{view.key}</code>
        </div>
      )}
      {view.q && (
        <div>
          Text <code>{view.q}</code>
        </div>
      )}
    </>
  );
  return (
    <Properties
      items={[
        ['Matching', hasConditions(view) ? conditions : 'All records'],
        ['Time range', bounds ? `${bounds} (${timeZoneName()})` : 'Any time'],
        ['Partition', `${view.partition || 'All'}${starts[view.from]}`],
      ]}
    />
  );
}

interface OptionFieldsProps {
  readonly options: ExportOptions;
  readonly columnCount: number;
  readonly onChange: (changes: Partial<ExportOptions>) => void;
}

function OptionFields({ options, columnCount, onChange }: OptionFieldsProps): VNode {
  return (
    <>
      <Select
        label="Format"
        hint={FORMAT_HINTS[options.format]}
        value={options.format}
        options={FORMATS}
        onChange={(format) => onChange({ format })}
      />
      <div class="field-row">
        <Select
          label="Order"
          value={options.order}
          options={ORDERS}
          onChange={(order) => onChange({ order })}
        />
        <TextField
          label="Maximum records"
          placeholder="No limit"
          inputMode="numeric"
          value={options.limit}
          onChange={(limit) => onChange({ limit })}
          error={VALID_LIMIT.test(options.limit) ? null : 'Enter a positive integer.'}
        />
      </div>
      {columnCount > 0 && options.format !== 'raw' && (
        <Checkbox
          label={`Export ${formatCount(columnCount, 'chosen column')} instead of the entire value`}
          checked={options.onlyColumns}
          onChange={(onlyColumns) => onChange({ onlyColumns })}
        />
      )}
      <Checkbox
        label="Skip records that cannot be decoded or filtered"
        checked={options.onError === 'skip'}
        onChange={(skips) => onChange({ onError: skips ? 'skip' : 'fail' })}
      />
    </>
  );
}
