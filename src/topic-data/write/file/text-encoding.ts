/** Streaming conversion of the input to UTF-8. */
import { isUtf8 } from 'node:buffer';
import { InvalidLineError } from './invalid-line-error.ts';

const BYTE_ORDER_MARKS: readonly (readonly [string, Buffer])[] = [
  ['utf-8', Buffer.from([0xef, 0xbb, 0xbf])],
  ['utf-16le', Buffer.from([0xff, 0xfe])],
  ['utf-16be', Buffer.from([0xfe, 0xff])],
];

/**
 * Maximum number of leading bytes inspected to detect UTF-16 without a BOM. Detection does not wait for
 * further chunks to fill the sample.
 */
const SAMPLE_BYTES = 1024;
const MIN_SAMPLE_BYTES = 4;

/**
 * Windows-1252 characters 0x80 to 0x9f. Some Node.js versions decode these bytes as Latin-1 control
 * characters.
 */
const WINDOWS_1252 = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ';

export const EXPECTED_ENCODING =
  'expected an encoding such as windows-1252, iso-8859-2, shift_jis or utf-16le';

/** Returns the canonical name of an encoding, or null if it is unknown. */
export function findEncoding(name: string): string | null {
  try {
    return new TextDecoder(name.trim()).encoding;
  } catch {
    return null;
  }
}

/** @throws InvalidLineError */
export function decodeUtf8(line: Buffer): string {
  if (isUtf8(line)) return line.toString();
  throw new InvalidLineError('is not valid UTF-8; specify its encoding, for example --encoding windows-1252');
}

/**
 * Converts input to UTF-8 and strips the byte order mark (BOM). The encoding is taken from the BOM, then from
 * the constructor argument, then from UTF-16 detection. Otherwise the input is assumed to be UTF-8 and passed
 * through.
 */
export class Utf8Converter {
  readonly #defaultEncoding: string | null;
  /** Leading bytes buffered while they may still be a partial BOM. */
  #prefix: Buffer = Buffer.alloc(0);
  #isEncodingDetected = false;
  /** Null for UTF-8, which needs no conversion. */
  #decoder: InstanceType<typeof TextDecoder> | null = null;

  constructor(encoding: string | null) {
    this.#defaultEncoding = encoding;
  }

  /**
   * Returns the characters completed by this chunk, as UTF-8.
   * @throws InvalidLineError
   */
  push(chunk: Buffer): Buffer {
    if (this.#isEncodingDetected) return this.#convert(chunk, true);
    const prefix = this.#prefix.length === 0 ? chunk : Buffer.concat([this.#prefix, chunk]);
    if (
      BYTE_ORDER_MARKS.some(
        ([, bom]) => prefix.length < bom.length && prefix.equals(bom.subarray(0, prefix.length)),
      )
    ) {
      this.#prefix = prefix;
      return Buffer.alloc(0);
    }
    return this.#detectAndConvert(prefix);
  }

  /**
   * Flushes any buffered bytes.
   * @throws InvalidLineError
   */
  end(): Buffer {
    const prefix = this.#isEncodingDetected ? Buffer.alloc(0) : this.#detectAndConvert(this.#prefix);
    return Buffer.concat([prefix, this.#convert(Buffer.alloc(0), false)]);
  }

  #detectAndConvert(prefix: Buffer): Buffer {
    this.#isEncodingDetected = true;
    const bom = BYTE_ORDER_MARKS.find(([, bytes]) => prefix.subarray(0, bytes.length).equals(bytes));
    const encoding = bom?.[0] ?? this.#defaultEncoding ?? detectUtf16(prefix) ?? 'utf-8';
    if (encoding !== 'utf-8') this.#decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
    return this.#convert(prefix.subarray(bom?.[1].length ?? 0), true);
  }

  #convert(chunk: Buffer, stream: boolean): Buffer {
    if (this.#decoder === null) return chunk;
    const { encoding } = this.#decoder;
    try {
      const text = this.#decoder.decode(chunk, { stream });
      return Buffer.from(
        encoding === 'windows-1252' ? text.replace(/[\x80-\x9f]/g, mapWindows1252Character) : text,
      );
    } catch {
      throw new InvalidLineError(
        `is not valid ${encoding} (the invalid bytes may be slightly further on); use --encoding to ` +
          'specify the correct encoding',
      );
    }
  }
}

function mapWindows1252Character(character: string): string {
  return WINDOWS_1252[character.charCodeAt(0) - 0x80] ?? character;
}

/** Detects UTF-16 without a BOM from the zero byte in each ASCII character. */
function detectUtf16(prefix: Buffer): string | null {
  const sample = prefix.subarray(0, SAMPLE_BYTES);
  if (sample.length < MIN_SAMPLE_BYTES) return null;
  const zeros = [0, 0];
  for (const [i, byte] of sample.entries()) if (byte === 0) zeros[i % 2] = (zeros[i % 2] ?? 0) + 1;
  const [even = 0, odd = 0] = zeros;
  // At least 70% of the code units must have a zero high byte, and none may have a zero low byte.
  const threshold = Math.floor(sample.length / 2) * 0.7;
  if (even === 0 && odd >= threshold) return 'utf-16le';
  return odd === 0 && even >= threshold ? 'utf-16be' : null;
}
