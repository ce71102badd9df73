import type { Random } from '../../src/base/random.ts';
import type { ClusterPlan } from './cluster.ts';
import type { FaultName } from './faults.ts';
import { RELIABLE_NETWORK, type NetworkConditions } from './network.ts';

/** All parameters of a run, fixed before it starts. */
export interface RaftScenario {
  readonly name: RaftScenarioName;
  readonly cluster: ClusterPlan;
  readonly networkConditions: NetworkConditions;
  /** Relative weight of each fault. */
  readonly faults: Readonly<Partial<Record<FaultName, number>>>;
  /** Mean intervals between faults and between appends, in virtual milliseconds. */
  readonly faultEveryMs: number;
  readonly appendEveryMs: number;
}

type Weights = Readonly<Partial<Record<FaultName, number>>>;

interface Recipe {
  readonly faults: Weights;
  readonly networkConditions?: NetworkConditions;
  readonly faultEveryMs?: number;
  readonly appendEveryMs?: number;
  /** Chosen at random if omitted. */
  readonly kraftVersion?: 0 | 1;
  readonly autoJoin?: boolean;
  readonly freezeMs?: number;
}

const VERY_LOSSY: NetworkConditions = {
  dropChance: 0.08,
  duplicateChance: 0.05,
  lateChance: 0.05,
  lateMs: 1500,
};
const LOSSY: NetworkConditions = { dropChance: 0.02, duplicateChance: 0.02, lateChance: 0.03, lateMs: 600 };

const LOG_ACTIONS: Weights = { snapshot: 3, 'drop-start': 2, burst: 2 };
const NETWORK: Weights = {
  isolate: 2,
  'isolate-leader': 3,
  'cut-one-way': 3,
  'cut-link': 3,
  split: 2,
  'slow-link': 2,
  'heal-network': 7,
};
const CRASH: Weights = { crash: 2, 'crash-leader': 2, start: 5, shutdown: 1, resign: 1 };
const POWER: Weights = {
  power: 2,
  'power-leader': 2,
  'power-everywhere': 1,
  'power-cycle': 3,
  'trap-candidate': 1,
  'trap-leader': 1,
  start: 6,
};
const PAUSE: Weights = { pause: 2, 'pause-leader': 2, resume: 4 };
const SKEW: Weights = { skew: 3, jump: 2 };
const DISK: Weights = {
  'slow-disk': 3,
  'slow-log': 3,
  'failing-disk': 1,
  'heal-disks': 3,
  'lose-disk': 2,
  start: 3,
  'power-cycle': 2,
};
const MEMBERSHIP: Weights = {
  'add-voter': 6,
  'remove-voter': 3,
  'remove-leader': 1,
  'change-voters': 1,
  'move-listener': 1,
  upgrade: 1,
};

const EVERYTHING = merge(LOG_ACTIONS, NETWORK, CRASH, POWER, PAUSE, SKEW, DISK, MEMBERSHIP);

