import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { KillablePorts } from '../../src/io/killable-ports.ts';
import { PARTIAL_SUFFIX } from '../../src/io/node/object-store/directory-tree.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import type { DirectoryStoreConfig } from '../../src/io/object-store.ts';
import { run } from '../harness/run.ts';
import { eventually } from '../harness/wait.ts';
import { objectStoreSuite } from './suites/object-store.ts';
import { openStore, realFiles } from './support/object-store-env.ts';

const CONTENT = Buffer.from('content');
const ON_LINUX = { skip: process.platform !== 'linux' };
const WAIT = { timeoutMs: 10_000 };

function createRoot(t: TestContext, parent = tmpdir()): DirectoryStoreConfig {
  const root = mkdtempSync(join(parent, 'odradek-store-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  return { kind: 'directory', root };
}

/** Opening a FIFO blocks its thread, as a hung mount does. */
function createHungRoot(t: TestContext): DirectoryStoreConfig {
  const config = createRoot(t);
  execFileSync('mkfifo', [join(config.root, 'hung')]);
  return config;
}

function runSuite(t: TestContext, config: DirectoryStoreConfig): Promise<void> {
  const create = (key: string): void => {
    mkdirSync(dirname(join(config.root, key)), { recursive: true });
    writeFileSync(join(config.root, key), '');
  };
  return objectStoreSuite(t, {
    ...realFiles(t),
    store: openStore(t, config),
    populate: (keys) => keys.forEach(create),
    abandonUpload: (key) => create(`${key}~0${PARTIAL_SUFFIX}`),
    countPartialUploads: () => globSync(`**/*${PARTIAL_SUFFIX}`, { cwd: config.root }).length,
  });
}

test('directory store', (t) => runSuite(t, createRoot(t)));

test('directory store on another file system', ON_LINUX, (t) => runSuite(t, createRoot(t, '/dev/shm')));

test('directory store without the addon', (t) => {
  const setting = process.env['ODRADEK_ADDON'] ?? '';
  process.env['ODRADEK_ADDON'] = 'off';
  t.after(() => {
    process.env['ODRADEK_ADDON'] = setting;
  });
  return runSuite(t, createRoot(t));
});

test('the root is neither created nor escaped', async (t) => {
  const parent = createRoot(t).root;
  const root = join(parent, 'root');
  const store = openStore(t, { kind: 'directory', root });
  const failAll = (key: string, code: string): Promise<unknown> => {
    const calls = [
      store.put(key, CONTENT),
      store.get(key),
      store.delete(key),
      store.list(key),
      store.abortUploads(key),
    ];
    return Promise.all(calls.map((call) => assert.rejects(call, { code, message: /\/root/ })));
  };
  await failAll('a/b', 'no-bucket');
  mkdirSync(root);
  for (const key of ['../x', 'a/../../x', `${parent}/x`, './x', 'a//x', 'a\0/x'])
    await failAll(key, 'denied');
  assert.deepEqual(readdirSync(parent, { recursive: true }), ['root']);
});

test(
  "a broker's first write closes the root to other users, unless all users share it",
  ON_LINUX,
  async (t) => {
    for (const [before, after] of [
      [0o755, 0o750],
      [0o1777, 0o1777],
    ] as const) {
      const config = createRoot(t);
      chmodSync(config.root, before);
      await openStore(t, config).put('probe', CONTENT);
      const store = openStore(t, { ...config, restrictsAccess: true });
      await store.list('');
      assert.equal(statSync(config.root).mode & 0o7777, before);
      await store.put('a/b', CONTENT);
      assert.equal(statSync(config.root).mode & 0o7777, after);
    }
  },
);

test('processes that put and delete in one directory lose no object and leave no directory', async (t) => {
  const config = createRoot(t);
  const churn = async (key: string): Promise<void> => {
    const store = openStore(t, config);
    for (let round = 0; round < 50; round++) {
      await store.put(key, CONTENT);
      assert.deepEqual(readFileSync(join(config.root, key)), CONTENT);
      await store.delete(key);
    }
  };
  await Promise.all(['a/b/c/1', 'a/b/c/2'].map(churn));
  assert.deepEqual(readdirSync(config.root), []);
});

test(
  'hung operations time out without occupying our threads, and the store recovers',
  ON_LINUX,
  async (t) => {
    const config = createHungRoot(t);
    const store = openStore(t, config, { timeouts: { hungMs: 3000 } });
    const error = { code: 'unavailable', message: /hung timed out/ };
    const failures = Promise.all(Array.from({ length: 40 }, () => assert.rejects(store.get('hung'), error)));
    await store.put('key', CONTENT);
    assert.equal(await Promise.race([failures, stat(config.root).then(() => 'first')]), 'first');
    await failures;
    assert.deepEqual(await eventually('a read succeeds', () => store.get('key'), WAIT), CONTENT);
  },
);

test('the worker starts on demand and is replaced after a crash', ON_LINUX, async (t) => {
  const store = openStore(t, createHungRoot(t));
  assert.equal(store.port.workerPid, undefined);
  const pending = store.get('hung');
  process.kill(Number(store.port.workerPid), 'SIGKILL');
  await assert.rejects(pending, { code: 'unavailable', message: /stopped unexpectedly/ });
  await eventually('a listing succeeds', () => store.list(''), WAIT);
});

test('a frozen worker is killed', ON_LINUX, async (t) => {
  const store = openStore(t, createHungRoot(t), { timeouts: { silentMs: 100 } });
  const pending = store.get('hung');
  const pid = Number(store.port.workerPid);
  process.kill(pid, 'SIGSTOP');
  await assert.rejects(pending, { code: 'unavailable', message: /stopped responding/ });
  await eventually('the worker exits', () => !existsSync(`/proc/${pid}`), WAIT);
});

test('a hung background store lets the process exit, and its worker exits too', ON_LINUX, async (t) => {
  const program = `
    import { createPorts } from '${import.meta.resolve('../../src/io/node/ports.ts')}';
    const store = createPorts({ background: true }).openObjectStore(${JSON.stringify(createHungRoot(t))});
    const timer = setInterval(() => {}, 1000);
    store.get('hung', null, () => process.exit(1));
    store.list('', '', () => clearInterval(timer));
    process.stdout.write(String(store.workerPid));`;
  const { stdout } = await run(process.execPath, ['--input-type=module', '-e', program], WAIT);
  assert.match(stdout, /^\d+$/);
  await eventually('the worker exits', () => !existsSync(`/proc/${stdout}/exe`), WAIT);
});

test('killing a node closes its store and drops the callbacks', async (t) => {
  const config = createRoot(t);
  const store = openStore(t, config);
  const ports = new KillablePorts({ ...createPorts(), openObjectStore: () => store.port });
  ports.openObjectStore(config).list('', '', () => assert.fail('the node is dead'));
  const pending = store.list('');
  ports.kill(() => undefined);
  await assert.rejects(pending, { code: 'canceled' });
});
