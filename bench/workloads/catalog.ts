/** The workloads of the `workloads` benchmark. All use 1 KB JSON records and the Java client's defaults. */

export interface Workload {
  /** Selects the workload on the command line, and names its topic. */
  readonly name: string;
  readonly label: string;
  readonly partitions: number;
  readonly isKeyed: boolean;
  /** 0 for as many as possible. */
  readonly recordsPerSecond: number;
  readonly compression?: 'gzip' | 'snappy' | 'lz4' | 'zstd';
  readonly usesTls?: true;
}

const UNKEYED = { partitions: 12, isKeyed: false, recordsPerSecond: 10_000 } as const;
const KEYED = { partitions: 100, isKeyed: true, recordsPerSecond: 5_000 } as const;

/** In execution order. */
export const WORKLOADS: readonly Workload[] = [
  { ...UNKEYED, name: 'plain', label: '12 partitions, 10,000 records/s' },
  { ...UNKEYED, name: 'lz4', label: '12 partitions, lz4', compression: 'lz4' },
  { ...UNKEYED, name: 'snappy', label: '12 partitions, snappy', compression: 'snappy' },
  { ...UNKEYED, name: 'gzip', label: '12 partitions, gzip', compression: 'gzip' },
  { ...UNKEYED, name: 'tls', label: '12 partitions, TLS', usesTls: true },
  { ...UNKEYED, name: 'max', label: '12 partitions, maximum throughput', recordsPerSecond: 0 },
  { ...KEYED, name: 'keyed', label: '100 partitions, keyed, 5,000 records/s' },
  { ...KEYED, name: 'zstd', label: '100 partitions, keyed, zstd', compression: 'zstd' },
  {
    name: 'wide',
    label: '1,000 partitions, keyed, 3,000 records/s',
    partitions: 1_000,
    isKeyed: true,
    recordsPerSecond: 3_000,
  },
];
