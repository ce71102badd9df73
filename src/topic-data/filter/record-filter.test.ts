import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { NodeClock } from '../../io/node/clock.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import { buildBatch } from '../../records/builder.ts';
import { RecordCursor } from '../../records/record-cursor.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import type { CodecOptions } from '../codec/formats.ts';
import { decodePlain } from '../codec/plain.ts';
import { TopicCodec } from '../codec/topic-codec.ts';
import { Projection } from './projection.ts';
import { type FilterQuery, RecordFilter } from './record-filter.ts';

const compute = new PausableCompute();
const clock = new NodeClock();
const filterOf = (query: FilterQuery, options?: CodecOptions): RecordFilter =>
  new RecordFilter(query, new TopicCodec('t', { registry: null, clock }, options));

const RECORD = {
  partition: 3,
  offset: 7,
  timestampMs: Date.parse('2026-01-31T12:00:00Z'),
  key: Buffer.from('42'),
  value: null as Buffer | null,
  headers: ['first', 'last'].map((value) => ({ key: 'trace-id', value: Buffer.from(value) })),
};

/** Also checks that the prefilter agrees. */
async function verdictOf(filter: RecordFilter, changes: Partial<typeof RECORD>): Promise<boolean | string> {
  const record = { ...RECORD, ...changes };
  const batch = buildBatch({ records: [record] }, compute);
  const cursor = new RecordCursor().reset(batch, BATCH_HEADER_BYTES, batch.length);
  assert.ok(cursor.next());
  const verdict = await filter.test(record);
  if (verdict !== false)
    assert.ok(filter.isCandidate(cursor, record.timestampMs), 'the prefilter excluded it');
  return typeof verdict === 'boolean' ? verdict : `${verdict.reason}: ${verdict.message}`;
}

const evaluate = (filter: string, value: string): Promise<boolean | string> =>
  verdictOf(filterOf({ filter }), { value: Buffer.from(value) });

const ORDER =
  '"status":"F\\u0041ILED","price":0.10,"count":3,"quoted":"1200","note":null,"a-b":{"1":true},' +
  '"at":"2026-01-31T12:00:00.000001Z","items":[{"sku":"x"},{"sku":"y"}]';

test('expressions give the same results with either JSON parser', async () => {
  const truths = [
    'value.status == "FAILED" && value.status != "OK"',
    'value.count == 3 && value.count == 3.0 && value.count in [1, 3u] && value.count > -1',
    'value.price * value.count == 0.3 && value.price + 0.2 == 0.3 && value.count / 2 == 1.5',
    '(value.count - 1) * 2 == 4 && -value.count % 2 == -1 && 7 / 2 == 3',
    'value.quoted > 999 && value.quoted > "999" && value.quoted != "1200.0" && value.quoted + 1 == 1201',
    'int(value.count) == 3 && string(value.price) == "0.1" && value.status + "!" == "FAILED!"',
    '0 + value.quoted + key == 1242 && "" + value.quoted + key == "120042" && value.price + key == 42.1',
    'value.status + key == "FAILED42" && size(value.items + value.items) == 4',
    'value.at < "2027" && timestamp < "2027" && timestamp > "2026-01" && value.at < "2026-01-31 12:01"',
    'type(value.count) == double && type(value.quoted) == string',
    'key == "42" && key == 42 && partition == 3 && offset >= 7',
    'headers["trace-id"] == "last" && "trace-id" in headers && !has(headers.other)',
    'timestamp == timestamp("2026-01-31T12:00:00Z") && timestamp < "2026-02-01" && timestamp == 1769860800000',
    'value.at > timestamp && value.at > "2026-01-31T13:00:00+01:00" && timestamp - duration("1h") < timestamp',
    'value.items.exists(item, item.sku == "y") && size(value.items) == 2 && value.items[0] == {"sku": "x"}',
    'value["a-b"][1] && has(value.items[1].sku) && !has(value.no.such) && !("toString" in value)',
    'value.note == null && (value.absent > 1 || true) && (value.count > 1 ? 1 : 0.5) == 1',
    String.raw`value.status.matches(r'(?i)^f\w+$') && matches(key, "2") && value.status.startsWith('FA')`,
  ];
  for (const value of [`{${ORDER}}`, `{${ORDER},"constructor":"x","\\u0061":0}`]) {
    for (const filter of truths) {
      assert.equal(await evaluate(filter, value), true, filter);
      assert.equal(await evaluate(`!(${filter})`, value), false, filter);
    }
  }
});

