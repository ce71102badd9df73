import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { collapseUnchanged, type DiffLine, diffLines, MAX_EDITS } from './line-diff.ts';

function without(lines: readonly DiffLine[], change: DiffLine['change']): string[] {
  return lines.filter((line) => line.change !== change).map(({ text }) => text);
}

function longestCommonSubsequence(before: readonly string[], after: readonly string[]): number {
  let lengths: number[] = [];
  for (const line of before) {
    const next: number[] = [];
    for (const [i, other] of after.entries())
      next.push(line === other ? (lengths[i - 1] ?? 0) + 1 : Math.max(lengths[i] ?? 0, next[i - 1] ?? 0));
    lengths = next;
  }
  return lengths.at(-1) ?? 0;
}

test('a diff reproduces both texts with the fewest edits', async () => {
  const text = fc.array(fc.constantFrom('a', 'b', 'c', ''), { minLength: 1, maxLength: 12 });
  const property = fc.property(text, text, (before, after) => {
    const lines = diffLines(before.join('\n'), after.join('\n'));
    assert.deepEqual(without(lines, 'added'), before);
    assert.deepEqual(without(lines, 'removed'), after);
    const unchanged = lines.filter(({ change }) => change === 'same');
    assert.equal(unchanged.length, longestCommonSubsequence(before, after));
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

test('a replaced line is removed before it is added, and distant lines collapse', () => {
  assert.deepEqual(collapseUnchanged(diffLines('1\n2\n3\n4\n5', '1\n2\n3\nx\n5'), 1), [
    { change: 'gap', lineCount: 2 },
    { change: 'same', text: '3', oldNumber: 3, newNumber: 3 },
    { change: 'removed', text: '4', oldNumber: 4, newNumber: null },
    { change: 'added', text: 'x', oldNumber: null, newNumber: 4 },
    { change: 'same', text: '5', oldNumber: 5, newNumber: 5 },
  ]);
});

test('texts that need too many edits still get a correct diff', () => {
  const numbered = (prefix: string): string[] => Array.from({ length: MAX_EDITS }, (_, i) => prefix + i);
  const lines = diffLines(numbered('old').join('\n'), numbered('new').join('\n'));
  assert.deepEqual(without(lines, 'added'), numbered('old'));
  assert.deepEqual(without(lines, 'removed'), numbered('new'));
});
