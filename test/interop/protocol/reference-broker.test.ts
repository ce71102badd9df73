import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

test("the harness starts the Apache Kafka reference broker, and Kafka's tools read its log", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('oracle');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path);
  t.after(() => kafka.process.dispose());
  await kafka.process.start();
  const server = ['--bootstrap-server', kafka.process.bootstrap];
  await tools.run('org.apache.kafka.tools.TopicCommand', [...server, '--create', '--topic', 'orders'], {
    timeoutMs: 30_000,
  });
  await tools.run('org.apache.kafka.tools.ConsoleProducer', [...server, '--topic', 'orders'], {
    timeoutMs: 30_000,
    input: 'one\ntwo\nthree\n',
  });
  const offsets = await tools.run('org.apache.kafka.tools.GetOffsetShell', [...server, '--topic', 'orders'], {
    timeoutMs: 30_000,
  });
  assert.equal(offsets.stdout.trim(), 'orders:0:3');
  const dump = await tools.run(
    'kafka.tools.DumpLogSegments',
    [
      '--deep-iteration',
      '--print-data-log',
      '--files',
      join(kafka.dataDirectory, 'orders-0', '00000000000000000000.log'),
    ],
    { timeoutMs: 30_000 },
  );
  assert.match(dump.stdout, /offset: 2 .*payload: three/);
  // The JVM exits with 143 (128 + SIGTERM) after a clean shutdown.
  assert.equal((await kafka.process.stop()).code, 143);
});
