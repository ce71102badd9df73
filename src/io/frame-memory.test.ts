import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { FrameMemory } from './frame-memory.ts';

test('reuses a large buffer for frames of the same size class until the pool goes idle', () => {
  const clock = new VirtualClock();
  const memory = new FrameMemory(clock);
  const first = memory.take(1_000_000);
  assert.equal(first.length, 1 << 20);
  memory.give(first.subarray(70, 999_000));
  assert.notEqual(memory.take(300_000).buffer, first.buffer, 'different size class');
  const again = memory.take(1 << 20);
  assert.equal(again.buffer, first.buffer);
  assert.notEqual(memory.take(1 << 20).buffer, first.buffer, 'the buffer is still in use');

  memory.give(again);
  clock.runUntil(900);
  memory.give(memory.take(200_000));
  clock.runUntil(1800);
  assert.equal(memory.take(1 << 20).buffer, first.buffer);
  memory.give(again);
  clock.runUntil(5000);
  assert.notEqual(memory.take(1 << 20).buffer, first.buffer, 'the pool was idle for over a second');
});

test('does not pool very small or very large frames, and keeps at most 32 MB', () => {
  const memory = new FrameMemory(new VirtualClock());
  for (const lengthBytes of [0, 1, 1000, 4095, 4_194_305]) {
    const taken = memory.take(lengthBytes);
    assert.equal(taken.length, lengthBytes);
    memory.give(taken);
    if (lengthBytes > 0) assert.notEqual(memory.take(lengthBytes).buffer, taken.buffer);
  }
  memory.give(Buffer.from('a slice of the shared Node.js buffer pool'));
  const taken = Array.from({ length: 40 }, () => memory.take(1_000_000));
  for (const one of taken) memory.give(one);
  const known = new Set(taken.map(({ buffer }) => buffer));
  const again = Array.from({ length: 40 }, () => memory.take(1_000_000));
  assert.equal(again.filter(({ buffer }) => known.has(buffer)).length, 32);
});
