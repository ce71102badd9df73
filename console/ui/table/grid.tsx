/** The rows of a table. A long list renders only the rows near the viewport, between two spacers. */
import type { ComponentChildren, Ref, VNode } from 'preact';
import { useCallback, useLayoutEffect, useRef } from 'preact/hooks';
import { type Column, cellClass } from './column.ts';
import { useVirtualizer } from './virtualizer.ts';

export interface RowProps<Row> {
  /** The table's accessible name. */
  readonly label: string;
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  readonly rowKey: (row: Row) => string | number;
  /** Called for a click on a row, or Enter or Space while it has the focus. */
  readonly onActivate?: (row: Row) => void;
  readonly isSelected?: (row: Row) => boolean;
  /** Content below a row, across all columns. Return null for a collapsed row. */
  readonly detail?: (row: Row) => ComponentChildren;
  /** Uses the column widths and truncates cells even if the list is short. */
  readonly fixed?: boolean;
}

interface GridProps<Row> extends RowProps<Row> {
  readonly header: ComponentChildren;
  /** The table scrolls to the top when this changes. */
  readonly view: string;
}

const MAX_UNVIRTUALIZED_ROWS = 100;
const ROW_HEIGHT_PX = 37;
const OVERSCAN_ROWS = 12;
const PAGE_ROWS = 15;
const CONTROLS = 'a, button, input, select, textarea, label';

export function Grid<Row>(props: GridProps<Row>): VNode {
  const { label, rows, columns, rowKey, header, view, fixed } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const pendingFocus = useRef<number | null>(null);
  const isVirtual = rows.length > MAX_UNVIRTUALIZED_ROWS;
  const virtualizer = useVirtualizer({
    enabled: isVirtual,
    count: rows.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_HEIGHT_PX,
    getItemKey: useCallback((index: number) => (index in rows ? rowKey(rows[index] as Row) : index), [rows]),
    overscan: OVERSCAN_ROWS,
    // The header precedes the first row and stays on top of the others.
    paddingStart: ROW_HEIGHT_PX,
    scrollPaddingStart: ROW_HEIGHT_PX,
  });
  const focusPendingRow = (): void => {
    if (pendingFocus.current === null) return;
    const row = scroller.current?.querySelector<HTMLElement>(`[data-index="${pendingFocus.current}"] > tr`);
    if (!row) return;
    pendingFocus.current = null;
    (props.onActivate ? row : (row.querySelector('a') ?? row)).focus();
  };
  useLayoutEffect(focusPendingRow);
  useLayoutEffect(() => scroller.current?.scrollTo({ top: 0 }), [view]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const target = targetRow(event, rows.length);
    if (target === null) return;
    event.preventDefault();
    pendingFocus.current = target;
    focusPendingRow();
    if (pendingFocus.current !== null) virtualizer.scrollToIndex(target);
  };
  const items = virtualizer.getVirtualItems();
  const indexes = isVirtual ? items.map(({ index }) => index) : [...rows.keys()];
  const measure = isVirtual ? virtualizer.measureElement : null;
  const spacer = (heightPx: number): VNode | false =>
    isVirtual && (
      <tbody aria-hidden="true">
        <tr>
          <td class="spacer" colSpan={columns.length} style={{ height: `${Math.max(heightPx, 0)}px` }} />
        </tr>
      </tbody>
    );
  return (
    <div
      ref={scroller}
      class={isVirtual ? 'table-scroll virtual' : 'table-scroll'}
      tabIndex={0}
      role="group"
      aria-label={`${label} table`}
      onKeyDown={onKeyDown}
    >
      <table
        class={isVirtual || fixed ? 'table fixed' : 'table'}
        aria-label={label}
        aria-rowcount={rows.length + 1}
      >
        <thead>
          <tr aria-rowindex={1}>{header}</tr>
        </thead>
        {spacer((items[0]?.start ?? 0) - ROW_HEIGHT_PX)}
        {indexes.map((index) => (
          <RowGroup key={rowKey(rows[index] as Row)} table={props} index={index} measure={measure} />
        ))}
        {spacer(virtualizer.getTotalSize() - (items.at(-1)?.end ?? 0))}
      </table>
    </div>
  );
}

interface RowGroupProps<Row> {
  readonly table: RowProps<Row>;
  readonly index: number;
  readonly measure: Ref<HTMLTableSectionElement>;
}

/** A row and its detail share a `tbody`, so that they are measured together. */
function RowGroup<Row>({ table, index, measure }: RowGroupProps<Row>): VNode {
  const { rows, columns, onActivate, isSelected } = table;
  const row = rows[index] as Row;
  const detail = table.detail?.(row);
  const onClick = ({ target }: MouseEvent): void => {
    const isOnControl = target instanceof Element && target.closest(CONTROLS) !== null;
    if (!isOnControl && getSelection()?.type !== 'Range') onActivate?.(row);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (!onActivate || event.target !== event.currentTarget || !['Enter', ' '].includes(event.key)) return;
    event.preventDefault();
    onActivate(row);
  };
  return (
    <tbody ref={measure} data-index={index}>
      <tr
        class={onActivate ? 'table-row activatable' : 'table-row'}
        aria-rowindex={index + 2}
        aria-current={isSelected?.(row) || undefined}
        tabIndex={onActivate && index === 0 ? 0 : -1}
        onClick={onClick}
        onKeyDown={onKeyDown}
      >
        {columns.map((column) => (
          <td key={column.id} class={cellClass(column)}>
            {column.cell(row)}
          </td>
        ))}
      </tr>
      {detail ? (
        <tr class="table-detail">
          <td colSpan={columns.length}>{detail}</td>
        </tr>
      ) : null}
    </tbody>
  );
}

/** Returns the index of the row that a navigation key moves to, or null if the key is not for the table. */
function targetRow(event: KeyboardEvent, count: number): number | null {
  const { target, key, altKey, ctrlKey, metaKey, defaultPrevented } = event;
  if (!(target instanceof HTMLElement) || altKey || ctrlKey || metaKey || defaultPrevented) return null;
  if (target.closest('input, select, textarea, .table-detail')) return null;
  const index = Number(target.closest('tbody')?.dataset['index'] ?? -1);
  const step = {
    ArrowDown: 1,
    ArrowUp: -1,
    PageDown: PAGE_ROWS,
    PageUp: -PAGE_ROWS,
    Home: -count,
    End: count,
  }[key];
  return step === undefined ? null : Math.min(Math.max(index + step, 0), count - 1);
}
