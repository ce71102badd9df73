import { InvalidLineError } from './invalid-line-error.ts';

const MAX_LINE_BYTES = 64 * 1024 * 1024;

const LINE_FEED = 0x0a;
export const CARRIAGE_RETURN = 0x0d;

/**
 * Splits a byte stream into lines and strips the terminator: `\n`, or `\r\n` unless `keepCarriageReturns` is
 * set.
 */
export class LineSplitter {
  readonly #keepCarriageReturns: boolean;
  #pending: Buffer[] = [];
  #pendingBytes = 0;

  constructor(options: { readonly keepCarriageReturns?: boolean } = {}) {
    this.#keepCarriageReturns = options.keepCarriageReturns ?? false;
  }

  /**
   * Yields the lines completed by this chunk. A line that is entirely within the chunk is a view, not a copy.
   * The caller must exhaust the generator before pushing the next chunk.
   * @throws InvalidLineError if more than `MAX_LINE_BYTES` are buffered without a line terminator
   */
  *push(chunk: Buffer): Generator<Buffer, void, void> {
    let start = 0;
    for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, start)) {
      const line = this.#completeLine(chunk.subarray(start, end));
      start = end + 1;
      yield line;
    }
    if (start === chunk.length) return;
    this.#pending.push(chunk.subarray(start));
    this.#pendingBytes += chunk.length - start;
    if (this.#pendingBytes > MAX_LINE_BYTES)
      throw new InvalidLineError(`exceeds the maximum line length of ${MAX_LINE_BYTES} bytes`);
  }

  /** Returns the final unterminated line, or null if there is none. */
  end(): Buffer | null {
    return this.#pendingBytes === 0 ? null : this.#completeLine(Buffer.alloc(0));
  }

  #completeLine(tail: Buffer): Buffer {
    const line = this.#pendingBytes === 0 ? tail : Buffer.concat([...this.#pending, tail]);
    this.#pending = [];
    this.#pendingBytes = 0;
    return line.at(-1) === CARRIAGE_RETURN && !this.#keepCarriageReturns ? line.subarray(0, -1) : line;
  }
}

export function* splitAtCarriageReturns(lines: Iterable<Buffer>): Generator<Buffer, void, void> {
  for (const line of lines) {
    let start = 0;
    for (let end = line.indexOf(CARRIAGE_RETURN); end >= 0; end = line.indexOf(CARRIAGE_RETURN, start)) {
      yield line.subarray(start, end);
      start = end + 1;
    }
    yield line.subarray(start);
  }
}
