import { type Uuid } from '../../base/uuid.ts';
import {
  directoryOf,
  NO_LEADER,
  NO_LEADER_CHANGE,
  NO_PARTITION_CHANGE,
  type PartitionRegistration,
  RECOVERING,
} from '../../metadata/topics/partition-registration.ts';
import { sameList } from '../../base/same-list.ts';
import { type Assignment, advanceReassignment } from './reassignment.ts';
import type { RecoveredLeader, RecoveryCandidates, UncleanRecovery } from './unclean-recovery.ts';
import { type MetadataRecordOf, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  hasDirectoryAssignment,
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
  /** Whether a candidate is known to have lost records, so that any other replica may be more complete. */
  readonly hasLostRecords?: boolean;
  readonly leaderRecoveryState?: number;
  readonly assignment?: Assignment;
  /** New log directories, keyed by broker id. */
  readonly directories?: ReadonlyMap<number, Uuid>;
}

/**
 * Leader election strategy.
 * - `preferred`: the first replica if it is eligible; otherwise like `online`
 * - `online`: the current leader if it is eligible; otherwise the first replica with all acknowledged records
 * - `unclean`: like `online`, but falls back to the most complete available replica, which may lose data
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
  readonly recovery: UncleanRecovery;
  /** The brokers in maintenance. */
  readonly maintenance: readonly number[];
  readonly machineOf: (brokerId: number) => number;
  /** Whether the broker is unfenced and is not shutting down. */
  readonly isActive: (brokerId: number) => boolean;
  /** Whether the broker is active and has the replica in an online directory. */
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
 * 4. If both the ISR and the ELR are empty, the most complete replica (see `UncleanRecovery`), or the last
 *    known leader if the logs cannot be compared.
 * 5. The most complete available replica, in an unclean election.
 *
 * Among candidates 1 to 3, brokers in maintenance come last. Of those, the latest to enter is elected,
 * because it waits for the others, which could never stop if they kept their leadership.
 */
