// Deletes a cluster's disks, and restores it from SeaweedFS with the commands of docs/guides/restore.md.
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import type { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { freePort } from '../../harness/temporary.ts';
import { S3_CREDENTIALS, type S3Server, startS3Server } from '../../harness/tiering/s3-servers.ts';
import { s3BrokerSettings } from '../../harness/tiering/s3-settings.ts';
import { fastTieringSettings } from '../../harness/tiering/tiered-topics.ts';
import { eventually } from '../../harness/wait.ts';
import { odradek, produce, readTopic, startOdradek, WAIT } from './clusters.ts';

const SCHEMA = '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}';

async function followGuide(cluster: NodeCluster, s3: S3Server): Promise<string> {
  const commands = readFileSync(join(ROOT_DIRECTORY, 'docs/guides/restore.md'), 'utf8')
    .replaceAll('odradek:9092', cluster.bootstrap)
    .match(/^ +odradek mirror .*$/gm);
  const script = ['odradek() { "$NODE" "$PROGRAM" "$@"; }', ...(commands ?? [])].join('\n');
  const env = {
    NODE: process.execPath,
    PROGRAM: ODRADEK_PROGRAM,
    XDG_CONFIG_HOME: cluster.node(1).spec.directory,
    AWS_ENDPOINT_URL: s3.endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: S3_CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: S3_CREDENTIALS.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  return (await run('sh', ['-ec', script], { timeoutMs: 90_000, env })).stdout;
}

/** Returns the schema's ID. */
async function register(port: number, subject: string, schema: string): Promise<number> {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema }),
  };
  let id = 0;
  await eventually(
    'the registry accepts a schema',
    async () => {
      const response = await fetch(`http://127.0.0.1:${port}/subjects/${subject}/versions`, request).catch(
        () => null,
      );
      if (response?.ok === true) ({ id } = (await response.json()) as { id: number });
      return id > 0;
    },
    WAIT,
  );
  return id;
}

/** Waits until the backup has everything that was written before the call. */
async function awaitBackup(adminPort: number): Promise<void> {
  const startedMs = performance.now();
  await eventually(
    'a backup has completed',
    async () => {
      const elapsedMs = performance.now() - startedMs;
      const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
      return 1000 * Number(/^odradek_backup_age_seconds (.*)$/m.exec(page)?.[1]) < elapsedMs;
    },
    WAIT,
  );
}

test('after all disks are deleted, a new cluster restores everything that was uploaded', async (t) => {
  const s3 = await startS3Server(t, 'seaweedfs', { bucket: 'bucket' });
  if (s3 === null) return;
  const [registryPort, adminPort] = [await freePort(), await freePort()];
  const cluster = await startOdradek(t, [1], {
    ...s3BrokerSettings(s3),
    ...fastTieringSettings(1),
    'odradek.remote.storage': 's3://bucket/prefix',
    'odradek.remote.backup.interval.ms': '500',
    'odradek.admin.port': String(adminPort),
    'odradek.schema.registry.enable': 'true',
    'odradek.schema.registry.port': String(registryPort),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
  const configs = ['remote.storage.enable=true', 'segment.bytes=1048576', 'retention.ms=987654321'];
  await odradek(cluster, `topics create orders --partitions 2 --config ${configs.join(' --config ')}`);
  await odradek(cluster, 'topics create users --config cleanup.policy=compact');
  await odradek(cluster, 'acls add topic orders --user anna --operation read');
  // Three records fill a segment, so the last of these ten is not uploaded.
  for (let i = 0; i < 10; i++) await produce(cluster, 'orders', [`${i}:${String(i).repeat(300_000)}`]);
  await produce(cluster, 'users', ['a:1', 'b:2', 'a:3']);
  await odradek(cluster, 'groups reset-offsets behind --topic orders:0 --to-offset 4 --execute');
  await odradek(cluster, 'groups reset-offsets ahead --topic orders:0 --to-offset 10 --execute');
  const schemaId = await register(registryPort, 'orders-value', SCHEMA);
  const orders = await readTopic(cluster, 'orders');
  const users = await readTopic(cluster, 'users');
  const isUploaded = async () => (await s3.keys()).filter((key) => key.endsWith('manifest')).length === 3;
  await eventually('the rolled segments are uploaded', isUploaded, WAIT);
  await awaitBackup(adminPort);

  await cluster.kill();
  const oldKeys = (await s3.keys()).filter((key) => !key.includes('/heartbeat.'));
  for (const name of ['data', 'data.remote-cache'])
    rmSync(join(cluster.node(1).spec.directory, name), { recursive: true, force: true });
  await cluster.format();
  await cluster.start();
  const output = await followGuide(cluster, s3);

  assert.match(output, /offsets\s+9\s+to\s+9\s+of\s+orders-0/);
  assert.deepEqual(await readTopic(cluster, 'orders'), orders.slice(0, 9));
  assert.deepEqual(await readTopic(cluster, 'users'), users);
  assert.match(await odradek(cluster, 'acls list'), /anna/);
  assert.match(await odradek(cluster, 'groups describe behind'), /orders\s+0\s+4\s/);
  assert.match(await odradek(cluster, 'groups describe ahead'), /orders\s+0\s+9\s/);
  assert.ok((await register(registryPort, 'new-value', '"string"')) > schemaId);
  assert.equal(await register(registryPort, 'orders-value', SCHEMA), schemaId);
  await produce(cluster, 'orders', ['new:1'], 1);
  await awaitBackup(adminPort);
  const keys = new Set(await s3.keys());
  assert.deepEqual(
    oldKeys.filter((key) => !keys.has(key)),
    [],
  );
  const description = await odradek(cluster, 'topics describe orders');
  for (const config of configs) assert.match(description, new RegExp(config.replace('=', '[ =]+')));
});
