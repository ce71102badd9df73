import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { nullLogger } from '../../src/base/logger.ts';
import type { Lane } from '../../src/gateway/workers/lanes.ts';
import type { RunOptions } from '../../src/gateway/workers/worker.ts';
import { WorkerOverloadError } from '../../src/gateway/workers/worker-error.ts';
import { POOL_LIMITS, type PoolLimits, WorkerPool } from '../../src/gateway/workers/worker-pool.ts';
import { NodeClock } from '../../src/io/node/clock.ts';
import { isRunning, NEEDS_PROC } from '../harness/gateway/processes.ts';
import type { Behavior, TEST_TASKS } from '../harness/gateway/test-tasks.ts';
import { eventually } from '../harness/wait.ts';
import { runWithFewDescriptors } from '../../src/io/testing/descriptor-limit.ts';

const SCRIPT = join(import.meta.dirname, '../harness/gateway/test-tasks.ts');
const MIB = 1 << 20;
const ALONE: Lane = { concurrency: 1, maxCpuMs: 600_000 };
const SHARED: Lane = { ...ALONE, concurrency: 8 };

type Run = (behavior: Behavior, options?: Partial<RunOptions>) => Promise<number>;

function startPool(t: TestContext, limits: Partial<PoolLimits> = {}): Run {
  const pool = new WorkerPool<typeof TEST_TASKS>({
    ...POOL_LIMITS,
    ...limits,
    script: SCRIPT,
    clock: new NodeClock({}),
    logger: nullLogger,
  });
  t.after(() => pool.close());
  return (behavior, options) => pool.run('behave', behavior, { lane: ALONE, ...options });
}

const never = (): Promise<void> => new Promise(() => undefined);

test(
  'a task that exceeds a budget fails, and neither a queued nor a concurrent one does',
  NEEDS_PROC,
  async (t) => {
    const run = startPool(t, {
      maxHeapBytes: 32 * MIB,
      maxWorkerBytes: 160 * MIB,
      maxTotalBytes: 1024 * MIB,
    });
    const failures = Promise.all([
      assert.rejects(run('spin', { lane: { ...ALONE, maxCpuMs: 100 } }), {
        code: 'TIME_LIMIT_EXCEEDED',
        message: 'The request exceeded its limit of 0.1 s of CPU time',
      }),
      assert.rejects(run('fill-heap'), { code: 'MEMORY_LIMIT_EXCEEDED', message: /32 MiB/ }),
      assert.rejects(run('fill-buffers'), { code: 'MEMORY_LIMIT_EXCEEDED', message: /160 MiB/ }),
      assert.rejects(run('throw'), { name: 'RangeError', message: 'thrown by the task' }),
      assert.rejects(run('exit'), { code: 'WORKER_FAILED' }),
    ]);
    await Promise.all([failures, run('return'), run('return', { lane: SHARED, onCall: () => failures })]);
  },
);

test('the largest worker is killed when all of them together exceed the limit', NEEDS_PROC, async (t) => {
  const run = startPool(t, { maxWorkerBytes: 1024 * MIB, maxTotalBytes: 200 * MIB, maxHostBytes: 0 });
  const failure = assert.rejects(run('fill-buffers'), {
    code: 'WORKER_FAILED',
    message: /too little memory/,
  });
  await run('return', { lane: SHARED, onCall: () => failure });
});

test('a task that runs alone is limited to the memory that the host leaves', NEEDS_PROC, async (t) => {
  const run = startPool(t, { maxWorkerBytes: 1024 * MIB, maxTotalBytes: 160 * MIB, maxHostBytes: 10 * MIB });
  await assert.rejects(run('fill-buffers'), { code: 'MEMORY_LIMIT_EXCEEDED', message: /150 MiB/ });
});

test("the host's memory counts toward the total, up to a limit", NEEDS_PROC, async (t) => {
  const ballast = Buffer.alloc(128 * MIB, 1);
  const run = (maxHostBytes: number, onCall: () => Promise<void>): Promise<number> =>
    startPool(t, { maxTotalBytes: ballast.length, maxHostBytes })('return', { onCall });
  await run(MIB, () => assert.rejects(run(ballast.length, never), WorkerOverloadError));
});

