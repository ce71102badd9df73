import type { CompressionCodec, Compute } from '../../io/compute.ts';
import { readInt64 } from '../../records/int64.ts';
import { BatchAttribute, BATCH_OVERHEAD_BYTES, NONE } from '../../records/batch.ts';
import { BLOCK_BUDGET_BYTES } from '../../records/block-budget.ts';
import { buildCompressedBatch, type RecordInput } from '../../records/builder.ts';
import { isLegacyCrcValid } from '../../records/legacy.ts';
import type { Steps } from '../../base/steps.ts';
import { awaitBytes } from './batch-filter.ts';
import { UncleanableLogError } from './cleaning-error.ts';

/** Messages processed between yields. */
const MESSAGES_PER_STEP = 64;
/** Positions of the fixed fields within a message. Only magic 1 has a timestamp. */
const MessageField = { length: 8, magic: 16, attributes: 17, timestamp: 18 } as const;
/** Size of a magic 0 message with no key or value. */
const MIN_MESSAGE_BYTES = 26;
/** Position of the key within a message, indexed by magic. */
const KEY_POSITION = [18, 26] as const;

interface Message {
  /**
   * Within a magic 1 wrapper, the stored offset is relative to the first inner message. `innerMessages` makes
   * it absolute.
   */
  readonly offset: number;
  readonly record: RecordInput;
}

/**
 * Converts a magic 0 or 1 entry (formats.md §3) to magic 2 batches with the same offsets, one batch per
 * contiguous run of offsets, as Kafka's cleaner does.
 * @throws UncleanableLogError if the entry is corrupt
 */
export function* convertLegacy(buffer: Buffer, start: number, compute: Compute): Steps<Buffer[]> {
  if (!isLegacyCrcValid(buffer, start)) throw corruptEntryError(buffer, start, 'invalid CRC');
  const attributes = buffer.readInt8(start + MessageField.attributes);
  const codec = (attributes & BatchAttribute.codecMask) as CompressionCodec;
  const { offset, record } = messageAt(buffer, start);
  const isLogAppendTime = (attributes & BatchAttribute.logAppendTime) !== 0;
  const messages = codec === 0 ? [{ offset, record }] : yield* innerMessages(buffer, start, codec, compute);
  const batches: Buffer[] = [];
  for (let i = 0; i < messages.length;) {
    let end = i + 1;
    while (messages[end]?.offset === (messages[end - 1] as Message).offset + 1) end++;
    const input = {
      records: messages.slice(i, end).map((message) => message.record),
      baseOffset: (messages[i] as Message).offset,
      ...(isLogAppendTime ? { logAppendTimeMs: record.timestampMs } : {}),
    };
    const batch = yield* awaitBytes((done) =>
      buildCompressedBatch(input, { codec, level: null }, compute, done),
    );
    if (batch instanceof Error) throw corruptEntryError(buffer, start, batch.message);
    batches.push(batch);
    i = end;
  }
  return batches;
}

function* innerMessages(
  buffer: Buffer,
  start: number,
  codec: CompressionCodec,
  compute: Compute,
): Steps<Message[]> {
  const { offset, record } = messageAt(buffer, start);
  const { value } = record;
  if (value === null) throw corruptEntryError(buffer, start, 'the compressed wrapper has no value');
  const block = yield* awaitBytes((done) =>
    compute.decompress(codec, value, 0, value.length, BLOCK_BUDGET_BYTES, done),
  );
  if (block instanceof Error) throw corruptEntryError(buffer, start, block.message);
  const messages: Message[] = [];
  for (let position = 0; position < block.length;) {
    const sizeBytes =
      position + BATCH_OVERHEAD_BYTES <= block.length
        ? block.readInt32BE(position + MessageField.length) + BATCH_OVERHEAD_BYTES
        : 0;
    if (sizeBytes < MIN_MESSAGE_BYTES || position + sizeBytes > block.length)
      throw corruptEntryError(buffer, start, 'malformed inner messages');
    messages.push(messageAt(block, position));
    position += sizeBytes;
    if (messages.length % MESSAGES_PER_STEP === 0) yield;
  }
  const last = messages.at(-1);
  if (last === undefined) throw corruptEntryError(buffer, start, 'the compressed wrapper is empty');
  // With magic 1, inner offsets are relative and the wrapper has the absolute offset of the last message.
  const shift = buffer.readInt8(start + MessageField.magic) === 0 ? 0 : offset - last.offset;
  return messages.map((message) => ({ ...message, offset: message.offset + shift }));
}

function messageAt(buffer: Buffer, start: number): Message {
  const magic = buffer.readInt8(start + MessageField.magic) as 0 | 1;
  const end = start + buffer.readInt32BE(start + MessageField.length) + BATCH_OVERHEAD_BYTES;
  const key = bytesAt(buffer, start + KEY_POSITION[magic], end);
  const value = bytesAt(buffer, key.end, end);
  const timestampMs = magic === 0 ? NONE : readInt64(buffer, start + MessageField.timestamp);
  return { offset: readInt64(buffer, start), record: { key: key.bytes, value: value.bytes, timestampMs } };
}

/** Reads a length-prefixed byte array that must end by `limit`. A length of -1 means null. */
function bytesAt(buffer: Buffer, position: number, limit: number): { bytes: Buffer | null; end: number } {
  const length = position + 4 <= limit ? buffer.readInt32BE(position) : Number.POSITIVE_INFINITY;
  const end = position + 4 + Math.max(length, 0);
  if (end > limit)
    throw new UncleanableLogError(
      `Malformed legacy message: the field at buffer position ${position} is truncated`,
    );
  return { bytes: length < 0 ? null : buffer.subarray(position + 4, end), end };
}

function corruptEntryError(buffer: Buffer, start: number, reason: string): UncleanableLogError {
  return new UncleanableLogError(
    `Cannot clean the message set at offset ${readInt64(buffer, start)}: ${reason}`,
  );
}
