import type { Row, TextDocument } from './document.ts';

const OFFSET_DIGITS = 8;
const GROUP_BYTES = 8;
/** The width of a row of 16 bytes. Narrower viewers get 8 bytes per row. */
const WIDE_ROW_CHARS = 66;

/** Lays out bytes like `hexdump -C`. */
export function layOutHex(bytes: Uint8Array, columns: number): TextDocument {
  const rowBytes = columns >= WIDE_ROW_CHARS ? 2 * GROUP_BYTES : GROUP_BYTES;
  return {
    rowCount: Math.ceil(bytes.length / rowBytes),
    labelLength: OFFSET_DIGITS,
    row: (index) => renderRow(bytes, index * rowBytes, rowBytes),
    rowAt: (position) => Math.floor(position / rowBytes),
  };
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}

function renderRow(bytes: Uint8Array, start: number, rowBytes: number): Row {
  let hex = '';
  for (let group = start; group < start + rowBytes; group += GROUP_BYTES)
    hex += toHex(bytes.subarray(group, group + GROUP_BYTES)).padEnd(3 * GROUP_BYTES + 1);
  const printable = Array.from(bytes.subarray(start, start + rowBytes), (byte) =>
    byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.',
  );
  return {
    label: start.toString(16).padStart(OFFSET_DIGITS, '0'),
    tokens: [
      { kind: 'plain', text: hex },
      { kind: 'string', text: printable.join('') },
    ],
  };
}
