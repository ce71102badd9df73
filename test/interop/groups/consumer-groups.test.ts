// Runs Java consumers with the consumer protocol (KIP-848) and inspects their groups with Apache Kafka's
// tools.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { committedOffsetSum, createFilledTopic, PARTITIONS } from '../../harness/clients/group-topics.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { runVerifiableConsumer } from '../../harness/clients/verifiable-member.ts';

const TOOL_TIMEOUT_MS = 60_000;
const SETTINGS = { 'group.initial.rebalance.delay.ms': '0' };

async function consumerGroups(tools: KafkaTools, bootstrap: string, ...args: string[]): Promise<string> {
  const command = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand';
  const { stdout } = await tools.run(command, ['--bootstrap-server', bootstrap, ...args], {
    timeoutMs: TOOL_TIMEOUT_MS,
  });
  return stdout;
}

test('ConsoleConsumer subscribes by name and by pattern, and ConsumerGroupCommand lists, describes and deletes its group', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't-1', 20);
  const read = async (group: string, ...topic: string[]): Promise<string[]> => {
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.consumer.ConsoleConsumer',
      [
        '--bootstrap-server',
        bootstrap,
        ...topic,
        '--group',
        group,
        '--from-beginning',
        '--max-messages',
        '20',
        '--command-property',
        'group.protocol=consumer',
      ],
      { timeoutMs: TOOL_TIMEOUT_MS },
    );
    return stdout.split('\n').filter((line) => /^\d+$/.test(line));
  };
  assert.equal((await read('g', '--topic', 't-1')).length, 20);
  assert.equal((await read('p', '--include', 't-.*')).length, 20);
  const list = await consumerGroups(tools, bootstrap, '--list', '--type');
  assert.match(list, /^g\s+Consumer/m);
  assert.match(list, /^p\s+Consumer/m);
  assert.match(await consumerGroups(tools, bootstrap, '--list', '--state'), /^g\s+Empty/m);
  const described = await consumerGroups(tools, bootstrap, '--describe', '--group', 'g');
  const rows = described.split('\n').filter((line) => /^g\s+t-1\s/.test(line));
  assert.equal(rows.length, PARTITIONS, described);
  for (const row of rows) assert.match(row, /^g\s+t-1\s+\d\s+5\s+5\s+0\s/, row);
  assert.match(
    await consumerGroups(tools, bootstrap, '--delete', '--group', 'g'),
    /Deletion of requested consumer groups \('g'\) was successful/,
  );
});

test('two VerifiableConsumers using the consumer protocol each get an assignment, together commit all records, and leave', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  await createFilledTopic(bootstrap, 't', 200);
  const consume = () => runVerifiableConsumer(tools, bootstrap, 'consumer', 100);
  const all = await Promise.all([consume(), consume()]);
  for (const events of all) {
    assert.ok(events.some(({ name }) => name === 'partitions_assigned'));
    assert.ok(events.some(({ name, success }) => name === 'offsets_committed' && success === true));
    assert.ok(events.some(({ name }) => name === 'shutdown_complete'));
  }
  assert.equal(await committedOffsetSum(bootstrap), 200);
  const described = await consumerGroups(tools, bootstrap, '--describe', '--group', 'g', '--state');
  assert.match(described, /^g\s.*\sEmpty\s/m, described);
});
