/** Streaming conversion of the input to UTF-8. */
import { UsageError } from '../command-options.ts';
import { LineProblem } from './line-problem.ts';

const MARKS: readonly (readonly [string, Buffer])[] = [
  ['utf-8', Buffer.from([0xef, 0xbb, 0xbf])],
  ['utf-16le', Buffer.from([0xff, 0xfe])],
  ['utf-16be', Buffer.from([0xfe, 0xff])],
];

/** Number of leading bytes inspected to detect UTF-16 without a BOM. Only the first chunk is sampled. */
const SAMPLE_BYTES = 1024;
const LEAST_SAMPLE_BYTES = 4;

/**
 * Windows-1252 characters 0x80 to 0x9f. Some Node.js versions decode these bytes as Latin-1 control
 * characters.
 */
const WINDOWS_1252 = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ';

/** Returns the canonical name of an encoding. @throws UsageError */
export function encodingNamed(option: string, name: string): string {
  try {
    return new TextDecoder(name.trim()).encoding;
  } catch {
    throw new UsageError(
      `unknown ${option} "${name}": expected an encoding such as windows-1252, iso-8859-2, shift_jis ` +
        'or utf-16le',
    );
  }
}

/**
 * Converts input to UTF-8 and strips the byte order mark (BOM). The encoding is taken from the BOM, then from
 * the constructor argument, then from UTF-16 detection. Otherwise the input is assumed to be UTF-8 and passed
 * through.
 */
export class Utf8Converter {
  readonly #given: string | null;
  /** Leading bytes buffered while they may still be a partial BOM. */
  #start: Buffer = Buffer.alloc(0);
  #begun = false;
  /** Null for UTF-8, which needs no conversion. */
  #decoder: InstanceType<typeof TextDecoder> | null = null;

  constructor(encoding: string | null) {
    this.#given = encoding;
  }

  /** Returns the characters completed by this chunk, as UTF-8. @throws InvalidLineError */
  push(piece: Buffer): Buffer {
    if (this.#begun) return this.#convert(piece, true);
    const start = this.#start.length === 0 ? piece : Buffer.concat([this.#start, piece]);
    if (
      MARKS.some(([, mark]) => start.length < mark.length && start.equals(mark.subarray(0, start.length)))
    ) {
      this.#start = start;
      return Buffer.alloc(0);
    }
    return this.#begin(start);
  }

  /** Flushes any buffered bytes. @throws InvalidLineError */
  end(): Buffer {
    const start = this.#begun ? Buffer.alloc(0) : this.#begin(this.#start);
    return Buffer.concat([start, this.#convert(Buffer.alloc(0), false)]);
  }

  #begin(start: Buffer): Buffer {
    this.#begun = true;
    const mark = MARKS.find(([, bytes]) => start.subarray(0, bytes.length).equals(bytes));
    const encoding = mark?.[0] ?? this.#given ?? unmarkedUtf16(start) ?? 'utf-8';
    if (encoding !== 'utf-8') this.#decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
    return this.#convert(start.subarray(mark?.[1].length ?? 0), true);
  }

  #convert(piece: Buffer, stream: boolean): Buffer {
    if (this.#decoder === null) return piece;
    const { encoding } = this.#decoder;
    try {
      const text = this.#decoder.decode(piece, { stream });
      return Buffer.from(encoding === 'windows-1252' ? text.replace(/[\x80-\x9f]/g, windows1252) : text);
    } catch {
      throw new LineProblem(
        `is not valid ${encoding} (the invalid bytes may be slightly further on); use --encoding to ` +
          'specify the correct encoding',
      );
    }
  }
}

function windows1252(character: string): string {
  return WINDOWS_1252[character.charCodeAt(0) - 0x80] ?? character;
}

/** Detects UTF-16 without a BOM from the zero byte in each ASCII character. */
function unmarkedUtf16(start: Buffer): string | null {
  const sample = start.subarray(0, SAMPLE_BYTES);
  if (sample.length < LEAST_SAMPLE_BYTES) return null;
  const zeros = [0, 0];
  for (const [i, byte] of sample.entries()) if (byte === 0) zeros[i % 2] = (zeros[i % 2] ?? 0) + 1;
  const [even = 0, odd = 0] = zeros;
  const most = Math.floor(sample.length / 2) * 0.7;
  if (even === 0 && odd >= most) return 'utf-16le';
  return odd === 0 && even >= most ? 'utf-16be' : null;
}
