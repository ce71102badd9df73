// Produces and consumes over TLS with client certificates, and checks that a TLS-only cluster rejects
// plaintext.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import tls from 'node:tls';
import { Kafka, logLevel } from 'kafkajs';
import type { KeyPair } from '../../src/io/node/tls/authority.ts';
import { BrokerProcess } from '../harness/broker-process.ts';
import { Cli } from '../harness/cli.ts';
import { toolOrSkip } from '../harness/environment.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { isEvent } from '../harness/logged-events.ts';
import { ODRADEK_PROGRAM, prepareOdradek } from '../harness/odradek-broker.ts';
import { takePorts } from '../harness/ports.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { authority, certificateFor } from '../harness/tls.ts';
import { eventually } from '../harness/wait.ts';

const LIMIT = { timeoutMs: 20_000 };
const HOST = '127.0.0.1';
const CONSOLE_CONSUMER = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
const PASSWORD = 'secret1';
/** Record values of mixed sizes. The largest exceed every buffer between the client and the log. */
const LINES = Array.from({ length: 100 }, (_, i) =>
  `line ${i} `.padEnd([20, 1000, 70_000, 900_000][i % 4] ?? 0, 'x'),
);

function directoryOf(t: TestContext): (name: string) => string {
  const { path, remove } = temporaryDirectory('tls');
  t.after(remove);
  return (name) => join(path, name);
}

/** Creates a keystore with a self-signed certificate using Java's keytool. */
async function keytoolStore(keytool: string, path: string, type: string): Promise<void> {
  const entry = ['-alias', 'node', '-dname', 'CN=node', '-ext', `SAN=dns:localhost,ip:${HOST}`];
  const store = ['-keystore', path, '-storetype', type, '-storepass', PASSWORD, '-keypass', PASSWORD];
  await run(keytool, ['-genkeypair', '-keyalg', 'RSA', ...entry, ...store], LIMIT);
}

/** Connects with a client certificate and returns the server's certificate as PEM. */
async function shownTo(port: number, { key, certificate }: KeyPair): Promise<string> {
  const socket = tls.connect({ port, host: HOST, key, cert: certificate, rejectUnauthorized: false });
  await new Promise((secured, failed) => socket.on('secureConnect', secured).on('error', failed));
  const { raw } = socket.getPeerCertificate();
  socket.destroy();
  return `-----BEGIN CERTIFICATE-----\n${raw.toString('base64')}\n-----END CERTIFICATE-----\n`;
}

/** Consumes the topic `lines` with kafkajs. */
async function readWithKafkajs(bootstrap: string, ssl: tls.ConnectionOptions): Promise<string[]> {
  const kafka = new Kafka({ brokers: [bootstrap], ssl, logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'readers' });
  await consumer.connect();
  const read: string[] = [];
  try {
    await consumer.subscribe({ topic: 'lines', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void read.push(String(message.value)) });
    await eventually('kafkajs', () => read.length >= LINES.length, LIMIT);
  } finally {
    // Otherwise the consumer would try to reconnect forever.
    await consumer.disconnect();
  }
  return read;
}

/**
 * Creates a PKCS12 truststore from `node.pem` and returns Java client properties with `anna.pem` as the
 * keystore.
 */
async function javaProperties(keytool: string, at: (name: string) => string): Promise<string> {
  const entry = ['-importcert', '-noprompt', '-alias', 'node', '-file', at('node.pem')];
  const store = ['-keystore', at('trust.p12'), '-storetype', 'PKCS12', '-storepass', PASSWORD];
  await run(keytool, [...entry, ...store], LIMIT);
  const properties = {
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PKCS12',
    'ssl.truststore.location': at('trust.p12'),
    'ssl.truststore.password': PASSWORD,
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': at('anna.pem'),
  };
  return Object.entries(properties)
    .map((pair) => `${pair.join('=')}\n`)
    .join('');
}

