// One node alternates between Odradek and Apache Kafka with Aiven's plugin, keeping its configuration, its
// log directory and its object store.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { Codec } from '../../harness/data/codecs.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { pluginSettings, tieredKafkaOrSkip } from '../../harness/tiering/tiered-kafka.ts';
import {
  fastTieringSettings,
  TIERED_TOPIC_CONFIGS,
  tierOffsets,
  waitUntilRemoteOnly,
} from '../../harness/tiering/tiered-topics.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const PLUGIN_OPTIONS = {
  // Only Kafka compresses. The migration test covers its uncompressed uploads.
  'rsm.config.compression.enabled': 'true',
  'rsm.config.key.prefix': 'cluster-a/',
  'rsm.config.custom.metadata.fields.include': 'REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY',
};
const CODECS = { raw: Codec.NONE, zstd: Codec.ZSTD } as const;
/** A transaction is larger than a segment, so its marker is in a later segment than its first record. */
const RECORDS_PER_TRANSACTION = 12;
const VALUE_BYTES = 100_000;
/** Does not fit in a segment together with another record. */
const ROLLING_VALUE_BYTES = 1_000_000;
/** Later than the transaction markers, which a timestamp lookup would otherwise find. */
const FIRST_TIMESTAMP_MS = Date.now() + 30 * 60_000;
const TIMESTAMP_STEP_MS = 10;

interface WrittenRecord {
  readonly offset: number;
  readonly timestampMs: number;
  readonly value: Buffer;
  readonly isCommitted: boolean;
}

/** A topic with one partition, and everything that has been written to it. */
interface Topic {
  readonly name: keyof typeof CODECS;
  readonly written: WrittenRecord[];
  readonly ports: ClientPorts;
  readonly bootstrap: readonly string[];
  readonly admin: Admin;
}

test('Apache Kafka and Odradek read the segments that the other uploaded', async (t) => {
  const tools = await tieredKafkaOrSkip(t);
  if (tools === null) return;
  const store = temporaryDirectory('remote');
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    releaseVersion: tools.version,
    settings: { ...(await pluginSettings(tools, store.path)), ...fastTieringSettings(1), ...PLUGIN_OPTIONS },
    nodes: [{ id: 1, roles: 'broker,controller', program: ODRADEK_NODE }],
  });
  const { ports, close } = realPorts();
  const bootstrap = [cluster.bootstrap];
  const admin = new Admin(ports, { bootstrap });
  t.after(async () => {
    admin.close();
    await close();
    store.remove();
  });
  const topics = (['raw', 'zstd'] as const).map(
    (name): Topic => ({ name, written: [], ports, bootstrap, admin }),
  );
  const tiers = () => Promise.all(topics.map(({ name }) => tierOffsets(admin, name, 0)));
  const switchTo = async (program: NodeProgram): Promise<void> => {
    const before = await tiers();
    await cluster.node(1).process.stop();
    cluster.node(1).changeProgram(program);
    await cluster.start();
    // The offsets of the remote tier are unknown until its metadata has been replayed.
    await retryUntilPasses(async () => assert.deepEqual(await tiers(), before));
  };
  for (const { error } of await admin.createTopics(
    topics.map(({ name }) => ({ name, numPartitions: 1, configs: TIERED_TOPIC_CONFIGS })),
  ))
    assert.ifError(error);

  for (const reader of [kafkaProgram(tools), ODRADEK_NODE]) {
    await Promise.all(topics.map(writeAndUpload));
    await switchTo(reader);
    t.diagnostic(`reading with ${reader.name}`);
    await Promise.all(topics.map(checkReads));
  }
  const hasCompressedUpload = ({ name }: Topic): boolean =>
    globSync(join(store.path, `cluster-a/${name}-*/0/*.rsm-manifest`)).some((path) =>
      readFileSync(path, 'utf8').includes('"compression":true'),
    );
  assert.ok(topics.every(hasCompressedUpload));

  await admin.deleteTopics(topics.map(({ name }) => name));
  await retryUntilPasses(() => assert.deepEqual(globSync('**/*.*', { cwd: store.path }), []));
});

