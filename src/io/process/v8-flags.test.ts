import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';

/** Prints whether the flags changed. The version tag includes a hash of them. */
const PROGRAM = `
  import { cachedDataVersionTag } from 'node:v8';
  const { tuneV8 } = await import(process.argv[1]);
  const before = cachedDataVersionTag();
  tuneV8();
  console.log(cachedDataVersionTag() !== before);
`;

test('the V8 flags are set, and this version of V8 recognizes them', () => {
  const module = join(import.meta.dirname, 'v8-flags.ts');
  const args = ['--no-warnings', '--input-type=module', '-e', PROGRAM, module];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual({ stdout, stderr }, { stdout: 'true\n', stderr: '' });
});
