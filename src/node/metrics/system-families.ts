/** Metrics of the process, its disks and its certificates. */
import type { ProcessUsage } from '../../io/process-usage.ts';
import { type ScrapeFamily, seriesByKey, single } from './scrape.ts';

export const SYSTEM_FAMILIES: readonly ScrapeFamily[] = [
  {
    kind: 'gauge',
    name: 'odradek_log_directory_free_bytes',
    help: 'Usable space on the file system of an online log directory.',
    labels: ['path'],
    series: ({ directories }) =>
      directories.map(({ path, freeBytes }) => ({ labels: [path], value: freeBytes })),
  },
  {
    kind: 'gauge',
    name: 'odradek_log_directory_capacity_bytes',
    help: 'Size of the file system of an online log directory.',
    labels: ['path'],
    series: ({ directories }) =>
      directories.map(({ path, totalBytes }) => ({ labels: [path], value: totalBytes })),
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