/** Writes an aborted transaction between committed ones, and waits until only the last record is local. */
async function writeAndUpload({ name, written, ports, bootstrap, admin }: Topic): Promise<void> {
  const producer = new Producer(ports, {
    bootstrap,
    transactionalId: name,
    compression: CODECS[name],
    lingerMs: 0,
  });
  const write = async (isCommitted: boolean, count: number, valueBytes: number): Promise<void> => {
    await producer.begin();
    for (let i = 0; i < count; i++) {
      const timestampMs = FIRST_TIMESTAMP_MS + written.length * TIMESTAMP_STEP_MS;
      // The zeros make the compressed chunks differ in size.
      const value = randomBytes(valueBytes).fill(0, 0, 1_000 * i);
      const { offset } = await producer.send({ topic: name, value, timestampMs });
      written.push({ offset, timestampMs, value, isCommitted });
    }
    await (isCommitted ? producer.commit() : producer.abort());
  };
  try {
    for (const isCommitted of [true, false, true])
      await write(isCommitted, RECORDS_PER_TRANSACTION, VALUE_BYTES);
    await write(true, 1, ROLLING_VALUE_BYTES);
  } finally {
    producer.close();
  }
  const { offset } = written.at(-1) as WrittenRecord;
  await waitUntilRemoteOnly(admin, name, 0, offset);
  const expected = {
    start: 0,
    lastTiered: offset - 1,
    pendingUpload: offset,
    localStart: offset,
    end: offset + 2,
  };
  await retryUntilPasses(async () => assert.deepEqual(await tierOffsets(admin, name, 0), expected));
}

async function checkReads(topic: Topic): Promise<void> {
  const { name, written, admin } = topic;
  const lastAborted = written.findLast(({ isCommitted }) => !isCommitted) as WrittenRecord;
  await checkFetch(topic, 'read_uncommitted', 0);
  await checkFetch(topic, 'read_committed', 0);
  await checkFetch(topic, 'read_committed', lastAborted.offset - RECORDS_PER_TRANSACTION / 2);
  for (const { offset, timestampMs } of written) {
    // Alternates between exact timestamps and those that fall between two records.
    const [found] = await admin.listOffsets([
      { topic: name, partition: 0, timestampMs: timestampMs - (offset % 2) },
    ]);
    assert.deepEqual([found?.offset, found?.timestampMs], [offset, timestampMs]);
  }
}

async function checkFetch(
  { name, written, ports, bootstrap }: Topic,
  isolationLevel: 'read_committed' | 'read_uncommitted',
  startOffset: number,
): Promise<void> {
  const unread = written.filter(
    ({ offset, isCommitted }) =>
      offset >= startOffset && (isCommitted || isolationLevel === 'read_uncommitted'),
  );
  const description = `${name} from offset ${startOffset} with ${isolationLevel}`;
  const consumer = new Consumer(ports, { bootstrap, isolationLevel });
  consumer.assign([{ topic: name, partition: 0, offset: startOffset }]);
  const poll = async (): Promise<boolean> => {
    const chunks = await consumer.fetch(1_000).catch((error: Error) => assert.fail(error.message));
    for (const { offset, value } of chunks.flatMap(({ records }) => records)) {
      const expected = unread.shift();
      assert.equal(offset, expected?.offset, `${description}: unexpected offset ${offset}`);
      assert.ok(value !== null && expected?.value.equals(value), `${description}: wrong value at ${offset}`);
    }
    return unread.length === 0;
  };
  try {
    await eventually(`the consumer has read ${description}`, poll, { timeoutMs: 15_000, intervalMs: 0 });
  } finally {
    consumer.close();
  }
}
