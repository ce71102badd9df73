/** A partition, formatted as `topic-partition`. */
type PartitionName = string;

/** A batch in a replica's log. Batches with equal fields contain the same records. */
export interface LogBatch {
  readonly offset: number;
  /** Offset after the last record. */
  readonly endOffset: number;
  readonly leaderEpoch: number;
  readonly crc: number;
}

/** The observed state of one replica, read from its disk and, if it is up, from its broker. */
export interface ReplicaObservation {
  readonly node: number;
  /** The replica's log, in order from offset 0. */
  readonly batches: readonly LogBatch[];
  /** Number of leading batches that are unchanged since the previous observation. */
  readonly retained: number;
  /** The broker's high watermark, or null if the broker is down or has no log for the replica. */
  readonly highWatermark: number | null;
  /** The epoch in which this replica is the leader, or null if it is not the leader. */
  readonly leadershipEpoch: number | null;
  /**
   * False from a power failure or disk loss until the broker re-registers, because in that window the
   * metadata describes the replica as it was before the failure. Also false while the replica is assigned to
   * the LOST directory.
   */
  readonly isRegistrationCurrent: boolean;
  readonly isFenced: boolean;
}

/** Observations of replicas and of reader progress. */
export type ReplicationEvent =
  /** A partition's latest metadata and its replicas. Emitted whenever either changes. */
  | {
      readonly kind: 'replicas';
      readonly partition: PartitionName;
      readonly leaderEpoch: number;
      readonly isr: readonly number[];
      readonly elr: readonly number[];
      /** Excludes replicas that have been removed from the assignment. */
      readonly replicas: readonly ReplicaObservation[];
    }
  /** A reader at `position` received the records in `[first, end)`. */
  | {
      readonly kind: 'sequential-read';
      readonly reader: string;
      readonly partition: PartitionName;
      readonly position: number;
      readonly first: number;
      readonly end: number;
      /** Number of records received. */
      readonly count: number;
      /** The high watermark in the fetch response. */
      readonly highWatermark: number;
    };

/** Formats an event as a trace line. */
export function describeReplicationEvent(event: ReplicationEvent): string {
  if (event.kind === 'sequential-read') {
    const { reader, partition, position, first, end } = event;
    return `${reader} at ${partition}@${position} received offsets ${first} to ${end}`;
  }
  const { partition, leaderEpoch, isr, elr, replicas } = event;
  const states = replicas.map(
    ({ node, batches, highWatermark, leadershipEpoch }) =>
      `${node}${leadershipEpoch === null ? '' : `*${leadershipEpoch}`}:${batches.at(-1)?.endOffset ?? 0}/${highWatermark ?? '-'}`,
  );
  return `${partition} epoch ${leaderEpoch} isr ${isr.join(',')} elr ${elr.join(',')} replicas ${states.join(' ')}`;
}
