import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildBatch } from '../../records/builder.ts';
import { readRecords } from '../../records/reader.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { exactRecord } from './format.ts';

test('a header name that is not UTF-8 keeps its bytes', () => {
  const headers = [{ key: '#', value: null }];
  const batch = buildBatch(
    { records: [{ key: null, value: null, timestampMs: 0, headers }] },
    new PausableCompute(),
  );
  batch[batch.lastIndexOf('#')] = 0xff;
  const [record] = readRecords(batch, 0).map(exactRecord);
  assert.deepEqual(record?.headers, [{ key: Buffer.of(0xff), value: null }]);
});
