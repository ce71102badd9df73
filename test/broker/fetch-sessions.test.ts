// A fetch session reads only its active partitions, and must return what reading all of them would.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../../src/protocol/messages/create-acls.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from '../../src/protocol/messages/delete-acls.ts';
import type { FetchResponse } from '../../src/protocol/messages/fetch.ts';
import { Partition } from '../../src/replication/partition.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { DeleteRecords, DeleteTopics, Fetch } from './helpers/apis.ts';
import { batchOf, BrokerHarness, recordsIn } from './helpers/broker-harness.ts';
import { PermissionType } from './helpers/protocol-constants.ts';
import { createVirtualEnv } from './helpers/test-env.ts';
import { TRANSACTION_V2, TransactionalProducer } from './helpers/transactional-producer.ts';

const CreateAcls = { request: CreateAclsRequest, response: CreateAclsResponse };
const DeleteAcls = { request: DeleteAclsRequest, response: DeleteAclsResponse };
const SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
  'transaction.state.log.num.partitions': '1',
};

/** A partition in the session, and the offsets that the client last received for it. */
interface Position {
  readonly topic: string;
  readonly partition: number;
  fetchOffset: number;
  highWatermark: number;
  logStartOffset: number;
}

type PartitionData = FetchResponse['responses'][number]['partitions'][number];

/** A consumer with a fetch session, and a model of that session as KIP-227 describes it. */
class SessionClient {
  /** In read order. */
  positions: Position[] = [];
  isolationLevel = 0;
  readonly #harness: BrokerHarness;
  #sessionId = 0;
  #sessionEpoch = 0;
  readonly #changed = new Set<Position>();
  #forgotten: Position[] = [];

  constructor(harness: BrokerHarness) {
    this.#harness = harness;
  }

  add(topic: string, partition: number): void {
    const isSame = (other: Position): boolean => other.topic === topic && other.partition === partition;
    if (this.positions.some(isSame) || this.#forgotten.some(isSame)) return;
    const position = { topic, partition, fetchOffset: 0, highWatermark: -1, logStartOffset: -1 };
    this.positions.push(position);
    this.#changed.add(position);
  }

  forget(position: Position): void {
    this.positions = this.positions.filter((other) => other !== position);
    this.#changed.delete(position);
    this.#forgotten.push(position);
  }

  seek(position: Position, offset: number): void {
    position.fetchOffset = offset;
    this.#changed.add(position);
  }

  /** Returns what a session that reads every partition would respond, using a fetch without a session. */
  async scan(maxBytes: number): Promise<PartitionData[]> {
    const { responses } = await this.#call(this.positions, { maxBytes, sessionEpoch: -1 });
    return responses
      .flatMap(({ partitions }) => partitions)
      .filter((data, i) => {
        const { highWatermark, logStartOffset } = this.positions[i] as Position;
        const hasMoved = data.highWatermark !== highWatermark || data.logStartOffset !== logStartOffset;
        return hasMoved || data.errorCode !== ErrorCode.NONE || (data.records?.length ?? 0) > 0;
      });
  }

  async fetch(maxBytes: number, maxWaitMs = 0): Promise<PartitionData[]> {
    const response = await this.#call([...this.#changed], {
      maxBytes,
      maxWaitMs,
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch++,
      forgottenTopicsData: this.#forgotten.map(({ topic, partition }) => ({
        topic,
        partitions: [partition],
      })),
    });
    assert.equal(response.errorCode, ErrorCode.NONE);
    this.#sessionId = response.sessionId;
    this.#changed.clear();
    this.#forgotten = [];
    for (const { topic, partitions } of response.responses)
      for (const data of partitions) this.#apply(topic, data);
    return response.responses.flatMap(({ partitions }) => partitions);
  }

  #apply(topic: string, data: PartitionData): void {
    const position = this.positions.find((p) => p.topic === topic && p.partition === data.partitionIndex);
    assert.ok(position);
    position.highWatermark = data.highWatermark;
    position.logStartOffset = data.logStartOffset;
    if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
      this.seek(position, this.#harness.broker.partition(topic, data.partitionIndex)?.highWatermark ?? 0);
    if ((data.records?.length ?? 0) === 0) return;
    this.positions = [...this.positions.filter((other) => other !== position), position];
    const last = recordsIn(data.records).at(-1);
    if (last !== undefined) this.seek(position, last.offset + 1);
  }

  #call(positions: readonly Position[], fields: object): Promise<FetchResponse> {
    const topics = positions.map(({ topic, partition, fetchOffset }) => ({
      topic,
      partitions: [{ partition, fetchOffset, partitionMaxBytes: 1000 }],
    }));
    const request = { maxWaitMs: 0, minBytes: 1, isolationLevel: this.isolationLevel, topics, ...fields };
    return this.#harness.env.wait(this.#harness.client.call(Fetch, 12, request));
  }
}

