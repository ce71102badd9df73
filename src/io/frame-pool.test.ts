import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { FramePool } from './frame-pool.ts';

test('reuses a large buffer for frames of the same size class until the pool goes idle', () => {
  const clock = new VirtualClock();
  const pool = new FramePool(clock);
  const first = pool.acquire(1_000_000);
  assert.equal(first.length, 1 << 20);
  pool.release(first.subarray(70, 999_000));
  assert.notEqual(pool.acquire(300_000).buffer, first.buffer, 'different size class');
  const reacquired = pool.acquire(1 << 20);
  assert.equal(reacquired.buffer, first.buffer);
  assert.notEqual(pool.acquire(1 << 20).buffer, first.buffer, 'the buffer is still in use');

  pool.release(reacquired);
  clock.runUntil(900);
  pool.release(pool.acquire(200_000));
  clock.runUntil(1800);
  assert.equal(pool.acquire(1 << 20).buffer, first.buffer);
  pool.release(reacquired);
  clock.runUntil(5000);
  assert.notEqual(pool.acquire(1 << 20).buffer, first.buffer, 'the pool was idle for over a second');
});

test('does not pool very small or very large frames, and keeps at most 32 MiB', () => {
  const pool = new FramePool(new VirtualClock());
  for (const lengthBytes of [0, 1, 1000, 4095, 4_194_305]) {
    const acquired = pool.acquire(lengthBytes);
    assert.equal(acquired.length, lengthBytes);
    pool.release(acquired);
    if (lengthBytes > 0) assert.notEqual(pool.acquire(lengthBytes).buffer, acquired.buffer);
  }
  pool.release(Buffer.from('a slice of the shared Node.js buffer pool'));
  const acquired = Array.from({ length: 40 }, () => pool.acquire(1_000_000));
  for (const buffer of acquired) pool.release(buffer);
  assert.equal(acquired.filter(({ buffer }) => buffer.byteLength === 0).length, 8, 'the rest is freed');
  const known = new Set(acquired.map(({ buffer }) => buffer));
  const reacquired = Array.from({ length: 40 }, () => pool.acquire(1_000_000));
  assert.equal(reacquired.filter(({ buffer }) => known.has(buffer)).length, 32);
});

test('never reuses memory that it did not allocate', () => {
  const pool = new FramePool(new VirtualClock());
  for (const extraBytes of [0, 32, 64]) {
    const foreign = Buffer.allocUnsafeSlow(8192 + extraBytes);
    pool.release(foreign.subarray(0, 100));
    assert.notEqual(pool.acquire(8192).buffer, foreign.buffer);
  }
});

test('does not free a chunk that shares its memory', () => {
  const slab = Buffer.alloc(65_536, 1);
  new FramePool(new VirtualClock()).freeChunk(slab.subarray(0, 1000));
  assert.equal(slab.at(-1), 1);
});
