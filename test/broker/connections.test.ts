import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogFields, Logger } from '../../src/base/logger.ts';
import { TimerWheel } from '../../src/base/timer-wheel.ts';
import { ConnectionQuotas } from '../../src/server/connections/connection-quotas.ts';
import { ConnectionManager } from '../../src/server/connections/connection-manager.ts';
import { Counters } from '../../src/server/counters.ts';
import { type ApiHandler, api, DispatchTable } from '../../src/server/dispatch-table.ts';
import type { RequestContext } from '../../src/server/request-context.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { HeartbeatRequest, HeartbeatResponse } from '../../src/protocol/messages/heartbeat.ts';
import { ProduceRequest, ProduceResponse } from '../../src/protocol/messages/produce.ts';
import { expectErrors, reportLog } from '../harness/error-guard.ts';
import { FakeNetwork } from './helpers/fake-network.ts';
import { ManualClock } from './helpers/manual-clock.ts';

function recordingLogger() {
  const lines: { level: string; message: string; fields: LogFields | undefined }[] = [];
  const write = (level: string) => (message: string, fields?: LogFields) => {
    lines.push({ level, message, fields });
    reportLog(level, message, fields);
  };
  const logger: Logger = {
    debug: write('debug'),
    info: write('info'),
    warn: write('warn'),
    error: write('error'),
    child: () => logger,
  };
  return { logger, lines };
}

function createQuotas(): ConnectionQuotas {
  const settings = {
    maxConnections: 10,
    maxRate: 1000,
    listeners: new Map(),
    maxPerAddress: 10,
    maxPerAddressOverrides: new Map(),
  };
  return new ConnectionQuotas({ settings, interBrokerListener: null, sampleCount: 11, sampleMs: 1000 });
}

/**
 * Creates a connection manager with Heartbeat as a serial API and Produce as an overlapping API. The
 * Heartbeat handler responds to group ID `immediate` and throws for `throws`. All other requests stay pending
 * until the test responds.
 */
function createFixture(maxRetainedBytes = 1 << 20) {
  const clock = new ManualClock();
  const network = new FakeNetwork();
  const timerWheel = new TimerWheel(clock);
  const counters = new Counters();
  const { logger, lines } = recordingLogger();
  const monotonicMs = () => clock.monotonicMs();
  const table = new DispatchTable({ counters, monotonicMs, requestTimeoutMs: 30_000 });
  const serial: RequestContext<{ errorCode: number }>[] = [];
  const overlapping: { context: RequestContext; records: Buffer }[] = [];
  const handlers: ApiHandler[] = [
    api({
      apiKey: ApiKey.HEARTBEAT,
      minVersion: 0,
      maxVersion: 4,
      request: HeartbeatRequest,
      response: HeartbeatResponse,
      handle(context, request) {
        if (request.groupId === 'throws') throw new Error('simulated handler bug');
        serial.push(context);
        if (request.groupId === 'immediate') context.respond({ errorCode: 0 });
      },
    }),
    api({
      apiKey: ApiKey.PRODUCE,
      minVersion: 3,
      maxVersion: 13,
      request: ProduceRequest,
      response: ProduceResponse,
      overlaps: true,
      keepsFrame: true,
      handle(context, request) {
        const records = request.topicData[0]?.partitionData[0]?.records ?? Buffer.alloc(0);
        overlapping.push({ context, records });
      },
    }),
  ];
  for (const handler of handlers) table.add(handler);
  const budget = { maxBytes: 1 << 20, usedBytes: 0 };
  const connections = new ConnectionManager({
    network,
    timerWheel,
    monotonicMs,
    dispatcher: table,
    counters,
    logger,
    peerLogger: logger,
    maxRetainedBytes,
    budget,
    maxIdleMs: 600_000,
    quotas: createQuotas(),
    setAccepting() {},
    cork() {},
    uncork() {},
  });
  connections.serve();
  const handler = connections.handlerFor('PLAINTEXT');
  return {
    clock,
    network,
    counters,
    lines,
    connections,
    serial,
    overlapping,
    budget,
    open: () => network.open(handler),
  };
}

function heartbeat(connection: number, correlationId: number, groupId: string) {
  const parts = encodeRequest({ request: HeartbeatRequest }, 4, correlationId, 'c', {
    groupId,
    generationId: 1,
    memberId: 'm',
  });
  return { connection, bytes: (parts[0] as Buffer).subarray(4) };
}

function produce(connection: number, correlationId: number, records: Buffer) {
  const parts = encodeRequest({ request: ProduceRequest }, 9, correlationId, 'c', {
    acks: 1,
    timeoutMs: 1000,
    topicData: [{ name: 't', partitionData: [{ index: 0, records }] }],
  });
  return { connection, bytes: Buffer.concat(parts as Buffer[]).subarray(4) };
}

