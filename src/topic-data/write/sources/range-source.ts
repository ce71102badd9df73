/** Reads a filtered range of a topic. Its end offsets are fixed, so a copy into the same topic ends. */
import { type CodecOptions, pickCodecOptions } from '../../codec/formats.ts';
import { type FilterQuery, filterOf, type RecordFilter } from '../../filter/record-filter.ts';
import { deletedOffsets, isFailure, type Omission, Omissions } from '../../scan/omissions.ts';
import { RangeScan } from '../../scan/range-scan.ts';
import { planRanges, type ReadPlan, type ScanQuery } from '../../scan/read-plan.ts';
import type { TopicReader } from '../../scan/topic-reader.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { decodeReplayCursor } from '../replay/cursor.ts';
import { nameFlag } from '../replay/options.ts';
import { continuesAgain, leftoversOf } from '../replay/ownership.ts';
import { intersectRanges, rangeMatcher } from '../replay/ranges.ts';
import type {
  Conversion,
  ReplayIdentity,
  ReplayPosition,
  ReplaySource,
  SourceItem,
  SourcePass,
  SourcePosition,
  SourceRange,
  TimeRange,
} from '../replay/source.ts';
import type { SourceContext } from './context.ts';
import {
  findPassed,
  planUnwritten,
  type Progress,
  rangeOf,
  requireUntruncated,
  throwIfFailed,
} from './range-plan.ts';
import { type StoredRecord, toOutgoingRecord, toStoredRecord } from './stored-record.ts';

const MAX_CONDITION_LENGTH = 100;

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

interface RangeJob extends Pick<ReplayIdentity, 'route' | 'to' | 'followsSource'> {
  readonly selection: Selection;
  /** Called once for each pass. */
  readonly newConverter: () => Converter;
  /** Throws if no record may be left to a later run. */
  readonly onSkip?: (position: SourcePosition, reason: string) => void;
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
  // The next run retries a rejected or skipped record, which then replaces the newer values of its key.
  const needsEveryKey = destination.isCompacted && context.options.force !== true;
  const onSkip = ({ partition, offset }: SourcePosition, reason: string): void => {
    if (!needsEveryKey) return;
    throw new TopicDataError(
      'unprocessable',
      'RECORD_REJECTED',
      `Partition ${partition}, offset ${offset}: ${reason}. Written later, it could replace a newer value in ` +
        `this compacted topic; use ${nameFlag(context.options, 'force')} to copy the others`,
    );
  };
  const convert = async (stored: StoredRecord): Promise<Conversion> => {
    const record = context.place(toOutgoingRecord(stored, to), destination, defaults);
    if (to !== topic) await context.requireSchema(record, { topic, headers: stored.headers }, stored);
    const rejection =
      needsEveryKey && record.key !== null ? await context.destinations.rejectionOf(record) : null;
    if (rejection !== null) onSkip(stored, rejection);
    return { record, warnings };
  };
  const source = await openRange(reader, context, {
    selection,
    route: ['copy', to, destination.topicId],
    // A later run would copy the copies.
    followsSource: to !== topic,
    newConverter: () => convert,
    onSkip,
  });
  return { ...source, mayRefuse: context.options.force !== true || context.options.timestamps === undefined };
}

export async function openRange(
  reader: TopicReader,
  context: SourceContext,
  job: RangeJob,
): Promise<ReplaySource> {
  const cursor = decodeReplayCursor(sourceIdOf(reader), context.options.cursor);
  // The cursor keeps the time range, because "the last hour" has moved by the time a replay resumes.
  const requested = { ...job, selection: { ...job.selection, ...cursor?.times } };
  const position = await context.positions.find(identityOf(reader, requested), cursor);
  try {
    return await openAt(reader, context, requested, { position, cursor });
  } catch (error) {
    // A replay whose source was truncated can never finish.
    const isStuck = error instanceof TopicDataError && error.code === 'SOURCE_CHANGED' && cursor === null;
    if (!isStuck || !position?.stored || context.options.again !== true) throw error;
    const restarted = { ...position, generation: position.generation + 1, isAgain: true, stored: null };
    return await openAt(reader, context, requested, { position: restarted, cursor });
  }
}

async function openAt(
  reader: TopicReader,
  context: SourceContext,
  job: RangeJob,
  { position, cursor }: Progress,
): Promise<ReplaySource> {
  const times = timesOf(job.selection, position, context);
  const selection = { ...job.selection, ...times };
  const filter = filterOf(selection, context.codecOf(reader.topic, selection));
  const restart = 'start a new replay';
  const remedy = position?.stored ? `use ${nameFlag(context.options, 'again')} to start over` : restart;
  const planned = await planUnwritten(reader, selection, { position, cursor }, remedy);
  const { plan, ranges, spans, unreadable } = planned;
  const { sinceAgeMs, last, from } = selection;
  const isMoving = (sinceAgeMs ?? last) !== undefined || from === 'end';
  if (isMoving && position?.stored && cursor === null && context.options.catchUp !== true) {
    const passed = await findPassed(reader, job.selection, position.stored, planned);
    if (passed.length > 0)
      await requireNoRecords(
        new RangeScan(reader, await planRanges(reader, passed), filter),
        position,
        context,
      );
  }
  const epochs = new Map(spans.map(({ partition }) => [partition, reader.leaderEpochOf(partition)]));
  await requireUntruncated(reader, cursor?.ranges ?? [], restart);
  await requireUntruncated(reader, position?.stored?.selected ?? [], remedy);
  return {
    id: sourceIdOf(reader),
    ranges,
    spans,
    unreadable,
    epochs,
    times,
    position,
    read: () => startPass(reader, { ...plan, cursor: { ...plan.cursor, epochs } }, filter, ranges, job),
  };
}

