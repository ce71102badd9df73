export interface CorruptionReport {
  readonly topic: string;
  readonly partition: number;
  /** The corrupt batch is at or after this offset, in the same segment. */
  readonly offset: number;
  /** A description for the operator. */
  readonly reason: string;
}

/** Called when a corrupt batch is found, possibly more than once for the same batch. */
export type CorruptionListener = (report: CorruptionReport) => void;

/**
 * Corrupt offset ranges that no replica can supply and that are left in place. Maps start offset to exclusive
 * end offset.
 */
export type UnrecoverableRanges = Map<number, number>;
