import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { memberName, pickMembers } from './member-picker.ts';
import { printValue } from './values.ts';

const NAMES = ['a', 'b'].map(memberName);

function pick(text: string): string | null {
  const members = pickMembers(Buffer.from(text), NAMES);
  return members && printValue(members);
}

function selected(text: string): unknown {
  try {
    const { a, b } = JSON.parse(text) as Record<string, unknown>;
    return JSON.stringify({ a, b });
  } catch {
    return 'invalid';
  }
}

test('only the selected top-level members remain', () => {
  assert.equal(pick(' {"ab":{"a":1}, "a":[2.50], "c":"\\"b\\":3"}'), '{"a":[2.5]}');
});

test('picking changes neither the selected members nor whether the JSON is valid', async () => {
  const member = fc
    .tuple(fc.constantFrom('a', 'b', 'ab', 'c', '\\u0061'), fc.jsonValue({ maxDepth: 6 }), fc.nat(1))
    .map(([name, value, indent]) => `"${name}":${JSON.stringify(value, null, indent)}`);
  const insertion = fc.constantFrom(
    '',
    ',',
    ', ',
    '"',
    '\\',
    '}',
    ']',
    '0',
    '.',
    'e',
    '-',
    ':',
    '\\u',
    '\n',
    '\u00a0',
  );
  const property = fc.property(
    fc.array(member, { maxLength: 4 }),
    insertion,
    fc.nat(1),
    (members, inserted, removed) => {
      const valid = `{${members.join(', ')}}`;
      if (members.length > 0 && !valid.includes('u0061')) assert.notEqual(pick(valid), null, valid);
      for (let at = Math.max(0, valid.length - 30); at <= valid.length; at++) {
        const text = valid.slice(0, at) + inserted + valid.slice(at + removed);
        const picked = pick(text);
        if (picked !== null) assert.deepEqual(selected(picked), selected(text), text);
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test('deep nesting and invalid UTF-8 are left to the codec', () => {
  assert.equal(pick(`{"c":${'['.repeat(100_000)}`), null);
  assert.equal(pickMembers(Buffer.from('{"a":1,"c":"é"}', 'latin1'), NAMES), null);
});
