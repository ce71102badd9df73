import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../runner/simulate.ts';

const MAX_SEEDS = 100;
/** The first seeds from here on reach every situation, which keeps the test short. */
const FIRST_SEED = 40;

test('the balancer simulation reaches the situations that its invariants are about', async () => {
  const missing = new Set([
    'move of a lost replica',
    'move of a draining replica',
    'move of a healthy replica',
    'move of a preferred leader',
    'move inherited by a new controller',
    'canceled move',
    'request for a moving partition',
    "operator's reassignment to a lost broker",
    'throttled request',
    'step throttle during a move',
    'broker in maintenance',
  ]);
  for (let seed = FIRST_SEED; missing.size > 0 && seed < FIRST_SEED + MAX_SEEDS; seed++) {
    const { failure, coverage, acknowledged } = await simulate({ seed, scenario: 'balancer' });
    assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
    assert.ok(acknowledged > 0, `seed ${seed} wrote nothing`);
    for (const situation of Object.keys(coverage)) missing.delete(situation);
  }
  assert.deepEqual([...missing], []);
});
