import type { VNode } from 'preact';
import type { TopicRecord } from '../../../src/gateway/api/records/model.ts';
import { setQueryParams, useQueryParam } from '../../shell/router.ts';
import { formatBytes, formatTime } from '../../ui/format.ts';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { FieldPreview, PayloadPreview } from './payload-preview.tsx';
import { highlightOf, recordId, useRecordView } from './view-state.ts';

/** Beyond this many, fields have a fixed width and the table scrolls horizontally. */
const MAX_FLEXIBLE_FIELDS = { alone: 4, withPanel: 1 };

export function RecordTable({ records }: { readonly records: readonly TopicRecord[] }): VNode {
  const [selected] = useQueryParam('record');
  const view = useRecordView();
  const highlightIn = (scope: string): RegExp | null =>
    ['all', scope].includes(view.in) ? highlightOf(view) : null;
  // Offsets are never truncated.
  const offsetDigits = Math.max(6, ...records.map(({ offset }) => offset.length));
  const columns: Column<TopicRecord>[] = [
    {
      id: 'time',
      header: 'Timestamp',
      width: '198px',
      mono: true,
      cell: (r) => formatTime(r.timestamp, { milliseconds: true }),
    },
    { id: 'partition', header: 'Partition', width: '76px', align: 'right', cell: (r) => r.partition },
    {
      id: 'offset',
      header: 'Offset',
      width: `${offsetDigits * 9 + 24}px`,
      align: 'right',
      cell: (r) => r.offset,
    },
    {
      id: 'key',
      header: 'Key',
      width: view.column.length === 0 ? '16%' : '140px',
      mono: true,
      cell: (r) => <PayloadPreview payload={r.key} highlight={highlightIn('key')} />,
    },
    ...fieldColumns(view.column, MAX_FLEXIBLE_FIELDS[selected === '' ? 'alone' : 'withPanel']),
  ];
  if (view.column.length === 0) {
    columns.push({
      id: 'value',
      header: 'Value',
      mono: true,
      cell: (r) => (
        <PayloadPreview payload={r.value} highlight={highlightIn('value')} nullLabel="tombstone" />
      ),
    });
  }
  if (selected === '' && view.column.length === 0) {
    const sizeOf = (r: TopicRecord): string =>
      formatBytes((r.key?.sizeBytes ?? 0) + (r.value?.sizeBytes ?? 0));
    columns.push({ id: 'size', header: 'Size', width: '92px', align: 'right', cell: sizeOf });
  }
  return (
    <Table
      label="Records"
      fixed
      rows={records}
      columns={columns}
      rowKey={recordId}
      isSelected={(record) => recordId(record) === selected}
      onActivate={(record) => selectRecord(recordId(record))}
    />
  );
}

function fieldColumns(expressions: readonly string[], maxFlexible: number): Column<TopicRecord>[] {
  return expressions.map((expression, index) => ({
    id: `field-${index}`,
    header: expression.replace(/^value\./, '').replace(/\.map\(item, item([\w.]+)\)$/, '[]$1'),
    width: expressions.length > maxFlexible ? '160px' : 'auto',
    mono: true,
    cell: ({ fields }) => <FieldPreview field={fields?.[index]} />,
  }));
}

export function selectRecord(id: string | null): void {
  setQueryParams({ record: id, keyView: null, valueView: null, header: null, headerView: null });
}