test('conversions reject what CEL rejects', async () => {
  for (const filter of [
    'int("-12") == -12 && int(-1.9) == -1 && uint("7") == 7u && int(7u) == 7 && double(".5e1") == 5',
    'int(timestamp) == 1769860800 && string(timestamp(timestamp)) == "2026-01-31T12:00:00Z"',
    'string(duration("90s")) == "90s" && int(value.n) == 9223372036854775807',
  ])
    assert.equal(await evaluate(filter, '{"n":9223372036854775807}'), true, filter);
  for (const [type, ...inputs] of [
    ['int', '""', '" 1"', '"0b1"', '"0X1"', '"1.5"', '1e19', '9223372036854775808'],
    ['uint', '""', '"0o7"', '-1'],
    ['double', '""', '"0x10"', '"1e999"'],
  ])
    for (const input of inputs)
      assert.match(
        String(await evaluate(`${type}(value.n) == 0`, `{"n":${input}}`)),
        /Cannot convert/,
        input,
      );
});

test('ISO times are equal if they are the same instant, except in a key lookup', async () => {
  const json = '{"at":"2026-01-01T00:00:00.000Z"}';
  const truths = [
    'value.at == "2026-01-01T00:00:00Z" && !(value.at != "2026-01-01T01:00:00.000000+01:00")',
    'value.at in ["x", "2026-01-01 00:00"] && "2026-01-01" == value.at && value == {"at": "2026-01-01T00:00Z"}',
    'value.at != "2026-01-01T00:00:00.000000001Z" && "2026-13-01T00:00Z" != "2026-14-01T00:00Z"',
    '"2026-01" != "2026-01-01"',
    'value.at == "2026-01-01T00:00Z[UTC]" && value.at > "2026-01-01T00:30+01:00[Europe/Paris]"',
    'value.at != "2026-01-01T00:00[Europe/Paris]"',
  ];
  for (const filter of truths) assert.equal(await evaluate(filter, json), true, filter);
  assert.equal(
    await verdictOf(filterOf({ key: json.replace('.000', '') }), { key: Buffer.from(json) }),
    false,
  );
});

test('times are exact below a millisecond, in any year and local time zone', async (t) => {
  const { TZ = 'UTC' } = process.env;
  t.after(() => {
    process.env['TZ'] = TZ;
  });
  process.env['TZ'] = 'Europe/Berlin';
  for (const filter of [
    'timestamp("2026-07-01").getDayOfYear() == 181 && timestamp("2026-03-29T02:30Z").getHours("UTC") == 2',
    'timestamp("2026-01-01").getDayOfYear("America/New_York") == 364',
    'timestamp.getMinutes("Asia/Kathmandu") == 45 && duration("2h").getMinutes() == 120',
    '(duration("1s") - duration("1.5s")).getSeconds() == 0',
  ])
    assert.equal(await evaluate(filter, ''), true, filter);
  for (const day of ['2024-02-29', '1969-12-31', '0001-01-01']) {
    const at = `${day}T23:59:59.999001Z`;
    const same = [at, `${day} 23:59:59.999001`, `${day}T22:59:59.999001000-0100`];
    const next = `"${day}T23:59:59.999001001Z"`;
    const truths = [
      ...same.flatMap((text) => [`value.at == "${text}"`, `value.at in [timestamp("${text}")]`]),
      `value.at < ${next} && !(value.at in [${next}]) && value.at > "${day}T23:59:59.999Z"`,
      `value.at < timestamp(${next}) && timestamp(value.at) != timestamp(${next})`,
      `timestamp(value.at) + duration("1ns") == ${next} && duration("1ns") + timestamp(value.at) == ${next}`,
      `timestamp(${next}) - duration("1ns") == value.at && timestamp(value.at).getSeconds() == 59`,
      `timestamp(value.at) - timestamp(${next}) == duration("-1ns")`,
      'duration("1s") + duration("-0.5s") == duration("0.5s")',
      'timestamp(-1) == "1969-12-31T23:59:59Z" && duration("1s") - duration("1.5s") == duration("-0.5s")',
    ];
    for (const filter of truths) assert.equal(await evaluate(filter, JSON.stringify({ at })), true, filter);
    const fields = [`timestamp("${at}")`, `timestamp("${at}") - timestamp(${next})`];
    const projection = new Projection(fields, new TopicCodec('t', { registry: null, clock }));
    assert.deepEqual([...(await projection.project(RECORD)).cells], [`"${at}"`, '"-0.000000001s"']);
  }
});

