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
