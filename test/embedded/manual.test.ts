// Runs the examples in docs/getting-started/embedding.md.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { run } from '../harness/run.ts';

test('the code blocks in docs/getting-started/embedding.md run as one program', async () => {
  const page = readFileSync(join(ROOT_DIRECTORY, 'docs/getting-started/embedding.md'), 'utf8');
  const blocks = [...page.matchAll(/^```js\n(.*?)^```$/gms)].map(([, block]) => block);
  assert.ok(blocks.length >= 5, 'the page contains at least five examples');
  const { stdout } = await run(process.execPath, ['--input-type=module', '-e', blocks.join('\n')], {
    timeoutMs: 60_000,
    cwd: ROOT_DIRECTORY,
    env: { NODE_TEST_CONTEXT: undefined, KAFKAJS_NO_PARTITIONER_WARNING: '1' },
  });
  assert.match(stdout, /^3 a-1$/m);
  assert.match(stdout, /pass 1\b/);
});
