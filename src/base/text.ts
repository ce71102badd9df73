/** Decodes the text files that users supply: by the byte order mark, else as the user says, else as UTF-8. */
import { BrokerError } from './broker-error.ts';

const BYTE_ORDER_MARKS: readonly (readonly [string, Buffer])[] = [
  ['utf-8', Buffer.of(0xef, 0xbb, 0xbf)],
  ['utf-16le', Buffer.of(0xff, 0xfe)],
  ['utf-16be', Buffer.of(0xfe, 0xff)],
];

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

/** Whether more bytes are needed to tell if the input starts with a byte order mark. */
export function isPartialByteOrderMark(start: Buffer): boolean {
  return BYTE_ORDER_MARKS.some(
    ([, mark]) => start.length < mark.length && start.equals(mark.subarray(0, start.length)),
  );
}

/** Returns a decoder that throws on invalid input, and the length of the byte order mark to skip. */
export function decoderFor(
  start: Buffer,
  encoding: string | null,
): { readonly decoder: InstanceType<typeof TextDecoder>; readonly markBytes: number } {
  const found = BYTE_ORDER_MARKS.find(([, mark]) => start.subarray(0, mark.length).equals(mark));
  return {
    decoder: new TextDecoder(found?.[0] ?? encoding ?? 'utf-8', { fatal: true, ignoreBOM: true }),
    markBytes: found?.[1].length ?? 0,
  };
}

/**
 * Decodes an entire file. A NUL is rejected, because UTF-16 without a byte order mark would pass as UTF-8.
 * @param origin names the file in errors
 * @param encoding the value of `--encoding`, null if it was not given, or omitted if there is no such option
 * @throws BrokerError `USAGE`
 */
export function decodeText(bytes: Buffer, origin: string, encoding?: string | null): string {
  const { decoder, markBytes } = decoderFor(bytes, encoding ?? null);
  try {
    const text = decoder.decode(bytes.subarray(markBytes));
    if (!text.includes('\0')) return text;
  } catch {
    // Reported below, with the line.
  }
  const [valid = ''] = new TextDecoder(decoder.encoding).decode(bytes).split(/[\0\uFFFD]/, 1);
  const remedy = encoding === undefined ? '' : ', or specify its encoding with --encoding';
  throw new BrokerError(
    'USAGE',
    `${origin}, line ${valid.split(/\r\n?|\n/).length}: not valid ${decoder.encoding.toUpperCase()} text; ` +
      `save the file as UTF-8${remedy}`,
  );
}
