// Runs the `odradek cluster` and `odradek log-dirs` cases against Odradek. test/interop runs the same cases
// against Apache Kafka.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cli, controllerCli } from '../harness/clients/cli.ts';
import { prepareOdradek } from '../harness/brokers/odradek-broker.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { clusterCases } from './cases/cluster-cases.ts';
import { expectErrors } from '../harness/error-guard.ts';

test('odradek cluster and log-dirs', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run } of clusterCases) await t.test(title, (step) => run(cli, step));
});

test('an unusable log directory is reported as offline', async (t) => {
  expectErrors('log_dir.open_failed');
  const directory = temporaryDirectory('offline');
  const good = join(directory.path, 'good');
  writeFileSync(join(directory.path, 'file'), '');
  const bad = join(directory.path, 'file', 'bad');
  const broker = await prepareOdradek(`${good},${bad}`);
  t.after(async () => {
    await broker.process.dispose();
    directory.remove();
  });
  await broker.process.start();
  const text = await new Cli(broker.process.bootstrap).text(['log-dirs']);
  assert.match(text, /^broker 1 {2}\S+\/good {2}0 B in 0 partitions, /m);
  assert.match(text, /^broker 1 {2}\S+ {2}OFFLINE \(.*KAFKA_STORAGE_ERROR\)$/m);
});

test('connects directly to a controller, and suggests the right option for the wrong kind of listener', async (t) => {
  const directory = temporaryDirectory('controller');
  const [port, controllerPort] = [await freePort(), await freePort()];
  const listeners = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`;
  const broker = await prepareOdradek(join(directory.path, 'data'), { listeners }, port);
  t.after(async () => {
    await broker.process.dispose();
    directory.remove();
  });
  await broker.process.start();
  const controllers = controllerCli(`127.0.0.1:${controllerPort}`);
  const described = await controllers.text(['cluster']);
  assert.match(described, new RegExp(`^ +1 +controller +127\\.0\\.0\\.1:${controllerPort} +- +active$`, 'm'));
  assert.match(described, new RegExp(`^ +1 +leader .* CONTROLLER://127\\.0\\.0\\.1:${controllerPort}$`, 'm'));
  const mixedBootstrap = controllerCli(`${broker.process.bootstrap},127.0.0.1:${controllerPort}`);
  assert.match(await mixedBootstrap.text(['cluster']), /^ +1 +leader /m, 'the broker address is skipped');
  const whileRunning = await controllers.failure(['cluster', 'unregister', '1']);
  assert.match(whileRunning.stderr, /: broker 1 is running and fetching metadata; stop it first, /);
  const absent = await controllers.failure(['cluster', 'unregister', '3']);
  assert.match(absent.stderr, /BROKER_ID_NOT_REGISTERED/);
  const asBroker = await new Cli(`127.0.0.1:${controllerPort}`).failure(['cluster']);
  assert.match(asBroker.stderr, /\(if this is a controller, use "odradek cluster --bootstrap-controller"\)/);
  const asController = await controllerCli(broker.process.bootstrap).failure(['cluster']);
  assert.match(asController.stderr, /\(use --bootstrap-server to connect to a broker\)/);
});
