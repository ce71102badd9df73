import type { Random } from '../../base/random.ts';

const SEED = 0x9747b28c;
const MULTIPLIER = 0x5bd1e995;

/** The murmur2 variant that Kafka clients use to hash keys. Returns a signed 32-bit integer. */
export function murmur2(data: Buffer): number {
  const alignedBytes = data.length & ~3;
  let hash = SEED ^ data.length;
  for (let i = 0; i < alignedBytes; i += 4) {
    let k = Math.imul(data.readInt32LE(i), MULTIPLIER);
    k ^= k >>> 24;
    hash = Math.imul(hash, MULTIPLIER) ^ Math.imul(k, MULTIPLIER);
  }
  const tailBytes = data.length - alignedBytes;
  if (tailBytes > 0) {
    hash ^= data.readUIntLE(alignedBytes, tailBytes);
    hash = Math.imul(hash, MULTIPLIER);
  }
  hash ^= hash >>> 13;
  hash = Math.imul(hash, MULTIPLIER);
  return hash ^ (hash >>> 15);
}

/** Returns the partition that Kafka's default partitioner chooses for a key. */
export function partitionForKey(key: Buffer, partitionCount: number): number {
  return (murmur2(key) & 0x7fffffff) % partitionCount;
}

/**
 * Partitions records without a key. It sticks to one partition until that batch is closed and then switches,
 * which fills batches while still spreading the load evenly.
 */
export class StickyPartitioner {
  readonly #random: Random;
  readonly #current = new Map<string, number>();

  constructor(random: Random) {
    this.#random = random;
  }

  partition(topic: string, partitionCount: number): number {
    let partition = this.#current.get(topic);
    if (partition === undefined || partition >= partitionCount) {
      partition = this.#random.below(partitionCount);
      this.#current.set(topic, partition);
    }
    return partition;
  }

  /** Switches the topic to another random partition if the closed batch belongs to the current one. */
  onBatchClosed(topic: string, partition: number, partitionCount: number): void {
    if (this.#current.get(topic) !== partition || partitionCount < 2) return;
    // A step between 1 and `partitionCount - 1` never lands on the same partition.
    const step = 1 + this.#random.below(partitionCount - 1);
    this.#current.set(topic, (partition + step) % partitionCount);
  }
}
