// A node that cannot write its metadata log must either catch up or stop serving.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { FREQUENT_NO_OPS, type VirtualNode } from '../harness/cluster/virtual-node.ts';
import { createTopic, produce } from './requests.ts';

const METADATA_LOG_DIRECTORY = '/data/__cluster_metadata-0';

expectErrors(/ENOSPC|EIO/);

const TOPOLOGIES = {
  'an observer': { brokers: [1, 2], controllers: [9], settings: FREQUENT_NO_OPS },
  'a voter': { brokers: [1, 2, 3], controllers: [1, 2, 3], settings: FREQUENT_NO_OPS },
};

function fillMetadataDisk({ disk }: VirtualNode): () => void {
  return disk.faults.add({ operation: 'append', pathPrefix: METADATA_LOG_DIRECTORY, code: 'ENOSPC' });
}

async function followerAndPeer(cluster: VirtualBrokers): Promise<[VirtualNode, VirtualNode]> {
  const active = await cluster.activeController();
  const [follower, peer] = cluster.nodes.filter((node) => node !== active);
  assert.ok(follower && peer);
  return [follower, peer];
}

for (const [role, topology] of Object.entries(TOPOLOGIES)) {
  test(`${role} refetches the metadata after a brief ENOSPC, with backoff`, async () => {
    const cluster = await VirtualBrokers.startWith(topology);
    const [follower, peer] = await followerAndPeer(cluster);
    const clearFault = fillMetadataDisk(follower);
    await createTopic(cluster, 'late', [peer.id]);
    const eventsBefore = cluster.clock.eventsRun;
    await cluster.runFor(3000);
    assert.ok(cluster.clock.eventsRun - eventsBefore < 3000, 'the follower does not spin');
    clearFault();
    await cluster.waitUntil(
      'the follower has the topic',
      () => follower.image.topics.byName('late') !== undefined,
      1000,
    );
    await cluster.runFor(20_000);
    assert.equal(follower.failure, null);
  });

  test(`${role} stops serving when its metadata disk stays full for a session timeout`, async () => {
    const cluster = await VirtualBrokers.startWith(topology);
    const [follower, peer] = await followerAndPeer(cluster);
    await createTopic(cluster, 't', [follower.id, peer.id]);
    const client = await cluster.connect(follower.id);
    fillMetadataDisk(follower);
    await cluster.waitUntil('the follower fails', () => follower.failure !== null, 11_000);
    assert.match(follower.failure?.message ?? '', /metadata log in \/data has not been writable/);
    assert.equal(await cluster.wait(produce(client, 't', 1)), ErrorCode.NETWORK_EXCEPTION);
    assert.equal((await follower.http('/healthz')).status, 503);
    assert.ok((await cluster.timed(follower.stop())) < 1000);
    await cluster.waitUntil(
      'leadership moves',
      () => peer.image.topics.byName('t')?.partition(0)?.leader === peer.id,
      4000,
    );
  });

  test(`${role} stops serving when its metadata log goes offline`, async () => {
    const cluster = await VirtualBrokers.startWith(topology);
    const [follower] = await followerAndPeer(cluster);
    await createTopic(cluster, 't', [follower.id]);
    const client = await cluster.connect(follower.id);
    follower.disk.faults.add({ operation: 'flush', pathPrefix: METADATA_LOG_DIRECTORY });
    await cluster.waitUntil('the follower fails', () => follower.failure !== null, 2000);
    assert.equal(await cluster.wait(produce(client, 't', 1)), ErrorCode.NETWORK_EXCEPTION);
  });
}

test('a node stops serving when a snapshot that it needs does not fit on its disk', async () => {
  const settings = {
    ...FREQUENT_NO_OPS,
    'metadata.log.max.record.bytes.between.snapshots': '1',
    'metadata.max.retention.bytes': '1',
    'broker.heartbeat.interval.ms': '100',
    'broker.session.timeout.ms': '450',
  };
  const cluster = await VirtualBrokers.startWith({ ...TOPOLOGIES['an observer'], settings });
  const follower = cluster.node(1);
  follower.freeze();
  await cluster.runFor(3000);
  const matches = (path: string): boolean => path.endsWith('.part');
  follower.disk.faults.add({ operation: 'append', matches, code: 'ENOSPC' });
  follower.thaw();
  await cluster.waitUntil('the follower fails', () => follower.failure !== null, 2000);
  assert.match(follower.failure?.message ?? '', /metadata log in \/data has not been writable/);
});

test('the only voter survives a full metadata disk and resumes when space is freed', async () => {
  const cluster = await VirtualBrokers.startWith({
    brokers: [1],
    controllers: [9],
    settings: FREQUENT_NO_OPS,
  });
  const controller = cluster.node(9);
  const clearFault = fillMetadataDisk(controller);
  await cluster.runFor(30_000);
  clearFault();
  await createTopic(cluster, 't', [1]);
  assert.equal(controller.failure, null);
});
