// Runs Apache Kafka's LogCompactionTester against Odradek, and checks that each broker can serve and further
// compact a partition directory that the other has compacted.
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../../src/base/random.ts';
import { parseOffsetCheckpoint } from '../../../src/log/directory/checkpoint-file.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { createTopics, withClient } from '../../harness/brokers/metadata-fixtures.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

/** Small segments and an aggressive cleaner. Both brokers accept these settings. */
const SETTINGS = {
  'log.segment.bytes': '1048576',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'log.cleaner.dedupe.buffer.size': '4194304',
} as const;
const TOPIC = 'compacted';
const KEYS = 700;
const RECORDS = 60_000;
const TIMEOUT_MS = 120_000;

interface Node {
  readonly process: BrokerProcess;
  readonly dataDirectory: string;
}

for (const codec of ['none', 'zstd']) {
  test(`Apache Kafka's LogCompactionTester finds the latest value of every key with codec ${codec}`, async (t) => {
    const tools = await KafkaTools.orSkip(t);
    if (tools === null) return;
    const directory = temporaryDirectory('compaction');
    t.after(directory.remove);
    const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
    t.after(() => odradek.process.dispose());
    await odradek.process.start();
    // Enough records to fill more than one segment even with zstd, which needs only 8 bytes per record in
    // large batches.
    const workloadArgs = [
      '--messages',
      '400000',
      '--duplicates',
      '20',
      '--percent-deletes',
      '20',
      '--sleep',
      '5',
    ];
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.LogCompactionTester',
      ['--bootstrap-server', odradek.process.bootstrap, '--compression-type', codec, ...workloadArgs],
      { timeoutMs: TIMEOUT_MS },
    );
    const reduction = /([\d.]+)% reduction|reduction of ([\d.]+)|Deduplicated/i.exec(stdout);
    assert.match(stdout, /Data verification is completed/);
    t.diagnostic(reduction?.[0] ?? stdout.trim().split('\n').at(-1) ?? '');
    const cleaned = await eventually(
      'the cleaner checkpoint has advanced',
      () => readCleanerCheckpoint(odradek).find(({ offset }) => offset > 10_000),
      { timeoutMs: TIMEOUT_MS },
    );
    await odradek.process.stop();
    await verifyWithDumpLog(tools, join(odradek.dataDirectory, `${cleaned.topic}-0`));
  });
}

test('a log compacted by Odradek can be served and compacted by Kafka, and vice versa', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const directory = temporaryDirectory('compaction');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path, { ...SETTINGS, 'log.cleaner.enable': 'true' });
  t.after(() => kafka.process.dispose());
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
  t.after(() => odradek.process.dispose());
  const configs = {
    'cleanup.policy': 'compact',
    'segment.bytes': '1048576',
    'min.cleanable.dirty.ratio': '0.01',
  };
  await kafka.process.start();
  await odradek.process.start();
  for (const node of [kafka, odradek])
    await withClient(node.process.port, (client) => createTopics(client, [TOPIC], configs));
  // Produce one record so that Kafka writes partition.metadata, which `copyPartition` reads.
  await run(kcat, ['-b', kafka.process.bootstrap, '-P', '-t', TOPIC, '-p', '0', '-K', '|'], {
    input: 'k0|first\n',
    timeoutMs: TIMEOUT_MS,
  });
  await kafka.process.stop();
  const expected = new Map<string, string | null>();
  const random = new Random(11);

  t.diagnostic('Odradek compacts the log');
  await write(kcat, odradek, random, expected);
  const byOdradek = await cleanAndRead(kcat, odradek, expected);
  await odradek.process.stop();
  await verifyWithDumpLog(tools, join(odradek.dataDirectory, `${TOPIC}-0`));

  t.diagnostic('Kafka serves the same records and compacts new ones');
  copyPartition(odradek, kafka);
  await kafka.process.start();
  assert.deepEqual(await read(kcat, kafka), byOdradek);
  await write(kcat, kafka, random, expected);
  const byKafka = await cleanAndRead(kcat, kafka, expected);
  await kafka.process.stop();

  t.diagnostic('Odradek serves the same records and compacts new ones');
  copyPartition(kafka, odradek);
  await odradek.process.start();
  assert.deepEqual(await read(kcat, odradek), byKafka);
  await write(kcat, odradek, random, expected);
  await cleanAndRead(kcat, odradek, expected);
  await odradek.process.kill();
  await odradek.process.start();
  assertCompacted(await read(kcat, odradek), expected, 0);
  await odradek.process.stop();
  await verifyWithDumpLog(tools, join(odradek.dataDirectory, `${TOPIC}-0`));
});

