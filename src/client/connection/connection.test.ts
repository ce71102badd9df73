import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createClientFixture,
  type ClientFixture,
  MOCK_PORT,
} from '../../../test/harness/mocks/client-fixture.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { type SaslClient, UNSECURED } from '../../security/peer-security.ts';
import { INIT_PRODUCER_ID, METADATA, PRODUCE } from '../apis.ts';
import { ClientError } from '../client-error.ts';
import { Connection } from './connection.ts';

function connect(
  fixture: ClientFixture,
  port = MOCK_PORT,
  security = UNSECURED,
): { connection: Connection; closed: ClientError[] } {
  const closed: ClientError[] = [];
  const connection = new Connection(
    {
      network: fixture.network,
      clock: fixture.clock,
      host: 'model',
      port,
      security,
      clientId: 'test',
      software: { name: 'odradek', version: '1.0' },
      requestTimeoutMs: 1_000,
      maxResponseBytes: 1 << 20,
      budget: { maxBytes: 1 << 20, usedBytes: 0 },
    },
    (error) => closed.push(error),
  );
  return { connection, closed };
}

const initProducerId = () => ({ transactionalId: null, transactionTimeoutMs: 1 });

test('queues requests until version negotiation completes and matches each response to its request', () => {
  const fixture = createClientFixture();
  const { connection } = connect(fixture);
  const ids: number[] = [];
  for (let i = 0; i < 4; i++) {
    connection.send(INIT_PRODUCER_ID, initProducerId, {}, (response) => {
      assert.ok(!(response instanceof ClientError));
      ids.push(response.producerId);
    });
  }
  assert.equal(connection.pendingRequestCount, 4);
  fixture.clock.runUntilIdle();
  assert.deepEqual(ids, [100, 101, 102, 103]);
  assert.deepEqual(
    fixture.broker.requests.map(({ apiKey }) => apiKey),
    [ApiKey.API_VERSIONS, ...Array<number>(4).fill(ApiKey.INIT_PRODUCER_ID)],
  );
  assert.equal(connection.pendingRequestCount, 0);
});

test('uses the highest common version unless the request sets a lower maximum', () => {
  const fixture = createClientFixture({ [ApiKey.METADATA]: 9 });
  const { connection } = connect(fixture);
  const versions: number[] = [];
  const buildRequest = (version: number) => {
    versions.push(version);
    return { topics: [] };
  };
  connection.send(METADATA, buildRequest, {}, () => undefined);
  connection.send(METADATA, buildRequest, { maxVersion: 4 }, () => undefined);
  fixture.clock.runUntilIdle();
  assert.deepEqual(versions, [9, 4]);
  assert.deepEqual(
    fixture.broker.requests.slice(1).map(({ apiVersion }) => apiVersion),
    [9, 4],
  );
});

test('retries ApiVersions with a lower version if the broker does not support the latest', () => {
  const fixture = createClientFixture({ [ApiKey.API_VERSIONS]: 2 });
  const { connection } = connect(fixture);
  fixture.clock.runUntilIdle();
  assert.deepEqual(
    fixture.broker.requests.map(({ apiVersion }) => apiVersion),
    [4, 2],
  );
  assert.ok(connection.ready);
});

test('an API with no common version fails only that request', () => {
  const fixture = createClientFixture({ [ApiKey.METADATA]: -1 });
  const { connection } = connect(fixture);
  const results: unknown[] = [];
  connection.send(
    METADATA,
    () => ({ topics: [] }),
    {},
    (result) => results.push(result),
  );
  connection.send(INIT_PRODUCER_ID, initProducerId, {}, (result) => results.push(result));
  fixture.clock.runUntilIdle();
  assert.ok(results[0] instanceof ClientError && results[0].reason === 'VERSION_UNSUPPORTED');
  assert.match(results[0].message, /versions 0..-1 of Metadata/);
  assert.ok(!(results[1] instanceof ClientError));
});

test('an encoding error fails only that request, whether or not it was queued', () => {
  const fixture = createClientFixture();
  const { connection } = connect(fixture);
  const results: unknown[] = [];
  const invalidRequest = () => ({ transactionalId: null, transactionTimeoutMs: 2 ** 40 });
  for (let i = 0; i < 2; i++) {
    connection.send(INIT_PRODUCER_ID, invalidRequest, {}, (result) => results.push(result));
    connection.send(INIT_PRODUCER_ID, initProducerId, {}, (result) => results.push(result));
    fixture.clock.runUntilIdle();
  }
  assert.deepEqual(
    results.map((result) => result instanceof ClientError && result.reason),
    ['MALFORMED_REQUEST', false, 'MALFORMED_REQUEST', false],
  );
});

