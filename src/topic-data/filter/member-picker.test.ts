import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { pickMembers } from './member-picker.ts';

const NAMES = ['"a"', '"b"'];

function selected(text: string): unknown {
  try {
    const { a, b } = JSON.parse(text) as Record<string, unknown>;
    return { a, b };
  } catch {
    return 'invalid';
  }
}

test('only the selected top-level members remain', () => {
  assert.equal(pickMembers(' {"ab":{"a":1}, "a":[2.50], "c":"\\"b\\":3"}', NAMES), '{"a":[2.50]}');
});

test('picking changes neither the selected members nor whether the JSON is valid', () => {
  const member = fc
    .tuple(fc.constantFrom('a', 'b', 'ab', 'c', '\\u0061'), fc.jsonValue({ maxDepth: 6 }), fc.nat(1))
    .map(([name, value, indent]) => `"${name}":${JSON.stringify(value, null, indent)}`);
  const insertion = fc.constantFrom('', ',', ', ', '"', '\\', '}', ']', '0', '.', '\n', '\u00a0');
  const property = fc.property(
    fc.array(member, { maxLength: 4 }),
    insertion,
    fc.nat(1),
    (members, inserted, removed) => {
      const valid = `{${members.join(', ')}}`;
      for (let at = Math.max(0, valid.length - 30); at <= valid.length; at++) {
        const text = valid.slice(0, at) + inserted + valid.slice(at + removed);
        const picked = pickMembers(text, NAMES);
        if (picked !== null) assert.deepEqual(selected(picked), selected(text), text);
      }
    },
  );
  fc.assert(property, { seed: 1, numRuns: 300 });
});

test('a long object that is cut off is rejected without exponential backtracking', () => {
  const text = `{"c":[${'[ {"x" : [ 10 , "y" ] } , [ ] ] , '.repeat(7000)}`;
  assert.equal(pickMembers(text, NAMES), null);
});
