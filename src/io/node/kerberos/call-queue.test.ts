import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CallQueue } from './call-queue.ts';

test('a call that has waited too long fails without running', async () => {
  const maxWaitMs = 500;
  const queue = new CallQueue(maxWaitMs);
  const slow = queue.run(() => sleep(maxWaitMs + 10, 'slow'));
  await assert.rejects(
    queue.run(() => assert.fail('the stale call ran')),
    { code: 'transient' },
  );
  assert.equal(await slow, 'slow');
  assert.equal(await queue.run(() => Promise.resolve('fresh')), 'fresh');
});
