import type { Uuid } from '../../base/uuid.ts';

/**
 * Maps a key to a partition of an internal topic: abs(h) mod n, where h is Java's `String.hashCode`
 * (formats.md §13).
 */
export function partitionFor(key: string, partitionCount: number): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  // Kafka's `Utils.abs` maps `Integer.MIN_VALUE` to 0.
  return (hash === -0x8000_0000 ? 0 : Math.abs(hash)) % partitionCount;
}

/**
 * Pins the partition count used to map keys to partitions at the value it had when this broker first saw the
 * topic. As in Kafka, partitions added later are ignored until a restart, so that a running broker still
 * finds its stored state.
 */
export class FixedPartitionCount {
  #topicId: Uuid | null = null;
  #count = 0;

  /**
   * Returns the pinned partition count, or 0 if the topic does not exist.
   * @param topic from the latest metadata; a recreated topic is treated as a new one
   */
  of(topic: { readonly id: Uuid; readonly partitionCount: number } | undefined): number {
    if (topic === undefined) return 0;
    if (this.#topicId !== topic.id) {
      this.#topicId = topic.id;
      this.#count = topic.partitionCount;
    }
    return this.#count;
  }
}
