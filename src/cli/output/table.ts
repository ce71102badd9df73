import { printable } from '../../base/printable.ts';

const MAX_CELL_LENGTH = 300;

/** Null and the empty string are shown as a dash. */
export type Cell = string | number | null;

/**
 * Formats a table with a header row. Columns are sized to fit and separated by two spaces. A column is
 * left-aligned if it contains any string, and right-aligned otherwise.
 */
export function formatTable(header: readonly string[], rows: readonly (readonly Cell[])[]): string[] {
  const formattedRows = rows.map((row) => row.map(formatCell));
  const widths = header.map((title, i) =>
    formattedRows.reduce((width, row) => Math.max(width, row[i]?.length ?? 0), title.length),
  );
  const isRightAligned = header.map(
    (_, i) => rows.length > 0 && rows.every((row) => typeof row[i] !== 'string'),
  );
  const formatRow = (cells: readonly string[]) =>
    cells
      .map((text, i) =>
        isRightAligned[i] === true ? text.padStart(widths[i] ?? 0) : text.padEnd(widths[i] ?? 0),
      )
      .join('  ')
      .trimEnd();
  return [formatRow(header), ...formattedRows.map(formatRow)];
}

function formatCell(cell: Cell): string {
  return cell === null || cell === '' ? '-' : printable(String(cell), MAX_CELL_LENGTH);
}

/** Formats a count with its noun: `1 topic`, `3 topics`. */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Formats a size in binary units: `0 B`, `1023 B`, `1.5 KiB`, `34 GiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  // 1023.5 and above would round to 1024 of the smaller unit.
  while (unit < SIZE_UNITS.length - 1 && value >= 1023.5) {
    value /= 1024;
    unit++;
  }
  // Show one decimal place, except for bytes and for values that round to 100 or more.
  const rounded = unit === 0 || value >= 99.95 ? Math.round(value) : Math.round(value * 10) / 10;
  return `${rounded} ${SIZE_UNITS[unit]}`;
}
