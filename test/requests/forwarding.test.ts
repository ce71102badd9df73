import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { PatternType } from '../../src/metadata/acls/acl-index.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../src/protocol/messages/create-delegation-token.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { DispatchTable } from '../../src/server/dispatch-table.ts';
import { DeleteTopics, SaslHandshake } from '../broker/helpers/apis.ts';
import { PermissionType } from '../broker/helpers/protocol-constants.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { ARBITRARY_UUID, envelope } from './examples.ts';
import { apiByName, BROKER_NODE, CONTROLLER_NODE, NODES, AclCluster } from './acl-cluster.ts';

async function createTopics(cluster: AclCluster, names: readonly string[]): Promise<void> {
  const admin = await cluster.connectAs(BROKER_NODE, 'admin');
  const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  await cluster.call(admin, 'CreateTopics', 7, { topics, timeoutMs: 5_000 });
}

function topicNames(cluster: AclCluster): string[] {
  return [...cluster.image.topics.all()].map(({ name }) => name).sort();
}

test('DeleteTopics authorizes every entry, including duplicate and malformed ones', async () => {
  const cluster = await AclCluster.start();
  await createTopics(cluster, ['orders', 'own-1', 'own-2']);
  const acl = {
    resourceType: ResourceType.TOPIC,
    resourceName: 'own-',
    resourcePatternType: PatternType.PREFIXED,
  };
  const grant = {
    principal: 'User:nobody',
    host: '*',
    operation: AclOperation.DELETE,
    permissionType: PermissionType.ALLOW,
  };
  const admin = await cluster.connectAs(BROKER_NODE, 'admin');
  await cluster.call(admin, 'CreateAcls', 3, { creations: [{ ...acl, ...grant }] });
  const byName = { name: 'orders', topicId: ZERO_UUID };
  const byId = { name: null, topicId: cluster.image.topics.byName('orders')?.id ?? '' };
  for (const nodeId of NODES) {
    const client = await cluster.connectAs(nodeId, 'nobody');
    const errors = async (...topics: { name: string | null; topicId: string }[]): Promise<string[]> => {
      const { responses } = await cluster.wait(client.call(DeleteTopics, 6, { topics, timeoutMs: 5_000 }));
      return responses.map(({ errorCode }) => errorName(errorCode));
    };
    const [denied, invalid] = ['TOPIC_AUTHORIZATION_FAILED', 'INVALID_REQUEST'];
    assert.deepEqual(await errors(byName, { name: 'orders', topicId: ARBITRARY_UUID }), [denied, invalid]);
    assert.deepEqual(await errors(byId, { name: byId.topicId, topicId: ZERO_UUID }), [denied, denied]);
    assert.deepEqual(await errors(byName, byName), [invalid]);
    assert.deepEqual(await errors(byId, byId), [invalid]);
    assert.deepEqual(await errors(byName, { name: `own-${nodeId}`, topicId: ZERO_UUID }), ['NONE', denied]);
  }
  assert.deepEqual(topicNames(cluster), ['orders']);
  await cluster.stop();
});

test('DeleteTopics by name works through a broker that is not the controller', async () => {
  const cluster = await AclCluster.start();
  const client = await cluster.connectAs(BROKER_NODE, 'admin');
  for (let version = 1; version <= 5; version++) {
    await createTopics(cluster, ['orders']);
    const request = { topicNames: ['orders'], timeoutMs: 5_000 };
    const { responses } = await cluster.wait(client.call(DeleteTopics, version, request));
    assert.equal(errorName(responses[0]?.errorCode ?? -1), 'NONE');
    assert.deepEqual(topicNames(cluster), []);
  }
  await cluster.stop();
});

