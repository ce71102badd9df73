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
import { BrokerProcess } from '../harness/broker-process.ts';
import { toolOrSkip } from '../harness/environment.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../harness/odradek-broker.ts';
import { run, type RunOptions } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const LIMIT = { timeoutMs: 30_000 };
/** Record values from one byte up to a size that exceeds every I/O buffer. */
const LINES = [1, 100, 70_000, 900_000].map((size) => 'x'.repeat(size));
const TEXT = `${LINES.join('\n')}\n`;

/** An `odradek start --secure` process with a temporary directory, which also holds the CLI profiles. */
class Secured {
  readonly directory: string;
  readonly process: BrokerProcess;

  private constructor(directory: string, words: readonly string[]) {
    this.directory = directory;
    const data = ['--data-dir', join(directory, 'data'), '--port', '0', '--log-format', 'human'];
    this.process = new BrokerProcess({
      name: `odradek start --secure ${words.join(' ')}`,
      command: process.execPath,
      args: [ODRADEK_PROGRAM, 'start', '--secure', ...data, ...words],
      port: 0,
      startTimeoutMs: LIMIT.timeoutMs,
    });
  }

  static async start(t: TestContext, words: readonly string[]): Promise<Secured> {
    const { path, remove } = temporaryDirectory('secured');
    t.after(remove);
    const secured = new Secured(path, words);
    t.after(() => secured.process.dispose());
    await secured.start();
    return secured;
  }

  async start(): Promise<void> {
    this.process.launch();
    await eventually(
      'the startup hints are printed',
      () => this.process.lines.some((line) => /Press Ctrl-C to stop/.test(line)),
      LIMIT,
    );
  }

  /** Returns the first capture group of `pattern` in the output, which is the text a user would copy. */
  pasted(pattern: RegExp): string {
    const found = this.process.lines
      .map((line) => pattern.exec(line)?.[1])
      .find((text) => text !== undefined);
    assert.ok(found !== undefined, `${pattern}\n${this.process.lines.join('\n')}`);
    return found;
  }

  /** Runs `odradek` with space-separated arguments and returns its stdout. */
  async odradek(words: string, options: Partial<RunOptions> = {}): Promise<string> {
    const env = { XDG_CONFIG_HOME: this.directory };
    const args = [ODRADEK_PROGRAM, ...words.split(' ')];
    const { stdout } = await run(process.execPath, args, { ...LIMIT, env, ...options });
    return stdout;
  }

  get certificate(): X509Certificate {
    return new X509Certificate(readFileSync(this.pasted(/(\/\S+\.pem)/)));
  }
}

test('kcat, kafkajs, Java and the CLI connect with the settings that a secure cluster prints', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const cluster = await Secured.start(t, ['--nodes', '3']);
  const servers = cluster.pasted(/Clients of (\S+) need a certificate/);
  const file = cluster.pasted(/kcat -F (\S+)/);
  await run(kcat, ['-F', file, '-P', '-t', 'lines'], { ...LIMIT, input: TEXT });
  const read = await run(kcat, ['-F', file, '-C', '-t', 'lines', '-e', '-q'], LIMIT);
  assert.equal(read.stdout, TEXT);

  const ssl = runInNewContext(`({${cluster.pasted(/kafkajs +(ssl: .*)/)}})`, { readFileSync }) as {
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
    cluster.pasted(/client properties from (\S+)/),
  ];
  const java = await tools.run('org.apache.kafka.tools.TopicCommand', [...config, '--describe'], LIMIT);
  assert.match(java.stdout, /Topic: lines\s.*ReplicationFactor: 3/);

  await cluster.odradek(cluster.pasted(/odradek (profile create .*)/));
  assert.match(await cluster.odradek('topics describe lines'), /\b1,2,3 +1,2,3\b|\b(\d,\d,\d) +\1\b/);

  for (const words of [
    ['-b', servers],
    ['-b', servers, '-X', 'security.protocol=ssl'],
  ]) {
    const { code, stderr } = await run(kcat, ['-L', '-m', '2', ...words], { ...LIMIT, expectCodes: 'any' });
    assert.notEqual(code, 0, 'clients without a certificate must be rejected');
    assert.doesNotMatch(stderr, /lines/);
  }
});

