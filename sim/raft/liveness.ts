import { ErrorCode } from '../../src/base/errors.ts';
import { keyOf } from '../../src/raft/voter-set.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { Violation } from '../checkers/checker.ts';
import type { Cluster } from './cluster.ts';
import { FAIR } from './network.ts';
import type { SimProcess } from './node.ts';
import { hasDisk, isAlive } from './voters-in-use.ts';

/**
 * Virtual time allowed for each liveness step on a healed cluster. It is three times the worst case over
 * 1,500 seeds, including repeated elections.
 */
const PATIENCE_MS = 30_000;
const MAX_EVENTS = 100_000;
/** The invariant violated by a run that does not converge. */
export const LIVENESS = 'a healed cluster elects, commits and catches up';

/** Lifts all faults and restarts every node except those in `down`, which are left stopped. */
export function heal(cluster: Cluster, down: ReadonlySet<number> = new Set()): void {
  cluster.network.heal();
  cluster.trap = null;
  cluster.network.weather = FAIR;
  for (const node of cluster.nodes.values()) {
    const { member } = node;
    // Restart processes that have failed or are shutting down.
    if (member !== null && (member.machine.failure !== null || member.isShuttingDown)) {
      cluster.crash(node.id, false);
    }
    node.speed.mend();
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
  const dead = new Set<number>();
  for (const id of cluster.nodes.keys()) {
    if (cluster.random.chance(0.5) && isAlive(cluster, new Set([...dead, id]))) dead.add(id);
  }
  return dead;
}

/**
 * Requires a healed cluster to elect a leader, commit a new entry on every running node, and complete a voter
 * change.
 * @returns false if progress is not required because a majority of the voters, including any being added,
 * have lost their disks
 */
export function mustComeToRest(cluster: Cluster): boolean {
  if (!isAlive(cluster)) return false;
  try {
    comeToRest(cluster);
    return true;
  } catch (error) {
    // A voter change that was in flight may have made the stopped nodes necessary for a majority.
    const dead = [...cluster.nodes.values()].filter(({ member }) => member === null).map(({ id }) => id);
    if (!isAlive(cluster, new Set(dead))) return false;
    throw error;
  }
}

function comeToRest(cluster: Cluster): void {
  mustHappen(
    cluster,
    'no leader was elected',
    () => cluster.leader !== null && settledLeader(cluster) !== null,
  );
  commitEverywhere(cluster);
  if (cluster.committed.at(cluster.committed.endOffset)?.facts.kraftVersion === 1) {
    changeVoters(cluster);
    commitEverywhere(cluster);
  }
}

function commitEverywhere(cluster: Cluster): void {
  let wanted = Infinity;
  let writer: SimProcess | null = null;
  mustHappen(cluster, 'no new entry was committed, or some nodes did not catch up', () => {
    const leader = settledLeader(cluster);
    if (leader === null) return false;
    if (wanted === Infinity || writer !== leader) {
      writer = leader;
      cluster.act(leader, () => {
        if (leader.isLeading) leader.append(1);
      });
      wanted = leader.machine.logEndOffset;
    }
    return cluster.processes.every(
      (member) => member.machine.highWatermark >= wanted && member.publishedOffset >= wanted,
    );
  });
}

/**
 * Acts as an operator: removes a voter that is down or has lost its disk, or else adds a spare controller.
 */
function changeVoters(cluster: Cluster): void {
  const target = chooseChange(cluster);
  if (target === null) return;
  let isUnderWay = false;
  let isDone = false;
  mustHappen(cluster, `voter change is stuck: ${target.what}`, () => {
    if (isDone) return true;
    const leader = settledLeader(cluster);
    if (leader === null || isUnderWay) return false;
    isUnderWay = true;
    cluster.schedule(300, () => {
      if (leader.node.member !== leader) {
        isUnderWay = false;
        return;
      }
      cluster.ask(leader, target.apiKey, target.body, (answer) => {
        isUnderWay = false;
        const { errorCode } = answer as { readonly errorCode: ErrorCode };
        isDone = errorCode === ErrorCode.NONE || errorCode === target.done;
      });
    });
    return false;
  });
}

interface Change {
  readonly what: string;
  readonly apiKey: typeof ApiKey.ADD_RAFT_VOTER | typeof ApiKey.REMOVE_RAFT_VOTER;
  readonly body: object;
  /** The error that the leader returns if the change has already been applied. */
  readonly done: ErrorCode;
}

function chooseChange(cluster: Cluster): Change | null {
  const leader = settledLeader(cluster);
  const voters = leader?.machine.voters ?? null;
  if (voters === null) return null;
  const gone = voters.voters.find(
    (voter) => !hasDisk(cluster, voter) || cluster.nodes.get(voter.voterId)?.member === null,
  );
  if (gone !== undefined && voters.size > 1) {
    const { id: voterId, directoryId: voterDirectoryId } = keyOf(gone);
    const body = { clusterId: null, voterId, voterDirectoryId };
    return {
      what: `removing voter ${voterId}`,
      apiKey: ApiKey.REMOVE_RAFT_VOTER,
      body,
      done: ErrorCode.VOTER_NOT_FOUND,
    };
  }
  const spare = cluster.processes.find(({ id }) => cluster.canBecomeVoter(id) && voters.get(id) === null);
  if (spare === undefined) return null;
  const { voterDirectoryId, endpoints: listeners } = cluster.voterNow(spare.id);
  const body = {
    clusterId: null,
    voterId: spare.id,
    voterDirectoryId,
    listeners,
    timeoutMs: 1000,
    ackWhenCommitted: true,
  };
  return {
    what: `adding voter ${spare.id}`,
    apiKey: ApiKey.ADD_RAFT_VOTER,
    body,
    done: ErrorCode.DUPLICATE_VOTER,
  };
}

/** Returns the leader if it is in the highest epoch and has a high watermark, or else null. */
function settledLeader(cluster: Cluster): SimProcess | null {
  const { leader } = cluster;
  if (
    leader === null ||
    leader.machine.epoch < Math.max(...cluster.processes.map(({ machine }) => machine.epoch))
  ) {
    return null;
  }
  return leader.machine.highWatermark > 0 ? leader : null;
}

function mustHappen(cluster: Cluster, complaint: string, isDone: () => boolean): void {
  const untilMs = cluster.nowMs + PATIENCE_MS;
  for (let i = 0; !isDone(); i++) {
    const isOver = cluster.nowMs > untilMs || i > MAX_EVENTS;
    if (isOver || !cluster.step()) throw new Violation(LIVENESS, complaint);
  }
}
