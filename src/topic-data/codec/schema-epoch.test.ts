import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../test/broker/helpers/manual-clock.ts';
import { MIN_EPOCH_MS, SchemaEpoch } from './schema-epoch.ts';

test('only records that may be newer than the lookups start an epoch, at a bounded rate', async () => {
  const clock = new ManualClock();
  const epoch = new SchemaEpoch(clock);
  const epochAfter = async (nextOffset: number, highWatermark: number): Promise<number> => {
    await epoch.onFetch([{ topic: 't', partition: 0, nextOffset, highWatermark }]);
    epoch.onLookup();
    return epoch.current;
  };
  assert.equal(await epochAfter(10, 30), 1);
  assert.equal(await epochAfter(30, 50), 1);
  assert.equal(await epochAfter(40, 50), 2);
  // The topic was recreated.
  const delayed = epochAfter(1, 1);
  assert.equal(epoch.current, 2);
  clock.advance(MIN_EPOCH_MS);
  assert.equal(await delayed, 3);
});
