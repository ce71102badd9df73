// The share consumers of Java, librdkafka and franz-go process a queue while brokers are killed and frozen.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { TARGET_IS_KAFKA } from '../../harness/brokers/interop-target.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { provideConfluentPython } from '../../harness/clients/confluent-python.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { ROOT_DIRECTORY, skipOrFail } from '../../harness/environment.ts';
import { provideFranzGo } from '../../harness/security/franz-go-build.ts';
import { QUEUE, QueueCluster } from '../../share/queue-cluster.ts';
import { javaWorkers, ShareWorkers } from '../../share/share-workers.ts';

const GROUPS = ['java-implicit', 'java-explicit', 'librdkafka', 'franz-go'] as const;
const SETTINGS = { 'broker.heartbeat.interval.ms': '500', 'broker.session.timeout.ms': '3000' };

async function kill(queue: QueueCluster, groups: readonly ShareWorkers[], id: number): Promise<void> {
  const { process: broker } = queue.cluster.node(id);
  await broker.kill();
  await queue.waitForProgress(groups, `while node ${id} is down`);
  await broker.start();
}

async function freeze(queue: QueueCluster, groups: readonly ShareWorkers[], id: number): Promise<void> {
  const { process: broker } = queue.cluster.node(id);
  const leaders = await queue.leaders(QUEUE);
  broker.signal('SIGSTOP');
  await queue.waitForProgress(groups, `while node ${id} is frozen`);
  // Acquisition writes nothing, so a thawed leader serves pending fetches until it learns of its successor.
  const endOffsets = [...queue.endOffsets];
  for (const workers of groups)
    workers.mayBeStale = (partition, offset) =>
      leaders[partition] === id && offset < (endOffsets[partition] as number);
  broker.signal('SIGCONT');
  await queue.waitForProgress(groups, `after node ${id} has thawed`);
  for (const workers of groups) workers.mayBeStale = () => false;
}

test('share consumers process every record while brokers are killed and frozen', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const franzGo = await provideFranzGo(true);
  if ('reason' in franzGo) return skipOrFail(t, franzGo.reason);
  const python = await provideConfluentPython();
  const program = TARGET_IS_KAFKA ? kafkaProgram(tools) : ODRADEK_NODE;
  const queue = await QueueCluster.start(t, program, GROUPS, SETTINGS);
  const groups = GROUPS.map((group) => {
    const args = [queue.cluster.bootstrap, QUEUE, group];
    const commands = {
      'java-implicit': javaWorkers(tools, [...args, 'implicit']),
      'java-explicit': javaWorkers(tools, [...args, 'explicit']),
      librdkafka: [python, join(ROOT_DIRECTORY, 'test/third-party/share-workers.py'), ...args],
      'franz-go': [franzGo.program, 'share', ...args],
    };
    return new ShareWorkers(t, group, commands[group]);
  });
  await queue.waitForProgress(groups, 'at the start');
  const coordinator = await queue.groupCoordinator();
  const [second = 0, third = 0] = [1, 2, 3].filter((id) => id !== coordinator);
  for (const [fault, id] of [
    [kill, coordinator],
    [freeze, second],
    [freeze, coordinator],
    [kill, third],
  ] as const) {
    const startedMs = performance.now();
    for (const topic of [QUEUE, '__share_group_state']) assert.ok((await queue.leaders(topic)).includes(id));
    await fault(queue, groups, id);
    await queue.restoreLeaders();
    await queue.waitForProgress(groups, `after node ${id} has rejoined`);
    t.diagnostic(`${fault.name} node ${id}: ${Math.round(performance.now() - startedMs)} ms`);
  }
  await queue.finish(groups);
  for (const { summary } of groups) t.diagnostic(summary);
});
