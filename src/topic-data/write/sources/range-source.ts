/** Reads a filtered range of a topic. Its end offsets are fixed, so a copy into the same topic ends. */
import { ClientError } from '../../../client/client-error.ts';
import type { CodecOptions } from '../../codec/formats.ts';
import { type FilterQuery, filterOf } from '../../filter/record-filter.ts';
import { RangeScan } from '../../scan/range-scan.ts';
import { planRanges, planScan, type ReadPlan, type ScanQuery } from '../../scan/read-plan.ts';
import type { EpochPosition, TopicReader } from '../../scan/topic-reader.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { decodeReplayCursor, rangeMatcher } from '../replay/cursor.ts';
import type { Conversion, ReplaySource, SourceItem, SourceRange } from '../replay/source.ts';
import type { SourceContext } from './context.ts';
import { type StoredRecord, toOutgoingRecord, toStoredRecord } from './stored-record.ts';

export type Selection = Omit<ScanQuery, 'cursor' | 'direction' | 'order'> & FilterQuery & CodecOptions;

export interface RangeCopy {
  readonly kind: 'range';
  readonly topic: string;
  readonly selection: Selection;
  readonly to: string;
}

type Converter = (record: StoredRecord) => Conversion | Promise<Conversion>;

const CURSOR_TIME_RANGE = /^[\w-]+\/(\d{1,19})?-(\d{1,19})?/;

export async function openCopy(
  { topic, selection, to }: RangeCopy,
  context: SourceContext,
): Promise<ReplaySource> {
  const reader = await context.openReader(topic);
  const destination = await context.destinations.require(to);
  const isSameCount = destination.partitionCount === reader.partitionCount;
  const { partitioning = isSameCount ? 'keep' : 'key', timestamps = 'keep' } = context.options;
  const warnings: string[] = [];
  if (to === topic)
    warnings.push('The destination is the source topic, so its consumers get the record again');
  if (!isSameCount && context.options.partitioning === undefined)
    warnings.push('The topics have different partition counts, so the record is partitioned by key');
  return await openRange(reader, selection, context, () => (record) => ({
    record: toOutgoingRecord(record, destination, { partitioning, timestamps }),
    warnings,
  }));
}

/** @param newConverter called once for each pass */
export async function openRange(
  reader: TopicReader,
  requested: Selection,
  context: SourceContext,
  newConverter: () => Converter,
): Promise<ReplaySource> {
  const { cursor } = context.options;
  // The cursor keeps the time range, because "the last hour" has moved by the time a replay resumes.
  const [, since = requested.since, until = requested.until] = CURSOR_TIME_RANGE.exec(cursor ?? '') ?? [];
  const selection = { ...requested, since, until };
  const id = `topic-${reader.topicId}${(since ?? until) === undefined ? '' : `/${since ?? ''}-${until ?? ''}`}`;
  const filter = filterOf(selection, context.codecOf(reader.topic, selection));
  const resumed = cursor === undefined ? null : decodeReplayCursor(id, cursor);
  const plan = await (resumed === null ? planScan(reader, selection) : planRanges(reader, spansOf(resumed)));
  throwIfFailed(plan.errors);
  const ranges = resumed ?? rangesOf(plan);
  for (const { partition, endOffset } of ranges) {
    if (endOffset <= (plan.bounds.get(partition)?.endOffset ?? 0)) continue;
    const message = `${reader.topic}-${partition} now ends before offset ${endOffset}; it may have been truncated`;
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', message);
  }
  const epochs = new Map(ranges.map(({ partition }) => [partition, reader.leaderEpochOf(partition)]));
  const ends = spansOf(resumed ?? []).map((span) => ({ ...span, offset: span.endOffset }));
  await requireUntruncated(reader, ends);
  return {
    id,
    ranges,
    epochs,
    read() {
      const scan = new RangeScan(reader, { ...plan, cursor: { ...plan.cursor, epochs } }, filter);
      return {
        items: convertAll(scan, ranges, newConverter()),
        fractionRead: () => scan.scannedOffsets / Math.max(1, scan.totalOffsets),
        omitted: () => scan.omissions.list(),
      };
    },
  };
}

/** A truncated log may have grown back, with other records at the same offsets. */
export async function requireUntruncated(reader: TopicReader, ends: readonly EpochPosition[]): Promise<void> {
  const results = await reader.validate(ends);
  for (const { partition, offset } of ends) {
    const result = results.get(partition);
    if (result instanceof ClientError) throw result;
    if (result === undefined || result.offset >= offset) continue;
    const message = `${reader.topic}-${partition} was truncated to offset ${result.offset}; start a new replay`;
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', message);
  }
}

async function* convertAll(
  scan: RangeScan,
  ranges: readonly SourceRange[],
  convert: Converter,
): AsyncGenerator<SourceItem | null, void, void> {
  const isSelected = rangeMatcher(ranges);
  for await (const record of scan.records()) {
    throwIfFailed(scan.errors);
    if (record === null || !isSelected(record)) {
      yield null;
      continue;
    }
    const stored = toStoredRecord(record);
    const conversion = typeof stored === 'string' ? { skipReason: stored } : await convert(stored);
    yield { partition: record.partition, offset: record.offset, ...conversion };
  }
  throwIfFailed(scan.errors);
}

function throwIfFailed(errors: ReadonlyMap<number, ClientError>): void {
  const [error] = errors.values();
  if (error !== undefined) throw error;
}

function rangesOf({ cursor, bounds }: ReadPlan): SourceRange[] {
  return Array.from(bounds, ([partition, { endOffset }]) => ({
    partition,
    startOffset: cursor.positions.get(partition) as number,
    endOffset,
  }));
}

/** Returns one range for each partition that covers all of its ranges. */
function spansOf<Range extends SourceRange>(ranges: readonly Range[]): Range[] {
  const spans = new Map<number, Range>();
  for (const range of ranges)
    spans.set(range.partition, { ...(spans.get(range.partition) ?? range), endOffset: range.endOffset });
  return [...spans.values()];
}
