// Dead-letter topics (KIP-1191).
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { BatchView } from '../../src/records/batch.ts';
import { readRecords } from '../../src/records/reader.ts';
import { Fetch } from '../broker/helpers/apis.ts';
import { isEvent } from '../harness/logged-events.ts';
import { ShareCluster } from './share-cluster.ts';

const cluster = await ShareCluster.start({ 'errors.deadletterqueue.auto.create.topics.enable': 'true' });
const { brokers } = cluster;
const ENABLED = { 'errors.deadletterqueue.group.enable': 'true' };

function deadLetterConfig(name: string, copies = true) {
  return {
    'errors.deadletterqueue.topic.name': `dlq.${name}`,
    'errors.deadletterqueue.copy.record.enable': String(copies),
    'share.delivery.count.limit': '2',
  };
}

async function setTopicConfig(topic: string, name: string, value: string): Promise<void> {
  const change = { name, operation: ConfigOperation.SET, value };
  await brokers.wait(alterConfigs(brokers.admin, [{ type: ResourceType.TOPIC, name: topic }], [change]));
}

/** Returns the value and the header values of each record. */
async function deadLetters(name: string): Promise<(string | undefined)[][]> {
  await brokers.runFor(5000);
  const topic = `dlq.${name}`;
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }];
  const { responses } = await cluster.call(brokers.partition(topic).leader, Fetch, 12, {
    maxWaitMs: 0,
    minBytes: 0,
    topics,
  });
  const batches = responses[0]?.partitions[0]?.records ?? assert.fail('no records');
  const records = [];
  for (let start = 0; start < batches.length; start += new BatchView().moveTo(batches, start).sizeBytes)
    records.push(...readRecords(batches, start));
  return records.map(({ value, headers }) => [
    value?.toString(),
    ...headers.map((header) => header.value?.toString()),
  ]);
}

test('rejected and exhausted records are copied to a topic that is created on first use', async () => {
  await cluster.createQueue('auto', { group: deadLetterConfig('auto') });
  await cluster.produceBatch(
    'auto',
    [{ value: 'good' }, { value: 'bad' }, { value: 'slow' }],
    brokers.producer({ compression: 1 }),
  );
  const a = await cluster.member('auto');
  await a.fetch();
  assert.equal(await a.fetch({ acknowledge: 'accept 0, reject 1, release 2' }), '2#2');
  await brokers.runFor(30_000);
  assert.deepEqual(await deadLetters('auto'), [
    ['bad', 'auto', '0', '1', 'auto', '1', 'Offset rejected by client.'],
    ['slow', 'auto', '0', '2', 'auto', '2', 'Offset delivery count exceeded the threshold.'],
  ]);
  assert.deepEqual(await cluster.offsets('auto'), [[3, 0]]);
});

test('batches fit the dead-letter topic, and a record that cannot fit loses only its copy', async () => {
  await brokers.createTopic('dlq.small', [[2]], { ...ENABLED, 'max.message.bytes': '1000' });
  await cluster.createQueue('small', { group: deadLetterConfig('small') });
  await cluster.produceBatch(
    'small',
    [400, 2000, 400, 400].map((length) => ({ value: 'x'.repeat(length) })),
  );
  const a = await cluster.member('small');
  await a.fetch();
  await a.acknowledge('reject 0-3');
  assert.deepEqual(
    (await deadLetters('small')).map(([value]) => value?.length),
    [400, undefined, 400, 400],
  );
  assert.match(
    brokers.lines.filter(isEvent('share.dead_letter_incomplete')).join(),
    /"offset":1,.*max\.message\.bytes/,
  );
});

test('a record that the dead-letter topic rejects waits until the topic accepts it', async () => {
  await brokers.createTopic('dlq.keyed', [[2]], { ...ENABLED, 'cleanup.policy': 'compact' });
  await cluster.createQueue('keyed', { group: deadLetterConfig('keyed') });
  const records = Array.from({ length: 100 }, (_, i) => ({
    value: `v${i}`,
    ...(i !== 33 && { key: `k${i}` }),
  }));
  await cluster.produceBatch('keyed', records);
  const a = await cluster.member('keyed');
  await a.fetch();
  await a.acknowledge('reject 0-99');
  assert.equal((await deadLetters('keyed')).length, 33);
  await setTopicConfig('dlq.keyed', 'cleanup.policy', 'delete');
  assert.deepEqual(
    (await deadLetters('keyed')).map(([value]) => value),
    records.map(({ value }) => value),
  );
  assert.deepEqual(await cluster.offsets('keyed'), [[100, 0]]);
});