function correlationIdsOf(sent: readonly Buffer[]): number[] {
  const bytes = Buffer.concat(sent);
  const ids: number[] = [];
  for (let position = 0; position < bytes.length; position += 4 + bytes.readInt32BE(position)) {
    ids.push(bytes.readInt32BE(position + 4));
  }
  return ids;
}

const produceResponse = { responses: [] };

test('a serial request mutes the connection and blocks the next request until it completes', () => {
  const { network, serial, open } = createFixture();
  const id = open();
  network.wakeUp([heartbeat(id, 1, 'slow'), heartbeat(id, 2, 'immediate'), heartbeat(id, 3, 'immediate')]);
  assert.equal(serial.length, 1);
  assert.equal(network.stateOf(id).credits, 0);
  serial[0]?.respond({ errorCode: 0 });
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1, 2, 3]);
  assert.ok(network.stateOf(id).credits > 0);
});

test('overlapping requests are handled concurrently, and responses are sent in request order', () => {
  const { network, overlapping, open } = createFixture();
  const id = open();
  network.wakeUp([1, 2, 3].map((n) => produce(id, n, Buffer.from(`records ${n}`))));
  assert.equal(overlapping.length, 3);
  overlapping[2]?.context.respond(produceResponse);
  overlapping[1]?.context.respond(produceResponse);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), []);
  overlapping[0]?.context.respond(produceResponse);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1, 2, 3]);
});

test('a serial request waits for all earlier overlapping requests', () => {
  const { network, overlapping, serial, open } = createFixture();
  const id = open();
  network.wakeUp([
    produce(id, 1, Buffer.from('x')),
    heartbeat(id, 2, 'immediate'),
    produce(id, 3, Buffer.from('y')),
  ]);
  assert.equal(overlapping.length, 1);
  assert.equal(serial.length, 0);
  overlapping[0]?.context.respond(produceResponse);
  assert.equal(serial.length, 1);
  assert.equal(overlapping.length, 2);
  overlapping[1]?.context.respond(produceResponse);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1, 2, 3]);
});

test('a handler that keeps its frame can read the records after the receive buffer is overwritten', () => {
  const { network, overlapping, open } = createFixture();
  const id = open();
  network.wakeUp([heartbeat(id, 1, 'slow'), produce(id, 2, Buffer.from('second'))]);
  network.wakeUp([]);
  const other = open();
  network.wakeUp([produce(other, 3, Buffer.from('third'))]);
  assert.equal(overlapping[0]?.records.toString(), 'third');
});

test('a slow request does not block other connections', () => {
  const { network, open } = createFixture();
  const slow = open();
  const quick = open();
  network.wakeUp([heartbeat(slow, 1, 'slow'), heartbeat(quick, 7, 'immediate')]);
  assert.deepEqual(correlationIdsOf(network.stateOf(slow).sent), []);
  assert.deepEqual(correlationIdsOf(network.stateOf(quick).sent), [7]);
});

test('a handler that throws closes only its own connection and logs one error', () => {
  expectErrors('request.handler_failed');
  const { network, counters, lines, open } = createFixture();
  const bad = open();
  const good = open();
  network.wakeUp([
    heartbeat(bad, 0, 'immediate'),
    heartbeat(bad, 1, 'throws'),
    heartbeat(bad, 2, 'immediate'),
    heartbeat(good, 3, 'immediate'),
  ]);
  assert.equal(network.stateOf(bad).closed, 'drain');
  assert.deepEqual(correlationIdsOf(network.stateOf(bad).sent), [0]);
  assert.deepEqual(correlationIdsOf(network.stateOf(good).sent), [3]);
  assert.equal(counters.handlerFailures, 1);
  assert.equal(lines.filter(({ level }) => level === 'error').length, 1);
});

test('a malformed request closes the connection and logs one line', () => {
  const header = (apiKey: number, version: number) => {
    const bytes = Buffer.alloc(10);
    bytes.writeInt16BE(apiKey, 0);
    bytes.writeInt16BE(version, 2);
    bytes.writeInt16BE(-1, 8);
    return bytes;
  };
  const validFrame = heartbeat(0, 1, 'immediate').bytes;
  const cases: [string, Buffer][] = [
    ['an empty frame', Buffer.alloc(0)],
    ['a partial header', Buffer.alloc(9)],
    ['an unknown API key', header(999, 0)],
    ['a negative API key', header(-1, 0)],
    ['an API without a handler', header(3, 0)],
    ['a version above the maximum', header(ApiKey.HEARTBEAT, 5)],
    ['a version below the minimum', header(ApiKey.PRODUCE, 2)],
    ['a truncated body', validFrame.subarray(0, validFrame.length - 3)],
    ['a client ID longer than the frame', Buffer.from('000c0000000000017fff', 'hex')],
  ];
  for (const [description, bytes] of cases) {
    const { network, counters, lines, serial, open } = createFixture();
    const id = open();
    const other = open();
    network.wakeUp([{ connection: id, bytes }, heartbeat(other, 9, 'immediate')]);
    assert.equal(network.stateOf(id).closed, 'drain', description);
    assert.equal(counters.malformedFrames, 1, description);
    assert.equal(lines.length, 1, description);
    assert.equal(serial.length, 1, description);
    assert.deepEqual(correlationIdsOf(network.stateOf(other).sent), [9], description);
  }
});

