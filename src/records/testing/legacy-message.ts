import { crc32 } from 'node:zlib';

/** A message with an empty key and value. */
export function legacyMessage(magic: 0 | 1, offset: number): Buffer {
  const message = Buffer.alloc(magic === 0 ? 26 : 34);
  message.writeBigInt64BE(BigInt(offset));
  message.writeInt32BE(message.length - 12, 8);
  message.writeInt8(magic, 16);
  message.writeUInt32BE(crc32(message.subarray(16)), 12);
  return message;
}
