import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import { defineCall } from '../../src/client/apis.ts';
import { unregisterBroker } from '../../src/client/admin/quorum-admin.ts';
import { LOST_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import { directoryOf, NO_LEADER } from '../../src/metadata/topics/partition-registration.ts';
import { PRODUCT_MARKER } from '../../src/metadata/features/supported-features.ts';
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../src/protocol/messages/controller-registration.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

expectErrors(
  'log.append_failed',
  'log.offline',
  'replica.offline',
  { event: 'log_dir.failed', matching: /t-0: ENOENT/ },
  { event: 'log_dir.open_failed', matching: /t-0: ENOENT/ },
  { event: 'broker.log_dir_offline', matching: /t-0: ENOENT/ },
);

/** Well below replica.lag.time.max.ms and the broker session timeout, so failover cannot rely on either. */
const FAILOVER_MS = 2000;

/** Starts a cluster with topic `t` on `replicas` and one committed record. */
async function startWithTopic(replicas: number[], minInsyncReplicas: number, features = {}) {
  const cluster = await VirtualBrokers.start({}, features);
  await cluster.createTopic('t', [replicas], { 'min.insync.replicas': String(minInsyncReplicas) });
  const producer = cluster.producer();
  const send = () => producer.send({ topic: 't', partition: 0, value: 'value' });
  await cluster.wait(send());
  const isLost = (id: number): boolean => directoryOf(cluster.partition('t'), id) === LOST_DIRECTORY;
  const isr = (): number[] => cluster.partition('t').isr.toSorted((a, b) => a - b);
  const waitForRecovery = (): Promise<void> =>
    cluster.waitUntil(
      'all replicas are back',
      () => isr().length === replicas.length && !replicas.some(isLost),
    );
  return { cluster, send, isLost, isr, waitForRecovery };
}

/**
 * Makes a broker's appends and directory creations fail with `code`. Returns a function that clears the
 * fault.
 */
function failWrites(cluster: VirtualBrokers, id: number, code = 'ENOSPC'): () => void {
  // Limit EIO to the segment files of t-0, because EIO on a checkpoint file would fail the whole log
  // directory.
  const pathPrefix = code === 'EIO' ? `${LOG_DIR}/t-0/0` : LOG_DIR;
  return cluster.disk(id).faults.add({ operation: ['append', 'makeDirectory'], pathPrefix, code });
}

test('a leader whose partition directory is removed gives up leadership and loses no record', async () => {
  const { cluster, send, isr, waitForRecovery } = await startWithTopic([1, 2, 3], 1);
  cluster.disk(1).removeTree(`${LOG_DIR}/t-0`);
  await cluster.wait(send());
  await cluster.waitUntil('another replica leads', () => cluster.partition('t').leader === 2, 10_000);
  await cluster.runFor(50_000);
  assert.deepEqual(isr(), [2, 3]);
  assert.equal((await cluster.wait(send(), FAILOVER_MS)).offset, 2);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  await waitForRecovery();
  for (const id of [1, 2, 3]) assert.equal(cluster.broker(id).partition('t', 0)?.log?.logEndOffset, 3);
});

test('a replica whose log went offline is not an eligible leader after a graceful restart', async () => {
  const { cluster, send, isLost, waitForRecovery } = await startWithTopic([1, 2], 2);
  cluster.disk(1).removeTree(`${LOG_DIR}/t-0`);
  await cluster.wait(send());
  await cluster.waitUntil('the replica is lost', () => isLost(1), 10_000);
  assert.deepEqual(cluster.partition('t').elr, [1]);
  await cluster.stopNode(2);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  await cluster.runFor(3000);
  assert.equal(cluster.partition('t').leader, NO_LEADER);
  await cluster.startNode(2);
  await waitForRecovery();
  assert.equal((await cluster.wait(send())).offset, 2);
});

test('a sole replica whose log went offline becomes leader again after a restart', async () => {
  const { cluster, send } = await startWithTopic([1], 1);
  const clearFault = cluster
    .disk(1)
    .faults.add({ operation: ['append', 'rollback'], pathPrefix: `${LOG_DIR}/t-0` });
  const sending = send();
  await cluster.waitUntil(
    'the partition is offline',
    () => cluster.partition('t').leader === NO_LEADER,
    2000,
  );
  clearFault();
  await cluster.stopNode(1);
  await cluster.startNode(1);
  assert.equal((await cluster.wait(sending)).offset, 1);
});

test('before metadata.version 3.7-IV2, an offline log fails its whole log directory and leaves the ISR unchanged', async () => {
  const { cluster, send, isr } = await startWithTopic([1, 2, 3], 1, { 'metadata.version': 14 });
  const { directory } = cluster.broker(1).partition('t', 0)?.log ?? assert.fail('no log');
  cluster.disk(1).removeTree(`${LOG_DIR}/t-0`);
  await cluster.wait(send());
  await cluster.waitUntil('the directory is offline', () => directory.offline, 10_000);
  assert.deepEqual(isr(), [1, 2, 3]);
});

for (const code of ['ENOSPC', 'EIO'])
  for (const [role, id] of [
    ['leader', 1],
    ['follower', 3],
  ] as const)
    test(`a ${role} whose writes fail with ${code} leaves the ISR and rejoins automatically`, async () => {
      const { cluster, send, isr, isLost, waitForRecovery } = await startWithTopic([1, 2, 3], 2);
      const clearFault = failWrites(cluster, id, code);
      assert.equal((await cluster.wait(send(), FAILOVER_MS)).offset, 1);
      const { partitionEpoch } = cluster.partition('t');
      await cluster.runFor(5000);
      assert.equal((await cluster.wait(send(), FAILOVER_MS)).offset, 2);
      assert.ok(isLost(id) && !isr().includes(id));
      assert.equal(cluster.partition('t').partitionEpoch, partitionEpoch);
      clearFault();
      await waitForRecovery();
      assert.equal(cluster.broker(id).partition('t', 0)?.log?.logEndOffset, 3);
    });

test('a follower that cannot write does not rejoin the ISR while the high watermark is stalled', async () => {
  const { cluster, send, isr, waitForRecovery } = await startWithTopic([1, 2], 2);
  const clearFault = failWrites(cluster, 2);
  const sending = send();
  await cluster.waitUntil('the follower has left the ISR', () => isr().length === 1, FAILOVER_MS);
  const { partitionEpoch } = cluster.partition('t');
  await cluster.runFor(10_000);
  assert.equal(cluster.partition('t').partitionEpoch, partitionEpoch);
  clearFault();
  await waitForRecovery();
  assert.equal((await cluster.wait(sending)).offset, 1);
});

test('when every disk is full, one replica stays leader until the first replica with space takes over', async () => {
  const { cluster, send, isr } = await startWithTopic([1, 2, 3], 1);
  const clearFaults = new Map([1, 2, 3].map((id) => [id, failWrites(cluster, id)]));
  const sending = send();
  await cluster.runFor(3000);
  const { leader } = cluster.partition('t');
  assert.deepEqual(isr(), [1, 2, 3]);
  assert.equal(cluster.broker(leader).partition('t', 0)?.highWatermark, 1);
  const other = leader === 1 ? 2 : 1;
  clearFaults.get(other)?.();
  assert.equal((await cluster.wait(sending)).offset, 1);
  assert.deepEqual(isr(), [other]);
});

test('an in-sync replica is not eligible for leadership until its disk has free space', async () => {
  const { cluster, send, isr, isLost, waitForRecovery } = await startWithTopic([1, 2, 3], 2);
  const disk = cluster.disk(1);
  disk.faults.add({ operation: 'append', pathPrefix: `${LOG_DIR}/t-0`, code: 'ENOSPC', times: 1 });
  disk.freeBytes = () => 1024 * 1024;
  await cluster.wait(send(), FAILOVER_MS);
  await cluster.runFor(10_000);
  assert.ok(isLost(1) && isr().includes(1));
  disk.freeBytes = () => 1024 ** 3;
  await waitForRecovery();
});

test('a new partition is led by a broker that has space to create it', async () => {
  const cluster = await VirtualBrokers.start();
  const clearFault = failWrites(cluster, 1);
  await cluster.createTopic('t', [[1, 2, 3]]);
  await cluster.wait(cluster.producer().send({ topic: 't', partition: 0, value: 'value' }), FAILOVER_MS);
  clearFault();
  await cluster.waitUntil(
    'the replica is back',
    () => !cluster.partition('t').directories.includes(LOST_DIRECTORY),
  );
  assert.equal(cluster.partition('t').isr.length, 3);
});

test('deleting a topic whose partition directory is gone leaves the log directory online', async () => {
  const { cluster, send, isLost } = await startWithTopic([1, 2], 1);
  const { directory } = cluster.broker(1).partition('t', 0)?.log ?? assert.fail('no log');
  cluster.disk(1).removeTree(`${LOG_DIR}/t-0`);
  await cluster.wait(send());
  await cluster.waitUntil('the replica is lost', () => isLost(1), 10_000);
  await cluster.wait(cluster.admin.deleteTopics(['t']));
  await cluster.runFor(1000);
  assert.equal(directory.offline, false);
});

test('a follower that cannot write still deletes the records that its leader has deleted', async () => {
  const { cluster, send } = await startWithTopic([1, 2], 1);
  cluster.disk(2).faults.add({ operation: 'append', pathPrefix: `${LOG_DIR}/t-0`, code: 'ENOSPC' });
  await cluster.wait(send());
  const [deleted] = await cluster.wait(
    cluster.admin.deleteRecords([{ topic: 't', partition: 0, offset: 1 }]),
    5000,
  );
  assert.equal(deleted?.logStartOffset, 1);
  assert.equal(cluster.broker(2).partition('t', 0)?.log?.logStartOffset, 1);
});

test('a leader that runs out of file descriptors while loading its log gives up leadership', async () => {
  const { cluster, isLost, waitForRecovery } = await startWithTopic([1, 2], 2);
  await cluster.stopNode(2);
  await cluster.stopNode(1);
  const clearFault = cluster
    .disk(1)
    .faults.add({ operation: 'open', pathPrefix: `${LOG_DIR}/t-0`, code: 'EMFILE' });
  await cluster.startNode(1);
  await cluster.startNode(2);
  await cluster.waitUntil('the other replica leads', () => cluster.partition('t').leader === 2, 5000);
  assert.ok(isLost(1));
  clearFault();
  await waitForRecovery();
});

for (const topic of ['__transaction_state', '__consumer_offsets'])
  test(`a transaction commits even though the leader of ${topic} has a full disk`, async () => {
    const cluster = await VirtualBrokers.start({
      'offsets.topic.num.partitions': '1',
      'offsets.topic.replication.factor': '3',
      'transaction.state.log.num.partitions': '1',
      'transaction.state.log.replication.factor': '3',
    });
    await cluster.createTopic('t', [[1, 2, 3]]);
    const producer = cluster.producer({ transactionalId: 'id' });
    const transact = async (beforeOffsets: () => void): Promise<void> => {
      await producer.begin();
      await producer.send({ topic: 't', value: 'value' });
      beforeOffsets();
      await producer.sendOffsets([{ topic: 't', partition: 0, offset: 1 }], { groupId: 'g' });
      await producer.commit();
    };
    await cluster.wait(transact(() => undefined));
    const { leader } = cluster.partition(topic);
    await cluster.wait(
      transact(() => failWrites(cluster, leader)),
      FAILOVER_MS,
    );
    await cluster.wait(
      transact(() => undefined),
      FAILOVER_MS,
    );
    assert.notEqual(cluster.partition(topic).leader, leader);
  });

test('a replica that gave up leadership and is deleted while its broker is down is not an eligible leader', async () => {
  const { cluster, send, isLost, waitForRecovery } = await startWithTopic([1, 2], 2);
  cluster.disk(1).faults.add({ operation: 'append', pathPrefix: `${LOG_DIR}/t-0`, code: 'ENOSPC', times: 1 });
  await cluster.wait(send());
  await cluster.stopNode(1);
  assert.ok(isLost(1));
  await cluster.stopNode(2);
  assert.deepEqual(cluster.partition('t').elr, [1, 2]);
  // Simulate dropping the full disk from log.dirs. The remaining directory was shut down cleanly.
  cluster.disk(1).removeTree(`${LOG_DIR}/t-0`);
  for (const name of ['recovery-point', 'replication'])
    cluster.disk(1).remove(`${LOG_DIR}/${name}-offset-checkpoint`);
  await cluster.startNode(1);
  await cluster.runFor(3000);
  assert.equal(cluster.partition('t').leader, NO_LEADER);
  await cluster.startNode(2);
  await waitForRecovery();
  assert.equal((await cluster.wait(send())).offset, 2);
});

/**
 * Re-registers the controller so that it looks like Apache Kafka's, without the product marker and with the
 * features in a different order.
 */
async function registerAsKafka(cluster: VirtualBrokers): Promise<void> {
  const [controller] = cluster.image.cluster.controllers.values();
  const { id, incarnationId, endpoints, features } = controller ?? assert.fail('no controller');
  const admin = new Admin(cluster.clientPorts, {
    bootstrap: [`n${id}:9093`],
    bootstrapsFromControllers: true,
  });
  const call = defineCall(ControllerRegistrationRequest, ControllerRegistrationResponse);
  const request = {
    controllerId: id,
    zkMigrationReady: false,
    incarnationId,
    listeners: [...endpoints],
    features: features.filter(({ name }) => name !== PRODUCT_MARKER.name).toReversed(),
  };
  assert.equal((await cluster.wait(admin.request(call, () => request))).errorCode, 0);
  await cluster.runFor(1000);
}

test('with an Apache Kafka controller, a replica stays lost while another eligible leader is still registered', async () => {
  const { cluster, send, isLost } = await startWithTopic([1, 2], 1);
  await registerAsKafka(cluster);
  failWrites(cluster, 1);
  await cluster.wait(send(), FAILOVER_MS);
  await cluster.stopNode(2);
  await cluster.runFor(5000);
  assert.ok(isLost(1));
  await cluster.wait(unregisterBroker(cluster.admin, 2));
  await cluster.waitUntil('an unclean election is possible', () => !isLost(1), 5000);
});

test('with an Apache Kafka controller, only a leader reports its replica as lost, so the ISR cannot become empty', async () => {
  const { cluster, send, isr, isLost } = await startWithTopic([1, 2, 3], 2);
  await registerAsKafka(cluster);
  failWrites(cluster, 3);
  await cluster.wait(send());
  assert.deepEqual(isr(), [1, 2]);
  assert.ok(!isLost(3));
});
