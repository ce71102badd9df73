import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { ROOT_DIRECTORY } from './environment.ts';
import { run } from './run.ts';
import { temporaryDirectory } from './temporary.ts';
import { eventually } from './wait.ts';

const url = (path: string) => pathToFileURL(join(ROOT_DIRECTORY, path)).href;

const GUARDED_TESTS = `
  import nodeAssert from 'node:assert/strict';
  import { after, test } from 'node:test';
  import { assert } from '${url('src/base/assert.ts')}';
  import { nullLogger } from '${url('src/base/logger.ts')}';
  import { expectErrors, reportOutputLine } from '${url('test/harness/error-guard.ts')}';
  test('declared', async (t) => {
    expectErrors(/disk failed/);
    await t.test('in a subtest', () => nullLogger.error('disk failed'));
  });
  test('declared by another test', () => nullLogger.child({}).error('disk failed'));
  test('swallowed assertion', () => { try { assert(false, 'bug'); } catch {} });
  test('asserted assertion', () => nodeAssert.throws(() => assert(false, 'bug'), /bug/));
  test('broker process', () => reportOutputLine('node 1', '{"level":"error","message":"x"}'));
  test('warning', () => nullLogger.warn('slow', { error: new Error('timed out') }));
  test('bug in a warning', () => nullLogger.warn('retrying', { error: new TypeError('x') }));
  test('bug as a cause', () =>
    nullLogger.debug('closed', { error: new Error('failed', { cause: new RangeError('x') }) }));
  test('bug as text', () => nullLogger.info('closed', { detail: String(new ReferenceError('x')) }));
  test('bug in a process', () => reportOutputLine('node 1', '{"level":"warn","error":"TypeError: x"}'));
  test('declared by code', () => {
    expectErrors('log.offline', { event: 'log_dir.failed', matching: /EIO/ });
    nullLogger.error('x', { event: 'log.offline' });
    nullLogger.error('x', { event: 'log_dir.failed', error: 'EIO' });
    nullLogger.error('x', { event: 'logger.repeats_suppressed', suppressedEvent: 'log.offline' });
    reportOutputLine('node 1', '{"level":"error","event":"log.offline"}');
  });
  test('another code', () => {
    expectErrors('log.offline');
    nullLogger.error('log.offline', { event: 'log.read_failed' });
  });
  test('another cause', () => {
    expectErrors({ event: 'log_dir.failed', matching: /EIO/ });
    nullLogger.error('x', { event: 'log_dir.failed', error: 'ENOENT' });
  });
  after(() => nullLogger.error('shutdown failed'));
`;

test('an undeclared error log, a logged bug or a swallowed assertion failure fails its test', async (t) => {
  const directory = temporaryDirectory('guard');
  t.after(directory.remove);
  const file = join(directory.path, 'guarded.test.mjs');
  writeFileSync(file, GUARDED_TESTS);
  const { stdout } = await run(
    process.execPath,
    [`--import=${url('tools/test-setup.mjs')}`, '--test', '--test-reporter=tap', file],
    { timeoutMs: 30_000, expectCodes: [1], env: { NODE_TEST_CONTEXT: undefined } },
  );
  assert.deepEqual(stdout.match(/^(not )?ok ([1-9]|1[0-3]) .*/gm), [
    'ok 1 - declared',
    'not ok 2 - declared by another test',
    'not ok 3 - swallowed assertion',
    'ok 4 - asserted assertion',
    'not ok 5 - broker process',
    'ok 6 - warning',
    'not ok 7 - bug in a warning',
    'not ok 8 - bug as a cause',
    'not ok 9 - bug as text',
    'not ok 10 - bug in a process',
    'ok 11 - declared by code',
    'not ok 12 - another code',
    'not ok 13 - another cause',
  ]);
  assert.match(stdout, /^not ok 14 [^]*Error log: shutdown failed/m);
});

test('eventually retries an error, but not a failed assertion', async () => {
  let calls = 0;
  const probe = (): boolean => {
    if (++calls === 1) throw new Error('connection refused');
    assert.ok(calls > 2, 'a record is lost');
    return true;
  };
  await assert.rejects(eventually('a probe', probe, { timeoutMs: 5_000, intervalMs: 1 }), /a record is lost/);
});
