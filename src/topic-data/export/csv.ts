/** The CSV of exports, in which spreadsheets evaluate no cell. */
import type { Decoded, Part } from '../codec/formats.ts';
import { formatCsvRow as formatPlainRow } from '../csv.ts';
import { encodingFields, type ExportRecord, headerFields, logicalTypesField } from './json-lines.ts';

type Cell = string | number | boolean | null | undefined;

/** Also matches a cell that looks guarded already, which makes the guard reversible. */
const FORMULA = /^'*(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/;
const NEGATIVE_NUMBER = /^-\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const END_OF_9999_MS = Date.UTC(10_000, 0);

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
  const { timestampMs } = record;
  const isDate = timestampMs >= 0 && timestampMs < END_OF_9999_MS;
  const headers = headerFields(record.headers);
  const cells: Record<string, Cell> = {
    topic,
    partition,
    offset: record.offset,
    timestamp: isDate ? new Date(Number(timestampMs)).toISOString() : String(timestampMs),
    headers: headers.length === 0 ? null : JSON.stringify(headers),
    logicalTypes: logicalTypesField(exported),
    ...partCells('key', record.key, decodedKey),
    ...partCells('value', record.value, decodedValue),
  };
  return formatCsvRow(CSV_COLUMNS.map((name) => cells[name]));
}

export function formatCsvRow(cells: readonly Cell[]): string {
  return formatPlainRow(cells.map(guardCell));
}

/** Whether a header has every column of an export, and so its cells are guarded. */
export function isExportHeader(names: readonly string[]): boolean {
  return CSV_COLUMNS.every((name) => names.includes(name));
}

/** Removes the apostrophe that keeps a formula from being evaluated. */
export function unguardCell(text: string): string {
  return text.startsWith("'") && FORMULA.test(text) ? text.slice(1) : text;
}

function guardCell(cell: Cell): Cell {
  return typeof cell === 'string' && FORMULA.test(cell) && !NEGATIVE_NUMBER.test(cell) ? `'${cell}` : cell;
}

function partCells(
  part: Part,
  bytes: Buffer | null,
  decoded: Decoded | null | undefined,
): Record<string, Cell> {
  if (decoded) return { [part]: decoded.text, ...encodingFields(part, decoded) };
  return bytes?.length === 0 ? { [part]: '' } : { [`${part}Base64`]: bytes?.toString('base64') };
}
