/** Reads the CPU time of each thread of a process. Linux only. */
import { readdirSync, readFileSync } from 'node:fs';

export interface ThreadTime {
  readonly id: number;
  /** Set for HotSpot's compiler threads, and for V8's workers, which also collect garbage. */
  readonly compiler: 'hotSpot' | 'v8' | null;
  readonly seconds: number;
}

export function threadTimesOf(pid: number): ThreadTime[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((id) => {
    const read = (file: string): string => readFileSync(`/proc/${pid}/task/${id}/${file}`, 'utf8');
    try {
      const seconds = Number(read('schedstat').split(' ')[0]) / 1e9;
      return [{ id: Number(id), compiler: compilerOf(read('comm')), seconds }];
    } catch {
      // The thread exited after the directory was listed.
      return [];
    }
  });
}

function compilerOf(threadName: string): ThreadTime['compiler'] {
  if (/^C[12] Compiler/.test(threadName)) return 'hotSpot';
  return threadName.includes('V8Worker') ? 'v8' : null;
}
