import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { FIND_COORDINATOR, OFFSET_FETCH } from '../../src/client/group-apis.ts';
import { LOST_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { isEvent } from '../harness/logged-events.ts';

expectErrors('log.read_failed', /read error (EIO|ENOENT)/, 'replica.unrepairable', 'coordinator.load_failed');

const FIRST_SEGMENT = `${'0'.repeat(20)}.log`;

test('a follower that catches up on many partitions causes no extra reads on the leader', async () => {
  const cluster = await VirtualBrokers.start({ 'replica.fetch.response.max.bytes': '2000' });
  const partitions = Array.from({ length: 20 }, (_, index) => index);
  await cluster.createTopic(
    't',
    partitions.map(() => [1, 2]),
  );
  await cluster.stopNode(2);
  const producer = cluster.producer();
  const value = 'v'.repeat(1500);
  await cluster.wait(
    Promise.all(partitions.map((partition) => producer.send({ topic: 't', partition, value }))),
  );
  const logs = partitions.map(
    (index) => cluster.broker(1).partition('t', index)?.log ?? assert.fail('no log'),
  );
  let readBytes = 0;
  for (const { path } of logs) {
    const file = cluster.disk(1).tree.find(`${path}/${FIRST_SEGMENT}`);
    assert.ok(file?.kind === 'file');
    const read = file.content.read.bind(file.content);
    file.content.read = (position, target, start, lengthBytes) => {
      readBytes += lengthBytes;
      return read(position, target, start, lengthBytes);
    };
  }
  await cluster.startNode(2);
  await cluster.waitUntil('all partitions are in sync', () =>
    partitions.every((index) => cluster.partition('t', index).isr.length === 2),
  );
  const sizeBytes = logs.reduce((sum, log) => sum + log.sizeBytes, 0);
  assert.equal(readBytes, sizeBytes, 'each byte is read only once, when it is sent');
  assert.equal(cluster.broker(1).counters.corruptReplicas, 0);
});

test('a leader with an unreadable segment gives up leadership and is repaired from another replica', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 2, 3]]);
  await cluster.stopNode(3);
  const producer = cluster.producer();
  for (let i = 0; i < 3; i++) await cluster.wait(producer.send({ topic: 't', value: 'value' }));
  const log = cluster.broker(1).partition('t', 0)?.log ?? assert.fail('no log');
  const clearFault = cluster
    .disk(1)
    .faults.add({ operation: 'read', pathPrefix: `${log.path}/${FIRST_SEGMENT}` });
  await cluster.startNode(3);
  await cluster.waitUntil('the segment is replaced', () => log.corruption.repairCount === 1, 10_000);
  clearFault();
  assert.equal(cluster.partition('t').leader, 2);
  await cluster.waitUntil('all replicas are back in sync', () => {
    const { isr, directories } = cluster.partition('t');
    return isr.length === 3 && !directories.includes(LOST_DIRECTORY);
  });
  const [repaired, original] = [1, 2].map((id) =>
    cluster.disk(id).readFile(`${LOG_DIR}/t-0/${FIRST_SEGMENT}`),
  );
  assert.deepEqual(repaired, original);
});

test('an unreadable segment that cannot be repaired does not stall the other partitions', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [
    [1, 2],
    [1, 2],
  ]);
  await cluster.stopNode(2);
  const producer = cluster.producer();
  for (const partition of [0, 1])
    await cluster.wait(producer.send({ topic: 't', partition, value: 'value' }));
  const clearFault = cluster
    .disk(1)
    .faults.add({ operation: 'read', pathPrefix: `${LOG_DIR}/t-0/${FIRST_SEGMENT}` });
  await cluster.startNode(2);
  await cluster.waitUntil(
    'the readable partition is in sync',
    () => cluster.partition('t', 1).isr.length === 2,
    10_000,
  );
  assert.equal(cluster.broker(1).counters.corruptReplicas, 1);
  clearFault();
  await cluster.waitUntil(
    'the other partition is in sync',
    () => cluster.broker(2).partition('t', 0)?.log?.logEndOffset === 1,
  );
});

