import { partitionKey } from '../../../base/partition-key.ts';
import { MAX_WRITTEN_RANGES } from './limits.ts';

export interface WrittenRange {
  readonly topic: string;
  readonly partition: number;
  readonly startOffset: number;
  endOffset: number;
  records: number;
}

/** The destination offsets of acknowledged records. */
export class WrittenRanges {
  count = 0;
  readonly #ranges: WrittenRange[] = [];
  readonly #lastByPartition = new Map<string, WrittenRange>();

  /** @param offset -1 if the broker acknowledged a retry without reporting it */
  add(topic: string, partition: number, offset: number): void {
    this.count++;
    if (offset < 0) return;
    const key = partitionKey(topic, partition);
    let range = this.#lastByPartition.get(key);
    if (range === undefined || (range.endOffset !== offset && this.#ranges.length < MAX_WRITTEN_RANGES)) {
      range = { topic, partition, startOffset: offset, endOffset: offset, records: 0 };
      this.#ranges.push(range);
      this.#lastByPartition.set(key, range);
    }
    range.endOffset = offset + 1;
    range.records++;
  }

  list(): WrittenRange[] {
    return this.#ranges.toSorted((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition);
  }

  /** Returns one range for each partition, which may include the records of other producers. */
  spans(): WrittenRange[] {
    const spans: WrittenRange[] = [];
    for (const range of this.list()) {
      const last = spans.at(-1);
      if (last?.topic === range.topic && last.partition === range.partition) {
        last.endOffset = range.endOffset;
        last.records += range.records;
      } else spans.push({ ...range });
    }
    return spans;
  }
}
