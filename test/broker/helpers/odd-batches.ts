/** Generates well-formed batches with field values and encodings that no ordinary producer writes. */
import type { Random } from '../../../src/base/random.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import { BatchField } from '../../../src/records/batch.ts';
import { forgeBatch, patchBatch } from './malformed-batches.ts';

export interface OddRecord {
  readonly key: string | null;
  readonly value: string | null;
  readonly timestamp: bigint;
}

export interface OddBatch {
  readonly bytes: Buffer;
  readonly records: readonly OddRecord[];
}

const CODECS: readonly CompressionCodec[] = [0, 0, 1, 2, 3, 4];
const EXTREMES = [0n, -1n, -2n, 2n ** 43n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)];
const UNUSED_ATTRIBUTES = 0x7f80;

/**
 * The header has the true max timestamp, as it does in any log. Half of the batches are the first of producer
 * `id`. Some keys are shared with other batches.
 */
export function oddBatch(random: Random, id: number, nowMs: number): OddBatch {
  const count = random.pick([1, 2, 2, 3, 5, 20, 150]);
  const hasOddTimes = random.chance(0.4);
  const time = (usual: number): bigint =>
    hasOddTimes && random.chance(0.7) ? random.pick(EXTREMES) : BigInt(usual);
  const baseTimestamp = time(nowMs);
  const offsetDelta = random.pick<(index: number) => number>([
    (index) => index,
    (index) => index,
    () => 0,
    (index) => count - 1 - index,
    (index) => random.pick([index, index + 1, -1, 2 ** 31 - 1, -(2 ** 31)]),
  ]);
  const records: OddRecord[] = [];
  const block = Array.from({ length: count }, (_, index) => {
    const key = random.chance(0.001) ? null : random.pick(['', 'shared', `${id}`, `${id}`, `${id}.${index}`]);
    const padding = 'v'.repeat(random.chance(0.005) ? 70_000 : random.below(100));
    const value = random.chance(0.15) ? null : `${id}.${index}${padding}`;
    const delta = time(random.between(-5000, 5000));
    records.push({ key, value, timestamp: BigInt.asIntN(64, baseTimestamp + delta) });
    const headers = Array.from({ length: random.below(3) }, () => [
      field(random, '\xff'),
      field(random, null),
    ]);
    const body = Buffer.concat([
      random.bytes(1),
      varint(random, delta),
      varint(random, offsetDelta(index)),
      field(random, key),
      field(random, value),
      varint(random, headers.length),
      ...headers.flat(),
    ]);
    return Buffer.concat([varint(random, body.length), body]);
  });
  const codec = random.pick(CODECS);
  const producer = {
    producerId: id,
    producerEpoch: random.pick([0, 32_767]),
    baseSequence: random.pick([0, 2 ** 31 - 1]),
  };
  const bytes = forgeBatch(Buffer.concat(block), { codec, count, input: random.chance(0.5) ? producer : {} });
  patchBatch(bytes, () => {
    bytes.writeInt16BE(codec | random.pick([0, UNUSED_ATTRIBUTES]), BatchField.attributes);
    bytes.writeBigInt64BE(baseTimestamp, BatchField.baseTimestamp);
    bytes.writeBigInt64BE(maxTimestampOf(records), BatchField.maxTimestamp);
  });
  return { bytes, records };
}

export function maxTimestampOf(records: readonly OddRecord[]): bigint {
  return records.reduce((max, { timestamp }) => (timestamp > max ? timestamp : max), -1n);
}

/** Any negative length means null. */
function field(random: Random, text: string | null): Buffer {
  if (text === null) return varint(random, random.pick([-1, -1, -(2 ** 31)]));
  return Buffer.concat([varint(random, text.length), Buffer.from(text, 'latin1')]);
}

/** Encodes a zigzag varint, sometimes with a redundant byte. */
function varint(random: Random, value: number | bigint): Buffer {
  const bytes: number[] = [];
  let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n);
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  const isPadded = bytes.length < 4 && random.chance(0.05);
  return Buffer.from([...bytes, ...(isPadded ? [Number(rest) | 0x80, 0] : [Number(rest)])]);
}
