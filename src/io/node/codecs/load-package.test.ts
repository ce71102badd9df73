import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runWithFewDescriptors } from '../../testing/descriptor-limit.ts';

const NEEDS_SHELL = { skip: process.platform === 'win32' && 'requires ulimit' };

test('a codec that cannot be loaded fails the job, and is loaded for a later one', NEEDS_SHELL, () => {
  const script = `
    import { closeSync, writeSync } from 'node:fs';
    import { decompressRaw } from ${JSON.stringify(import.meta.resolve('./snappy-xerial.ts'))};
    const block = Buffer.from([1, 0, 0x61]);
    const run = () =>
      decompressRaw(block, 1, (error, output) => writeSync(1, (output ?? error.message) + ';'));
    const descriptors = exhaustDescriptors();
    run();
    for (const descriptor of descriptors) closeSync(descriptor);
    run();`;
  assert.equal(runWithFewDescriptors(script), 'cannot load package snappy;a;');
});
