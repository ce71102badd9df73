import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { LineCutter } from './lines.ts';

test('splits lines identically for any chunking of the input', () => {
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom('', 'a', 'bc', '\u00fc', 'x\r', '\r'), { maxLength: 8 }),
      fc.array(fc.nat(20), { maxLength: 8 }),
      fc.boolean(),
      (lines, cuts, ended) => {
        const bytes = Buffer.from(lines.join('\n') + (ended && lines.length > 0 ? '\n' : ''));
        const cutter = new LineCutter();
        const got: Buffer[] = [];
        let from = 0;
        for (const cut of cuts) {
          got.push(...cutter.push(bytes.subarray(from, from + cut)));
          from = Math.min(bytes.length, from + cut);
        }
        got.push(...cutter.push(bytes.subarray(from)));
        const rest = cutter.end();
        if (rest !== null) got.push(rest);
        const text = bytes.toString();
        const expected = text === '' ? [] : text.replace(/\n$/, '').split('\n');
        assert.deepEqual(
          got.map(String),
          expected.map((line) => line.replace(/\r$/, '')),
        );
      },
    ),
  );
});
