import type { MemoryLimits } from '../../base/memory-budget.ts';

export const processMemoryLimits: MemoryLimits = {
  get processBytes() {
    const machineBytes = process.getBuiltinModule('node:os').totalmem();
    // Without a container limit, this is either 0 or a huge number.
    return Math.min(process.constrainedMemory() || machineBytes, machineBytes);
  },
  heapBytes: () => process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit,
};