test('a dead letter waits for its topic, also across a leader change', async () => {
  await brokers.createTopic('dlq.late', [[3]], ENABLED);
  await cluster.createQueue('late', { group: deadLetterConfig('late', false), replicas: [1, 2] });
  await cluster.produce('late', 1);
  await brokers.stopNode(3);
  const a = await cluster.member('late');
  assert.equal(await a.fetch({ maxWaitMs: 5000 }), '0');
  assert.equal(await a.acknowledge('reject 0'), 'NONE');
  await brokers.runFor(20_000);
  assert.deepEqual(await cluster.offsets('late'), [[0, 1]]);
  await brokers.stopNode(1);
  await brokers.startNode(1);
  await brokers.startNode(3);
  assert.equal(await (await cluster.member('late')).fetch({ maxWaitMs: 5000 }), '');
  const topicId = brokers.image.topics.byName('late')?.id;
  assert.deepEqual(await deadLetters('late'), [
    [undefined, 'late', '0', '0', 'late', '1', 'Offset rejected by client.', topicId, '0'],
  ]);
  assert.deepEqual(await cluster.offsets('late'), [[1, 0]]);
});

test('a dead letter waits, with a warning, until its topic has opted in', async () => {
  await brokers.runFor(60_000);
  await brokers.createTopic('dlq.closed', [[2]]);
  await cluster.createQueue('closed', { group: deadLetterConfig('closed') });
  await cluster.produce('closed', 1);
  const a = await cluster.member('closed');
  await a.fetch();
  await a.acknowledge('reject 0');
  await brokers.runFor(15_000);
  assert.deepEqual(await deadLetters('closed'), []);
  assert.deepEqual(await cluster.offsets('closed'), [[0, 1]]);
  assert.ok(
    brokers.lines.filter(isEvent('share.dead_letter_failed')).some((line) => line.includes('dlq.closed')),
  );
  await setTopicConfig('dlq.closed', 'errors.deadletterqueue.group.enable', 'true');
  assert.equal((await deadLetters('closed')).length, 1);
  assert.deepEqual(await cluster.offsets('closed'), [[1, 0]]);
});

test('unsetting a dead-letter topic that can never be created gives up the waiting copies', async () => {
  await cluster.createQueue('illegal', { group: deadLetterConfig('not a name') });
  await cluster.produce('illegal', 1);
  const a = await cluster.member('illegal');
  await a.fetch();
  await a.acknowledge('reject 0');
  await brokers.runFor(1000);
  assert.deepEqual(await cluster.offsets('illegal'), [[0, 1]]);
  await cluster.configureGroup('illegal', { 'errors.deadletterqueue.topic.name': '' });
  await brokers.runFor(5000);
  assert.deepEqual(await cluster.offsets('illegal'), [[1, 0]]);
  assert.match(await brokers.metrics(1), /dead_letter.*dropped.* 1$/m);
});

test('below share.version 2, the dead-letter config has no effect', async () => {
  const old = await ShareCluster.start(
    { 'errors.deadletterqueue.auto.create.topics.enable': 'true' },
    { 'share.version': 1 },
  );
  await old.createQueue('old', { group: deadLetterConfig('old') });
  await old.produce('old', 1);
  const a = await old.member('old');
  await a.fetch();
  await a.acknowledge('reject 0');
  assert.deepEqual(await old.offsets('old'), [[1, 0]]);
  assert.equal(old.brokers.image.topics.byName('dlq.old'), undefined);
});

test('dead letters wait while a policy rejects the creation of their topic', async () => {
  const setPolicy = async (setting: string, value: string): Promise<void> => {
    const change = { name: `odradek.topic.policy.p.${setting}`, operation: ConfigOperation.SET, value };
    await brokers.wait(alterConfigs(brokers.admin, [{ type: ResourceType.BROKER, name: '' }], [change]));
  };
  await setPolicy('topics', 'dlq.bounded');
  await setPolicy('partitions.min', '2');
  await cluster.createQueue('bounded', { group: deadLetterConfig('bounded') });
  await cluster.produce('bounded', 1);
  const a = await cluster.member('bounded');
  await a.fetch();
  await a.acknowledge('reject 0');
  await brokers.runFor(1000);
  assert.equal(brokers.image.topics.byName('dlq.bounded'), undefined);
  await setPolicy('partitions.min', '1');
  assert.equal((await deadLetters('bounded')).length, 1);
});
