import { readFileSync } from 'node:fs';
import type { MemoryLimits } from '../../base/memory-budget.ts';

let shareBytes = Number.POSITIVE_INFINITY;

/** Declares that the rest of the container's memory belongs to other processes. */
export function setProcessMemoryShare(bytes: number): void {
  shareBytes = bytes;
}

export const processMemoryLimits: Required<MemoryLimits> = {
  get processBytes() {
    const machineBytes = process.getBuiltinModule('node:os').totalmem();
    // Without a container limit, this is either 0 or a huge number.
    return Math.min(
      process.constrainedMemory() || machineBytes,
      machineBytes,
      cgroupV2LimitBytes(),
      shareBytes,
    );
  },
  heapBytes: () =>
    Math.min(process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit, oldSpaceFlagBytes()),
  usedHeapBytes: () => process.getBuiltinModule('node:v8').getHeapStatistics().used_heap_size,
};

/** The lowest limit of the process's cgroup and its ancestors. Node.js reads only the former. */
export function cgroupV2LimitBytes(root = ''): number {
  const path = /^0::(.*)$/m.exec(readOrEmpty(`${root}/proc/self/cgroup`))?.[1];
  let directory = `${root}/sys/fs/cgroup`;
  let bytes = Number.POSITIVE_INFINITY;
  for (const name of path?.split('/') ?? []) {
    directory += `/${name}`;
    bytes = Math.min(bytes, Number(readOrEmpty(`${directory}/memory.max`)) || bytes);
  }
  return bytes;
}

/** V8's heap limit includes the young generation, which this flag does not shrink and state cannot use. */
function oldSpaceFlagBytes(): number {
  const flags = [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' ');
  const mebibytes = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Number(mebibytes) * 2 ** 20 || Number.POSITIVE_INFINITY;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
