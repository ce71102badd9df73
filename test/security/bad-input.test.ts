// Regression tests derived from published broker vulnerabilities.
//
// Tests for individual components live with those components:
// - compressed data: test/conformance/suites/compute-edge-cases.ts and src/records/large-batches.test.ts
// - nonces and authorization IDs: src/security/sasl/
// - certificates and handshakes: src/io/node/tls/handshakes.test.ts
// - unauthorized requests: src/broker/api/authorization.test.ts
// - memory use before authentication: src/server/pre-authentication-limits.test.ts
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { defineCall } from '../../src/client/apis.ts';
import type { Secrets } from '../../src/io/secrets.ts';
import { PatternType } from '../../src/metadata/acls/acl-index.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { BatchField } from '../../src/records/batch.ts';
import { SCRAM_MECHANISMS } from '../../src/security/sasl/scram.ts';
import { STANDARD_AUTHORIZER } from '../../src/config/authorizer-config.ts';
import { CONSUMER_GROUP_CURRENT_ASSIGNMENT } from '../../src/coordinator/group/consumer/records/consumer-records.ts';
import {
  coordinatorRecord,
  encodeCoordinatorRecord,
} from '../../src/coordinator/runtime/coordinator-record.ts';
import { nodeSecrets } from '../../src/io/node/node-secrets.ts';
import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import type { Broker } from '../../src/node/broker.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../../src/protocol/messages/create-acls.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../src/protocol/messages/create-delegation-token.ts';
import { encodeAddress, encodePrincipal } from '../../src/protocol/principal-bytes.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { StandardAuthorizer } from '../../src/security/acl/standard-authorizer.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { PlainServer } from '../../src/security/sasl/plain-server.ts';
import { ScramServer } from '../../src/security/sasl/scram-server.ts';
import {
  Envelope,
  FindCoordinator,
  IncrementalAlterConfigs,
  InitProducerId,
  Metadata,
  Produce,
  SaslAuthenticate,
  SaslHandshake,
} from '../broker/helpers/apis.ts';
import { batchOf, BrokerHarness, compute } from '../broker/helpers/broker-harness.ts';
import { KeyType, PermissionType } from '../broker/helpers/protocol-constants.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import { createVirtualEnv } from '../broker/helpers/test-env.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { isEvent } from '../harness/logged-events.ts';

/** Config resource types, from Kafka's ConfigResource. */
const BROKER_RESOURCE = 4;
const TOPIC_RESOURCE = 2;
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';

test('a dynamic config cannot make the broker read a file, fetch a URL or load code', async () => {
  const harness = await BrokerHarness.open(createVirtualEnv(), {
    'ssl.keystore.location': '/etc/odradek/node.pem',
    'ssl.truststore.location': '/etc/odradek/ca.pem',
  });
  await harness.createTopic('spools');
  const listener = 'listener.name.plaintext';
  const jndiModule = 'com.sun.security.auth.module.JndiLoginModule required user.provider.url="ldap://h/x";';
  const forbidden: readonly (readonly [type: number, resource: string, name: string, value: string])[] = [
    [BROKER_RESOURCE, '1', `${listener}.ssl.keystore.location`, '/etc/shadow'],
    [BROKER_RESOURCE, '1', `${listener}.ssl.truststore.location`, '/etc/odradek/../passwd'],
    [BROKER_RESOURCE, '1', 'ssl.truststore.location', '/etc/odradek/next.pem'],
    [BROKER_RESOURCE, '1', 'sasl.jaas.config', jndiModule],
    [BROKER_RESOURCE, '1', `${listener}.plain.sasl.jaas.config`, jndiModule],
    [
      BROKER_RESOURCE,
      '1',
      `${listener}.oauthbearer.sasl.oauthbearer.jwks.endpoint.url`,
      'file:///etc/passwd',
    ],
    [BROKER_RESOURCE, '1', `${listener}.sasl.oauthbearer.jwks.endpoint.url`, 'file:///etc/passwd'],
    [BROKER_RESOURCE, '1', 'sasl.oauthbearer.jwks.endpoint.url', 'http://127.0.0.1/keys'],
    [BROKER_RESOURCE, '1', 'sasl.oauthbearer.token.endpoint.url', 'file:///etc/passwd'],
    [BROKER_RESOURCE, '1', 'sasl.server.callback.handler.class', 'some.Class'],
    [BROKER_RESOURCE, '1', 'principal.builder.class', 'some.Class'],
    [BROKER_RESOURCE, '', 'metric.reporters', 'some.Class'],
    [BROKER_RESOURCE, '1', 'config.providers', 'file'],
    [BROKER_RESOURCE, '', 'log.retention.ms', '${file:/etc/passwd:root}'],
    [TOPIC_RESOURCE, 'spools', 'retention.ms', '${env:HOME}'],
  ];
  for (const [resourceType, resourceName, name, value] of forbidden) {
    const configs = [{ name, configOperation: ConfigOperationType.SET, value }];
    const resources = [{ resourceType, resourceName, configs }];
    const call = harness.client.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false });
    const [response] = (await harness.env.wait(call)).responses;
    assert.notEqual(response?.errorCode, ErrorCode.NONE, `${name}=${value}`);
  }
  await harness.env.end();
});

