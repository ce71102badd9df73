/** MD5 (RFC 1321), which Confluent's GUIDs are defined by. Nothing relies on its collision resistance. */

const BLOCK_BYTES = 64;
const SHIFTS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];
const SINES = Int32Array.from({ length: 64 }, (_, i) => Math.floor(Math.abs(Math.sin(i + 1)) * 2 ** 32));

export function md5(data: Buffer): Buffer {
  const padded = Buffer.alloc(Math.ceil((data.length + 9) / BLOCK_BYTES) * BLOCK_BYTES);
  data.copy(padded);
  padded[data.length] = 0x80;
  padded.writeBigUInt64LE(BigInt(data.length) * 8n, padded.length - 8);
  const digest = Buffer.from('0123456789abcdeffedcba9876543210', 'hex');
  for (let start = 0; start < padded.length; start += BLOCK_BYTES) addBlock(digest, padded, start);
  return digest;
}

function addBlock(digest: Buffer, data: Buffer, start: number): void {
  let a = digest.readInt32LE(0);
  let b = digest.readInt32LE(4);
  let c = digest.readInt32LE(8);
  let d = digest.readInt32LE(12);
  for (let step = 0; step < 64; step++) {
    const round = step >> 4;
    let mixed = c ^ (b | ~d);
    let word = 7 * step;
    if (round === 0) {
      mixed = (b & c) | (~b & d);
      word = step;
    } else if (round === 1) {
      mixed = (d & b) | (~d & c);
      word = 5 * step + 1;
    } else if (round === 2) {
      mixed = b ^ c ^ d;
      word = 3 * step + 5;
    }
    const sum = (a + mixed + (SINES[step] as number) + data.readInt32LE(start + 4 * (word & 15))) | 0;
    const shift = SHIFTS[4 * round + (step & 3)] as number;
    a = d;
    d = c;
    c = b;
    b = (b + ((sum << shift) | (sum >>> (32 - shift)))) | 0;
  }
  for (const [i, value] of [a, b, c, d].entries())
    digest.writeInt32LE((digest.readInt32LE(4 * i) + value) | 0, 4 * i);
}
