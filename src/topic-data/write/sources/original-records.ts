/** Looks up the records that dead letters refer to. */
import { SizedCache } from '../../codec/sized-cache.ts';
import type { LogRecord } from '../../scan/log-record.ts';
import { RangeScan } from '../../scan/range-scan.ts';
import { planRanges } from '../../scan/read-plan.ts';
import type { TopicReader } from '../../scan/topic-reader.ts';
import { isTopicError } from '../replay/destinations.ts';
import { MAX_DESTINATIONS } from '../replay/limits.ts';
import type { SourceContext } from './context.ts';
import type { DeadLetterOrigin } from './dead-letter-headers.ts';
import { type StoredRecord, toStoredRecord } from './stored-record.ts';

/** Failures tend to come in runs, so a lookup also caches the records that follow. */
const READ_AHEAD_OFFSETS = 200;
const READ_AHEAD_BYTES = 128 * 1024;
const MAX_CACHE_BYTES = 4 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 300;

export class OriginalRecords {
  readonly #context: SourceContext;
  /** A string says why the topic cannot be read. */
  readonly #readers = new Map<string, TopicReader | string>();
  readonly #cache = new SizedCache<string, LogRecord>(MAX_CACHE_BYTES);

  constructor(context: SourceContext) {
    this.#context = context;
  }

  /**
   * Returns a string that says why if the record is gone or may not be read.
   * @throws ClientError if its partition is unavailable
   */
  async find(origin: DeadLetterOrigin): Promise<StoredRecord | string> {
    const { topic, topicId, leaderEpoch, partition, offset } = origin;
    if (partition === null || offset === null) return 'Its headers do not name a partition and an offset';
    if (this.#readers.size > MAX_DESTINATIONS) this.#readers.clear();
    try {
      const reader = this.#readers.get(topic) ?? (await this.#context.openReader(topic));
      this.#readers.set(topic, reader);
      if (typeof reader === 'string') return reader;
      if (topicId !== null && topicId !== reader.topicId)
        return `Topic ${topic} was recreated, or the dead letter comes from another cluster`;
      if (partition >= reader.partitionCount) return `Topic ${topic} has no partition ${partition}`;
      const record =
        this.#cache.get(`${topic}/${partition}/${offset}`) ?? (await this.#read(reader, partition, offset));
      if (record === null) return `The original in ${topic} was deleted or is not committed`;
      if (leaderEpoch !== null && leaderEpoch !== record.leaderEpoch)
        return `The original in ${topic} was truncated, and another record has its offset`;
      return toStoredRecord(record);
    } catch (error) {
      if (!isTopicError(error)) throw error;
      this.#readers.set(topic, error.message);
      return error.message;
    }
  }

  async #read(reader: TopicReader, partition: number, offset: number): Promise<LogRecord | null> {
    const range = { partition, startOffset: offset, endOffset: offset + READ_AHEAD_OFFSETS };
    const scan = new RangeScan(reader, await planRanges(reader, [range]), null);
    let found: LogRecord | null = null;
    let readBytes = 0;
    for await (const record of scan.records()) {
      if (record === null) continue;
      const copy = { ...record, bytes: Buffer.from(record.bytes) };
      if (record.offset === offset) found = copy;
      readBytes += copy.bytes.length;
      if (readBytes > READ_AHEAD_BYTES) break;
      this.#cache.set(
        `${reader.topic}/${partition}/${record.offset}`,
        copy,
        copy.bytes.length + ENTRY_OVERHEAD_BYTES,
      );
    }
    const error = scan.errors.get(partition);
    if (found === null && error !== undefined) throw error;
    return found;
  }
}