test('February 30 is not a day in March', async () => {
  const json = '{"at":"2026-02-30T00:00:00Z"}';
  assert.equal(await evaluate('value.at != "2026-03-02" && value.at < "2026-03-01"', json), true);
  for (const filter of ['timestamp < value.at', 'timestamp < timestamp(value.at)'])
    assert.match(String(await evaluate(filter, json)), /^filter-error/);
});

test('64-bit integers and long decimals compare exactly, whether or not they are quoted', async () => {
  const property = fc.property(
    fc.bigInt(-(2n ** 63n), 2n ** 64n),
    fc.bigInt(-1n, 1n),
    fc.nat(20),
    fc.constantFrom('', '"'),
    async (unscaled, delta, scale, quote) => {
      const print = (n: bigint): string =>
        String(n).replace(/\d+/, (digits) =>
          digits.padStart(scale + 1, '0').replace(new RegExp(`(?=\\d{${scale}}$)\\B`), '.'),
        );
      for (const [operator, expected] of [
        ['==', delta === 0n],
        ['<', delta > 0n],
      ] as const)
        assert.equal(
          await evaluate(
            `value.n ${operator} ${print(unscaled + delta)}`,
            `{"n": ${quote}${print(unscaled)}${quote}}`,
          ),
          expected,
        );
    },
  );
  await fc.assert(property, {
    seed: 1,
    numRuns: 150,
    examples: [
      [2n ** 53n, 1n, 0, ''],
      [2n ** 64n - 1n, -1n, 0, ''],
      [-(2n ** 63n), 0n, 0, ''],
    ],
  });
});

test('a record that a filter cannot evaluate is neither true nor false', async () => {
  for (const [filter, expected] of [
    ['true && value.stauts != "OK"', /^missing-field: No such field: stauts at line 1, column 15$/],
    ['value.items[2].sku == "x"', /^missing-field/],
    ['value.note > 1', /^missing-field: The field is null/],
    ['value.note.contains("x")', /^missing-field: The field is null/],
    ['!value.note', /^missing-field: The field is null/],
    ['value.note && true', /^missing-field: The field is null/],
    ['value.quoted + value.quoted > 9999', /^filter-error: Two quoted numbers/],
    ['value.status > 1', /^filter-error: Cannot compare string with number/],
    ['value.status', /^filter-error: Expected a condition/],
    ['value.count / 0 == 1', /^filter-error: Division by zero/],
  ] as const)
    assert.match(String(await evaluate(filter, `{${ORDER}}`)), expected);
  assert.match(String(await evaluate('value.a == 1', '[INFO] text')), /^missing-field/);
  assert.match(String(await evaluate('value.a == 1', '{"a":1')), /^undecodable/);
  assert.match(String(await evaluate('value["a"] == 1', '\x08\x01')), /^undecodable/);
  assert.match(
    String(await verdictOf(filterOf({ filter: 'key == 1' }, { keyFormat: 'int64' }), {})),
    /^undecodable/,
  );
});

