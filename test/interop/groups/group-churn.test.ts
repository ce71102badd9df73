// Checks that a group stabilizes and loses no records while members join, leave, pause and crash, and when
// its members use different client libraries.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { AssignerProtocol, Kafka, logLevel, type PartitionAssigner } from 'kafkajs';
import '../../harness/clients/kafkajs-stop.ts';
import { assignRange } from '../../../src/client/consumer/range-assignor.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { GroupMonitor } from '../../harness/clients/group-monitor.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';

const SETTINGS = { 'group.initial.rebalance.delay.ms': '0' };
const PARTITIONS = 6;
const STEP_TIMEOUT_MS = 60_000;
/** Kafka's default group.min.session.timeout.ms. */
const SESSION_TIMEOUT_MS = 6000;

/** Starts a kcat group member that runs until it is stopped. */
function startKcatMember(t: TestContext, kcat: string, bootstrap: string): MemberProcess {
  const properties = [
    'auto.offset.reset=earliest',
    'auto.commit.interval.ms=100',
    `session.timeout.ms=${SESSION_TIMEOUT_MS}`,
    'heartbeat.interval.ms=300',
    'partition.assignment.strategy=range',
  ];
  const args = ['-u', '-q', '-b', bootstrap, '-G', 'g', ...properties.flatMap((text) => ['-X', text]), 't'];
  return new MemberProcess(t, kcat, args);
}

test('every record is consumed and committed while kcat members join, leave, pause and crash', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  const monitor = await GroupMonitor.start(t, bootstrap, {
    groupId: 'g',
    topic: 't',
    partitions: PARTITIONS,
  });
  const members = [0, 1, 2].map(() => startKcatMember(t, kcat, bootstrap));
  const [first, second, third] = members;
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  const consumedValues = () => members.flatMap((member) => member.numbers());

  await monitor.waitUntilStable(3, STEP_TIMEOUT_MS);
  await monitor.write(120);
  await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);

  await t.test('a member leaves gracefully', async () => {
    await first.terminate('SIGINT');
    await monitor.waitUntilStable(2, STEP_TIMEOUT_MS);
    await monitor.write(120);
    await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
  });
  await t.test('a member pauses past its session timeout and rejoins', async () => {
    second.signal('SIGSTOP');
    await monitor.waitUntilStable(1, STEP_TIMEOUT_MS);
    await monitor.write(120);
    await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
    second.signal('SIGCONT');
    await monitor.waitUntilStable(2, STEP_TIMEOUT_MS);
  });
  await t.test('a member is killed while another joins', async () => {
    third.signal('SIGKILL');
    members.push(startKcatMember(t, kcat, bootstrap));
    await monitor.write(120);
    await monitor.waitUntilStable(2, STEP_TIMEOUT_MS);
    await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
  });
  await monitor.waitUntilAllCommitted(STEP_TIMEOUT_MS);
});

/**
 * A range assignor for kafkajs, which has no built-in one. All members of the group must support a common
 * assignor.
 */
const range: PartitionAssigner = ({ cluster }) => ({
  name: 'range',
  version: 0,
  async assign({ members }) {
    const subscribers = members.map(({ memberId, memberMetadata }) => ({
      memberId,
      instanceId: null,
      topics: AssignerProtocol.MemberMetadata.decode(memberMetadata)?.topics ?? [],
    }));
    const topics = new Set(subscribers.flatMap((member) => member.topics));
    const counts = [...topics].map(
      (topic) => [topic, cluster.findTopicPartitionMetadata(topic).length] as const,
    );
    return await Promise.resolve(
      [...assignRange(subscribers, new Map(counts))].map(([memberId, partitions]) => {
        const assignment: Record<string, number[]> = {};
        for (const { topic, partition } of partitions) (assignment[topic] ??= []).push(partition);
        return {
          memberId,
          memberAssignment: AssignerProtocol.MemberAssignment.encode({
            version: 0,
            assignment,
            userData: Buffer.alloc(0),
          }),
        };
      }),
    );
  },
  protocol: ({ topics }) => ({
    name: 'range',
    metadata: AssignerProtocol.MemberMetadata.encode({ version: 0, topics, userData: Buffer.alloc(0) }),
  }),
});

