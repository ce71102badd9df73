/** CSV (RFC 4180) that spreadsheets do not evaluate. An empty cell is null, and `""` is an empty string. */
import type { Decoded, Part } from '../codec/formats.ts';
import { encodingFields, type ExportRecord, headerFields, usesLogicalTypes } from './json-lines.ts';

type Cell = string | number | boolean | null | undefined;

/** Also matches a cell that looks guarded already, which makes the guard reversible. */
const FORMULA = /^'*(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/;
const NEGATIVE_NUMBER = /^-\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const NEEDS_QUOTES = /^$|[",;\s]/;

/** The columns after `headers` let an import encode the records again. */
export const CSV_COLUMNS: readonly string[] = [
  ...'topic partition offset timestamp key value headers'.split(' '),
  ...['Base64', 'Format', 'SchemaId', 'SchemaContext', 'MessageName'].flatMap((name) => [
    `key${name}`,
    `value${name}`,
  ]),
  'logicalTypes',
];

export function formatCsvRecord(exported: ExportRecord): string {
  const { topic, partition, record, decodedKey, decodedValue } = exported;
  const time = new Date(Number(record.timestampMs));
  const headers = headerFields(record.headers);
  const cells: Record<string, Cell> = {
    topic,
    partition,
    offset: record.offset,
    timestamp: time.getTime() >= 0 ? time.toISOString() : String(record.timestampMs),
    headers: headers.length === 0 ? null : JSON.stringify(headers),
    logicalTypes: usesLogicalTypes(exported) || null,
    ...partCells('key', record.key, decodedKey),
    ...partCells('value', record.value, decodedValue),
  };
  return formatCsvRow(CSV_COLUMNS.map((name) => cells[name]));
}

export function formatCsvRow(cells: readonly Cell[]): string {
  return `${cells.map(formatCell).join(',')}\r\n`;
}

/** Removes the apostrophe that keeps a formula from being evaluated. */
export function unguardCell(text: string): string {
  return text.startsWith("'") && FORMULA.test(text) ? text.slice(1) : text;
}

function formatCell(cell: Cell): string {
  if (typeof cell !== 'string') return String(cell ?? '');
  const text = FORMULA.test(cell) && !NEGATIVE_NUMBER.test(cell) ? `'${cell}` : cell;
  return NEEDS_QUOTES.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

function partCells(
  part: Part,
  bytes: Buffer | null,
  decoded: Decoded | null | undefined,
): Record<string, Cell> {
  if (decoded) return { [part]: decoded.text, ...encodingFields(part, decoded) };
  return bytes?.length === 0 ? { [part]: '' } : { [`${part}Base64`]: bytes?.toString('base64') };
}
