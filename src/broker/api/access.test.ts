// Sends every supported request from clients with full, describe-only and no permissions.
// test/interop/acl-table.test.ts compares the responses with Apache Kafka's.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isEvent } from '../../../test/harness/logged-events.ts';
import { STANDARD_AUTHORIZER } from '../../config/authorizers.ts';
import { ApiKey, apiByKey } from '../../protocol/api-keys.ts';
import { TestClient } from '../../../test/broker/test-client.ts';
import { virtualWorld } from '../../../test/broker/worlds.ts';
import {
  ACL_CASES,
  type AclRequest,
  accessRights,
  type CaseNames,
  comparableAnswer,
  OPEN_APIS,
} from '../../../test/interop/acl-cases.ts';

const SETTINGS = {
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
const MISSING: CaseNames = {
  topic: 'missing',
  topicId: 'AAAAAAAAAAAAAAAAAAA7AA',
  group: 'nobody',
  transaction: 'nothing',
};
/** Topic ids are not secret: as in Apache Kafka, an unauthorized client can tell whether an id exists. */
const BY_ID = /by id$/;
/** Cases that need no permission, filter their results, or do not fail with a plain authorization error. */
const REFUSED_SILENTLY: ReadonlySet<string> = new Set([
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
async function open() {
  const world = virtualWorld();
  const broker = await world.start(SETTINGS);
  const port = portOf(broker);
  const clientOf = async (host: string): Promise<TestClient> => {
    const client = new TestClient(world.internet.host(host), { host: 'broker', port });
    await world.wait(client.open());
    return client;
  };
  const ask = async (client: TestClient, [apiKey, version, body]: AclRequest): Promise<object> => {
    const api = apiByKey(apiKey);
    assert.ok(api !== null);
    return await world.wait(client.call(api, version, body));
  };
  const [allowed, viewer, stranger] = [
    await clientOf('office'),
    await clientOf('viewer'),
    await clientOf('street'),
  ];
  const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const created = (await ask(allowed, [
    ApiKey.CREATE_TOPICS,
    7,
    { topics: [{ name: 'topic-a', ...shape }], timeoutMs: 1_000 },
  ])) as {
    topics: { topicId: string }[];
  };
  for (const keyType of [0, 1])
    await ask(allowed, [ApiKey.FIND_COORDINATOR, 4, { keyType, coordinatorKeys: ['any'] }]);
  // The broker sends transaction requests to itself, so its own host needs ACLs too.
  for (const host of ['office', 'broker']) await ask(allowed, accessRights(host, 'viewer'));
  const topicId = created.topics[0]?.topicId ?? '';
  const there: CaseNames = { topic: 'topic-a', topicId, group: 'group-a', transaction: 'transaction-a' };
  return { world, broker, ask, allowed, viewer, stranger, there };
}

test('every API denies unauthorized clients without revealing which resources exist', async () => {
  const { world, ask, allowed, viewer, stranger, there } = await open();
  const { apiKeys } = (await ask(allowed, [
    ApiKey.API_VERSIONS,
    3,
    { clientSoftwareName: 'x', clientSoftwareVersion: '1' },
  ])) as {
    apiKeys: { apiKey: number }[];
  };
  const served = new Set(apiKeys.map(({ apiKey }) => apiKey));
  const cases = Object.entries(ACL_CASES).filter(([, request]) => served.has(request(there)[0]));
  const covered = new Set([...OPEN_APIS, ...cases.map(([, request]) => request(there)[0])]);
  assert.deepEqual(
    [...served].filter((apiKey) => !covered.has(apiKey)),
    [],
    'APIs without a test case',
  );
  for (const [name, request] of cases) {
    const toStranger = comparableAnswer(await ask(stranger, request(there)), there);
    const aboutNothing = comparableAnswer(await ask(stranger, request(MISSING)), MISSING);
    if (!REFUSED_SILENTLY.has(name)) assert.match(toStranger, /AUTHORIZATION_FAILED/, name);
    if (!BY_ID.test(name)) assert.equal(toStranger, aboutNothing, name);
    const toViewer = comparableAnswer(await ask(viewer, request(there)), there);
    if (
      /^(Describe(?!Configs|Producers|ClientQuotas)|List(?!Config)|FindCoordinator|OffsetFetch|Metadata)/.test(
        name,
      )
    )
      assert.doesNotMatch(toViewer, /AUTHORIZATION_FAILED/, name);
    // The other requests need the topic.
    if (name.startsWith('DeleteTopics')) continue;
    const toAllowed = comparableAnswer(await ask(allowed, request(there)), there);
    assert.doesNotMatch(toAllowed, /AUTHORIZATION_FAILED/, name);
  }
  await world.end();
});

test('an unauthorized client cannot fetch as a follower or add partitions to a transaction', async () => {
  const { world, ask, stranger, allowed, there } = await open();
  const answer = JSON.stringify(await ask(stranger, request('Fetch by a follower', there)));
  assert.match(answer, /"errorCode":29/);
  const init: AclRequest = [
    ApiKey.INIT_PRODUCER_ID,
    4,
    { transactionalId: there.transaction, transactionTimeoutMs: 60_000 },
  ];
  await ask(allowed, init);
  await ask(stranger, request('Produce in a transaction', there));
  const described = JSON.stringify(await ask(allowed, request('DescribeTransactions', there)));
  assert.match(described, /"topics":\[\]/);
  await world.end();
});

test('a restarted broker loads its ACLs before serving the first client', async () => {
  const { world, broker, stranger, ask, there } = await open();
  const refused = await ask(stranger, request('ListOffsets', there));
  assert.match(comparableAnswer(refused, there), /TOPIC_AUTHORIZATION_FAILED/);
  await world.wait(broker.close());
  const again = await world.start(SETTINGS);
  const client = new TestClient(world.internet.host('alley'), { host: 'broker', port: portOf(again) });
  await world.wait(client.open());
  assert.deepEqual(await ask(client, request('ListOffsets', there)), refused);
  await world.end();
});

test('the audit log records topic creation and deletion authorized at the cluster level', async () => {
  const world = virtualWorld();
  const broker = await world.start({ ...SETTINGS, 'super.users': 'User:ANONYMOUS' });
  const client = await world.connect(broker);
  const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const ask = async ([apiKey, version, body]: AclRequest): Promise<object> => {
    const api = apiByKey(apiKey);
    assert.ok(api !== null);
    return await world.wait(client.call(api, version, body));
  };
  await ask([ApiKey.CREATE_TOPICS, 7, { topics: [{ name: 'a', ...shape }], timeoutMs: 1_000 }]);
  await ask([
    ApiKey.DELETE_TOPICS,
    6,
    { topics: [{ name: 'a', topicId: 'AAAAAAAAAAAAAAAAAAAAAA' }], timeoutMs: 1_000 },
  ]);
  const told = world.lines.filter(isEvent('acl.decision'));
  assert.deepEqual(
    told.map(({ fields }) => [fields['request'], fields['result'], fields['principal']]),
    [
      ['CreateTopics', 'allowed', 'User:ANONYMOUS'],
      ['DeleteTopics', 'allowed', 'User:ANONYMOUS'],
    ],
  );
  await world.end();
});

function portOf({ addresses }: { readonly addresses: readonly { readonly port: number }[] }): number {
  return addresses[0]?.port ?? 0;
}

function request(name: string, names: CaseNames): AclRequest {
  const make = ACL_CASES[name];
  assert.ok(make !== undefined, name);
  return make(names);
}
