// Runs the quorum change cases of `odradek cluster` against Apache Kafka controllers.
import { test } from 'node:test';
import { changeQuorum } from '../../cli/scenarios/quorum-changes.ts';
import { kafkaProgram } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';

test('odradek cluster adds and removes Apache Kafka controllers', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) await changeQuorum(t, kafkaProgram(tools));
});