/** One scenario per fault category, followed by scenarios that target known pitfalls in Raft and KRaft. */
const RECIPES = {
  calm: { faults: LOG_ACTIONS, faultEveryMs: 500 },
  network: { faults: merge(LOG_ACTIONS, NETWORK), networkConditions: VERY_LOSSY },
  crash: { faults: merge(LOG_ACTIONS, CRASH), networkConditions: LOSSY },
  power: { faults: merge(LOG_ACTIONS, POWER), networkConditions: LOSSY },
  pause: { faults: merge(LOG_ACTIONS, PAUSE, { crash: 1, start: 2 }) },
  skew: {
    faults: merge(LOG_ACTIONS, SKEW, { 'isolate-leader': 1, 'heal-network': 2 }),
    networkConditions: LOSSY,
  },
  disk: { faults: merge(LOG_ACTIONS, DISK), kraftVersion: 1, networkConditions: LOSSY },
  membership: {
    faults: merge(LOG_ACTIONS, MEMBERSHIP, {
      'crash-leader': 1,
      'power-cycle': 1,
      start: 3,
      'cut-link': 1,
      'heal-network': 2,
    }),
    networkConditions: LOSSY,
  },
  snapshots: {
    faults: merge(
      { snapshot: 12, 'drop-start': 10, burst: 6 },
      { isolate: 3, 'heal-network': 4, 'power-cycle': 2, resign: 1 },
    ),
    networkConditions: LOSSY,
  },
  everything: { faults: EVERYTHING, networkConditions: LOSSY },
  /**
   * Raft paper, figure 8: leaders change before their entries reach a majority, so entries from older epochs
   * get replicated.
   */
  'figure-eight': {
    faults: {
      'power-leader': 4,
      'isolate-leader': 3,
      'cut-link': 6,
      split: 3,
      burst: 5,
      start: 6,
      'heal-network': 5,
    },
    faultEveryMs: 400,
    networkConditions: VERY_LOSSY,
  },
  /**
   * Ongaro 2015: two successive leaders each change the voter set before committing anything in their epoch.
   */
  'crossed-changes': {
    faults: {
      'change-voters': 8,
      'add-voter': 6,
      'isolate-leader': 4,
      split: 2,
      'heal-network': 5,
      'crash-leader': 2,
      start: 3,
    },
    kraftVersion: 1,
    faultEveryMs: 250,
    networkConditions: LOSSY,
  },
  /** A voter does not know that it was removed and keeps starting elections. */
  'removed-voter': {
    faults: {
      'remove-voter': 4,
      'remove-leader': 3,
      'add-voter': 8,
      'cut-link': 6,
      'heal-network': 3,
      'power-cycle': 2,
      start: 2,
    },
    kraftVersion: 1,
  },
  /** A voter loses power right after voting and is asked for its vote again. */
  'double-vote': {
    faults: {
      'power-cycle': 4,
      'trap-candidate': 6,
      'trap-leader': 2,
      resign: 3,
      'isolate-leader': 2,
      'slow-disk': 2,
      'heal-disks': 2,
      'heal-network': 3,
    },
  },
  /** A candidate wins an election on the strength of unsynced log entries, then loses them. */
  'short-candidate': {
    faults: {
      'trap-candidate': 8,
      'slow-log': 10,
      'heal-disks': 1,
      'crash-leader': 8,
      start: 10,
    },
    faultEveryMs: 400,
    appendEveryMs: 500,
  },
  /**
   * KIP-996: a voter that can send to all nodes but cannot hear the leader must not depose a healthy leader.
   */
  'deaf-voter': { faults: { 'cut-one-way': 6, 'cut-link': 8, 'heal-network': 4, resign: 1, burst: 2 } },
  /** A leader resumes after a long pause, unaware that time has passed. */
  'resumed-leader': {
    faults: { 'pause-leader': 6, resume: 5, 'slow-link': 3, 'heal-network': 2, jump: 2, burst: 3 },
  },
  /** KIP-853: a voter returns with an empty disk and must not vote under its previous identity. */
  'empty-voter': {
    faults: {
      'lose-disk': 10,
      'add-voter': 5,
      'remove-voter': 3,
      'crash-leader': 2,
      'isolate-leader': 2,
      start: 5,
      'heal-network': 4,
    },
    kraftVersion: 1,
    faultEveryMs: 500,
  },
  /** ADR 58: a static voter returns with an empty disk and keeps its identity. */
  'empty-static-voter': {
    faults: {
      'lose-disk': 10,
      'crash-leader': 3,
      'isolate-leader': 2,
      'cut-link': 4,
      start: 5,
      'heal-network': 4,
    },
    kraftVersion: 0,
    faultEveryMs: 500,
  },
  /** Only observers learn a candidate's epoch before it is lost, while the old leader keeps its majority. */
  'lost-candidate': {
    faults: { 'strand-candidate': 8, burst: 1, 'power-cycle': 1, start: 1 },
    kraftVersion: 1,
    faultEveryMs: 5000,
    // A follower wins pre-votes only if it has missed no append.
    appendEveryMs: 5000,
  },
  /** The leader changes and snapshots are replaced while a follower is fetching a snapshot. */
  'stale-snapshot': {
    faults: {
      snapshot: 10,
      'drop-start': 10,
      burst: 6,
      isolate: 4,
      'heal-network': 5,
      resign: 3,
      'slow-link': 2,
      'slow-disk': 2,
      'heal-disks': 2,
      'power-cycle': 2,
    },
    faultEveryMs: 150,
  },
  /**
   * Freezing a snapshot takes longer than the leader's check-quorum timeout. `slow-freezing.test.ts` covers
   * the case where another voter is down.
   */
  'huge-snapshots': {
    faults: { snapshot: 24, 'drop-start': 24, burst: 4, isolate: 2, 'heal-network': 1, crash: 2, start: 1 },
    faultEveryMs: 100,
    freezeMs: 4000,
  },
  /**
   * A former leader with a long divergent suffix fetches a snapshot and crashes before the snapshot replaces
   * its log.
   */
  'half-installed': {
    faults: {
      'isolate-leader': 8,
      burst: 14,
      snapshot: 12,
      'drop-start': 12,
      'trap-install': 8,
      'heal-network': 5,
      'slow-disk': 2,
      'heal-disks': 1,
    },
    faultEveryMs: 250,
  },
  /**
   * Logs diverge and responses from former leaders arrive late, so a deposed leader may ask a follower to
   * truncate.
   */
  'late-responses': {
    faults: { 'isolate-leader': 4, 'slow-link': 8, 'heal-network': 4, resign: 4, burst: 6, 'power-cycle': 2 },
    faultEveryMs: 250,
    networkConditions: { dropChance: 0.02, duplicateChance: 0.2, lateChance: 0.25, lateMs: 1900 },
  },
  /**
   * Requests with a wrong cluster ID, topic or directory ID, a stale epoch, or an offset beyond the log end
   * must do no harm, even during other faults.
   */
  nonsense: {
    faults: merge(NETWORK, { nonsense: 40, resign: 2, 'power-cycle': 2, start: 2, burst: 2 }),
    faultEveryMs: 60,
    networkConditions: LOSSY,
  },
} as const satisfies Readonly<Record<string, Recipe>>;

