// Uses the testing methods of the package, with their types.
import assert from 'node:assert/strict';
import {
  Broker,
  type BrokerError,
  type Bytes,
  type Cluster,
  type ClusterNode,
  type ClusterOptions,
  type ErrorName,
  type FaultOptions,
  type LoggerLike,
  type PendingFault,
  type ProducedRecord,
  type Producible,
  type RecordsOptions,
  type RecordToProduce,
  type SettingValue,
  type SettingValues,
  type StartOptions,
  type TopicOptions,
  type TopicRecord,
} from 'odradek';

const ignore = (): void => undefined;
const logger: LoggerLike = { debug: ignore, info: ignore, warn: ignore, error: ignore };
const policy: SettingValue = 'compact';
const configs: SettingValues = { 'cleanup.policy': policy };
const balances: TopicOptions = { partitions: 1, configs };
const options: StartOptions = {
  topics: { balances, events: { configs: { 'retention.ms': 60_000 } } },
  settings: { 'auto.create.topics.enable': false },
  logger,
  keepAlive: true,
};
const values = (records: readonly TopicRecord[]): string[] => records.map(({ value }) => String(value));

const broker: Broker = (await Broker.start(options)).unref().ref();
const failed: Promise<BrokerError> = broker.failed;
assert.ok(failed instanceof Promise);
const key: Bytes = new Uint8Array([97]);
const record: RecordToProduce = { key, value: '1', headers: { h: 'x' }, timestamp: new Date(), partition: 0 };
const first: ProducedRecord = await broker.produce('balances', record);
assert.deepEqual([first.partition, first.offset], [0, 0]);
const more: Producible[] = [{ key: 'a', value: '2', headers: [{ key: 'h', value: null }] }];
assert.equal((await broker.produce('balances', more)).length, 1);
const from: RecordsOptions = { partition: 0, from: 1 };
assert.deepEqual(values(await broker.records('balances', from)), ['2']);
await broker.compact('balances');
assert.deepEqual(values(await broker.records('balances')), ['2']);
await broker.produce('events', 'old');
await broker.advanceRetention(3_600_000);
assert.deepEqual(await broker.records('events'), []);

const error: ErrorName = 'NOT_LEADER_OR_FOLLOWER';
const faultOptions: FaultOptions = { error, delayMs: 1, times: 2, topic: 'events', clientId: 'other' };
const fault: PendingFault = broker.failNext('Produce', faultOptions);
assert.equal(fault.struck, 0);
fault.clear();
broker.failNext('Fetch', { disconnect: 'before' });
broker.clearFaults();
await broker[Symbol.asyncDispose]();

const clusterOptions: ClusterOptions = { nodes: 3, racks: ['a', 'b'], topics: ['orders'] };
const cluster: Cluster = (await Broker.startCluster(clusterOptions)).unref().ref();
assert.equal(cluster.bootstrapServers.split(',').length, 3);
const node: ClusterNode | undefined = cluster.nodes[2];
assert.ok(node !== undefined && node.dataDirectory.startsWith(cluster.dataDirectory));
assert.deepEqual([node.nodeId, node.bootstrapServers], [3, `127.0.0.1:${node.port}`]);
await cluster.produce('orders', 'one');
assert.deepEqual(values(await cluster.records('orders')), ['one']);
await node.stop();
assert.equal(node.isRunning, false);
await node.start();
await node.kill();
await cluster.close();
console.log('every export works');