export function changePartition(
  topicId: Uuid,
  partitionId: number,
  partition: PartitionRegistration,
  target: PartitionTarget,
  rules: PartitionRules,
): ChangeRecord | null {
  const change: ChangeValue = { ...NO_PARTITION_CHANGE, topicId, partitionId };
  const next = advanceReassignment(
    target.assignment ?? partition,
    target.isr ?? partition.isr,
    rules.machineOf,
  );
  const { replicas, addingReplicas, removingReplicas } = next.assignment;
  let { isr } = next;
  const minIsr = Math.min(rules.minIsr, replicas.length);
  let elr = rules.elrEnabled
    ? targetElr(partition, isr, target.uncleanShutdown ?? [], minIsr).filter((id) => replicas.includes(id))
    : [];

  const mayEmptyIsr = rules.elrEnabled || needsRecoveryWithoutElr(partition, target, rules);
  const candidates = { ...rules, topicId, partitionId, partition: { ...partition, replicas } };
  const elected = electLeader(candidates, isr, elr, rules);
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
  if (!sameList(isr, partition.isr) && (isr.length > 0 || mayEmptyIsr)) change.isr = [...isr];
  if (
    // Older metadata versions also require a leader epoch bump when the ISR shrinks.
    needsEpochBumpOnIsrShrink(rules.metadataVersion) &&
    change.isr !== null &&
    change.leader === NO_LEADER_CHANGE &&
    partition.isr.some((replica) => !isr.includes(replica))
  ) {
    change.leader = partition.leader;
  }
  if (rules.elrEnabled) updateLastKnownElr(change, partition, target, rules.recovery);
  if (
    target.leaderRecoveryState !== undefined &&
    target.leaderRecoveryState !== partition.leaderRecoveryState
  ) {
    change.leaderRecoveryState = target.leaderRecoveryState;
  }
  const directories = replicas.map(
    (replica) => target.directories?.get(replica) ?? directoryOf(partition, replica),
  );
  if (elected.directoryId !== undefined && hasDirectoryAssignment(rules.metadataVersion))
    directories[replicas.indexOf(elected.leader)] = elected.directoryId;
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
 * Without ELR, the last member stays in the ISR, because nothing else would record which replica may lead
 * next. It is removed only if it may no longer be the most complete replica.
 */
function needsRecoveryWithoutElr(
  partition: PartitionRegistration,
  { uncleanShutdown = [], hasLostRecords = false }: PartitionTarget,
  { recovery }: PartitionRules,
): boolean {
  if (uncleanShutdown.length === 0 || partition.replicas.length === 1) return false;
  return hasLostRecords || recovery.canCompare(partition);
}

/**
 * Picks the leader in the order documented at `changePartition`. Returns `NO_LEADER` if there is no
 * candidate.
 */
function electLeader(
  candidates: RecoveryCandidates,
  isr: readonly number[],
  elr: readonly number[],
  rules: PartitionRules,
): { leader: number; unclean: boolean; directoryId?: Uuid | undefined } {
  const { partition } = candidates;
  const isValidLeader = (replica: number) =>
    (isr.length > 0 ? isr.includes(replica) : elr.includes(replica)) && rules.isAcceptableLeader(replica);
  const [preferred] = partition.replicas;
  const firstOf = (isCandidate: (replica: number) => boolean): number | undefined => {
    if (rules.election === 'preferred' && preferred !== undefined && isCandidate(preferred)) return preferred;
    return isCandidate(partition.leader) ? partition.leader : partition.replicas.find(isCandidate);
  };
  const cleanLeader =
    firstOf((replica) => isValidLeader(replica) && !rules.maintenance.includes(replica)) ??
    rules.maintenance.findLast((id) => partition.replicas.includes(id) && isValidLeader(id));
  if (cleanLeader !== undefined) return { leader: cleanLeader, unclean: false };
  let chosen = isr.length === 0 && elr.length === 0 ? recoverLeader(candidates, rules) : null;
  if (rules.election === 'unclean') chosen ??= rules.recovery.chooseAvailable(candidates);
  return chosen === null
    ? { leader: NO_LEADER, unclean: false }
    : { leader: chosen.brokerId, unclean: true, directoryId: chosen.directoryId };
}

/** Picks the leader of a partition that has no replica known to be complete. */
function recoverLeader(candidates: RecoveryCandidates, rules: PartitionRules): RecoveredLeader | null {
  const { partition } = candidates;
  if (rules.recovery.canCompare(partition)) return rules.recovery.chooseMostComplete(candidates);
  const [brokerId, ...others] = partition.lastKnownElr.filter((id) => partition.replicas.includes(id));
  if (!rules.elrEnabled || brokerId === undefined || others.length > 0) return null;
  return rules.isAcceptableLeader(brokerId) ? { brokerId } : null;
}

/** Records the replicas to wait for when a partition goes offline, until a leader is elected. */
function updateLastKnownElr(
  change: ChangeValue,
  partition: PartitionRegistration,
  { uncleanShutdown = [], hasLostRecords = false }: PartitionTarget,
  recovery: UncleanRecovery,
): void {
  const leader = change.leader === NO_LEADER_CHANGE ? partition.leader : change.leader;
  let lastKnown = leader === NO_LEADER ? partition.lastKnownElr : [];
  if (leader === NO_LEADER) {
    if (partition.leader !== NO_LEADER)
      lastKnown = recovery.canCompare(partition) ? recovery.lastKnownEligible(partition) : [partition.leader];
    // If logs cannot be compared, a longer list blocks the last leader, which only its own loss justifies.
    if (
      hasLostRecords &&
      (recovery.canCompare(partition) || uncleanShutdown.some((id) => lastKnown.includes(id)))
    )
      lastKnown = [...new Set([...lastKnown, ...partition.replicas])];
  }
  if (!sameList(lastKnown, partition.lastKnownElr)) change.lastKnownElr = [...lastKnown];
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
