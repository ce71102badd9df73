import { assert } from './assert.ts';

/**
 * 64-bit XXH3 with seed 0 and the default secret, following `doc/xxhash_spec.md` in xxHash. It uses `BigInt`
 * arithmetic and takes a few nanoseconds per byte on long inputs, so keep it off the hot path.
 */

const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
    '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
    'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
);
const SECRET_BYTES = 192;
const SECRET_VIEW = viewOf(SECRET);
assert(SECRET.length === SECRET_BYTES, 'the default secret must be 192 bytes');

const MASK_64 = 0xffff_ffff_ffff_ffffn;
const MASK_32 = 0xffff_ffffn;
const PRIME32_1 = 0x9e37_79b1n;
const PRIME32_2 = 0x85eb_ca77n;
const PRIME32_3 = 0xc2b2_ae3dn;
const PRIME64_1 = 0x9e37_79b1_85eb_ca87n;
const PRIME64_2 = 0xc2b2_ae3d_27d4_eb4fn;
const PRIME64_3 = 0x1656_67b1_9e37_79f9n;
const PRIME64_4 = 0x85eb_ca77_c2b2_ae63n;
const PRIME64_5 = 0x27d4_eb2f_1656_67c5n;
const PRIME_MX1 = 0x1656_6791_9e37_79f9n;
const PRIME_MX2 = 0x9fb2_1c65_1e98_df25n;

const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = (SECRET_BYTES - STRIPE_BYTES) / 8;
const BLOCK_BYTES = STRIPE_BYTES * STRIPES_PER_BLOCK;

/** Returns the hash as an unsigned 64-bit integer. */
export function xxh3(input: Buffer): bigint {
  const { length } = input;
  if (length <= 16) return hashUpTo16(input);
  if (length <= 128) return hashUpTo128(input);
  return length <= 240 ? hashUpTo240(input) : hashLong(input);
}

function hashUpTo16(input: Buffer): bigint {
  const { length } = input;
  if (length > 8) {
    const low = read64(input, 0) ^ secret64(24) ^ secret64(32);
    const high = read64(input, length - 8) ^ secret64(40) ^ secret64(48);
    return avalanche((BigInt(length) + swap64(low) + high + multiplyFold(low, high)) & MASK_64);
  }
  if (length >= 4) {
    const input64 = (read32(input, length - 4) + (read32(input, 0) << 32n)) & MASK_64;
    let hash = input64 ^ secret64(8) ^ secret64(16);
    hash ^= rotl64(hash, 49n) ^ rotl64(hash, 24n);
    hash = (hash * PRIME_MX2) & MASK_64;
    hash ^= (hash >> 35n) + BigInt(length);
    hash = (hash * PRIME_MX2) & MASK_64;
    return hash ^ (hash >> 28n);
  }
  if (length === 0) return avalanche64(secret64(56) ^ secret64(64));
  const first = input[0] as number;
  const middle = input[length >> 1] as number;
  const last = input[length - 1] as number;
  const combined = BigInt(((first << 16) | (middle << 24) | last | (length << 8)) >>> 0);
  return avalanche64(combined ^ read32(SECRET, 0) ^ read32(SECRET, 4));
}

function hashUpTo128(input: Buffer): bigint {
  const { length } = input;
  let sum = BigInt(length) * PRIME64_1;
  for (let i = (length - 1) >> 5; i >= 0; i--) {
    sum += mix16(input, 16 * i, 32 * i);
    sum += mix16(input, length - 16 * (i + 1), 32 * i + 16);
  }
  return avalanche(sum & MASK_64);
}

function hashUpTo240(input: Buffer): bigint {
  const { length } = input;
  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i < 8; i++) sum += mix16(input, 16 * i, 16 * i);
  sum = avalanche(sum & MASK_64);
  for (let i = 8; i < length >> 4; i++) sum += mix16(input, 16 * i, 16 * (i - 8) + 3);
  return avalanche((sum + mix16(input, length - 16, 119)) & MASK_64);
}

