import type { ReplicaCounts } from './replica-counts.ts';

/** Replica health of one broker. The transaction count includes only the partitions that it leads. */
export interface ReplicaGauges extends Readonly<Omit<ReplicaCounts, 'partitions' | 'leaders'>> {
  /**
   * Partitions whose earliest open transaction has had no write for well over the maximum transaction
   * timeout.
   */
  readonly lateTransactions: number;
  /** Local replicas with a corrupt log. */
  readonly corruptReplicas: number;
  /** Corrupt replicas that no other replica can currently repair. */
  readonly unrepairableReplicas: number;
  /** Maximum follower lag in offsets, by fetcher name. */
  readonly fetcherLags: ReadonlyMap<string, number>;
  readonly byteRates: ReplicationByteRates;
}

/** Recent rates in bytes per second. */
export interface ReplicationByteRates {
  /** Sent to throttled replicas. */
  readonly leader: number;
  /** Fetched for throttled replicas. */
  readonly follower: number;
  /** Copied between log directories. */
  readonly directories: number;
}
