import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../sim/virtual/clock.ts';
import { HISTORY_MS, LagHistory, MAX_WATCHED_GROUPS, SAMPLE_INTERVAL_MS } from './lag-history.ts';

const LAG = { lag: '5', maxLag: '5', isLagPartial: false };

function setUp(results: (typeof LAG | Error)[] = []) {
  const clock = new VirtualClock();
  const fetched: string[] = [];
  const history = new LagHistory(clock, (groupId) => {
    fetched.push(groupId);
    const result = results.shift() ?? LAG;
    return result instanceof Error ? Promise.reject(result) : Promise.resolve(result);
  });
  const runRounds = async (count: number): Promise<void> => {
    for (let round = 0; round < count; round++) {
      clock.runFor(SAMPLE_INTERVAL_MS);
      await new Promise(setImmediate);
    }
  };
  return { clock, fetched, history, runRounds };
}

test('a viewed group is sampled in the background, with gaps for failures and partial lag', async () => {
  const results = [
    { ...LAG, lag: '6' },
    new Error('down'),
    { ...LAG, isLagPartial: true },
    { ...LAG, lag: '7' },
  ];
  const { history, runRounds } = setUp(results);
  history.view('g', LAG);
  await runRounds(4);
  assert.deepEqual(
    history.view('g', LAG).samples.map(({ lag }) => lag),
    ['5', '6', null, null, '7'],
  );
});

test('a history covers a bounded time, and sampling stops when the group is no longer viewed', async () => {
  const { clock, history, runRounds } = setUp();
  const rounds = HISTORY_MS / SAMPLE_INTERVAL_MS;
  for (let view = 0; view < 3; view++) {
    history.view('g', LAG);
    await runRounds(rounds / 2);
  }
  assert.equal(history.view('g', LAG).samples.length, rounds + 1);
  await runRounds(rounds);
  assert.equal(clock.pendingEvents, 0);
  assert.equal(history.view('g', LAG).samples.length, 1);
});

test('the least recently viewed group is evicted, and closing stops a round in flight from repeating', async () => {
  const { clock, fetched, history, runRounds } = setUp();
  for (let i = 0; i < MAX_WATCHED_GROUPS; i++) history.view(`g${i}`, LAG);
  history.view('g0', LAG);
  history.view('new', LAG);
  clock.runFor(SAMPLE_INTERVAL_MS);
  history.close();
  await runRounds(3);
  assert.deepEqual(
    [fetched.length, fetched.includes('g0'), fetched.includes('g1')],
    [MAX_WATCHED_GROUPS, true, false],
  );
});
