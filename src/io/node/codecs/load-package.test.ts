import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

const NEEDS_SHELL = { skip: process.platform === 'win32' && 'requires ulimit' };

test('a codec that cannot be loaded fails the job, and is loaded for a later one', NEEDS_SHELL, () => {
  const script = `
    import { closeSync, openSync, writeSync } from 'node:fs';
    import { decompressRaw } from ${JSON.stringify(import.meta.resolve('./snappy-xerial.ts'))};
    const block = Buffer.from([1, 0, 0x61]);
    const run = () =>
      decompressRaw(block, 1, (error, output) => writeSync(1, (output ?? error.message) + ';'));
    const descriptors = [];
    try {
      for (;;) descriptors.push(openSync('/dev/null'));
    } catch {
      run();
    }
    for (const descriptor of descriptors) closeSync(descriptor);
    run();`;
  const args = ['-c', 'ulimit -n 64 && exec "$0" --input-type=module -e "$1"', process.execPath, script];
  assert.equal(execFileSync('sh', args, { encoding: 'utf8' }), 'cannot load package snappy;a;');
});
