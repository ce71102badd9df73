import type { VNode } from 'preact';
import type { PartitionError, TopicRecord } from '../../../src/gateway/api/records/model.ts';
import { setQueryParams, useQueryParam } from '../../shell/router.ts';
import { formatBytes, formatCount, formatTime } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { PayloadPreview } from './payload-preview.tsx';
import { highlightOf, recordId, useRecordView } from './view-state.ts';

const MAX_LISTED_ERRORS = 5;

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
      width: '15%',
      mono: true,
      cell: (r) => <PayloadPreview payload={r.key} highlight={highlightIn('key')} />,
    },
    {
      id: 'value',
      header: 'Value',
      mono: true,
      cell: (r) => (
        <PayloadPreview payload={r.value} highlight={highlightIn('value')} nullLabel="tombstone" />
      ),
    },
  ];
  if (selected === '') {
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

export function selectRecord(id: string | null): void {
  setQueryParams({ record: id, keyView: null, valueView: null, header: null, headerView: null });
}

export function PartitionErrors({ errors }: { readonly errors: readonly PartitionError[] }): VNode | null {
  if (errors.length === 0) return null;
  return (
    <Notice tone="warning">
      Records are missing because {formatCount(errors.length, 'partition')} could not be read.
      <ul>
        {errors.slice(0, MAX_LISTED_ERRORS).map(({ partition, message }) => (
          <li key={partition}>
            Partition {partition}: {message}
          </li>
        ))}
      </ul>
    </Notice>
  );
}
