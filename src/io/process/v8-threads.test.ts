import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadAddon } from '../node/addon/loader.ts';

/** Linux's `SCHED_BATCH` policy, under which a thread does not preempt others when it wakes. */
const SCHED_BATCH = 3;

/** Child process that prints the name, niceness and scheduling policy of each of its threads. */
const PROGRAM = `
  import { readdirSync, readFileSync } from 'node:fs';
  import { getPriority } from 'node:os';
  const { deprioritizeV8Threads } = await import(process.argv[1]);
  const lowered = deprioritizeV8Threads();
  const threads = process.platform === 'linux' ? readdirSync('/proc/self/task') : [];
  const name = (thread) => Number(thread) === process.pid ? 'loop' : readFileSync('/proc/self/task/' + thread + '/comm', 'utf8').trim();
  // The policy is the 41st field; the name before the third field may contain spaces.
  const policy = (thread) => Number(readFileSync('/proc/self/task/' + thread + '/stat', 'utf8').split(') ').at(-1).split(' ')[38]);
  console.log(JSON.stringify({ lowered, threads: threads.map((thread) => [name(thread), getPriority(Number(thread)), policy(thread)]) }));
`;

test('V8 threads use batch scheduling and keep the same niceness as the event loop', () => {
  const module = join(import.meta.dirname, 'v8-threads.ts');
  const command = [process.execPath, '--input-type=module', '-e', PROGRAM, module];
  const output = execFileSync('nice', ['-n', '3', ...command], { encoding: 'utf8' });
  const { lowered, threads } = JSON.parse(output) as { lowered: number; threads: [string, number, number][] };

  const workers = threads.filter(([name]) => name === 'node-V8Worker');
  // The event loop waits for them at the end of a GC, so they must not lose priority to other processes.
  for (const [, niceness] of workers) assert.equal(niceness, Math.min(getPriority() + 3, 19));
  const policies = threads.map(([name, , policy]) => [name === 'node-V8Worker', policy]);
  const hasAddon = loadAddon().binding !== null;
  for (const [isV8Thread, policy] of policies) assert.equal(policy, isV8Thread && hasAddon ? SCHED_BATCH : 0);
  assert.equal(lowered, hasAddon ? workers.length : 0);
  if (process.platform === 'linux') assert.ok(workers.length > 0, JSON.stringify(threads));
});
