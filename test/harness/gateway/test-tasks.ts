/** A worker's entry point with tasks that exceed each budget. */
import type { TaskContext } from '../../../src/gateway/workers/messages.ts';
import { serveTasks } from '../../../src/gateway/workers/serve-tasks.ts';

export type Behavior = 'return' | 'throw' | 'exit' | 'spin' | 'fill-heap' | 'fill-buffers';

/** Calls the pool's `onCall` first, and returns the process ID. */
async function behave(behavior: Behavior, { call }: TaskContext): Promise<number> {
  await call(process.pid);
  if (behavior === 'return') return process.pid;
  if (behavior === 'throw') throw new RangeError('thrown by the task');
  if (behavior === 'exit') process.exit(3);
  const retained: unknown[] = [];
  for (;;) {
    if (behavior === 'fill-heap') retained.push(Array.from({ length: 100_000 }).fill(0.5));
    if (behavior === 'fill-buffers' && retained.length < 300) retained.push(Buffer.alloc(1 << 20, 1));
  }
}

export const TEST_TASKS = { behave: () => Promise.resolve(behave) };

serveTasks(TEST_TASKS);
