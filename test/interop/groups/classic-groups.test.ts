// Third-party clients join classic groups, rebalance, commit offsets and resume from them.
import {
  Consumer as PlatformaticConsumer,
  MessagesStreamModes,
  stringDeserializers,
} from '@platformatic/kafka';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Consumer as KafkajsConsumer } from 'kafkajs';
import { toolOrSkip } from '../../harness/environment.ts';
import {
  committedOffsetSum,
  produceNumbers,
  createFilledTopic,
  kafkajsClient,
  PARTITIONS,
} from '../../harness/clients/group-topics.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { run } from '../../harness/run.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { runVerifiableConsumer } from '../../harness/clients/verifiable-member.ts';
import { eventually } from '../../harness/wait.ts';

const TOOL_TIMEOUT_MS = 60_000;
const SETTINGS = { 'group.initial.rebalance.delay.ms': '0' };

async function waitFor(probe: () => boolean | Promise<boolean>, timeoutMs: number): Promise<void> {
  await eventually('the expected condition holds', probe, { timeoutMs });
}

/** Starts a kafkajs group member that adds every consumed value to `seen`. */
async function startKafkajsMember(
  bootstrap: string,
  groupId: string,
  seen: Set<string>,
  name: string,
): Promise<KafkajsConsumer> {
  const consumer = kafkajsClient(bootstrap, name).consumer({
    groupId,
    sessionTimeout: 6_000,
    heartbeatInterval: 300,
  });
  await consumer.connect();
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  await consumer.run({
    autoCommitInterval: 100,
    eachMessage: ({ message }) => {
      seen.add(message.value?.toString() ?? '');
      return Promise.resolve();
    },
  });
  return consumer;
}

test('kafkajs consumers share a group, rebalance when one leaves and resume after a broker crash', async (t) => {
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't', 100);
  const seen = new Set<string>();
  const first = await startKafkajsMember(bootstrap, 'g', seen, 'first');
  const second = await startKafkajsMember(bootstrap, 'g', seen, 'second');
  await waitFor(() => seen.size === 100, TOOL_TIMEOUT_MS);
  const admin = kafkajsClient(bootstrap, 'admin').admin();
  await admin.connect();
  await waitFor(async () => {
    const { groups } = await admin.describeGroups(['g']);
    return groups[0]?.state === 'Stable' && groups[0].members.length === 2;
  }, TOOL_TIMEOUT_MS);
  await first.disconnect();
  await produceNumbers(bootstrap, 't', 100, 200);
  await waitFor(() => seen.size === 200, TOOL_TIMEOUT_MS);
  await waitFor(async () => (await committedOffsetSum(bootstrap)) === 200, TOOL_TIMEOUT_MS);
  await target.process.kill();
  await target.process.start();
  assert.equal(await committedOffsetSum(bootstrap), 200, 'acknowledged commits must survive the crash');
  await produceNumbers(bootstrap, 't', 200, 300);
  await waitFor(() => seen.size === 300, TOOL_TIMEOUT_MS);
  await second.disconnect();
  await waitFor(async () => (await committedOffsetSum(bootstrap)) === 300, TOOL_TIMEOUT_MS);
  await admin.deleteGroups(['g']);
  assert.deepEqual((await admin.listGroups()).groups, []);
  await admin.disconnect();
});

test('a @platformatic/kafka consumer resumes from offsets committed by kafkajs', async (t) => {
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't', 40);
  const seen = new Set<string>();
  const kafkajs = await startKafkajsMember(bootstrap, 'g', seen, 'kafkajs');
  await waitFor(
    async () => seen.size === 40 && (await committedOffsetSum(bootstrap)) === 40,
    TOOL_TIMEOUT_MS,
  );
  await kafkajs.disconnect();
  await produceNumbers(bootstrap, 't', 40, 80);
  const consumer = new PlatformaticConsumer({
    groupId: 'g',
    clientId: 'platformatic',
    bootstrapBrokers: [bootstrap],
    deserializers: stringDeserializers,
  });
  const stream = await consumer.consume({
    topics: ['t'],
    mode: MessagesStreamModes.COMMITTED,
    autocommit: true,
  });
  const resumed: string[] = [];
  stream.on('data', ({ value }) => resumed.push(value ?? ''));
  await waitFor(() => resumed.length >= 40, TOOL_TIMEOUT_MS);
  assert.deepEqual(
    resumed.map(Number).sort((a, b) => a - b),
    Array.from({ length: 40 }, (_, i) => 40 + i),
  );
  await stream.close();
  await consumer.close(true);
});

