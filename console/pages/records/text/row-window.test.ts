import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findNext, literalPattern } from './highlight.ts';
import { MAX_SCROLL_HEIGHT_PX, ROW_HEIGHT_PX, rowWindow, scrollHeightPx } from './row-window.ts';

const VIEWPORT_PX = 610;

test('the window covers the viewport and reaches both ends, however many rows there are', () => {
  for (const rowCount of [301, 10_000, 750_001, 10_000_000]) {
    const heightPx = scrollHeightPx(rowCount);
    const bottomPx = heightPx - VIEWPORT_PX;
    assert.ok(heightPx <= MAX_SCROLL_HEIGHT_PX);
    for (const scrollTopPx of [0, 1, Math.floor(bottomPx / 3), bottomPx - 1, bottomPx]) {
      const { start, end, topPx } = rowWindow(rowCount, scrollTopPx, VIEWPORT_PX);
      assert.ok(end - start < 80);
      assert.ok(topPx <= scrollTopPx && topPx + (end - start) * ROW_HEIGHT_PX >= scrollTopPx + VIEWPORT_PX);
    }
    assert.equal(rowWindow(rowCount, 0, VIEWPORT_PX).start, 0);
    const last = rowWindow(rowCount, bottomPx, VIEWPORT_PX);
    assert.deepEqual([last.end, last.topPx + (last.end - last.start) * ROW_HEIGHT_PX], [rowCount, heightPx]);
  }
});

test('a find term is literal, and finding wraps around', () => {
  const pattern = literalPattern('a.(', true) ?? assert.fail();
  const text = 'ab( A.( a.(';
  assert.deepEqual(
    [0, 5, 9].map((from) => findNext(text, pattern, from)),
    [4, 8, 4],
  );
  assert.equal(findNext('ab(', pattern, 0), -1);
});
