import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from './random.ts';
import { SampledRate, SteadyRate } from './sampled-rate.ts';

test('a burst may use the quota of the entire window, and any excess is delayed', () => {
  const rate = new SampledRate(11, 1000);
  let nowMs = 5000;
  // The window is padded to ten seconds, which allows 100 units at 10 per second.
  for (let i = 0; i < 100; i++) rate.record(1, nowMs);
  assert.equal(rate.delayMs(10, nowMs), 0);
  rate.record(1, nowMs);
  assert.equal(rate.delayMs(10, nowMs), 100);
  nowMs += 100;
  assert.equal(rate.delayMs(10, nowMs), 0);
});

test('samples expire when they leave the window', () => {
  const rate = new SampledRate(3, 1000);
  rate.record(30, 0);
  assert.ok(rate.delayMs(1, 2999) > 0);
  assert.equal(rate.delayMs(1, 3000), 0);
  rate.record(2, 3000);
  assert.equal(rate.delayMs(1, 3000), 0);
});

test('a steady rate is the sum of the samples divided by the age of the oldest sample', () => {
  const rate = new SteadyRate(11, 1000);
  assert.equal(rate.perSecond(0), 0);
  rate.record(3000, 500);
  assert.equal(rate.perSecond(500), 3000, 'the elapsed time is at least one sample');
  rate.record(1000, 1400);
  assert.equal(rate.perSecond(2500), 2000);
  rate.record(4000, 4500);
  assert.equal(rate.perSecond(4500), 2000);
});

test('a steady rate ignores samples older than the window', () => {
  const rate = new SteadyRate(11, 1000);
  rate.record(50_000, 0);
  rate.record(1000, 5000);
  assert.equal(rate.perSecond(10_999), 51_000_000 / 10_999);
  assert.equal(rate.perSecond(11_000), 1_000_000 / 6000);
  assert.equal(rate.perSecond(16_000), 0);
});

test('delayMs returns the time until a steady rate is within the limit', () => {
  const rate = new SteadyRate(11, 1000);
  assert.equal(rate.delayMs(1000, 0), 0);
  rate.record(1000, 0);
  assert.equal(rate.delayMs(1000, 0), 0, 'a rate equal to the limit is allowed');
  rate.record(4000, 10);
  assert.equal(rate.delayMs(1000, 10), 4990);
  rate.record(1e6, 4000);
  assert.equal(rate.delayMs(1000, 4000), 11_000, 'the delay ends when the sample expires');
  assert.equal(rate.delayMs(0, 4000), 11_000);
  assert.equal(rate.delayMs(Number.POSITIVE_INFINITY, 4000), 0);
});

test('for random input, the rate exceeds the limit during the delay and is within it afterward', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Random(seed);
    const sampleMs = 1 + random.below(2000);
    const rate = new SteadyRate(1 + random.below(12), sampleMs);
    const limit = 1 + random.below(1e6);
    let nowMs = random.below(1e6);
    for (let i = 0; i < 50; i++) {
      nowMs += random.below(2 * sampleMs);
      rate.record(random.below(2) === 0 ? random.below(3 * limit) : random.below(100), nowMs);
      const waitMs = rate.delayMs(limit, nowMs);
      assert.equal(waitMs === 0, rate.perSecond(nowMs) <= limit * (1 + 1e-9), `seed ${seed}`);
      if (waitMs === 0 || random.below(3) > 0) continue;
      if (waitMs > 2)
        assert.ok(rate.perSecond(nowMs + waitMs - 1) > limit, `seed ${seed}: the delay was too long`);
      nowMs += Math.ceil(waitMs);
      assert.ok(rate.perSecond(nowMs) <= limit * (1 + 1e-9), `seed ${seed}: the delay was too short`);
    }
  }
});