test('kcat consumes as a group member and resumes from its committed offsets', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't', 20);
  const read = async (count: number): Promise<number[]> => {
    const args = ['-b', bootstrap, '-G', 'g', '-X', 'auto.offset.reset=earliest', '-c', String(count), 't'];
    const { stdout } = await run(kcat, args, { timeoutMs: TOOL_TIMEOUT_MS });
    return stdout
      .trim()
      .split('\n')
      .map(Number)
      .sort((a, b) => a - b);
  };
  assert.deepEqual(
    await read(20),
    Array.from({ length: 20 }, (_, i) => i),
  );
  await produceNumbers(bootstrap, 't', 20, 30);
  assert.deepEqual(
    await read(10),
    Array.from({ length: 10 }, (_, i) => 20 + i),
  );
});

test('ConsoleConsumer joins a classic group, which ConsumerGroupCommand lists, describes, resets and deletes', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't', 20);
  const result = await tools.run(
    'org.apache.kafka.tools.consumer.ConsoleConsumer',
    [
      '--bootstrap-server',
      bootstrap,
      '--topic',
      't',
      '--group',
      'g',
      '--from-beginning',
      '--max-messages',
      '20',
      '--command-property',
      'group.protocol=classic',
    ],
    { timeoutMs: TOOL_TIMEOUT_MS },
  );
  assert.equal(result.stdout.split('\n').filter((line) => /^\d+$/.test(line)).length, 20, result.stdout);
  const groups = async (...args: string[]): Promise<string> => {
    const command = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand';
    const { stdout } = await tools.run(command, ['--bootstrap-server', bootstrap, ...args], {
      timeoutMs: TOOL_TIMEOUT_MS,
    });
    return stdout;
  };
  assert.match(await groups('--list', '--state'), /^g\s+Empty/m);
  const described = await groups('--describe', '--group', 'g');
  const rows = described.split('\n').filter((line) => /^g\s+t\s/.test(line));
  assert.equal(rows.length, PARTITIONS, described);
  for (const row of rows) assert.match(row, /^g\s+t\s+\d\s+5\s+5\s+0\s/, row);
  await groups('--reset-offsets', '--group', 'g', '--topic', 't', '--to-earliest', '--execute');
  const reset = (await groups('--describe', '--group', 'g'))
    .split('\n')
    .filter((line) => /^g\s+t\s/.test(line));
  for (const row of reset) assert.match(row, /^g\s+t\s+\d\s+0\s+5\s+5\s/, row);
  assert.match(
    await groups('--delete', '--group', 'g'),
    /Deletion of requested consumer groups \('g'\) was successful/,
  );
  assert.equal((await groups('--list')).trim(), '');
});

test('VerifiableConsumer is assigned every partition, consumes all records, commits and leaves', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't', 20);
  const events = await runVerifiableConsumer(tools, bootstrap, 'classic', 20);
  const eventLog = JSON.stringify(events);
  const assigned = events.find(({ name }) => name === 'partitions_assigned');
  assert.equal(assigned?.partitions?.length, PARTITIONS, eventLog);
  const consumed = events.filter(({ name }) => name === 'records_consumed');
  assert.equal(
    consumed.reduce((sum, { count }) => sum + (count ?? 0), 0),
    20,
    eventLog,
  );
  assert.ok(
    events.some(({ name, success }) => name === 'offsets_committed' && success === true),
    eventLog,
  );
  assert.ok(
    events.some(({ name }) => name === 'shutdown_complete'),
    eventLog,
  );
  assert.equal(await committedOffsetSum(bootstrap), 20);
});
