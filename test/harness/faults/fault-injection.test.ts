import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { test } from 'node:test';
import { toolOrSkip } from '../environment.ts';
import { FaultInjection } from './fault-injection.ts';

const FAULT = { calls: 'getpriority', action: 'error=EIO' };
/** Calls getpriority in a loop and exits on the first error. */
const PROGRAM = `
  fs.writeSync(1, 'ready');
  try {
    for (const end = Date.now() + 60_000; Date.now() < end; ) os.getPriority();
  } catch {
    process.reallyExit(7);
  }`;

test('attach succeeds if the fault kills the process immediately, and fails if the process has already exited', async (t) => {
  const strace = toolOrSkip(t, 'strace');
  if (strace === null) return;
  const child = spawn(process.execPath, ['-e', PROGRAM], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  await once(child.stdout, 'data');
  const injection = await FaultInjection.attach(strace, child.pid ?? 0, FAULT);
  assert.deepEqual(await exited, [7, null]);
  await injection.detach();
  await assert.rejects(FaultInjection.attach(strace, child.pid ?? 0, FAULT), /is not running/);
});
