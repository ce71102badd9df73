// Copies partition directories between Apache Kafka and Odradek in both directions, after clean and unclean
// shutdowns. The logs contain every codec, committed and aborted transactions, tombstones and headers.
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { createTopics, withClient } from '../../harness/brokers/metadata-fixtures.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import {
  CODECS,
  verifyWithConsoleConsumer,
  verifyWithKcat,
  verifyWithBuiltInClient,
  type Isolation,
  type WrittenRecord,
  writeOpenTransaction,
  writePlain,
  type WriteTarget,
  writeTopic,
} from '../../harness/data/topic-fixtures.ts';

/** Rounds of transactions per topic. They add up to about 3 MB, or several 1 MiB segments. */
const ROUNDS = 30;
/** Retention is disabled because the records have old timestamps. */
const CONFIGS = { 'segment.bytes': '1048576', 'retention.ms': '-1' };
/** Amounts appended after each copy: rounds of transactions on Kafka, plain batches on Odradek. */
const EXTRA_ROUNDS = 2;
const EXTRA_BATCHES = 50;
/** The topic whose last transaction is left open. */
const OPEN_TXN_TOPIC = 'open';
const ISOLATIONS = ['read_committed', 'read_uncommitted'] as const;
const DUMP_TIMEOUT_MS = 120_000;

interface Node {
  readonly process: BrokerProcess;
  readonly dataDirectory: string;
}

type Topics = ReadonlyMap<string, readonly WrittenRecord[]>;

test("Odradek and Kafka serve each other's partition directories after clean shutdowns and crashes", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('partitions');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path);
  t.after(() => kafka.process.dispose());
  const odradek = await prepareOdradek(join(directory.path, 'odradek'));
  t.after(() => odradek.process.dispose());
  const topics = new Map<string, WrittenRecord[]>();
  const readers = { t, tools, workDirectory: directory.path, topics };

  t.diagnostic('creating the topics on both brokers and producing to Kafka');
  await kafka.process.start();
  await odradek.process.start();
  for (const name of [...CODECS.map(([codec]) => codec), OPEN_TXN_TOPIC]) {
    await withClient(kafka.process.port, (client) => createTopics(client, [name], CONFIGS));
    await withClient(odradek.process.port, (client) => createTopics(client, [name], CONFIGS));
    // Produce one record so that partition.metadata is written. The record is discarded when Kafka's
    // directory is copied in.
    await writePlain({ bootstrap: odradek.process.bootstrap, topic: name, codec: 0 }, 1);
  }
  await writeAll(kafka, topics, (target) => writeTopic(target, ROUNDS));

  t.diagnostic("Odradek serves and appends to Kafka's logs after a clean shutdown");
  await kafka.process.stop();
  await odradek.process.stop();
  copyPartitions(kafka, odradek, topics.keys(), 'clean');
  await odradek.process.start();
  await verifyAll(readers, odradek, ISOLATIONS);
  await writeAll(odradek, topics, (target) => writePlain(target, EXTRA_BATCHES));

  t.diagnostic("Kafka serves and appends to Odradek's logs after a clean shutdown");
  await odradek.process.stop();
  await dumpAll(tools, odradek, topics);
  copyPartitions(odradek, kafka, topics.keys(), 'clean');
  await kafka.process.start();
  await verifyAll(readers, kafka, ['read_committed']);
  await writeAll(kafka, topics, (target) => writeTopic(target, EXTRA_ROUNDS));

  t.diagnostic("Odradek serves and appends to Kafka's logs after a crash with an open transaction");
  const target = { bootstrap: kafka.process.bootstrap, topic: OPEN_TXN_TOPIC, codec: 0 } as const;
  const open = await writeOpenTransaction(target, () => kafka.process.kill());
  copyPartitions(kafka, odradek, [...topics.keys(), OPEN_TXN_TOPIC], 'killed');
  await odradek.process.start();
  await verifyAll({ ...readers, topics: new Map([...topics, [OPEN_TXN_TOPIC, open]]) }, odradek, ISOLATIONS);
  await writeAll(odradek, topics, (to) => writePlain(to, EXTRA_BATCHES));

  t.diagnostic("Kafka serves Odradek's logs after a crash");
  await odradek.process.kill();
  copyPartitions(odradek, kafka, topics.keys(), 'killed');
  await kafka.process.start();
  await verifyAll(readers, kafka, ['read_committed']);
  await kafka.process.stop();
  await dumpAll(tools, kafka, topics);
});

