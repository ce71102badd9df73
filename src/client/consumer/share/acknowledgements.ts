import type { RecordView } from '../../../records/reader.ts';

/** The protocol's acknowledgement types. A gap is an acquired offset that has no record. */
export const ACKNOWLEDGE_TYPES = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export type AcknowledgeType = Exclude<keyof typeof ACKNOWLEDGE_TYPES, 'gap'>;

/** Both offsets are inclusive, as in the protocol. */
export interface OffsetSpan {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface AcknowledgementBatch extends OffsetSpan {
  readonly acknowledgeTypes: readonly [number];
}

/** The unsent acknowledgements of one partition. */
export class Acknowledgements {
  readonly #byFirstOffset = new Map<number, AcknowledgementBatch>();

  get hasRenewals(): boolean {
    return [...this.#byFirstOffset.values()].some(
      ({ acknowledgeTypes }) => acknowledgeTypes[0] === ACKNOWLEDGE_TYPES.renew,
    );
  }

  /** Replaces an earlier acknowledgement of the same span. Different spans must not overlap. */
  add({ firstOffset, lastOffset }: OffsetSpan, type: keyof typeof ACKNOWLEDGE_TYPES): void {
    this.#byFirstOffset.set(firstOffset, {
      firstOffset,
      lastOffset,
      acknowledgeTypes: [ACKNOWLEDGE_TYPES[type]],
    });
  }

  /** Returns ascending batches, in which adjacent offsets of the same type are merged. */
  toBatches(): AcknowledgementBatch[] {
    const batches: AcknowledgementBatch[] = [];
    for (const next of [...this.#byFirstOffset.values()].sort((a, b) => a.firstOffset - b.firstOffset)) {
      const last = batches.at(-1);
      if (last?.lastOffset === next.firstOffset - 1 && last.acknowledgeTypes[0] === next.acknowledgeTypes[0])
        batches[batches.length - 1] = { ...last, lastOffset: next.lastOffset };
      else batches.push(next);
    }
    return batches;
  }
}

/**
 * Selects the acquired records of a response, whose batches may also hold records that other members own.
 * Acquired offsets without a record, such as compacted records and transaction markers, are gaps.
 * @param records in offset order
 */
export function selectAcquired<R extends Pick<RecordView, 'offset'>>(
  records: readonly R[],
  acquired: readonly (OffsetSpan & { readonly deliveryCount: number })[],
): { readonly delivered: { record: R; deliveryCount: number }[]; readonly gaps: OffsetSpan[] } {
  const delivered = [];
  const gaps: OffsetSpan[] = [];
  let index = 0;
  for (const { firstOffset, lastOffset, deliveryCount } of acquired.toSorted(
    (a, b) => a.firstOffset - b.firstOffset,
  )) {
    let nextOffset = firstOffset;
    for (
      let record = records[index];
      record !== undefined && record.offset <= lastOffset;
      record = records[++index]
    ) {
      if (record.offset < firstOffset) continue;
      if (record.offset > nextOffset) gaps.push({ firstOffset: nextOffset, lastOffset: record.offset - 1 });
      delivered.push({ record, deliveryCount });
      nextOffset = record.offset + 1;
    }
    if (nextOffset <= lastOffset) gaps.push({ firstOffset: nextOffset, lastOffset });
  }
  return { delivered, gaps };
}
