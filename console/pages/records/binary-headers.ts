/** Decodes well-known binary headers, which are unreadable in Base64. */
import type { RecordHeader } from '../../../src/gateway/api/records/model.ts';

/** Spring Kafka writes these as big-endian integers. */
const SPRING_NUMBER = /^kafka_(dlt-)?original-(partition|offset|timestamp)$/;
/** Confluent's serializers write a version byte and the schema's GUID. */
const SCHEMA_GUID = /^__(key|value)_schema_id$/;
const GUID_HEX = /^01(.{8})(.{4})(.{4})(.{4})(.{12})$/;

export function readableValue({ key, value }: RecordHeader): RecordHeader['value'] {
  const isNumber = SPRING_NUMBER.test(key);
  if (value?.encoding !== 'base64' || value.isTruncated || !(isNumber || SCHEMA_GUID.test(key))) return value;
  const hex = Array.from(atob(value.data), (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(
    '',
  );
  if (!isNumber) {
    const groups = GUID_HEX.exec(hex)?.slice(1);
    return groups ? { ...value, encoding: 'uuid', data: groups.join('-') } : value;
  }
  const bits = value.sizeBytes * 8;
  if (bits !== 32 && bits !== 64) return value;
  return { ...value, encoding: `int${bits}`, data: String(BigInt.asIntN(bits, BigInt(`0x${hex}`))) };
}
