// Checks that `odradek format` and Apache Kafka's StorageTool accept the same options and write the same
// files, and that each broker starts on a directory formatted by the other's tool.
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { finishSteps } from '../../../src/base/steps.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import type { MetadataRecord } from '../../../src/metadata/metadata-record.ts';
import { readSnapshot } from '../../../src/quorum/snapshots/snapshot-format.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { KAFKA_CLUSTER_ID, prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { produceWithBuiltInClient, readWithBuiltInClient } from '../../harness/clients/numbered-clients.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { run, type RunResult } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { BOOTSTRAP_FILE, BOOTSTRAP_SNAPSHOT_FILE } from '../../../src/log/directory/file-names.ts';
import { Cli } from '../../harness/clients/cli.ts';

const compute = new PortableCompute();
const FORMAT_TIMEOUT_MS = 60_000;

const STATIC_QUORUM = { 'controller.quorum.voters': '1@127.0.0.1:9093' };
const DYNAMIC_QUORUM = { 'controller.quorum.bootstrap.servers': '127.0.0.1:9093' };
const VOTERS = [
  '1@127.0.0.1:9093:JEXY6aqzQY-32P5TStzaFg',
  '2@[0:0:0:0:0:0:0:1]:9094:MvDxzVmcRsaTz33bUuRU6A',
  '3@kafka-3:9095:07R5amHmR32VDA6jHkGbTA',
].join(',');
const SCRAM = 'SCRAM-SHA-512=[name=alice,password=alice-secret,iterations=8192,salt="N3E="]';

/** Each case is the broker settings, the format options, and whether formatting succeeds. */
const CASES: readonly (readonly [Readonly<Record<string, string>>, string, boolean])[] = [
  [STATIC_QUORUM, '', true],
  [STATIC_QUORUM, '-N', true],
  [STATIC_QUORUM, '-s', false],
  [STATIC_QUORUM, `-I ${VOTERS}`, false],
  [STATIC_QUORUM, '-f kraft.version=1', false],
  [STATIC_QUORUM, '-r 3.3', true],
  [STATIC_QUORUM, '-r 3.7.1 -f group.version=0', true],
  [STATIC_QUORUM, '-r 4.0-IV1 -f eligible.leader.replicas.version=1 -f transaction.version=1', true],
  [STATIC_QUORUM, '-r 3.9 -f eligible.leader.replicas.version=1', false],
  [STATIC_QUORUM, '-r 4.1', true],
  [STATIC_QUORUM, '-r 4.9', false],
  [STATIC_QUORUM, '-r 4.0 -f metadata.version=22', false],
  [STATIC_QUORUM, '-f metadata.version=24', true],
  [STATIC_QUORUM, '-f no.version=1', false],
  [STATIC_QUORUM, `-r 3.5 -S ${SCRAM}`, true],
  [STATIC_QUORUM, `-r 3.4 -S ${SCRAM}`, false],
  [STATIC_QUORUM, '-S SCRAM-SHA-256=[name=alice,password=alice-secret,iterations=4095]', false],
  [DYNAMIC_QUORUM, '', false],
  [DYNAMIC_QUORUM, '-N', true],
  [DYNAMIC_QUORUM, `-I ${VOTERS}`, true],
  [DYNAMIC_QUORUM, `--initial-controllers ${VOTERS} --feature kraft.version=1 --release-version 3.9`, true],
  [DYNAMIC_QUORUM, '-I 1@127.0.0.1:9093', false],
  [DYNAMIC_QUORUM, '-s -N', false],
  [DYNAMIC_QUORUM, '-s -f kraft.version=0', false],
];

/** Runs a format tool. Does not throw on a non-zero exit code. */
type Format = (args: readonly string[]) => Promise<RunResult>;

function formatters(tools: KafkaTools): Readonly<Record<'kafka' | 'odradek', Format>> {
  const options = { timeoutMs: FORMAT_TIMEOUT_MS, expectCodes: 'any' } as const;
  return {
    kafka: (args) => tools.run('kafka.tools.StorageTool', ['format', ...args], options),
    odradek: (args) => run(process.execPath, [ODRADEK_PROGRAM, 'format', ...args], options),
  };
}

/**
 * Reads a formatted directory for comparison. Snapshots and meta.properties are parsed, without the random
 * directory ID and the timestamps. Other entries are only recorded as present.
 */
