// Confirms with Apache Kafka's tools the results that test/cli/kafka-scripts.test.ts expects.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkKafkaScripts } from '../../cli/cases/kafka-scripts-cases.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';

const MAIN_CLASSES: Readonly<Record<string, string>> = {
  'kafka-acls': 'org.apache.kafka.tools.AclCommand',
  'kafka-broker-api-versions': 'org.apache.kafka.tools.BrokerApiVersionsCommand',
  'kafka-cluster': 'org.apache.kafka.tools.ClusterTool',
  'kafka-configs': 'kafka.admin.ConfigCommand',
  'kafka-console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'kafka-console-producer': 'org.apache.kafka.tools.ConsoleProducer',
  'kafka-consumer-groups': 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'kafka-get-offsets': 'org.apache.kafka.tools.GetOffsetShell',
  'kafka-metadata-quorum': 'org.apache.kafka.tools.MetadataQuorumCommand',
  'kafka-topics': 'org.apache.kafka.tools.TopicCommand',
};

test("Kafka's scripts give the results that are expected of their replacements", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  await checkKafkaScripts(t, (script, args, options) =>
    tools.run(MAIN_CLASSES[script] ?? assert.fail(script), args, options),
  );
});
