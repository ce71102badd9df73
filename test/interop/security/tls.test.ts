// Produces and consumes over TLS with client certificates, and checks that a TLS-only cluster rejects
// plaintext.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import tls from 'node:tls';
import { Kafka, logLevel } from 'kafkajs';
import '../../harness/clients/kafkajs-stop.ts';
import type { KeyPair } from '../../../src/io/node/tls/certificate-generator.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { ODRADEK_PROGRAM, prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { testCa, certificateFor } from '../../harness/security/tls.ts';
import { eventually } from '../../harness/wait.ts';

const RUN_OPTIONS = { timeoutMs: 20_000 };
const HOST = '127.0.0.1';
const CONSOLE_CONSUMER = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
const PASSWORD = 'secret1';
/** Record values of mixed sizes. The largest exceed every buffer between the client and the log. */
const LINES = Array.from({ length: 100 }, (_, i) =>
  `line ${i} `.padEnd([20, 1000, 70_000, 900_000][i % 4] ?? 0, 'x'),
);

function tempPathResolver(t: TestContext): (name: string) => string {
  const { path, remove } = temporaryDirectory('tls');
  t.after(remove);
  return (name) => join(path, name);
}

/** Creates a keystore with a self-signed certificate using Java's keytool. */
async function createKeystore(keytool: string, path: string, type: string): Promise<void> {
  const entry = ['-alias', 'node', '-dname', 'CN=node', '-ext', `SAN=dns:localhost,ip:${HOST}`];
  const store = ['-keystore', path, '-storetype', type, '-storepass', PASSWORD, '-keypass', PASSWORD];
  await run(keytool, ['-genkeypair', '-keyalg', 'RSA', ...entry, ...store], RUN_OPTIONS);
}

