// Compares the output of MetadataQuorumCommand and FeatureCommand for Odradek and Apache Kafka. The output
// must be identical after `normalizeOutput`.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { type KafkaBroker, prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const QUORUM = 'org.apache.kafka.tools.MetadataQuorumCommand';
const FEATURES = 'org.apache.kafka.tools.FeatureCommand';
const UNKNOWN_DIRECTORY_ID = 'AAAAAAAAAAAAAAAAAAAAZw';

/** Tool invocations. Order matters because some change state that later ones read. */
const INVOCATIONS: readonly (readonly [tool: string, ...args: string[]])[] = [
  [QUORUM, 'describe', '--status'],
  [QUORUM, 'describe', '--replication'],
  [QUORUM, 'remove-controller', '--controller-id', '9', '--controller-directory-id', UNKNOWN_DIRECTORY_ID],
  [FEATURES, 'describe'],
  [FEATURES, 'upgrade', '--feature', 'kraft.version=1', '--dry-run'],
  [FEATURES, 'upgrade', '--feature', 'kraft.version=2'],
  [FEATURES, 'upgrade', '--feature', 'kraft.version=1'],
  [FEATURES, 'downgrade', '--feature', 'kraft.version=0'],
  [FEATURES, 'downgrade', '--feature', 'metadata.version=28', '--dry-run'],
  [FEATURES, 'downgrade', '--feature', 'metadata.version=22'],
  [FEATURES, 'downgrade', '--feature', 'metadata.version=28', '--feature', 'share.version=0'],
  [FEATURES, 'upgrade', '--feature', 'group.version=7'],
  [FEATURES, 'disable', '--feature', 'streams.version'],
  [FEATURES, 'upgrade', '--feature', 'metadata.version=33', '--feature', 'share.version=2'],
  [FEATURES, 'downgrade', '--feature', 'metadata.version=32'],
  [FEATURES, 'describe'],
  [QUORUM, 'describe', '--status'],
  [QUORUM, 'describe', '--replication'],
  [QUORUM, 'remove-controller', '--controller-id', '9', '--controller-directory-id', UNKNOWN_DIRECTORY_ID],
];

/** Invocations that are sent to the controller listener. */
const CONTROLLER_INVOCATIONS: readonly (readonly [tool: string, ...args: string[]])[] = [
  [QUORUM, 'describe', '--status'],
  [FEATURES, 'describe'],
  [FEATURES, 'upgrade', '--feature', 'group.version=7'],
];

