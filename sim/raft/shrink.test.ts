import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Violation } from '../checkers/checker.ts';
import { type RaftResult, type RaftRun, simulateRaft } from './run.ts';
import { shrink } from './shrink.ts';

/**
 * A fake simulation that violates one invariant from 137 events on if clock jumps are enabled, and a
 * different one below 50 events.
 */
function fakeSimulate(run: RaftRun): RaftResult {
  const result = simulateRaft({ ...run, events: 1 });
  const hasClockJumps = run.without?.includes('jump') !== true;
  const events = run.events ?? 2_000;
  const failure = hasClockJumps && events >= 137 ? new Violation('target invariant', `at ${events}`) : null;
  const other = events < 50 ? new Violation('unrelated invariant', 'early') : null;
  return { ...result, events: Math.min(events, 900), failure: failure ?? other };
}

test('the shrinker disables irrelevant faults and finds the fewest events that reproduce the same failure', () => {
  const run: RaftRun = { seed: 3, scenario: 'skew' };
  const notes: string[] = [];
  const smaller = shrink(run, fakeSimulate(run), (line) => notes.push(line), fakeSimulate);
  assert.equal(smaller.events, 137);
  assert.equal(smaller.scenario, 'skew');
  assert.ok(!smaller.without?.includes('jump'), 'the required fault must stay enabled');
  for (const kind of ['network-noise', 'skew', 'burst', 'isolate-leader', 'snapshot']) {
    assert.ok(smaller.without?.includes(kind), `${kind} must be disabled`);
  }
  assert.ok(notes.some((line) => line.includes('137 events')));
});
