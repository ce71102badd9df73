import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LineSplitter } from './line-splitter.ts';

test('splits lines identically for any chunking of the input', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom('', 'a', 'bc', '\u00fc', 'x\r', '\r'), { maxLength: 8 }),
      fc.array(fc.nat(20), { maxLength: 8 }),
      fc.boolean(),
      (lines, chunkSizes, hasTrailingNewline) => {
        const bytes = Buffer.from(lines.join('\n') + (hasTrailingNewline && lines.length > 0 ? '\n' : ''));
        const splitter = new LineSplitter();
        const actual: Buffer[] = [];
        let from = 0;
        for (const chunkSize of chunkSizes) {
          actual.push(...splitter.push(bytes.subarray(from, from + chunkSize)));
          from = Math.min(bytes.length, from + chunkSize);
        }
        actual.push(...splitter.push(bytes.subarray(from)));
        const rest = splitter.end();
        if (rest !== null) actual.push(rest);
        const text = bytes.toString();
        const expected = text === '' ? [] : text.replace(/\n$/, '').split('\n');
        assert.deepEqual(
          actual.map(String),
          expected.map((line) => line.replace(/\r$/, '')),
        );
      },
    ),
  );
});
