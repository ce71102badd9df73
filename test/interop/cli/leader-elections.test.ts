// Runs the leader election cases of `odradek topics` against Apache Kafka brokers.
import { test } from 'node:test';
import { electLeadersByCommand } from '../../cli/scenarios/leader-elections.ts';
import { kafkaProgram } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';

test('odradek topics elects leaders on an Apache Kafka cluster', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) await electLeadersByCommand(t, kafkaProgram(tools));
});
