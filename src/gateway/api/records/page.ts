/** Pages of records, and single records. */
import { MAX_READ_PARTITIONS } from '../../../topic-data/query-limits.ts';
import { ApiError } from '../../http/api-error.ts';
import { type ReadContext, withSharedReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { type PageQuery, type RecordPage, type TopicRecord } from './model.ts';
import { Pacer } from '../../../topic-data/pacer.ts';
import { partitionErrors } from './problem.ts';
import { encodeCursor } from '../../../topic-data/scan/cursor.ts';
import type { LogRecord } from '../../../topic-data/scan/log-record.ts';
import { PageReader } from '../../../topic-data/scan/page-reader.ts';
import { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { cursorOf, planRead, type ReadPlan, toSafeInteger } from '../../../topic-data/scan/read-plan.ts';
import { LIST_LIMITS, RecordRenderer, renderedLength } from './render.ts';

/** A page ends with the record that takes its JSON beyond this size. */
export const MAX_PAGE_RESPONSE_BYTES = 4 * 1024 * 1024;

export function readPage(context: ReadContext<PageQuery>): Promise<RecordPage> {
  const { query } = context;
  return withSharedReader(context, async (reader) => {
    const plan = await planRead(reader, await cursorOf(reader, query, MAX_READ_PARTITIONS));
    const page = new PageReader(reader, plan, query.limit);
    await page.read();
    const records = await renderWithinBudget(context, page.selection.records);
    page.selection.truncate(records.length);

    const { listsBackward, readsBackward, positions } = plan.cursor;
    const older = sideOf(plan, readsBackward ? page.farPositions : positions, true);
    const newer = sideOf(plan, readsBackward ? positions : page.farPositions, false);
    const [previous, next] = listsBackward ? [newer, older] : [older, newer];
    return {
      records: listsBackward === readsBackward ? records : records.reverse(),
      direction: listsBackward ? 'backward' : 'forward',
      next: next.cursor,
      previous: previous.cursor,
      hasNext: next.hasOffsets(page.errors),
      hasPrevious: previous.hasOffsets(page.errors),
      partitions: [...plan.bounds].map(([partition, { startOffset, endOffset }]) => ({
        partition,
        startOffset: String(startOffset),
        endOffset: String(endOffset),
      })),
      errors: partitionErrors(page.errors),
      omitted: [],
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

async function renderWithinBudget(
  context: ReadContext<PageQuery>,
  records: readonly LogRecord[],
): Promise<TopicRecord[]> {
  const renderer = new RecordRenderer(codecOf(context, context.params.topic, context.query), LIST_LIMITS);
  const pacer = new Pacer(context.caller.ports.clock);
  const rendered: TopicRecord[] = [];
  let length = 0;
  for (const record of records) {
    const next = await renderer.render(record);
    rendered.push(next);
    length += renderedLength(next);
    if (length >= MAX_PAGE_RESPONSE_BYTES) break;
    if (pacer.isDue) await pacer.pause();
  }
  return rendered;
}

/** @throws ApiError `RECORD_NOT_FOUND` */
export function readRecord(context: ReadContext, partition: number, offset: string): Promise<LogRecord> {
  return withSharedReader(context, async (reader) => {
    const cursor = await cursorOf(reader, { partition: [partition], offset }, 1);
    const plan = await planRead(reader, cursor, { endOffset: String(toSafeInteger(offset) + 1) });
    const scan = new RangeScan(reader, plan, null);
    for await (const record of scan.records()) if (record !== null) return record;
    const error = scan.errors.get(partition);
    if (error !== undefined) throw error;
    const reason =
      scan.totalOffsets === 0
        ? 'it is outside the readable range of the partition'
        : 'it was compacted or aborted, or is a transaction marker';
    const message = `${reader.topic}-${partition} has no record at offset ${offset}: ${reason}`;
    throw new ApiError(404, 'RECORD_NOT_FOUND', message);
  });
}
