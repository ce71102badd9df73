import { readdir, readFileSync } from 'node:fs';
import type { SampleProcessUsage } from '../process-usage.ts';

export const sampleProcessUsage: SampleProcessUsage = (done) => {
  // Listing the descriptors of many connections would block the event loop.
  readdir('/proc/self/fd', (error, descriptors) => {
    // The global may be a fake if the broker is embedded in a test.
    const { performance } = process.getBuiltinModule('node:perf_hooks');
    const { user, system } = process.cpuUsage();
    const { active, idle } = performance.eventLoopUtilization();
    const heap = process.getBuiltinModule('node:v8').getHeapStatistics();
    const io = readProcFile('io');
    done({
      startTimeMs: performance.timeOrigin,
      cpuMs: (user + system) / 1000,
      eventLoopBusyMs: active,
      eventLoopIdleMs: idle,
      residentBytes: residentBytes(),
      heapUsedBytes: heap.used_heap_size,
      heapLimitBytes: heap.heap_size_limit,
      threads: numberIn(readProcFile('status'), /^Threads:\s+(\d+)/m),
      // The listing includes its own descriptor.
      openDescriptors: error === null ? descriptors.length - 1 : null,
      maxDescriptors: numberIn(readProcFile('limits'), /^Max open files\s+(\d+)/m),
      diskReadBytes: numberIn(io, /^read_bytes: (\d+)/m),
      diskWriteBytes: numberIn(io, /^write_bytes: (\d+)/m),
    });
  });
};

/** Returns null if Linux's procfs cannot be read, for example because the process has no free descriptor. */
export function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch {
    return null;
  }
}

/** Returns an empty string on platforms without procfs, and for files that a sandbox hides. */
function readProcFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'latin1');
  } catch {
    return '';
  }
}

function numberIn(text: string, pattern: RegExp): number | null {
  const digits = pattern.exec(text)?.[1];
  return digits === undefined ? null : Number(digits);
}
