import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { AclPattern, createAcls } from '../../../src/client/admin/acls.ts';
import { ClusterCatalog } from '../../../src/mirroring/catalog/cluster-catalog.ts';
import { SourceError } from '../../../src/mirroring/source-catalog.ts';
import type { Topology } from '../../harness/cluster/virtual-node.ts';
import { produce, startCluster, T0 } from '../mirror-fixture.ts';
import { codesOf, commit, join, useOldApiVersions, WITH_ACLS, withGroups } from './sync-helpers.ts';

const all = () => true;

async function startSource(topology: Partial<Topology>) {
  const source = await startCluster(0, topology);
  await source.createTopic('t', [[1]]);
  // The two groups belong to different partitions of the offsets topic.
  for (const groupId of ['g', 'h']) await commit(source, { t: 1 }, groupId);
  const open = () => new ClusterCatalog(source.clientPorts, source.clientOptions);
  return { source, catalog: open(), open };
}

test('the API versions of Kafka 2.1 suffice, also for more groups than one request covers', async (t) => {
  const { source, catalog } = await startSource({ settings: WITH_ACLS });
  await produce(source, ['a']);
  await withGroups(source, (groups) =>
    Promise.all(
      Array.from({ length: 120 }, (_, offset) => groups.commitOffsets(`g${offset}`, [{ ...T0, offset }])),
    ),
  );
  await join(source, 't');
  const latest = await source.wait(catalog.groups(all, [{ name: 't', partitionCount: 2 }]));
  assert.equal(latest.groups.length, 122);
  useOldApiVersions(t);
  const { topics } = await source.wait(catalog.topics((name) => name === 't'));
  assert.deepEqual([topics[0]?.topicId, topics[0]?.configs?.get('cleanup.policy')], [ZERO_UUID, 'delete']);
  assert.deepEqual(await source.wait(catalog.offsets(topics)), [
    { ...T0, logStartOffset: 0, highWatermark: 1 },
  ]);
  const old = await source.wait(catalog.groups(all, [{ name: 't', partitionCount: 2 }]));
  assert.deepEqual(
    [old.groups, codesOf(old), codesOf(latest)],
    [latest.groups, ['(pending-offsets-unchecked)'], []],
  );
  assert.deepEqual((await source.wait(catalog.activeGroups(all))).groups, [
    { groupId: 'g', assignedTopics: new Set(['t']), isRebalancing: false },
  ]);
  assert.deepEqual(await source.wait(catalog.acls()), []);
});

test('a dead broker makes the groups incomplete, also once the metadata omits it', async () => {
  const { source, catalog, open } = await startSource({
    brokers: [1, 2],
    settings: { 'offsets.topic.replication.factor': '1' },
  });
  const { topics } = await source.wait(catalog.topics(all));
  await assert.rejects(source.wait(catalog.acls()), /SECURITY_DISABLED/);
  source.node(1).kill();
  for (const isUnfenced of [true, false]) {
    await source.waitUntil(
      'broker 2 has the state',
      () => source.node(2).image.cluster.isUnfenced(1) === isUnfenced,
    );
    const result = await source.wait(open().groups(all));
    assert.deepEqual([result.groups.length, codesOf(result)], [1, ['offsets-unreadable']]);
    assert.ok((await source.wait(catalog.topics(all))).topics.every(({ configs }) => configs !== null));
    await assert.rejects(source.wait(catalog.offsets(topics)), SourceError);
  }
  source.node(2).kill();
  await assert.rejects(source.wait(catalog.topics(all)), SourceError);
  await assert.rejects(source.wait(catalog.groups(all)), SourceError);
});

test('missing permissions and share groups are reported', async () => {
  const { source, catalog } = await startSource({ settings: WITH_ACLS });
  await withGroups(source, (groups) => groups.shareOffsets.alter('queue', [{ ...T0, offset: 0 }]));
  const describe = {
    patternType: AclPattern.LITERAL,
    principal: 'User:ANONYMOUS',
    host: '*',
    operation: 8,
    permission: 'allow',
  } as const;
  await source.wait(
    createAcls(source.admin, [
      { ...describe, resourceType: 2, resourceName: 't' },
      { ...describe, resourceType: 3, resourceName: 'g' },
      { ...describe, resourceType: 3, resourceName: '*', principal: 'User:other' },
    ]),
  );
  const listing = await source.wait(catalog.topics((name) => name === 't'));
  assert.deepEqual([listing.topics[0]?.configs, codesOf(listing)], [null, ['configs-unreadable t']]);
  const result = await source.wait(catalog.groups(all));
  assert.deepEqual(
    [result.groups.length, codesOf(result)],
    [1, ['(groups-hidden)', '(share-group)', 'offsets-denied']],
  );
});

test('among many groups and partitions, a pending first offset is found or the promotion is blocked', async () => {
  const { source, catalog } = await startSource({});
  for (let i = 0; i < 17; i++) await commit(source, { t: 1 }, `g${i}`);
  const producer = source.producer({ transactionalId: 'tx' });
  await source.wait(producer.begin());
  await source.wait(producer.sendOffsets([{ ...T0, offset: 3 }], { groupId: 'new' }));
  const check = async (partitionCount: number) =>
    codesOf(
      await source.wait(
        catalog.groups(all, [
          { name: 'wide', partitionCount },
          { name: 't', partitionCount: 1 },
        ]),
      ),
    );
  assert.deepEqual(await check(10_001), ['offsets-unstable t']);
  assert.deepEqual(await check(250_000), ['pending-offsets-unchecked']);
});
