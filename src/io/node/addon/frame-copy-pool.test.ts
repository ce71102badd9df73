import assert from 'node:assert/strict';
import test from 'node:test';
import { FrameCopyPool } from './frame-copy-pool.ts';

const source = Buffer.from(Array.from({ length: 70_000 }, (_, i) => i % 251));

test('copies frames of any size correctly', () => {
  const pool = new FrameCopyPool();
  for (const length of [0, 1, 2047, 2048, 4096, 4160, 4161, 20_000, 65_536, 65_537]) {
    assert.deepEqual(pool.copy(source, 7, 7 + length), source.subarray(7, 7 + length), `${length} bytes`);
  }
});

test('reuses released buffers and leaves unreleased ones intact', () => {
  const pool = new FrameCopyPool();
  const held = pool.copy(source, 0, 10_000);
  const released = pool.copy(source, 0, 10_000);
  const memory = released.buffer;
  assert.equal(pool.release(released), true);
  const next = pool.copy(source, 500, 12_000);
  assert.equal(next.buffer, memory);
  assert.notEqual(next.buffer, held.buffer);
  assert.deepEqual(held, source.subarray(0, 10_000));
});

test('ignores buffers that did not come from the pool', () => {
  const pool = new FrameCopyPool();
  // Node adds 64 bytes to the slabs of its shared pool.
  for (const length of [100, 4096, 8192, 8192 + 64, 65_536, 65_536 + 64])
    assert.equal(pool.release(Buffer.allocUnsafeSlow(length)), false);
  assert.equal(
    pool.release(pool.copy(source, 0, 100)),
    false,
    'small copies come from the shared Node.js pool',
  );
});

test('limits the number of idle buffers', () => {
  const pool = new FrameCopyPool();
  const firstRound = Array.from({ length: 100 }, () => pool.copy(source, 0, 60_000));
  for (const copy of firstRound) pool.release(copy);
  const allocations = new Set(firstRound.map((copy) => copy.buffer));
  const secondRound = Array.from({ length: 100 }, () => pool.copy(source, 0, 60_000));
  const reused = secondRound.filter((copy) => allocations.has(copy.buffer)).length;
  assert.equal(reused, 8, 'only eight 64 KiB buffers fit in 512 KiB');
});
