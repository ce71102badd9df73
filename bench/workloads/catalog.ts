/** The workloads of the `workloads` benchmark. All use 1 KB JSON records and the Java client's defaults. */

/**
 * `random` draws each key from a million. `recurring` uses the same keys in every round, but each only once,
 * so that compaction cannot remove a record before it is consumed.
 */
export type Keys = 'none' | 'random' | 'recurring';

export interface Workload {
  /** Selects the workload on the command line, and names its topic. */
  readonly name: string;
  readonly label: string;
  readonly partitions: number;
  readonly keys: Keys;
  /** 0 for as many as possible. */
  readonly recordsPerSecond: number;
  readonly compression?: 'gzip' | 'snappy' | 'lz4' | 'zstd';
  readonly usesTls?: true;
  /** The producers share the rate. Defaults to 1. */
  readonly producers?: number;
  /** Each consumer reads every record. Defaults to 1. */
  readonly consumers?: number;
  readonly topicConfigs?: Readonly<Record<string, string>>;
  /** Runs on three nodes only if `--nodes=3` is given. */
  readonly isSingleNode?: true;
  /** Replaces the default target for the CPU time relative to Kafka's. */
  readonly maxCpuRatio?: number;
}

const UNKEYED = { partitions: 12, keys: 'none', recordsPerSecond: 10_000 } as const;
const KEYED = { partitions: 100, keys: 'random', recordsPerSecond: 5_000 } as const;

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
    keys: 'random',
    recordsPerSecond: 3_000,
  },
  {
    ...UNKEYED,
    name: 'producers',
    label: '50 producers, 3,000 records/s',
    // A producer's records are further apart than linger.ms, so each has its own request.
    recordsPerSecond: 3_000,
    producers: 50,
    isSingleNode: true,
  },
  {
    ...UNKEYED,
    name: 'consumers',
    label: '10 consumers, 5,000 records/s each',
    recordsPerSecond: 5_000,
    consumers: 10,
    isSingleNode: true,
  },
  {
    name: 'compacted',
    label: 'compacted, zstd, 5,000 records/s',
    partitions: 12,
    keys: 'recurring',
    recordsPerSecond: 5_000,
    compression: 'zstd',
    // Every partition is cleaned about once a second, so that all rounds include the same work.
    topicConfigs: { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0.1' },
    isSingleNode: true,
  },
  {
    ...KEYED,
    name: 'flush',
    label: 'flush.messages=1, 1,000 records/s',
    recordsPerSecond: 1_000,
    topicConfigs: { 'flush.messages': '1' },
    isSingleNode: true,
    maxCpuRatio: 0.7,
  },
];
