// Tests `odradek start --check` against a real S3 server.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { run } from '../../harness/run.ts';
import { S3_CREDENTIALS, startS3Server } from '../../harness/tiering/s3-servers.ts';

test('--check names a wrong bucket, credential or endpoint, and prints no secret', async (t) => {
  const server = await startS3Server(t, 'rclone');
  if (server === null) return;
  const check = async (code: number, bucket: string, ...flags: string[]): Promise<string> => {
    const args = [ODRADEK_PROGRAM, 'start', '--check', `--remote-storage=s3://${bucket}/prefix`, ...flags];
    const options = { env: server.environment(), timeoutMs: 20_000, expectCodes: [code] };
    const { stdout, stderr } = await run(process.execPath, args, options);
    assert.doesNotMatch(stdout + stderr, new RegExp(S3_CREDENTIALS.secretAccessKey));
    return stdout + stderr;
  };
  const credentials = (suffix: string): string[] => [
    `--set=rsm.config.storage.aws.access.key.id=${S3_CREDENTIALS.accessKeyId}`,
    `--set=rsm.config.storage.aws.secret.access.key=${S3_CREDENTIALS.secretAccessKey}${suffix}`,
  ];
  assert.match(await check(0, server.bucket), /write, read, list and delete succeeded/);
  assert.match(await check(0, server.bucket, ...credentials('')), /secret.access.key = \[hidden\]/);
  assert.deepEqual(await server.keys(), []);
  assert.match(await check(2, 'missing'), /s3:\/\/missing\/.*Create the bucket/s);
  assert.match(await check(2, server.bucket, ...credentials('-wrong')), /Check the credentials/);
  await server.kill();
  assert.match(await check(2, server.bucket), new RegExp(`${server.endpoint}.*Check the endpoint`, 's'));
});