test('regexes do not backtrack, and nested macros are bounded', async () => {
  assert.equal(await evaluate('value.matches("^(a+)+$")', `${'a'.repeat(100)}!`), false);
  const list = JSON.stringify(Array(1001).fill(0));
  assert.match(
    String(await evaluate('value.all(a, value.exists(b, true))', list)),
    /More than \d+ iterations/,
  );
});

test('an invalid filter is rejected with the position of the error', () => {
  for (const [filter, message] of [
    ['value.a = 1', /\(use ==\) at line 1, column 9$/],
    ['value.a >', /line 1, column 10$/],
    ['value.a == 1 &&\n  status == 2', /Unknown variable: status.* line 2, column 3$/],
    ['key.matches("(?=a)")', /Invalid RE2 regex.* column 13$/],
    ['key.matches(value)', /string literal.* column 13$/],
    ['key.includes("a")', /includes.* column \d+$/],
    ['timestamp > timestamp("yesterday")', /ISO 8601.* column 13$/],
    ['timestamp > timestamp("2026-02-30T00:00:00Z")', /ISO 8601.* column 13$/],
    ['"text"', /Expected a condition/],
    [`${'1+'.repeat(1990)}1>0`, /limit|Exceeded/],
  ] as const)
    assert.throws(() => filterOf({ filter }), { code: 'INVALID_FILTER', message });
});

test('whitespace is flexible between JSON tokens, but not within strings or plain text', async () => {
  const finds = (q: string, value: string): Promise<unknown> =>
    verdictOf(filterOf({ q }), { value: Buffer.from(value) });
  assert.equal(await finds('"a": 1, "b"', '{"a":1,"b":2}'), true);
  assert.equal(await finds('x, y', '{"a":"\\"x,y"}'), false);
  assert.equal(await finds('x, y', 'x,y'), false);
});

test('any fragment of a displayed payload is found, and passes the prefilter', async () => {
  const text = fc.string({
    unit: fc.constantFrom('a', 'b', 'u', 'é', '漢', '/', '\\', '"', ' ', ':', ','),
    maxLength: 8,
  });
  const json = fc
    .tuple(text, text, fc.nat(2), fc.boolean(), fc.constantFrom('', ' '))
    .map(([name, item, indent, escapes, space]) => {
      const stored = JSON.stringify({ [name]: [item, 12] }, null, indent);
      const escaped = stored
        .replaceAll('/', '\\/')
        .replace(/[aé漢]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);
      const shown = `{${JSON.stringify(name)}:${space}[${JSON.stringify(item)},${space}12]}`;
      return { bytes: Buffer.from(escapes ? escaped : stored), format: 'auto' as const, shown };
    });
  const binary = fc
    .tuple(fc.uint8Array({ minLength: 8, maxLength: 8 }), fc.constantFrom('auto', 'auto', 'hex', 'int64'))
    .map(([array, format]) => {
      const bytes = Buffer.from(array);
      return { bytes, format, shown: decodePlain(bytes, format).text };
    });
  const property = fc.property(
    fc.oneof(json, binary),
    fc.nat(),
    fc.integer({ min: 1, max: 20 }),
    async ({ bytes, format, shown }, start, length) => {
      const q = shown.slice(start % shown.length).slice(0, length);
      const formats = { keyFormat: format, valueFormat: format };
      assert.equal(await verdictOf(filterOf({ q, in: ['value'] }, formats), { value: bytes }), true);
      assert.equal(await verdictOf(filterOf({ key: shown }, formats), { key: bytes }), true);
      if (format === 'auto')
        assert.equal(
          await verdictOf(filterOf({ q, in: ['headers'] }), { headers: [{ key: '', value: bytes }] }),
          true,
        );
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