export type RaftScenarioName = keyof typeof RECIPES;

export const RAFT_SCENARIOS = Object.keys(RECIPES) as readonly RaftScenarioName[];

/**
 * Generates a scenario's parameters from `random`.
 * @param nodes initial number of voters; chosen at random by default
 */
export function planRaftScenario(name: RaftScenarioName, random: Random, nodes?: number): RaftScenario {
  const recipe: Recipe = RECIPES[name];
  const kraftVersion = recipe.kraftVersion ?? (random.chance(0.3) ? 0 : 1);
  const voters = nodes ?? (random.chance(0.6) ? 3 : 5);
  return {
    name,
    cluster: {
      voters,
      spares: random.below(3),
      observers: random.between(1, 2),
      kraftVersion,
      autoJoin: recipe.autoJoin ?? random.chance(0.4),
      retryBackoffMs: random.pick([20, 100, 300]),
      freezeMs: recipe.freezeMs ?? 0,
    },
    networkConditions: recipe.networkConditions ?? RELIABLE_NETWORK,
    faults: recipe.faults,
    faultEveryMs: recipe.faultEveryMs ?? 300,
    appendEveryMs: recipe.appendEveryMs ?? random.pick([60, 150, 400]),
  };
}

/** Combines fault weights. A fault that appears more than once gets its highest weight. */
function merge(...all: readonly Weights[]): Weights {
  const merged: Partial<Record<FaultName, number>> = {};
  for (const weights of all) {
    for (const [name, weight] of Object.entries(weights) as [FaultName, number][]) {
      merged[name] = Math.max(merged[name] ?? 0, weight);
    }
  }
  return merged;
}
