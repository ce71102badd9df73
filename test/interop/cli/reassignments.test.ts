// Runs the reassignment and throttling cases of `odradek topics reassign` against Apache Kafka brokers.
import { test } from 'node:test';
import { reassignByCommand } from '../../cli/scenarios/reassignments.ts';
import { kafkaProgram } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';

test('odradek topics reassigns partitions on Apache Kafka under producer load', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) await reassignByCommand(t, kafkaProgram(tools));
});
