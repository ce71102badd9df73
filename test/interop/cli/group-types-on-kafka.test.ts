import { test } from 'node:test';
import {
  GROUP_TYPES_SETTINGS,
  shareGroupCases,
  streamsGroupCases,
} from '../../cli/cases/group-types-cases.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

test('the CLI cases for share and streams groups pass against Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('group-types');
  const kafka = await prepareKafka(tools, directory.path, GROUP_TYPES_SETTINGS);
  t.after(async () => {
    await kafka.process.kill();
    directory.remove();
  });
  await kafka.process.start();
  const cli = new Cli(kafka.process.bootstrap);
  for (const { title, run } of [...streamsGroupCases, ...shareGroupCases])
    await t.test(title, (step) => run(cli, step));
});
