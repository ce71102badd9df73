// Online group migration (KIP-848): a group with running Java consumers of both protocols converts from
// classic to consumer and back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { VerifiableMember } from '../../harness/clients/verifiable-member.ts';
import { eventually } from '../../harness/wait.ts';

const TIMEOUT_MS = 60_000;
const PARTITIONS = 4;
const SETTINGS = {
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.min.heartbeat.interval.ms': '500',
};

async function waitForAssignment(
  members: readonly VerifiableMember[],
  sizes: readonly number[],
): Promise<void> {
  await eventually(
    `the members own ${sizes.join(' and ')} partitions`,
    () => {
      const all = new Set(members.flatMap(({ owned }) => [...owned]));
      return all.size === PARTITIONS && members.every(({ owned }, i) => owned.size === sizes[i]);
    },
    { timeoutMs: TIMEOUT_MS },
  );
}

test('a group converts between the classic and consumer protocols as Java consumers join and leave', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t, SETTINGS);
  const { bootstrap } = target.process;
  const admin = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: PARTITIONS }] });
  await admin.disconnect();
  const groupType = async (): Promise<string> => {
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
      ['--bootstrap-server', bootstrap, '--list', '--type'],
      { timeoutMs: TIMEOUT_MS },
    );
    return /^g\s+(\w+)/m.exec(stdout)?.[1] ?? stdout;
  };
  const classic = new VerifiableMember(t, tools, bootstrap, 'classic');
  await waitForAssignment([classic], [4]);
  assert.equal(await groupType(), 'Classic');
  const first = new VerifiableMember(t, tools, bootstrap, 'consumer');
  await waitForAssignment([classic, first], [2, 2]);
  assert.equal(await groupType(), 'Consumer');
  await first.stop();
  await waitForAssignment([classic], [4]);
  assert.equal(await groupType(), 'Classic');
  const second = new VerifiableMember(t, tools, bootstrap, 'consumer');
  await waitForAssignment([classic, second], [2, 2]);
  await classic.stop();
  await waitForAssignment([second], [4]);
  assert.equal(await groupType(), 'Consumer');
  await second.stop();
});