test('kafkajs, kcat, Java and odradek consumers share one group as they join and leave', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  const tools = await KafkaTools.orSkip(t);
  if (kcat === null || tools === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  const monitor = await GroupMonitor.start(t, bootstrap, {
    groupId: 'g',
    topic: 't',
    partitions: PARTITIONS,
  });
  const seen: number[] = [];
  const kafka = new Kafka({ brokers: [bootstrap], clientId: 'kafkajs', logLevel: logLevel.NOTHING });
  const kafkajs = kafka.consumer({
    groupId: 'g',
    partitionAssigners: [range],
    sessionTimeout: SESSION_TIMEOUT_MS,
    heartbeatInterval: 300,
  });
  await kafkajs.connect();
  t.after(() => kafkajs.disconnect());
  await kafkajs.subscribe({ topic: 't', fromBeginning: true });
  await kafkajs.run({
    autoCommitInterval: 100,
    eachMessage: ({ message }) => {
      seen.push(Number(message.value?.toString()));
      return Promise.resolve();
    },
  });
  await monitor.waitUntilStable(1, STEP_TIMEOUT_MS);
  const processMembers = [startKcatMember(t, kcat, bootstrap)];
  const consumedValues = () => [...seen, ...processMembers.flatMap((member) => member.numbers())];
  await monitor.waitUntilStable(2, STEP_TIMEOUT_MS);
  await monitor.write(120);
  await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);

  const java = new MemberProcess(
    t,
    tools.java,
    tools.javaArguments(CONSOLE_CONSUMER, consoleArguments(bootstrap)),
  );
  processMembers.push(java);
  await monitor.waitUntilStable(3, STEP_TIMEOUT_MS);
  const odradek = MemberProcess.odradek(t, bootstrap, ['consume', 't', '-g', 'g', '--follow']);
  processMembers.push(odradek);
  await monitor.waitUntilStable(4, STEP_TIMEOUT_MS);
  await monitor.write(120);
  await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
  for (const member of processMembers)
    assert.ok(member.numbers().length > 0, 'every consumer process must have consumed some records');

  await kafkajs.disconnect();
  await monitor.waitUntilStable(3, STEP_TIMEOUT_MS);
  await monitor.write(120);
  // On a signal, kcat commits its current record without printing it, so stop it only after everything is
  // consumed.
  await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
  await processMembers[0]?.terminate('SIGINT');
  await monitor.waitUntilStable(2, STEP_TIMEOUT_MS);
  await java.terminate('SIGTERM');
  await monitor.waitUntilStable(1, STEP_TIMEOUT_MS);
  await monitor.write(120);
  await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
  await odradek.terminate('SIGTERM');
  await monitor.waitUntilStable(0, STEP_TIMEOUT_MS);
  await monitor.waitUntilAllCommitted(STEP_TIMEOUT_MS);
});

const CONSOLE_CONSUMER = 'org.apache.kafka.tools.consumer.ConsoleConsumer';

function consoleArguments(bootstrap: string): string[] {
  const properties = [
    'group.protocol=classic',
    'auto.commit.interval.ms=100',
    'auto.offset.reset=earliest',
    `session.timeout.ms=${SESSION_TIMEOUT_MS}`,
    'heartbeat.interval.ms=300',
    'partition.assignment.strategy=org.apache.kafka.clients.consumer.RangeAssignor',
  ];
  return [
    '--bootstrap-server',
    bootstrap,
    '--topic',
    't',
    '--group',
    'g',
    ...properties.flatMap((text) => ['--command-property', text]),
  ];
}
