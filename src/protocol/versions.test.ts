import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasVersion, MAX_VERSION, parseVersions } from './versions.ts';

test('parses all four version range notations', () => {
  assert.deepEqual(parseVersions('2+'), { low: 2, high: MAX_VERSION });
  assert.deepEqual(parseVersions('0-13'), { low: 0, high: 13 });
  assert.deepEqual(parseVersions('4'), { low: 4, high: 4 });
  const none = parseVersions('none');
  assert.ok(none.low > none.high);
});

test('version ranges are inclusive', () => {
  assert.deepEqual(
    [1, 2, 3, 4, 5].filter((version) => hasVersion('2-4', version)),
    [2, 3, 4],
  );
  assert.deepEqual(
    [1, 2, 3].filter((version) => hasVersion('2+', version)),
    [2, 3],
  );
  assert.deepEqual(
    [0, 1, 2].filter((version) => hasVersion('none', version)),
    [],
  );
});

test('rejects malformed version ranges', () => {
  for (const text of ['', '+', '2-', '-3', 'all', '1+2'])
    assert.throws(() => parseVersions(text), /invalid version range/);
});
