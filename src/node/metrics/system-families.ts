/** Metrics of the process, its disks and its certificates. */
import { VERSION } from '../../base/version.ts';
import type { ProcessUsage } from '../../io/process-usage.ts';
import { type DirectorySpace, type ScrapeFamily, seriesByKey, single } from './scrape.ts';

export const SYSTEM_FAMILIES: readonly ScrapeFamily[] = [
  {
    kind: 'gauge',
    name: 'odradek_log_directory_free_bytes',
    help: 'Usable space on the file system of an online log directory.',
    ...byDirectory(({ freeBytes }) => freeBytes),
  },
  {
    kind: 'gauge',
    name: 'odradek_log_directory_capacity_bytes',
    help: 'Size of the file system of an online log directory.',
    ...byDirectory(({ totalBytes }) => totalBytes),
  },
  {
    kind: 'gauge',
    name: 'odradek_log_directory_headroom_bytes',
    help: 'Free space below which a log directory rejects produce requests.',
    ...byDirectory(({ headroomBytes }) => headroomBytes),
  },
  {
    kind: 'gauge',
    name: 'odradek_log_directory_reserve_bytes',
    help: 'Size of the file that holds disk space for metadata and checkpoints.',
    ...byDirectory(({ reserveBytes }) => reserveBytes),
  },
  {
    kind: 'gauge',
    name: 'odradek_log_directory_full',
    help: '1 while a log directory rejects produce requests for lack of space, otherwise 0.',
    ...byDirectory(({ isFull }) => Number(isFull)),
  },
  {
    kind: 'counter',
    name: 'odradek_log_directory_rejected_writes_total',
    help: 'Writes rejected to preserve the headroom of a log directory.',
    ...byDirectory(({ rejectedWrites }) => rejectedWrites),
  },
  {
    kind: 'gauge',
    name: 'odradek_log_directory_stalled_seconds',
    help: 'Age of a disk operation that has used a third of its deadline, or 0 if there is none.',
    ...byDirectory(({ stalledMs }) => stalledMs / 1000),
  },
  {
    kind: 'gauge',
    name: 'odradek_certificate_expiry_timestamp_seconds',
    help: "Unix time at which the first certificate in a TLS listener's chain expires.",
    labels: ['listener'],
    series: ({ certificateExpiriesMs }) => seriesByKey(certificateExpiriesMs, 1 / 1000),
  },
  {
    kind: 'counter',
    name: 'odradek_tls_handshake_failures_total',
    help: 'Failed TLS handshakes, including rejected client certificates.',
    labels: ['listener'],
    series: ({ failedHandshakes }) => seriesByKey(failedHandshakes),
  },
  single(
    'gauge',
    'odradek_event_loop_utilization',
    'Busy fraction of the main thread, from 0 to 1, over the last 30 s or since the previous scrape.',
    ({ usage }) => usage?.eventLoopUtilization,
  ),
  seconds(
    'counter',
    'odradek_event_loop_busy_seconds_total',
    'Busy time of the main thread.',
    'eventLoopBusyMs',
  ),
  {
    kind: 'gauge',
    name: 'odradek_build_info',
    help: 'Always 1. The label is the release that the node runs.',
    labels: ['version'],
    series: () => [{ labels: [VERSION], value: 1 }],
  },
  gauge('odradek_heap_used_bytes', 'JavaScript heap in use.', 'heapUsedBytes'),
  gauge('odradek_heap_limit_bytes', 'Maximum size of the JavaScript heap.', 'heapLimitBytes'),
  seconds('counter', 'process_cpu_seconds_total', 'User and system CPU time.', 'cpuMs'),
  seconds('gauge', 'process_start_time_seconds', 'Unix time at which the process started.', 'startTimeMs'),
  gauge('process_resident_memory_bytes', 'Resident memory.', 'residentBytes'),
  gauge('process_threads', 'Threads. Linux only.', 'threads'),
  gauge('process_open_fds', 'Open file descriptors. Linux only.', 'openDescriptors'),
  gauge('process_max_fds', 'Limit on open file descriptors. Linux only.', 'maxDescriptors'),
];

function gauge(name: string, help: string, field: keyof ProcessUsage): ScrapeFamily {
  return single('gauge', name, help, ({ usage }) => usage?.[field]);
}

function seconds(
  kind: ScrapeFamily['kind'],
  name: string,
  help: string,
  field: keyof ProcessUsage & `${string}Ms`,
): ScrapeFamily {
  return single(kind, name, help, ({ usage }) => (usage === null ? null : usage[field] / 1000));
}

function byDirectory(valueOf: (directory: DirectorySpace) => number) {
  return {
    labels: ['path'],
    series: ({ directories }: { readonly directories: readonly DirectorySpace[] }) =>
      directories.map((directory) => ({ labels: [directory.path], value: valueOf(directory) })),
  };
}
