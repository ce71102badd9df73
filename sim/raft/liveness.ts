import { ErrorCode } from '../../src/base/errors.ts';
import { replicaKeyOf } from '../../src/raft/voter-set.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { Violation } from '../checkers/checker.ts';
import type { Cluster } from './cluster.ts';
import { RELIABLE_NETWORK } from './network.ts';
import type { SimProcess } from './node.ts';
import { hasDisk, hasQuorum } from './voter-sets.ts';

/**
 * Virtual time allowed for each liveness step on a healed cluster. It is three times the worst case over
 * 1,500 seeds, including repeated elections.
 */
const LIVENESS_TIMEOUT_MS = 30_000;
const MAX_EVENTS = 100_000;
/** The invariant violated by a run that does not converge. */
export const LIVENESS = 'a healed cluster elects, commits and catches up';

/** Lifts all faults and starts every stopped node. The nodes in `down` are stopped instead. */
export function heal(cluster: Cluster, down: ReadonlySet<number> = new Set()): void {
  cluster.network.heal();
  cluster.trap = null;
  cluster.network.conditions = RELIABLE_NETWORK;
  for (const node of cluster.nodes.values()) {
    const { simProcess } = node;
    // Kill processes that have failed or are shutting down, so that they are restarted below.
    if (simProcess !== null && (simProcess.machine.failure !== null || simProcess.isShuttingDown)) {
      cluster.crash(node.id, false);
    }
    node.speed.reset();
    node.clock.setRate(cluster.nowMs, 1);
    cluster.resume(node.id);
    if (down.has(node.id)) cluster.crash(node.id, false);
    else cluster.start(node.id);
  }
}

/**
 * Picks nodes that can stay down while the remaining voters still form a majority. The result may be empty.
 */
export function drawMinority(cluster: Cluster): ReadonlySet<number> {
  const down = new Set<number>();
  for (const id of cluster.nodes.keys()) {
    if (cluster.random.chance(0.5) && hasQuorum(cluster, new Set([...down, id]))) down.add(id);
  }
  return down;
}

/**
 * Requires a healed cluster to elect a leader and commit a new entry on every running node. With
 * kraft.version 1, it must also complete a voter change, if one is possible.
 * @returns false if progress is not required because a majority of a current or pending voter set is stopped
 * or has lost its disk
 */
export function checkLiveness(cluster: Cluster): boolean {
  if (!hasQuorum(cluster)) return false;
  try {
    converge(cluster);
    return true;
  } catch (error) {
    // A voter change that was in flight may have made the stopped nodes necessary for a majority.
    const down = [...cluster.nodes.values()]
      .filter(({ simProcess }) => simProcess === null)
      .map(({ id }) => id);
    if (!hasQuorum(cluster, new Set(down))) return false;
    throw error;
  }
}

function converge(cluster: Cluster): void {
  runUntil(
    cluster,
    'no leader was elected',
    () => cluster.leader !== null && establishedLeader(cluster) !== null,
  );
  commitEverywhere(cluster);
  if (cluster.committed.stateAt(cluster.committed.endOffset)?.quorumInfo.kraftVersion === 1) {
    changeVoters(cluster);
    commitEverywhere(cluster);
  }
}

function commitEverywhere(cluster: Cluster): void {
  let targetOffset = Infinity;
  let writer: SimProcess | null = null;
  runUntil(cluster, 'no new entry was committed, or some nodes did not catch up', () => {
    const leader = establishedLeader(cluster);
    if (leader === null) return false;
    // Append once per leader, because a new leader may have lost the previous entry.
    if (targetOffset === Infinity || writer !== leader) {
      writer = leader;
      cluster.runOn(leader, () => {
        if (leader.isLeader) leader.append(1);
      });
      targetOffset = leader.machine.logEndOffset;
    }
    return cluster.processes.every(
      (simProcess) =>
        simProcess.machine.highWatermark >= targetOffset && simProcess.publishedOffset >= targetOffset,
    );
  });
}

/**
 * Acts as an operator: removes a voter that is down or has lost its disk, or else adds a spare controller.
 */
function changeVoters(cluster: Cluster): void {
  const change = chooseChange(cluster);
  if (change === null) return;
  let isInFlight = false;
  let isDone = false;
  runUntil(cluster, `voter change is stuck: ${change.description}`, () => {
    if (isDone) return true;
    const leader = establishedLeader(cluster);
    if (leader === null || isInFlight) return false;
    isInFlight = true;
    // Back off before each attempt. The leader may crash in the meantime.
    cluster.schedule(300, () => {
      if (leader.node.simProcess !== leader) {
        isInFlight = false;
        return;
      }
      cluster.clientRequest(leader, change.apiKey, change.body, (response) => {
        isInFlight = false;
        const { errorCode } = response as { readonly errorCode: ErrorCode };
        isDone = errorCode === ErrorCode.NONE || errorCode === change.alreadyAppliedError;
      });
    });
    return false;
  });
}

interface VoterChange {
  readonly description: string;
  readonly apiKey: typeof ApiKey.ADD_RAFT_VOTER | typeof ApiKey.REMOVE_RAFT_VOTER;
  readonly body: object;
  /** The error that the leader returns if the change has already been applied. */
  readonly alreadyAppliedError: ErrorCode;
}

function chooseChange(cluster: Cluster): VoterChange | null {
  const leader = establishedLeader(cluster);
  const voters = leader?.machine.voters ?? null;
  if (voters === null) return null;
  const unavailable = voters.voters.find(
    (voter) => !hasDisk(cluster, voter) || cluster.nodes.get(voter.voterId)?.simProcess === null,
  );
  if (unavailable !== undefined && voters.size > 1) {
    const { id: voterId, directoryId: voterDirectoryId } = replicaKeyOf(unavailable);
    const body = { clusterId: null, voterId, voterDirectoryId };
    return {
      description: `removing voter ${voterId}`,
      apiKey: ApiKey.REMOVE_RAFT_VOTER,
      body,
      alreadyAppliedError: ErrorCode.VOTER_NOT_FOUND,
    };
  }
  const spare = cluster.processes.find(({ id }) => cluster.canBecomeVoter(id) && voters.get(id) === null);
  if (spare === undefined) return null;
  const { voterDirectoryId, endpoints: listeners } = cluster.currentVoter(spare.id);
  const body = {
    clusterId: null,
    voterId: spare.id,
    voterDirectoryId,
    listeners,
    timeoutMs: 1000,
    ackWhenCommitted: true,
  };
  return {
    description: `adding voter ${spare.id}`,
    apiKey: ApiKey.ADD_RAFT_VOTER,
    body,
    alreadyAppliedError: ErrorCode.DUPLICATE_VOTER,
  };
}

/**
 * Returns the leader if no running node has a higher epoch and its high watermark is positive, or else null.
 */
function establishedLeader(cluster: Cluster): SimProcess | null {
  const { leader } = cluster;
  if (
    leader === null ||
    leader.machine.epoch < Math.max(...cluster.processes.map(({ machine }) => machine.epoch))
  ) {
    return null;
  }
  return leader.machine.highWatermark > 0 ? leader : null;
}

function runUntil(cluster: Cluster, failureMessage: string, isDone: () => boolean): void {
  const deadlineMs = cluster.nowMs + LIVENESS_TIMEOUT_MS;
  for (let i = 0; !isDone(); i++) {
    const timedOut = cluster.nowMs > deadlineMs || i > MAX_EVENTS;
    if (timedOut || !cluster.step()) throw new Violation(LIVENESS, failureMessage);
  }
}
