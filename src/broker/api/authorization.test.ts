// Sends every supported request from clients with full, describe-only and no permissions.
// test/interop/security/acl-table.test.ts compares the responses with Apache Kafka's.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isEvent } from '../../../test/harness/logged-events.ts';
import { STANDARD_AUTHORIZER } from '../../config/authorizer-config.ts';
import { ApiKey, apiByKey } from '../../protocol/api-keys.ts';
import { TestClient } from '../../../test/broker/helpers/test-client.ts';
import { createVirtualEnv } from '../../../test/broker/helpers/test-env.ts';
import {
  ACL_CASES,
  type AclRequest,
  createAclsRequest,
  type ResourceNames,
  normalizeResponse,
  PRE_AUTH_APIS,
} from '../../../test/interop/security/acl-cases.ts';

const SETTINGS = {
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
const MISSING: ResourceNames = {
  topic: 'missing',
  topicId: 'AAAAAAAAAAAAAAAAAAA7AA',
  group: 'unknown-group',
  transaction: 'unknown-transaction',
};
/** Topic ids are not secret: as in Apache Kafka, an unauthorized client can tell whether an id exists. */
const BY_ID = /by id$/;
/** As in Apache Kafka, any authenticated client may push its own metrics. */
const TELEMETRY_APIS = [ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, ApiKey.PUSH_TELEMETRY];
/** Cases that need no permission, filter their results, or do not fail with a plain authorization error. */
const NO_AUTHORIZATION_ERROR: ReadonlySet<string> = new Set([
  'DescribeCluster',
  'ListGroups',
  'ListTransactions',
  'Metadata of the cluster',
  'CreateAcls',
  'AlterClientQuotas',
  'AlterUserScramCredentials',
  'CreateDelegationToken',
  'RenewDelegationToken',
  'ExpireDelegationToken',
  'DescribeDelegationToken',
]);

/** Starts a broker with one topic and three clients whose permissions are set by host-based ACLs. */
async function setUp() {
  const env = createVirtualEnv();
  const broker = await env.start(SETTINGS);
  const port = portOf(broker);
  const connectFrom = async (host: string): Promise<TestClient> => {
    const client = new TestClient(env.internet.host(host), { host: 'broker', port });
    await env.wait(client.open());
    return client;
  };
  const send = async (client: TestClient, [apiKey, version, body]: AclRequest): Promise<object> => {
    const api = apiByKey(apiKey);
    assert.ok(api !== null);
    return await env.wait(client.call(api, version, body));
  };
  const [allowed, viewer, unauthorized] = [
    await connectFrom('trusted'),
    await connectFrom('viewer'),
    await connectFrom('untrusted'),
  ];
  const topicDefaults = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const created = (await send(allowed, [
    ApiKey.CREATE_TOPICS,
    7,
    { topics: [{ name: 'topic-a', ...topicDefaults }], timeoutMs: 1_000 },
  ])) as {
    topics: { topicId: string }[];
  };
  // Looking up a group and a transaction coordinator creates the internal topics.
  for (const keyType of [0, 1])
    await send(allowed, [ApiKey.FIND_COORDINATOR, 4, { keyType, coordinatorKeys: ['any'] }]);
  // The broker sends transaction requests to itself, so its own host needs ACLs too.
  for (const host of ['trusted', 'broker']) await send(allowed, createAclsRequest(host, 'viewer'));
  const topicId = created.topics[0]?.topicId ?? '';
  const existing: ResourceNames = {
    topic: 'topic-a',
    topicId,
    group: 'group-a',
    transaction: 'transaction-a',
  };
  return { env, broker, send, allowed, viewer, unauthorized, existing };
}

test('APIs enforce their ACLs without revealing to unauthorized clients which resource names exist', async () => {
  const { env, send, allowed, viewer, unauthorized, existing } = await setUp();
  const { apiKeys } = (await send(allowed, [
    ApiKey.API_VERSIONS,
    3,
    { clientSoftwareName: 'x', clientSoftwareVersion: '1' },
  ])) as {
    apiKeys: { apiKey: number }[];
  };
  const served = new Set(apiKeys.map(({ apiKey }) => apiKey));
  const cases = Object.entries(ACL_CASES).filter(([, request]) => served.has(request(existing)[0]));
  const covered = new Set([
    ...PRE_AUTH_APIS,
    ...TELEMETRY_APIS,
    ...cases.map(([, request]) => request(existing)[0]),
  ]);
  assert.deepEqual(
    [...served].filter((apiKey) => !covered.has(apiKey)),
    [],
    'APIs without a test case',
  );
  for (const [name, request] of cases) {
    const unauthorizedResponse = normalizeResponse(await send(unauthorized, request(existing)), existing);
    const missingResourceResponse = normalizeResponse(await send(unauthorized, request(MISSING)), MISSING);
    if (!NO_AUTHORIZATION_ERROR.has(name)) assert.match(unauthorizedResponse, /AUTHORIZATION_FAILED/, name);
    if (!BY_ID.test(name)) assert.equal(unauthorizedResponse, missingResourceResponse, name);
    // DESCRIBE is enough for the read-only APIs, except those that need DESCRIBE_CONFIGS or READ.
    const viewerResponse = normalizeResponse(await send(viewer, request(existing)), existing);
    if (
      /^(Describe(?!Configs|Producers|ClientQuotas)|List(?!Config)|FindCoordinator|OffsetFetch|Metadata)/.test(
        name,
      )
    )
      assert.doesNotMatch(viewerResponse, /AUTHORIZATION_FAILED/, name);
    // Do not delete the topic, which the remaining cases need.
    if (name.startsWith('DeleteTopics')) continue;
    const allowedResponse = normalizeResponse(await send(allowed, request(existing)), existing);
    assert.doesNotMatch(allowedResponse, /AUTHORIZATION_FAILED/, name);
  }
  await env.end();
});

test('an unauthorized client cannot fetch as a follower or add partitions to a transaction', async () => {
  const { env, send, unauthorized, allowed, existing } = await setUp();
  const response = JSON.stringify(await send(unauthorized, request('Fetch by a follower', existing)));
  // 29 is TOPIC_AUTHORIZATION_FAILED.
  assert.match(response, /"errorCode":29/);
  const init: AclRequest = [
    ApiKey.INIT_PRODUCER_ID,
    4,
    { transactionalId: existing.transaction, transactionTimeoutMs: 60_000 },
  ];
  await send(allowed, init);
  await send(unauthorized, request('Produce in a transaction', existing));
  const described = JSON.stringify(await send(allowed, request('DescribeTransactions', existing)));
  assert.match(described, /"topics":\[\]/);
  await env.end();
});

test('a restarted broker loads its ACLs before serving the first client', async () => {
  const { env, broker, unauthorized, send, existing } = await setUp();
  const deniedResponse = await send(unauthorized, request('ListOffsets', existing));
  assert.match(normalizeResponse(deniedResponse, existing), /TOPIC_AUTHORIZATION_FAILED/);
  await env.wait(broker.close());
  const restarted = await env.start(SETTINGS);
  const client = new TestClient(env.internet.host('untrusted-2'), {
    host: 'broker',
    port: portOf(restarted),
  });
  await env.wait(client.open());
  assert.deepEqual(await send(client, request('ListOffsets', existing)), deniedResponse);
  await env.end();
});

test('the audit log records one decision each for an allowed topic creation and deletion', async () => {
  const env = createVirtualEnv();
  const broker = await env.start({ ...SETTINGS, 'super.users': 'User:ANONYMOUS' });
  const client = await env.connect(broker);
  const topicDefaults = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const send = async ([apiKey, version, body]: AclRequest): Promise<object> => {
    const api = apiByKey(apiKey);
    assert.ok(api !== null);
    return await env.wait(client.call(api, version, body));
  };
  await send([ApiKey.CREATE_TOPICS, 7, { topics: [{ name: 'a', ...topicDefaults }], timeoutMs: 1_000 }]);
  await send([
    ApiKey.DELETE_TOPICS,
    6,
    { topics: [{ name: 'a', topicId: 'AAAAAAAAAAAAAAAAAAAAAA' }], timeoutMs: 1_000 },
  ]);
  const decisions = env.lines.filter(isEvent('acl.decision'));
  assert.deepEqual(
    decisions.map(({ fields }) => [fields['request'], fields['result'], fields['principal']]),
    [
      ['CreateTopics', 'allowed', 'User:ANONYMOUS'],
      ['DeleteTopics', 'allowed', 'User:ANONYMOUS'],
    ],
  );
  await env.end();
});

function portOf({ addresses }: { readonly addresses: readonly { readonly port: number }[] }): number {
  return addresses[0]?.port ?? 0;
}

function request(name: string, names: ResourceNames): AclRequest {
  const buildRequest = ACL_CASES[name];
  assert.ok(buildRequest !== undefined, name);
  return buildRequest(names);
}
