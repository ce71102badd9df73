/** The resource usage of the process. A value is null if the platform does not report it. */
export interface ProcessUsage {
  readonly startTimeMs: number;
  /** User and system time of all threads. */
  readonly cpuMs: number;
  /** Time that the event loop has spent running, and waiting for events. */
  readonly eventLoopBusyMs: number;
  readonly eventLoopIdleMs: number;
  readonly residentBytes: number | null;
  readonly heapUsedBytes: number;
  readonly heapLimitBytes: number;
  readonly threads: number | null;
  readonly openDescriptors: number | null;
  readonly maxDescriptors: number | null;
  /** Bytes transferred to and from storage. Page cache hits do not count. */
  readonly diskReadBytes: number | null;
  readonly diskWriteBytes: number | null;
}

/** Samples the usage and calls `done` once, asynchronously. */
export type SampleProcessUsage = (done: (usage: ProcessUsage) => void) => void;
