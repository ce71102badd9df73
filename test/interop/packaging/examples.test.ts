// Runs the programs in examples/ and checks their output.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';

const TIMEOUT_MS = 60_000;

/**
 * Unsets the variable that the test runner passes to child processes, so that examples run as they would for
 * a user.
 */
const USER_ENV = { NODE_TEST_CONTEXT: undefined };

test('the embedded broker example serves kafkajs', async () => {
  const { stdout } = await run(process.execPath, [join('examples', 'embedded-broker.mjs')], {
    timeoutMs: TIMEOUT_MS,
    cwd: ROOT_DIRECTORY,
    env: USER_ENV,
  });
  assert.match(stdout, /^a broker listens on 127\.0\.0\.1:\d+$/m);
  for (const partition of [0, 1, 2]) {
    assert.match(stdout, new RegExp(`^partition ${partition} holds 3 records$`, 'm'));
  }
});

test('the example of a broker in a test file passes', async () => {
  const { stdout } = await run(process.execPath, ['--test', join('examples', 'broker-in-a-test.test.mjs')], {
    timeoutMs: TIMEOUT_MS,
    cwd: ROOT_DIRECTORY,
    env: USER_ENV,
  });
  assert.match(stdout, /pass 2\b/);
});
