// Checks that the hints printed by `odradek start --secure` are enough for clients to connect, and that
// clients without credentials are rejected.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import type { ConnectionOptions } from 'node:tls';
import { runInNewContext } from 'node:vm';
import { Kafka, logLevel } from 'kafkajs';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { run, type RunOptions } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const RUN_OPTIONS = { timeoutMs: 30_000 };
/** Record values from one byte up to a size that exceeds every I/O buffer. */
const LINES = [1, 100, 70_000, 900_000].map((size) => 'x'.repeat(size));
const TEXT = `${LINES.join('\n')}\n`;

/** An `odradek start --secure` process. Its temporary directory holds both the data and the CLI profiles. */
class SecureBroker {
  readonly directory: string;
  readonly process: BrokerProcess;

  private constructor(directory: string, extraArgs: readonly string[]) {
    this.directory = directory;
    const data = ['--data-dir', join(directory, 'data'), '--port', '0', '--log-format', 'human'];
    this.process = new BrokerProcess({
      name: `odradek start --secure ${extraArgs.join(' ')}`,
      command: process.execPath,
      args: [ODRADEK_PROGRAM, 'start', '--secure', ...data, ...extraArgs],
      port: 0,
      startTimeoutMs: RUN_OPTIONS.timeoutMs,
    });
  }

  static async start(t: TestContext, extraArgs: readonly string[]): Promise<SecureBroker> {
    const { path, remove } = temporaryDirectory('secured');
    t.after(remove);
    const broker = new SecureBroker(path, extraArgs);
    t.after(() => broker.process.dispose());
    await broker.start();
    return broker;
  }

  async start(): Promise<void> {
    this.process.launch();
    await eventually(
      'the startup hints are printed',
      () => this.process.lines.some((line) => /Press Ctrl-C to stop/.test(line)),
      RUN_OPTIONS,
    );
  }

  /** Returns the first capture group of `pattern` in the output, which is the text a user would copy. */
  extract(pattern: RegExp): string {
    const found = this.process.lines
      .map((line) => pattern.exec(line)?.[1])
      .find((text) => text !== undefined);
    assert.ok(found !== undefined, `${pattern}\n${this.process.lines.join('\n')}`);
    return found;
  }

  /** Runs `odradek` with space-separated arguments and returns its stdout. */
  async odradek(commandLine: string, options: Partial<RunOptions> = {}): Promise<string> {
    const env = { XDG_CONFIG_HOME: this.directory };
    const args = [ODRADEK_PROGRAM, ...commandLine.split(' ')];
    const { stdout } = await run(process.execPath, args, { ...RUN_OPTIONS, env, ...options });
    return stdout;
  }

  get certificate(): X509Certificate {
    return new X509Certificate(readFileSync(this.extract(/(\/\S+\.pem)/)));
  }
}

test('kcat, kafkajs, Java and the CLI connect with the settings that a secure cluster prints', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const cluster = await SecureBroker.start(t, ['--nodes', '3']);
  const servers = cluster.extract(/Clients of (\S+) need a certificate/);
  const file = cluster.extract(/kcat -F (\S+)/);
  await run(kcat, ['-F', file, '-P', '-t', 'lines'], { ...RUN_OPTIONS, input: TEXT });
  const read = await run(kcat, ['-F', file, '-C', '-t', 'lines', '-e', '-q'], RUN_OPTIONS);
  assert.equal(read.stdout, TEXT);

  const ssl = runInNewContext(`({${cluster.extract(/kafkajs +(ssl: .*)/)}})`, { readFileSync }) as {
    ssl: ConnectionOptions;
  };
  const kafka = new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING, ...ssl });
  const admin = kafka.admin();
  await admin.connect();
  t.after(() => admin.disconnect());
  assert.deepEqual((await admin.listTopics()).sort(), ['lines']);

  const config = [
    '--bootstrap-server',
    servers,
    '--command-config',
    cluster.extract(/client properties from (\S+)/),
  ];
  const java = await tools.run('org.apache.kafka.tools.TopicCommand', [...config, '--describe'], RUN_OPTIONS);
  assert.match(java.stdout, /Topic: lines\s.*ReplicationFactor: 3/);

  await cluster.odradek(cluster.extract(/odradek (profile create .*)/));
  assert.match(await cluster.odradek('topics describe lines'), /\b1,2,3 +1,2,3\b|\b(\d,\d,\d) +\1\b/);

  for (const extraArgs of [
    ['-b', servers],
    ['-b', servers, '-X', 'security.protocol=ssl'],
  ]) {
    const { code, stderr } = await run(kcat, ['-L', '-m', '2', ...extraArgs], {
      ...RUN_OPTIONS,
      expectCodes: 'any',
    });
    assert.notEqual(code, 0, 'clients without a certificate must be rejected');
    assert.doesNotMatch(stderr, /lines/);
  }
});