test('the quorum and feature tools print the same output for Odradek and Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const transcripts: string[][] = [];
  for (const name of ['Apache Kafka', 'Odradek'] as const) {
    const directory = temporaryDirectory('quorum');
    t.after(directory.remove);
    const kafka = await prepareKafka(tools, directory.path, {}, { releaseVersion: '4.2' });
    const node = name === 'Odradek' ? odradekReplacing(kafka) : kafka.process;
    t.after(() => node.dispose());
    await node.start();
    const transcript: string[] = [];
    const servers = ['--bootstrap-server', node.bootstrap];
    const controllers = ['--bootstrap-controller', `127.0.0.1:${kafka.controllerPort}`];
    const invocations = [
      ...INVOCATIONS.map((invocation) => ({ invocation, nodes: servers })),
      ...CONTROLLER_INVOCATIONS.map((invocation) => ({ invocation, nodes: controllers })),
    ];
    for (const { invocation, nodes } of invocations) {
      const [tool, ...args] = invocation;
      const options = { timeoutMs: 60_000, expectCodes: 'any' } as const;
      const { code, stdout, stderr } = await tools.run(tool, [...nodes, ...args], options);
      transcript.push(`> ${args.join(' ')}\n${code}\n${normalizeOutput(stdout)}\n${normalizeOutput(stderr)}`);
    }
    transcripts.push(transcript);
    await node.stop();
    // Check that Kafka can read the voter set that Odradek wrote during the kraft.version upgrade.
    if (name === 'Odradek') {
      const log = `${kafka.dataDirectory}/__cluster_metadata-0/00000000000000000000.log`;
      const dump = await tools.run(tools.dumpLogSegments, ['--cluster-metadata-decoder', '--files', log], {
        timeoutMs: 60_000,
      });
      assert.match(dump.stdout, /KRaftVersion \{"version":0,"kRaftVersion":1\}/);
      assert.match(dump.stdout, /KRaftVoters \{"version":0,"voters":\[\{"voterId":1,/);

      t.diagnostic('Kafka restarts on the directory, with the voter set now stored in the log');
      await kafka.process.start();
      const status = await tools.run(
        QUORUM,
        ['--bootstrap-server', kafka.process.bootstrap, 'describe', '--status'],
        { timeoutMs: 60_000 },
      );
      assert.match(status.stdout, /LeaderId:\s+1/);
      await kafka.process.dispose();
    }
  }
  const [kafkaTranscript = [], odradekTranscript = []] = transcripts;
  assert.equal(kafkaTranscript.length, INVOCATIONS.length + CONTROLLER_INVOCATIONS.length);
  assert.deepEqual(odradekTranscript, kafkaTranscript);
});

test('after a metadata.version upgrade from 3.6, Odradek registers again with its log directories', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('release');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path, {}, { releaseVersion: '3.6' });
  const odradek = odradekReplacing(kafka);
  t.after(() => odradek.dispose());
  await odradek.start();
  const { bootstrap } = odradek;
  const runTool = async (tool: string, ...args: string[]): Promise<string> =>
    (await tools.run(tool, ['--bootstrap-server', bootstrap, ...args], { timeoutMs: 60_000 })).stdout;
  assert.match(await runTool(FEATURES, 'describe'), /metadata\.version\s.*FinalizedVersionLevel: 3\.6-IV2/);
  await runTool('org.apache.kafka.tools.TopicCommand', '--create', '--topic', 'before', '--partitions', '2');
  await runTool(FEATURES, 'upgrade', '--release-version', '4.2');
  assert.match(await runTool(FEATURES, 'describe'), /metadata\.version\s.*FinalizedVersionLevel: 4\.2-IV1/);
  await runTool('org.apache.kafka.tools.TopicCommand', '--create', '--topic', 'after', '--partitions', '2');
  await odradek.stop();
  const log = `${kafka.dataDirectory}/__cluster_metadata-0/00000000000000000000.log`;
  const dump = await tools.run(tools.dumpLogSegments, ['--cluster-metadata-decoder', '--files', log], {
    timeoutMs: 60_000,
  });
  const registrations = dump.stdout.split('\n').filter((line) => line.includes('"REGISTER_BROKER_RECORD"'));
  assert.equal(registrations.length, 2, 'expected one registration at startup and one after the upgrade');
  assert.ok(!registrations[0]?.includes('"logDirs"'));
  assert.match(registrations[1] ?? '', /"logDirs":\["[\w-]{22}"\]/);
  const epochs = registrations.map((line) => /"brokerEpoch":(\d+)/.exec(line)?.[1]);
  assert.equal(epochs[0], epochs[1], 'the broker epoch must not change');

  await kafka.process.start();
  t.after(() => kafka.process.dispose());
  const topics = await runTool('org.apache.kafka.tools.TopicCommand', '--list');
  assert.deepEqual(topics.trim().split('\n').sort(), ['after', 'before']);
});

/**
 * Masks node-specific values (UUIDs, ports, timestamps, offsets and epochs) and known differences in wording,
 * and removes stack frames.
 */
function normalizeOutput(output: string): string {
  return output
    .split('\n')
    .filter((line) => !/^\s+at |^\s*\.\.\. \d+ more/.test(line))
    .map((line) =>
      line
        .replace(/(ClusterId|LeaderEpoch|HighWatermark):\s+\S+/g, '$1: …')
        .replace(/Epoch: \d+/g, 'Epoch: …')
        .replace(/(?<![.\w-])[\w-]{22}(?![\w-])/g, 'uuid')
        .replace(/(Local|The) controller( 1)?/g, 'The controller')
        // Compare only the exception class, because the two brokers word these messages differently.
        .replace(/(errors\.(UnsupportedVersion|VoterNotFound)Exception): .*/, '$1')
        .replace(/127\.0\.0\.1:\d+/g, 'address')
        .replace(/\b\d{5,}\b/g, 'time')
        .replace(/^1(\s+)uuid\s+\d+\s+/, '1$1uuid … ')
        .replace(/[ \t]+/g, ' '),
    )
    .join('\n');
}

/** Creates an Odradek process with Kafka's configuration and the directory that Kafka formatted. */
function odradekReplacing(kafka: KafkaBroker): BrokerProcess {
  const file = kafka.propertiesFile.replace('server', 'odradek');
  writeFileSync(file, readFileSync(kafka.propertiesFile));
  return new BrokerProcess({
    name: 'Odradek',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--config', file],
    port: kafka.process.port,
    startTimeoutMs: 30_000,
  });
}
