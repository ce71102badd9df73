import { readdirSync, readFileSync } from 'node:fs';
import { loadAddon } from './addon/loader.ts';

const OWN_THREADS = '/proc/self/task';

/**
 * Prevents V8's compiler and GC threads from preempting the event loop when it wakes them, since clients are
 * waiting on the event loop. Their niceness is unchanged, because the event loop waits for them at the end of
 * a GC (ADR 16). The threads are identified by name. Has no effect if they are unnamed, outside Linux, or
 * without the addon.
 * @returns the number of threads changed
 */
export function lowerEngineThreads(): number {
  const { binding } = loadAddon();
  let lowered = 0;
  if (binding === null) return lowered;
  try {
    for (const thread of readdirSync(OWN_THREADS)) {
      if (readFileSync(`${OWN_THREADS}/${thread}/comm`, 'utf8').trim() !== 'V8Worker') continue;
      if (binding.threadYields(Number(thread), 0) === 0) lowered++;
    }
  } catch {
    // /proc is missing or inaccessible. Leaving the threads unchanged only affects latency.
  }
  return lowered;
}
