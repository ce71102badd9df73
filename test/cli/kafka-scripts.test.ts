// Tests the subcommands that stand in for Kafka's scripts.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run, type RunOptions, type RunResult } from '../harness/run.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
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
    const stdinFile = join(directory.path, 'records.txt');
    writeFileSync(stdinFile, 'k\tv\n\n');
    const options = { stdinFile, expectCodes: [1] };
    const { stderr } = await odradek(`kafka-console-producer ${topic} --property parse.key=true`, options);
    assert.match(stderr, /line 2 of the input has no key\.separator/);
  });
  assert.equal(consumed.stdout, 'v\n');
  assert.match(consumed.stderr, /^Processed a total of 1 messages$/m);
});

test('the console consumer follows topics and partitions as they are created and deleted', async (t) => {
  const broker = await Broker.start({ port: 0, settings: { 'log.message.timestamp.type': 'LogAppendTime' } });
  const directory = temporaryDirectory('scripts');
  t.after(() => broker.close());
  t.after(directory.remove);
  const server = `--bootstrap-server 127.0.0.1:${broker.port}`;
  const consume = `kafka-console-consumer ${server} --include t. --max-messages 5 --property print.timestamp=true`;
  const consumers = [consume, `${consume} --group g`].map((line, i) => {
    const stdoutFile = join(directory.path, String(i));
    const { promise: waiting, resolve: onStderr } = Promise.withResolvers<string>();
    return { stdoutFile, waiting, exited: odradek(line, { stdoutFile, onStderr }) };
  });
  let expected = '';
  const deliver = async (topic: string, partition: number): Promise<void> => {
    const value = `${topic}-${partition}`;
    await odradek(`produce ${topic} --partition ${partition} ${server}`, { input: value });
    expected += `${value}\n`;
    for (const { stdoutFile } of consumers)
      await retryUntilPasses(() =>
        assert.equal(readFileSync(stdoutFile, 'utf8').replaceAll(/LogAppendTime:\d+\t/g, ''), expected),
      );
  };
  await Promise.all(consumers.map(({ waiting }) => waiting));
  await deliver('t1', 0);
  await deliver('t2', 0);
  await odradek(`kafka-topics ${server} --alter --topic t1 --partitions 2`);
  await deliver('t1', 1);
  await odradek(`kafka-topics ${server} --delete --topic t.`);
  await deliver('t1', 0);
  await deliver('t3', 0);
  await Promise.all(consumers.map(({ exited }) => exited));
});

test('unsupported scripts, options and properties fail with the equivalent command', async () => {
  const bootstrap = `--bootstrap-server 127.0.0.1:${await freePort()}`;
  for (const [line, message] of [
    ['kafka-log-dirs --describe', /kafka-log-dirs is not included.*"odradek log-dirs"/],
    ['kafka-topics --list --zookeeper z', /unknown option '--zookeeper'.*"odradek topics list"/],
    [
      'kafka-consumer-groups --delete --group g --dry-run',
      /--dry-run is not supported with --delete.*"odradek groups delete"/,
    ],
    [
      'kafka-acls --remove --force --topic t --operation Read',
      /specify --allow-principal.*"odradek acls remove"/,
    ],
    [
      'kafka-console-producer --topic t --producer-property partitioner.class=P',
      /partitioner\.class is not supported.*"odradek produce"/,
    ],
  ] as const)
    assert.match((await odradek(`${line} ${bootstrap}`, { expectCodes: [1] })).stderr, message);
});