function hashLong(input: Buffer): bigint {
  const { length } = input;
  const view = viewOf(input);
  const lanes = BigUint64Array.of(
    PRIME32_3,
    PRIME64_1,
    PRIME64_2,
    PRIME64_3,
    PRIME64_4,
    PRIME32_2,
    PRIME64_5,
    PRIME32_1,
  );
  const blocks = Math.floor((length - 1) / BLOCK_BYTES);
  for (let block = 0; block < blocks; block++) {
    for (let i = 0; i < STRIPES_PER_BLOCK; i++)
      accumulate(lanes, view, block * BLOCK_BYTES + i * STRIPE_BYTES, i * 8);
    scramble(lanes);
  }
  const remainingStripes = Math.floor((length - 1 - blocks * BLOCK_BYTES) / STRIPE_BYTES);
  for (let i = 0; i < remainingStripes; i++)
    accumulate(lanes, view, blocks * BLOCK_BYTES + i * STRIPE_BYTES, i * 8);
  accumulate(lanes, view, length - STRIPE_BYTES, SECRET_BYTES - STRIPE_BYTES - 7);
  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i < 4; i++) {
    sum += multiplyFold(
      (lanes[2 * i] as bigint) ^ secret64(11 + 16 * i),
      (lanes[2 * i + 1] as bigint) ^ secret64(19 + 16 * i),
    );
  }
  return avalanche(sum & MASK_64);
}

/**
 * The inner loop for long inputs. `DataView` and `asUintN` let V8 compile it to 64-bit machine arithmetic.
 */
function accumulate(
  lanes: BigUint64Array<ArrayBuffer>,
  input: DataView,
  position: number,
  secretPosition: number,
): void {
  for (let i = 0; i < 8; i++) {
    const data = input.getBigUint64(position + 8 * i, true);
    const key = BigInt.asUintN(64, data ^ SECRET_VIEW.getBigUint64(secretPosition + 8 * i, true));
    const product = BigInt.asUintN(64, BigInt.asUintN(64, key & MASK_32) * BigInt.asUintN(64, key >> 32n));
    lanes[i ^ 1] = BigInt.asUintN(64, (lanes[i ^ 1] as bigint) + data);
    lanes[i] = BigInt.asUintN(64, (lanes[i] as bigint) + product);
  }
}

function scramble(lanes: BigUint64Array<ArrayBuffer>): void {
  for (let i = 0; i < 8; i++) {
    const lane = lanes[i] as bigint;
    const mix = lane ^ (lane >> 47n) ^ secret64(SECRET_BYTES - STRIPE_BYTES + 8 * i);
    lanes[i] = BigInt.asUintN(64, mix * PRIME32_1);
  }
}

function viewOf({ buffer, byteOffset, length }: Buffer): DataView {
  return new DataView(buffer, byteOffset, length);
}

function mix16(input: Buffer, position: number, secretPosition: number): bigint {
  return multiplyFold(
    read64(input, position) ^ secret64(secretPosition),
    read64(input, position + 8) ^ secret64(secretPosition + 8),
  );
}

/** Returns the XOR of the high and low halves of the 128-bit product. */
function multiplyFold(a: bigint, b: bigint): bigint {
  const product = a * b;
  return (product & MASK_64) ^ (product >> 64n);
}

function avalanche(hash: bigint): bigint {
  let mix = hash ^ (hash >> 37n);
  mix = (mix * PRIME_MX1) & MASK_64;
  return mix ^ (mix >> 32n);
}

function avalanche64(hash: bigint): bigint {
  let mix = ((hash ^ (hash >> 33n)) * PRIME64_2) & MASK_64;
  mix = ((mix ^ (mix >> 29n)) * PRIME64_3) & MASK_64;
  return mix ^ (mix >> 32n);
}

function rotl64(value: bigint, bits: bigint): bigint {
  return ((value << bits) | (value >> (64n - bits))) & MASK_64;
}

function swap64(value: bigint): bigint {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(value);
  return bytes.readBigUInt64BE();
}

function secret64(position: number): bigint {
  return SECRET.readBigUInt64LE(position);
}

function read64(input: Buffer, position: number): bigint {
  return input.readBigUInt64LE(position);
}

function read32(input: Buffer, position: number): bigint {
  return BigInt(input.readUInt32LE(position));
}