/** Returns the events that can change the result of a fetch. */
async function eventsOf(harness: BrokerHarness, session: SessionClient, random: Random) {
  const { env, client, broker } = harness;
  const producer = await TransactionalProducer.open(harness, 'app');
  const anyTopic = (): string => random.pick(['a', 'b']);
  const anyPartition = (): number => random.between(0, 2);
  const write = () =>
    harness.produce(anyTopic(), batchOf(['x'], {}, env.wallMs()), { partition: anyPartition() });
  const acl = { operation: AclOperation.READ, permissionType: PermissionType.DENY };
  let isInTransaction = false;
  let isDenied = false;
  const toggleTransaction = async (): Promise<void> => {
    isInTransaction = !isInTransaction;
    if (isInTransaction) await env.wait(producer.write('a', 'x', TRANSACTION_V2.produce));
    else await env.wait(producer.end(random.chance(0.5), TRANSACTION_V2.endTxn));
  };
  const toggleAcl = async (): Promise<void> => {
    const creation = { resourceType: ResourceType.TOPIC, resourceName: 'c', principal: 'User:*', host: '*' };
    const filter = { resourceTypeFilter: ResourceType.TOPIC, resourceNameFilter: 'c' };
    const filters = [{ ...filter, principalFilter: null, hostFilter: null, ...acl }];
    isDenied = !isDenied;
    if (isDenied) await env.wait(client.call(CreateAcls, 3, { creations: [{ ...creation, ...acl }] }));
    else await env.wait(client.call(DeleteAcls, 3, { filters }));
  };
  const deleteRecords = () => {
    const topics = [{ name: 'b', partitions: [{ partitionIndex: anyPartition(), offset: -1 }] }];
    return env.wait(client.call(DeleteRecords, 2, { topics, timeoutMs: 1000 }));
  };
  const recreate = async (): Promise<void> => {
    await env.wait(client.call(DeleteTopics, 5, { topicNames: ['b'], timeoutMs: 1000 }));
    await harness.createTopic('b', 3, { 'retention.ms': '3600000' });
  };
  return [
    write,
    write,
    write,
    toggleTransaction,
    toggleAcl,
    deleteRecords,
    recreate,
    () => env.wait(broker.maintenance.applyRetention(7_200_000)),
    () => broker.partition('a', 1)?.withhold(random.pick([0, null])),
    () => session.add(anyTopic(), anyPartition()),
    () => (session.positions.length > 3 ? session.forget(random.pick(session.positions)) : undefined),
    () => session.seek(random.pick(session.positions), 0),
    () => (session.isolationLevel = 1 - session.isolationLevel),
  ];
}

test('an incremental fetch returns what a scan of its whole session would, in the same order', async (t) => {
  const env = createVirtualEnv();
  t.after(() => env.end());
  const random = new Random(1);
  const harness = await BrokerHarness.open(env, SETTINGS);
  const session = new SessionClient(harness);
  await harness.createTopic('a', 3);
  await harness.createTopic('b', 3, { 'retention.ms': '3600000' });
  await harness.createTopic('c');
  for (const topic of ['a', 'b']) for (const partition of [0, 1, 2]) session.add(topic, partition);
  const events = await eventsOf(harness, session, random);
  await session.fetch(1000);
  for (let step = 0; step < 300; step++) {
    session.add('c', 0);
    for (let count = random.between(0, 2); count > 0; count--) await random.pick(events)();
    // Let transaction markers and metadata changes take effect, so that both fetches see the same state.
    await env.advance(50);
    harness.broker.checkInvariants();
    // The smaller limits leave records behind.
    const maxBytes = random.pick([1, 150, 10_000]);
    const expected = await session.scan(maxBytes);
    assert.deepEqual(await session.fetch(maxBytes, random.pick([0, 5])), expected, `step ${step}`);
  }
});

test('a delayed fetch in a session reads only the partition that is written to', async (t) => {
  const env = createVirtualEnv();
  t.after(() => env.end());
  const harness = await BrokerHarness.open(env);
  const session = new SessionClient(harness);
  await harness.createTopic('t', 20);
  for (let partition = 0; partition < 20; partition++) session.add('t', partition);
  await session.fetch(1000);
  const writer = await env.connect(harness.broker);
  const reads = t.mock.method(Partition.prototype, 'read');
  assert.deepEqual(await session.fetch(1000, 100), []);
  assert.equal(reads.mock.callCount(), 0);
  // The record is written once the fetch is waiting.
  const { clock } = env.clientPorts;
  const write = () => void harness.sendProduce('t', batchOf(['x']), { partition: 7 }, writer);
  clock.schedule(clock.monotonicMs() + 100, write);
  const startMs = env.nowMs();
  const response = await session.fetch(1000, 20_000);
  assert.ok(env.nowMs() - startMs < 20_000, 'the write completes the fetch');
  assert.deepEqual(
    response.map(({ partitionIndex }) => partitionIndex),
    [7],
  );
  assert.deepEqual(
    reads.mock.calls.map((call) => (call.this as Partition).partition),
    [7],
  );
});
