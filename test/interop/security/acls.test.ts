// Manages ACLs with Apache Kafka's AclCommand and with `odradek acls`, and checks that they are enforced.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { STANDARD_AUTHORIZER } from '../../../src/config/authorizer-config.ts';
import { ApiKey } from '../../../src/protocol/api-keys.ts';
import { ErrorCode } from '../../../src/base/errors.ts';
import { PatternType } from '../../../src/metadata/acls/acl-index.ts';
import { AclOperation, ResourceType } from '../../../src/security/authorizer.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import { type AclRequest, createAclsRequest } from './acl-cases.ts';
import { sendRequestFrom } from './acl-client.ts';

const ACL_COMMAND = 'org.apache.kafka.tools.AclCommand';
const TIMEOUT_MS = 60_000;
const ALLOW = 3;
const KEY_TYPE_GROUP = 0;
const ENDPOINT_TYPE_CONTROLLER = 2;

/** Matches an error code in a response that is serialized as JSON. */
const errorPattern = (code: ErrorCode) => new RegExp(`"errorCode":${code}\\b`);
const SUCCEEDED = errorPattern(ErrorCode.NONE);
const TOPIC_DENIED = errorPattern(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
const CLUSTER_DENIED = errorPattern(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);

/** All clients are ANONYMOUS and may access any resource that has no ACL. */
const SETTINGS = {
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
  'super.users': 'User:admin;User:other-admin',
};

async function startBroker(t: TestContext): Promise<BrokerProcess> {
  const directory = temporaryDirectory('acls');
  const { process } = await prepareOdradek(join(directory.path, 'data'), SETTINGS);
  t.after(async () => {
    await process.dispose();
    directory.remove();
  });
  await process.start();
  return process;
}

test("ACLs added and removed with Apache Kafka's AclCommand are listed and enforced for kcat", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const broker = await startBroker(t);
  const acls = async (...args: string[]): Promise<string> => {
    const all = ['--bootstrap-server', broker.bootstrap, ...args];
    return (await tools.run(ACL_COMMAND, all, { timeoutMs: TIMEOUT_MS })).stdout;
  };
  const produce = async (topic: string) =>
    await run(kcat, ['-P', '-b', broker.bootstrap, '-t', topic, '-X', 'message.timeout.ms=5000'], {
      timeoutMs: TIMEOUT_MS,
      input: 'one\n',
      expectCodes: 'any',
    });

  await acls('--add', '--allow-principal', 'User:anna', '--producer', '--topic', 'closed');
  const openTopics = '--topic open --resource-pattern-type prefixed';
  await acls(...`--add --allow-principal User:ANONYMOUS --producer ${openTopics}`.split(' '));
  const listed = await acls('--list');
  assert.match(listed, /resourceType=TOPIC, name=closed, patternType=LITERAL/);
  assert.match(listed, /resourceType=TOPIC, name=open, patternType=PREFIXED/);
  assert.equal(listed.match(/principal=User:anna, host=\*, operation=/g)?.length, 3);

  assert.equal((await produce('open-orders')).code, 0);
  const denied = await produce('closed');
  assert.match(denied.stderr, /authoriz/i);
  assert.notEqual(denied.code, 0);

  await acls(
    '--remove',
    '--force',
    '--allow-principal',
    'User:anna',
    '--operation',
    'Write',
    '--topic',
    'closed',
  );
  const remaining = await acls('--list', '--topic', 'closed');
  assert.doesNotMatch(remaining, /WRITE/);
  assert.equal(remaining.match(/principal=User:anna, host=\*, operation=/g)?.length, 2);
  await acls('--remove', '--force', '--topic', 'closed');
  assert.equal((await produce('closed')).code, 0);
});

