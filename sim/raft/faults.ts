import type { Random } from '../../src/base/random.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { replicaKeyOf, VoterSet } from '../../src/raft/voter-set.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import type { Cluster } from './cluster.ts';
import type { SimNode, SimProcess } from './node.ts';
import { sendInvalidRequest } from './invalid-requests.ts';
import { canLoseDisk, isRemovable } from './voter-sets.ts';

type FaultAction = (cluster: Cluster, random: Random) => void;

/**
 * The faults and other actions that can be applied to a cluster, by name. Each must use only `random` as its
 * source of randomness.
 */
export const FAULTS = {
  // Network
  isolate: (cluster, random) => cluster.network.isolate(randomNodeId(cluster, random), cluster.nodes.keys()),
  'isolate-leader': (cluster, random) => {
    const id = cluster.leader?.id ?? randomNodeId(cluster, random);
    cluster.network.isolate(id, cluster.nodes.keys());
  },
  'cut-one-way': (cluster, random) => {
    const id = random.chance(0.5) ? (cluster.leader?.id ?? 1) : randomNodeId(cluster, random);
    const isInbound = random.chance(0.5);
    for (const other of cluster.nodes.keys()) {
      if (random.chance(0.8)) cluster.network.block(isInbound ? other : id, isInbound ? id : other);
    }
  },
  'cut-link': (cluster, random) => {
    const [a, b] = [randomNodeId(cluster, random), randomNodeId(cluster, random)];
    cluster.network.block(a, b);
    if (random.chance(0.5)) cluster.network.block(b, a);
  },
  split: (cluster, random) => split(cluster, () => random.chance(0.5)),
  'slow-link': (cluster, random) => {
    const id = randomNodeId(cluster, random);
    const extraDelayMs = random.between(20, 1500);
    for (const other of cluster.nodes.keys()) cluster.network.addLatency(id, other, extraDelayMs);
  },
  'heal-network': (cluster) => cluster.network.heal(),
  // Processes
  crash: (cluster, random) => cluster.crash(randomNodeId(cluster, random), false),
  'crash-leader': (cluster, random) => cluster.crash(leaderOrRandomNodeId(cluster, random), false),
  power: (cluster, random) => cluster.crash(randomNodeId(cluster, random), true),
  'power-leader': (cluster, random) => cluster.crash(leaderOrRandomNodeId(cluster, random), true),
  'power-everywhere': (cluster, random) => {
    for (const id of cluster.nodes.keys()) if (random.chance(0.8)) cluster.crash(id, true);
  },
  /** A node loses power and restarts immediately. */
  'power-cycle': (cluster, random) => {
    const id = randomNodeId(cluster, random);
    cluster.crash(id, true);
    cluster.start(id);
  },
  /** The next candidate loses power during its election. */
  'trap-candidate': (cluster, random) => {
    cluster.trap = { state: 'candidate', fire: powerCycleAfter(cluster, random.below(60)) };
  },
  /** The next leader loses power shortly after being elected. */
  'trap-leader': (cluster, random) => {
    cluster.trap = { state: 'leader', fire: powerCycleAfter(cluster, random.below(100)) };
  },
  /**
   * The next node to install a fetched snapshot loses power just before or just after the snapshot replaces
   * its log.
   */
  'trap-install': (cluster, random) => {
    cluster.trap = { state: 'installing', fire: powerCycleAfter(cluster, random.below(10)) };
  },
  'strand-candidate': (cluster, random) => strandCandidate(cluster, random),
  start: (cluster, random) => {
    for (const id of cluster.nodes.keys()) if (random.chance(0.6)) cluster.start(id);
  },
  pause: (cluster, random) => cluster.pause(randomNodeId(cluster, random)),
  'pause-leader': (cluster, random) => cluster.pause(leaderOrRandomNodeId(cluster, random)),
  resume: (cluster) => {
    for (const id of cluster.nodes.keys()) cluster.resume(id);
  },
  resign: (cluster) =>
    onLeader(cluster, (leader) => leader.drive((machine, nowMs) => machine.resign(machine.epoch, nowMs))),
  shutdown: (cluster, random) => {
    const simProcess = cluster.nodes.get(leaderOrRandomNodeId(cluster, random))?.simProcess ?? null;
    if (simProcess === null) return;
    simProcess.isShuttingDown = true;
    cluster.runOn(simProcess, () => simProcess.drive((machine, nowMs) => machine.shutdown(nowMs)));
    cluster.scheduleOn(simProcess, random.between(100, 2500), () => cluster.crash(simProcess.id, false));
  },
  // Clocks
  /** A node's clock runs at 0.3 to 3.2 times the normal rate. */
  skew: (cluster, random) =>
    randomNode(cluster, random).clock.setRate(cluster.nowMs, 0.3 + random.below(30) / 10),
  jump: (cluster, random) => randomNode(cluster, random).clock.jump(random.below(5000)),
  // Disks
  'slow-disk': (cluster, random) => {
    randomNode(cluster, random).speed.slowdown = random.pick([5, 30, 150]);
  },
  'slow-log': (cluster, random) => {
    randomNode(cluster, random).speed.logSlowdown = random.pick([50, 300, 1000]);
  },
  'failing-disk': (cluster, random) => {
    randomNode(cluster, random).speed.failureProbability = 0.1;
  },
  'heal-disks': (cluster) => {
    for (const { speed } of cluster.nodes.values()) speed.reset();
  },
  'lose-disk': (cluster, random) => loseDisk(cluster, randomNodeId(cluster, random), random),
  /** A misbehaving peer sends an invalid request. */
  nonsense: (cluster, random) => {
    const simProcess = randomNode(cluster, random).simProcess;
    if (simProcess !== null) sendInvalidRequest(cluster, simProcess, random);
  },
  // Log
  snapshot: (cluster, random) =>
    onRandomNode(cluster, random, (simProcess) => void simProcess.beginSnapshot()),
  /** A node deletes the log before its latest snapshot. */
  'drop-start': (cluster, random) =>
    onRandomNode(cluster, random, (simProcess) => void simProcess.deleteLogBeforeSnapshot()),
  /** Every process that considers itself the leader appends several batches. */
  burst: (cluster, random) => {
    const count = random.between(3, 12);
    for (const simProcess of cluster.processes) {
      if (simProcess.isLeader) cluster.runOn(simProcess, () => appendMany(simProcess, count));
    }
  },
  // Voter set
  'add-voter': (cluster, random) => addVoter(cluster, random),
  'remove-voter': (cluster, random) => removeVoter(cluster, random),
  'change-voters': (cluster, random) => {
    addVoter(cluster, random);
    removeVoter(cluster, random);
    if (random.chance(0.5)) removeVoter(cluster, random);
  },
  'remove-leader': (cluster, random) => {
    if (cluster.leader !== null) removeVoter(cluster, random, cluster.leader.id);
  },
  'move-listener': (cluster, random) => {
    const id = randomNodeId(cluster, random);
    cluster.moveListener(id);
    cluster.crash(id, false);
    cluster.start(id);
  },
  /** The leader upgrades to kraft.version 1. */
  upgrade: (cluster) =>
    onLeader(cluster, (leader) =>
      leader.drive((machine, nowMs) => machine.upgradeKraftVersion(1, false, nowMs)),
    ),
} as const satisfies Readonly<Record<string, FaultAction>>;

