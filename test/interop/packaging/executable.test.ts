// Builds the single executable and uses it without Node on the PATH.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { jsonClient } from '../../harness/gateway/in-process.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { unpackExecutable } from '../../harness/release.ts';
import { run } from '../../harness/run.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { startS3Server } from '../../harness/tiering/s3-servers.ts';
import { checkGateway, GATEWAY_FLAGS } from './gateway-check.ts';
import { checkRemoteStorage } from './remote-storage-check.ts';
import { IS_FULL } from '../../harness/rounds.ts';

const TIMEOUT = { timeoutMs: 120_000 };
const work = temporaryDirectory('executable');
const executable = join(work.path, 'odradek');

// The release contains the same executable, and CI has already built that.
before(() =>
  'ODRADEK_RELEASE' in process.env && !IS_FULL
    ? unpackExecutable(work.path)
    : run(process.execPath, [join(ROOT_DIRECTORY, 'tools/build-executable.ts'), work.path], TIMEOUT),
);
after(work.remove);

test('a three-node cluster serves every codec with the addon, serves the gateway, and leaves no temporary files', async (t) => {
  if (toolOrSkip(t, 'kcat') === null) return;
  const [port = 0] = await reservePorts(3);
  const env = { PATH: '/nowhere', TMPDIR: join(work.path, 'tmp') };
  mkdirSync(env.TMPDIR);
  const cluster = new BrokerProcess({
    name: 'the executable',
    command: executable,
    args: [
      'start',
      '--nodes',
      '3',
      '--port',
      String(port),
      '--data-dir',
      join(work.path, 'cluster'),
      ...GATEWAY_FLAGS,
    ],
    env,
    port,
    startTimeoutMs: 30_000,
  });
  await cluster.start();
  t.after(() => cluster.dispose());
  const input = `${'x'.repeat(200_000)}\n`;
  for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
    const odradek = (...args: string[]) =>
      run(executable, [...args, '-b', cluster.bootstrap], { ...TIMEOUT, env });
    const kcat = ['-b', cluster.bootstrap, '-t', codec];
    // The broker compresses what kcat sends, and the built-in client decompresses it.
    await odradek('topics', 'create', codec, '-r', '3', '-c', `compression.type=${codec}`);
    await run('kcat', ['-P', ...kcat], { ...TIMEOUT, input });
    assert.equal((await odradek('consume', codec)).stdout, input);
    assert.equal((await run('kcat', ['-C', '-e', '-q', ...kcat], TIMEOUT)).stdout, input);
  }
  const cli = (...args: string[]) => run(executable, args, { ...TIMEOUT, env });
  const consoleUrl = await checkGateway(cluster, cli, work.path);
  // The gateway's thread loads the codecs separately.
  for (const codec of ['snappy', 'lz4']) {
    const { body } = await jsonClient(`${consoleUrl}api/v1`)('GET', `/topics/${codec}/records`);
    assert.equal(body.records[0].value.sizeBytes, 200_000);
  }
  assert.ok(!cluster.lines.some(isEvent('node.native_addon_unavailable')));
  assert.equal((await cluster.stop()).code, 0);
  assert.deepEqual(readdirSync(env.TMPDIR), []);
});

test('remote storage works with S3 and with a directory', async (t) => {
  const server = await startS3Server(t, 'rclone');
  if (server !== null) await checkRemoteStorage(executable, server, { PATH: '/nowhere' });
});

test('the bundled libraries work and come with their licenses', async () => {
  await run(executable, ['certificates'], { ...TIMEOUT, cwd: work.path, env: { PATH: '/nowhere' } });
  const licenses = readFileSync(join(work.path, 'licenses.txt'), 'utf8');
  for (const name of [
    'Node.js',
    'commander',
    'jose',
    'node-forge',
    're2js',
    'snappy',
    'lz4-napi',
    'hono',
    'preact',
    '@aws-sdk/client-s3',
    '@aws-sdk/nested-clients',
  ])
    assert.match(licenses, new RegExp(`^${name} \\d`, 'm'));
});
