/**
 * Which source offsets belong to which replay. A run claims its offsets before it writes, and may claim those
 * of another replay with the same route only if the user asks for it.
 */
import type { DescribedPosition } from './position-format.ts';
import { intersectRanges, joinRanges, spansOf, subtractRanges } from './ranges.ts';
import type {
  History,
  ReplayPosition,
  ReplayScope,
  ReplaySource,
  SourcePosition,
  SourceRange,
  StoredPosition,
  TimeRange,
} from './source.ts';

/** What a later run would retry or continue with. */
export function leftoversOf({ remaining, skipped }: StoredPosition): SourceRange[] {
  return joinRanges([...remaining, ...skipped]);
}

/** A command with `again` is safe to repeat while it has leftovers. Otherwise, `again` starts over. */
export function continuesAgain(stored: StoredPosition): boolean {
  return stored.isAgain && leftoversOf(stored).length > 0;
}

/** Returns the leftovers of earlier runs, and the part of `wanted` that follows what they selected. */
export function unwrittenRanges(
  position: Pick<ReplayPosition, 'identity' | 'stored'> | null,
  wanted: readonly SourceRange[],
): SourceRange[] {
  if (!position?.stored) return joinRanges(wanted);
  const earlier = position.stored.selected.map((range) => ({ ...range, startOffset: 0 }));
  const later = position.identity.followsSource ? subtractRanges(wanted, earlier) : [];
  return joinRanges([...leftoversOf(position.stored), ...later]);
}

/** The leftovers that a replay keeps to itself. One whose records have all failed gives them up. */
export function claimsOf(stored: StoredPosition): readonly SourceRange[] {
  return stored.written === 0 && stored.isRead ? stored.skipped : leftoversOf(stored);
}

/** Returns a replay that has written, or may still write, a record that the source would newly claim. */
export function findOverlap(
  position: ReplayPosition,
  { ranges, unreadable, times = {} }: ReplaySource,
  others: readonly DescribedPosition[],
): DescribedPosition | undefined {
  const unclaimed = subtractRanges(ranges, [...position.claimed, ...(unreadable?.deleted ?? [])]);
  const precedes = (a: TimeRange, b: TimeRange): boolean =>
    Number(a.until ?? Infinity) <= Number(b.since ?? 0);
  const overlaps = (owned: History): boolean =>
    !precedes(times, owned.times) &&
    !precedes(owned.times, times) &&
    intersectRanges(unclaimed, owned.spans).length > 0;
  return others.find(
    (other) =>
      mayRepeat(position, other) &&
      [other.history, { spans: claimsOf(other), times: other.times }].some(overlaps),
  );
}

/** Returns a replay that reads one of the source's partitions and may have the same destination. */
export function findPredecessor(
  { scope }: ReplayPosition,
  { spans = [] }: ReplaySource,
  others: readonly DescribedPosition[],
): DescribedPosition | undefined {
  const partitions = new Set(spans.map(({ partition }) => partition));
  return others.findLast(
    (other) =>
      !differ(scope, other.scope, 'to') && other.selected.some(({ partition }) => partitions.has(partition)),
  );
}

/** @param written ascending within a partition */
export function extendHistory(
  history: History,
  written: readonly SourcePosition[],
  times: TimeRange,
): History {
  if (written.length === 0) return history;
  const added = Array.from(
    Map.groupBy(written, ({ partition }) => partition),
    ([partition, members]) => ({
      partition,
      startOffset: (members[0] as SourcePosition).offset,
      endOffset: (members.at(-1) as SourcePosition).offset + 1,
    }),
  );
  // Only an age changes between generations, and it moves forward.
  const { since } = history.spans.length === 0 ? times : history.times;
  return { spans: spansOf([...history.spans, ...added]), times: { since, until: times.until } };
}

/** Whether a replay may write a record of `other` again, given that their offsets and times overlap. */
function mayRepeat({ identity, scope, stored }: ReplayPosition, other: DescribedPosition): boolean {
  if (identity.fingerprint !== undefined) return identity.fingerprint.overlaps(other.scope.fingerprint ?? []);
  // A changed filter probably continues an unfinished replay, but after a finished one it is new work.
  return (
    !differ(scope, other.scope, 'to') &&
    (!differ(scope, other.scope, 'filter') || (stored === null && other.remaining.length > 0))
  );
}

/** A replay without a filter, or that routes dead letters by their headers, may match any other. */
function differ(a: ReplayScope, b: ReplayScope, name: 'to' | 'filter'): boolean {
  return a[name] !== undefined && b[name] !== undefined && a[name] !== b[name];
}
