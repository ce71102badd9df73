// Checks that real clients learn why their certificate was rejected, and that TLS 1.3 key updates work.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createCa, issueCertificate } from '../../../src/io/node/tls/certificate-generator.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { certificateFor, testCa } from '../../harness/security/tls.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const HOST = '127.0.0.1';
const RUN_OPTIONS = { timeoutMs: 40_000, expectCodes: 'any' } as const;
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;
const IDENTITIES = {
  valid: certificateFor('anna'),
  // Java only offers a certificate whose issuer the server names, so this CA takes the trusted one's name.
  untrusted: issueCertificate({ name: 'anna', days: 1, hosts: [] }, createCa('authority of tests', 1)),
  expired: certificateFor('anna', [], -0.01),
  node: certificateFor('node'),
};
/** The alert for each kind of rejection, as Java and OpenSSL name it. */
const ALERTS = {
  untrusted: /unknown.ca/,
  expired: /certificate.expired/,
  missing: /certificate.required|handshake.failure/,
};
const REJECTIONS = ['untrusted', 'expired', 'missing'] as const;

/** Starts a broker that requires client certificates, with one listener for each TLS version. */
async function startBroker(t: TestContext) {
  const { path, remove } = temporaryDirectory('tls-alerts');
  const pathOf = (name: string): string => join(path, name);
  writeFileSync(pathOf('ca.pem'), testCa.certificate);
  for (const [name, { key, certificate }] of Object.entries(IDENTITIES))
    writeFileSync(pathOf(`${name}.pem`), key + certificate);
  const [plain = 0, older = 0, newer = 0] = await reservePorts(3);
  const settings = {
    listeners: `PLAINTEXT://${HOST}:${plain},OLDER://${HOST}:${older},NEWER://${HOST}:${newer}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OLDER:SSL,NEWER:SSL',
    'listener.name.older.ssl.enabled.protocols': 'TLSv1.2',
    'listener.name.newer.ssl.enabled.protocols': 'TLSv1.3',
    'ssl.keystore.location': pathOf('node.pem'),
    'ssl.truststore.location': pathOf('ca.pem'),
    'ssl.client.auth': 'required',
  };
  const { process: broker } = await prepareOdradek(pathOf('data'), settings, plain);
  t.after(() => broker.dispose().finally(remove));
  await broker.start();
  return { pathOf, addresses: { 'TLSv1.2': `${HOST}:${older}`, 'TLSv1.3': `${HOST}:${newer}` } };
}

test('the Java client fails with SslAuthenticationException if its certificate is rejected', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const { pathOf, addresses } = await startBroker(t);
  for (const rejection of REJECTIONS) {
    const properties = [
      'security.protocol=SSL',
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${pathOf('ca.pem')}`,
      'ssl.keystore.type=PEM',
      ...(rejection === 'missing' ? [] : [`ssl.keystore.location=${pathOf(`${rejection}.pem`)}`]),
    ];
    writeFileSync(pathOf('client.properties'), properties.join('\n'));
    for (const version of VERSIONS) {
      const args = [
        '--bootstrap-server',
        addresses[version],
        '--command-config',
        pathOf('client.properties'),
      ];
      const { stdout, stderr } = await tools.run(
        'org.apache.kafka.tools.ClusterTool',
        ['cluster-id', ...args],
        RUN_OPTIONS,
      );
      assert.match(stdout + stderr, /SslAuthenticationException/, `${rejection}, ${version}: ${stderr}`);
      assert.match(stdout + stderr, ALERTS[rejection], `${rejection}, ${version}: ${stderr}`);
    }
  }
});

test('kcat reports the alert if its certificate is rejected', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const { pathOf, addresses } = await startBroker(t);
  for (const rejection of REJECTIONS)
    for (const version of VERSIONS) {
      const identity = ['certificate', 'key'].map((part) => `ssl.${part}.location=${pathOf(rejection)}.pem`);
      const settings = ['security.protocol=SSL', `ssl.ca.location=${pathOf('ca.pem')}`];
      if (rejection !== 'missing') settings.push(...identity);
      const flags = settings.flatMap((setting) => ['-X', setting]);
      const { stderr } = await run(
        kcat,
        ['-C', '-t', 'any', '-m', '2', '-b', addresses[version], ...flags],
        RUN_OPTIONS,
      );
      assert.match(stderr, ALERTS[rejection], `${rejection}, ${version}: ${stderr}`);
    }
});

test('a connection keeps working after TLS 1.3 key updates', async (t) => {
  const openssl = toolOrSkip(t, 'openssl');
  if (openssl === null) return;
  const { pathOf, addresses } = await startBroker(t);
  const identity = ['-cert', pathOf('valid.pem'), '-key', pathOf('valid.pem')];
  const client = spawn(openssl, ['s_client', '-msg', '-connect', addresses['TLSv1.3'], ...identity]);
  t.after(() => client.kill());
  let output = '';
  for (const stream of [client.stdout, client.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString('latin1')));
  const waitFor = (text: string, count: number) =>
    eventually(text, () => output.split(text).length > count, RUN_OPTIONS);
  for (let round = 1; round <= 3; round++) {
    // This command updates the client's keys and asks the server to update its own.
    client.stdin.write('K\n');
    await waitFor('KEYUPDATE', round);
    // An ApiVersions v0 request. The response repeats its correlation ID, which is the text `ping`.
    client.stdin.write(Buffer.from('0000000a0012000070696e67ffff', 'hex'));
    await waitFor('ping', round);
  }
  await eventually('the server to update its keys', () => /<<<.*KeyUpdate/.test(output), RUN_OPTIONS);
});
