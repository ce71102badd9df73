import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../../../test/broker/helpers/manual-clock.ts';
import { nullLogger } from '../../base/logger.ts';
import { TimerWheel } from '../../base/timer-wheel.ts';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { ConnectionAdmission } from './connection-admission.ts';
import { IpConnectionRates } from './ip-connection-rates.ts';
import { ConnectionQuotas } from './connection-quotas.ts';
import { Connection } from './connection.ts';
import { Counters } from '../counters.ts';
import { DispatchTable } from '../dispatch-table.ts';

const UNLIMITED = 2_147_483_647;
const HOSTS = new Map([
  ['localhost', '127.0.0.1'],
  ['127.0.0.1', '127.0.0.1'],
  ['0:0:0:0:0:0:0:1', '::1'],
]);

/** Creates rates whose host lookups complete when `resolveHosts` is called. */
function createRates() {
  let image = MetadataImage.EMPTY;
  const lookups: (() => void)[] = [];
  const rates = new IpConnectionRates((host, done) => lookups.push(() => done(HOSTS.get(host) ?? null)));
  return {
    rates,
    set: (ip: string | null, value: number | null): void => {
      const delta = new MetadataDelta(image);
      const entity = [{ entityType: 'ip', entityName: ip }];
      const quota = { entity, key: 'connection_creation_rate', value: value ?? 0, remove: value === null };
      delta.replay(metadataRecord('ClientQuotaRecord', quota));
      image = delta.apply(image.provenance);
      rates.applyDelta(delta, image);
    },
    resolveHosts: (): void => {
      for (const complete of lookups.splice(0)) complete();
    },
  };
}

test('an address uses the lowest quota among the hosts that resolve to it, or else the default quota', () => {
  const { rates, set, resolveHosts } = createRates();
  assert.equal(rates.quotaFor('127.0.0.1'), null);
  set(null, 50);
  set('localhost', 5);
  set('127.0.0.1', 7);
  set('0:0:0:0:0:0:0:1', 9);
  set('unknown.example', 1);
  assert.equal(rates.quotaFor('127.0.0.1'), 50, 'the host is not resolved yet');
  resolveHosts();
  assert.deepEqual(
    [rates.quotaFor('127.0.0.1'), rates.quotaFor('::1'), rates.quotaFor('10.0.0.1')],
    [5, 9, 50],
  );
  set('localhost', null);
  assert.equal(rates.quotaFor('127.0.0.1'), 7);
  set('127.0.0.1', 8);
  assert.equal(rates.quotaFor('127.0.0.1'), 8);
  set('127.0.0.1', null);
  set(null, null);
  assert.equal(rates.quotaFor('127.0.0.1'), null);
  set('localhost', 5);
  set('localhost', null);
  resolveHosts();
  assert.equal(rates.quotaFor('127.0.0.1'), null, 'the quota was removed before the host was resolved');
});

test("connections over their IP's rate quota are closed after a delay while other IPs are admitted", () => {
  const clock = new ManualClock();
  const { rates, set, resolveHosts } = createRates();
  set('127.0.0.1', 1);
  resolveHosts();
  const settings = {
    maxConnections: UNLIMITED,
    maxRate: UNLIMITED,
    listeners: new Map(),
    maxPerAddress: UNLIMITED,
    maxPerAddressOverrides: new Map(),
    addressRates: rates,
  };
  const quotas = new ConnectionQuotas({
    settings,
    interBrokerListener: null,
    sampleCount: 11,
    sampleMs: 1000,
  });
  const monotonicMs = () => clock.monotonicMs();
  const table = new DispatchTable({ counters: new Counters(), monotonicMs, requestTimeoutMs: 30_000 });
  const admitted: number[] = [];
  const closed: number[] = [];
  const admission = new ConnectionAdmission({
    quotas,
    timerWheel: new TimerWheel(clock),
    monotonicMs,
    setAccepting: () => assert.fail('the listener must keep accepting'),
    admit: ({ id }) => admitted.push(id),
    reject: () => assert.fail('no address exceeds its connection limit'),
    network: { close: (id) => closed.push(id) },
    peerLogger: nullLogger,
  });
  const connect = (id: number, host: string) => {
    const connection = new Connection(id, 'PLAINTEXT', { host, port: 1 }, table, clock.monotonicMs());
    admission.onOpened(connection);
    return connection;
  };
  for (let id = 0; id < 10; id++) connect(id, '127.0.0.1');
  assert.equal(admitted.length, 10, 'the rate is averaged over ten seconds, which allows a burst of ten');
  const throttled = [10, 11].map((id) => connect(id, '127.0.0.1'));
  connect(12, '::1');
  assert.deepEqual([admitted.length, closed], [11, []]);
  admission.onClosed(throttled[0] as Connection);
  clock.advance(1001);
  assert.deepEqual(closed, [11], 'connection 10 had already closed');
  clock.advance(11_000);
  connect(13, '127.0.0.1');
  assert.equal(admitted.at(-1), 13);
});
