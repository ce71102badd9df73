import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../test/broker/helpers/manual-clock.ts';
import {
  ByteBudget,
  CONTENDED_STALL_TIMEOUT_MS,
  type Holder,
  MAX_HELD_BYTES,
  MAX_WAIT_MS,
  STALL_TIMEOUT_MS,
} from './byte-budget.ts';

const MIB = 1 << 20;
const { signal } = new AbortController();

const reader = (user: string): Holder => ({
  user,
  stalledMs: () => 0,
  disconnect: () => assert.fail('disconnected a client that reads'),
});

test('one user cannot take the whole budget, and small responses always fit', () => {
  const budget = new ByteBudget(new ManualClock());
  const fits = (user: string): boolean => budget.tryResize(reader(user), MAX_HELD_BYTES / 4);
  assert.deepEqual(['a', 'a', 'a', 'b', 'b', 'c'].map(fits), [true, true, false, true, true, false]);
  assert.ok(budget.tryResize(reader('a'), 1000));
});

test('a request waits until there is room, it is canceled or its time is up', async () => {
  const clock = new ManualClock();
  const budget = new ByteBudget(clock);
  const first = reader('a');
  const controller = new AbortController();
  await budget.reserve(first, 32 * MIB, signal);
  const canceled = budget.reserve(reader('c'), 32 * MIB, controller.signal);
  const admitted = budget.reserve(reader('b'), 32 * MIB, signal);
  const expired = budget.reserve(reader('b'), 32 * MIB, signal);
  controller.abort();
  budget.resize(first, 0);
  clock.advance(MAX_WAIT_MS);
  await Promise.all([
    assert.rejects(canceled, { name: 'AbortError' }),
    admitted,
    assert.rejects(expired, { status: 429 }),
  ]);
});

test('a client that does not read is disconnected, and sooner if others wait', async () => {
  for (const [wantedBytes, timeoutMs] of [
    [MIB, STALL_TIMEOUT_MS],
    [32 * MIB, CONTENDED_STALL_TIMEOUT_MS],
  ] as const) {
    const clock = new ManualClock();
    const budget = new ByteBudget(clock);
    const startMs = clock.nowMs;
    const disconnectedAfterMs: number[] = [];
    const stalled: Holder = {
      user: 'a',
      stalledMs: () => clock.nowMs - startMs,
      disconnect() {
        disconnectedAfterMs.push(stalled.stalledMs());
        budget.resize(stalled, 0);
      },
    };
    budget.resize(stalled, 32 * MIB);
    const admitted = budget.reserve(reader('b'), wantedBytes, signal);
    clock.advance(2 * STALL_TIMEOUT_MS);
    await admitted;
    assert.deepEqual(disconnectedAfterMs, [timeoutMs]);
  }
});
