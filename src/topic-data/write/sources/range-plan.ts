/** Decides which offsets of a topic a run is responsible for, including those that it cannot read. */
import { ClientError } from '../../../client/client-error.ts';
import { type Omission, unstableOffsets } from '../../scan/omissions.ts';
import { awaitStableEnds } from '../../scan/open-transactions.ts';
import { planRanges, planScan, type ReadPlan, type ScanQuery } from '../../scan/read-plan.ts';
import type { TopicReader } from '../../scan/topic-reader.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import type { ReplayCursor } from '../replay/cursor.ts';
import { leftoversOf, unwrittenRanges } from '../replay/ownership.ts';
import { intersectRanges, isEmptyRange, joinRanges, spansOf, subtractRanges } from '../replay/ranges.ts';
import type {
  EpochRange,
  ReplayPosition,
  ReplaySource,
  SourceRange,
  StoredPosition,
} from '../replay/source.ts';

export interface Progress {
  readonly position: ReplayPosition | null;
  readonly cursor: ReplayCursor | null;
}

export interface RangePlan extends Required<Pick<ReplaySource, 'ranges' | 'spans' | 'unreadable'>> {
  readonly plan: ReadPlan;
}

/** @param remedy for a source that was truncated */
export async function planUnwritten(
  reader: TopicReader,
  query: ScanQuery,
  { position, cursor }: Progress,
  remedy: string,
): Promise<RangePlan> {
  const isFixed = cursor !== null || (position?.stored && !position.identity.followsSource);
  const wanted = isFixed ? (cursor?.ranges ?? []) : await findWanted(reader, query, position);
  const ranges = unwrittenRanges(position, wanted);
  const unpreviewed = intersectRanges(ranges, cursor?.hidden ?? []);
  const spans = spansOf(subtractRanges(ranges, unpreviewed));
  const plan = await planRanges(reader, spans);
  throwIfFailed(plan.errors);
  const find = (reason: Omission['reason']): SourceRange[] =>
    intersectRanges(ranges, omittedRanges(plan, reason));
  const [deleted, hidden] = [find('deleted'), joinRanges([...find('open-transaction'), ...unpreviewed])];
  const hiddenEnds = new Map(hidden.map(({ partition, endOffset }) => [partition, endOffset]));
  for (const { partition, endOffset } of spans) {
    if (endOffset <= (hiddenEnds.get(partition) ?? plan.bounds.get(partition)?.endOffset ?? 0)) continue;
    const message = `${reader.topic}-${partition} now ends before offset ${endOffset}, so it may have been truncated`;
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', `${message}; ${remedy}`);
  }
  const omissions = [
    ...plan.omissions.filter(({ reason }) => reason === 'deleted'),
    ...hidden.map(({ partition, startOffset, endOffset }) =>
      unstableOffsets(partition, startOffset, endOffset),
    ),
  ];
  const empty = wanted.filter(isEmptyRange);
  return {
    plan: { ...plan, omissions },
    ranges,
    spans: spansOf([...ranges, ...empty]),
    unreadable: { deleted, hidden },
  };
}

/** Returns at least one range for each partition. It may be empty. */
async function findWanted(
  reader: TopicReader,
  query: ScanQuery,
  position: ReplayPosition | null,
): Promise<SourceRange[]> {
  const blocked = await awaitStableEnds(reader, query.partition ?? []);
  const plan = await planScan(reader, query);
  throwIfFailed(plan.errors);
  const readable = Array.from(plan.bounds, ([partition, { endOffset }]) => ({
    partition,
    startOffset: Math.min(plan.cursor.positions.get(partition) as number, endOffset),
    endOffset,
  }));
  // A transaction that begins after the replay hides only records that the replay need not include.
  const hidden = omittedRanges(plan, 'open-transaction').filter(({ partition }) =>
    blocked.includes(partition),
  );
  const missed = position?.stored ? findMissed(plan, position.stored) : [];
  return [...readable, ...omittedRanges(plan, 'deleted'), ...hidden, ...missed];
}

/**
 * Returns the offsets before the plan's start that a repeated replay is responsible for. A deleted record's
 * time is unknown, so only a start that is an offset can exclude it.
 */
function findMissed({ bounds, cursor: { start } }: ReadPlan, { history }: StoredPosition): SourceRange[] {
  return Array.from(bounds, ([partition, { startOffset: logStart, endOffset }]) => {
    // Everything follows the record at which it started, which a lookup may no longer find.
    const hasStarted =
      start.kind === 'last' ||
      (start.kind === 'timestamp' && history.spans.some((span) => span.partition === partition));
    return {
      partition,
      startOffset: start.kind === 'offset' ? start.value : 0,
      endOffset: hasStarted ? endOffset : Math.min(logStart, endOffset),
    };
  }).filter(({ startOffset, endOffset }) => startOffset < endOffset);
}

/** Returns the offsets since the last run that the start of `query` has moved past, in one range each. */
export async function findPassed(
  reader: TopicReader,
  query: ScanQuery,
  stored: StoredPosition,
  { ranges, unreadable }: RangePlan,
): Promise<SourceRange[]> {
  const plan = await planScan(reader, query);
  throwIfFailed(plan.errors);
  const passed = Array.from(plan.cursor.positions, ([partition, endOffset]) => ({
    partition,
    startOffset: 0,
    endOffset,
  }));
  const added = subtractRanges(ranges, [...leftoversOf(stored), ...unreadable.deleted]);
  return spansOf(intersectRanges(added, passed));
}

function omittedRanges({ omissions }: ReadPlan, wanted: Omission['reason']): SourceRange[] {
  return omissions.filter(({ reason }) => reason === wanted).map(rangeOf);
}

export function rangeOf({ partition, offset, count }: Omission): SourceRange {
  return { partition, startOffset: offset, endOffset: offset + count };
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

export function throwIfFailed(errors: ReadonlyMap<number, ClientError>): void {
  const [error] = errors.values();
  if (error !== undefined) throw error;
}