test('passwords and SCRAM proofs are compared in constant time', () => {
  const compared: (readonly [Buffer, Buffer])[] = [];
  const secrets: Secrets = {
    ...nodeSecrets,
    areEqual(a, b) {
      compared.push([a, b]);
      return nodeSecrets.areEqual(a, b);
    },
  };
  const plain = new PlainServer(secrets, new Map([['anna', 'geheim']]));
  for (const token of ['\0anna\0g', '\0anna\0geheim', '\0nobody\0geheim', `\0anna\0${'x'.repeat(1000)}`])
    plain.step(Buffer.from(token), () => undefined);
  assert.equal(compared.length, 4, 'unknown users are also compared');
  const [mechanism] = SCRAM_MECHANISMS;
  assert.ok(mechanism !== undefined);
  const scram = new ScramServer(secrets, mechanism, (_mechanism, _user, _isToken, done) => done(null));
  scram.step(Buffer.from('n,,n=nobody,r=abc'), () => undefined);
  scram.step(Buffer.from('c=biws,r=abc,p=AAAA'), () => undefined);
  assert.equal(compared.length, 5);
  assert.ok(
    compared.every(([a, b]) => a.length === b.length),
    'inputs of different lengths would be rejected faster',
  );
});

test('super user names must match exactly', () => {
  const config = { superUsers: new Set(['User:root']), allowEveryoneIfNoAcl: false };
  const authorizer = new StandardAuthorizer(config, { image: MetadataImage.EMPTY });
  const canAlter = (principal: string) => {
    const connection = { principal, peerHost: '127.0.0.1', listener: 'PLAINTEXT' };
    return authorizer.permits({ clientId: '', connection }, AclOperation.ALTER, ResourceType.CLUSTER, 'x');
  };
  assert.ok(canAlter('User:root'));
  // Lookalikes: a Cyrillic o, a full-width letter, a combining accent, a zero-width space, and so on.
  const lookalikes = ['r\u043eot', '\uff52oot', 'root\u0301', '\u200broot', 'Root', 'root ', 'CN=root', '*'];
  for (const name of lookalikes) assert.ok(!canAlter(`User:${name}`), JSON.stringify(name));
});

test('a token-authenticated client cannot create a token through a forwarded request', async () => {
  const env = createVirtualEnv();
  const broker = await env.start({
    listeners: 'PLAINTEXT://broker:9092,CONTROLLER://broker:9093',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.controller.sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.controller.plain.sasl.jaas.config': `${PLAIN} username="node" password="p" user_node="p";`,
    'delegation.token.secret.key': 'key',
  });
  const node = await env.connect(broker, 'CONTROLLER');
  await env.wait(node.call(SaslHandshake, 1, { mechanism: 'PLAIN' }));
  const authenticated = await env.wait(
    node.call(SaslAuthenticate, 2, { authBytes: Buffer.from('\0node\0p') }),
  );
  assert.equal(authenticated.errorCode, ErrorCode.NONE);

  const create = defineCall(CreateDelegationTokenRequest, CreateDelegationTokenResponse);
  const body = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 };
  const requestData = Buffer.concat(create.encode(3, 1, 'anna', body) as Buffer[]).subarray(4);
  const errorCodeFor = async (isTokenAuthenticated: boolean): Promise<number | undefined> => {
    const requestPrincipal = encodePrincipal('User:anna', isTokenAuthenticated);
    const envelope = { requestData, requestPrincipal, clientHostAddress: encodeAddress('10.0.0.1') };
    const { responseData } = await env.wait(node.call(Envelope, 0, envelope));
    return responseData === null
      ? undefined
      : create.decode(3, responseData, 0, responseData.length).errorCode;
  };
  assert.equal(await errorCodeFor(false), ErrorCode.NONE);
  assert.equal(await errorCodeFor(true), ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
  await env.end();
});

