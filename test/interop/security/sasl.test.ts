// Authenticates real clients with PLAIN, SCRAM and delegation tokens, and checks the errors for bad
// credentials.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { findTool } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { run, type RunResult } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const TIMEOUT_MS = 30_000;
/** A short record and one larger than the maximum request size before authentication. */
const LINES = `one\n${'x'.repeat(900_000)}\n`;
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required';

/** A broker with PLAIN and SCRAM enabled. */
interface SaslBroker {
  readonly bootstrap: string;
  readonly directory: string;
  readonly process: BrokerProcess;
}

/** Formats a node with an initial SCRAM user and starts it. */
async function startSaslBroker(t: TestContext): Promise<SaslBroker> {
  const [port = 0, controllerPort = 0] = await reservePorts(2);
  const directory = temporaryDirectory('sasl');
  t.after(directory.remove);
  const config = join(directory.path, 'server.properties');
  writeFileSync(
    config,
    `process.roles=broker,controller
node.id=1
log.dirs=${join(directory.path, 'data')}
controller.quorum.voters=1@127.0.0.1:${controllerPort}
controller.listener.names=CONTROLLER
listeners=SASL_PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}
inter.broker.listener.name=SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=${PLAIN} username="node" password="node-secret" \\
  user_node="node-secret" user_anna="anna-secret";
offsets.topic.replication.factor=1
delegation.token.secret.key=token-secret
`,
  );
  const initialUser = 'SCRAM-SHA-256=[name=ben,password=ben-secret]';
  const format = ['format', '-c', config, '-t', 'ZTKbdLGDQw2YIxJ8EqLr2g', '--add-scram', initialUser];
  await run(process.execPath, [ODRADEK_PROGRAM, ...format], { timeoutMs: TIMEOUT_MS });
  const broker = new BrokerProcess({
    name: 'Odradek',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--config', config],
    port,
    startTimeoutMs: TIMEOUT_MS,
  });
  t.after(() => broker.dispose());
  await broker.start();
  return { bootstrap: broker.bootstrap, directory: directory.path, process: broker };
}

/** Runs kcat with the given SASL credentials. */
function kcat(
  { bootstrap }: SaslBroker,
  [mechanism, user, password]: readonly [string, string, string],
  args: readonly string[],
  input = '',
): Promise<RunResult> {
  const options = [
    'security.protocol=SASL_PLAINTEXT',
    `sasl.mechanism=${mechanism}`,
    `sasl.username=${user}`,
    `sasl.password=${password}`,
  ].flatMap((option) => ['-X', option]);
  const allArgs = ['-b', bootstrap, ...options, ...args];
  return run(findTool('kcat') ?? 'kcat', allArgs, { input, timeoutMs: TIMEOUT_MS, expectCodes: 'any' });
}

/** Lists topics with kafkajs. */
async function listTopics({ bootstrap }: SaslBroker, sasl: SASLOptions): Promise<string[]> {
  const kafka = new Kafka({
    brokers: [bootstrap],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    sasl,
  });
  const admin = kafka.admin();
  try {
    await admin.connect();
    return await admin.listTopics();
  } finally {
    await admin.disconnect();
  }
}

/** Writes a file for `--command-config`. */
function clientProperties({ directory }: SaslBroker, mechanism: string, jaas: string): string {
  const path = join(directory, 'client.properties');
  writeFileSync(
    path,
    `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\nsasl.jaas.config=${jaas}\n`,
  );
  return path;
}