test('a task learns that a worker out of memory was reused, and can get a new one', NEEDS_PROC, async (t) => {
  const run = startPool(t, { maxWorkerBytes: 160 * MIB, maxTotalBytes: 1024 * MIB });
  await run('return');
  await assert.rejects(run('fill-buffers'), { wasWorkerReused: true });
  const replacedPid = await run('return');
  await assert.rejects(run('fill-buffers', { needsNewWorker: true }), { wasWorkerReused: false });
  await eventually('the idle worker has exited', () => !isRunning(replacedPid), { timeoutMs: 60_000 });
});

test('a host without free descriptors still measures its workers', NEEDS_PROC, () => {
  const program = `
    import { writeSync } from 'node:fs';
    import { Subprocess } from ${JSON.stringify(import.meta.resolve('../../src/io/process/subprocess.ts'))};
    const script = ${JSON.stringify(SCRIPT)};
    const worker = new Subprocess({ role: 'worker', script, maxHeapBytes: 2 ** 27, onMessage() {} });
    exhaustDescriptors();
    writeSync(1, JSON.stringify(worker.usage()));
    worker.kill();`;
  assert.match(runWithFewDescriptors(program), /"cpuMs":\d+,"memoryBytes":\d+/);
});

test('every thread of a busy background worker loses priority', NEEDS_PROC, async (t) => {
  const started = Promise.withResolvers<number>();
  const onCall = (pid: number): Promise<void> => Promise.resolve(started.resolve(pid));
  startPool(t)('spin', { lane: { ...ALONE, isBackground: true }, onCall }).catch(started.reject);
  const threads = readdirSync(`/proc/${await started.promise}/task`).map(Number);
  assert.ok(threads.length > 1);
  await eventually('the priority is lowered', () => threads.every((id) => getPriority(id) >= 10), {
    timeoutMs: 60_000,
  });
});

test('a task is not blamed for the limit of a worker that it shares', async (t) => {
  const run = startPool(t);
  const lane = { ...SHARED, maxCpuMs: 50 };
  const tasks = [run('return', { lane, onCall: never }), run('spin', { lane })];
  await Promise.all(
    tasks.map((task) => assert.rejects(task, { code: 'WORKER_FAILED', message: /shared limit/ })),
  );
});

test('canceling removes a queued task and kills one that keeps computing', async (t) => {
  const run = startPool(t);
  const controller = new AbortController();
  const options = { signal: controller.signal, onCall: () => Promise.resolve(controller.abort()) };
  const tasks = [run('spin', options), run('spin', options)];
  await Promise.all(tasks.map((task) => assert.rejects(task, { name: 'AbortError' })));
});

test(
  'users take turns in a bounded queue, and lanes reuse a worker until it idles out',
  NEEDS_PROC,
  async (t) => {
    const run = startPool(t, { maxQueuedTasks: 6, maxIdleMs: 200 });
    const order: string[] = [];
    const runAs = (user: string): Promise<number> =>
      run('return', { user, onCall: () => Promise.resolve(order.push(user)) });
    const tasks = ['a', 'a', 'a', 'a'].map(runAs);
    await assert.rejects(runAs('a'), { code: 'WORKERS_BUSY' });
    const pids = await Promise.all([...tasks, runAs('b')]);
    assert.deepEqual(order, ['a', 'a', 'b', 'a', 'a']);
    const pid = await run('return', { lane: SHARED });
    assert.deepEqual(new Set(pids), new Set([pid]));
    await eventually('the idle worker exits', () => !isRunning(pid), { timeoutMs: 10_000 });
  },
);

test('a task does not wait for a worker indefinitely', async (t) => {
  const run = startPool(t, { maxQueuedMs: 10 });
  run('return', { onCall: never }).catch(() => undefined);
  await assert.rejects(run('return'), { code: 'WORKERS_BUSY' });
});
