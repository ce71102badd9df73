/** Streaming conversion of the input to UTF-8. */
import { isUtf8 } from 'node:buffer';
import { decoderFor, isPartialByteOrderMark } from '../../../base/text.ts';
import { InvalidLineError } from './invalid-line-error.ts';

export const NOT_UTF8 = 'is not valid UTF-8; specify its encoding, for example --encoding windows-1252';

/** @throws InvalidLineError */
export function decodeUtf8(line: Buffer): string {
  if (isUtf8(line)) return line.toString();
  throw new InvalidLineError(NOT_UTF8);
}

/**
 * Converts input to UTF-8 and strips the byte order mark. UTF-8 is passed through, so that its reader can
 * report the line of an invalid byte. Methods throw `InvalidLineError`.
 */
export class Utf8Converter {
  readonly #encoding: string | null;
  /** The leading bytes, while they may be the start of a byte order mark. */
  #start: Buffer = Buffer.alloc(0);
  #decoder: InstanceType<typeof TextDecoder> | null = null;

  /** @param encoding applies if there is no byte order mark. Null means UTF-8. */
  constructor(encoding: string | null) {
    this.#encoding = encoding;
  }

  /** Returns the characters completed by this chunk. */
  push(chunk: Buffer): Buffer {
    return this.#convert(chunk, true);
  }

  end(): Buffer {
    return this.#convert(Buffer.alloc(0), false);
  }

  #convert(chunk: Buffer, stream: boolean): Buffer {
    let bytes = chunk;
    if (this.#decoder === null) {
      this.#start = Buffer.concat([this.#start, chunk]);
      if (stream && isPartialByteOrderMark(this.#start)) return Buffer.alloc(0);
      const { decoder, markBytes } = decoderFor(this.#start, this.#encoding);
      this.#decoder = decoder;
      bytes = this.#start.subarray(markBytes);
    }
    if (this.#decoder.encoding === 'utf-8') return bytes;
    try {
      return Buffer.from(this.#decoder.decode(bytes, { stream }));
    } catch {
      throw new InvalidLineError(`or a later line is not valid ${this.#decoder.encoding}`);
    }
  }
}
