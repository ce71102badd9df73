import { type Uuid } from '../../base/uuid.ts';
import {
  directoryOf,
  NO_LEADER,
  NO_LEADER_CHANGE,
  NO_PARTITION_CHANGE,
  type PartitionRegistration,
  RECOVERING,
} from '../../metadata/topics/partition-registration.ts';
import { sameList } from '../../metadata/topics/interned-lists.ts';
import { type Assignment, completeReassignment } from './reassignment.ts';
import { type MetadataRecordOf, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  type MetadataVersion,
  needsEpochBumpOnIsrShrink,
  partitionRecordVersion,
} from '../../metadata/features/metadata-version.ts';

/** The desired state of a partition. Omitted fields are left unchanged. */
export interface PartitionTarget {
  /** The desired ISR. An election may still shrink it to just the new leader. */
  readonly isr?: readonly number[];
  /** Replicas that may have lost acknowledged records and must be excluded from the ELR. */
  readonly uncleanShutdown?: readonly number[];
  readonly leaderRecoveryState?: number;
  readonly assignment?: Assignment;
  /** New log directories, keyed by broker id. */
  readonly directories?: ReadonlyMap<number, Uuid>;
}

/**
 * Leader election strategy.
 * - `preferred`: the first replica if it is eligible; otherwise like `online`
 * - `online`: the current leader if it is eligible; otherwise the first replica with all acknowledged records
 * - `unclean`: like `online`, but falls back to any available replica at the risk of data loss
 */
export type Election = 'preferred' | 'online' | 'unclean';

/** Inputs to a partition change other than the partition's own state. */
export interface PartitionRules {
  readonly metadataVersion: MetadataVersion;
  /** Whether the eligible leader replicas feature is enabled. */
  readonly elrEnabled: boolean;
  /** The topic's `min.insync.replicas`. The effective value is capped at the replication factor. */
  readonly minIsr: number;
  readonly election: Election;
  /** Whether the broker is unfenced, is not shutting down, and has the replica in an online directory. */
  readonly isAcceptableLeader: (brokerId: number) => boolean;
}

type ChangeRecord = MetadataRecordOf<'PartitionChangeRecord'>;
type ChangeValue = { -readonly [K in keyof ChangeRecord['value']]: ChangeRecord['value'][K] };

/**
 * Returns the record that moves a partition to `target`, electing a new leader if necessary, or null if
 * nothing changes. A reassignment completes with the change that adds its last required replica to the ISR.
 *
 * With eligible leader replicas (ELR, KIP-966), the ISR may become empty. A replica that leaves the ISR
 * remains eligible while the ISR is below `min.insync.replicas`, because no new records can be committed.
 *
 * The leader is the first acceptable candidate in the order below. Candidates 1 to 3 must be in the ISR, or
 * in the ELR if the ISR is empty. Electing 4 or 5 may lose data and marks the partition as RECOVERING.
 * 1. The preferred replica, in a preferred election.
 * 2. The current leader.
 * 3. Another replica, in assignment order.
 * 4. The last known leader, if ELR is enabled and both the ISR and the ELR are empty.
 * 5. Any replica, in an unclean election.
 */
export function changePartition(
  topicId: Uuid,
  partitionId: number,
  partition: PartitionRegistration,
  target: PartitionTarget,
  rules: PartitionRules,
): ChangeRecord | null {
  const change: ChangeValue = { ...NO_PARTITION_CHANGE, topicId, partitionId };
  const assignment = target.assignment ?? partition;
  const completed = completeReassignment(assignment, target.isr ?? partition.isr);
  const { replicas, addingReplicas, removingReplicas } =
    completed === null ? assignment : { ...completed, addingReplicas: [], removingReplicas: [] };
  let isr = completed?.isr ?? target.isr ?? partition.isr;
  const minIsr = Math.min(rules.minIsr, replicas.length);
  let elr = rules.elrEnabled
    ? targetElr(partition, isr, target.uncleanShutdown ?? [], minIsr).filter((id) => replicas.includes(id))
    : [];

  const elected = electLeader({ ...partition, replicas }, isr, elr, rules);
  if (elected.leader !== partition.leader) {
    change.leader = elected.leader;
    if (elected.unclean) {
      isr = [elected.leader];
      elr = [];
      if (partition.leaderRecoveryState !== RECOVERING) change.leaderRecoveryState = RECOVERING;
    } else if (elr.includes(elected.leader)) {
      // A leader elected from the ELR moves into the ISR, which was empty.
      isr = [elected.leader];
      elr = elr.filter((replica) => replica !== elected.leader);
    }
  }
  if (!sameList(replicas, partition.replicas)) change.replicas = [...replicas];
  if (!sameList(removingReplicas, partition.removingReplicas))
    change.removingReplicas = [...removingReplicas];
  if (!sameList(addingReplicas, partition.addingReplicas)) change.addingReplicas = [...addingReplicas];
  // Setting the leader to its current value bumps the leader epoch, so that the removed replicas notice the
  // change.
  const removesReplicas = partition.replicas.some((replica) => !replicas.includes(replica));
  if (change.leader === NO_LEADER_CHANGE && removesReplicas) change.leader = partition.leader;
  if (!sameList(elr, partition.elr)) change.eligibleLeaderReplicas = [...elr];
  // Without ELR, the ISR never becomes empty, because nothing else would record which replica may lead next.
  if (!sameList(isr, partition.isr) && (isr.length > 0 || rules.elrEnabled)) change.isr = [...isr];
  if (
    // Older metadata versions also require a leader epoch bump when the ISR shrinks.
    needsEpochBumpOnIsrShrink(rules.metadataVersion) &&
    change.isr !== null &&
    change.leader === NO_LEADER_CHANGE &&
    partition.isr.some((replica) => !isr.includes(replica))
  ) {
    change.leader = partition.leader;
  }
  updateLastKnownLeader(change, partition, rules.elrEnabled);
  if (
    target.leaderRecoveryState !== undefined &&
    target.leaderRecoveryState !== partition.leaderRecoveryState
  ) {
    change.leaderRecoveryState = target.leaderRecoveryState;
  }
  const directories = replicas.map(
    (replica) => target.directories?.get(replica) ?? directoryOf(partition, replica),
  );
  if (!sameList(directories, partition.directories)) change.directories = directories;
  if (isNoOp(change)) return null;
  return metadataRecord('PartitionChangeRecord', change, partitionRecordVersion(rules.metadataVersion));
}

