/** Reads a filtered range of a topic. Its end offsets are fixed, so a copy into the same topic ends. */
import { REPLAY_GROUP_PREFIX } from '../../../base/replay-groups.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { CodecOptions } from '../../codec/formats.ts';
import { type FilterQuery, filterOf } from '../../filter/record-filter.ts';
import { RangeScan } from '../../scan/range-scan.ts';
import { planRanges, planScan, type ReadPlan, type ScanQuery } from '../../scan/read-plan.ts';
import type { TopicReader } from '../../scan/topic-reader.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { decodeReplayCursor, type ReplayCursor } from '../replay/cursor.ts';
import { nameFlag } from '../replay/options.ts';
import { unwrittenRanges } from '../replay/positions.ts';
import { rangeMatcher, spansOf } from '../replay/ranges.ts';
import type {
  Conversion,
  EpochRange,
  ReplayIdentity,
  ReplayPosition,
  ReplaySource,
  SourceItem,
  SourceRange,
  TimeRange,
} from '../replay/source.ts';
import type { SourceContext } from './context.ts';
import { type StoredRecord, toOutgoingRecord, toStoredRecord } from './stored-record.ts';

export interface Selection
  extends Omit<ScanQuery, 'cursor' | 'direction' | 'order'>,
    FilterQuery,
    CodecOptions {
  /** The ages that `since` and `until` were computed from. They identify the replay in place of the times. */
  readonly sinceAgeMs?: number | undefined;
  readonly untilAgeMs?: number | undefined;
}

export interface RangeCopy {
  readonly kind: 'range';
  readonly topic: string;
  readonly selection: Selection;
  readonly to: string;
}

interface RangeJob extends Pick<ReplayIdentity, 'groupPrefix' | 'route' | 'to' | 'followsSource'> {
  readonly selection: Selection;
  /** Called once for each pass. */
  readonly newConverter: () => Converter;
}

type Converter = (record: StoredRecord) => Conversion | Promise<Conversion>;

export async function openCopy(
  { topic, selection, to }: RangeCopy,
  context: SourceContext,
): Promise<ReplaySource> {
  const reader = await context.openReader(topic);
  const destination = await context.destinations.require(to);
  const isSameCount = destination.partitionCount === reader.partitionCount;
  const defaults = { partitioning: isSameCount ? 'keep' : 'key' } as const;
  const warnings: string[] = [];
  if (to === topic)
    warnings.push('The destination is the source topic, so its consumers get the record again');
  if (!isSameCount && context.options.partitioning === undefined)
    warnings.push('The topics have different partition counts, so the record is partitioned by key');
  // The next run retries a rejected record, which then replaces the newer values of its key.
  const needsEveryKey = destination.isCompacted && context.options.force !== true;
  const convert = async (stored: StoredRecord): Promise<Conversion> => {
    const record = context.place(toOutgoingRecord(stored, to), destination, defaults);
    const rejection =
      needsEveryKey && record.key !== null ? await context.destinations.rejectionOf(record) : null;
    if (rejection === null) return { record, warnings };
    throw new TopicDataError(
      'unprocessable',
      'RECORD_REJECTED',
      `Partition ${stored.partition}, offset ${stored.offset}: ${rejection}. Written later, it could replace a ` +
        `newer value in this compacted topic; use ${nameFlag(context.options, 'force')} to copy the others`,
    );
  };
  const source = await openRange(reader, context, {
    selection,
    groupPrefix: REPLAY_GROUP_PREFIX,
    route: ['copy', to, destination.topicId],
    // A later run would copy the copies.
    followsSource: to !== topic,
    newConverter: () => convert,
  });
  return { ...source, mayRefuse: needsEveryKey || context.options.timestamps === undefined };
}

export async function openRange(
  reader: TopicReader,
  context: SourceContext,
  job: RangeJob,
): Promise<ReplaySource> {
  const id = `topic-${reader.topicId}`;
  const cursor = decodeReplayCursor(id, context.options.cursor);
  // The cursor keeps the time range, because "the last hour" has moved by the time a replay resumes.
  const requested = { ...job.selection, ...cursor?.times };
  const position = await context.positions.find(identityOf(reader, { ...job, selection: requested }), cursor);
  const times = timesOf(requested, position, context);
  const selection = { ...requested, ...times };
  const filter = filterOf(selection, context.codecOf(reader.topic, selection));
  const { plan, ranges } = await planUnwritten(reader, selection, position, cursor);
  const epochs = new Map(ranges.map(({ partition }) => [partition, reader.leaderEpochOf(partition)]));
  await requireUntruncated(reader, cursor?.ranges ?? [], 'start a new replay');
  await requireUntruncated(reader, position?.stored?.selected ?? [], remedyOf(position));
  return {
    id,
    ranges,
    epochs,
    times,
    position,
    read() {
      const scan = new RangeScan(reader, { ...plan, cursor: { ...plan.cursor, epochs } }, filter);
      return {
        items: convertAll(scan, ranges, job.newConverter()),
        fractionRead: () => scan.scannedOffsets / Math.max(1, scan.totalOffsets),
        omitted: () => scan.omissions.list(),
      };
    },
  };
}

