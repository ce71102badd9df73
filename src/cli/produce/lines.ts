import { LineProblem } from './line-problem.ts';

const MAX_LINE_BYTES = 64 * 1024 * 1024;

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/**
 * Splits a byte stream into lines and strips the terminator: `\n`, or `\r\n` unless `keepCarriageReturns` is
 * set.
 */
export class LineCutter {
  readonly #keepsReturns: boolean;
  #rest: Buffer[] = [];
  #restBytes = 0;

  constructor(options: { readonly keepsReturns?: boolean } = {}) {
    this.#keepsReturns = options.keepsReturns ?? false;
  }

  /**
   * Yields the lines completed by this chunk. A line that is entirely within the chunk is a view, not a copy.
   * The caller must exhaust the generator before pushing the next chunk.
   * @throws InvalidLineError if a line exceeds `MAX_LINE_BYTES`
   */
  *push(piece: Buffer): Generator<Buffer, void, void> {
    let start = 0;
    for (let end = piece.indexOf(LINE_FEED); end >= 0; end = piece.indexOf(LINE_FEED, start)) {
      const line = this.#line(piece.subarray(start, end));
      start = end + 1;
      yield line;
    }
    if (start === piece.length) return;
    this.#rest.push(piece.subarray(start));
    this.#restBytes += piece.length - start;
    if (this.#restBytes > MAX_LINE_BYTES)
      throw new LineProblem(`exceeds the maximum line length of ${MAX_LINE_BYTES} bytes`);
  }

  /** Returns the final unterminated line, or null if there is none. */
  end(): Buffer | null {
    return this.#restBytes === 0 ? null : this.#line(Buffer.alloc(0));
  }

  #line(last: Buffer): Buffer {
    const line = this.#restBytes === 0 ? last : Buffer.concat([...this.#rest, last]);
    this.#rest = [];
    this.#restBytes = 0;
    return line.at(-1) === CARRIAGE_RETURN && !this.#keepsReturns ? line.subarray(0, -1) : line;
  }
}
