// Follows the lifecycle of a consumer protocol (KIP-848) group with ConsumerGroupCommand and compares the
// output for Odradek and Apache Kafka.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createFilledTopic, PARTITIONS } from '../../harness/clients/group-topics.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { VerifiableMember } from '../../harness/clients/verifiable-member.ts';
import { eventually } from '../../harness/wait.ts';

const TIMEOUT_MS = 60_000;
const SETTINGS = { 'offsets.topic.num.partitions': '5' };

/** Substitutions that mask expected differences in the output. */
const SUBSTITUTIONS: readonly (readonly [pattern: RegExp, replacement: string, reason: string])[] = [
  [/\b[A-Za-z0-9_-]{22}(?=\s)/g, 'ID', 'member IDs are random'],
  [/(localhost|127\.0\.0\.1):\d+/g, 'HOST:PORT', 'each broker listens on a different port'],
  [/HOST:PORT +\(\d+\)/g, 'HOST:PORT (NODE)', 'any node may be the coordinator'],
  [/[ \t]+/g, ' ', 'column widths depend on the content'],
];

/**
 * Applies the substitutions and sorts the lines, because members and partitions are printed in hash order.
 */
function normalizeOutput(text: string): string[] {
  const lines = text.split('\n').map((line) => {
    let normalized = line;
    for (const [pattern, replacement] of SUBSTITUTIONS)
      normalized = normalized.replaceAll(pattern, replacement);
    return normalized.trim();
  });
  return lines.filter((line) => line !== '').sort();
}

/** Kafka 4.4's group epochs start at 2 and Odradek's at 1, as docs/reference/compatibility.md explains. */
function decrementEpochs(line: string): string {
  const memberEpochs = /(?<= )(\d+)( t:\S+ )(\d+)/;
  const groupEpochs = /(?<=Stable |Empty )(\d+)( )(\d+)/;
  return line.replace(
    memberEpochs.test(line) ? memberEpochs : groupEpochs,
    (_, current, between, target) => `${current - 1}${between}${target - 1}`,
  );
}

/**
 * Runs ConsumerGroupCommand while the group has a member and after it has left. Returns the normalized output
 * of each invocation.
 */
async function runSteps(
  t: TestContext,
  tools: KafkaTools,
  bootstrap: string,
): Promise<Record<string, string[]>> {
  await createFilledTopic(bootstrap, 't', 20);
  const outputs: Record<string, string[]> = {};
  const groups = async (...args: string[]): Promise<void> => {
    const { stdout, stderr } = await tools.run(
      'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
      ['--bootstrap-server', bootstrap, ...args],
      { timeoutMs: TIMEOUT_MS, expectCodes: 'any' },
    );
    outputs[`${Object.keys(outputs).length} ${args.join(' ')}`] = normalizeOutput(`${stdout}\n${stderr}`);
  };
  const member = new VerifiableMember(t, tools, bootstrap, 'consumer');
  await eventually('the member owns all partitions', () => member.owned.size === PARTITIONS, {
    timeoutMs: TIMEOUT_MS,
  });
  await eventually('the member has committed', () => member.committed >= 20, { timeoutMs: TIMEOUT_MS });
  await groups('--list', '--state', '--type');
  await groups('--describe', '--group', 'g', '--verbose');
  await groups('--describe', '--group', 'g', '--members', '--verbose');
  await groups('--describe', '--group', 'g', '--state', '--verbose');
  await groups('--delete', '--group', 'g');
  await groups('--delete-offsets', '--group', 'g', '--topic', 't:0');
  await groups('--reset-offsets', '--group', 'g', '--topic', 't', '--to-earliest', '--dry-run');
  await member.stop();
  await groups('--list', '--state', 'empty', '--type', 'consumer');
  await groups('--describe', '--group', 'g', '--state', '--verbose');
  await groups('--reset-offsets', '--group', 'g', '--topic', 't', '--to-earliest', '--execute');
  await groups('--delete-offsets', '--group', 'g', '--topic', 't:0');
  await groups('--describe', '--group', 'g');
  await groups('--delete', '--group', 'g');
  await groups('--describe', '--group', 'g');
  return outputs;
}

test('ConsumerGroupCommand prints the same output for a consumer protocol group on Odradek and Apache Kafka', async (t) => {
  // Kafka 4.2 does not advance the assignment epoch when the last member leaves.
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('consumer-groups-command');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  t.after(() => kafka.process.dispose());
  await kafka.process.start();
  const expected = await runSteps(t, tools, kafka.process.bootstrap);
  for (const [step, lines] of Object.entries(expected)) expected[step] = lines.map(decrementEpochs);
  await kafka.process.stop();
  const target = await startTarget(t, SETTINGS);
  assert.deepEqual(await runSteps(t, tools, target.process.bootstrap), expected);
});