test('a request truncated at any length closes the connection', () => {
  const validFrame = produce(0, 1, Buffer.from('some records')).bytes;
  for (let length = 0; length < validFrame.length; length++) {
    const { network, counters, overlapping, open } = createFixture();
    const id = open();
    network.wakeUp([{ connection: id, bytes: validFrame.subarray(0, length) }]);
    assert.equal(network.stateOf(id).closed, 'drain', `${length} bytes`);
    assert.equal(counters.malformedFrames, 1);
    assert.equal(overlapping.length, 0);
  }
});

test('trailing bytes are ignored and counted', () => {
  const { network, counters, open } = createFixture();
  const id = open();
  const { bytes } = heartbeat(id, 5, 'immediate');
  network.wakeUp([{ connection: id, bytes: Buffer.concat([bytes, Buffer.from('tail')]) }]);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [5]);
  assert.equal(counters.trailingBytes, 4);
  assert.equal(counters.trailingBytesFrames, 1);
});

test('a throttled response is sent immediately, then the connection is muted for the throttle time', () => {
  const { clock, network, serial, open } = createFixture();
  const id = open();
  network.wakeUp([heartbeat(id, 1, 'slow'), heartbeat(id, 2, 'immediate')]);
  const context = serial[0] as RequestContext<{ errorCode: number }>;
  context.throttleMs = 500;
  context.respond({ errorCode: 0 });
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1]);
  assert.equal(network.stateOf(id).credits, 0);
  clock.advance(499);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1]);
  clock.advance(2);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1, 2]);
  assert.ok(network.stateOf(id).credits > 0);
});

test('a connection with too many unsent bytes is muted until they drain', () => {
  const { network, open } = createFixture();
  const id = open();
  network.stateOf(id).unsentBytes = 2 << 20;
  network.wakeUp([heartbeat(id, 1, 'immediate')]);
  assert.equal(network.stateOf(id).credits, 0);
  network.drained(id);
  assert.ok(network.stateOf(id).credits > 0);
});

test('large requests wait once the retained bytes of all connections exceed the limit, while small ones proceed', () => {
  const { network, overlapping, connections, open } = createFixture(100_000);
  const first = open();
  const second = open();
  const big = Buffer.alloc(90_000);
  network.wakeUp([produce(first, 1, big), produce(first, 2, big), produce(second, 3, big)]);
  assert.equal(overlapping.length, 2);
  assert.ok(connections.retainedBytes > 100_000);
  assert.equal(network.stateOf(first).credits, 0);
  assert.equal(network.stateOf(second).credits, 0);
  const small = open();
  network.wakeUp([heartbeat(small, 4, 'immediate'), produce(small, 5, Buffer.alloc(60_000))]);
  assert.deepEqual(
    correlationIdsOf(network.stateOf(small).sent),
    [4],
    'small requests do not wait for large ones',
  );
  assert.equal(overlapping.length, 3);
  overlapping.pop()?.context.respond(produceResponse);
  assert.ok(network.stateOf(small).credits > 0);
  overlapping[0]?.context.releaseFrame();
  overlapping[1]?.context.respond(produceResponse);
  assert.equal(overlapping.length, 3);
  assert.ok(network.stateOf(first).credits > 0);
  overlapping[0]?.context.respond(produceResponse);
  overlapping[2]?.context.respond(produceResponse);
  assert.equal(connections.retainedBytes, 0);
});

test('large requests start in arrival order while stuck ones hold most of the limit', () => {
  const { network, overlapping, open } = createFixture(100_000);
  const big = Buffer.alloc(90_000);
  for (let i = 0; i < 6; i++) network.wakeUp([produce(open(), i, big)]);
  for (let i = 1; i < 6; i++) {
    assert.equal(overlapping.length, i + 1);
    assert.equal(overlapping[i]?.context.correlationId, i);
    overlapping[i]?.context.respond(produceResponse);
  }
});

test('large requests start one at a time while small ones keep the memory full', () => {
  const { network, overlapping, open } = createFixture(100_000);
  for (const [i, size] of [60_000, 60_000, 90_000, 90_000].entries())
    network.wakeUp([produce(open(), i, Buffer.alloc(size))]);
  assert.equal(overlapping.length, 3);
  overlapping[2]?.context.respond(produceResponse);
  assert.equal(overlapping.length, 4);
});