test('the controller authorizes a forwarded request as the original client', async (t) => {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: { ...SETTINGS, 'auto.create.topics.enable': 'false' },
    nodes: [
      { id: 1, roles: 'controller', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
    ],
  });
  const port = Number(cluster.bootstrap.split(':')[1]);
  const controllerPort = Number(cluster.bootstrapControllers.split(':')[1]);
  const [nodeHost, clientHost] = ['127.0.0.1', '127.0.0.2'];
  const send = async (sourceHost: string, request: AclRequest, targetPort = port): Promise<string> =>
    JSON.stringify(await sendRequestFrom(targetPort, sourceHost, request));
  const [, , nodeAcls] = createAclsRequest(nodeHost, nodeHost);
  const topicAcl = {
    resourceType: ResourceType.TOPIC,
    resourceName: 'own-',
    resourcePatternType: PatternType.PREFIXED,
    operation: AclOperation.CREATE,
  };
  const groupAcl = {
    resourceType: ResourceType.GROUP,
    resourceName: 'g',
    resourcePatternType: PatternType.LITERAL,
    operation: AclOperation.READ,
  };
  const all = [topicAcl, groupAcl].map((acl) => ({
    ...acl,
    principal: 'User:ANONYMOUS',
    host: clientHost,
    permissionType: ALLOW,
  }));
  const creations = [...(nodeAcls['creations'] as unknown[]), ...all];
  await send(nodeHost, [ApiKey.CREATE_ACLS, 3, { creations }]);

  const topicSpec = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const create = (name: string): AclRequest => [
    ApiKey.CREATE_TOPICS,
    7,
    { topics: [{ name, ...topicSpec }], timeoutMs: 10_000 },
  ];
  assert.match(await send(clientHost, create('own-a')), SUCCEEDED);
  assert.match(await send(clientHost, create('other')), TOPIC_DENIED);
  assert.match(await send(clientHost, [ApiKey.CREATE_ACLS, 3, { creations }]), CLUSTER_DENIED);
  // The broker creates the offsets topic as its own principal; the client is not allowed to create it.
  await eventually(
    'the coordinator is available',
    async () =>
      SUCCEEDED.test(
        await send(clientHost, [
          ApiKey.FIND_COORDINATOR,
          4,
          { keyType: KEY_TYPE_GROUP, coordinatorKeys: ['g'] },
        ]),
      ),
    { timeoutMs: 30_000 },
  );
  for (const request of CONTROLLER_REQUESTS)
    assert.match(await send(clientHost, request, controllerPort), CLUSTER_DENIED, `API ${request[0]}`);
});

/** Controller requests that only cluster nodes are authorized to send. */
const CONTROLLER_REQUESTS: readonly AclRequest[] = [
  [ApiKey.FETCH, 17, { maxWaitMs: 0, minBytes: 0, topics: [], forgottenTopicsData: [] }],
  [ApiKey.VOTE, 1, { clusterId: null, topics: [] }],
  [ApiKey.BEGIN_QUORUM_EPOCH, 1, { clusterId: null, topics: [] }],
  [ApiKey.END_QUORUM_EPOCH, 1, { clusterId: null, topics: [] }],
  [ApiKey.FETCH_SNAPSHOT, 1, { topics: [] }],
  [
    ApiKey.ENVELOPE,
    0,
    { requestData: Buffer.alloc(8), requestPrincipal: null, clientHostAddress: Buffer.alloc(4) },
  ],
  [ApiKey.DESCRIBE_CLUSTER, 1, { endpointType: ENDPOINT_TYPE_CONTROLLER }],
  [
    ApiKey.BROKER_HEARTBEAT,
    1,
    { brokerId: 2, brokerEpoch: 1, currentMetadataOffset: 0, wantFence: true, wantShutDown: false },
  ],
  [ApiKey.ALLOCATE_PRODUCER_IDS, 0, { brokerId: 2, brokerEpoch: 1 }],
];

test('odradek acls adds, lists and removes ACLs', async (t) => {
  const broker = await startBroker(t);
  const cli = new Cli(broker.bootstrap);
  const empty = await cli.call(['acls', 'list']);
  assert.match(empty.stderr, /No matching ACLs found/);
  // Once the cluster has an ACL, allow.everyone.if.no.acl.found no longer applies to it, so the first one
  // must authorize this client, which is ANONYMOUS.
  await cli.text(['acls', 'add', 'cluster', '-u', 'ANONYMOUS', '-o', 'alter,describe']);
  const added = await cli.text(['acls', 'add', 'topic', 'a', 'b', '--user', 'anna', '-o', 'read,write']);
  assert.equal(added, 'Added 4 ACLs.\n');
  await cli.text(['acls', 'add', 'group', 'app-', '--prefixed', '-u', 'User:bert', '-o', 'read', '--deny']);
  assert.equal(
    await cli.text(['acls', 'list']),
    `PRINCIPAL       PERMISSION  OPERATION  KIND     NAME           HOST
User:ANONYMOUS  allow       alter      cluster  kafka-cluster  *
User:ANONYMOUS  allow       describe   cluster  kafka-cluster  *
User:anna       allow       read       topic    a              *
User:anna       allow       read       topic    b              *
User:anna       allow       write      topic    a              *
User:anna       allow       write      topic    b              *
User:bert       deny        read       group    app-…          *
`,
  );
  const removed = await cli.text(['acls', 'remove', 'topic', 'a', '-u', 'anna', '-o', 'write', '--yes']);
  assert.equal(removed, 'Removed 1 ACL.\n');
  const remaining = (await cli.json(['acls', 'list', 'topics', '-u', 'anna'])) as {
    name: string;
    operation: string;
  }[];
  assert.deepEqual(remaining.map(({ name, operation }) => `${name} ${operation}`).sort(), [
    'a read',
    'b read',
    'b write',
  ]);
  assert.match(
    (await cli.failure(['acls', 'add', 'topic', 'a', '-u', 'x', '-o', 'raed'])).stderr,
    /did you mean read/,
  );
});