test('SCRAM and certificate users of a secure node need ACLs to produce', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const node = await Secured.start(t, []);
  await node.odradek(node.pasted(/odradek (profile create .*)/));
  await node.odradek('topics create lines');
  const passwords = node.pasted(/for SASL_SSL on (\S+):/);
  const added = await node.odradek(node.pasted(/odradek (users add ben .*)/));
  await node.odradek(node.pasted(/odradek (certificates anna .*)/));
  const kafkajs = new Kafka({
    brokers: [passwords],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    ssl: { ca: readFileSync(node.pasted(/ca: readFileSync\('([^']+)/)) },
    sasl: {
      mechanism: 'scram-sha-512',
      username: 'ben',
      password: /password (\S+)\.$/m.exec(added)?.[1] ?? '',
    },
  });
  const ben = kafkajs.producer();
  await ben.connect();
  t.after(() => ben.disconnect());
  const anna = ['-F', node.pasted(/kcat -F (\S+)/).replace('admin', 'anna')];
  const options = { ...LIMIT, input: TEXT, expectCodes: 'any' } as const;
  const messages = LINES.map((value) => ({ value }));
  const write = [
    async () => void (await ben.send({ topic: 'lines', messages })),
    async () => {
      const { code, stderr } = await run(kcat, [...anna, '-P', '-t', 'lines'], options);
      assert.equal(code, 0, stderr);
    },
  ];
  for (const each of write) await assert.rejects(each(), /not authorized|authorization failed/i);
  for (const user of ['ben', 'anna'])
    await node.odradek(`acls add topic lines --user ${user} --operation write --operation read`);
  for (const each of write) await each();
  const read = await run(kcat, [...anna, '-C', '-t', 'lines', '-e', '-q'], LIMIT);
  assert.equal(read.stdout, TEXT + TEXT);
});

test('a restart reuses existing certificates and renews any that expire soon', async (t) => {
  const node = await Secured.start(t, []);
  const first = node.certificate;
  await node.process.stop();
  await node.start();
  assert.equal(node.certificate.fingerprint256, first.fingerprint256);
  await node.process.stop();
  await node.odradek(`certificates admin node --force --days 20 -d ${join(node.directory, 'data')}`);
  assert.ok(Date.parse(node.certificate.validTo) < Date.now() + 21 * 86_400_000);
  await node.start();
  assert.ok(Date.parse(node.certificate.validTo) > Date.now() + 300 * 86_400_000);
  assert.match(await node.odradek(node.pasted(/odradek (cluster .*)/)), /1 broker|broker 1|node/i);
});

const REFUSED: readonly (readonly [words: string, message: RegExp])[] = [
  ['--config server.properties', /--secure cannot be combined with --config/],
  [
    '--set listeners=PLAINTEXT://:9092',
    /PLAINTEXT:\/\/:9092 allows anonymous clients; map PLAINTEXT to SASL_SSL or SSL/,
  ],
  [
    '--nodes 3 --set ssl.client.auth=none',
    /SSL:\/\/127\.0\.0\.1:9092 allows anonymous clients; set .*=required/,
  ],
];
for (const [words, message] of REFUSED)
  test(`--secure ${words} is rejected with a one-line error`, async () => {
    const args = [ODRADEK_PROGRAM, 'start', '--secure', ...words.split(' ')];
    const { code, stderr } = await run(process.execPath, args, { ...LIMIT, expectCodes: 'any' });
    assert.equal(code, 2);
    assert.match(stderr, message);
    assert.equal(stderr.trimEnd().split('\n').length, 1);
  });
