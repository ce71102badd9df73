import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { appliesTo, columnOf, conditionOf, type Operator, withCondition } from './conditions.ts';
import { type SampledField, sampleFields, suggestedValues } from './fields.ts';
import { presetBounds } from './time-range.ts';

function fieldsOf(...values: string[]): SampledField[] {
  const payload = {
    encoding: 'json',
    sizeBytes: 1,
    isTruncated: false,
    schemaId: null,
    error: null,
  } as const;
  return sampleFields(values.map((data) => ({ key: null, value: { ...payload, data }, headers: [] })));
}

test('suggestions are exact, ordered by frequency, and omit a truncated value', () => {
  const fields = fieldsOf('{"s":"a","n":{"id":9007199254740993}}', '{"s":"b"}', '{"s":"b","n":{"id":12');
  assert.deepEqual(
    fields.map((field) => [field.name, ...suggestedValues(field)]),
    [
      ['value.s', 'b', 'a'],
      ['value.n.id', '9007199254740993'],
    ],
  );
});

test("a condition quotes its field and gives its operand the field's type", () => {
  const cases: [string, Operator, string, string][] = [
    ['{"zip":"10115"}', '==', '10115', 'value.zip == "10115"'],
    ['{"id":"5"}', '>', '10', 'value.id > 10'],
    ['{"total":1}', '==', ' 12.50', 'value.total == 12.50'],
    ['{"total":1}', '<', '-.99', 'value.total < -0.99'],
    ['{"note":"late"}', '==', 'null', 'value.note == null'],
    ['{"note":"null"}', '==', 'null', 'value.note == "null"'],
    ['{"paid":true}', '!=', 'false', 'value.paid != false'],
    ['{"a.b":{"in":"x"}}', 'contains', '"\\', 'value["a.b"]["in"].contains("\\"\\\\")'],
    ['{"coupon":null}', 'unset', 'ignored', '!(has(value.coupon) && value.coupon != null)'],
    ['{"items":[{"sku":"A"}]}', '==', 'B', 'value.items.exists(item, item.sku == "B")'],
  ];
  for (const [json, operator, operand, expected] of cases)
    assert.deepEqual(
      fieldsOf(json).map((field) => conditionOf(field, operator, operand)),
      [expected],
    );
});

test('only a field that may be a string offers "contains"', () => {
  const fields = fieldsOf('{"a":"x","b":null,"c":1,"d":true}').filter((field) =>
    appliesTo(field, 'contains'),
  );
  assert.deepEqual(
    fields.map(({ name }) => name),
    ['value.a', 'value.b'],
  );
});

test('a column inside an array lists every element', () => {
  assert.deepEqual(fieldsOf('{"tags":["a"],"items":[{"sku":"A"}]}').map(columnOf), [
    'value.tags',
    'value.items.map(item, item.sku)',
  ]);
});

test('a new condition replaces the same comparison and narrows any other filter', () => {
  const cases = [
    ['', 'a == 1', 'a == 1'],
    ['a == "x && y" && b > 1', 'a == "z"', 'b > 1 && a == "z"'],
    ['a == null', 'a == 1', 'a == 1'],
    ['(has(a.b) && a.b != null)', '!(has(a.b) && a.b != null)', '!(has(a.b) && a.b != null)'],
    ['a > 1', 'a < 5', 'a > 1 && a < 5'],
    ['a != 1 && a != 2', 'a != 2', 'a != 1 && a != 2'],
    [
      'a.exists(item, item.contains("x"))',
      'a.exists(item, item.contains("y"))',
      'a.exists(item, item.contains("y"))',
    ],
    ['a == 1 && b || c', 'a == 2', '(a == 1 && b || c) && a == 2'],
    ['a ? b : c', 'd == 1', '(a ? b : c) && d == 1'],
  ] as const;
  for (const [filter, condition, expected] of cases) assert.equal(withCondition(filter, condition), expected);
});

test('yesterday is the previous local day at any time of day, even if it had 23 hours', (t) => {
  const zone = process.env['TZ'];
  t.after(() => {
    if (zone === undefined) delete process.env['TZ'];
    else process.env['TZ'] = zone;
  });
  process.env['TZ'] = 'Europe/Prague';
  for (const time of ['00:00:00.000', '23:59:59.999']) {
    assert.deepEqual(presetBounds('yesterday', new Date(`2024-04-01T${time}+02:00`)), {
      since: String(Date.parse('2024-03-31T00:00+01:00')),
      until: String(Date.parse('2024-04-01T00:00+02:00')),
    });
  }
});
