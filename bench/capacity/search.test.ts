import assert from 'node:assert/strict';
import test from 'node:test';
import { findCapacity, MAX_P99_MS, type Trial } from './search.ts';

const IDLE = { cpuUs: 1, busiestThreadUs: 1, generatorUtilization: 0.1, generatorPauseMs: 1 };

/** Models a server that misses the latency limit above `maxRate`. */
function serverOf(maxRate: number, overloaded: Partial<Trial> = {}): (rate: number) => Promise<Trial> {
  return (rate) =>
    Promise.resolve(
      rate <= maxRate
        ? { ...IDLE, recordsPerSecond: rate, p99Ms: 1 }
        : { ...IDLE, recordsPerSecond: maxRate, p99Ms: MAX_P99_MS, ...overloaded },
    );
}

test('the search ends within 5% below the capacity, from either side', async () => {
  for (const firstRate of [1_000, 9_000, 10_000, 10_001, 13_000, 150_000]) {
    const rate = (await findCapacity(firstRate, serverOf(10_000)))?.recordsPerSecond ?? 0;
    assert.ok(rate > 9_500 && rate <= 10_000, `found ${rate} from ${firstRate}`);
  }
});

test('the search gives up if every rate fails', async () => {
  assert.equal(await findCapacity(10_000, serverOf(0)), null);
});

test('the generator is the limit only if it fell behind while the server had time to spare', async () => {
  const isLimited = async (overloaded: Partial<Trial>): Promise<boolean | undefined> =>
    (await findCapacity(10_000, serverOf(10_000, overloaded)))?.isGeneratorLimited;
  assert.equal(await isLimited({}), false);
  assert.equal(await isLimited({ generatorUtilization: 1 }), true);
  assert.equal(await isLimited({ generatorPauseMs: MAX_P99_MS }), true);
  assert.equal(await isLimited({ generatorUtilization: 1, cpuUs: 100 }), false);
});
