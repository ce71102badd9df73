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

/** Returns null if the batches are malformed or out of order. */
export function parseAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  allowsRenew: boolean,
): Acknowledgement[] | null {
  const maxType = allowsRenew ? AcknowledgeType.RENEW : AcknowledgeType.REJECT;
  const parsed: Acknowledgement[] = [];
  let previousLastOffset = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    // As in Kafka, an overlap of one offset is left for the share partition to reject.
    if (firstOffset > lastOffset || firstOffset < previousLastOffset) return null;
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1) return null;
    previousLastOffset = lastOffset;
    for (const [i, type] of types.entries()) {
      if (type < 0 || type > maxType) return null;
      const end = types.length === 1 ? lastOffset + 1 : firstOffset + i + 1;
      if (type === types[i - 1]) (parsed.at(-1) as Acknowledgement).end = end;
      else parsed.push({ first: firstOffset + i, end, type });
    }
  }
  return parsed;
}
