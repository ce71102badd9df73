/** Rewrites `testdata/tiering` with Apache Kafka and Aiven's plugin. Its README describes the files. */
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Admin } from '../../../src/client/admin/admin.ts';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { pluginSettings, provideTieredKafka } from '../../harness/tiering/tiered-kafka.ts';
import {
  fastTieringSettings,
  TIERED_TOPIC_CONFIGS,
  waitUntilRemoteOnly,
} from '../../harness/tiering/tiered-topics.ts';

const METADATA_PARTITIONS = 50;
const DELETED_TOPIC_PARTITIONS = 4;
const SEGMENT_BYTES = 1024;
/** Does not fit in a segment together with another batch. */
const ROLLING_VALUE = '.'.repeat(SEGMENT_BYTES - 100);
const QUIET_MS = 5_000;
const configs = {
  ...TIERED_TOPIC_CONFIGS,
  'internal.segment.bytes': String(SEGMENT_BYTES),
  'index.interval.bytes': '200',
};

const tools = await provideTieredKafka();
const { ports, close } = realPorts();
await writeVariant('plain', {});
await writeVariant('compressed', {
  'rsm.config.compression.enabled': 'true',
  'rsm.config.key.prefix': 'cluster-a/',
  'rsm.config.custom.metadata.fields.include': 'REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY',
});
await close();

async function writeVariant(name: string, settings: Record<string, string>): Promise<void> {
  const directory = temporaryDirectory('tiering-fixtures');
  const root = join(directory.path, 'remote');
  const output = join(ROOT_DIRECTORY, 'testdata', 'tiering', name);
  const kafka = await prepareKafka(tools, directory.path, {
    ...(await pluginSettings(tools, root)),
    ...fastTieringSettings(1),
    'rlmm.config.remote.log.metadata.topic.num.partitions': String(METADATA_PARTITIONS),
    'transaction.state.log.num.partitions': '1',
    'rsm.config.chunk.size': '256',
    ...settings,
  });
  await kafka.process.start();
  const bootstrap = [kafka.process.bootstrap];
  const admin = new Admin(ports, { bootstrap });
  const producer = new Producer(ports, { bootstrap });
  const upload = async (topic: string, partition: number): Promise<void> => {
    const { offset } = await producer.send({ topic, partition, value: ROLLING_VALUE });
    await waitUntilRemoteOnly(admin, topic, partition, offset);
  };
  await admin.createTopics([
    { name: 'orders', numPartitions: 1, configs },
    { name: 'deleted', numPartitions: DELETED_TOPIC_PARTITIONS, configs },
  ]);
  await writeTransactions(bootstrap);
  await upload('orders', 0);
  rmSync(output, { recursive: true, force: true });
  cpSync(root, join(output, 'objects'), { recursive: true });
  for (let partition = 0; partition < DELETED_TOPIC_PARTITIONS; partition++) {
    await producer.send({ topic: 'deleted', partition, value: '.'.repeat(100) });
    await upload('deleted', partition);
  }
  await admin.deleteTopics(['deleted']);
  writeFileSync(join(output, 'metadata-records.txt'), await readMetadataRecords(bootstrap));
  producer.close();
  admin.close();
  await kafka.process.kill();
  directory.remove();
}

/** Writes three transactions of four batches. The second spans two segments and is aborted. */
async function writeTransactions(bootstrap: string[]): Promise<void> {
  const producer = new Producer(ports, { bootstrap, transactionalId: 'fixtures' });
  let number = 0;
  for (const outcome of ['commit', 'abort', 'commit'] as const) {
    await producer.begin();
    for (let i = 0; i < 4; i++)
      await producer.send({ topic: 'orders', value: `${outcome} ${number++} `.padEnd(70, '.') });
    await producer[outcome]();
  }
  // The last marker is written by the time another transaction can add a record.
  await producer.begin();
  await producer.send({ topic: 'barrier', value: '' });
  producer.close();
}

async function readMetadataRecords(bootstrap: string[]): Promise<string> {
  const consumer = new Consumer(ports, { bootstrap });
  const topic = '__remote_log_metadata';
  consumer.assign(
    Array.from({ length: METADATA_PARTITIONS }, (_, partition) => ({ topic, partition, offset: 0 })),
  );
  let text = '';
  for (
    let chunks = await consumer.fetch(QUIET_MS);
    chunks.length > 0;
    chunks = await consumer.fetch(QUIET_MS)
  )
    for (const { partition, records } of chunks)
      for (const { value } of records) text += `${partition} ${value?.toString('hex')}\n`;
  consumer.close();
  return text;
}
