/** Builders for malformed and unusual record batches. */
import { writeVarint } from '../../../src/base/varint.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import { compressSync } from '../../../src/io/node/compression.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  computeBatchCrc,
} from '../../../src/records/batch.ts';
import type { BatchInput } from '../../../src/records/builder.ts';
import { batchOf, compute } from './broker-harness.ts';

/** Applies `change` to the batch in place and recomputes its CRC. */
export function patchBatch(batch: Buffer, change: (batch: Buffer) => void): Buffer {
  change(batch);
  batch.writeUInt32BE(computeBatchCrc(compute, batch, 0, batch.length), BatchField.crc);
  return batch;
}

/**
 * Builds a batch from the header of `batchOf(['x'])` and an arbitrary records block. The block is compressed
 * with `codec` unless `raw` is set.
 */
export function forgeBatch(
  block: Buffer,
  options: {
    readonly codec?: CompressionCodec;
    readonly raw?: boolean;
    readonly count?: number;
    readonly input?: Partial<BatchInput>;
    readonly timestampMs?: number;
  } = {},
): Buffer {
  const { codec = 0, count = 1, raw = false, input = {}, timestampMs } = options;
  const header = batchOf(['x'], input, timestampMs).subarray(0, BATCH_HEADER_BYTES);
  const payload = raw ? block : compressSync(codec, block, null);
  return patchBatch(Buffer.concat([header, payload]), (batch) => {
    batch.writeInt32BE(batch.length - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
    batch.writeInt16BE(codec, BatchField.attributes);
    batch.writeInt32BE(count - 1, BatchField.lastOffsetDelta);
    batch.writeInt32BE(count, BatchField.recordCount);
  });
}

/** Returns the records block of an uncompressed batch. */
export function recordsBlockOf(batch: Buffer): Buffer {
  return batch.subarray(BATCH_HEADER_BYTES);
}

/** Concatenates the parts, encoding numbers as varints. */
export function encodeFields(...parts: readonly (number | Buffer)[]): Buffer {
  const out = Buffer.alloc(10);
  return Buffer.concat(
    parts.map((part) =>
      typeof part === 'number' ? Buffer.from(out.subarray(0, writeVarint(out, 0, part))) : part,
    ),
  );
}

/** Encodes a record as its length, a zero attributes byte, and `body`. */
export function rawRecord(...body: readonly (number | Buffer)[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(1), encodeFields(...body)]);
  return encodeFields(bytes.length, bytes);
}
