// How an embedded broker affects process exit, and what it cleans up.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Broker } from '../../src/index.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { run } from '../harness/run.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';

const IMPLEMENTATIONS = ['addon', 'portable'] as const;
const TIMEOUT_MS = 30_000;
const ENTRY = pathToFileURL(join(ROOT_DIRECTORY, 'dist/index.mjs')).href;

/** Runs a module in a child process with `TMPDIR` set to `directory`. */
function runModule(code: string, directory: string): Promise<{ readonly stdout: string }> {
  const module = `import { Broker } from ${JSON.stringify(ENTRY)};\n${code}`;
  return run(process.execPath, ['--input-type=module', '-e', module], {
    timeoutMs: TIMEOUT_MS,
    env: { TMPDIR: directory, NODE_TEST_CONTEXT: undefined },
  });
}

for (const io of IMPLEMENTATIONS) {
  const start = `await Broker.start({ settings: { 'odradek.io': '${io}' }, topics: ['orders'] })`;

  test(`an unclosed broker lets the process exit and removes its directory (${io})`, async (t) => {
    const directory = temporaryDirectory('forgotten');
    t.after(directory.remove);
    const { stdout } = await runModule(
      `const broker = ${start};
      await broker.produce('orders', 'one');
      console.log((await broker.records('orders')).length, broker.dataDirectory);`,
      directory.path,
    );
    assert.match(stdout, new RegExp(`^1 ${directory.path}/`));
    assert.deepEqual(readdirSync(directory.path), []);
  });

  test(`a broker keeps serving while something else keeps the process alive (${io})`, async (t) => {
    const directory = temporaryDirectory('serves');
    t.after(directory.remove);
    const { stdout } = await runModule(
      `import { connect } from 'node:net';
      const { port } = ${start};
      setTimeout(() => {
        const socket = connect(port, '127.0.0.1', () => {
          console.log('connected');
          socket.destroy();
        });
      }, 500);`,
      directory.path,
    );
    assert.equal(stdout, 'connected\n');
  });

  test(`process.exit also removes the directory (${io})`, async (t) => {
    const directory = temporaryDirectory('exits');
    t.after(directory.remove);
    await runModule(`${start}; process.exit();`, directory.path);
    assert.deepEqual(readdirSync(directory.path), []);
  });
}

test('a broker on an explicit port keeps the process alive', async (t) => {
  const directory = temporaryDirectory('server');
  t.after(directory.remove);
  const port = await freePort();
  // Neither a signal handler nor an unref'd timer keeps a process alive, so the signal is sent and handled
  // only if the broker keeps the process alive.
  const { stdout } = await runModule(
    `const broker = await Broker.start({ port: ${port} });
    process.once('SIGTERM', () => {
      console.log('received SIGTERM');
      broker.close();
    });
    setTimeout(() => process.kill(process.pid, 'SIGTERM'), 1500).unref();`,
    directory.path,
  );
  assert.equal(stdout, 'received SIGTERM\n');
  assert.deepEqual(readdirSync(directory.path), []);
});

test('keepAlive, ref and unref control whether the process stays alive', async (t) => {
  const directory = temporaryDirectory('references');
  t.after(directory.remove);
  const { stdout } = await runModule(
    `const first = await Broker.start({ keepAlive: true });
    const second = await Broker.start({ port: ${await freePort()}, keepAlive: false });
    second.ref();
    setTimeout(() => {
      console.log('alive');
      first.unref();
      second.unref();
      setTimeout(() => console.log('still alive'), 30_000).unref();
    }, 300).unref();`,
    directory.path,
  );
  assert.equal(stdout, 'alive\n');
});

for (const io of IMPLEMENTATIONS)
  test(`close finishes promptly despite clients that poll, write and reconnect (${io})`, async (t) => {
    const broker = await Broker.start({ topics: ['orders'], settings: { 'odradek.io': io } });
    const program = join(ROOT_DIRECTORY, 'test/embedded/busy-clients.ts');
    const clients = spawn(process.execPath, [program, broker.bootstrapServers], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.after(async () => {
      clients.kill('SIGKILL');
      await broker.close();
    });
    // A client that never finishes its request.
    const stuck = connect(broker.port, '127.0.0.1', () => stuck.write(Buffer.from([0, 0, 1, 0, 0])));
    stuck.on('error', () => undefined);
    await once(clients.stdout, 'data');
    const startedMs = performance.now();
    await Promise.all([broker.close(), broker.close()]);
    const elapsedMs = performance.now() - startedMs;
    assert.ok(elapsedMs < 4_000, `close took ${elapsedMs} ms`);
    assert.equal(existsSync(broker.dataDirectory), false);
  });

test('a broker is an async disposable', async () => {
  const broker = await Broker.start();
  await broker[Symbol.asyncDispose]();
  assert.equal(existsSync(broker.dataDirectory), false);
  await assert.rejects(broker.produce('orders', 'late'), { code: 'CLOSED' });
});
