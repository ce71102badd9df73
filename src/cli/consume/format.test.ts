import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatJsonLine } from '../../topic-data/export/json-lines.ts';
import { UsageError } from '../command-options.ts';
import { compileFormat, type ConsumedRecord } from './format.ts';

const consumedRecord = (key: Buffer | null, value: Buffer | null): ConsumedRecord => ({
  topic: 'orders',
  partition: 2,
  record: {
    offset: 7,
    timestampMs: 1000,
    key,
    value,
    headers: [
      { key: 'a', value: Buffer.from('1') },
      { key: 'b', value: null },
    ],
  },
});

test('expands format specifiers and escape sequences', () => {
  const format = compileFormat('%t/%p/%o %T %k(%K)=%s(%S) %h 100%%\\t\\x41\\\\\\n');
  assert.equal(
    format(consumedRecord(Buffer.from('k'), Buffer.from('value'))).toString(),
    'orders/2/7 1000 k(1)=value(5) a=1,b=NULL 100%\tA\\\n',
  );
  assert.equal(
    format(consumedRecord(null, Buffer.alloc(0))).toString(),
    'orders/2/7 1000 (-1)=(0) a=1,b=NULL 100%\tA\\\n',
  );
});

test('prints binary values unmodified', () => {
  const bytes = Buffer.from([0xff, 0x00, 0x0a]);
  assert.deepEqual(compileFormat('%s')(consumedRecord(null, bytes)), bytes);
});

test('rejects unknown specifiers and escape sequences', () => {
  for (const bad of ['%x', '%', '\\q', 'a\\']) assert.throws(() => compileFormat(bad), UsageError, bad);
});

test('JSON output encodes binary data as base64', () => {
  const line = JSON.parse(formatJsonLine(consumedRecord(Buffer.from('k'), Buffer.from([0xff])))) as object;
  assert.deepEqual(line, {
    topic: 'orders',
    partition: 2,
    offset: 7,
    timestampMs: 1000,
    key: 'k',
    valueBase64: '/w==',
    headers: [
      { key: 'a', value: '1' },
      { key: 'b', value: null },
    ],
  });
});
