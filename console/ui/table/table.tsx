/** A sortable, filterable table whose order and filter are kept in the URL. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { useQueryParam } from '../../shell/router.ts';
import { Button } from '../button.tsx';
import { TextField } from '../form.tsx';
import { formatInt } from '../format.ts';
import { Icon } from '../icon.tsx';
import { EmptyState } from '../states.tsx';
import type { Column } from './column.ts';
import { Grid, type RowProps } from './grid.tsx';
import { filterRows, sortRows } from './rows.ts';

interface TableProps<Row> extends RowProps<Row> {
  /** Adds a filter field, which searches the text that `text` returns for each row. */
  readonly filter?: { readonly label: string; readonly text: (row: Row) => string };
  /** A column ID, with a leading `-` for descending order. Without it, rows keep their order. */
  readonly defaultSort?: string;
  /** Prepended to the `q` and `sort` query parameters. Needed if a page shows several tables. */
  readonly paramPrefix?: string;
  /** Controls next to the filter field. */
  readonly toolbar?: ComponentChildren;
  /** Shown if `rows` is empty, usually an `EmptyState`. */
  readonly empty?: ComponentChildren;
}

export function Table<Row>(props: TableProps<Row>): VNode {
  const { rows, columns, filter, defaultSort = '', paramPrefix = '', toolbar, empty } = props;
  const [filterText, setFilterText] = useQueryParam(`${paramPrefix}q`);
  const [requestedSort, setSort] = useQueryParam(`${paramPrefix}sort`, defaultSort);
  const columnOf = (order: string): Column<Row> | undefined =>
    columns.find((column) => column.sort && column.id === order.replace(/^-/, ''));
  const sort = columnOf(requestedSort) ? requestedSort : defaultSort;
  const sortValue = columnOf(sort)?.sort;
  const sorted = useMemo(
    () => (sortValue ? sortRows(rows, sortValue, sort.startsWith('-')) : rows),
    [rows, sort, sortValue],
  );
  const visible = useMemo(
    () => (filter ? filterRows(sorted, filterText, filter.text) : sorted),
    [sorted, filterText, filter?.text],
  );
  const header = columns.map((column) => (
    <HeaderCell key={column.id} column={column} sort={sort} onSort={setSort} />
  ));
  return (
    <div class="table-frame">
      {(filter || toolbar) && (
        <div class="table-toolbar">
          {filter && (
            <div class="table-filter">
              <Icon name="search" />
              <TextField
                type="search"
                label={filter.label}
                hideLabel
                placeholder={filter.label}
                value={filterText}
                onChange={setFilterText}
              />
            </div>
          )}
          {toolbar}
          <span class="table-count muted" role="status">
            {visible.length < rows.length && `${formatInt(visible.length)} of `}
            {formatInt(rows.length)} total
          </span>
        </div>
      )}
      {visible.length > 0 && (
        <Grid {...props} rows={visible} header={header} view={`${sort} ${filterText}`} />
      )}
      {rows.length === 0 && (empty ?? <EmptyState title="Nothing to show" />)}
      {rows.length > 0 && visible.length === 0 && (
        <EmptyState
          icon="search"
          title="No matches"
          action={<Button onClick={() => setFilterText('')}>Clear filter</Button>}
        >
          Nothing matches “{filterText}”.
        </EmptyState>
      )}
    </div>
  );
}

interface HeaderCellProps<Row> {
  readonly column: Column<Row>;
  readonly sort: string;
  readonly onSort: (sort: string) => void;
}

function HeaderCell<Row>({ column, sort, onSort }: HeaderCellProps<Row>): VNode {
  const order = sort === column.id ? 'ascending' : sort === `-${column.id}` ? 'descending' : undefined;
  const text = <span class={column.hideHeader ? 'visually-hidden' : undefined}>{column.header}</span>;
  return (
    <th scope="col" class={column.align} aria-sort={order} style={{ width: column.width ?? 'auto' }}>
      {column.sort ? (
        <button type="button" onClick={() => onSort(order === 'ascending' ? `-${column.id}` : column.id)}>
          {text}
          <Icon name={order === 'descending' ? 'chevronDown' : 'chevronUp'} />
        </button>
      ) : (
        text
      )}
    </th>
  );
}
