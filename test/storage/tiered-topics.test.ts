import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualCompute } from '../../sim/virtual/compute.ts';
import type { VirtualDisk } from '../../sim/virtual/disk.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import { randomUuid } from '../../src/base/uuid.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { encodeRecord, type MetadataRecord, metadataRecord } from '../../src/metadata/metadata-record.ts';
import { parseBatches } from '../../src/quorum/raft-records.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

expectErrors('replica.tiered_unsupported', { event: 'log.offline', matching: /remote\.storage\.enable/ });

const PARTITION_DIR = `${LOG_DIR}/t-0`;
const CONTROLLER_ID = 9;
const METADATA_DIR = '/metadata/__cluster_metadata-0';

const ENABLE_TIERING = metadataRecord('ConfigRecord', {
  resourceType: ConfigResourceType.TOPIC,
  resourceName: 't',
  name: 'remote.storage.enable',
  value: 'true',
});

/**
 * Commits records that only Apache Kafka's controller would write. They are appended to the stopped
 * controller's metadata log, as if Kafka had run on that directory.
 */
async function commitAsKafka(cluster: VirtualBrokers, records: readonly MetadataRecord[]): Promise<void> {
  await cluster.stopNode(CONTROLLER_ID);
  const disk = cluster.disk(CONTROLLER_ID);
  const segment = disk.list(METADATA_DIR).findLast(({ name }) => name.endsWith('.log'));
  const path = `${METADATA_DIR}/${segment?.name}`;
  const compute = new VirtualCompute(cluster.clock);
  const content = disk.readFile(path);
  const last = parseBatches(content, compute).at(-1) ?? assert.fail('the metadata log is empty');
  const timestampMs = cluster.clock.wallMs();
  const batch = buildBatch(
    {
      baseOffset: last.endOffset,
      partitionLeaderEpoch: last.epoch,
      records: records.map((record) => ({ key: null, value: encodeRecord(record), timestampMs })),
    },
    compute,
  );
  const written = new Promise((done) => disk.replaceFile(path, Buffer.concat([content, batch]), done));
  assert.equal(await cluster.wait(written), null);
  await cluster.startNode(CONTROLLER_ID);
  await cluster.waitUntil(
    'the records are committed',
    () => cluster.image.provenance.offset >= last.endOffset,
  );
}

function filesOf(disk: VirtualDisk): Record<string, string> {
  const names = disk.list(PARTITION_DIR).map(({ name }) => name);
  return Object.fromEntries(
    names.map((name) => [name, disk.readFile(`${PARTITION_DIR}/${name}`).toString('hex')]),
  );
}

for (const wasClean of [true, false])
  test(`a tiered log is not served or changed after ${wasClean ? 'a clean' : 'an unclean'} shutdown`, async () => {
    const cluster = await VirtualBrokers.start({ 'odradek.log.scrub.interval.ms': '1000' });
    const disk = cluster.disk(1);
    await cluster.createTopic('t', [[1]], { 'segment.ms': '1', 'file.delete.delay.ms': '0' });
    await cluster.createTopic('other', [[1]], { 'cleanup.policy': 'compact' });
    const producer = cluster.producer();
    for (let i = 0; i < 3; i++) await cluster.wait(producer.send({ topic: 't', value: 'value' }));
    await cluster.stopNode(1);
    await commitAsKafka(cluster, [ENABLE_TIERING]);
    // Simulate a first segment that exists only in remote storage.
    for (const name of Object.keys(filesOf(disk)))
      if (name.startsWith('0'.repeat(20))) disk.remove(`${PARTITION_DIR}/${name}`);
    if (!wasClean) disk.remove(`${LOG_DIR}/.kafka_cleanshutdown`);
    disk.makeDirectory(`${PARTITION_DIR}.${'0'.repeat(32)}-future`);
    const before = filesOf(disk);

    await cluster.startNode(1);
    await cluster.wait(producer.send({ topic: 'other', key: 'key', value: 'value' }));
    assert.equal(cluster.broker(1).partition('t', 0)?.checkLeader(-1), ErrorCode.KAFKA_STORAGE_ERROR);
    const { maintenance } = cluster.broker(1);
    await cluster.wait(maintenance.compact());
    const earlierLines = cluster.lines.length;
    await cluster.waitUntil('the broker has scrubbed its logs', () =>
      cluster.lines.slice(earlierLines).some((line) => /"node":1,.*log\.scrub_completed/.test(line)),
    );
    await cluster.wait(maintenance.applyRetention(30 * 86_400_000));
    await cluster.stopNode(1);
    assert.deepEqual(filesOf(disk), before);
    assert.equal(disk.exists(`${LOG_DIR}/.kafka_cleanshutdown`), wasClean);
    const errors = cluster.lines.filter((line) => line.includes('"level":"error"'));
    assert.equal(errors.length, 1);
    assert.match(errors[0] ?? '', /"topic":"t".*"event":"replica\.tiered_unsupported"/);
  });

test('a new replica of a tiered topic is reported as lost and not created', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('other', [[1, 2]]);
  const { replicas, isr, directories } = cluster.partition('other');
  const topicId = randomUuid(new Random(7));
  const partition = {
    topicId,
    partitionId: 0,
    replicas: [...replicas],
    isr: [...isr],
    directories: [...directories],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  };
  await commitAsKafka(cluster, [
    metadataRecord('TopicRecord', { name: 't', topicId }),
    ENABLE_TIERING,
    metadataRecord('PartitionRecord', partition, 2),
  ]);
  await cluster.waitUntil('the partition has no leader', () => cluster.partition('t').leader < 0);
  assert.equal(cluster.disk(1).exists(PARTITION_DIR), false);
});

test('a hosted replica goes offline when tiered storage is enabled for its topic', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 3]]);
  await cluster.wait(cluster.producer().send({ topic: 't', value: 'value' }));
  await commitAsKafka(cluster, [ENABLE_TIERING]);
  await cluster.waitUntil('the partition has no leader', () => cluster.partition('t').leader < 0);
});

test('retention spares a log that was loading when tiered storage was enabled', async () => {
  const cluster = await VirtualBrokers.start();
  const disk = cluster.disk(1);
  await cluster.createTopic('t', [[1]]);
  await cluster.wait(cluster.producer().send({ topic: 't', value: 'value' }));
  await cluster.stopNode(1);
  const segments = () => Object.entries(filesOf(disk)).filter(([name]) => name.endsWith('.log'));
  const before = segments();
  const lift = disk.faults.add({ operation: 'open', pathPrefix: `${PARTITION_DIR}/`, code: 'EMFILE' });
  await cluster.startNode(1);
  await commitAsKafka(cluster, [ENABLE_TIERING]);
  await cluster.waitUntil('the replica is rejected', () =>
    cluster.lines.some((line) => line.includes('replica.tiered_unsupported')),
  );
  lift();
  await cluster.wait(cluster.broker(1).maintenance.applyRetention(30 * 86_400_000));
  await cluster.stopNode(1);
  assert.deepEqual(segments(), before);
});
