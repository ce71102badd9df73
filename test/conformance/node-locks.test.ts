import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { createPorts } from '../../src/io/node/ports.ts';

const IMPLEMENTATIONS = ['addon', 'portable'] as const;
const addonUnavailableReason = loadAddon().reason;
const hasPython = spawnSync('python3', ['-c', 'import fcntl']).status === 0;
// Takes the same kind of lock as Java's FileLock and holds it until stdin is closed.
const PYTHON_LOCK_SCRIPT = `
import fcntl, sys
lock = open(sys.argv[1], 'r+')
fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
print('held', flush=True)
sys.stdin.read()
`;

for (const holder of IMPLEMENTATIONS) {
  for (const contender of IMPLEMENTATIONS) {
    const skip =
      addonUnavailableReason !== null && (holder === 'addon' || contender === 'addon')
        ? `no addon: ${addonUnavailableReason}`
        : false;
    test(
      `a lock held by one process (${holder}) excludes another (${contender}), and on Linux the error names the holder`,
      { skip },
      (context) =>
        withLockPath(context, async (path) => {
          const script = join(import.meta.dirname, 'support/hold-lock.ts');
          const child = await waitForLock(context, spawn(process.execPath, [script, holder, path]));
          const { disk } = createPorts({ prefer: contender });
          assert.throws(() => disk.lock(path), lockedBy(child));
          assert.throws(() => disk.lock(path), lockedBy(child), 'a failed attempt does not release the lock');
          child.kill('SIGKILL');
          await once(child, 'exit');
          disk.lock(path).release();
          assert.equal(fs.statSync(path).size, 0, 'the file stays empty');
          assert.deepEqual(fs.readdirSync(join(path, '..')), ['.lock'], 'no other files are left behind');
        }),
    );
  }
}

for (const contender of IMPLEMENTATIONS) {
  const skip = !hasPython
    ? 'needs python3'
    : contender === 'addon' && addonUnavailableReason !== null
      ? `no addon: ${addonUnavailableReason}`
      : false;
  test(
    `the ${contender} lock and the fcntl lock used by Apache Kafka are mutually exclusive`,
    { skip },
    (context) =>
      withLockPath(context, async (path) => {
        fs.writeFileSync(path, '');
        const child = await waitForLock(context, spawn('python3', ['-c', PYTHON_LOCK_SCRIPT, path]));
        const { disk } = createPorts({ prefer: contender });
        assert.throws(() => disk.lock(path), lockedBy(child));
        child.stdin?.end();
        await once(child, 'exit');
        const lock = disk.lock(path);
        assert.throws(() => disk.lock(path), {
          code: 'ELOCKED',
          message: new RegExp(`this process \\(PID ${process.pid}\\)`),
        });
        const second = spawnSync('python3', ['-c', PYTHON_LOCK_SCRIPT, path], {
          encoding: 'utf8',
          input: '',
        });
        assert.notEqual(second.status, 0);
        assert.match(second.stderr, /BlockingIOError|Resource temporarily unavailable/);
        lock.release();
        assert.equal(spawnSync('python3', ['-c', PYTHON_LOCK_SCRIPT, path], { input: '' }).status, 0);
      }),
  );
}

/** The subset of `TestContext` that the helpers need. */
interface Context {
  after(callback: () => void): void;
}

function lockedBy(child: ChildProcess): (error: Error & { code?: string }) => boolean {
  return (error) => {
    assert.equal(error.code, 'ELOCKED');
    if (process.platform === 'linux') assert.match(error.message, new RegExp(`process ${child.pid}\\b`));
    return true;
  };
}

/** Waits until the child process reports that it holds the lock. */
async function waitForLock(context: Context, child: ChildProcess): Promise<ChildProcess> {
  context.after(() => void child.kill('SIGKILL'));
  child.stderr?.pipe(process.stderr);
  assert.ok(child.stdout !== null);
  const [output] = (await once(child.stdout, 'data')) as [Buffer];
  assert.match(String(output), /^held/);
  return child;
}

async function withLockPath(context: Context, body: (path: string) => Promise<void>): Promise<void> {
  const directory = fs.mkdtempSync(join(tmpdir(), 'odradek-lock-'));
  context.after(() => fs.rmSync(directory, { recursive: true, force: true }));
  await body(join(directory, '.lock'));
}
