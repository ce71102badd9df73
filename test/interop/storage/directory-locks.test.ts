// Starts two brokers, Odradek or Apache Kafka, on one log directory. The second must fail to start without
// disturbing the first.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { isResponsive } from '../../harness/clients/raw-connection.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';

const EXIT_TIMEOUT_MS = 30_000;

test('a second Odradek on a locked directory reports the lock holder and exits, and starts once the holder is killed', async (t) => {
  const directory = temporaryDirectory('locks');
  t.after(directory.remove);
  const dataDirectory = join(directory.path, 'data');
  const first = await prepareOdradek(dataDirectory);
  t.after(() => first.process.dispose());
  await first.process.start();
  const second = await prepareOdradek(dataDirectory);
  second.process.launch();
  const exit = await second.process.waitForExit(EXIT_TIMEOUT_MS);
  assert.equal(exit.code, 1);
  const output = second.process.lines.join('\n');
  assert.ok(output.includes(dataDirectory), output);
  assert.ok(output.includes(String(first.process.pid)), output);
  assert.ok(await isResponsive(first.process.port), 'the first broker must still respond');

  await first.process.kill();
  await second.process.start();
  await second.process.stop();
});

test('Odradek exits and reports the lock holder if Apache Kafka has locked the directory', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('locks');
  t.after(directory.remove);
  const kafka = await prepareKafka(tools, directory.path);
  t.after(() => kafka.process.dispose());
  await kafka.process.start();
  const odradek = await prepareOdradek(kafka.dataDirectory);
  odradek.process.launch();
  const exit = await odradek.process.waitForExit(EXIT_TIMEOUT_MS);
  assert.equal(exit.code, 1);
  const output = odradek.process.lines.join('\n');
  assert.ok(output.includes(kafka.dataDirectory), output);
  assert.ok(output.includes(String(kafka.process.pid)), output);
  assert.ok(await isResponsive(kafka.process.port), 'Kafka must still respond');
});

test('Apache Kafka fails to start if Odradek has locked the directory', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('locks');
  t.after(directory.remove);
  const dataDirectory = join(directory.path, 'data');
  const odradek = await prepareOdradek(dataDirectory);
  t.after(() => odradek.process.dispose());
  await odradek.process.start();
  assert.ok(existsSync(join(dataDirectory, '.lock')));

  const kafka = await kafkaOnDirectory(tools, directory.path, dataDirectory);
  t.after(() => kafka.dispose());
  kafka.launch();
  const exit = await kafka.waitForExit(EXIT_TIMEOUT_MS);
  assert.notEqual(exit.code, 0);
  assert.match(kafka.lines.join('\n'), /Failed to acquire lock on file .lock/);
  assert.ok(await isResponsive(odradek.process.port), 'Odradek must still respond');
});

/**
 * Configures Apache Kafka with the node ID from the directory's meta.properties, as a migrating user would.
 */
async function kafkaOnDirectory(
  tools: KafkaTools,
  directory: string,
  dataDirectory: string,
): Promise<BrokerProcess> {
  const meta = readFileSync(join(dataDirectory, 'meta.properties'), 'latin1');
  const nodeId = /^node\.id=(\d+)$/m.exec(meta)?.[1];
  assert.ok(nodeId !== undefined, meta);
  const port = await freePort();
  const controllerPort = await freePort();
  const file = join(directory, 'kafka', 'server.properties');
  mkdirSync(join(directory, 'kafka'));
  writeFileSync(
    file,
    [
      'process.roles=broker,controller',
      `node.id=${nodeId}`,
      `controller.quorum.voters=${nodeId}@127.0.0.1:${controllerPort}`,
      'controller.listener.names=CONTROLLER',
      `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
      `log.dirs=${dataDirectory}`,
      '',
    ].join('\n'),
  );
  return new BrokerProcess({
    name: 'Apache Kafka',
    command: tools.java,
    args: tools.javaArguments('kafka.Kafka', [file], ['-Xmx256m', '-XX:TieredStopAtLevel=1']),
    port,
    startTimeoutMs: EXIT_TIMEOUT_MS,
  });
}