/** Writes to the topic of each codec and adds the written records to `topics`. */
async function writeAll(
  node: Node,
  topics: Map<string, WrittenRecord[]>,
  write: (target: WriteTarget) => Promise<WrittenRecord[]>,
): Promise<void> {
  for (const [topic, codec] of CODECS) {
    const written = await write({ bootstrap: node.process.bootstrap, topic, codec });
    const all = [...(topics.get(topic) ?? []), ...written];
    topics.set(topic, all);
    // Reading with read_committed waits for the transaction markers. They are written after EndTxn returns,
    // and the other broker would never write any that are missing from the copy.
    await verifyWithBuiltInClient(node.process.bootstrap, topic, all, 'read_committed');
  }
}

/**
 * Replaces partition 0 of each topic in `to` with the copy in `from`, keeping the topic IDs of `to`. Both
 * brokers must be stopped. With `clean`, the broker skips recovery and trusts the copied indexes and producer
 * snapshots.
 */
function copyPartitions(from: Node, to: Node, topics: Iterable<string>, shutdown: 'clean' | 'killed'): void {
  for (const topic of topics) {
    const target = join(to.dataDirectory, `${topic}-0`);
    const partitionMetadata = readFileSync(join(target, 'partition.metadata'));
    rmSync(target, { recursive: true });
    cpSync(join(from.dataDirectory, `${topic}-0`), target, { recursive: true });
    writeFileSync(join(target, 'partition.metadata'), partitionMetadata);
  }
  const marker = join(to.dataDirectory, '.kafka_cleanshutdown');
  if (shutdown === 'clean') {
    assert.ok(existsSync(marker), 'the destination broker must have shut down cleanly');
    return;
  }
  // Force recovery, because the marker and the checkpoint do not describe the copied files.
  for (const path of [marker, join(to.dataDirectory, 'recovery-point-offset-checkpoint')]) {
    if (existsSync(path)) rmSync(path);
  }
}

interface Readers {
  readonly t: TestContext;
  readonly tools: KafkaTools;
  readonly workDirectory: string;
  readonly topics: Topics;
}

async function verifyAll(
  { t, tools, workDirectory, topics }: Readers,
  node: Node,
  isolations: readonly Isolation[],
): Promise<void> {
  const { bootstrap } = node.process;
  const kcat = toolOrSkip(t, 'kcat');
  for (const isolation of isolations) {
    for (const [topic, written] of topics) {
      await verifyWithBuiltInClient(bootstrap, topic, written, isolation);
      if (kcat !== null) await verifyWithKcat(kcat, bootstrap, topic, written, isolation);
    }
    const written = topics.get('lz4') ?? [];
    await verifyWithConsoleConsumer(tools, { bootstrap, topic: 'lz4', workDirectory }, written, isolation);
  }
}

/** Validates the segments, indexes and producer snapshots with DumpLogSegments. */
async function dumpAll(tools: KafkaTools, node: Node, topics: Topics): Promise<void> {
  const files = [...topics.keys()].flatMap((topic) => {
    const directory = join(node.dataDirectory, `${topic}-0`);
    return readdirSync(directory).map((name) => join(directory, name));
  });
  const withSuffix = (suffix: string) => files.filter((file) => file.endsWith(suffix));
  assert.ok(withSuffix('.log').length > 2 * topics.size, 'expected several segments per topic');
  assert.ok(withSuffix('.txnindex').length >= topics.size, 'expected aborted transactions in every topic');
  const dump = async (args: string[], names: string[]) => {
    const result = await tools.run('kafka.tools.DumpLogSegments', [...args, '--files', names.join(',')], {
      timeoutMs: DUMP_TIMEOUT_MS,
    });
    assert.equal(result.stderr.trim(), '');
    assert.doesNotMatch(result.stdout, /isvalid: false|mismatch|not found|corrupt|Exception/i);
    return result.stdout;
  };
  await dump(['--deep-iteration'], withSuffix('.log'));
  await dump(['--index-sanity-check'], [...withSuffix('.index'), ...withSuffix('.timeindex')]);
  const transactions = await dump([], [...withSuffix('.txnindex'), ...withSuffix('.snapshot')]);
  assert.match(transactions, /AbortedTxn|version: 0 producerId: \d+ firstOffset: \d+/);
}