export type FaultName = keyof typeof FAULTS;

export function isFaultName(name: string): name is FaultName {
  return name in FAULTS;
}

function randomNodeId(cluster: Cluster, random: Random): number {
  return random.between(1, cluster.nodes.size);
}

function randomNode(cluster: Cluster, random: Random): SimNode {
  return cluster.nodes.get(randomNodeId(cluster, random)) as SimNode;
}

function leaderOrRandomNodeId(cluster: Cluster, random: Random): number {
  return cluster.leader?.id ?? randomNodeId(cluster, random);
}

/** Partitions the network between the nodes that `isOnOneSide` selects and the rest. */
function split(cluster: Cluster, isOnOneSide: (id: number) => boolean): void {
  const side = new Set([...cluster.nodes.keys()].filter(isOnOneSide));
  for (const a of cluster.nodes.keys()) {
    for (const b of cluster.nodes.keys()) if (side.has(a) !== side.has(b)) cluster.network.block(a, b);
  }
}

function loseDisk(cluster: Cluster, id: number, random: Random): void {
  if (!canLoseDisk(cluster, id)) return;
  cluster.crash(id, true);
  cluster.loseDisk(id);
  if (random.chance(0.7)) cluster.start(id);
}

/** Returns a trap action that makes the node lose power after `delayMs` and restart immediately. */
function powerCycleAfter(cluster: Cluster, delayMs: number): (simProcess: SimProcess) => void {
  return (simProcess) =>
    cluster.schedule(delayMs, () => {
      if (simProcess.node.simProcess !== simProcess) return;
      cluster.crash(simProcess.id, true);
      cluster.start(simProcess.id);
    });
}

