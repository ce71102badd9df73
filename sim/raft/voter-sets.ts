import { ZERO_UUID } from '../../src/base/uuid.ts';
import { type Voter, VoterSet } from '../../src/raft/voter-set.ts';
import type { Batch } from './batch.ts';
import type { Cluster } from './cluster.ts';

/**
 * Whether the node can lose its disk without data loss: in every voter set that any node may still use, a
 * majority must keep their disks. With kraft.version 0, voters are identified by node ID alone, so a
 * controller may lose its disk only while every voter has caught up once.
 */
export function canLoseDisk(cluster: Cluster, id: number): boolean {
  if (!cluster.canBecomeVoter(id)) return true;
  const sets = allVoterSets(cluster);
  const hasStaticVoters = sets.some(({ voters }) =>
    voters.some((voter) => voter.voterDirectoryId === ZERO_UUID),
  );
  const { size, ids } = cluster.configuredVoters;
  const hasLog = (voterId: number): boolean =>
    !isRecovering(cluster, voterId) &&
    (cluster.nodes.get(voterId)?.simProcess?.machine.highWatermark ?? 0) > 0;
  if (hasStaticVoters && (size < 3 || !ids.every(hasLog))) return false;
  return sets.every((voters) =>
    hasMajority(voters, (voter) => voter.voterId !== id && hasDisk(cluster, voter)),
  );
}

/** Whether a majority of the remaining voters would still have their disks after removing `id`. */
export function isRemovable(cluster: Cluster, voters: VoterSet, id: number): boolean {
  const rest = new VoterSet(voters.voters.filter(({ voterId }) => voterId !== id));
  return hasMajority(rest, (voter) => hasDisk(cluster, voter));
}

/**
 * Whether the nodes not in `without` can elect a leader and commit, whichever of the latest voter sets takes
 * effect.
 */
export function hasQuorum(cluster: Cluster, without: ReadonlySet<number> = new Set()): boolean {
  const isUp = (voter: Voter): boolean => !without.has(voter.voterId) && hasDisk(cluster, voter);
  const votes = (voter: Voter): boolean => isUp(voter) && !isRecovering(cluster, voter.voterId);
  return latestVoterSets(cluster).every((set) => set.voters.every(isUp) || hasMajority(set, votes));
}

/** An initial voter that has never caught up votes only if all voters are running (ADR 58). */
function isRecovering(cluster: Cluster, id: number): boolean {
  const disk = cluster.nodes.get(id)?.disk;
  if (disk === undefined || !cluster.initialVoterIds.includes(id)) return false;
  return disk.election === null || disk.election.isRecovering === true;
}

/** Whether the node still has the directory that the voter entry refers to. */
export function hasDisk(cluster: Cluster, { voterId, voterDirectoryId }: Voter): boolean {
  const directoryId = cluster.nodes.get(voterId)?.disk.directoryId;
  return voterDirectoryId === ZERO_UUID || voterDirectoryId === directoryId;
}

function hasMajority(voters: VoterSet, predicate: (voter: Voter) => boolean): boolean {
  // The configured voter set is empty with kraft.version 1 and imposes no constraint.
  if (voters.size === 0) return true;
  return voters.voters.filter(predicate).length >= voters.majority;
}

/** Returns the last committed voter set and every set appended after it on any node. */
function latestVoterSets(cluster: Cluster): readonly VoterSet[] {
  const { committed } = cluster;
  const quorumInfo = committed.stateAt(committed.endOffset)?.quorumInfo;
  const committedVoters = quorumInfo?.voters ?? cluster.configuredVoters;
  return [committedVoters, ...loggedVoterSets(cluster, committed.endOffset)];
}

/** Returns the configured voter set and every set in any node's log, latest snapshot or memory. */
function allVoterSets(cluster: Cluster): readonly VoterSet[] {
  const sets: VoterSet[] = [cluster.configuredVoters, ...loggedVoterSets(cluster, 0)];
  for (const { disk, simProcess } of cluster.nodes.values()) {
    const snapshot = disk.latestSnapshot;
    if (snapshot !== null && snapshot.quorumInfo.voters !== null) sets.push(snapshot.quorumInfo.voters);
    if (simProcess !== null && simProcess.machine.voters !== null) sets.push(simProcess.machine.voters);
  }
  return sets;
}

function loggedVoterSets(cluster: Cluster, fromOffset: number): readonly VoterSet[] {
  const batches = new Set<Batch>();
  for (const { disk, simProcess } of cluster.nodes.values()) {
    for (const log of [disk.written, simProcess?.localLog]) {
      for (const batch of log?.batches.slice(log.indexAfter(fromOffset)) ?? []) {
        if (batch.controlRecords.length > 0) batches.add(batch);
      }
    }
  }
  return [...batches].flatMap(({ controlRecords }) =>
    controlRecords.flatMap(({ record }) =>
      record.type === 'KRAFT_VOTERS' ? [new VoterSet(record.voters)] : [],
    ),
  );
}