/** Options that select the same records give the same identity, whichever interface they come from. */
function identityOf(reader: TopicReader, job: RangeJob): ReplayIdentity {
  const { selection, groupPrefix, route, to, followsSource } = job;
  const { partition = [], offset, timestamp, last, endOffset, endTimestamp, filter, key, q } = selection;
  const content = {
    filter,
    key,
    q,
    match: q && (selection.match ?? 'substring'),
    in: q && selection.in?.toSorted(),
  };
  const fixed = {
    partition: partition.length === 0 ? undefined : [...new Set(partition)].sort((a, b) => a - b),
    offset: offset === '0' ? undefined : offset,
    timestamp,
    last: selection.from === 'end' ? (last ?? 0) : last,
    endOffset,
    endTimestamp,
    ...content,
    since: describeTime(selection.since, selection.sinceAgeMs),
    until: describeTime(selection.until, selection.untilAgeMs),
  };
  const conditions = Object.entries(fixed).flatMap(([name, value]) =>
    value === undefined ? [] : `${name} ${String(value)}`,
  );
  return {
    topic: reader.topic,
    partitionCount: reader.partitionCount,
    groupPrefix,
    route: [reader.topic, reader.topicId, ...route],
    to,
    selection: fixed,
    filter: (filter ?? key ?? q) === undefined ? undefined : content,
    description: `${reader.topic} (${conditions.join(', ') || 'all records'})`,
    followsSource,
  };
}

function describeTime(time: string | undefined, ageMs: number | undefined): string | undefined {
  if (ageMs !== undefined) return `${ageMs / 1000}s ago`;
  return time && (new Date(Number(time)).toJSON() ?? time);
}

/** An unfinished replay keeps the times that its ages meant when it started. */
function timesOf(
  { since, until }: Selection,
  position: ReplayPosition | null,
  { options }: SourceContext,
): TimeRange {
  if (!position?.stored) return { since, until };
  const { remaining, times } = position.stored;
  if (remaining.length > 0) return { since: times.since, until: times.until };
  if (until === times.until) return { since, until };
  // The position has passed the records that were too new, so it cannot tell them from the written ones.
  const end = describeTime(times.until, undefined);
  throw new TopicDataError(
    'conflict',
    'ALREADY_REPLAYED',
    `This replay has already written the records until ${end}; start at that time, or use ` +
      `${nameFlag(options, 'again')} to write the whole range`,
  );
}

async function planUnwritten(
  reader: TopicReader,
  selection: Selection,
  position: ReplayPosition | null,
  cursor: ReplayCursor | null,
): Promise<{ readonly plan: ReadPlan; readonly ranges: SourceRange[] }> {
  const whole = cursor === null ? await planScan(reader, selection) : null;
  if (whole !== null) throwIfFailed(whole.errors);
  const ranges = unwrittenRanges(position, whole === null ? (cursor?.ranges ?? []) : rangesOf(whole));
  if (whole !== null && !position?.stored) return { plan: whole, ranges };
  const plan = await planRanges(reader, spansOf(ranges));
  throwIfFailed(plan.errors);
  for (const { partition, endOffset } of ranges) {
    if (endOffset <= (plan.bounds.get(partition)?.endOffset ?? 0)) continue;
    const message = `${reader.topic}-${partition} now ends before offset ${endOffset}, so it may have been truncated`;
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', `${message}; ${remedyOf(position)}`);
  }
  const hidden = whole?.omissions.filter(({ reason }) => reason === 'open-transaction') ?? [];
  return { plan: { ...plan, omissions: [...plan.omissions, ...hidden] }, ranges };
}

function remedyOf(position: ReplayPosition | null): string {
  return position?.stored ? `delete group ${position.groupId} to start over` : 'start a new replay';
}

/** A truncated log may have grown back, with other records at the same offsets. */
export async function requireUntruncated(
  reader: TopicReader,
  ranges: readonly EpochRange[],
  remedy: string,
): Promise<void> {
  const ends = spansOf(ranges).map(({ partition, epoch, endOffset }) => ({
    partition,
    epoch,
    offset: endOffset,
  }));
  const results = await reader.validate(ends);
  for (const { partition, offset } of ends) {
    const result = results.get(partition);
    if (result instanceof ClientError) throw result;
    if (result === undefined || result.offset >= offset) continue;
    const message = `${reader.topic}-${partition} was truncated to offset ${result.offset}; ${remedy}`;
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