/**
 * Cuts a follower's link to the leader. The other followers restart when that follower requests pre-votes, so
 * they grant the pre-votes even though the leader is alive. The follower is then isolated before it can
 * request votes.
 */
function strandCandidate(cluster: Cluster, random: Random): void {
  const { leader, network } = cluster;
  const followers = leader?.machine.voters?.ids.filter((id) => id !== leader.id) ?? [];
  if (leader === null || followers.length === 0) return;
  const targetId = random.pick(followers);
  if (!canLoseDisk(cluster, targetId)) return;
  network.heal();
  network.isolate(targetId, [leader.id]);
  const restartOthers = (prospective: SimProcess): void => {
    for (const id of followers.filter((followerId) => followerId !== prospective.id)) {
      cluster.crash(id, false);
      cluster.start(id);
    }
    cluster.trap = {
      state: 'candidate',
      fire: (candidate) => isolateAndLoseDisk(cluster, candidate, random),
    };
  };
  cluster.trap = { state: 'prospective', fire: restartOthers };
}

/**
 * Isolates the node from everything but the brokers. Unless the partition heals first, the node later loses
 * its disk (if `canLoseDisk` allows it) and the partition ends.
 */
function isolateAndLoseDisk(cluster: Cluster, simProcess: SimProcess, random: Random): void {
  const { network } = cluster;
  split(cluster, (id) => id === simProcess.id || !cluster.canBecomeVoter(id));
  cluster.scheduleOn(simProcess, random.between(2000, 6000), () => {
    if (![...cluster.nodes.keys()].some((id) => network.isBlocked(simProcess.id, id))) return;
    loseDisk(cluster, simProcess.id, random);
    network.heal();
  });
}

function onRandomNode(cluster: Cluster, random: Random, event: (simProcess: SimProcess) => void): void {
  const simProcess = cluster.nodes.get(randomNodeId(cluster, random))?.simProcess ?? null;
  if (simProcess !== null) cluster.runOn(simProcess, () => event(simProcess));
}

function onLeader(cluster: Cluster, event: (simProcess: SimProcess) => void): void {
  const { leader } = cluster;
  if (leader !== null) {
    cluster.runOn(leader, () => {
      if (leader.isLeader) event(leader);
    });
  }
}

function appendMany(simProcess: SimProcess, count: number): void {
  for (let i = 0; i < count && simProcess.isLeader; i++) simProcess.append(1);
}

function addVoter(cluster: Cluster, random: Random): void {
  const { leader } = cluster;
  const id = randomNodeId(cluster, random);
  if (leader === null || !cluster.canBecomeVoter(id)) return;
  const voter = cluster.currentVoter(id);
  cluster.note(leader.id, `receives a request to add voter ${id}`);
  cluster.clientRequest(
    leader,
    ApiKey.ADD_RAFT_VOTER,
    {
      clusterId: null,
      voterId: id,
      voterDirectoryId: voter.voterDirectoryId,
      timeoutMs: 1000,
      listeners: voter.endpoints,
      ackWhenCommitted: random.chance(0.5),
    },
    () => undefined,
  );
}

function removeVoter(cluster: Cluster, random: Random, targetId?: number): void {
  const { leader } = cluster;
  const voters = leader?.machine.voters?.voters ?? [];
  // Usually keep at least two voters, but occasionally shrink to one.
  if (leader === null || leader.node.isPaused || voters.length <= (random.chance(0.1) ? 1 : 2)) return;
  const voter = voters.find(({ voterId }) => voterId === targetId) ?? random.pick(voters);
  const key = replicaKeyOf(voter);
  // An operator would not remove a voter unless a majority of the remaining voters still have their disks.
  if (key.directoryId === ZERO_UUID || !isRemovable(cluster, new VoterSet(voters), key.id)) return;
  cluster.note(leader.id, `receives a request to remove voter ${key.id}`);
  const body = { clusterId: null, voterId: key.id, voterDirectoryId: key.directoryId };
  cluster.clientRequest(leader, ApiKey.REMOVE_RAFT_VOTER, body, () => undefined);
}
