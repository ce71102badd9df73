import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ClientTraffic, LumpedTopic } from '../../protocol/extensions/client-traffic.ts';
import { type ConnectionInfo, RequestContext, type ResponseSink } from '../request-context.ts';
import { TrafficAccounting } from './traffic-accounting.ts';

const MAX_BYTES = 128 * 1024;

function connect(principal = 'User:a'): ConnectionInfo {
  const software = { clientSoftwareName: '', clientSoftwareVersion: '' };
  return { id: 1, listener: 'L', peerHost: 'h', principal, isReplica: false, onClosed: null, ...software };
}

function produce(
  traffic: TrafficAccounting,
  { connection = connect(), clientId = 'app', topic = 't', bytes = 100, nowMs = 0 },
): void {
  const header = { apiKey: 0, apiVersion: 9, correlationId: 1, clientId };
  const context = new RequestContext({} as ResponseSink, {
    ...header,
    connection,
    requestBytes: bytes - 4,
    receivedMs: nowMs,
    deadlineMs: nowMs,
  });
  traffic.recordTopic(context, topic, bytes, 0);
  traffic.recordRequest(context, 0, nowMs);
}

function bytesIn(entries: readonly Pick<ClientTraffic, 'counts'>[]): number {
  return entries.reduce((sum, { counts }) => sum + counts.bytesIn, 0);
}

test('a report covers entire buckets, states their length, and drops counts after a minute', () => {
  const traffic = new TrafficAccounting(MAX_BYTES, 0);
  const connection = connect();
  const report = (windowMs: number, nowMs: number): number[] => {
    const result = traffic.report(windowMs, nowMs, () => true);
    return [
      result.windowMs,
      bytesIn(result.clients),
      bytesIn(result.clients.flatMap(({ topics }) => topics)),
    ];
  };
  produce(traffic, { connection, bytes: 100, nowMs: 1_000 });
  assert.deepEqual(report(15_000, 2_000), [2_000, 100, 100]);
  produce(traffic, { connection, bytes: 20, nowMs: 21_000 });
  assert.deepEqual(report(1_000, 22_000), [2_000, 20, 20]);
  assert.deepEqual(report(15_000, 22_000), [17_000, 20, 20]);
  assert.deepEqual(report(2 ** 31 - 1, 64_000), [64_000, 120, 120]);
  assert.deepEqual(report(60_000, 65_000), [60_000, 20, 20]);
  produce(traffic, { connection, bytes: 7, nowMs: 3_600_000 });
  assert.deepEqual(report(60_000, 3_601_000), [61_000, 7, 7]);
});

const CHURN = {
  'client IDs': (i: number) => ({ clientId: `once-${i}` }),
  'long client IDs': (i: number) => ({ clientId: `${i}`.padEnd(3_000, '\uFFFD') }),
  topics: (i: number) => ({ topic: `once-${i}` }),
  'principals and topics': (i: number) => ({ connection: connect(`User:${i}`), topic: `once-${i}` }),
};

for (const [name, churn] of Object.entries(CHURN)) {
  test(`churn of ${name} stays within the limit, keeps the busiest client and loses no bytes`, () => {
    const traffic = new TrafficAccounting(MAX_BYTES, 0);
    const connection = connect();
    for (let i = 0; i < 2_000; i++) {
      if (i % 5 === 0) produce(traffic, { connection, clientId: 'busy', nowMs: 10 * i });
      produce(traffic, { ...churn(i), nowMs: 10 * i });
    }
    const { clients } = traffic.report(60_000, 20_000, () => true);
    const topics = clients.flatMap((client) => client.topics);
    const nameBytes = clients.reduce((sum, { clientId }) => sum + 4 * (clientId?.length ?? 0), 0);
    assert.ok(1_000 * (clients.length + topics.length) + nameBytes <= MAX_BYTES);
    assert.deepEqual([bytesIn(clients), bytesIn(topics)], [240_000, 240_000]);
    assert.equal(bytesIn(clients.filter(({ clientId }) => clientId === 'busy')), 40_000);
    assert.equal(
      topics.some((topic) => topic.name === LumpedTopic.EVICTED),
      name.endsWith('topics'),
    );
    assert.equal(
      clients.some(({ principal }) => principal === null),
      name.startsWith('principals'),
    );
  });
}

test('a busy client that arrives at a full table is not evicted by churn forever', () => {
  const traffic = new TrafficAccounting(MAX_BYTES, 0);
  for (let i = 0; i < 50; i++) produce(traffic, { clientId: `old-${i}`, bytes: 10_000 });
  for (let i = 0; i < 3_000; i++) produce(traffic, { clientId: i % 15 === 0 ? 'new' : `once-${i}` });
  const { clients } = traffic.report(60_000, 1, () => true);
  assert.ok(bytesIn(clients.filter(({ clientId }) => clientId === 'new')) > 15_000);
});
