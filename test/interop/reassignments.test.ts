// Runs the reassignment and throttling cases of `odradek topics reassign` against Apache Kafka brokers.
import { test } from 'node:test';
import { reassignByCommand } from '../cli/reassignments.ts';
import { kafkaProgram } from '../harness/cluster/node-program.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';

test('odradek topics moves the partitions of Apache Kafka while a producer writes to them', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) await reassignByCommand(t, kafkaProgram(tools));
});
