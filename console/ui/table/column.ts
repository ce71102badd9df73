import type { ComponentChildren } from 'preact';
import type { SortValue } from './rows.ts';

export interface Column<Row> {
  /** Identifies the column in the URL. */
  readonly id: string;
  readonly header: string;
  /** Keeps the header for screen readers only, as for a column of buttons. */
  readonly hideHeader?: boolean;
  readonly cell: (row: Row) => ComponentChildren;
  /** Makes the column sortable. */
  readonly sort?: (row: Row) => SortValue;
  /** Use `right` for numbers and buttons. */
  readonly align?: 'right';
  /** A CSS width. In a virtualized table, columns without one share the remaining width equally. */
  readonly width?: string;
  readonly mono?: boolean;
}

export function cellClass<Row>({ align, mono }: Column<Row>): string | undefined {
  return [align, mono && 'mono'].filter(Boolean).join(' ') || undefined;
}
