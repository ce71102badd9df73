import { readdirSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { loadAddon } from '../node/addon/loader.ts';

const TASK_DIRECTORY = '/proc/self/task';
const V8_THREAD_NAME = 'node-V8Worker';

/**
 * Prevents V8's compiler and GC threads from preempting the event loop when it wakes them, since clients are
 * waiting on the event loop. Their niceness is unchanged, because the event loop waits for them at the end of
 * a GC (ADR 43). The threads are identified by name. Has no effect if they are unnamed, outside Linux, or
 * without the addon.
 * @returns the number of threads changed
 */
export function deprioritizeV8Threads(): number {
  const { binding } = loadAddon();
  let count = 0;
  if (binding === null) return count;
  try {
    for (const thread of readdirSync(TASK_DIRECTORY)) {
      if (readFileSync(`${TASK_DIRECTORY}/${thread}/comm`, 'utf8').trim() !== V8_THREAD_NAME) continue;
      if (binding.threadYields(Number(thread), getPriority()) === 0) count++;
    }
  } catch {
    // /proc is missing or inaccessible. Leaving the threads unchanged only affects latency.
  }
  return count;
}