/** Returns a record that bumps the leader epoch without changing the leader. */
export function bumpLeaderEpoch(
  topicId: Uuid,
  partitionId: number,
  { leader }: PartitionRegistration,
  metadataVersion: MetadataVersion,
): ChangeRecord {
  const change = { ...NO_PARTITION_CHANGE, topicId, partitionId, leader };
  return metadataRecord('PartitionChangeRecord', change, partitionRecordVersion(metadataVersion));
}

/**
 * Returns the new ELR. It is empty if the ISR has at least `minIsr` members. Otherwise it consists of the
 * previous ELR and ISR members that are not in the new ISR and did not shut down uncleanly.
 */
function targetElr(
  partition: PartitionRegistration,
  isr: readonly number[],
  unclean: readonly number[],
  minIsr: number,
): readonly number[] {
  if (isr.length >= minIsr) return [];
  const candidates = new Set([...partition.elr, ...partition.isr]);
  return [...candidates]
    .filter((replica) => !isr.includes(replica) && !unclean.includes(replica))
    .sort((a, b) => a - b);
}

/**
 * Picks the leader in the order documented at `changePartition`. Returns `NO_LEADER` if there is no
 * candidate.
 */
function electLeader(
  partition: PartitionRegistration,
  isr: readonly number[],
  elr: readonly number[],
  rules: PartitionRules,
): { leader: number; unclean: boolean } {
  const isValidLeader = (replica: number) =>
    (isr.length > 0 ? isr.includes(replica) : elr.includes(replica)) && rules.isAcceptableLeader(replica);
  const [preferred] = partition.replicas;
  if (rules.election === 'preferred' && preferred !== undefined && isValidLeader(preferred)) {
    return { leader: preferred, unclean: false };
  }
  if (isValidLeader(partition.leader)) return { leader: partition.leader, unclean: false };
  const cleanLeader = partition.replicas.find(isValidLeader);
  if (cleanLeader !== undefined) return { leader: cleanLeader, unclean: false };
  const [lastKnown] = partition.lastKnownElr;
  if (
    rules.elrEnabled &&
    isr.length === 0 &&
    elr.length === 0 &&
    partition.lastKnownElr.length === 1 &&
    rules.isAcceptableLeader(lastKnown as number)
  ) {
    return { leader: lastKnown as number, unclean: true };
  }
  const uncleanLeader =
    rules.election === 'unclean' ? partition.replicas.find(rules.isAcceptableLeader) : undefined;
  return uncleanLeader === undefined
    ? { leader: NO_LEADER, unclean: false }
    : { leader: uncleanLeader, unclean: true };
}

/** Records the last known leader when a partition goes offline, and clears it when a leader is elected. */
function updateLastKnownLeader(
  change: ChangeValue,
  partition: PartitionRegistration,
  elrEnabled: boolean,
): void {
  if (!elrEnabled || change.leader === NO_LEADER_CHANGE) return;
  if (change.leader !== NO_LEADER) {
    if (partition.lastKnownElr.length > 0) change.lastKnownElr = [];
  } else if (partition.leader !== NO_LEADER && partition.lastKnownElr.length === 0) {
    change.lastKnownElr = [partition.leader];
  }
}

function isNoOp(change: ChangeValue): boolean {
  return (
    change.isr === null &&
    change.leader === NO_LEADER_CHANGE &&
    change.replicas === null &&
    change.removingReplicas === null &&
    change.addingReplicas === null &&
    change.leaderRecoveryState === -1 &&
    change.directories === null &&
    change.eligibleLeaderReplicas === null &&
    change.lastKnownElr === null
  );
}
