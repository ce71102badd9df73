import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backoffMsFor, nextBackoffMs } from './backoff.ts';

test('a backoff doubles from its initial delay up to its maximum', () => {
  assert.deepEqual(
    [0, 1, 2, 3, 5000].map((retry) => backoffMsFor(retry, 10, 50)),
    [10, 20, 40, 50, 50],
  );
  assert.deepEqual(
    [0, 10, 40].map((previousMs) => nextBackoffMs(previousMs, 10, 50)),
    [10, 20, 50],
  );
});
