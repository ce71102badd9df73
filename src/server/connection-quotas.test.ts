import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConnectionQuotas, type ConnectionQuotaSettings } from './connection-quotas.ts';

const UNLIMITED = 2_147_483_647;

function settings(changes: Partial<ConnectionQuotaSettings> = {}): ConnectionQuotaSettings {
  return {
    maxConnections: UNLIMITED,
    maxRate: UNLIMITED,
    listeners: new Map(),
    maxPerAddress: UNLIMITED,
    maxOfAddress: new Map(),
    ...changes,
  };
}

function quotas(
  changes: Partial<ConnectionQuotaSettings>,
  interBrokerListener = 'INTERNAL',
): ConnectionQuotas {
  return new ConnectionQuotas({
    settings: settings(changes),
    interBrokerListener,
    sampleCount: 11,
    sampleMs: 1000,
  });
}

const two = (maxConnections: number, maxRate = UNLIMITED) =>
  new Map([
    ['INTERNAL', { maxConnections, maxRate }],
    ['PUBLIC', { maxConnections, maxRate }],
  ]);

test('the per-IP limit is enforced, and an override takes precedence over it', () => {
  const counts = quotas({ maxPerAddress: 1, maxOfAddress: new Map([['10.0.0.2', 2]]) });
  assert.deepEqual([counts.add('A', '10.0.0.1'), counts.add('A', '10.0.0.1')], [true, false]);
  assert.deepEqual(
    [1, 2, 3].map(() => counts.add('A', '10.0.0.2')),
    [true, true, false],
  );
  counts.remove('A', '10.0.0.1');
  counts.remove('A', '10.0.0.1');
  assert.equal(counts.add('A', '10.0.0.1'), true);
});

test('the broker-wide limit spans all listeners but exempts the inter-broker listener unless it is the only one', () => {
  const counts = quotas({ maxConnections: 2, listeners: two(5) });
  counts.add('PUBLIC', 'a');
  counts.add('PUBLIC', 'a');
  assert.deepEqual([counts.hasPlace('PUBLIC'), counts.hasPlace('INTERNAL')], [false, true]);
  counts.add('INTERNAL', 'b');
  assert.equal(counts.excess, 1);
  const alone = quotas({
    maxConnections: 1,
    listeners: new Map([['INTERNAL', { maxConnections: 5, maxRate: 5 }]]),
  });
  alone.add('INTERNAL', 'b');
  assert.equal(alone.hasPlace('INTERNAL'), false);
});

test('per-listener limits apply to every listener, including the inter-broker listener', () => {
  const counts = quotas({ listeners: two(1) });
  counts.add('PUBLIC', 'a');
  assert.deepEqual([counts.hasPlace('PUBLIC'), counts.hasPlace('INTERNAL')], [false, true]);
  counts.add('INTERNAL', 'a');
  assert.equal(counts.hasPlace('INTERNAL'), false);
  counts.configure(settings({ listeners: two(2) }));
  assert.equal(counts.hasPlace('PUBLIC'), true);
});

test('listener and broker rate limits delay new connections by at most one second', () => {
  const counts = quotas({ maxRate: 2, listeners: two(UNLIMITED, 1) });
  for (let i = 0; i < 10; i++) assert.equal(counts.delayMs('PUBLIC', 0), 0);
  assert.equal(counts.delayMs('PUBLIC', 0), 1000);
  for (let i = 0; i < 10; i++)
    assert.equal(counts.delayMs('INTERNAL', 0), 0, 'only the listener rate applies');
});
