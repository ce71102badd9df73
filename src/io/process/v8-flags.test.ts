import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';

/** Prints whether the flags changed, and the size of a slab. The version tag includes a hash of the flags. */
const PROGRAM = `
  import { cachedDataVersionTag } from 'node:v8';
  const { tuneV8 } = await import(process.argv[1]);
  const before = cachedDataVersionTag();
  tuneV8();
  // Use up the current slab.
  const buffers = Array.from({ length: 100 }, () => Buffer.allocUnsafe(1024));
  console.log(cachedDataVersionTag() !== before, Math.floor(buffers.at(-1).buffer.byteLength / 1024));
`;

test('buffer slabs shrink to 8 KiB, and this version of V8 recognizes the flags', () => {
  const module = join(import.meta.dirname, 'v8-flags.ts');
  const args = ['--no-warnings', '--input-type=module', '-e', PROGRAM, module];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual({ stdout, stderr }, { stdout: 'true 8\n', stderr: '' });
});

/**
 * Optimized code depends on the shape of an object that then dies. Flattening a concatenated string inside
 * `utf8Write` triggers a full GC, which deoptimizes the caller.
 */
const DEOPTIMIZING_PROGRAM = `
  (await import(process.argv[1])).createPorts({ prefer: 'portable', background: true });
  const buffer = Buffer.allocUnsafeSlow(100);
  const write = (object, text) => (object === null ? 0 : object.value) + buffer.utf8Write(text, 0, 50);
  (() => {
    const object = new (class { value = 1 })();
    %PrepareFunctionForOptimization(write);
    for (let i = 0; i < 300; i++) write(object, 'a') + write(null, 'a');
    %OptimizeFunctionOnNextCall(write);
    write(object, 'a');
  })();
  const large = 'x'.repeat(4 << 20);
  let writtenBytes = 0;
  for (let i = 0; i < 20; i++) writtenBytes += write(null, large + i);
  console.log(writtenBytes);
`;

test('a process that has created its ports survives a deoptimization during a Buffer call', () => {
  const flags = ['--allow-natives-syntax', '--gc-global', '--no-incremental-marking', '--no-warnings'];
  const module = join(import.meta.dirname, '../node/ports.ts');
  const args = [...flags, '--input-type=module', '-e', DEOPTIMIZING_PROGRAM, module];
  const { stdout, signal } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual({ stdout, signal }, { stdout: '1000\n', signal: null });
});

/** Returns the version tag, which includes a hash of the flags, at the exit of a Node process. */
function versionTagAtExit(args: readonly string[]): string {
  const preload = `
    import { cachedDataVersionTag } from 'node:v8';
    process.once('exit', () => console.error(cachedDataVersionTag()));
  `;
  const flags = ['--no-warnings', '--import', `data:text/javascript,${encodeURIComponent(preload)}`];
  return spawnSync(process.execPath, [...flags, ...args], { encoding: 'utf8' }).stderr;
}

test('the CLI and the subprocesses disable fast API calls', () => {
  const expected = versionTagAtExit(['--no-turbo-fast-api-calls', '-e', '']);
  assert.notEqual(versionTagAtExit(['-e', '']), expected);
  // The subprocesses exit at once, because they have no IPC channel.
  for (const [file, arg] of [
    ['cli/main.ts', '--version'],
    ['gateway/main.ts', 'worker'],
    ['io/node/object-store/worker-main.ts', 'remote-storage'],
  ] as const)
    assert.equal(versionTagAtExit([join(import.meta.dirname, '../..', file), arg]), expected, file);
});
