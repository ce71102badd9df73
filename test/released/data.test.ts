// Tests that log directories written by released versions can be read and appended to. For every format,
// testdata/released/ has the directories of a stopped broker and of a killed broker.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { Produce } from '../broker/helpers/apis.ts';
import { compute } from '../broker/helpers/broker-harness.ts';
import type { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { Cli } from '../harness/clients/cli.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { IS_FULL } from '../harness/rounds.ts';
import { type ClusterContent, hashOf, readCluster, type TopicContent } from './content.ts';
import { FORMATS, LAST_RELEASE, unpackDirectories } from './fixtures.ts';
import { FAR_FUTURE_MS } from './topics.ts';
import { prepareBroker, CONFIG_RESOURCES, type ExitMode } from './write-directories.ts';

/** Prevents the committed offsets of empty groups from expiring as the fixtures age. */
const SETTINGS = { 'offsets.retention.minutes': '2147483647' };
const NEW_VALUE = 'written later';
/**
 * Two keys of the compacted topic. In the released data, the first has a value and the second has a
 * tombstone.
 */
const NEW_KEYS = ['key 1', 'key 10'];
/** Records per batch written by the idempotent producer. */
const BATCH_RECORDS = 3;

for (const { format, commit } of FORMATS)
  for (const exitMode of ['stopped', 'killed'] as const) {
    if (exitMode === 'stopped' && format !== LAST_RELEASE.format && !IS_FULL) continue;
    test(`a broker reads and appends to the data of a ${exitMode} broker of format ${format} (${commit.slice(0, 7)})`, (t) =>
      checkDirectories(t, format, exitMode));
  }

async function checkDirectories(
  t: { after(end: () => Promise<void>): void },
  format: number,
  exitMode: ExitMode,
): Promise<void> {
  const directory = temporaryDirectory('released');
  const released = unpackDirectories<ClusterContent>(format, exitMode, directory.path);
  const broker = await prepareBroker(ROOT_DIRECTORY, directory.path, SETTINGS);
  t.after(async () => {
    await broker.dispose();
    directory.remove();
  });
  // The second startup reads the files as the current version has left them.
  for (const startup of ['first', 'second']) {
    await broker.start();
    const content = await readCluster(broker.port, CONFIG_RESOURCES, released);
    assert.deepEqual(content, released, `after the ${startup} startup`);
    await broker.stop();
  }
  await broker.start();
  await appendNewData(broker, released);
  await broker.kill();
  await broker.start();
  await checkAppendedData(broker, released);
}

/** Appends to every partition, commits a group offset, and resends a batch of the idempotent producer. */
async function appendNewData(broker: BrokerProcess, released: ClusterContent): Promise<void> {
  const { ports, close } = realPorts();
  const options = { bootstrap: [broker.bootstrap] };
  const producer = new Producer(ports, options);
  const groups = new GroupAdmin(ports, options);
  try {
    for (const [topic, { partitions, newest }] of Object.entries(released.topics)) {
      // `retryIdempotentBatch` appends to this topic below.
      if (topic === 'idempotent') continue;
      const keys = newest === undefined ? ['any'] : NEW_KEYS;
      for (const [partition, { end }] of partitions.entries())
        for (const [i, key] of keys.entries()) {
          const { offset } = await producer.send({ topic, partition, key, value: NEW_VALUE });
          assert.equal(offset, end + i, `${topic}-${partition} continues at its previous end offset`);
        }
    }
    const [outcome] = await groups.commitOffsets('without-members', [
      { topic: 'segments', partition: 0, offset: 99 },
    ]);
    assert.equal(outcome?.error, null);
  } finally {
    producer.close();
    groups.close();
    await close();
  }
  await retryIdempotentBatch(broker.port, released.topics['idempotent']);
}

/** Retries the producer's last batch as if the response had been lost, then sends the next batch. */
async function retryIdempotentBatch(port: number, topic: TopicContent | undefined): Promise<void> {
  const [partition] = topic?.partitions ?? [];
  const [producer] = partition?.producers ?? [];
  assert.ok(partition !== undefined && producer !== undefined, 'the producer state exists');
  const [producerId, producerEpoch, lastSequence] = producer;
  const send = (baseSequence: number, count: number) =>
    withClient(port, async (client) => {
      const record = { key: null, value: Buffer.from(NEW_VALUE), timestampMs: FAR_FUTURE_MS };
      const records = Array.from({ length: count }, () => record);
      const batch = buildBatch({ records, producerId, producerEpoch, baseSequence }, compute);
      const partitionData = [{ index: 0, records: batch }];
      const response = await client.call(Produce, 9, {
        transactionalId: null,
        acks: -1,
        timeoutMs: 10_000,
        topicData: [{ name: 'idempotent', partitionData }],
      });
      const [result] = response.responses[0]?.partitionResponses ?? [];
      return [result?.errorCode, Number(result?.baseOffset)];
    });
  const duplicate = await send(lastSequence + 1 - BATCH_RECORDS, BATCH_RECORDS);
  assert.deepEqual(
    duplicate,
    [0, partition.end - BATCH_RECORDS],
    'the duplicate batch is not appended again',
  );
  assert.deepEqual(await send(lastSequence + 1, 1), [0, partition.end]);
}

/** Checks that both the released content and the writes of `appendNewData` are present. */
async function checkAppendedData(broker: BrokerProcess, released: ClusterContent): Promise<void> {
  const content = await readCluster(broker.port, CONFIG_RESOURCES, released);
  for (const [name, topic] of Object.entries(released.topics)) {
    const actual = content.topics[name];
    if (topic.newest === undefined) {
      const partitions = topic.partitions.map((partition) => ({
        ...partition,
        end: partition.end + 1,
        producers: partition.producers.map(([id, epoch, sequence]) => [id, epoch, sequence + 1]),
      }));
      assert.deepEqual(actual, { ...topic, partitions }, name);
      continue;
    }
    // The cleaner may already have compacted the new records, so compare only the latest values.
    const newer = NEW_KEYS.map((key) => [key, hashOf(NEW_VALUE)]);
    assert.deepEqual(actual?.newest, { ...topic.newest, ...Object.fromEntries(newer) }, name);
  }
  const [committed] =
    content.groups['without-members']?.offsets.filter(({ topic }) => topic === 'segments') ?? [];
  assert.equal(committed?.offset, 99);
  const args = ['consume', ...Object.keys(released.topics), '--newest', '1', '--format', '%t-%p %s\\n'];
  const lines = (await new Cli(broker.bootstrap).text(args)).trimEnd().split('\n');
  const expected = Object.entries(released.topics).flatMap(([name, { partitions }]) =>
    partitions.map((_, partition) => `${name}-${partition} ${NEW_VALUE}`),
  );
  assert.deepEqual(lines.sort(), expected.sort());
}
