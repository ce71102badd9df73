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
  clock.advance(MIN_EPOCH_MS);
  assert.equal(await epochAfter(60, 60), 3);
  // The topic was recreated.
  const delayed = epochAfter(1, 1);
  assert.equal(epoch.current, 3);
  clock.advance(MIN_EPOCH_MS);
  assert.equal(await delayed, 4);
});

test("one leader's new records do not delay the backlog of another", async () => {
  const epoch = new SchemaEpoch(new ManualClock());
  await epoch.onFetch([{ topic: 't', partition: 0, nextOffset: 10, highWatermark: 1_000 }]);
  epoch.onLookup();
  void epoch.onFetch([{ topic: 't', partition: 1, nextOffset: 1, highWatermark: 1 }]);
  assert.equal(epoch.current, 2);
});

test('a share consumer is delayed only by fresh records', () => {
  const clock = new ManualClock();
  const epoch = new SchemaEpoch(clock);
  for (const ageMs of [60_000, 0]) {
    epoch.onLookup();
    void epoch.onShareFetch([clock.wallMs() - ageMs]);
    assert.equal(epoch.current, 1);
  }
});