test("segments after an offset gap left by Kafka's cleaner survive crashes under either cleanup policy", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const directory = temporaryDirectory('compaction');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  t.after(() => kafka.process.dispose());
  await kafka.process.start();
  const configs = { 'segment.bytes': '1048576', 'min.cleanable.dirty.ratio': '0.01' };
  const compacted = { ...configs, 'cleanup.policy': 'compact' };
  await withClient(kafka.process.port, (client) => createTopics(client, [TOPIC], compacted));
  // One record per batch. The sizes put the first three values of `x` at the end of the first segment and the
  // fourth in the second segment, so compaction leaves an offset gap between the two segments.
  const written = ['k0', 'k1', 'k2', 'x', 'x', 'x', 'x', 'k3', 'k4', 'k5'];
  for (const [i, key] of written.entries()) {
    const value = new Random(i).bytes(i > 2 && i < 6 ? 15_000 : 150_000).toString('hex');
    await run(kcat, ['-b', kafka.process.bootstrap, '-P', '-t', TOPIC, '-p', '0', '-K', '|'], {
      input: `${key}|${value}\n`,
      timeoutMs: TIMEOUT_MS,
    });
  }
  const isClean = async (): Promise<boolean> =>
    (await read(kcat, kafka)).filter(([, key]) => key === 'x').length === 1;
  await eventually('the superseded values are removed', isClean, { timeoutMs: TIMEOUT_MS, intervalMs: 200 });
  const records = await read(kcat, kafka);
  assert.deepEqual(
    records.map(([offset]) => offset),
    [0, 1, 2, 6, 7, 8, 9],
  );
  await kafka.process.kill();

  for (const policy of ['compact', 'delete']) {
    const odradek = await prepareOdradek(join(directory.path, policy), {
      ...SETTINGS,
      'log.cleaner.enable': 'false',
    });
    t.after(() => odradek.process.dispose());
    await odradek.process.start();
    const topicConfigs = { ...configs, 'cleanup.policy': policy };
    await withClient(odradek.process.port, (client) => createTopics(client, [TOPIC], topicConfigs));
    await run(kcat, ['-b', odradek.process.bootstrap, '-P', '-t', TOPIC, '-p', '0', '-K', '|'], {
      input: 'k0|first\n',
      timeoutMs: TIMEOUT_MS,
    });
    await odradek.process.kill();
    copyPartition(kafka, odradek);
    for (const name of ['recovery-point-offset-checkpoint', 'replication-offset-checkpoint'])
      rmSync(join(odradek.dataDirectory, name), { force: true });
    for (let kill = 0; kill < 3; kill++) {
      await odradek.process.start();
      assert.deepEqual(await read(kcat, odradek), records, `cleanup.policy=${policy}, after ${kill} kills`);
      await odradek.process.kill();
    }
  }
});

/** Produces records with kcat in several codecs and tracks the latest value of each key in `expected`. */
async function write(
  kcat: string,
  node: Node,
  random: Random,
  expected: Map<string, string | null>,
): Promise<void> {
  for (const codec of ['none', 'gzip', 'lz4', 'zstd']) {
    const records: string[] = [];
    for (let i = 0; i < RECORDS / 4; i++) {
      const key = `k${random.below(KEYS)}`;
      const value = random.below(10) === 0 ? null : random.bytes(50 + random.below(60)).toString('hex');
      records.push(`${key}|${value ?? ''}\n`);
      expected.set(key, value);
    }
    const args = ['-b', node.process.bootstrap, '-P', '-t', TOPIC, '-p', '0', '-K', '|', '-Z', '-z', codec];
    await run(kcat, args, { input: records.join(''), timeoutMs: TIMEOUT_MS });
  }
}

type ConsumedRecord = readonly [offset: number, key: string, value: string | null];

