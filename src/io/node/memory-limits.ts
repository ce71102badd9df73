import type { MemoryLimits } from '../../base/memory-budget.ts';
import { cgroupMemoryBytes } from './cgroup-limits.ts';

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
      cgroupMemoryBytes(),
      shareBytes,
    );
  },
  heapBytes: () =>
    Math.min(process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit, oldSpaceFlagBytes()),
  usedHeapBytes: () => process.getBuiltinModule('node:v8').getHeapStatistics().used_heap_size,
};

/** V8's heap limit includes the young generation, which this flag does not shrink and state cannot use. */
function oldSpaceFlagBytes(): number {
  const flags = [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' ');
  const mebibytes = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Number(mebibytes) * 2 ** 20 || Number.POSITIVE_INFINITY;
}
