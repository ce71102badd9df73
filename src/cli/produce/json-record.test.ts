import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { formatJsonLine } from '../../topic-data/export/json-lines.ts';
import { parseJsonRecord } from '../../topic-data/write/file/json-record.ts';
import { InvalidLineError } from '../../topic-data/write/file/invalid-line-error.ts';
import type { RecordTemplate } from '../../topic-data/write/file/record-template.ts';

const TEMPLATE: RecordTemplate = {
  topic: 'to',
  key: null,
  keySeparator: null,
  headers: [],
  emptyIsNull: false,
};

const read = (line: string | Buffer, template: Partial<RecordTemplate> = {}) =>
  parseJsonRecord(Buffer.from(line), { ...TEMPLATE, ...template });

/** Generates null, empty buffers, text that needs JSON escaping, and invalid UTF-8. */
const bytes = fc.option(
  fc.oneof(
    fc.uint8Array({ maxLength: 40 }).map((array) => Buffer.from(array)),
    fc.string({ unit: 'binary', maxLength: 40 }).map((text) => Buffer.from(text)),
    fc.constantFrom('', '\uFEFF', '"\\', '\r\n', '\0', '{"value":"{}"}').map((text) => Buffer.from(text)),
  ),
);
const PLAIN_OBJECTS = { noNullPrototype: true } as const;
const header = fc.record(
  { key: fc.oneof(fc.constantFrom('', 'a', 'value'), fc.string({ unit: 'grapheme' })), value: bytes },
  PLAIN_OBJECTS,
);
const record = fc.record(
  {
    offset: fc.maxSafeNat(),
    timestampMs: fc.oneof(fc.constant(-1), fc.maxSafeInteger()),
    key: bytes,
    value: bytes,
    headers: fc.array(header, { maxLength: 5 }),
  },
  PLAIN_OBJECTS,
);

test('records round-trip through consume --json and produce --json', async () => {
  await fc.assert(
    fc.property(record, fc.nat(2_147_483_647), (consumed, partition) => {
      const line = Buffer.from(formatJsonLine({ topic: 'from', partition, record: consumed }));
      assert.equal(line.indexOf('\n'), line.length - 1, 'a record must be exactly one line');
      const { key, value, headers, timestampMs } = consumed;
      const expected = { topic: 'to', exportedFrom: 'from', key, value, headers, timestampMs };
      assert.deepEqual(read(line), { ...expected, partition });
    }),
  );
});

test('command-line options supply fields that a line omits', () => {
  const headers = [{ key: 'h', value: Buffer.from('1') }];
  const template = { key: Buffer.from('k'), headers };
  assert.deepEqual(read('{"value":"v","headers":[{"key":"h"}]}', template), {
    topic: 'to',
    key: Buffer.from('k'),
    value: Buffer.from('v'),
    headers: [...headers, { key: 'h', value: null }],
  });
});

test('the topic of a line is not the destination, whatever its type', () => {
  assert.equal(read('{"value":"v","topic":null}').topic, 'to');
});

test('rejects invalid records with a descriptive error', () => {
  for (const [line, expectedMessage] of [
    ['{"key":"k"}', /^has no value field; add "value":"text", or "value":null for a tombstone$/],
    ['{"key":"k","val":"v"}', /unknown field "val"; did you mean "value"\?$/],
    ['{"key":"k","payload":"v"}', /did you mean "value"\?$/],
    ['{"value":"v","color":"v"}', /unknown field "color"; valid fields are topic, /],
    ['{"value":"v","__proto__":{"a":1}}', /unknown field "__proto__"/],
    ['{"value":"v","value":"w"}', /^has a duplicate field "value"$/],
    ['{"value":"v","\\u0076alue" : "w"}', /^has a duplicate field "value"$/],
    ['{"value":"v","headers":[{"key":"a","value":"\\\\","value":null}]}', /^has a duplicate field "value"$/],
    ['{"value":"v","valueBase64":"dg=="}', /both value and valueBase64/],
    ['{"value":7}', /a value that is a number; expected a string or null, or use valueBase64$/],
    ['{"value":"v","headers":[{"keyBase64":"/w=="}]}', /a header name that is not UTF-8/],
    ['{"value":true}', /a value that is true/],
    ['{"value":"v","key":1}', /a key that is a number/],
    ['{"value":"\\ud800"}', /an unpaired surrogate.*valueBase64/],
    ['{"value":"v","headers":[{"key":"\\udc00"}]}', /a header key with an unpaired surrogate/],
    ['{"valueBase64":"/w=!"}', /not valid base64/],
    ['{"valueBase64":"/x=="}', /not valid base64/],
    ['{"valueBase64":null}', /valueBase64 that is null/],
    ['{"value":"v","partition":2147483648}', /partition that is not an integer from 0 to 2147483647/],
    ['{"value":"v","partition":-1}', /partition that is not an integer/],
    ['{"value":"v","partition":"1"}', /partition that is a string/],
    ['{"value":"v","timestampMs":1700000000000000000}', /timestampMs that is not an integer from/],
    ['{"value":"v","timestampMs":1.5}', /timestampMs that is not an integer/],
    ['{"value":"v","timestampMs":1e999}', /timestampMs that is not an integer/],
    ['{"value":"v","headers":{"a":"1"}}', /headers field that is an object; expected an array such as/],
    ['{"value":"v","headers":null}', /headers field that is null/],
    ['{"value":"v","headers":["a","1"]}', /a header that is a string/],
    ['{"value":"v","headers":[{"value":"1"}]}', /a header without a string key/],
    [
      '{"value":"v"} x',
      /trailing text after the JSON object at character 15; expected .* \{"key":"k","value":"v"\}/,
    ],
    ['{"value":"v"}{"value":"w"}', /trailing text after the JSON object at character 14/],
    ['{', /^is not valid JSON at character 2; expected one object per line/],
    ['[{"value":"v"}]', /^is an array, not a JSON object/],
    ['"v"', /^is a string, not a JSON object/],
    [Buffer.from('{"value":"é"}', 'latin1'), /^is not valid UTF-8.*--encoding windows-1252/],
  ] as const)
    assert.throws(
      () => read(line),
      (error) => error instanceof InvalidLineError && expectedMessage.test(error.message),
      String(line),
    );
});

test('parses a string with a million escaped characters', () => {
  const value = '\\"'.repeat(500_000);
  const line = `{"value":${JSON.stringify(value)},"key":"k"}`;
  assert.equal(read(line).value?.length, 1_000_000);
});

test('an object or array is sent exactly as it is written', () => {
  const json = '{"id": 9223372036854775807, "1":null, "id" : "\\u00e9 ,]}\\"", "value":[{}]}';
  const { key, value } = read(`{"key": [1.0, 2] , "value":${json}}`);
  assert.deepEqual([String(key), String(value)], ['[1.0, 2]', json]);
  // A schema would keep only the last of the two.
  assert.throws(() => read(`{"value":${json}}`, { encodings: { value: { encoding: 'schema' } } }), /"id"/);
});
