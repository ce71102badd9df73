/** Pages of records, and single records. */
import { encodeCursor } from '../../../topic-data/scan/cursor.ts';
import type { LogRecord } from '../../../topic-data/scan/log-record.ts';
import { RangeScan, SHORT_READ_QUEUED_BYTES } from '../../../topic-data/scan/range-scan.ts';
import { planPage, type ReadPlan, toSafeInteger } from '../../../topic-data/scan/read-plan.ts';
import { readRecordAt } from '../../../topic-data/scan/single-record.ts';
import { type ReadContext, withSharedReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { ListRenderer, renderedBytes } from './list-renderer.ts';
import type { PageQuery, RecordPage, TopicRecord } from './model.ts';
import { omittedOf, partitionErrors } from './problem.ts';

/** Limit on the JSON of a page's records. */
export const MAX_PAGE_RESPONSE_BYTES = 4 * 1024 * 1024;
/** Limit on the size of a page's records in the log, after decompression. */
export const MAX_PAGE_RECORD_BYTES = 32 * 1024 * 1024;
export const MAX_PAGE_READ_BYTES = 512 * 1024 * 1024;

export function readPage(context: ReadContext<PageQuery>): Promise<RecordPage> {
  const { query } = context;
  const renderer = new ListRenderer(codecOf(context, context.params.topic, query), query.field);
  return withSharedReader(context, async (reader) => {
    const plan = await planPage(reader, query);
    const scan = new RangeScan(reader, plan, null, {
      maxRecords: query.limit,
      maxQueuedBytes: SHORT_READ_QUEUED_BYTES,
      maxScannedBytes: MAX_PAGE_READ_BYTES,
    });
    // Unlike `plan`, this has the leader epochs of a first page.
    const start = scan.remainingPlan;
    const { records, farPositions } = await takePage(scan, renderer, query.limit, plan.cursor.readsBackward);

    const { listsBackward, readsBackward, positions } = start.cursor;
    const near = sideOf(start, positions, !readsBackward);
    const far = sideOf(scan.remainingPlan, farPositions, readsBackward);
    const [previous, next] = listsBackward === readsBackward ? [near, far] : [far, near];
    return {
      records: listsBackward === readsBackward ? records : records.reverse(),
      direction: listsBackward ? 'backward' : 'forward',
      next: next.cursor,
      previous: previous.cursor,
      hasNext: next.hasOffsets(scan.errors),
      hasPrevious: previous.hasOffsets(scan.errors),
      partitions: [...plan.bounds].map(([partition, { startOffset, endOffset }]) => ({
        partition,
        startOffset: String(startOffset),
        endOffset: String(endOffset),
      })),
      errors: partitionErrors(scan.errors),
      omitted: omittedOf(scan.omissions.list()),
    };
  });
}

interface Side {
  readonly cursor: string;
  /** Ignores the failed partitions, so that a client that follows the cursors reaches an end. */
  hasOffsets(failed: ReadonlyMap<number, unknown>): boolean;
}

/** Describes the records before or after a cut. */
function sideOf(plan: ReadPlan, positions: ReadonlyMap<number, number>, readsBackward: boolean): Side {
  return {
    cursor: encodeCursor({ ...plan.cursor, positions, readsBackward }),
    hasOffsets: (failed) =>
      [...plan.bounds].some(([partition, { startOffset, endOffset }]) => {
        const position = Math.min(positions.get(partition) as number, endOffset);
        return !failed.has(partition) && (readsBackward ? position > startOffset : position < endOffset);
      }),
  };
}

/** Returns the records in reading order, and the cut beyond them. */
async function takePage(
  scan: RangeScan,
  renderer: ListRenderer,
  limit: number,
  isBackward: boolean,
): Promise<{ records: TopicRecord[]; farPositions: Map<number, number> }> {
  const records: TopicRecord[] = [];
  let responseBytes = 0;
  let recordBytes = 0;
  for await (const record of scan.records()) {
    if (record === null) {
      if (scan.fetchedBytes >= MAX_PAGE_READ_BYTES && scan.scannedOffsets > 0) break;
      continue;
    }
    const rendered = await renderer.render(record);
    responseBytes += renderedBytes(rendered) + 1;
    recordBytes += record.bytes.length;
    if (
      records.length > 0 &&
      (responseBytes > MAX_PAGE_RESPONSE_BYTES || recordBytes > MAX_PAGE_RECORD_BYTES)
    )
      return {
        records,
        farPositions: scan.positions.set(record.partition, record.offset + (isBackward ? 1 : 0)),
      };
    if (records.push(rendered) === limit) break;
  }
  return { records, farPositions: scan.positions };
}

/** @throws TopicDataError `RECORD_NOT_FOUND` */
export function readRecord(context: ReadContext, partition: number, offset: string): Promise<LogRecord> {
  return withSharedReader(context, (reader) => readRecordAt(reader, partition, toSafeInteger(offset)));
}
