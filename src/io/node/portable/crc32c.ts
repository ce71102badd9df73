/** The Castagnoli polynomial in reversed bit order. */
const POLYNOMIAL = 0x82f63b78;
/** Bytes processed per loop iteration, each with its own 256-entry table. */
const SLICES = 8;

/**
 * `TABLES[k * 256 + b]` is the CRC of byte `b` followed by `k` zero bytes. This allows eight bytes to be
 * processed with eight independent lookups (Intel's slicing-by-8).
 */
const TABLES = new Int32Array(SLICES * 256);

/** Runs on first use, since a process with the addon needs no tables. */
function fillTables(tables: Int32Array): void {
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i++) {
    const previousEntry = tables[i - 256] as number;
    tables[i] = (previousEntry >>> 8) ^ (tables[previousEntry & 0xff] as number);
  }
}

/**
 * Returns the unsigned CRC-32C of `[start, end)`. To continue a checksum, pass the previous result as `seed`.
 */
export function crc32c(buffer: Uint8Array, start: number, end: number, seed = 0): number {
  const t = TABLES;
  if (t[1] === 0) fillTables(t);
  const b = buffer;
  let crc = ~seed;
  let i = start;
  for (const last = end - SLICES; i <= last; i += SLICES) {
    const low = crc ^ (b[i]! | (b[i + 1]! << 8) | (b[i + 2]! << 16) | (b[i + 3]! << 24));
    crc =
      t[1792 + (low & 0xff)]! ^
      t[1536 + ((low >>> 8) & 0xff)]! ^
      t[1280 + ((low >>> 16) & 0xff)]! ^
      t[1024 + (low >>> 24)]! ^
      t[768 + b[i + 4]!]! ^
      t[512 + b[i + 5]!]! ^
      t[256 + b[i + 6]!]! ^
      t[b[i + 7]!]!;
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ t[(crc ^ b[i]!) & 0xff]!;
  return ~crc >>> 0;
}
