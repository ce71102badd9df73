import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readableValue } from './binary-headers.ts';

test('a binary header is decoded only if both its name and its layout are known', () => {
  const cases = [
    ['kafka_dlt-original-partition', 'AAAAAQ==', 'int32 1'],
    ['kafka_original-offset', 'ACAAAAAAAAE=', 'int64 9007199254740993'],
    ['kafka_dlt-original-timestamp', '//////////8=', 'int64 -1'],
    ['__value_schema_id', 'ASh8544rbzrhXQ/Z/MBiPz4=', 'uuid 287ce78e-2b6f-3ae1-5d0f-d9fcc0623f3e'],
    ['__value_schema_id', 'AAAAAQ==', 'base64 AAAAAQ=='],
    ['kafka_dlt-original-offset', 'AAAB', 'base64 AAAB'],
    ['attempt', 'AAAAAQ==', 'base64 AAAAAQ=='],
  ] as const;
  const payload = { encoding: 'base64', isTruncated: false, schemaId: null, error: null } as const;
  for (const [key, data, expected] of cases) {
    const value = readableValue({ key, value: { ...payload, data, sizeBytes: atob(data).length } });
    assert.equal(`${value?.encoding} ${value?.data}`, expected);
  }
});
