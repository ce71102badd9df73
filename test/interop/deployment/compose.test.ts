import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { certificateFor, testCa } from '../../harness/security/tls.ts';
import { ComposeProject, kcat } from './compose-project.ts';
import { isolatedTest, namedVolume, volume } from './containers.ts';

const BROKER = 'kafka:9092';
const CONSUME = ['-C', '-e', '-q'];

/** Runs `up`, writes a record, runs `down` and `up`, and reads it. */
async function assertKeepsRecords(
  t: TestContext,
  style: string,
  options: readonly string[] = [],
): Promise<ComposeProject> {
  const project = new ComposeProject(t, join(import.meta.dirname, `compose/${style}.yaml`));
  await project.up();
  await kcat(BROKER, [...options, '-P', '-p', '2'], 'kept\n');
  await project.down();
  await project.up();
  assert.equal(await kcat(BROKER, [...options, ...CONSUME]), 'kept\n');
  return project;
}

isolatedTest(
  'the Compose cluster serves the host and other containers, also without one node',
  ['kcat'],
  async (t) => {
    const project = new ComposeProject(t, join(ROOT_DIRECTORY, 'deploy/compose.yaml'));
    await project.up();
    await kcat('localhost:9092', ['-P'], 'before\n');
    assert.match(await kcat('node1:19092', ['-L']), /replicas: \d,\d,\d, isrs: \d,\d,\d/);
    assert.equal(await project.nodes[0]?.stop(), 0);
    await kcat('localhost:9093', ['-P'], 'after\n');
    assert.equal(await kcat('node3:19092', CONSUME), 'before\nafter\n');
  },
);

for (const style of ['apache', 'confluent'])
  isolatedTest(`${style}.yaml keeps its records`, ['kcat'], async (t) => {
    await assertKeepsRecords(t, style);
  });

isolatedTest(
  'bitnami.yaml keeps its records, also on a volume of UID 1001',
  ['kcat', 'tini-static'],
  async (t) => {
    const { key, certificate } = certificateFor('kafka', ['kafka']);
    const files = { 'keystore.key': key, 'keystore.pem': certificate, 'truststore.pem': testCa.certificate };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(volume('certs'), `kafka.${name}`), text);
    const login = (user = 'app', password = 'app-secret'): string[] => [
      '-Xsecurity.protocol=sasl_ssl',
      `-Xssl.ca.location=${volume('certs')}/kafka.truststore.pem`,
      '-Xsasl.mechanism=PLAIN',
      `-Xsasl.username=${user}`,
      `-Xsasl.password=${password}`,
    ];
    const project = await assertKeepsRecords(t, 'bitnami', login());
    const node = project.nodes[0] ?? assert.fail();
    // The health check covers SCRAM, which librdkafka implements incorrectly before 2.6.1.
    await node.exec(['grep', 'mechanism=SCRAM-SHA-512', '/opt/bitnami/kafka/config/producer.properties']);
    await assert.rejects(kcat(BROKER, [...login('user', 'bitnami'), '-P'], 'denied\n'), /authentication/i);
    await project.down();

    const data = namedVolume('data', '/bitnami');
    assert.match(readFileSync(join(data, 'kafka/data/meta.properties'), 'utf8'), /b2RyYWRlay1jb21wb3NlAw/);
    await run('chown', ['-R', '1001:0', data], { timeoutMs: 5_000 });
    await project.up();
    await kcat(BROKER, [...login(), '-P', '-p', '2'], 'more\n');
    assert.equal(await kcat(BROKER, [...login(), ...CONSUME]), 'kept\nmore\n');
    await project.down();

    // As with `init: true`.
    const mounts = { ...node.spec.mounts, '/init': toolOrSkip(t, 'tini-static') ?? assert.fail() };
    node.start({ ...node.spec, mounts, command: ['/init', '--', '/entrypoint.sh'] });
    await node.waitUntilReady();
    assert.equal(await node.stop(), 0, node.output);

    node.start({ ...node.spec, noNewPrivileges: true });
    assert.equal(await node.exited, 1);
    assert.match(node.output, /run it with user: "1001"/);
    node.start({ ...node.spec, user: '1001' });
    await node.waitUntilReady();
  },
);
