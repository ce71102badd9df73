import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConnectionQuotas, type ConnectionQuotaSettings } from './connection-quotas.ts';

const UNLIMITED = 2_147_483_647;

function settings(overrides: Partial<ConnectionQuotaSettings> = {}): ConnectionQuotaSettings {
  return {
    maxConnections: UNLIMITED,
    maxRate: UNLIMITED,
    listeners: new Map(),
    maxPerAddress: UNLIMITED,
    maxPerAddressOverrides: new Map(),
    ...overrides,
  };
}

function createQuotas(
  overrides: Partial<ConnectionQuotaSettings>,
  interBrokerListener = 'INTERNAL',
): ConnectionQuotas {
  return new ConnectionQuotas({
    settings: settings(overrides),
    interBrokerListener,
    sampleCount: 11,
    sampleMs: 1000,
  });
}

const twoListeners = (maxConnections: number, maxRate = UNLIMITED) =>
  new Map([
    ['INTERNAL', { maxConnections, maxRate }],
    ['PUBLIC', { maxConnections, maxRate }],
  ]);

test('the per-IP limit is enforced, and an override takes precedence over it', () => {
  const quotas = createQuotas({ maxPerAddress: 1, maxPerAddressOverrides: new Map([['10.0.0.2', 2]]) });
  assert.deepEqual([quotas.add('A', '10.0.0.1'), quotas.add('A', '10.0.0.1')], [true, false]);
  assert.deepEqual(
    [1, 2, 3].map(() => quotas.add('A', '10.0.0.2')),
    [true, true, false],
  );
  quotas.remove('A', '10.0.0.1');
  quotas.remove('A', '10.0.0.1');
  assert.equal(quotas.add('A', '10.0.0.1'), true);
});

test('the broker-wide limit spans all listeners but exempts the inter-broker listener unless it is the only one', () => {
  const quotas = createQuotas({ maxConnections: 2, listeners: twoListeners(5) });
  quotas.add('PUBLIC', 'a');
  quotas.add('PUBLIC', 'a');
  assert.deepEqual([quotas.hasCapacity('PUBLIC'), quotas.hasCapacity('INTERNAL')], [false, true]);
  quotas.add('INTERNAL', 'b');
  assert.equal(quotas.excess, 1);
  const singleListener = createQuotas({
    maxConnections: 1,
    listeners: new Map([['INTERNAL', { maxConnections: 5, maxRate: 5 }]]),
  });
  singleListener.add('INTERNAL', 'b');
  assert.equal(singleListener.hasCapacity('INTERNAL'), false);
});

test('per-listener limits apply to every listener, including the inter-broker listener', () => {
  const quotas = createQuotas({ listeners: twoListeners(1) });
  quotas.add('PUBLIC', 'a');
  assert.deepEqual([quotas.hasCapacity('PUBLIC'), quotas.hasCapacity('INTERNAL')], [false, true]);
  quotas.add('INTERNAL', 'a');
  assert.equal(quotas.hasCapacity('INTERNAL'), false);
  quotas.configure(settings({ listeners: twoListeners(2) }));
  assert.equal(quotas.hasCapacity('PUBLIC'), true);
});

test('listener and broker rate limits delay new connections by at most one second', () => {
  const quotas = createQuotas({ maxRate: 2, listeners: twoListeners(UNLIMITED, 1) });
  // The rate is averaged over ten seconds, so a limit of one per second allows a burst of ten.
  for (let i = 0; i < 10; i++) assert.equal(quotas.recordConnection('PUBLIC', 0), 0);
  assert.equal(quotas.recordConnection('PUBLIC', 0), 1000);
  for (let i = 0; i < 10; i++)
    assert.equal(quotas.recordConnection('INTERNAL', 0), 0, 'only the listener rate applies');
});
