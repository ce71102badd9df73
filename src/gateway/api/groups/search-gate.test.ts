import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../sim/virtual/clock.ts';
import { BROKER_TIMEOUT_MS } from '../../../client/admin/best-effort-admin.ts';
import { SearchGate } from './search-gate.ts';

test('two users search at a time, the other searches wait or give up, and a failure frees its slot', async () => {
  const clock = new VirtualClock();
  const gate = new SearchGate(clock);
  const { promise, resolve } = Promise.withResolvers<string>();
  const early = ['a', 'a', 'b', 'c'].map((user) => gate.run(user, () => promise));
  clock.runFor(BROKER_TIMEOUT_MS);
  const failing = assert.rejects(gate.run('a', () => Promise.reject(new Error('failed'))));
  const late = gate.run('a', () => promise);
  resolve('found');
  assert.deepEqual(await Promise.all([...early, late]), ['found', null, 'found', null, 'found']);
  await failing;
});
