import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { VirtualDisk } from '../../sim/virtual/disk.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { callOf } from '../../src/client/apis.ts';
import { ConfigRules } from '../../src/controller/config-rules.ts';
import { ConfigResourceType } from '../../src/metadata/configurations-image.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../src/protocol/messages/incremental-alter-configs.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

expectErrors(/no tiered storage/);

const PARTITION_DIR = `${LOG_DIR}/t-0`;

/** A cluster whose controller accepts `remote.storage.enable`, as Apache Kafka's does. */
function startCluster(t: TestContext): Promise<VirtualBrokers> {
  t.mock.method(ConfigRules.prototype, 'validate', () => null);
  return VirtualBrokers.start();
}

async function enableTiering(cluster: VirtualBrokers): Promise<void> {
  const call = callOf(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse);
  const configs = [{ name: 'remote.storage.enable', configOperation: 0, value: 'true' }];
  const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName: 't', configs }];
  const { responses } = await cluster.wait(
    cluster.admin.request(call, () => ({ resources, validateOnly: false })),
  );
  assert.equal(responses[0]?.errorCode, ErrorCode.NONE);
}

function filesOf(disk: VirtualDisk): Record<string, string> {
  const names = disk.list(PARTITION_DIR).map(({ name }) => name);
  return Object.fromEntries(
    names.map((name) => [name, disk.readFile(`${PARTITION_DIR}/${name}`).toString('hex')]),
  );
}

for (const wasClean of [true, false])
  test(`a tiered log is not served or changed after ${wasClean ? 'a clean' : 'an unclean'} shutdown`, async (t) => {
    const cluster = await startCluster(t);
    const disk = cluster.disk(1);
    await cluster.createTopic('t', [[1]], { 'segment.ms': '1', 'file.delete.delay.ms': '0' });
    await cluster.createTopic('other', [[1]]);
    const producer = cluster.producer();
    for (let i = 0; i < 3; i++) await cluster.wait(producer.send({ topic: 't', value: 'value' }));
    await cluster.stopNode(1);
    await enableTiering(cluster);
    // The first segment is only in remote storage now.
    for (const name of Object.keys(filesOf(disk)))
      if (name.startsWith('0'.repeat(20))) disk.remove(`${PARTITION_DIR}/${name}`);
    if (!wasClean) disk.remove(`${LOG_DIR}/.kafka_cleanshutdown`);
    const before = filesOf(disk);

    await cluster.startNode(1);
    await cluster.wait(producer.send({ topic: 'other', value: 'value' }));
    assert.equal(cluster.broker(1).partition('t', 0)?.checkLeader(-1), ErrorCode.KAFKA_STORAGE_ERROR);
    await cluster.stopNode(1);
    assert.deepEqual(filesOf(disk), before);
    assert.equal(disk.exists(`${LOG_DIR}/.kafka_cleanshutdown`), wasClean);
    const errors = cluster.lines.filter((line) => line.includes('"level":"error"'));
    assert.equal(errors.length, 1);
    assert.match(errors[0] ?? '', /tiered topic.*"topic":"t"/);
  });

test('a new replica of a tiered topic is reported as lost and not created', async (t) => {
  const cluster = await startCluster(t);
  await cluster.createTopic('t', [[1, 2]], { 'remote.storage.enable': 'true' });
  await cluster.until('the partition has no leader', () => cluster.partition('t').leader < 0);
  assert.equal(cluster.disk(1).exists(PARTITION_DIR), false);
});

test('a hosted replica goes offline when tiered storage is enabled for its topic', async (t) => {
  const cluster = await startCluster(t);
  await cluster.createTopic('t', [[1, 3]]);
  await cluster.wait(cluster.producer().send({ topic: 't', value: 'value' }));
  await enableTiering(cluster);
  await cluster.until('the partition has no leader', () => cluster.partition('t').leader < 0);
});
