import {
  LAYOUT_SLICE_CHARS,
  type Layout,
  RowIndex,
  splitsSurrogatePair,
  type TextDocument,
  type Token,
} from './document.ts';

const NEWLINE = 0x0a;

/** Lays out text as lines that wrap at `columns` characters. `tokenize` receives one row at a time. */
export function* layOutText(
  source: string,
  columns: number,
  tokenize: (row: string) => Token[] = (text) => [{ kind: 'plain', text }],
): Layout<TextDocument> {
  const rows = new RowIndex();
  rows.add(0, true, 0);
  let rowStart = 0;
  for (let position = 0; position < source.length; position++) {
    if (source.charCodeAt(position) === NEWLINE) {
      rowStart = position + 1;
      rows.add(rowStart, true, 0);
    } else if (position - rowStart >= columns && !splitsSurrogatePair(source, position)) {
      rowStart = position;
      rows.add(rowStart, false, 0);
    }
    if (position % LAYOUT_SLICE_CHARS === 0) yield;
  }
  return {
    rowCount: rows.count,
    labelLength: String(rows.lineCount).length,
    row: (index) => ({
      label: rows.label(index),
      tokens: tokenize(rows.slice(source, index).replace(/\n$/, '')),
    }),
    rowAt: (position) => rows.rowAt(position),
  };
}
