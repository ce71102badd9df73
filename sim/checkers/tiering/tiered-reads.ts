/** Compares responses with a lineage: the batches of the responding replica, from the requested offset on. */
import type { HistoryBatch } from '../../tiering/partition-history.ts';
import { Violation } from '../checker.ts';
import { describeBatch } from '../replication/replica-comparator.ts';

export const EXACT_READS = 'a fetch returns exactly the batches of the log';
export const IN_RANGE = 'a retained offset is never out of range';
const ISOLATION = 'a read_committed fetch hides exactly the aborted batches';
const TIMESTAMPS = 'a timestamp lookup finds the first matching record';

export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

/** @throws Violation unless `fetched` is a prefix of `lineage` */
export function checkBatches(
  request: string,
  fetched: readonly HistoryBatch[],
  lineage: readonly HistoryBatch[],
): void {
  for (const [i, batch] of fetched.entries()) {
    const expected = lineage[i];
    if (batch === expected) continue;
    const instead = expected === undefined ? 'beyond the log end' : `instead of ${describeBatch(expected)}`;
    throw new Violation(EXACT_READS, `${request} returned ${describeBatch(batch)} ${instead}`);
  }
}

/** Drops markers and aborted batches as a `read_committed` consumer does. */
export function visibleBatches(
  fetched: readonly HistoryBatch[],
  aborted: readonly AbortedTransaction[],
): HistoryBatch[] {
  const pending = aborted.toSorted((a, b) => b.firstOffset - a.firstOffset);
  const aborting = new Set<number>();
  return fetched.filter(({ header, endOffset, isAbortMarker }) => {
    while ((pending.at(-1)?.firstOffset ?? endOffset) < endOffset)
      aborting.add((pending.pop() as AbortedTransaction).producerId);
    if (isAbortMarker) aborting.delete(header.producerId);
    return !header.isControl && !(header.isTransactional && aborting.has(header.producerId));
  });
}

/**
 * Checks the first `count` batches of `lineage` against the markers that follow them.
 * @throws Violation
 */
export function checkIsolation(
  request: string,
  count: number,
  visible: readonly HistoryBatch[],
  lineage: readonly HistoryBatch[],
): void {
  const outcomes = new Map<number, 'aborted' | 'committed'>();
  for (let i = lineage.length - 1; i >= 0; i--) {
    const batch = lineage[i] as HistoryBatch;
    const { producerId, isControl, isTransactional } = batch.header;
    if (isControl) outcomes.set(producerId, batch.isAbortMarker ? 'aborted' : 'committed');
    if (isControl || !isTransactional || i >= count) continue;
    const outcome = outcomes.get(producerId) ?? 'undecided';
    const isVisible = visible.includes(batch);
    if (outcome === (isVisible ? 'committed' : 'aborted')) continue;
    const detail = `${isVisible ? 'exposed' : 'hid'} the ${outcome} ${describeBatch(batch)}`;
    throw new Violation(ISOLATION, `${request} ${detail}`);
  }
}

export interface TimestampLookup {
  readonly timestampMs: number;
  /** -1 if the broker found no record. */
  readonly foundOffset: number;
  /** The offsets that were readable throughout the request. */
  readonly startOffset: number;
  readonly endOffset: number;
}

/** @throws Violation */
export function checkLookup(
  request: string,
  lookup: TimestampLookup,
  lineage: readonly HistoryBatch[],
): void {
  const { timestampMs, foundOffset, startOffset, endOffset } = lookup;
  for (const batch of lineage) {
    if (batch.header.maxTimestamp < timestampMs) continue;
    for (const { offset, timestampMs: recordMs } of batch.records) {
      if (recordMs < timestampMs) continue;
      if (offset === foundOffset) return;
      if (offset >= startOffset && offset < endOffset)
        throw new Violation(TIMESTAMPS, `${request} returned offset ${foundOffset} instead of ${offset}`);
    }
  }
  if (foundOffset >= 0)
    throw new Violation(TIMESTAMPS, `${request} returned offset ${foundOffset}, which does not match`);
}
