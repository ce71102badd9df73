/**
 * ListOffsets also finds aborted records and transaction markers. A marker has the broker's time, so a range
 * that ended there would lose the following records that carry an earlier event time.
 */
import { ClientError } from '../../client/client-error.ts';
import { BatchView } from '../../records/batch.ts';
import { type BatchRange, BatchScanner } from './batch-scanner.ts';
import { type Fetched, MAX_FETCH_BYTES, type TopicReader } from './topic-reader.ts';

/** Returns the offset of the range's first visible record with this time or a later one, or infinity. */
export async function findVisibleByTime(
  reader: TopicReader,
  range: Pick<BatchRange, 'partition' | 'from' | 'to'>,
  timestampMs: number,
): Promise<number | ClientError> {
  const { partition, from, to } = range;
  const scanner = new BatchScanner(reader, null);
  const batch = new BatchView();
  for (let offset = from; offset < to;) {
    // The first batch usually has the record.
    const target = { partition, offset, maxBytes: offset === from ? 1 : MAX_FETCH_BYTES };
    const chunk = (await reader.fetch([target])).get(partition) as Fetched | ClientError;
    if (chunk instanceof ClientError) return chunk;
    for (const start of chunk.batches) {
      if (batch.moveTo(chunk.bytes, start).maxTimestamp < timestampMs) continue;
      for (const step of scanner.scan(batch, { ...range, isBackward: false, time: null })) {
        if (step instanceof Promise) await step;
        else if ('bytes' in step.outcome && step.outcome.timestampMs >= timestampMs) return step.offset;
      }
    }
    offset = chunk.nextOffset;
  }
  return Number.POSITIVE_INFINITY;
}
