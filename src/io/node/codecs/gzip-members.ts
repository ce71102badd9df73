/** Size of a gzip header without its optional fields. */
const HEADER_BYTES = 10;
/** CRC-32 and length. */
export const GZIP_TRAILER_BYTES = 8;

const FLAG_CRC = 0x02;
const FLAG_EXTRA = 0x04;
const FLAG_NAME = 0x08;
const FLAG_COMMENT = 0x10;

/**
 * Returns the position of the deflate data in the gzip member (RFC 1952) at the start of `input`, or null if
 * `input` does not start with a complete header. Java treats such bytes as the end of the stream, so a batch
 * with trailing garbage is valid.
 */
export function findDeflateData(input: Buffer): number | null {
  // A member starts with the magic number 0x1f8b and compression method 8 (deflate).
  if (input.length < HEADER_BYTES || input.readUInt16BE(0) !== 0x1f8b || input[2] !== 8) return null;
  const flags = input[3] as number;
  let position = HEADER_BYTES;
  if ((flags & FLAG_EXTRA) !== 0) {
    if (position + 2 > input.length) return null;
    position += 2 + input.readUInt16LE(position);
  }
  for (const flag of [FLAG_NAME, FLAG_COMMENT]) {
    if ((flags & flag) === 0) continue;
    const end = input.indexOf(0, position);
    if (end < 0) return null;
    position = end + 1;
  }
  if ((flags & FLAG_CRC) !== 0) position += 2;
  return position <= input.length ? position : null;
}
