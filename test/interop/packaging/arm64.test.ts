// Runs the arm64 executable under qemu-user. That covers the instruction set and the ABI, but not the weaker
// memory ordering of real hardware.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { unpackExecutable } from '../../harness/release.ts';
import { run } from '../../harness/run.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

/** Where Debian's cross packages install the arm64 libraries. */
const SYSROOT = '/usr/aarch64-linux-gnu';
const TIMEOUT = { timeoutMs: 120_000 };
const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];

test('the arm64 executable serves every codec and TLS with the addon', async (t) => {
  const qemu = toolOrSkip(t, 'qemu-aarch64');
  if (qemu === null || toolOrSkip(t, 'kcat') === null) return;
  const work = temporaryDirectory('arm64');
  t.after(work.remove);
  const cli = (...args: string[]) =>
    run(process.execPath, [join(ROOT_DIRECTORY, 'dist/odradek.mjs'), ...args], TIMEOUT);
  await cli('certificates', '--directory', work.path);
  const [port = 0, tlsPort = 0] = await reservePorts(2);
  const broker = new BrokerProcess({
    name: 'the arm64 executable',
    command: qemu,
    args: ['-L', SYSROOT, await unpackExecutable(work.path, 'arm64'), '--data-dir', join(work.path, 'data')],
    env: {
      KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${port},SSL://127.0.0.1:${tlsPort}`,
      KAFKA_SSL_KEYSTORE_TYPE: 'PEM',
      KAFKA_SSL_KEYSTORE_LOCATION: join(work.path, 'node.pem'),
      KAFKA_NUM_NETWORK_THREADS: '2',
      KAFKA_NUM_IO_THREADS: '2',
    },
    port,
    startTimeoutMs: TIMEOUT.timeoutMs,
  });
  await broker.start();
  const plaintext = ['-b', broker.bootstrap];
  const tls = ['-F', join(work.path, 'admin.librdkafka'), '-b', `127.0.0.1:${tlsPort}`];
  const input = Array.from({ length: 200 }, (_, i) => `${`é${i}`.repeat(300)}\n`).join('');
  for (const codec of CODECS) {
    // The broker compresses the batches and computes their checksums, which kcat verifies.
    await cli('topics', 'create', codec, '-c', `compression.type=${codec}`, ...plaintext);
    for (const listener of [plaintext, tls]) {
      await run('kcat', ['-P', '-t', codec, '-p', '0', ...listener], { ...TIMEOUT, input });
      const consume = ['-C', '-t', codec, '-p', '0', '-o', listener === tls ? '200' : '0', '-c', '200'];
      const { stdout } = await run('kcat', [...consume, '-X', 'check.crcs=true', ...listener], TIMEOUT);
      assert.equal(stdout, input);
    }
  }
  for (const fallback of ['node.native_addon_unavailable', 'tls.native_unavailable'] as const)
    assert.deepEqual(broker.lines.filter(isEvent(fallback)), []);
  assert.equal((await broker.stop()).code, 0);
});
