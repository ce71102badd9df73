const MAGIC = 0xfd2fb528;
/** The low four bits are arbitrary. */
const SKIPPABLE_MAGIC = 0x184d2a50;
/** The magic number and the length. No other frame is as short. */
const SKIPPABLE_HEADER_BYTES = 8;
const BLOCK_HEADER_BYTES = 3;
const RLE_BLOCK = 1;
const FLAG_CHECKSUM = 0x04;
const FLAG_SINGLE_SEGMENT = 0x20;

/**
 * Returns the size of the zstd frame (RFC 8878) at the start of `input`, or null unless it is complete. Reads
 * only the headers.
 */
export function zstdFrameBytes(input: Buffer): number | null {
  if (input.length < SKIPPABLE_HEADER_BYTES) return null;
  const magic = input.readUInt32LE(0);
  let end = Infinity;
  if (magic === MAGIC) end = endOfFrame(input);
  else if ((magic & ~0xf) === SKIPPABLE_MAGIC) end = SKIPPABLE_HEADER_BYTES + input.readUInt32LE(4);
  return end <= input.length ? end : null;
}

function endOfFrame(input: Buffer): number {
  const descriptor = input[4] as number;
  const isSingleSegment = (descriptor & FLAG_SINGLE_SEGMENT) !== 0;
  const windowBytes = isSingleSegment ? 0 : 1;
  const dictionaryIdBytes = (1 << (descriptor & 3)) >> 1;
  const contentSizeBytes = descriptor >> 6 === 0 ? Number(isSingleSegment) : 1 << (descriptor >> 6);
  let position = 5 + windowBytes + dictionaryIdBytes + contentSizeBytes;
  while (position + BLOCK_HEADER_BYTES <= input.length) {
    // One bit marks the last block, two are its type, and the rest is its size.
    const header = input.readUIntLE(position, BLOCK_HEADER_BYTES);
    position += BLOCK_HEADER_BYTES + (((header >> 1) & 3) === RLE_BLOCK ? 1 : header >> 3);
    if ((header & 1) === 1) return position + ((descriptor & FLAG_CHECKSUM) === 0 ? 0 : 4);
  }
  return Infinity;
}