test('kcat, kafkajs, Java and the CLI exchange records over TLS, and ConfigCommand rotates the keystore', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const [kcat, keytool] = [toolOrSkip(t, 'kcat'), toolOrSkip(t, 'keytool')];
  if (tools === null || kcat === null || keytool === null) return;
  const at = directoryOf(t);
  const [plain = 0, secured = 0] = await takePorts(2);
  const bootstrap = `${HOST}:${secured}`;
  await Promise.all([
    keytoolStore(keytool, at('first.jks'), 'JKS'),
    keytoolStore(keytool, at('second.p12'), 'PKCS12'),
  ]);
  writeFileSync(at('ca.pem'), authority.certificate);
  const settings = {
    listeners: `PLAINTEXT://${HOST}:${plain},SSL://${HOST}:${secured}`,
    'ssl.keystore.location': at('first.jks'),
    'ssl.keystore.password': PASSWORD,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': at('ca.pem'),
    'listener.name.ssl.ssl.client.auth': 'required',
  };
  const { process: broker } = await prepareOdradek(at('data'), settings, plain);
  t.after(() => broker.dispose());
  await broker.start();
  const ca = await shownTo(secured, certificateFor('probe'));
  const anna = certificateFor('anna');
  writeFileSync(at('node.pem'), ca);
  writeFileSync(at('anna.crt'), anna.certificate);
  writeFileSync(at('anna.pem'), anna.key + anna.certificate);

  const options = {
    'security.protocol': 'SSL',
    'ssl.ca.location': at('node.pem'),
    'ssl.certificate.location': at('anna.crt'),
    'ssl.key.location': at('anna.pem'),
  };
  const flags = Object.entries(options).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
  await run(kcat, ['-P', '-b', bootstrap, '-t', 'lines', ...flags], { ...LIMIT, input: LINES.join('\n') });

  assert.deepEqual(await readWithKafkajs(bootstrap, { ca, key: anna.key, cert: anna.certificate }), LINES);

  const config = at('client.properties');
  writeFileSync(config, await javaProperties(keytool, at));
  const forJava = ['--bootstrap-server', bootstrap, '--command-config', config];
  const range = ['--topic', 'lines', '--from-beginning', '--max-messages', String(LINES.length)];
  const java = await tools.run(CONSOLE_CONSUMER, [...forJava, ...range], LIMIT);
  assert.deepEqual(java.stdout.trimEnd().split('\n'), LINES);

  const cli = new Cli(bootstrap);
  const own = await cli.text(['consume', 'lines', '--command-config', config]);
  assert.deepEqual(own.trimEnd().split('\n'), LINES);

  const renewed = [
    `listener.name.ssl.ssl.keystore.location=${at('second.p12')}`,
    `listener.name.ssl.ssl.keystore.password=${PASSWORD}`,
    'listener.name.ssl.ssl.keystore.type=PKCS12',
  ].join();
  const alter = ['--alter', '--entity-type', 'brokers', '--entity-name', '1', '--add-config', renewed];
  await tools.run('kafka.admin.ConfigCommand', [...forJava, ...alter], LIMIT);
  await eventually(
    'the listener uses the new keystore',
    async () => (await shownTo(secured, anna)) !== ca,
    LIMIT,
  );
});

test('the commands printed by odradek certificates start a TLS-only cluster', async (t) => {
  const at = directoryOf(t);
  const cwd = at('.');
  const made = await run(process.execPath, [ODRADEK_PROGRAM, 'certificates'], { ...LIMIT, cwd });
  const [start = '', look = ''] = made.stdout.split('\n').filter((line) => line.startsWith('  odradek '));
  const [port = 0] = await takePorts(3);
  const words = start.replace('9092', String(port)).trim().split(' ').slice(1);
  const cluster = new BrokerProcess({
    name: 'the cluster',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, ...words, '--data-dir', at('data')],
    port,
    startTimeoutMs: LIMIT.timeoutMs,
  });
  cluster.launch();
  t.after(() => cluster.stop());
  await eventually('the cluster is ready', () => cluster.lines.some(isEvent('cluster.ready')), LIMIT);

  const cli = new Cli(`${HOST}:${port}`);
  const config = ['--command-config', look.split(' ').at(-1) ?? ''];
  assert.match(await cli.text(['cluster', ...config]), /controller \d/);
  await cli.text(['produce', 'lines', ...config], { input: LINES.join('\n') });
  assert.equal((await cli.text(['consume', 'lines', ...config])).trimEnd(), LINES.join('\n'));
  const described = await cli.text(['topics', 'describe', 'lines', ...config]);
  assert.match(described, /\b1,2,3 +1,2,3\b|\b(\d,\d,\d) +\1\b/, 'all replicas are in sync');
  assert.equal((await cli.failure(['topics', 'list'])).code, 1, 'plaintext clients must be rejected');
});