test('large requests are not pipelined while the receive budget is exhausted', () => {
  const { network, overlapping, open, budget } = createFixture();
  const [large, small] = [open(), open()];
  budget.usedBytes = budget.maxBytes;
  network.wakeUp([produce(large, 1, Buffer.alloc(90_000)), produce(small, 2, Buffer.alloc(100))]);
  assert.equal(network.stateOf(large).credits, 0);
  assert.ok(network.stateOf(small).credits > 0);
  overlapping[0]?.context.respond(produceResponse);
  assert.ok(network.stateOf(large).credits > 0);
});

test('closing a connection with queued frames resumes the connections that they starved', () => {
  const { network, overlapping, open } = createFixture(100_000);
  const [blocked, starved] = [open(), open()];
  network.wakeUp([heartbeat(blocked, 1, 'slow'), produce(blocked, 2, Buffer.alloc(200_000))]);
  network.wakeUp([produce(starved, 3, Buffer.alloc(90_000))]);
  overlapping[0]?.context.respond(produceResponse);
  assert.equal(network.stateOf(starved).credits, 0);
  network.end(blocked, 'peer');
  assert.ok(network.stateOf(starved).credits > 0);
});

test('closing a connection cancels its pending requests and discards late responses', () => {
  const { network, serial, overlapping, connections, open } = createFixture();
  const id = open();
  network.wakeUp([heartbeat(id, 1, 'slow'), produce(id, 2, Buffer.from('x'))]);
  let canceled = 0;
  const context = serial[0] as RequestContext<{ errorCode: number }>;
  context.onCancelled = () => canceled++;
  network.end(id, 'peer');
  assert.equal(canceled, 1);
  context.respond({ errorCode: 0 });
  assert.equal(overlapping.length, 0);
  assert.equal(connections.size, 0);
  assert.equal(connections.retainedBytes, 0);
});

test("a handler's closeConnection takes effect after earlier responses are sent", () => {
  const { network, overlapping, open } = createFixture();
  const id = open();
  network.wakeUp([produce(id, 1, Buffer.from('x')), produce(id, 2, Buffer.from('y'))]);
  overlapping[1]?.context.closeConnection();
  assert.equal(network.stateOf(id).closed, null);
  overlapping[0]?.context.respond(produceResponse);
  assert.deepEqual(correlationIdsOf(network.stateOf(id).sent), [1]);
  assert.equal(network.stateOf(id).closed, 'drain');
});

test('an idle connection times out unless it has a pending request or is still transferring data', () => {
  const { clock, network, open } = createFixture();
  const [idle, busy, slow] = [open(), open(), open()];
  network.wakeUp([heartbeat(busy, 1, 'slow')]);
  network.stateOf(slow).idleMs = 1000;
  network.stateOf(idle).idleMs = 600_000;
  clock.advance(599_000);
  assert.equal(network.stateOf(idle).closed, null);
  clock.advance(2000);
  assert.deepEqual(
    [idle, busy, slow].map((id) => network.stateOf(id).closed),
    ['now', null, null],
  );
  network.stateOf(slow).idleMs = 600_000;
  clock.advance(600_000);
  assert.equal(network.stateOf(slow).closed, 'now');
});

test('shutdown closes a client that has stopped reading and waits for one that is still reading', () => {
  const { clock, connections, network, open } = createFixture();
  const [stalled, slow] = [open(), open()];
  connections.drain(() => {});
  network.stateOf(stalled).idleMs = 100;
  clock.advance(300);
  assert.equal(network.stateOf(stalled).closed, 'drain');
  network.stateOf(stalled).idleMs = 600;
  clock.advance(300);
  assert.equal(network.stateOf(stalled).closed, 'now');
  assert.equal(network.stateOf(slow).closed, 'drain');
});

test('draining closes idle connections immediately and busy ones after their responses', () => {
  const { network, serial, connections, open } = createFixture();
  const idle = open();
  const busy = open();
  network.wakeUp([heartbeat(busy, 1, 'slow'), heartbeat(busy, 2, 'immediate')]);
  let drained = false;
  connections.drain(() => {
    drained = true;
  });
  assert.equal(network.stateOf(idle).closed, 'drain');
  assert.equal(network.stateOf(busy).closed, null);
  serial[0]?.respond({ errorCode: 0 });
  assert.deepEqual(correlationIdsOf(network.stateOf(busy).sent), [1]);
  assert.equal(network.stateOf(busy).closed, 'drain');
  assert.equal(drained, false);
  network.end(idle, 'local');
  network.end(busy, 'local');
  assert.equal(drained, true);
});
