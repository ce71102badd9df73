import { Producer } from '../../src/client/producer/producer.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import { BatchView } from '../../src/records/batch.ts';
import { readRecords } from '../../src/records/reader.ts';
import { Violation } from '../checkers/checker.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { VirtualDisk } from '../virtual/disk.ts';
import { type ClientHost, scheduleRandomly } from './client-host.ts';

/**
 * A single-partition topic. Compaction leaves gaps in its offsets, so the checkers for other topics do not
 * apply to it.
 */
export const COMPACTED_TOPIC = 'compacted';
export const COMPACTED_MIN_INSYNC_REPLICAS = 2;

const KEY_COUNT = 12;
const TOMBSTONE_SHARE = 0.25;
const MAX_OUTSTANDING = 10;

export interface CompactionPlan {
  /** Mean time between writes. Segments roll and the cleaner runs every few writes. */
  readonly pauseMs: number;
  readonly deleteRetentionMs: number;
}

/** Their replicas are compared batch by batch. Even a short run can seal a segment, through a repair. */
export const UNCOMPACTED_INTERNAL_TOPICS = { 'log.cleaner.min.compaction.lag.ms': '86400000' };

/** Broker settings that make the cleaner run often and cheaply. */
export function cleanerSettings({ pauseMs }: CompactionPlan): Record<string, string> {
  return {
    'log.cleaner.backoff.ms': String(5 * pauseMs),
    'log.cleaner.dedupe.buffer.size': String(2 << 20),
    ...UNCOMPACTED_INTERNAL_TOPICS,
  };
}

export function compactedTopicConfigs({
  pauseMs,
  deleteRetentionMs,
}: CompactionPlan): Record<string, string> {
  return {
    'cleanup.policy': 'compact',
    'min.insync.replicas': String(COMPACTED_MIN_INSYNC_REPLICAS),
    'segment.ms': String(4 * pauseMs),
    'min.compaction.lag.ms': '0',
    'min.cleanable.dirty.ratio': '0.01',
    'delete.retention.ms': String(deleteRetentionMs),
  };
}

/**
 * Overwrites and deletes a few keys in a compacted topic, then verifies every replica at the end of the run.
 */
export class CompactedTopicWriter {
  readonly #plan: CompactionPlan;
  readonly #host: ClientHost;
  readonly #producer: Producer;
  /** The last acknowledged value of each key. Null is a tombstone. */
  readonly #acknowledged = new Map<string, string | null>();
  /** Writes with an unknown outcome, which may be appended at any time. */
  readonly #abandoned: { readonly key: string; readonly value: string | null }[] = [];
  #writes = 0;
  #isDraining = false;

  constructor(plan: CompactionPlan, host: ClientHost) {
    this.#plan = plan;
    this.#host = host;
    const options = { acks: -1, idempotent: true, lingerMs: 0, allowAutoCreateTopics: false } as const;
    this.#producer = new Producer(host.ports, { ...host.options, ...options });
  }

  /** Whether `drain` has been called and no writes are outstanding. */
  get isDrained(): boolean {
    return this.#isDraining && this.#producer.outstandingCount === 0;
  }

  start(): void {
    scheduleRandomly(this.#host, this.#plan.pauseMs, () => {
      if (this.#isDraining) return;
      if (this.#producer.outstandingCount < MAX_OUTSTANDING) this.#write();
      this.start();
    });
  }

  /** Stops issuing new writes. */
  drain(): void {
    this.#isDraining = true;
  }

  /**
   * Closes the producer and checks that each replica has, for every key, the last acknowledged value or a
   * value whose write had an unknown outcome. The replicas must have caught up.
   */
  audit(replicas: readonly { readonly node: ClusterNode; readonly log: PartitionLog }[]): void {
    this.#producer.close();
    for (const { node, log } of replicas) {
      const found = latestValues(node.machine.disk, log);
      for (const [key, expected] of this.#acknowledged) {
        const value = found.get(key) ?? null;
        if (value === expected || this.#abandoned.some((write) => write.key === key && write.value === value))
          continue;
        const detail = `${node.host} has ${value ?? 'nothing'} for ${key}; expected ${expected ?? 'a tombstone'}`;
        this.#host.world.fail(new Violation('every replica keeps the latest value of each key', detail));
      }
    }
  }

  #write(): void {
    const { random, world } = this.#host;
    const key = `k${random.below(KEY_COUNT)}`;
    const value = random.chance(TOMBSTONE_SHARE) ? null : `v${this.#writes++}`;
    this.#producer.produce({ topic: COMPACTED_TOPIC, partition: 0, key, value }, (error, offset) => {
      world.note(`${COMPACTED_TOPIC}: ${key}=${value} ${error === null ? `at ${offset}` : 'abandoned'}`);
      if (error === null) this.#acknowledged.set(key, value);
      else this.#abandoned.push({ key, value });
    });
  }
}

function latestValues(disk: VirtualDisk, log: PartitionLog): Map<string, string | null> {
  const values = new Map<string, string | null>();
  const view = new BatchView();
  for (const { file } of log.segments) {
    const bytes = disk.readFile(file.path);
    for (let position = 0; position < bytes.length; position += view.moveTo(bytes, position).sizeBytes)
      for (const { key, value } of readRecords(bytes, position))
        values.set(String(key), value?.toString() ?? null);
  }
  return values;
}