test('a PLAINTEXT controller listener accepts token requests only if they are forwarded', async () => {
  const cluster = await AclCluster.start();
  const api = { request: CreateDelegationTokenRequest, response: CreateDelegationTokenResponse };
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 };
  const clients = [
    await cluster.connectAs(BROKER_NODE, 'admin'),
    await cluster.connectAs(BROKER_NODE, null, 'INTERNAL'),
    await cluster.connectAs(CONTROLLER_NODE, null, 'CONTROLLER'),
  ];
  const responses = await cluster.wait(Promise.all(clients.map((client) => client.call(api, 3, request))));
  assert.deepEqual(
    responses.map(({ errorCode }) => errorName(errorCode)),
    ['NONE', 'DELEGATION_TOKEN_REQUEST_NOT_ALLOWED', 'DELEGATION_TOKEN_REQUEST_NOT_ALLOWED'],
  );
  await cluster.stop();
});

test('a token that the metadata log cannot store is rejected', async () => {
  const cluster = await AclCluster.start();
  const renewer = { principalType: 'User', principalName: 'x'.repeat(32_767) };
  // One principal that is too long for a string field, and a list of principals that is too large in total.
  const oversized = [[renewer], Array(300).fill({ ...renewer, principalName: 'x'.repeat(30_000) })];
  for (const renewers of oversized) {
    const client = await cluster.connectAs(BROKER_NODE, 'nobody');
    const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers, maxLifetimeMs: -1 };
    const response = await cluster.call(client, 'CreateDelegationToken', 3, request);
    assert.equal(errorName(Number(response['errorCode'])), 'INVALID_REQUEST');
  }
  assert.deepEqual(cluster.errors, []);
  await cluster.stop();
});

test('a handler failure in a forwarded request returns UNKNOWN_SERVER_ERROR instead of closing the connection', async (t) => {
  expectErrors('request.forwarded_failed');
  const cluster = await AclCluster.start();
  const broker = await cluster.connectAs(CONTROLLER_NODE, null, 'CONTROLLER');
  const request = envelope(
    encodeRequest(DeleteTopics, 5, 1, 'test', { topicNames: ['t'], timeoutMs: 5_000 }),
  );
  const encode = Reflect.get(DispatchTable.prototype, 'encode');
  const failingEncode: typeof encode = function (this: DispatchTable, context, body) {
    if (context.apiKey === ApiKey.DELETE_TOPICS) throw new Error('injected failure');
    return encode.call(this, context, body);
  };
  t.mock.method(DispatchTable.prototype, 'encode', failingEncode);
  const response = await cluster.call(broker, 'Envelope', 0, request);
  assert.equal(errorName(Number(response['errorCode'])), 'UNKNOWN_SERVER_ERROR');
  assert.deepEqual(
    cluster.errors.map(({ event }) => event),
    ['request.forwarded_failed'],
  );
  await cluster.stop();
});

test('a controller without any SASL listener responds to SaslHandshake with ILLEGAL_SASL_STATE', async () => {
  const protocols = 'CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,ADMIN:PLAINTEXT';
  const cluster = await AclCluster.start({ 'listener.security.protocol.map': protocols });
  const client = await cluster.connectAs(CONTROLLER_NODE, null, 'CONTROLLER');
  const { errorCode } = await cluster.wait(client.call(SaslHandshake, 1, { mechanism: 'PLAIN' }));
  assert.equal(errorName(errorCode), 'ILLEGAL_SASL_STATE');
  await cluster.stop();
});

test('a forwarded request is counted once on each node that receives it', async () => {
  const cluster = await AclCluster.start();
  const { key } = apiByName('CreateTopics');
  const requests = (): number[] => NODES.map((id) => cluster.broker(id).counters.api(key).requests);
  const create = async (nodeId: number, name: string): Promise<void> => {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1 }];
    await cluster.call(await cluster.connectAs(nodeId, 'admin'), 'CreateTopics', 7, {
      topics,
      timeoutMs: 5_000,
    });
  };
  await create(CONTROLLER_NODE, 'local');
  assert.deepEqual(requests(), [1, 0]);
  await create(BROKER_NODE, 'remote');
  assert.deepEqual(requests(), [2, 1]);
});
