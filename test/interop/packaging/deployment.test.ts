// Checks that the Dockerfile builds a working image and that the broker reports readiness to systemd.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { copyCheckout } from '../../harness/system/checkout-copy.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { buildImage, containerCommand } from '../../harness/system/image-build.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { run } from '../../harness/run.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const TIMEOUT_MS = 60_000;
const PROGRAM = join(ROOT_DIRECTORY, 'dist/odradek.mjs');

/**
 * Receives and prints one datagram on a Unix domain socket. Written in Python because Node has no Unix
 * datagram sockets.
 */
const RECEIVER = `
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
s.settimeout(200)
print(s.recv(4096).decode())
`;

test('the Dockerfile builds an image that serves clients', async (t) => {
  if (toolOrSkip(t, 'unshare') === null || toolOrSkip(t, 'kcat') === null) return;
  const work = temporaryDirectory('image');
  t.after(work.remove);
  const context = join(work.path, 'context');
  await copyCheckout(context);
  const image = await buildImage(join(ROOT_DIRECTORY, 'Dockerfile'), context, work.path);
  const port = await freePort();
  const broker = new BrokerProcess({
    name: 'the container',
    ...containerCommand(
      image,
      [],
      [
        `KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:${port}`,
        `KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:${port}`,
        'KAFKA_ODRADEK_ADMIN_PORT=0',
        'KAFKA_NUM_PARTITIONS=3',
      ],
    ),
    port,
    startTimeoutMs: TIMEOUT_MS,
  });
  await broker.start();
  t.after(() => broker.kill());
  const records = Array.from({ length: 1000 }, (_, i) => `${i}:${'x'.repeat(i)}\n`).join('');
  const client = ['-b', broker.bootstrap, '-t', 'orders'];
  await run('kcat', ['-P', ...client], { timeoutMs: TIMEOUT_MS, input: records });
  const { stdout } = await run('kcat', ['-C', '-e', '-q', ...client], { timeoutMs: TIMEOUT_MS });
  assert.deepEqual(stdout.split('\n').sort(), records.split('\n').sort());
  const { stdout: listing } = await run('kcat', ['-L', ...client], { timeoutMs: TIMEOUT_MS });
  assert.match(listing, /3 partitions/);
  assert.equal((await broker.stop()).code, 0);
  assert.match(readFileSync(join(image.upper, 'var/lib/odradek/meta.properties'), 'utf8'), /cluster\.id=/);
});

for (const workers of [1, 2])
  test(`with ${workers} worker(s), the node notifies systemd once all serve, and stops on SIGTERM`, async (t) => {
    if (toolOrSkip(t, 'systemd-notify') === null || toolOrSkip(t, 'python3') === null) return;
    const work = temporaryDirectory('service');
    t.after(work.remove);
    const socket = join(work.path, 'notify');
    const received = run('python3', ['-c', RECEIVER, socket], { timeoutMs: TIMEOUT_MS });
    await eventually('the notification socket exists', async () => existsSync(socket), {
      timeoutMs: TIMEOUT_MS,
    });
    const [adminPort, port = 0] = await reservePorts(1 + workers);
    const config = `--config=${join(ROOT_DIRECTORY, 'deploy/server.properties')}`;
    const format = ['format', config, `--set=log.dirs=${join(work.path, 'data')}`];
    await run(process.execPath, [PROGRAM, ...format, '--cluster-id=q1Sh-9_ISia_zwGINzRvyQ'], {
      timeoutMs: TIMEOUT_MS,
    });
    const broker = new BrokerProcess({
      name: 'the service',
      command: process.execPath,
      args: [
        PROGRAM,
        config,
        `--data-dir=${join(work.path, 'data')}`,
        `--admin-port=${adminPort}`,
        `--set=listeners=PLAINTEXT://127.0.0.1:${port}`,
        `--set=odradek.workers=${workers}`,
        '--set=odradek.worker.port.step=1',
      ],
      env: { NOTIFY_SOCKET: socket },
      port,
      startTimeoutMs: TIMEOUT_MS,
    });
    broker.launch();
    t.after(() => broker.kill());
    assert.match((await received).stdout, /^READY=1$/m);
    assert.equal(await (await fetch(`http://127.0.0.1:${adminPort}/healthz`)).text(), 'ok\n');
    // As with KillMode=mixed, only the main process gets the signal.
    assert.equal((await broker.stop()).code, 0);
  });

test('the unit file is valid', async (t) => {
  if (toolOrSkip(t, 'systemd-analyze') === null) return;
  const unit = join(ROOT_DIRECTORY, 'deploy/odradek.service');
  const { stderr } = await run('systemd-analyze', ['verify', unit], { timeoutMs: TIMEOUT_MS });
  assert.doesNotMatch(stderr, /odradek/);
});
