import assert from 'node:assert/strict';
import { batchOf, BrokerHarness, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

testInEnvs(
  'a topic with preallocated segments can be written, rolled and read across restarts',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const configs = { preallocate: 'true', 'internal.segment.bytes': '20000' };
    await harness.createTopic('t', 1, configs);
    const values = Array.from({ length: 60 }, (_, i) => `${i}`.repeat(500).slice(0, 1000));
    for (let round = 0; round < 2; round++) {
      for (const value of values.slice(round * 30, round * 30 + 30))
        await harness.produce('t', batchOf([value]));
      const fetched: string[] = [];
      for (let offset = 0; offset < (round + 1) * 30; offset = fetched.length) {
        const { records } = await harness.fetch('t', offset);
        fetched.push(...valuesOf(recordsIn(records, offset)));
      }
      assert.deepEqual(fetched, values.slice(0, (round + 1) * 30));
      await harness.restart();
    }
    assert.equal((await harness.fetch('t', 60)).errorCode, 0);
  },
);
