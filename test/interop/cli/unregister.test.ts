import { test } from 'node:test';
import { unregisterThroughControllers } from '../../cli/scenarios/unregister-through-controllers.ts';
import { kafkaProgram } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';

test('odradek cluster unregister finds stranded partitions in the metadata log of an Apache Kafka controller', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) await unregisterThroughControllers(t, kafkaProgram(tools));
});
