import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClientFixture } from '../../../test/harness/mocks/client-fixture.ts';
import { ErrorCode } from '../../base/errors.ts';
import { ApiKey, apiByKey } from '../../protocol/api-keys.ts';
import { decodeRequestHeader, encodeResponse } from '../../protocol/headers.ts';
import { Admin } from './admin.ts';
import { electLeaders } from './elections.ts';
import { listOngoingReassignments } from './reassignments.ts';
import { tryListReassignments } from './replica-states.ts';

const BROKERS = [1, 2].map((nodeId) => ({ nodeId, host: 'model', port: nodeId }));

/** By API key, the responses of a ZooKeeper broker, which forwards nothing to its controller. */
function responsesOf(nodeId: number, controllerId: number): Record<number, object> {
  const errorCode = nodeId === controllerId ? ErrorCode.NONE : ErrorCode.NOT_CONTROLLER;
  const results = [{ name: 't', partitionId: 0, errorCode, errorMessage: null, configs: [] }];
  const responses = {
    [ApiKey.METADATA]: { brokers: BROKERS, clusterId: 'c', controllerId, topics: [] },
    [ApiKey.CREATE_TOPICS]: { topics: results },
    [ApiKey.DELETE_TOPICS]: { responses: results },
    [ApiKey.CREATE_PARTITIONS]: { results },
    [ApiKey.ELECT_LEADERS]: { replicaElectionResults: [{ topic: 't', partitionResult: results }] },
    [ApiKey.LIST_PARTITION_REASSIGNMENTS]: { errorCode, errorMessage: null, topics: [] },
  };
  const apiKeys = Object.keys(responses).map((key) => ({
    apiKey: Number(key),
    minVersion: 0,
    maxVersion: 9,
  }));
  return { ...responses, [ApiKey.API_VERSIONS]: { errorCode: 0, apiKeys } };
}

test('controller requests wait for and follow the controller of a ZooKeeper cluster', async () => {
  const { clock, network, ports } = createClientFixture();
  let electionMs = 0;
  for (const { nodeId, port } of BROKERS)
    network.setHost(port, ({ frame }) => {
      const { apiKey, apiVersion, correlationId } = decodeRequestHeader(frame, 0, frame.length);
      const body = responsesOf(nodeId, clock.monotonicMs() < electionMs ? -1 : 2)[apiKey] ?? assert.fail();
      const parts = encodeResponse(apiByKey(apiKey) ?? assert.fail(), apiVersion, correlationId, body);
      return Buffer.concat(parts as Buffer[]).subarray(4);
    });
  const run = <T>(action: (admin: Admin) => Promise<T>, electionDelayMs = 500): Promise<T> => {
    const admin = new Admin(ports, { bootstrap: ['model:1'], timeoutMs: 1000 });
    electionMs = clock.monotonicMs() + electionDelayMs;
    return clock.drive(action(admin).finally(() => admin.close()));
  };
  const changes: ((admin: Admin) => Promise<unknown>)[] = [
    (admin) => admin.createTopics([{ name: 't' }]),
    (admin) => admin.createPartitions(['t'], 2),
    (admin) => admin.deleteTopics(['t']),
    (admin) => electLeaders(admin, 'preferred', null),
  ];
  for (const change of changes) {
    assert.partialDeepStrictEqual(await run(change), [{ error: null }]);
    await assert.rejects(run(change, Infinity), /NOT_CONTROLLER/);
  }
  assert.deepEqual(await run(listOngoingReassignments), []);
  assert.deepEqual(await run(tryListReassignments), new Map());
  assert.equal(await run(tryListReassignments, Infinity), null);
  network.setHost(2, null);
  assert.equal(await run(tryListReassignments, 0), null);
});

test('a probe retries a disconnect during authentication for a few seconds, but no other disconnect', async () => {
  const createSaslClient = () => ({
    mechanism: 'GSSAPI',
    initialResponse: () => Buffer.from('ticket'),
    evaluateChallenge: (_: Buffer, done: (next: null) => void) => done(null),
  });
  const responses: Record<number, object> = {
    [ApiKey.METADATA]: { brokers: BROKERS, clusterId: 'c', controllerId: 1, topics: [] },
    [ApiKey.SASL_HANDSHAKE]: { errorCode: 0, mechanisms: ['GSSAPI'] },
    [ApiKey.SASL_AUTHENTICATE]: { errorCode: 0, errorMessage: null, authBytes: Buffer.alloc(0) },
  };
  const apiKeys = Object.keys(responses).map((key) => ({
    apiKey: Number(key),
    minVersion: 0,
    maxVersion: 9,
  }));
  responses[ApiKey.API_VERSIONS] = { errorCode: 0, apiKeys };
  const probe = (droppedKey: number, outageMs: number): Promise<void> => {
    const { clock, network, ports } = createClientFixture();
    const endMs = clock.monotonicMs() + outageMs;
    network.setHost(1, ({ frame }) => {
      const { apiKey, apiVersion, correlationId } = decodeRequestHeader(frame, 0, frame.length);
      if (apiKey === droppedKey && clock.monotonicMs() < endMs) return 'disconnect';
      const body = responses[apiKey] ?? assert.fail();
      const parts = encodeResponse(apiByKey(apiKey) ?? assert.fail(), apiVersion, correlationId, body);
      return Buffer.concat(parts as Buffer[]).subarray(4);
    });
    const admin = new Admin(ports, { bootstrap: ['model:1'], security: { tls: null, createSaslClient } });
    return clock.drive(admin.probe().finally(() => admin.close()));
  };
  for (const apiKey of [ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE]) {
    await probe(apiKey, 2000);
    await assert.rejects(probe(apiKey, 10_000), /model:1 was closed during authentication/);
  }
  await assert.rejects(probe(ApiKey.API_VERSIONS, 50), /model:1 was closed: disconnected by the peer/);
});
