import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Pattern } from './pattern.ts';

const CHARACTERS = ['a', 'b', 'K', 'k', '\u212a', 's', 'ſ', '1', 'é', 'É', 'σ', 'ς', '😀', '\n', '\ufffd'];

function mayOccur(pattern: Pattern, bytes: Buffer): boolean {
  return pattern.mayOccurIn(bytes.subarray(), 0, bytes.length);
}

test('the probes never exclude data that the regex matches', async () => {
  const { regex } = fc.letrec<{ regex: string }>((tie) => ({
    regex: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom(...CHARACTERS, '.', '\\d', '[ab]', '[^a]', '[é-ê]', '\\pL', '^', '$', '\\b'),
      fc.array(tie('regex'), { minLength: 2, maxLength: 3 }).map((parts) => parts.join('')),
      fc.tuple(tie('regex'), tie('regex')).map(([a, b]) => `(${a}|${b})`),
      fc.tuple(tie('regex'), fc.constantFrom('*', '+', '?', '{2}', '*?')).map(([a, op]) => `(?:${a})${op}`),
      tie('regex').map((a) => `(?i:${a})`),
    ),
  }));
  const piece = fc.constantFrom(
    ...CHARACTERS.map((character) => Buffer.from(character)),
    Buffer.from([0xff]),
  );
  const data = fc.array(piece, { maxLength: 8 }).map((pieces) => Buffer.concat(pieces));
  const counts = { matched: 0, excluded: 0 };
  const property = fc.property(regex, fc.array(data, { minLength: 30, maxLength: 30 }), (source, inputs) => {
    const pattern = new Pattern(source, 'regex');
    for (const bytes of inputs) {
      const [isMatch, isCandidate] = [pattern.test(bytes), mayOccur(pattern, bytes)];
      assert.ok(isCandidate || !isMatch);
      counts.matched += Number(isMatch);
      counts.excluded += Number(!isCandidate);
    }
  });
  await fc.assert(property, { seed: 28, numRuns: 600 });
  assert.ok(counts.matched > 1000 && counts.excluded > 1000, JSON.stringify(counts));
});

test('common patterns are excluded without running the regex', () => {
  for (const [source, match, miss] of [
    ['(?i)timeout', 'a TimeOut', 'time out'],
    ['error|fatal', 'fatal', 'fatigue'],
    ['\\d{3}-\\d{4}', '555-1234', '55-12345'],
    ['.*"user":"[a-z]+","id":42', '"user":"x","id":42', '"user":"x","no":42'],
    ['(?i)привет', 'ПРИВЕТ', 'привод'],
  ] as const) {
    const pattern = new Pattern(source, 'regex');
    assert.deepEqual(
      [mayOccur(pattern, Buffer.from(match)), mayOccur(pattern, Buffer.from(miss))],
      [true, false],
      source,
    );
  }
});

test('a match is found wherever it lies relative to the windows', () => {
  const pattern = new Pattern('needle', 'case-insensitive');
  for (let position = 65_525; position < 65_545; position++) {
    const bytes = Buffer.alloc(200_000, '.');
    bytes.write('NEEDLE', position);
    assert.equal(pattern.mayOccurIn(bytes, 0, position), false);
    assert.equal(pattern.mayOccurIn(bytes, position, position + 6), true);
    assert.equal(pattern.mayOccurIn(bytes, position + 6, bytes.length), false);
  }
});

test('a substring has no metacharacters', () => {
  for (const mode of ['substring', 'case-insensitive'] as const) {
    const pattern = new Pattern('a.*(\\E', mode);
    const bytes = Buffer.from('xa.*(\\Ex');
    assert.deepEqual(
      [mayOccur(pattern, bytes), pattern.test(bytes), pattern.test('abc(\\E')],
      [true, true, false],
    );
  }
});
