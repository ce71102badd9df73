/**
 * Validates and indents JSON without parsing its values. Numbers, escapes, key order and duplicate keys
 * appear exactly as in the source.
 */
import {
  finishLayout,
  splitsSurrogatePair,
  LAYOUT_SLICE_CHARS,
  type Layout,
  type Row,
  RowIndex,
  type TextDocument,
} from './document.ts';
import { tokenizeJson } from './json-tokens.ts';

/** Deeper values are not indented further. */
export const MAX_INDENT_LEVELS = 24;
/** A row has room for this many characters, however deeply it is indented. */
const MIN_ROW_CHARS = 16;

/** What a row starts with. The last three continue a token from the previous row. */
const ROW_STARTS = ['token', 'new-key', 'key', 'string', 'number'] as const;
type RowStart = (typeof ROW_STARTS)[number];

type Expected = 'value' | 'key' | 'colon' | 'separator';

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const LITERAL = /true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Returns null if `source` is not JSON. Rows wrap at about `columns` characters. */
export function* layOutJson(source: string, columns: number): Layout<TextDocument | null> {
  const scanner = new Scanner(source, columns);
  while (!scanner.isAtEnd()) {
    if (!scanner.scanSlice()) return null;
    yield;
  }
  if (!scanner.isComplete()) return null;
  const { rows } = scanner;
  return {
    rowCount: rows.count,
    labelLength: String(rows.lineCount).length,
    row: (index) => renderRow(source, rows, index),
    rowAt: (position) => rows.rowAt(position),
  };
}

/** Returns indented JSON, or null if `source` is not JSON. Runs without pausing. */
export function formatJson(source: string): string | null {
  const document = finishLayout(layOutJson(source, Infinity));
  if (document === null) return null;
  const lineAt = (index: number): string =>
    document
      .row(index)
      .tokens.map(({ text }) => text)
      .join('');
  return Array.from({ length: document.rowCount }, (_, index) => lineAt(index)).join('\n');
}

function renderRow(source: string, rows: RowIndex, index: number): Row {
  const state = rows.state(index);
  const start = ROW_STARTS[state & 7] ?? 'token';
  const startsInside = start === 'token' || start === 'new-key' ? undefined : start;
  const tokens = tokenizeJson(rows.slice(source, index), startsInside);
  // The colon that identifies a wrapped key is on a later row.
  if (start === 'new-key' && tokens[0] !== undefined) tokens[0] = { kind: 'key', text: tokens[0].text };
  const indent = '  '.repeat(state >> 3);
  return { label: rows.label(index), tokens: [{ kind: 'plain', text: indent }, ...tokens] };
}

class Scanner {
  readonly rows = new RowIndex();
  readonly #source: string;
  readonly #columns: number;
  /** The closing bracket of each open container. */
  readonly #closers: string[] = [];
  #position = 0;
  #expected: Expected = 'value';
  #needsLine = true;
  /** Characters that still fit in the current row. */
  #remaining = 0;

  constructor(source: string, columns: number) {
    this.#source = source;
    this.#columns = columns;
    this.#skipWhitespace();
  }

  isAtEnd(): boolean {
    return this.#position >= this.#source.length;
  }

  isComplete(): boolean {
    return this.#expected === 'separator' && this.#closers.length === 0;
  }

  /** Returns false at a syntax error. */
  scanSlice(): boolean {
    const end = Math.min(this.#position + LAYOUT_SLICE_CHARS, this.#source.length);
    while (this.#position < end) {
      if (!this.#scanToken(this.#source.charAt(this.#position))) return false;
      this.#skipWhitespace();
    }
    return true;
  }

  #scanToken(char: string): boolean {
    if (this.#needsLine) this.#addRow(true, this.#expected === 'key' ? 'new-key' : 'token');
    this.#needsLine = false;
    switch (this.#expected) {
      case 'key':
        this.#expected = 'colon';
        return char === '"' && this.#scanString('key');
      case 'colon':
        this.#expected = 'value';
        this.#position++;
        this.#remaining -= 2;
        return char === ':';
      case 'value':
        this.#expected = 'separator';
        return this.#scanValue(char);
      case 'separator':
        return this.#scanSeparator(char);
    }
  }

  #scanValue(char: string): boolean {
    if (char === '"') return this.#scanString('string');
    if (char === '{' || char === '[') {
      const closer = char === '{' ? '}' : ']';
      this.#position++;
      this.#skipWhitespace();
      if (this.#source[this.#position] === closer) {
        this.#position++;
      } else {
        this.#closers.push(closer);
        this.#expectMember();
      }
      return true;
    }
    if (char >= 'a') {
      const length = this.#matchLength(LITERAL);
      this.#position += length;
      return length > 0;
    }
    const length = this.#matchLength(NUMBER);
    const end = this.#position + length;
    if (this.#remaining <= 0) this.#addRow(false, 'token');
    while (end - this.#position > this.#remaining) {
      this.#position += this.#remaining;
      this.#addRow(false, 'number');
    }
    this.#position = end;
    return length > 0;
  }

  #scanSeparator(char: string): boolean {
    if (this.#closers.length === 0) return false;
    if (char === ',') {
      this.#expectMember();
    } else {
      if (char !== this.#closers.pop()) return false;
      this.#addRow(true, 'token');
    }
    this.#position++;
    return true;
  }

  #scanString(kind: 'key' | 'string'): boolean {
    this.#position++;
    this.#remaining--;
    while (!this.isAtEnd()) {
      const code = this.#source.charCodeAt(this.#position);
      if (code < 0x20) return false;
      if (this.#remaining <= 0 && code !== QUOTE && !splitsSurrogatePair(this.#source, this.#position))
        this.#addRow(false, kind);
      const length = code === BACKSLASH ? this.#matchLength(ESCAPE) : 1;
      if (length === 0) return false;
      this.#position += length;
      this.#remaining -= length;
      if (code === QUOTE) return true;
    }
    return false;
  }

  #expectMember(): void {
    this.#expected = this.#closers.at(-1) === '}' ? 'key' : 'value';
    this.#needsLine = true;
  }

  #addRow(startsLine: boolean, start: RowStart): void {
    const indent = Math.min(this.#closers.length, MAX_INDENT_LEVELS) + (startsLine ? 0 : 1);
    this.rows.add(this.#position, startsLine, (indent << 3) | ROW_STARTS.indexOf(start));
    this.#remaining = Math.max(this.#columns - 2 * indent, MIN_ROW_CHARS);
  }

  #matchLength(pattern: RegExp): number {
    pattern.lastIndex = this.#position;
    return pattern.test(this.#source) ? pattern.lastIndex - this.#position : 0;
  }

  #skipWhitespace(): void {
    for (; ; this.#position++) {
      const code = this.#source.charCodeAt(this.#position);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return;
    }
  }
}
