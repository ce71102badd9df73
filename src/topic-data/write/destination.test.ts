import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionForKey } from '../../client/producer/partitioner.ts';
import { type OutgoingRecord, placeRecord, toDestination, type WritePolicy } from './destination.ts';

const NOW_MS = Date.UTC(2026, 0, 31);
const DAY_MS = 86_400_000;
const KEY = Buffer.from('order-7');
const HASHED = partitionForKey(KEY, 3);
const OTHER = (HASHED + 1) % 3;
const CONFIGS = {
  'cleanup.policy': 'delete',
  'message.timestamp.type': 'CreateTime',
  'retention.ms': String(7 * DAY_MS),
};

function place(
  fields: Partial<OutgoingRecord>,
  policy: WritePolicy = {},
  configs: Readonly<Record<string, string>> = CONFIGS,
): OutgoingRecord {
  const record = { topic: 't', key: null, value: null, headers: [], ...fields };
  const entries = Object.entries(configs).map(([name, value]) => ({ name, value }));
  return placeRecord(record, toDestination(record.topic, 3, entries), policy, NOW_MS);
}

test('a partition is kept only if it exists and the key hashes to it, unless the user chooses', () => {
  assert.equal(place({ key: KEY, partition: HASHED }).partition, HASHED);
  assert.equal(place({ partition: OTHER }).partition, OTHER);
  for (const record of [{ key: KEY, partition: OTHER }, { partition: 3 }])
    assert.throws(() => place(record), { code: 'PARTITIONING_REQUIRED', message: /--partitioning key/ });
  assert.equal(place({ key: KEY, partition: OTHER }, { partitioning: 'keep' }).partition, OTHER);
  assert.equal(place({ key: KEY, partition: OTHER }, { partitioning: 'key' }).partition, undefined);
  assert.equal(place({ partition: 4 }, { partitioning: 'key' }).partition, 1);
});

test('a timestamp is kept only if retention would keep the record, unless the user chooses', () => {
  const old = { timestampMs: NOW_MS - 10 * DAY_MS };
  for (const timestampMs of [NOW_MS - 6 * DAY_MS, -1])
    assert.equal(place({ timestampMs }).timestampMs, timestampMs);
  for (const configs of [CONFIGS, { ...CONFIGS, 'cleanup.policy': 'compact,delete' }, {}])
    assert.throws(() => place(old, {}, configs), {
      code: 'TIMESTAMPS_REQUIRED',
      message: /--timestamps now/,
    });
  assert.throws(() => place({ timestampMs: NOW_MS - 60_000 }, {}, {}), /DescribeConfigs/);
  assert.equal(place({ timestampMs: NOW_MS - 1000 }, {}, {}).timestampMs, NOW_MS - 1000);
  for (const [name, value] of [
    ['retention.ms', '-1'],
    ['cleanup.policy', 'compact'],
    ['message.timestamp.type', 'LogAppendTime'],
  ] as const)
    assert.equal(place(old, {}, { ...CONFIGS, [name]: value }).timestampMs, old.timestampMs);
  assert.equal(place(old, { timestamps: 'keep' }).timestampMs, old.timestampMs);
  assert.equal(place(old, { timestamps: 'now' }).timestampMs, undefined);
  assert.throws(
    () => place({ timestampMs: NOW_MS / 1000 }, {}, { ...CONFIGS, 'retention.ms': '-1' }),
    /seconds/,
  );
});

test('an internal topic needs its own override', () => {
  assert.throws(() => place({ topic: '_schemas' }, { optionStyle: 'field' }), /allowInternal=true/);
  assert.equal(place({ topic: '_schemas' }, { allowInternal: true }).topic, '_schemas');
});
