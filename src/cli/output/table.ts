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