function readFormattedDirectory(directory: string): Record<string, unknown> {
  const content: Record<string, unknown> = {};
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  for (const name of names) {
    const path = join(directory, name);
    if (name.endsWith('.checkpoint')) content[name] = readSnapshotFile(path);
    else if (name !== 'meta.properties') content[name] = 'present';
    else {
      const lines = readFileSync(path, 'utf8').split('\n');
      content[name] = lines.filter((line) => line !== '' && !/^#|^directory\.id=/.test(line)).sort();
    }
  }
  return content;
}

function readSnapshotFile(path: string) {
  const bytes = readFileSync(path);
  const records: MetadataRecord[] = [];
  const source = {
    path,
    sizeBytes: bytes.length,
    read: (position: number, target: Buffer, lengthBytes: number) =>
      bytes.copy(target, 0, position, position + lengthBytes),
  };
  const steps = readSnapshot(source, compute, (record) => records.push(record));
  const { lastContainedLogTimestampMs, ...preamble } = finishSteps(steps);
  return { ...preamble, hasTime: lastContainedLogTimestampMs > 0, records, sizeBytes: bytes.length };
}

test('odradek format and StorageTool accept the same options and write the same files', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const workDirectory = temporaryDirectory('format-tools');
  t.after(workDirectory.remove);
  const [data, metadata] = [join(workDirectory.path, 'data'), join(workDirectory.path, 'metadata')];
  const file = join(workDirectory.path, 'server.properties');
  for (const [settings, options, shouldSucceed] of CASES) {
    const properties = {
      'process.roles': 'broker,controller',
      'node.id': '1',
      'controller.listener.names': 'CONTROLLER',
      listeners: 'PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
      'log.dirs': data,
      'metadata.log.dir': metadata,
      ...settings,
    };
    const lines = Object.entries(properties).map((entry) => entry.join('='));
    writeFileSync(file, lines.join('\n'));
    const common = ['-c', file, '-t', KAFKA_CLUSTER_ID];
    // Odradek's default is a later release than that of the tool.
    const release = /-r |--release-version|metadata\.version/.test(options) ? [] : ['-r', tools.version];
    const args = [...release, ...(options === '' ? [] : options.split(' '))];
    const contents: Record<string, unknown>[] = [];
    for (const name of ['kafka', 'odradek'] as const) {
      const label = `${name}: ${Object.keys(settings).join()} ${options}`;
      const { code, stdout, stderr } = await formatters(tools)[name]([...common, ...args]);
      assert.equal(code === 0, shouldSucceed, `${label}\n${stdout}${stderr}`);
      if (shouldSucceed)
        contents.push({ data: readFormattedDirectory(data), metadata: readFormattedDirectory(metadata) });
      else
        assert.equal(
          existsSync(data) || existsSync(metadata),
          false,
          `${label} failed but still wrote files`,
        );
      rmSync(data, { recursive: true, force: true });
      rmSync(metadata, { recursive: true, force: true });
    }
    assert.deepEqual(contents[1], contents[0], options);
  }
});

test("odradek format writes the same initial records as Apache Kafka 4.4's StorageTool", async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const files = { kafka: BOOTSTRAP_SNAPSHOT_FILE, odradek: BOOTSTRAP_FILE };
  for (const options of [[], ['-r', '4.3'], ['-r', '4.4-IV0'], ['-r', '4.2', '-f', 'share.version=2']]) {
    const records: MetadataRecord[][] = [];
    for (const name of ['kafka', 'odradek'] as const) {
      const directory = temporaryDirectory(`format-${name}`);
      t.after(directory.remove);
      const format = async (file: string): Promise<void> => {
        const { code, stderr } = await formatters(tools)[name]([
          '-c',
          file,
          '-t',
          KAFKA_CLUSTER_ID,
          ...options,
        ]);
        assert.equal(code, 0, stderr);
      };
      const { dataDirectory } = await prepareKafka(tools, directory.path, {}, { format });
      records.push(readSnapshotFile(join(dataDirectory, files[name])).records);
    }
    assert.deepEqual(records[1], records[0], options.join(' '));
  }
});

for (const [version, voters] of [
  ['4.2.1', 'configured'],
  ['4.2.1', 'in-log'],
  ['4.4.0', 'configured'],
  ['4.4.0', 'in-log'],
] as const)
  test(`each broker starts on a directory formatted by the other's tool (Kafka ${version}, voters: ${voters})`, async (t) => {
    const tools = await KafkaTools.orSkip(t, 'pom.xml', version);
    if (tools === null) return;
    for (const formatter of ['kafka', 'odradek'] as const) {
      const directory = temporaryDirectory(`format-${formatter}`);
      t.after(directory.remove);
      const standalone = voters === 'in-log' ? ['--standalone'] : [];
      const format = async (file: string): Promise<void> => {
        const args = [
          '-c',
          file,
          '-t',
          KAFKA_CLUSTER_ID,
          '-r',
          version,
          '-f',
          'transaction.version=1',
          ...standalone,
        ];
        const { code, stderr } = await formatters(tools)[formatter](args);
        assert.equal(code, 0, stderr);
      };
      const kafka = await prepareKafka(tools, directory.path, {}, { voters, format });
      t.after(() => kafka.process.dispose());
      const info = await tools.run('kafka.tools.StorageTool', ['info', '-c', kafka.propertiesFile], {
        timeoutMs: FORMAT_TIMEOUT_MS,
      });
      assert.equal(
        info.stdout.replace(/directory\.id=[\w-]{22}/, 'directory.id=ID'),
        `Found log directory:\n  ${kafka.dataDirectory}\n\nFound metadata: {cluster.id=${KAFKA_CLUSTER_ID}, directory.id=ID, node.id=1, version=1}\n\n`,
      );
      const odradek = new BrokerProcess({
        name: 'Odradek',
        command: process.execPath,
        args: [ODRADEK_PROGRAM, 'start', '--config', kafka.propertiesFile],
        port: kafka.process.port,
        startTimeoutMs: 30_000,
      });
      t.after(() => odradek.dispose());
      const [first, second] = formatter === 'kafka' ? [odradek, kafka.process] : [kafka.process, odradek];
      const records = { topic: 'orders', count: 2_000, file: '', workDirectory: '' };
      await first.start();
      await produceWithBuiltInClient({ ...records, bootstrap: first.bootstrap });
      assert.match(await new Cli(first.bootstrap).text(['cluster']), /^ +transaction\.version +1 /m);
      await first.stop();
      await second.start();
      assert.equal(await readWithBuiltInClient({ ...records, bootstrap: second.bootstrap }), null);
      await second.stop();
    }
  });
