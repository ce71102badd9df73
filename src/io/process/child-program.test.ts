import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChildProgram, type ExitStatus } from './child-program.ts';

test('a spawn error that Node throws is reported as an exit', async () => {
  const { promise, resolve } = Promise.withResolvers<ExitStatus>();
  // Fails with E2BIG, which Node treats like ENOMEM.
  const args = ['x'.repeat(4 << 20)];
  const child = new ChildProgram({ args, environment: {}, onMessage: () => undefined, onExit: resolve });
  child.send('start');
  child.kill();
  assert.deepEqual([child.pid, await promise], [0, { code: null, signal: null }]);
});