test('clients authenticate with PLAIN, SCRAM and delegation tokens', async (t) => {
  const broker = await startSaslBroker(t);
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const config = clientProperties(broker, 'PLAIN', `${PLAIN} username="anna" password="anna-secret";`);

  await t.test('kcat produces and consumes with PLAIN', async () => {
    const anna = ['PLAIN', 'anna', 'anna-secret'] as const;
    await kcat(broker, anna, ['-P', '-t', 'orders'], LINES);
    const read = await kcat(broker, anna, ['-C', '-t', 'orders', '-e', '-q']);
    assert.equal(read.stdout, LINES, read.stderr);
    const wrong = await kcat(broker, ['PLAIN', 'anna', 'guess'], ['-L', '-m', '2']);
    assert.match(wrong.stderr, /Invalid username or password/);
  });

  await t.test('kafkajs authenticates as the SCRAM user added by odradek format', async () => {
    const ben = { mechanism: 'scram-sha-256', username: 'ben' } as const;
    assert.deepEqual(await listTopics(broker, { ...ben, password: 'ben-secret' }), ['orders']);
    const failures = [
      ['scram-sha-256', 'guess', /invalid credentials with SASL mechanism SCRAM-SHA-256/],
      ['scram-sha-512', 'ben-secret', /invalid credentials with SASL mechanism SCRAM-SHA-512/],
    ] as const;
    for (const [mechanism, password, message] of failures)
      await assert.rejects(listTopics(broker, { mechanism, username: 'ben', password }), message);
    assert.doesNotMatch(
      broker.process.lines.join('\n'),
      /guess|secret/,
      'the log must not contain passwords',
    );
  });

  await t.test('a user added with ConfigCommand authenticates with kafkajs and TopicCommand', async () => {
    const users = (...args: string[]) =>
      tools.run(
        'kafka.admin.ConfigCommand',
        [
          '--bootstrap-server',
          broker.bootstrap,
          '--command-config',
          config,
          '--entity-type',
          'users',
          ...args,
        ],
        { timeoutMs: TIMEOUT_MS },
      );
    await users('--entity-name', 'carla', '--alter', '--add-config', 'SCRAM-SHA-512=[password=carla-secret]');
    const carla = { mechanism: 'scram-sha-512', username: 'carla', password: 'carla-secret' } as const;
    assert.deepEqual(await listTopics(broker, carla), ['orders']);
    const jaas = `${SCRAM} username="carla" password="carla-secret";`;
    const { stdout } = await tools.run(
      'org.apache.kafka.tools.TopicCommand',
      [
        '--bootstrap-server',
        broker.bootstrap,
        '--command-config',
        clientProperties(broker, 'SCRAM-SHA-512', jaas),
        '--list',
      ],
      { timeoutMs: TIMEOUT_MS },
    );
    assert.equal(stdout.trim(), 'orders');
  });

  await t.test('a Java client authenticates with a token from DelegationTokenCommand', async () => {
    const tool = (mainClass: string, file: string, ...args: string[]) =>
      tools.run(mainClass, ['--bootstrap-server', broker.bootstrap, '--command-config', file, ...args], {
        timeoutMs: TIMEOUT_MS,
      });
    const anna = clientProperties(broker, 'PLAIN', `${PLAIN} username="anna" password="anna-secret";`);
    const create = ['--create', '--max-life-time-period', '-1', '--renewer-principal', 'User:ben'];
    const { stdout } = await tool('org.apache.kafka.tools.DelegationTokenCommand', anna, ...create);
    const [, id = '', hmac = ''] = /^(\S+)\s+(\S+)\s+User:anna\s/m.exec(stdout) ?? [];
    assert.notEqual(id, '', stdout);
    const jaas = `${SCRAM} username="${id}" password="${hmac}" tokenauth="true";`;
    const tokenConfig = clientProperties(broker, 'SCRAM-SHA-256', jaas);
    const topics = await tool('org.apache.kafka.tools.TopicCommand', tokenConfig, '--list');
    assert.equal(topics.stdout.trim(), 'orders');
  });

  await t.test('odradek users lists, adds and removes users', async () => {
    const anna = clientProperties(broker, 'PLAIN', `${PLAIN} username="anna" password="anna-secret";`);
    const users = async (...args: string[]) => {
      const allArgs = ['users', ...args, '-b', broker.bootstrap, '--command-config', anna, '--json'];
      const options = { timeoutMs: TIMEOUT_MS, expectCodes: 'any' } as const;
      const { stdout, stderr } = await run(process.execPath, [ODRADEK_PROGRAM, ...allArgs], options);
      return stdout === '' ? stderr : JSON.parse(stdout);
    };
    const { password } = await users('add', 'dora');
    assert.deepEqual(await listTopics(broker, { mechanism: 'scram-sha-512', username: 'dora', password }), [
      'orders',
    ]);
    assert.deepEqual(await users('list', 'dora'), [
      { user: 'dora', credentials: [{ mechanism: 'SCRAM-SHA-512', iterations: 4096 }] },
    ]);
    assert.deepEqual(await users('remove', 'dora', '--yes'), { user: 'dora', removed: ['SCRAM-SHA-512'] });
    assert.match(await users('list', 'dora'), /does not exist: dora/);
  });
});
