import type { AvailabilityEvent } from '../availability/availability-events.ts';
import type { ClusterEvent } from '../cluster/cluster-events.ts';
import type { GroupEvent } from '../groups/group-events.ts';
import type { ReplicationEvent } from '../replication/replication-events.ts';
import type { ShareEvent } from '../share/share-events.ts';
import type { TransactionEvent } from '../transactions/transaction-events.ts';

/** The externally observable events that actors report. Checkers see nothing else. */

/** Formatted as `topic-partition`. */
export type PartitionName = string;

/** Identifies a record by its producer and number. `recordKey` encodes it as the record's key. */
export interface RecordIdentity {
  /** Index of the producer within the run. */
  readonly producer: number;
  /** Consecutive from 0 for each producer and partition. */
  readonly number: number;
}

/** Something that a client observed or that was done to the broker. */
export type SimulationEvent =
  | GroupEvent
  | ClusterEvent
  | ReplicationEvent
  | AvailabilityEvent
  | TransactionEvent
  | ShareEvent
  /** The broker acknowledged a record. A `durable` record must survive a power loss. */
  | {
      readonly kind: 'acknowledged';
      readonly partition: PartitionName;
      readonly offset: number;
      readonly record: RecordIdentity;
      readonly durable: boolean;
    }
  /**
   * A consumer received a record. `durable` means that the topic only serves records that survive a power
   * loss.
   */
  | {
      readonly kind: 'observed';
      readonly partition: PartitionName;
      readonly offset: number;
      readonly record: RecordIdentity;
      readonly durable: boolean;
    }
  /**
   * A producer gave up on a record with an unknown outcome. It may still appear anywhere after the producer's
   * earlier records.
   */
  | { readonly kind: 'abandoned'; readonly partition: PartitionName; readonly record: RecordIdentity }
  /** A consumer received an invalid batch or non-contiguous offsets. */
  | { readonly kind: 'invalid-read'; readonly partition: PartitionName; readonly detail: string }
  /** The log now ends at `end`, after a power loss or a follower truncation. */
  | {
      readonly kind: 'truncated';
      readonly partition: PartitionName;
      readonly end: number;
      readonly cause: 'power' | 'truncation';
    }
  /** A client is about to request deletion of the records below `offset`. */
  | { readonly kind: 'delete-requested'; readonly partition: PartitionName; readonly offset: number }
  /** The broker acknowledged deletion of the records below `lowWatermark`. */
  | {
      readonly kind: 'deleted';
      readonly partition: PartitionName;
      readonly lowWatermark: number;
      readonly atMs: number;
    }
  /**
   * The broker returned the log start offset in response to a request sent at `requestedMs`. `highWatermark`
   * is null if the response did not include it.
   */
  | {
      readonly kind: 'log-start';
      readonly partition: PartitionName;
      readonly start: number;
      readonly highWatermark: number | null;
      readonly requestedMs: number;
    }
  /** The partition's full contents, as read by a new consumer after all faults were healed. */
  | {
      readonly kind: 'audit';
      readonly partition: PartitionName;
      /** The log start offset. */
      readonly start: number;
      readonly records: readonly { readonly offset: number; readonly record: RecordIdentity }[];
    };

export function recordKey(record: RecordIdentity): string {
  return `p${record.producer}.${record.number}`;
}

/** Parses a key produced by `recordKey`. Returns null for any other string. */
export function parseRecordKey(key: string): RecordIdentity | null {
  const match = /^p(\d+)\.(\d+)$/.exec(key);
  return match === null ? null : { producer: Number(match[1]), number: Number(match[2]) };
}
