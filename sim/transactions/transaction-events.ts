/** The range of input offsets that a transaction consumed. Each offset belongs to exactly one transaction. */
export interface ConsumedRange {
  readonly group: string;
  readonly from: number;
  /** Exclusive. This is the offset that the group commits. */
  readonly to: number;
}

/** A transaction as seen by its producer. */
export interface TransactionSummary {
  /** Unique within the run. */
  readonly id: number;
  /** The partition (`topic-partition`) and key of each record. */
  readonly records: readonly { readonly partition: string; readonly key: string }[];
  readonly consumed: ConsumedRange | null;
}

/** Events emitted by transactional producers. */
export type TransactionEvent =
  /**
   * A producer is about to request a commit. No record of the transaction may be visible before this event.
   */
  | { readonly kind: 'commit-request'; readonly transaction: TransactionSummary }
  /**
   * The coordinator confirmed the commit, or rejected the first attempt, in which case the transaction can
   * never commit.
   */
  | { readonly kind: 'commit-response'; readonly id: number; readonly isCommitted: boolean }
  /**
   * Each group's committed offset (0 if none), emitted after all partitions have been read at the end of the
   * run.
   */
  | { readonly kind: 'offsets-audited'; readonly groups: ReadonlyMap<string, number> };

/** Formats an event as a trace line. */
export function describeTransactionEvent(event: TransactionEvent): string {
  if (event.kind === 'commit-response')
    return `commit of transaction ${event.id} ${event.isCommitted ? 'succeeded' : 'was rejected'}`;
  if (event.kind === 'offsets-audited')
    return `committed offsets: ${[...event.groups].map(([group, offset]) => `${group}@${offset}`).join(' ')}`;
  const { id, records, consumed } = event.transaction;
  const written = records.map(({ partition, key }) => `${partition}=${key}`).join(' ');
  const read = consumed === null ? '' : ` ${consumed.group} consumed ${consumed.from} to ${consumed.to},`;
  return `committing transaction ${id}:${read} ${written}`;
}