test('a request timeout closes the connection and fails all pending requests', () => {
  const fixture = createClientFixture();
  const { connection, closed } = connect(fixture);
  fixture.broker.injectFault = ({ apiKey }) => (apiKey === ApiKey.API_VERSIONS ? null : 'silence');
  const results: unknown[] = [];
  connection.send(INIT_PRODUCER_ID, initProducerId, { timeoutMs: 300 }, (result) => results.push(result));
  connection.send(
    METADATA,
    () => ({ topics: [] }),
    {},
    (result) => results.push(result),
  );
  fixture.clock.runUntilTrue(() => closed.length > 0);
  assert.equal(Math.round(fixture.clock.monotonicMs()), 300);
  for (const result of results)
    assert.ok(result instanceof ClientError && result.reason === 'REQUEST_TIMEOUT');
  assert.equal(results.length, 2);
  assert.ok(connection.closed);
  fixture.clock.runUntilIdle();
  assert.equal(closed.length, 1);
});

test('distinguishes a disconnect, a failed connection attempt and a malformed response', () => {
  const fixture = createClientFixture();
  const disconnected = connect(fixture);
  fixture.broker.injectFault = ({ apiKey }) => (apiKey === ApiKey.INIT_PRODUCER_ID ? 'lose-request' : null);
  let result: unknown;
  disconnected.connection.send(INIT_PRODUCER_ID, initProducerId, {}, (received) => {
    result = received;
  });
  fixture.clock.runUntilIdle();
  assert.ok(result instanceof ClientError && result.reason === 'CONNECTION_CLOSED' && result.retriable);

  const unreachable = connect(fixture, 1);
  fixture.clock.runUntilIdle();
  assert.equal(unreachable.closed[0]?.reason, 'CONNECT_FAILED');
  unreachable.connection.send(
    METADATA,
    () => ({ topics: [] }),
    {},
    (received) => {
      result = received;
    },
  );
  assert.ok(result instanceof ClientError && result.reason === 'CONNECTION_CLOSED');

  // Responds with the correct correlation ID followed by garbage.
  fixture.network.setHost(2, ({ frame }) => Buffer.concat([frame.subarray(4, 8), Buffer.alloc(3, 0xff)]));
  const malformed = connect(fixture, 2);
  fixture.clock.runUntilIdle();
  assert.equal(malformed.closed[0]?.reason, 'MALFORMED_RESPONSE');

  // Responds with correlation ID 0x0909, which is 2313.
  fixture.network.setHost(3, () => Buffer.from([0, 0, 9, 9, 0, 0]));
  const mismatched = connect(fixture, 3);
  fixture.clock.runUntilIdle();
  assert.match(mismatched.closed[0]?.message ?? '', /correlation ID 2313/);
});

test('a request that expects no response completes once it is sent', () => {
  const fixture = createClientFixture();
  fixture.broker.createTopic('t', 1);
  const { connection } = connect(fixture);
  let result: unknown = 'pending';
  connection.send(
    PRODUCE,
    () => ({ acks: 0, timeoutMs: 1, topicData: [] }),
    { expectsResponse: false },
    (received) => {
      result = received;
    },
  );
  assert.equal(result, 'pending');
  fixture.clock.runUntilIdle();
  assert.equal(result, undefined);
  assert.equal(fixture.broker.requests.at(-1)?.apiKey, ApiKey.PRODUCE);
});

test('close fails each pending request once and then calls onClosed', () => {
  const fixture = createClientFixture();
  const { connection, closed } = connect(fixture);
  const order: string[] = [];
  connection.send(
    METADATA,
    () => ({ topics: [] }),
    {},
    (result) => {
      assert.ok(result instanceof ClientError && result.reason === 'CLOSED');
      assert.equal(closed.length, 0);
      order.push('request');
    },
  );
  connection.close(new ClientError('CLOSED', 'closed by the test'));
  connection.close(new ClientError('CLOSED', 'closed by the test'));
  assert.deepEqual(order, ['request']);
  assert.equal(closed.length, 1);
  fixture.clock.runUntilIdle();
  assert.equal(closed.length, 1);
});

test('sends nothing if SASL credentials arrive after the connection has closed', (t) => {
  const fixture = createClientFixture();
  let deliverCredentials: (error: null) => void = () => assert.fail('no credentials were requested');
  const createSaslClient = (): SaslClient => ({
    mechanism: 'GSSAPI',
    prepare: (done) => {
      deliverCredentials = done;
    },
    initialResponse: () => Buffer.from('ticket'),
    evaluateChallenge: (_, done) => done(null),
  });
  const { connection, closed } = connect(fixture, MOCK_PORT, { tls: null, createSaslClient });
  connection.send(INIT_PRODUCER_ID, initProducerId, {}, () => undefined);
  fixture.clock.runUntilIdle();
  assert.match(String(closed[0]), /timed out while obtaining SASL credentials/);
  const send = t.mock.method(fixture.network, 'send');
  deliverCredentials(null);
  assert.equal(send.mock.callCount(), 0);
  assert.equal(connection.pendingRequestCount, 0);
});