async function read(kcat: string, node: Node): Promise<ConsumedRecord[]> {
  const args = [
    '-b',
    node.process.bootstrap,
    '-C',
    '-t',
    TOPIC,
    '-p',
    '0',
    '-o',
    'beginning',
    '-e',
    '-q',
    '-Z',
  ];
  const { stdout } = await run(kcat, [...args, '-f', '%o|%k|%s\\n'], { timeoutMs: TIMEOUT_MS });
  return stdout
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [offset = '', key = '', value = ''] = line.split('|');
      return [Number(offset), key, value === 'NULL' ? null : value];
    });
}

/** Waits until every segment except the active one is compacted, then reads and verifies the log. */
async function cleanAndRead(
  kcat: string,
  node: Node,
  expected: Map<string, string | null>,
): Promise<ConsumedRecord[]> {
  const directory = join(node.dataDirectory, `${TOPIC}-0`);
  const activeBaseOffset = (): number =>
    Math.max(
      ...readdirSync(directory)
        .filter((name) => name.endsWith('.log'))
        .map((name) => Number.parseInt(name, 10)),
    );
  const isClean = (): boolean => (readCleanerCheckpoint(node)[0]?.offset ?? 0) >= activeBaseOffset();
  await eventually('the log is compacted', isClean, { timeoutMs: TIMEOUT_MS, intervalMs: 200 });
  const records = await read(kcat, node);
  assertCompacted(records, expected, activeBaseOffset());
  return records;
}

/**
 * Asserts that keys are unique below `cleanedOffset` and that each key ends with its expected value. A
 * deleted key may be absent.
 */
function assertCompacted(
  records: readonly ConsumedRecord[],
  expected: ReadonlyMap<string, string | null>,
  cleanedOffset: number,
): void {
  const clean = new Set<string>();
  const last = new Map<string, string | null>();
  for (const [offset, key, value] of records) {
    if (offset < cleanedOffset) assert.ok(!clean.has(key), `duplicate key ${key} in the compacted range`);
    if (offset < cleanedOffset) clean.add(key);
    last.set(key, value);
  }
  for (const [key, value] of expected) {
    if (value === null && !last.has(key)) continue;
    assert.equal(last.get(key), value, `latest value of ${key}`);
  }
}

function readCleanerCheckpoint(node: Node) {
  const path = join(node.dataDirectory, 'cleaner-offset-checkpoint');
  const entries = existsSync(path) ? parseOffsetCheckpoint(readFileSync(path, 'utf8')) : [];
  return entries.filter(({ topic }) => !topic.startsWith('__'));
}

/** Replaces the partition directory in `to` with the one in `from`, keeping the topic ID of `to`. */
function copyPartition(from: Node, to: Node): void {
  const target = join(to.dataDirectory, `${TOPIC}-0`);
  const partitionMetadata = readFileSync(join(target, 'partition.metadata'));
  rmSync(target, { recursive: true });
  cpSync(join(from.dataDirectory, `${TOPIC}-0`), target, { recursive: true });
  writeFileSync(join(target, 'partition.metadata'), partitionMetadata);
  // The checkpoint describes the log that was just replaced.
  rmSync(join(to.dataDirectory, 'cleaner-offset-checkpoint'), { force: true });
}

/** Validates every record and index with DumpLogSegments. */
async function verifyWithDumpLog(tools: KafkaTools, directory: string): Promise<void> {
  const files = readdirSync(directory).map((name) => join(directory, name));
  const withSuffix = (suffix: string): string[] => files.filter((file) => file.endsWith(suffix));
  for (const [args, names] of [
    [['--deep-iteration'], withSuffix('.log')],
    [['--index-sanity-check'], [...withSuffix('.index'), ...withSuffix('.timeindex')]],
  ] as const) {
    const { stdout, stderr } = await tools.run(
      'kafka.tools.DumpLogSegments',
      [...args, '--files', names.join(',')],
      { timeoutMs: TIMEOUT_MS },
    );
    // Offset gaps are expected in a compacted log.
    const unexpected = stderr
      .split('\n')
      .filter((line) => !/^(Non-consecutive offsets in|  \d+ is followed by) /.test(line));
    assert.equal(unexpected.join('\n').trim(), '');
    assert.doesNotMatch(stdout, /isvalid: false|mismatch|not found|corrupt|Exception/i);
  }
}
