/** Delivery states, with the ids that Kafka stores. `ACQUIRED` is never stored. */
export const RecordState = {
  AVAILABLE: 0,
  ACQUIRED: 1,
  ACKNOWLEDGED: 2,
  /** Waiting to be copied to the dead-letter topic (KIP-1191). */
  ARCHIVING: 3,
  ARCHIVED: 4,
} as const;
export type RecordState = (typeof RecordState)[keyof typeof RecordState];

/** The stored state of a range of offsets. `lastOffset` is inclusive. */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryState: number;
  readonly deliveryCount: number;
}

export function isTerminal(state: number): boolean {
  return state === RecordState.ACKNOWLEDGED || state === RecordState.ARCHIVED;
}

/**
 * Merges batches into a sorted list without overlaps that begins at or after `startOffset`. Where batches
 * overlap, the higher delivery count wins, and then the higher state. The result therefore does not depend on
 * the order of the writes, and a duplicate write changes nothing.
 */
export function combineBatches(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const sorted = batches
    .filter(({ firstOffset, lastOffset }) => lastOffset >= startOffset && lastOffset >= firstOffset)
    .sort((a, b) => a.firstOffset - b.firstOffset);
  const combined: StateBatch[] = [];
  let covering: StateBatch[] = [];
  let offset = startOffset;
  for (let next = 0; next < sorted.length || covering.length > 0;) {
    if (covering.length === 0) offset = Math.max(offset, (sorted[next] as StateBatch).firstOffset);
    while ((sorted[next]?.firstOffset ?? Infinity) <= offset) covering.push(sorted[next++] as StateBatch);
    const winner = covering.reduce((a, b) => (outranks(b, a) ? b : a));
    const lastOffset = Math.min(winner.lastOffset, (sorted[next]?.firstOffset ?? Infinity) - 1);
    append(combined, offset, lastOffset, winner);
    offset = lastOffset + 1;
    covering = covering.filter((batch) => batch.lastOffset > lastOffset);
  }
  return combined;
}

function outranks(a: StateBatch, b: StateBatch): boolean {
  return (a.deliveryCount - b.deliveryCount || a.deliveryState - b.deliveryState) > 0;
}

function append(
  combined: StateBatch[],
  firstOffset: number,
  lastOffset: number,
  { deliveryState, deliveryCount }: StateBatch,
): void {
  const last = combined.at(-1);
  if (
    last?.lastOffset === firstOffset - 1 &&
    last.deliveryState === deliveryState &&
    last.deliveryCount === deliveryCount
  )
    combined[combined.length - 1] = { ...last, lastOffset };
  else combined.push({ firstOffset, lastOffset, deliveryState, deliveryCount });
}