test('an out-of-range producer ID is rejected without crashing the broker', async () => {
  const harness = await BrokerHarness.open(createVirtualEnv());
  await harness.createTopic('spools');
  const init = { transactionalId: 'tx', transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 };
  await harness.env.wait(
    harness.client.call(FindCoordinator, 4, { keyType: KeyType.TRANSACTION, coordinatorKeys: ['tx'] }),
  );
  await harness.env.wait(harness.client.call(InitProducerId, 4, init));
  // After a restart, the broker must first connect to the coordinator.
  await harness.restart();
  const records = batchOf(['one'], { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true });
  records.writeBigInt64BE(2n ** 60n, BatchField.producerId);
  const topicData = [{ name: 'spools', partitionData: [{ index: 0, records }] }];
  for (const version of [11, 12]) {
    const body = { transactionalId: 'tx', acks: -1, timeoutMs: 5_000, topicData };
    const { responses } = await harness.env.wait(harness.client.call(Produce, version, body));
    assert.notEqual(responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE);
  }
  await harness.env.end();
});

test('only administrators can write an unloadable coordinator record, and it does not crash the broker', async () => {
  expectErrors('replica.corrupt', 'coordinator.load_failed', 'replica.unrepairable');
  const env = createVirtualEnv();
  const settings = {
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'allow.everyone.if.no.acl.found': 'true',
    'offsets.topic.num.partitions': '1',
  };
  const broker = await env.start(settings);
  const connectFrom = async (host: string, { addresses }: Broker): Promise<TestClient> => {
    const port = addresses[0]?.port ?? 0;
    const client = new TestClient(env.internet.host(host), { host: 'broker', port });
    await env.wait(client.open());
    return client;
  };
  const trusted = await connectFrom('trusted-host', broker);
  const untrusted = await connectFrom('untrusted-host', broker);
  const findRequest = { keyType: KeyType.GROUP, coordinatorKeys: ['readers'] };
  await env.wait(trusted.call(FindCoordinator, 4, findRequest));
  const acl = {
    resourceType: ResourceType.CLUSTER,
    resourceName: 'kafka-cluster',
    resourcePatternType: PatternType.LITERAL,
    principal: 'User:ANONYMOUS',
    operation: AclOperation.ALL,
    permissionType: PermissionType.ALLOW,
  };
  const creations = ['trusted-host', 'broker'].map((host) => ({ ...acl, host }));
  await env.wait(
    trusted.call({ request: CreateAclsRequest, response: CreateAclsResponse }, 3, { creations }),
  );

  // The negative partition makes the record impossible to load.
  const topicPartitions = [
    { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partitions: [-2_000_000_000], assignmentEpochs: null },
  ];
  const record = coordinatorRecord(
    CONSUMER_GROUP_CURRENT_ASSIGNMENT,
    { groupId: 'readers', memberId: 'm' },
    {
      memberEpoch: 1,
      previousMemberEpoch: 1,
      state: 0,
      assignedPartitions: topicPartitions,
      partitionsPendingRevocation: [],
    },
  );
  const records = buildBatch(
    { records: [{ ...encodeCoordinatorRecord(record), timestampMs: env.wallMs() }] },
    compute,
  );
  const topicData = [{ name: '__consumer_offsets', partitionData: [{ index: 0, records }] }];
  const errorCodeFor = async (client: TestClient): Promise<number | undefined> => {
    const body = { acks: -1, timeoutMs: 5_000, topicData };
    const { responses } = await env.wait(client.call(Produce, 12, body, '__admin_client'));
    return responses[0]?.partitionResponses[0]?.errorCode;
  };
  assert.equal(await errorCodeFor(untrusted), ErrorCode.INVALID_TOPIC_EXCEPTION);
  assert.equal(await errorCodeFor(trusted), ErrorCode.NONE);
  await env.wait(broker.close());
  const reconnected = await connectFrom('other-host', await env.start(settings));
  await env.advance(1_000);
  assert.ok(env.lines.some(isEvent('coordinator.load_failed')));
  const { topics } = await env.wait(reconnected.call(Metadata, 12, { topics: null }));
  assert.equal(topics.length, 1, 'the broker still serves requests');
  await env.end();
});