/** Starts a cluster with one `__consumer_offsets` partition. */
async function startWithGroupCoordinator(replicas: number) {
  const cluster = await VirtualBrokers.start({
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': String(replicas),
  });
  await cluster.wait(cluster.admin.request(FIND_COORDINATOR, () => ({ coordinatorKeys: ['g'] })));
  await cluster.waitUntil(
    'the topic exists',
    () => cluster.image.topics.byName('__consumer_offsets') !== undefined,
  );
  await cluster.runFor(500);
  const leader = (): number => cluster.partition('__consumer_offsets').leader;
  const fetchOffsets = async (): Promise<number | undefined> => {
    await cluster.wait(cluster.admin.describeTopics(['__consumer_offsets']));
    const request = cluster.admin.request(
      OFFSET_FETCH,
      () => ({ groups: [{ groupId: 'g', topics: null }] }),
      leader(),
    );
    return (await cluster.wait(request)).groups[0]?.errorCode;
  };
  /** Appends a record directly to the log, bypassing the coordinator, which reads it at its next load. */
  const append = async (key: Buffer): Promise<void> => {
    const producer = cluster.producer({ clientId: '__admin_client', idempotent: false });
    await cluster.wait(producer.send({ topic: '__consumer_offsets', partition: 0, key, value: null }));
    producer.close();
  };
  return { cluster, leader, fetchOffsets, append };
}

test('a coordinator load that hits a read error succeeds once the log is readable again', async () => {
  const { cluster, leader, fetchOffsets, append } = await startWithGroupCoordinator(1);
  const tombstoneOfGroupX = Buffer.from([0, 2, 0, 1, 0x78]);
  await append(tombstoneOfGroupX);
  const id = leader();
  await cluster.stopNode(id);
  const segment = `${LOG_DIR}/__consumer_offsets-0/${FIRST_SEGMENT}`;
  // Only the coordinator's read must fail. Log recovery reads the file directly, whereas the coordinator
  // calls `lease`, so inject the fault on the first `lease` call.
  const disk = cluster.disk(id);
  const open = disk.open.bind(disk);
  disk.open = (path, mode) => {
    const file = open(path, mode);
    if (path !== segment) return file;
    const lease = file.lease.bind(file);
    file.lease = (position, lengthBytes) => {
      file.lease = lease;
      disk.faults.add({ operation: 'read', pathPrefix: segment, times: 1 });
      return lease(position, lengthBytes);
    };
    return file;
  };
  await cluster.startNode(id);
  await cluster.runFor(5000);
  assert.equal(cluster.broker(id).counters.corruptReplicas, 1);
  assert.equal(await fetchOffsets(), ErrorCode.NONE);
});

test('a valid batch that no coordinator can decode is not treated as disk corruption', async () => {
  const { cluster, leader, append } = await startWithGroupCoordinator(3);
  // A version 2 key whose group ID claims 9 bytes but has none.
  const truncatedKey = Buffer.from([0, 2, 0, 9]);
  await append(truncatedKey);
  await cluster.stopNode(leader());
  const { leaderEpoch } = cluster.partition('__consumer_offsets');
  await cluster.runFor(5000);
  assert.ok(cluster.lines.some(isEvent('coordinator.load_failed')));
  assert.equal(cluster.partition('__consumer_offsets').leaderEpoch, leaderEpoch);
});

test('a missing segment is not blamed on the open file limit', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 2, 3]]);
  await cluster.stopNode(3);
  await cluster.wait(cluster.producer().send({ topic: 't', value: 'value' }));
  cluster
    .disk(1)
    .faults.add({ operation: 'read', code: 'ENOENT', pathPrefix: `${LOG_DIR}/t-0/${FIRST_SEGMENT}` });
  await cluster.startNode(3);
  const line = () => cluster.lines.find(isEvent('log.read_failed')) ?? '';
  await cluster.waitUntil('the read fails', () => line() !== '');
  assert.match(line(), /deleted or moved/);
  assert.doesNotMatch(line(), /open file limit/);
});
