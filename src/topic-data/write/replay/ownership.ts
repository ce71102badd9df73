/**
 * Which source offsets belong to which replay. A run claims its offsets before it writes, and may claim those
 * of another replay with the same route only if the user asks for it.
 */
import { areSimilar } from './fingerprint.ts';
import type { DescribedPosition } from './position-format.ts';
import { intersectRanges, joinRanges, subtractRanges } from './ranges.ts';
import type { ReplayPosition, ReplaySource, SourceRange, StoredPosition, TimeRange } from './source.ts';

/** What a later run would retry or continue with. */
export function leftoversOf({ remaining, skipped }: StoredPosition): SourceRange[] {
  return joinRanges([...remaining, ...skipped]);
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
  { ranges, times = {} }: ReplaySource,
  others: readonly DescribedPosition[],
): DescribedPosition | undefined {
  const unclaimed = subtractRanges(ranges, position.claimed);
  return others.find(
    (other) =>
      mayRepeat(position, times, other) &&
      [other.writtenSpans, claimsOf(other)].some((owned) => intersectRanges(unclaimed, owned).length > 0),
  );
}

/** Whether a replay may write a record of `other` again, given that their offsets overlap. */
function mayRepeat({ scope, stored }: ReplayPosition, times: TimeRange, other: DescribedPosition): boolean {
  const differ = (name: 'to' | 'filter' | 'fileName'): boolean =>
    scope[name] !== undefined && other.scope[name] !== undefined && scope[name] !== other.scope[name];
  const precedes = (a: TimeRange, b: TimeRange): boolean =>
    Number(a.until ?? Infinity) <= Number(b.since ?? 0);
  if (differ('to') || precedes(times, other.times) || precedes(other.times, times)) return false;
  if (differ('fileName') && !areSimilar(scope.fingerprint, other.scope.fingerprint)) return false;
  // A changed filter or file probably continues an unfinished replay, but after a finished one it is new
  // work.
  if (stored === null && other.remaining.length > 0) return true;
  return scope.fileName === undefined && !differ('filter');
}
