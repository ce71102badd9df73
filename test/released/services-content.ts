/** Share groups, streams groups and schemas: what a released build stores, and how clients read it back. */
import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { StreamThread } from '../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../src/protocol/messages/streams-group-heartbeat.ts';
import { CreateTopics, FindCoordinator, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { jsonClient } from '../harness/gateway/in-process.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { errorsIn } from '../requests/schema-values.ts';
import { park, PARKED } from '../share/parked-group.ts';
import {
  AlterShareGroupOffsets,
  DescribeShareGroupOffsets,
  ShareGroupDescribe,
  ShareGroupHeartbeat,
  StreamsGroupDescribe,
} from '../share/share-apis.ts';
import { ShareSessionClient } from '../share/share-member.ts';
import { type GatewayBroker, prepareGatewayBroker } from './gateway-broker.ts';

export const SHARE_GROUP = 'workers';
export const STREAMS_GROUP = 'count';
/** Keeps the archived data valid regardless of its age. */
export const SETTINGS = { 'log.retention.ms': '-1', 'offsets.retention.minutes': '2147483647' };
export const StreamsGroupHeartbeat = {
  request: StreamsGroupHeartbeatRequest,
  response: StreamsGroupHeartbeatResponse,
};

export function avroSchema(...fields: string[]): { schema: string } {
  const optional = fields.map((name) => ({ name, type: 'long', default: 0 }));
  return { schema: JSON.stringify({ type: 'record', name: 'Order', fields: optional }) };
}

const MONEY = { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message Money { int64 cents = 1; }' };
const PAYMENT = {
  schemaType: 'PROTOBUF',
  schema: 'syntax = "proto3"; import "money.proto"; message Payment { Money amount = 1; }',
  references: [{ name: 'money.proto', subject: 'money', version: 1 }],
};
const USER = { schemaType: 'JSON', schema: '{"type":"object","properties":{"name":{"type":"string"}}}' };

type RegistryRequest = readonly [method: string, path: string, body?: object];

/** The last schema, with ID 7, is deleted permanently. */
const REGISTRY_WRITES: readonly RegistryRequest[] = [
  ['POST', '/subjects/orders/versions', avroSchema('a')],
  ['POST', '/subjects/orders/versions', avroSchema('a', 'b')],
  ['POST', '/subjects/orders/versions', avroSchema('a', 'b', 'c')],
  ['DELETE', '/subjects/orders/versions/2'],
  ['POST', '/subjects/money/versions', MONEY],
  ['POST', '/subjects/payments/versions', PAYMENT],
  ['POST', '/subjects/users/versions', USER],
  ['POST', '/subjects/:.test:orders/versions', avroSchema('t')],
  ['POST', '/subjects/gone/versions', avroSchema('g')],
  ['DELETE', '/subjects/gone'],
  ['DELETE', '/subjects/gone?permanent=true'],
  ['PUT', '/config', { compatibility: 'FORWARD' }],
  ['PUT', '/config/orders', { compatibility: 'FULL_TRANSITIVE' }],
  ['PUT', '/mode/users', { mode: 'READONLY' }],
];
const REGISTRY_READS: readonly RegistryRequest[] = [
  ...`/ /contexts /config /config/orders /mode /mode/users /schemas?deleted=true /schemas/types /schemas/ids/2
    /schemas/ids/5?format=serialized /schemas/ids/6/schema /schemas/ids/7 /schemas/ids/1/subjects
    /schemas/ids/1/versions /subjects /subjects/orders/versions /subjects/orders/versions?deleted=true
    /subjects/orders/versions/latest /subjects/orders/versions/1/schema /subjects/:.test:orders/versions/1
    /subjects/money/versions/1/referencedby /v1/metadata/id`
    .split(/\s+/)
    .map((path) => ['GET', path] as const),
  ['POST', '/subjects/orders', avroSchema('a')],
  ['POST', '/subjects/payments', PAYMENT],
  ['POST', '/subjects/users', USER],
  ['POST', '/compatibility/subjects/orders/versions', { schema: '"string"' }],
  ['POST', '/compatibility/subjects/orders/versions/latest', avroSchema('a', 'd')],
];

export type ServicesContent = Awaited<ReturnType<typeof readServices>>;

/** Populates `root` with a released build, and kills it while the groups have members. */
export async function writeServices(checkout: string, root: string): Promise<ServicesContent> {
  const node = await prepareGatewayBroker(checkout, root, SETTINGS);
  try {
    await node.start();
    for (const request of REGISTRY_WRITES)
      assert.equal((await jsonClient(node.registryUrl)(...request)).status, 200, request[1]);
    await withClient(node.broker.port, async (client) => {
      const topic = { replicationFactor: 1, numPartitions: 2, assignments: [], configs: [] };
      const { topics } = await client.call(CreateTopics, 7, {
        topics: [PARKED, 'input'].map((name) => ({ ...topic, name })),
      });
      await client.call(FindCoordinator, 3, { key: SHARE_GROUP, keyType: 0 });
      await writeStreamsGroup(client);
      await writeShareGroup(client, topics[0]?.topicId ?? '');
    });
    return await retryUntilPasses(() => readServices(node));
  } finally {
    await node.broker.kill();
  }
}

/** @throws AssertionError while a coordinator is loading */
export async function readServices({ broker, registryUrl }: GatewayBroker) {
  const groups = await withClient(broker.port, async (client) => {
    const describe = (groupId: string) => ({ groupIds: [groupId], includeAuthorizedOperations: false });
    const offsets = { groups: [{ groupId: SHARE_GROUP, topics: null }] };
    return {
      share: (await client.call(ShareGroupDescribe, 1, describe(SHARE_GROUP))).groups[0],
      shareOffsets: (await client.call(DescribeShareGroupOffsets, 1, offsets)).groups[0],
      streams: (await client.call(StreamsGroupDescribe, 0, describe(STREAMS_GROUP))).groups[0],
    };
  });
  assert.deepEqual(errorsIn(groups), []);
  const registry: Record<string, unknown> = {};
  for (const request of REGISTRY_READS) {
    const { status, body } = await jsonClient(registryUrl)(...request);
    registry[`${request[0]} ${request[1]}`] = status === 200 ? body : status;
  }
  return { ...groups, registry };
}

async function writeStreamsGroup(client: TestClient): Promise<void> {
  const members = ['a', 'b'].map((memberId) => new StreamThread(STREAMS_GROUP, memberId));
  await retryUntilPasses(async () => {
    for (const member of members) {
      const response = await client.call(StreamsGroupHeartbeat, 0, member.request());
      assert.equal(response.errorCode, ErrorCode.NONE);
      member.accept(response);
    }
    for (const { owned } of members) assert.equal(owned.active.size, 2);
  });
}

async function writeShareGroup(client: TestClient, topicId: string): Promise<void> {
  const partitionData = [{ index: 0, records: batchOf(['a', 'b', 'c', 'd', 'e']) }];
  const produce = { acks: -1, timeoutMs: 10_000, topicData: [{ name: PARKED, partitionData }] };
  for (let batch = 0; batch < 4; batch++)
    assert.deepEqual(errorsIn(await client.call(Produce, 12, produce)), []);
  const ids = { groupId: SHARE_GROUP, memberId: 'member' };
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, startOffset: 0 }));
  const reset = { ...ids, topics: [{ topicName: PARKED, partitions }] };
  assert.deepEqual(errorsIn(await client.call(AlterShareGroupOffsets, 0, reset)), []);
  await client.call(ShareGroupHeartbeat, 1, { ...ids, memberEpoch: 0, subscribedTopicNames: [PARKED] });
  await park(new ShareSessionClient(client, { ...ids, topicId }));
}
