import { TopicDataError } from '../topic-data-error.ts';
import type { LogRecord } from './log-record.ts';
import { RangeScan } from './range-scan.ts';
import { planRanges } from './read-plan.ts';
import type { TopicReader } from './topic-reader.ts';

/** @throws TopicDataError `RECORD_NOT_FOUND` */
export async function readRecordAt(
  reader: TopicReader,
  partition: number,
  offset: number,
): Promise<LogRecord> {
  const plan = await planRanges(reader, [{ partition, startOffset: offset, endOffset: offset + 1 }]);
  const scan = new RangeScan(reader, plan, null);
  for await (const record of scan.records()) if (record !== null) return record;
  const error = scan.errors.get(partition);
  if (error !== undefined) throw error;
  const message = `${reader.topic}-${partition} has no record at offset ${offset}: ${absenceOf(scan)}`;
  throw new TopicDataError('not-found', 'RECORD_NOT_FOUND', message);
}

function absenceOf({ omissions, totalOffsets }: RangeScan): string {
  if (omissions.get('open-transaction') !== undefined) return 'it is behind an open transaction';
  return totalOffsets === 0
    ? 'it is outside the readable range of the partition'
    : 'it was compacted or aborted, or is a transaction marker';
}