/** Only the user knows whether the records between the last run and a moving start are wanted. */
async function requireNoRecords(
  scan: RangeScan,
  { isAgain, stored }: ReplayPosition,
  { options }: SourceContext,
): Promise<void> {
  const cannotRestart = isAgain || (stored !== null && continuesAgain(stored));
  const restart = cannotRestart
    ? ''
    : `, or ${nameFlag(options, 'again')} to start over with the current range`;
  for await (const record of scan.records())
    if (record !== null)
      throw new TopicDataError(
        'conflict',
        'REPLAY_BEHIND',
        'The start of this replay has moved past records that arrived after its last run, such as offset ' +
          `${record.offset} of partition ${record.partition}; use ${nameFlag(options, 'catchUp')} to keep the ` +
          `start of its first run${restart}`,
      );
  throwIfFailed(scan.errors);
}

function sourceIdOf({ topicId }: TopicReader): string {
  return `topic-${topicId}`;
}

/** Options that select the same records give the same identity, whichever interface they come from. */
function identityOf(reader: TopicReader, job: RangeJob): ReplayIdentity {
  const { selection, route, to, followsSource } = job;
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
  const hasFilter = (filter ?? key ?? q) !== undefined;
  const conditions = Object.entries(fixed).flatMap(([name, value]) =>
    value === undefined || name in content ? [] : `${name} ${String(value).slice(0, MAX_CONDITION_LENGTH)}`,
  );
  return {
    route: [reader.topic, reader.topicId, ...route],
    to,
    selection: fixed,
    filter: hasFilter ? content : undefined,
    decoding: hasFilter ? pickCodecOptions(selection) : undefined,
    name: reader.topic,
    conditions: [...conditions, ...(hasFilter ? ['filtered'] : [])].join(', ') || 'all records',
    followsSource,
  };
}

function describeTime(time: string | undefined, ageMs: number | undefined): string | undefined {
  if (ageMs !== undefined) return `${ageMs / 1000}s ago`;
  return time && (new Date(Number(time)).toJSON() ?? time);
}

/** A replay keeps the times that its ages meant when it started. */
function timesOf(
  { since, until }: Selection,
  position: ReplayPosition | null,
  { options }: SourceContext,
): TimeRange {
  if (!position?.stored) return { since, until };
  const { times } = position.stored;
  if (until === times.until || leftoversOf(position.stored).length > 0)
    return { since: times.since, until: times.until };
  // The position has passed the records that were too new, so it cannot tell them from the written ones.
  const end = describeTime(times.until, undefined);
  throw new TopicDataError(
    'conflict',
    'ALREADY_REPLAYED',
    `This replay has already written the records until ${end}; start at that time, or use ` +
      `${nameFlag(options, 'again')} to write the whole range`,
  );
}

function startPass(
  reader: TopicReader,
  plan: ReadPlan,
  filter: RecordFilter | null,
  ranges: readonly SourceRange[],
  { newConverter, onSkip }: RangeJob,
): SourcePass {
  const failures: Omission[] = [];
  const deleted: SourceRange[] = [];
  const omissions = new Omissions();
  const onOmission = (omission: Omission): void => {
    if (isFailure(omission)) failures.push(omission);
    else if (omission.reason !== 'deleted') omissions.add(omission);
    // The scan also passes the records between the ranges, which have been written.
    else
      for (const range of intersectRanges(ranges, [rangeOf(omission)])) {
        deleted.push(range);
        omissions.add(deletedOffsets(range.partition, range.startOffset, range.endOffset));
      }
  };
  const scan = new RangeScan(reader, plan, filter, { onOmission });
  const isSelected = rangeMatcher(ranges);
  const convert = newConverter();
  function* takeFailures(): Generator<SourceItem, void, void> {
    for (const failure of failures.splice(0).filter(isSelected)) {
      const { partition, offset, message } = failure;
      onSkip?.(failure, message);
      omissions.add(failure);
      yield { partition, offset, skipReason: message, isOmitted: true };
    }
  }
  async function* items(): AsyncGenerator<SourceItem | null, void, void> {
    for await (const record of scan.records()) {
      throwIfFailed(scan.errors);
      if (failures.length > 0) yield* takeFailures();
      if (record === null || !isSelected(record)) {
        yield null;
        continue;
      }
      const stored = toStoredRecord(record);
      if (typeof stored === 'string') onSkip?.(record, stored);
      const conversion = typeof stored === 'string' ? { skipReason: stored } : await convert(stored);
      yield { partition: record.partition, offset: record.offset, ...conversion };
    }
    throwIfFailed(scan.errors);
    yield* takeFailures();
  }
  return {
    items: items(),
    fractionRead: () => scan.scannedOffsets / Math.max(1, scan.totalOffsets),
    omitted: () => omissions.list(),
    deleted: () => deleted,
  };
}
