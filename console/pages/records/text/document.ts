/** Text that is laid out as rows on demand, so that a viewer pays only for the rows on screen. */

export type TokenKind =
  'plain' | 'key' | 'string' | 'number' | 'literal' | 'punctuation' | 'keyword' | 'comment';

export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
}

export interface Row {
  /** The line number or byte offset. Empty if the row continues a wrapped line. */
  readonly label: string;
  readonly tokens: readonly Token[];
}

export interface TextDocument {
  readonly rowCount: number;
  /** The length of the longest label. */
  readonly labelLength: number;
  row(index: number): Row;
  /** Returns the row that shows a position of the source text. */
  rowAt(position: number): number;
}

/** Yields between slices of work, so that the caller can return to the event loop. */
export type Layout<T> = Generator<void, T, void>;

/** A layout yields after about this many characters. */
export const LAYOUT_SLICE_CHARS = 65_536;

/** Runs a layout without pausing. Only for text that is known to be small. */
export function finishLayout<T>(layout: Layout<T>): T {
  for (;;) {
    const step = layout.next();
    if (step.done) return step.value;
  }
}

const FIELDS_PER_ROW = 3;

/** The start position, line number and format-specific state of each row, in 12 bytes per row. */
export class RowIndex {
  #fields = new Uint32Array(64 * FIELDS_PER_ROW);
  count = 0;
  lineCount = 0;

  add(start: number, startsLine: boolean, state: number): void {
    const at = this.count++ * FIELDS_PER_ROW;
    if (at === this.#fields.length) {
      const grown = new Uint32Array(at * 2);
      grown.set(this.#fields);
      this.#fields = grown;
    }
    this.#fields[at] = start;
    this.#fields[at + 1] = startsLine ? ++this.lineCount : 0;
    this.#fields[at + 2] = state;
  }

  slice(source: string, row: number): string {
    return source.slice(this.#field(row, 0), row + 1 < this.count ? this.#field(row + 1, 0) : source.length);
  }

  label(row: number): string {
    return String(this.#field(row, 1) || '');
  }

  state(row: number): number {
    return this.#field(row, 2);
  }

  rowAt(position: number): number {
    let low = 0;
    let high = this.count - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#field(middle, 0) <= position) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #field(row: number, field: number): number {
    return this.#fields[row * FIELDS_PER_ROW + field] ?? 0;
  }
}

export function splitsSurrogatePair(text: string, position: number): boolean {
  return (text.codePointAt(position - 1) ?? 0) > 0xffff;
}
