import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AclPattern, createAcls, deleteAcls, describeAcls } from '../../../src/client/admin/acls.ts';
import { consume, MirrorFixture, produce, startCluster, startPair } from '../mirror-fixture.ts';
import {
  codesOf,
  commit,
  committed,
  configsOf,
  FAST,
  setConfig,
  startMirroring,
  synchronize,
  useOldApiVersions,
  WITH_ACLS,
} from './sync-helpers.ts';

test('topics, partition counts and effective configs follow the source, except during a pause', async () => {
  const pair = await startPair({ brokers: [1, 2], settings: { 'log.retention.ms': '-1' } });
  const { source, destination } = pair;
  await pair.create({ ...FAST, 'topics.exclude': 'x', 'topic.config.segment.ms': '9000000' });
  await source.createTopic('t', [[1, 2]], { 'min.insync.replicas': '2', 'segment.ms': '8000000' });
  await source.createTopic('x', [[1]]);
  assert.deepEqual(await synchronize(pair), []);
  const expected = { 'odradek.mirror': 'm', 'retention.ms': '-1', 'segment.ms': '9000000' };
  assert.equal(destination.image.topics.byName('x'), undefined);
  await pair.pause();
  await source.wait(source.admin.createPartitions(['t'], 3));
  await setConfig(source, 't', 'cleanup.policy', 'compact');
  await commit(source, { t: 0 });
  await source.runFor(3000);
  assert.deepEqual(configsOf(destination, 't'), expected);
  assert.deepEqual(await committed(destination), {});
  await pair.resume();
  await synchronize(pair);
  assert.deepEqual(configsOf(destination, 't'), { ...expected, 'cleanup.policy': 'compact' });
  const [topic] = (await pair.describe()).topics;
  assert.deepEqual([topic?.partitions.length, topic?.sourceDeleteRetentionMs], [3, 86_400_000]);
});

test('nothing follows from a deleted or recreated topic, or from another cluster', async () => {
  const pair = await startMirroring();
  const { source, destination } = pair;
  await synchronize(pair);
  await source.wait(source.admin.deleteTopics(['t', 'u']));
  await source.createTopic('t', [[1]], { 'retention.ms': '5' });
  await commit(source, { t: 0 });
  assert.deepEqual(await synchronize(pair), ['source-deleted u', 'source-recreated t']);
  await source.stop();
  const other = await startCluster(0, { clusterId: 'other'.padEnd(22, 'A'), seed: 77 }, source);
  for (const topic of ['u', 'v']) await other.createTopic(topic, [[1]], { 'retention.ms': '5' });
  await commit(other, { u: 0 });
  await pair.waitUntil(
    'the change is reported',
    ({ sync }) => sync !== null && codesOf(sync).includes('source-cluster-changed'),
  );
  await pair.cutOver('failover');
  assert.deepEqual([configsOf(destination, 't'), configsOf(destination, 'u')], [{}, {}]);
  assert.deepEqual(await committed(destination), { t: 1, u: 1 });
  assert.equal(destination.image.topics.byName('v'), undefined);
});

test('nothing follows from a recreated topic without an ID, before or after its partition stops', async (t) => {
  useOldApiVersions(t);
  const pair = await startMirroring();
  const { source, destination } = pair;
  await synchronize(pair);
  await source.wait(source.admin.deleteTopics(['t']));
  await source.runFor(10_000);
  await source.createTopic('t', [[1]], { 'retention.ms': '5' });
  await setConfig(source, 'u', 'retention.ms', '-1');
  await commit(source, { t: 0, u: 2 });
  await pair.waitUntil('t stops', ({ topics }) => topics[0]?.partitions[0]?.stop !== null);
  await synchronize(pair);
  await pair.cutOver('failover');
  assert.deepEqual(
    [configsOf(destination, 't'), configsOf(destination, 'u')],
    [{}, { 'retention.ms': '-1' }],
  );
  assert.deepEqual(await committed(destination), { t: 1, u: 2 });
});

test('of the existing topics, only an empty schemas topic is adopted', async () => {
  const pair = await startPair();
  const { source, destination } = pair;
  for (const topic of ['t', '_schemas']) {
    await source.createTopic(topic, [[1]]);
    await produce(source, ['a'], undefined, topic);
    await destination.createTopic(topic, [[11]]);
  }
  await produce(destination, ['local'], undefined, '_schemas');
  await pair.create(FAST);
  assert.deepEqual(await synchronize(pair), ['topic-exists _schemas', 'topic-exists t']);
  await pair.pause();
  await destination.wait(destination.admin.deleteTopics(['_schemas']));
  await destination.createTopic('_schemas', [[11]]);
  await pair.resume();
  await pair.catchUp('_schemas');
  assert.deepEqual(await consume(destination, 'read_committed', '_schemas'), ['0:a']);
  assert.deepEqual(codesOf(await pair.requestCutover('promote')), ['topic-exists t']);
  source.node(1).kill();
  await source.runFor(5000);
  const { sync } = await pair.describe();
  assert.deepEqual(new Set(sync && codesOf(sync)), new Set(['source-unavailable', 'topic-exists t']));
});

test('a failback adopts only the topics that still end at their promotion offsets', async () => {
  const pair = await startMirroring({}, { 'topics.include': 't,u' });
  const { source: old, destination: current } = pair;
  await pair.cutOver('promote');
  await produce(current, ['d']);
  await commit(current, { t: 4, u: 3 });
  await produce(old, ['stray'], undefined, 'u');
  await old.createTopic('unrelated', [[1]]);
  await current.createTopic('unrelated', [[11]]);
  const back = new MirrorFixture(current, old);
  await back.create({ ...FAST, failback: 'true' });
  await back.catchUp();
  assert.deepEqual(await synchronize(back), ['topic-exists u', 'topic-exists unrelated']);
  await assert.rejects(
    back.change({ type: 'delete', mirror: 'm', deletesTopics: true }),
    /t had records before/,
  );
  await back.cutOver('promote', ['t']);
  assert.deepEqual(await consume(old), ['0:a', '1:b', '2:c', '3:d']);
  assert.deepEqual(await committed(old), { t: 4, u: 1 });
});

test('the selected ACLs follow the source until the last cutover', async () => {
  const pair = await startPair({ settings: WITH_ACLS }, { settings: WITH_ACLS });
  const { source, destination } = pair;
  const resource = { resourceType: 2, resourceName: 'secret', patternType: AclPattern.PREFIXED };
  const acls = ['User:a', 'User:b', 'User:c'].map((principal) => ({
    ...resource,
    principal,
    host: '*',
    operation: 3,
    permission: 'deny' as const,
  }));
  const copied = async () => {
    assert.deepEqual(await synchronize(pair), []);
    return new Set(await destination.wait(describeAcls(destination.admin, {})));
  };
  await source.createTopic('t', [[1]]);
  await source.wait(createAcls(source.admin, acls));
  await pair.create({ ...FAST, 'acls.include': 'User:[ab]' });
  assert.deepEqual(await copied(), new Set(acls.slice(0, 2)));
  await source.wait(deleteAcls(source.admin, { principal: 'User:b' }));
  assert.deepEqual(await copied(), new Set(acls.slice(0, 1)));
  await pair.cutOver('promote');
  await source.wait(deleteAcls(source.admin, {}));
  assert.deepEqual(await copied(), new Set(acls.slice(0, 1)));
});
