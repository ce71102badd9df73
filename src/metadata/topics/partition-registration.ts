import { BrokerError } from '../../base/broker-error.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { PartitionChangeRecord } from '../../protocol/records/partition-change-record.ts';
import type { PartitionRecord } from '../../protocol/records/partition-record.ts';
import { MIGRATING_DIRECTORY, UNASSIGNED_DIRECTORY } from '../cluster/directory-id.ts';
import { type MetadataRecordOf, metadataRecord } from '../metadata-record.ts';
import { type MetadataVersion, partitionRecordVersion } from '../features/metadata-version.ts';
import { sameList } from '../../base/same-list.ts';
import { internBrokers, internDirectories } from './interned-lists.ts';

export const NO_LEADER = -1;
/** Leader value in a PartitionChangeRecord that leaves the leader and leader epoch unchanged. */
export const NO_LEADER_CHANGE = -2;

/** Field values for a PartitionChangeRecord that changes nothing. */
export const NO_PARTITION_CHANGE = {
  isr: null,
  leader: NO_LEADER_CHANGE,
  replicas: null,
  removingReplicas: null,
  addingReplicas: null,
  leaderRecoveryState: -1,
  directories: null,
  eligibleLeaderReplicas: null,
  lastKnownElr: null,
} as const;
/** Leader recovery state of a cleanly elected leader, or of one that has finished recovery. */
export const RECOVERED = 0;
/**
 * Leader recovery state after an unclean election. The ISR contains only the leader until it has recovered.
 */
export const RECOVERING = 1;

const NO_BROKERS: readonly number[] = [];

/**
 * Immutable state of a partition. Broker lists keep the order of the records, and equal lists are usually
 * interned.
 */
export interface PartitionRegistration {
  readonly replicas: readonly number[];
  /** Directory of each replica, in the order of `replicas`. */
  readonly directories: readonly Uuid[];
  readonly isr: readonly number[];
  readonly removingReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  /** Eligible leader replicas (KIP-966), which are outside the ISR but have all committed records. */
  readonly elr: readonly number[];
  /** While the partition is offline, its last leader and the other replicas that recovery waits for. */
  readonly lastKnownElr: readonly number[];
  /** Broker id or `NO_LEADER`. */
  readonly leader: number;
  /** `RECOVERED` or `RECOVERING`. */
  readonly leaderRecoveryState: number;
  /** Incremented by every change record that sets the leader. */
  readonly leaderEpoch: number;
  /** Incremented by every PartitionChangeRecord. For ClearElrRecord, see `clearElrEpochBump`. */
  readonly partitionEpoch: number;
}

export function partitionFromRecord(record: Readonly<PartitionRecord>): PartitionRegistration {
  const replicas = internBrokers(record.replicas);
  // Records from before metadata.version 17 have no directories.
  const directories = internDirectories(
    record.directories.length === 0 ? replicas.map(() => MIGRATING_DIRECTORY) : record.directories,
  );
  checkDirectories(record, replicas, directories);
  return {
    replicas,
    directories,
    isr: intern(record.isr, replicas),
    removingReplicas: intern(record.removingReplicas, NO_BROKERS),
    addingReplicas: intern(record.addingReplicas, NO_BROKERS),
    elr: intern(record.eligibleLeaderReplicas ?? NO_BROKERS, NO_BROKERS),
    lastKnownElr: intern(record.lastKnownElr ?? NO_BROKERS, NO_BROKERS),
    leader: record.leader,
    leaderRecoveryState: record.leaderRecoveryState,
    leaderEpoch: record.leaderEpoch,
    partitionEpoch: record.partitionEpoch,
  };
}

/**
 * Applies a PartitionChangeRecord. Fields set to their "no change" value are kept. Setting the leader bumps
 * the leader epoch, even if it is the same broker.
 */
export function mergePartition(
  partition: PartitionRegistration,
  record: Readonly<PartitionChangeRecord>,
): PartitionRegistration {
  const replicas = record.replicas === null ? partition.replicas : internBrokers(record.replicas);
  const directories = internDirectories(
    record.directories ??
      (record.replicas === null ? partition.directories : inheritedDirectories(partition, record.replicas)),
  );
  checkDirectories(record, replicas, directories);
  const setsLeader = record.leader !== NO_LEADER_CHANGE;
  return {
    replicas,
    directories,
    isr: intern(record.isr ?? partition.isr, replicas),
    removingReplicas: intern(record.removingReplicas ?? partition.removingReplicas, NO_BROKERS),
    addingReplicas: intern(record.addingReplicas ?? partition.addingReplicas, NO_BROKERS),
    elr: intern(record.eligibleLeaderReplicas ?? partition.elr, NO_BROKERS),
    lastKnownElr: intern(record.lastKnownElr ?? partition.lastKnownElr, NO_BROKERS),
    leader: setsLeader ? record.leader : partition.leader,
    leaderRecoveryState:
      // -1 means no change.
      record.leaderRecoveryState === -1 ? partition.leaderRecoveryState : record.leaderRecoveryState,
    leaderEpoch: setsLeader ? partition.leaderEpoch + 1 : partition.leaderEpoch,
    partitionEpoch: partition.partitionEpoch + 1,
  };
}

/** Converts a partition to a record, for both new partitions and snapshots. */
export function partitionToRecord(
  topicId: Uuid,
  partitionId: number,
  partition: PartitionRegistration,
  metadataVersion: MetadataVersion,
): MetadataRecordOf<'PartitionRecord'> {
  const version = partitionRecordVersion(metadataVersion);
  return metadataRecord(
    'PartitionRecord',
    {
      partitionId,
      topicId,
      replicas: [...partition.replicas],
      isr: [...partition.isr],
      removingReplicas: [...partition.removingReplicas],
      addingReplicas: [...partition.addingReplicas],
      leader: partition.leader,
      leaderRecoveryState: partition.leaderRecoveryState,
      leaderEpoch: partition.leaderEpoch,
      partitionEpoch: partition.partitionEpoch,
      directories: version >= 1 ? [...partition.directories] : [],
      eligibleLeaderReplicas: version >= 2 && partition.elr.length > 0 ? [...partition.elr] : null,
      lastKnownElr: version >= 2 && partition.lastKnownElr.length > 0 ? [...partition.lastKnownElr] : null,
    },
    version,
  );
}

/**
 * Returns the directory of the broker's replica, or `UNASSIGNED_DIRECTORY` if the broker is not a replica.
 */
export function directoryOf(partition: PartitionRegistration, brokerId: number): Uuid {
  return partition.directories[partition.replicas.indexOf(brokerId)] ?? UNASSIGNED_DIRECTORY;
}

/**
 * Interns `list`, checking `likely` first. Most ISRs equal the replica list, and most other lists are empty.
 */
function intern(list: readonly number[], likely: readonly number[]): readonly number[] {
  return sameList(list, likely) ? likely : internBrokers(list);
}

/** Derives the directories for a replica change whose record version has no directories field. */
function inheritedDirectories(partition: PartitionRegistration, replicas: readonly number[]): Uuid[] {
  return replicas.map((replica) => directoryOf(partition, replica));
}

function checkDirectories(
  record: { readonly topicId: Uuid; readonly partitionId: number },
  replicas: readonly number[],
  directories: readonly Uuid[],
): void {
  if (directories.length !== replicas.length) {
    throw new BrokerError(
      'METADATA_INCONSISTENT',
      `partition ${record.partitionId} of topic ${record.topicId} has ${replicas.length} replicas but ${directories.length} directories`,
    );
  }
}
