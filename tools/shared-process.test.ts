import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { run } from '../test/harness/run.ts';
import { temporaryDirectory } from '../test/harness/temporary.ts';

const url = (path: string) => new URL(path, import.meta.url).href;
const IMPORTS = `
  import assert from 'node:assert/strict';
  import { after, beforeEach, test } from 'node:test';
  import { nullLogger } from '${url('../src/base/logger.ts')}';
  import { expectErrors } from '${url('../test/harness/error-guard.ts')}';`;
const FILES = {
  'declares.mjs': `expectErrors(/x/); beforeEach(() => globalThis.hooks = (globalThis.hooks ?? 0) + 1);
    test('a', () => nullLogger.error('x'));`,
  'does-not-declare.mjs': `test('b', () => nullLogger.error('x'));`,
  'does-not-load.mjs': `throw new Error('x');`,
  'logs-in-a-hook.mjs': `test('c', () => {}); after(() => nullLogger.error('x'));`,
  'throws-in-a-hook.mjs': `test('d', () => {}); after(() => assert.fail());`,
  'awaits.mjs': `await import('node:zlib'); test('e', () => assert.equal(globalThis.hooks, 1));`,
};

/** Runs the files in one process, which must fail, and returns the TAP output. */
async function runFailing(t: TestContext, files: Record<string, string>, entry = 'all.mjs'): Promise<string> {
  const { path, remove } = temporaryDirectory('shared');
  t.after(remove);
  for (const [name, source] of Object.entries(files)) writeFileSync(join(path, name), IMPORTS + source);
  const call = `runFiles(${JSON.stringify(path)}, ${JSON.stringify(Object.keys(files))})`;
  writeFileSync(join(path, 'all.mjs'), `import { runFiles } from '${url('shared-process.ts')}'; ${call}`);
  const { stdout } = await run(
    process.execPath,
    [`--import=${url('test-setup.mjs')}`, '--test', '--test-reporter=tap', join(path, entry)],
    { timeoutMs: 30_000, expectCodes: [1], env: { NODE_TEST_CONTEXT: undefined } },
  );
  return stdout;
}

test('files that share a process keep their hooks, expected errors and failures to themselves', async (t) => {
  const stdout = await runFailing(t, FILES);
  assert.deepEqual(stdout.match(/(?<=^ {4})(not )?ok \d .*/gm), [
    'ok 1 - declares.mjs',
    'not ok 2 - does-not-declare.mjs',
    'not ok 3 - does-not-load.mjs',
    'not ok 4 - logs-in-a-hook.mjs',
    'not ok 5 - throws-in-a-hook.mjs',
    'ok 6 - awaits.mjs',
  ]);
  assert.match(stdout, /^# tests 6$/m);
});

test('a process that exits early fails and names the files that it skipped', async (t) => {
  const files = { 'exits.mjs': `test('a', () => process.exit(0));`, 'skipped.mjs': `test('b', () => {});` };
  assert.match(await runFailing(t, files), /finished: exits.mjs, skipped.mjs/);
});

test('a file with its own process fails if it exits early', async (t) => {
  for (const source of [`test('a', () => {}); test('b', () => process.exit(0));`, 'process.exit(0);'])
    assert.match(await runFailing(t, { 'exits.mjs': source }, 'exits.mjs'), /before its tests had finished/);
});