/** Connects with a client certificate and returns the server's certificate as PEM. */
async function serverCertificate(port: number, { key, certificate }: KeyPair): Promise<string> {
  const socket = tls.connect({ port, host: HOST, key, cert: certificate, rejectUnauthorized: false });
  await new Promise((resolve, reject) => socket.on('secureConnect', resolve).on('error', reject));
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
    await eventually('kafkajs', () => read.length >= LINES.length, RUN_OPTIONS);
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
async function javaProperties(keytool: string, pathOf: (name: string) => string): Promise<string> {
  const entry = ['-importcert', '-noprompt', '-alias', 'node', '-file', pathOf('node.pem')];
  const store = ['-keystore', pathOf('trust.p12'), '-storetype', 'PKCS12', '-storepass', PASSWORD];
  await run(keytool, [...entry, ...store], RUN_OPTIONS);
  const properties = {
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PKCS12',
    'ssl.truststore.location': pathOf('trust.p12'),
    'ssl.truststore.password': PASSWORD,
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': pathOf('anna.pem'),
  };
  return Object.entries(properties)
    .map((pair) => `${pair.join('=')}\n`)
    .join('');
}

test('kcat, kafkajs, Java and the CLI exchange records over TLS, and ConfigCommand rotates the keystore', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const [kcat, keytool] = [toolOrSkip(t, 'kcat'), toolOrSkip(t, 'keytool')];
  if (tools === null || kcat === null || keytool === null) return;
  const pathOf = tempPathResolver(t);
  const [plainPort = 0, tlsPort = 0] = await reservePorts(2);
  const bootstrap = `${HOST}:${tlsPort}`;
  await Promise.all([
    createKeystore(keytool, pathOf('first.jks'), 'JKS'),
    createKeystore(keytool, pathOf('second.p12'), 'PKCS12'),
  ]);
  writeFileSync(pathOf('ca.pem'), testCa.certificate);
  const settings = {
    listeners: `PLAINTEXT://${HOST}:${plainPort},SSL://${HOST}:${tlsPort}`,
    'ssl.keystore.location': pathOf('first.jks'),
    'ssl.keystore.password': PASSWORD,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': pathOf('ca.pem'),
    'listener.name.ssl.ssl.client.auth': 'required',
  };
  const { process: broker } = await prepareOdradek(pathOf('data'), settings, plainPort);
  t.after(() => broker.dispose());
  await broker.start();
  // The broker's certificate is self-signed, so clients trust it directly as the CA.
  const ca = await serverCertificate(tlsPort, certificateFor('probe'));
  const anna = certificateFor('anna');
  writeFileSync(pathOf('node.pem'), ca);
  writeFileSync(pathOf('anna.crt'), anna.certificate);
  writeFileSync(pathOf('anna.pem'), anna.key + anna.certificate);

  const options = {
    'security.protocol': 'SSL',
    'ssl.ca.location': pathOf('node.pem'),
    'ssl.certificate.location': pathOf('anna.crt'),
    'ssl.key.location': pathOf('anna.pem'),
  };
  const flags = Object.entries(options).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
  await run(kcat, ['-P', '-b', bootstrap, '-t', 'lines', ...flags], {
    ...RUN_OPTIONS,
    input: LINES.join('\n'),
  });

  assert.deepEqual(await readWithKafkajs(bootstrap, { ca, key: anna.key, cert: anna.certificate }), LINES);

  const config = pathOf('client.properties');
  writeFileSync(config, await javaProperties(keytool, pathOf));
  const javaArgs = ['--bootstrap-server', bootstrap, '--command-config', config];
  const range = ['--topic', 'lines', '--from-beginning', '--max-messages', String(LINES.length)];
  const java = await tools.run(CONSOLE_CONSUMER, [...javaArgs, ...range], RUN_OPTIONS);
  assert.deepEqual(java.stdout.trimEnd().split('\n'), LINES);

  const cli = new Cli(bootstrap);
  const cliOutput = await cli.text(['consume', 'lines', '--command-config', config]);
  assert.deepEqual(cliOutput.trimEnd().split('\n'), LINES);

  const renewed = [
    `listener.name.ssl.ssl.keystore.location=${pathOf('second.p12')}`,
    `listener.name.ssl.ssl.keystore.password=${PASSWORD}`,
    'listener.name.ssl.ssl.keystore.type=PKCS12',
  ].join();
  const alter = ['--alter', '--entity-type', 'brokers', '--entity-name', '1', '--add-config', renewed];
  await tools.run('kafka.admin.ConfigCommand', [...javaArgs, ...alter], RUN_OPTIONS);
  await eventually(
    'the listener uses the new keystore',
    async () => (await serverCertificate(tlsPort, anna)) !== ca,
    RUN_OPTIONS,
  );
});

test('the commands printed by odradek certificates start a TLS-only cluster', async (t) => {
  const pathOf = tempPathResolver(t);
  const cwd = pathOf('.');
  const generated = await run(process.execPath, [ODRADEK_PROGRAM, 'certificates'], { ...RUN_OPTIONS, cwd });
  const [startCommand = '', describeCommand = ''] = generated.stdout
    .split('\n')
    .filter((line) => line.startsWith('  odradek '));
  const [port = 0] = await reservePorts(3);
  const args = startCommand.replace('9092', String(port)).trim().split(' ').slice(1);
  const cluster = new BrokerProcess({
    name: 'the cluster',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, ...args, '--data-dir', pathOf('data')],
    port,
    startTimeoutMs: RUN_OPTIONS.timeoutMs,
  });
  cluster.launch();
  t.after(() => cluster.stop());
  await eventually('the cluster is ready', () => cluster.lines.some(isEvent('cluster.ready')), RUN_OPTIONS);

  const cli = new Cli(`${HOST}:${port}`);
  const config = ['--command-config', describeCommand.split(' ').at(-1) ?? ''];
  assert.match(await cli.text(['cluster', ...config]), /controller \d/);
  await cli.text(['produce', 'lines', ...config], { input: LINES.join('\n') });
  assert.equal((await cli.text(['consume', 'lines', ...config])).trimEnd(), LINES.join('\n'));
  const described = await cli.text(['topics', 'describe', 'lines', ...config]);
  assert.match(described, /\b1,2,3 +1,2,3\b|\b(\d,\d,\d) +\1\b/, 'all replicas are in sync');
  assert.equal((await cli.failure(['topics', 'list'])).code, 1, 'plaintext clients must be rejected');
});
