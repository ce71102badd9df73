// Tests the subcommands that stand in for Kafka's scripts.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run, type RunOptions, type RunResult } from '../harness/run.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { checkKafkaScripts } from './cases/kafka-scripts-cases.ts';

function odradek(line: string, options: Partial<RunOptions> = {}): Promise<RunResult> {
  return run(process.execPath, [ODRADEK_PROGRAM, ...line.split(' ')], { timeoutMs: 60_000, ...options });
}

/** Starts a command, runs `action` once the command reports that it is waiting, and returns its result. */
async function whileWaiting(line: string, action: () => unknown): Promise<RunResult> {
  const waiting = Promise.withResolvers<string>();
  const result = odradek(line, { onStderr: waiting.resolve });
  assert.match(await Promise.race([waiting.promise, result.then(() => 'exited')]), /waiting for/);
  await action();
  return await result;
}

test("the scripts give the same results as Kafka's", (t) =>
  checkKafkaScripts(t, (script, args, options) => odradek([script, ...args].join(' '), options)));

test('the scripts format and start a broker, and wait for it and for its topics', async (t) => {
  const directory = temporaryDirectory('scripts');
  const file = join(directory.path, 'server.properties');
  const [port, controllerPort] = [await freePort(), await freePort()];
  const settings = [
    'process.roles=broker,controller',
    'node.id=1',
    `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@127.0.0.1:${controllerPort}`,
    `log.dirs=${directory.path}/data`,
  ];
  writeFileSync(file, settings.join('\n'));
  const clusterId = (await odradek('kafka-storage.sh random-uuid')).stdout.trim();
  await odradek(`kafka-storage format --ignore-formatted -t ${clusterId} -c ${file}`);
  const broker = new BrokerProcess({
    name: 'kafka-server-start',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'kafka-server-start', file, '--override', 'auto.create.topics.enable=false'],
    port,
    startTimeoutMs: 30_000,
  });
  t.after(() => broker.dispose());
  t.after(directory.remove);

  await whileWaiting(`cub kafka-ready -b 127.0.0.1:${port} 1 30`, () => broker.launch());
  const tooFew = await odradek(`cub kafka-ready 2 1 -b 127.0.0.1:${port}`, { expectCodes: [1] });
  assert.match(tooFew.stderr, /expected 2 brokers but found only 1/);

  const topic = `--bootstrap-server :${port} --topic t`;
  const consumed = await whileWaiting(`kafka-console-consumer ${topic} --max-messages 1`, async () => {
    await odradek(`kafka-topics --create ${topic}`);
    const options = { input: 'k\tv\nkeyless\n', expectCodes: [1] };
    const { stderr } = await odradek(`kafka-console-producer ${topic} --property parse.key=true`, options);
    assert.match(stderr, /line 2 of the input has no key\.separator/);
  });
  assert.equal(consumed.stdout, 'v\n');
  assert.match(consumed.stderr, /^Processed a total of 1 messages$/m);
});

test('unsupported scripts, options and properties fail with the equivalent command', async () => {
  const bootstrap = `--bootstrap-server 127.0.0.1:${await freePort()}`;
  for (const [line, message] of [
    ['kafka-log-dirs --describe', /kafka-log-dirs is not included.*"odradek log-dirs"/],
    ['kafka-topics --list --zookeeper z', /unknown option '--zookeeper'.*"odradek topics"/],
    [
      'kafka-consumer-groups --delete --group g --dry-run',
      /--dry-run is not supported with --delete.*"odradek groups"/,
    ],
    ['kafka-acls --remove --force --topic t --operation Read', /specify --allow-principal.*"odradek acls"/],
    [
      'kafka-console-producer --topic t --producer-property partitioner.class=P',
      /partitioner\.class is not supported.*"odradek produce"/,
    ],
  ] as const)
    assert.match((await odradek(`${line} ${bootstrap}`, { expectCodes: [1] })).stderr, message);
});
