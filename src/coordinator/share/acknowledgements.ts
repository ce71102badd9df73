export const AcknowledgeType = {
  /** The offset has no record that the consumer can see. */
  GAP: 0,
  ACCEPT: 1,
  RELEASE: 2,
  REJECT: 3,
  /** Restarts the lock duration (KIP-1222). */
  RENEW: 4,
} as const;

/** As in ShareFetch and ShareAcknowledge: one type for the whole range, or one for each offset. */
export interface AcknowledgementBatch {
  readonly firstOffset: number;
  /** Inclusive. */
  readonly lastOffset: number;
  readonly acknowledgeTypes: readonly number[];
}

/** Consecutive offsets that are acknowledged with one type. */
export interface Acknowledgement {
  readonly first: number;
  /** Exclusive. */
  end: number;
  readonly type: number;
}

/** Returns false if the batches are malformed or out of order. */
export function areWellFormed(batches: readonly AcknowledgementBatch[], allowsRenew: boolean): boolean {
  const maxType = allowsRenew ? AcknowledgeType.RENEW : AcknowledgeType.REJECT;
  let previousLastOffset = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    // As in Kafka, an overlap of one offset is left for the share partition to reject.
    if (firstOffset > lastOffset || firstOffset < previousLastOffset) return false;
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1) return false;
    if (types.some((type) => type < 0 || type > maxType)) return false;
    previousLastOffset = lastOffset;
  }
  return true;
}

/**
 * Splits well-formed batches by type. The window of in-flight offsets bounds the work: offsets below it are
 * skipped, and the result ends with the first batch that exceeds it, which the share partition rejects.
 */
export function expandBatches(
  batches: readonly AcknowledgementBatch[],
  { startOffset, endOffset }: { readonly startOffset: number; readonly endOffset: number },
): Acknowledgement[] {
  const expanded: Acknowledgement[] = [];
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    const first = Math.max(firstOffset, startOffset);
    if (lastOffset < first) continue;
    if (types.length === 1 || lastOffset >= endOffset) {
      expanded.push({ first, end: lastOffset + 1, type: types[0] as number });
      if (lastOffset >= endOffset) break;
      continue;
    }
    for (let offset = first; offset <= lastOffset; offset++) {
      const type = types[offset - firstOffset] as number;
      const previous = offset === first ? undefined : expanded.at(-1);
      if (previous?.type === type) previous.end++;
      else expanded.push({ first: offset, end: offset + 1, type });
    }
  }
  return expanded;
}
