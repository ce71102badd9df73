import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type ConfigType, formatDouble, Password, parseValue } from './values.ts';

function canonical(type: ConfigType, input: string): string | null | undefined {
  return parseValue(type, input)?.text;
}

test('integers are range-checked and stripped of plus signs, leading zeros and whitespace', () => {
  assert.deepEqual(parseValue('INT', ' +007 '), { value: 7, text: '7' });
  assert.equal(canonical('INT', '2147483647'), '2147483647');
  assert.equal(canonical('INT', '2147483648'), undefined);
  assert.equal(canonical('INT', '-2147483648'), '-2147483648');
  assert.equal(canonical('SHORT', '32768'), undefined);
  for (const bad of ['', '1.0', '1e3', '0x10', 'abc', '1 2', '٣', '9'.repeat(100)]) {
    assert.equal(parseValue('LONG', bad), null, bad);
  }
});

test('a LONG above 2^53 keeps its exact digits in the string form', () => {
  assert.deepEqual(parseValue('LONG', '9223372036854775807'), {
    value: 2 ** 63,
    text: '9223372036854775807',
  });
  assert.equal(canonical('LONG', '9007199254740993'), '9007199254740993');
  assert.equal(canonical('LONG', '-9223372036854775808'), '-9223372036854775808');
  assert.equal(canonical('LONG', '9223372036854775808'), undefined);
});

test('every LONG survives a round trip through its string form', async () => {
  await fc.assert(
    fc.property(
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
      (n) => canonical('LONG', `${n}`) === `${n}`,
    ),
  );
});

test('booleans accept only true and false, in any case', () => {
  assert.deepEqual(parseValue('BOOLEAN', ' TRUE '), { value: true, text: 'true' });
  assert.deepEqual(parseValue('BOOLEAN', 'False'), { value: false, text: 'false' });
  for (const bad of ['yes', '1', '']) assert.equal(parseValue('BOOLEAN', bad), null);
});

test('doubles are formatted as in Java', () => {
  const cases: [number, string][] = [
    [0.5, '0.5'],
    [1, '1.0'],
    [0, '0.0'],
    [-0, '-0.0'],
    [0.05, '0.05'],
    [0.001, '0.001'],
    [0.00099, '9.9E-4'],
    [9999999, '9999999.0'],
    [1e7, '1.0E7'],
    [2147483647, '2.147483647E9'],
    [Number.MAX_VALUE, '1.7976931348623157E308'],
    [-1.5e-10, '-1.5E-10'],
  ];
  for (const [value, expected] of cases) assert.equal(formatDouble(value), expected);
  assert.equal(canonical('DOUBLE', '.5'), '0.5');
  assert.equal(canonical('DOUBLE', '5.'), '5.0');
  assert.equal(canonical('DOUBLE', '1e400'), undefined);
  for (const bad of ['', 'NaN', 'Infinity', '1,5', '0x1p3']) assert.equal(parseValue('DOUBLE', bad), null);
});

test('lists are split on commas and trimmed, and empty or duplicate elements are rejected', () => {
  assert.deepEqual(parseValue('LIST', ' a , b,A '), { value: ['a', 'b', 'A'], text: 'a,b,A' });
  assert.deepEqual(parseValue('LIST', '  '), { value: [], text: '' });
  for (const bad of ['a,', ',', 'a,,b', 'a,b, a']) assert.equal(parseValue('LIST', bad), null);
});

test('a password is exposed only by reveal()', () => {
  const typed = parseValue('PASSWORD', 'secret');
  assert.ok(typed?.value instanceof Password);
  assert.equal(typed.value.reveal(), 'secret');
  assert.equal(typed.text, '[hidden]');
  const rendered = `${String(typed.value)} ${JSON.stringify({ typed })} ${Object.keys(typed.value).join()}`;
  assert.doesNotMatch(rendered, /secret/);
});
