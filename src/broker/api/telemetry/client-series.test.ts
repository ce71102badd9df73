import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ClientSeries,
  DELTA_RETENTION_MS,
  MAX_POINTS_PER_PUSH,
  MAX_SERIES_PER_CLIENT,
} from './client-series.ts';
import { decodeMetrics } from './otlp.ts';
import { encodePoints, type TestPoint } from './testing/payloads.ts';

function push(store: ClientSeries, points: readonly TestPoint[], instanceId = 'a', nowMs = 0): void {
  const pushed = decodeMetrics(encodePoints(points));
  assert.ok(typeof pushed !== 'string');
  const client = { instanceId, clientId: 'c'.repeat(5000), softwareName: '', softwareVersion: '' };
  store.record(client, pushed, nowMs, nowMs + 100);
}

function lines(store: ClientSeries): string[] {
  return store
    .clients()
    .flatMap(({ series }) => [...series.values()])
    .map(({ name, kind, labels, value }) =>
      [kind, name, ...labels.map((pair) => pair.join('=')), value].join(' '),
    );
}

test('deltas are added up, and gauges and cumulative sums are replaced', () => {
  const store = new ClientSeries(10);
  for (const value of [3, 4])
    push(store, [
      { name: 'delta.total', type: 'delta', value },
      { name: 'cumulative', type: 'cumulative', value },
      { name: 'up.down', type: 'up-down', value: -value },
      { name: 'delta.total', value },
    ]);
  assert.deepEqual(lines(store), [
    'counter kafka_client_delta_total 7',
    'counter kafka_client_cumulative_total 4',
    'gauge kafka_client_up_down -7',
    'gauge kafka_client_delta_total_value 4',
  ]);
});

test('an omitted gauge is removed immediately, and an omitted delta sum after an hour', () => {
  const store = new ClientSeries(10);
  push(store, [
    { name: 'sum', type: 'delta', value: 1 },
    { name: 'gauge', value: 1 },
  ]);
  push(store, [], 'a', DELTA_RETENTION_MS - 1);
  assert.deepEqual(lines(store), ['counter kafka_client_sum_total 1']);
  push(store, [], 'a', DELTA_RETENTION_MS);
  assert.deepEqual([store.size, store.clients()], [0, []]);
});

test('names and labels are made valid, and equivalent label sets are one series', () => {
  const store = new ClientSeries(10);
  push(store, [
    { name: 'x{y} 1\né', value: 1, attributes: { __name__: 'a', client_id: 'b', '1': 'c', '': 'd' } },
    { name: 'same', value: 1, attributes: { a: '1', 'b.c': '2' } },
    { name: 'same', value: 2, attributes: { 'b-c': '2', a: '1', empty: '' } },
  ]);
  assert.deepEqual(lines(store), [
    'gauge kafka_client_x_y__1__ exported_=d exported_1=c exported___name__=a exported_client_id=b 1',
    'gauge kafka_client_same a=1 b_c=2 2',
  ]);
  assert.equal(store.clients()[0]?.clientId.length, 255);
});

test('invalid and unsupported points are counted and change nothing', () => {
  const store = new ClientSeries(10);
  push(store, [{ name: 'sum', type: 'delta', value: 1 }]);
  const invalid: TestPoint[] = [
    ...[-1, Number.NaN, Infinity].map((value) => ({ name: 'sum', type: 'delta' as const, value })),
    { name: '', value: 1 },
    { name: 'n'.repeat(201), value: 1 },
    { name: 'n', value: 1, attributes: { 'a.b': '1', a_b: '2' } },
    { name: 'n', value: 1, attributes: { a: 'v'.repeat(512) } },
    {
      name: 'n',
      value: 1,
      attributes: Object.fromEntries(Array.from({ length: 17 }, (_, i) => [`k${i}`, 'v'])),
    },
  ];
  push(store, [...invalid, { name: 'h', type: 'histogram', value: 1 }]);
  assert.deepEqual(lines(store), ['counter kafka_client_sum_total 1']);
  assert.deepEqual(
    [store.dropped.get('invalid'), store.dropped.get('unsupported_type')],
    [invalid.length, 1],
  );
});

test('the points of a push beyond the limit are dropped, even if they belong to one series', () => {
  const store = new ClientSeries(10);
  const point: TestPoint = { name: 'sum', type: 'delta', value: 1 };
  push(
    store,
    Array.from({ length: MAX_POINTS_PER_PUSH + 3 }, () => point),
  );
  assert.deepEqual(lines(store), [`counter kafka_client_sum_total ${MAX_POINTS_PER_PUSH}`]);
  assert.equal(store.dropped.get('client_limit'), 3);
});

test('at the limits, new series are dropped until others expire', () => {
  const store = new ClientSeries(MAX_SERIES_PER_CLIENT + 2);
  const gauges = (count: number, value = 1) =>
    Array.from({ length: count }, (_, i) => ({ name: `g${i}`, value }));
  push(store, gauges(MAX_SERIES_PER_CLIENT + 3));
  push(store, gauges(3), 'b', 50);
  push(store, gauges(3, 2), 'b', 50);
  push(store, gauges(3), 'c', 50);
  assert.deepEqual([store.dropped.get('client_limit'), store.dropped.get('broker_limit')], [3, 5]);
  assert.equal(store.clients().length, 2);
  store.expire(100);
  assert.deepEqual(lines(store), ['gauge kafka_client_g0 2', 'gauge kafka_client_g1 2']);
  push(store, gauges(3), 'c', 100);
  assert.equal(store.size, 5);
});