test('SCRAM and certificate users of a secure node need ACLs to produce', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const node = await SecureBroker.start(t, []);
  await node.odradek(node.extract(/odradek (profile create .*)/));
  await node.odradek('topics create lines');
  const saslAddress = node.extract(/for SASL_SSL on (\S+):/);
  const added = await node.odradek(node.extract(/odradek (users add ben .*)/));
  await node.odradek(node.extract(/odradek (certificates anna .*)/));
  const kafkajs = new Kafka({
    brokers: [saslAddress],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    ssl: { ca: readFileSync(node.extract(/ca: readFileSync\('([^']+)/)) },
    sasl: {
      mechanism: 'scram-sha-512',
      username: 'ben',
      password: /password (\S+)\.$/m.exec(added)?.[1] ?? '',
    },
  });
  const ben = kafkajs.producer();
  await ben.connect();
  t.after(() => ben.disconnect());
  const anna = ['-F', node.extract(/kcat -F (\S+)/).replace('admin', 'anna')];
  const options = { ...RUN_OPTIONS, input: TEXT, expectCodes: 'any' } as const;
  const messages = LINES.map((value) => ({ value }));
  const writers = [
    async () => {
      await ben.send({ topic: 'lines', messages });
    },
    async () => {
      const { code, stderr } = await run(kcat, [...anna, '-P', '-t', 'lines'], options);
      assert.equal(code, 0, stderr);
    },
  ];
  for (const write of writers) await assert.rejects(write(), /not authorized|authorization failed/i);
  for (const user of ['ben', 'anna'])
    await node.odradek(`acls add topic lines --user ${user} --operation write --operation read`);
  for (const write of writers) await write();
  const read = await run(kcat, [...anna, '-C', '-t', 'lines', '-e', '-q'], RUN_OPTIONS);
  assert.equal(read.stdout, TEXT + TEXT);
});

test('a restart reuses existing certificates and renews any that expire soon', async (t) => {
  const node = await SecureBroker.start(t, []);
  const first = node.certificate;
  await node.process.stop();
  await node.start();
  assert.equal(node.certificate.fingerprint256, first.fingerprint256);
  await node.process.stop();
  // Replace the certificates with ones that expire in 20 days, which the next startup must renew.
  await node.odradek(`certificates admin node --force --days 20 -d ${join(node.directory, 'data')}`);
  assert.ok(Date.parse(node.certificate.validTo) < Date.now() + 21 * 86_400_000);
  await node.start();
  assert.ok(Date.parse(node.certificate.validTo) > Date.now() + 300 * 86_400_000);
  assert.match(await node.odradek(node.extract(/odradek (cluster .*)/)), /1 broker|broker 1|node/i);
});

const REJECTED_OPTIONS: readonly (readonly [extraArgs: string, message: RegExp])[] = [
  ['--config server.properties', /--secure cannot be combined with --config/],
  [
    '--set listeners=PLAINTEXT://:9092',
    /PLAINTEXT:\/\/:9092 allows anonymous clients; map PLAINTEXT to SASL_SSL \(or to SSL with ssl\.client\.auth=required\)/,
  ],
  [
    '--nodes 3 --set ssl.client.auth=none',
    /SSL:\/\/127\.0\.0\.1:9092 allows anonymous clients; set .*=required/,
  ],
];
for (const [extraArgs, message] of REJECTED_OPTIONS)
  test(`--secure ${extraArgs} is rejected with a one-line error`, async () => {
    const args = [ODRADEK_PROGRAM, 'start', '--secure', ...extraArgs.split(' ')];
    const { code, stderr } = await run(process.execPath, args, { ...RUN_OPTIONS, expectCodes: 'any' });
    assert.equal(code, 2);
    assert.match(stderr, message);
    assert.equal(stderr.trimEnd().split('\n').length, 1);
  });
