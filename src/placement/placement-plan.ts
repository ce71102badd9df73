/**
 * Plans the placement of replicas and preferred leaders. The goals, in order of priority:
 *
 * 1. Replicas are only on brokers that stay and have the disk space for them, and on separate machines.
 * 2. The replicas of a partition are spread evenly across racks.
 * 3. With `limits`, no disk is too full, and the bytes per broker are within the tolerance.
 * 4. Each topic's replica and leader counts differ by at most one between brokers.
 * 5. So do the replica totals over all topics. The leader totals are close, but can differ by more.
 * 6. Replicas stay on their machine.
 * 7. Few replicas are copied, and the smallest ones first. This is greedy, so it is not always optimal.
 */
import { sameList } from '../base/same-list.ts';
import type { Steps } from '../base/steps.ts';
import { WorkBudget } from '../base/work-budget.ts';
import { ByteBalancer, type ByteImbalance } from './byte-balancer.ts';
import { CountBalancer, type MoveRules } from './count-balancer.ts';
import { Distribution } from './distribution.ts';
import {
  type BalanceLimits,
  type Draft,
  ONLY_GROUP,
  type PartitionState,
  type PlacementGoal,
  type Plan,
  type PlannedMove,
  type PlanningGroup,
  UNITS_PER_STEP,
  type UnplacedPartition,
} from './placement.ts';
import { relieveFullDisks, repairPartition } from './repairs.ts';
import { isNewReplica, ReplicaLayout } from './replica-layout.ts';
import { sortInSteps } from './sort-in-steps.ts';

/** A plan stays within this share of the tolerance if it can, so that some growth needs no new one. */
const SAFE_SPREAD = 0.8;
/** If the tolerance is out of reach, `ByteImbalance.squares` must fall by this much to justify a plan. */
const MIN_SQUARES_GAIN = 0.25;

export function* planPlacement(partitions: readonly PartitionState[], goal: PlacementGoal): Steps<Plan> {
  const budget = new WorkBudget(UNITS_PER_STEP);
  const layout = new ReplicaLayout(goal);
  const drafts: Draft[] = [];
  for (const before of partitions) {
    const { topic, sizeBytes = 0, replicas } = before;
    drafts.push({ before, topic, sizeBytes, replicas, goal: 'leader-balance' });
    if (budget.shouldYield(1)) yield;
  }
  // Moving a partition that is being reassigned would discard what has been copied so far.
  const isReassigning = ({ before }: Draft): number => Number((before.adding?.length ?? 0) > 0);
  const cheapestFirst = yield* sortInSteps(
    drafts,
    (a, b) => isReassigning(a) - isReassigning(b) || a.sizeBytes - b.sizeBytes,
  );
  for (const draft of cheapestFirst) {
    layout.load(draft);
    if (budget.shouldYield(draft.replicas.length)) yield;
  }
  const unplaced: UnplacedPartition[] = [];
  // Large partitions go first, while there is still space for them.
  for (const draft of cheapestFirst.reverse()) {
    const { before } = draft;
    const factor = goal.replicationFactor ?? before.replicas.length;
    const cause = before.isPinned === true ? null : repairPartition(layout, draft, factor);
    if (cause !== null) unplaced.push({ partition: before, cause });
    if (budget.shouldYield(1 + layout.brokers.length)) yield;
  }
  yield* relieveFullDisks(layout, budget);
  if (goal.isRepairOnly !== true && layout.brokers.length > 1) {
    if (goal.limits === undefined) yield* balanceCounts(layout, budget);
    else yield* balanceCountsAndBytes(layout, drafts, goal.limits, goal.group ?? ONLY_GROUP, budget);
    yield* balanceLeaders(drafts, layout.brokers, budget);
  }
  const moves: PlannedMove[] = [];
  for (const draft of drafts) {
    const { before, topic, replicas } = draft;
    if (!sameList(before.replicas, replicas)) {
      const served = hasSameBrokers(draft) ? 'leader-balance' : draft.goal;
      moves.push({ topic, partition: before.partition, replicas, before, goal: served });
    }
    if (budget.shouldYield(1)) yield;
  }
  return { moves, unplaced };
}

function* balanceCounts(layout: ReplicaLayout, budget: WorkBudget): Steps<void> {
  layout.goal = 'replica-balance';
  // Balancing each machine first leaves only the moves that have to cross the network.
  for (const brokers of [
    ...Map.groupBy(layout.brokers, (id) => layout.machineOf(id)).values(),
    layout.brokers,
  ])
    if (brokers.length > 1) yield* new CountBalancer(layout.distribution, brokers, layout, budget).run();
}

/**
 * Evens out the counts and then the bytes, giving up even counts only if the bytes require it. The two goals
 * can undo each other's moves, so the result is kept only if it improves the cluster as a whole.
 */
function* balanceCountsAndBytes(
  layout: ReplicaLayout,
  drafts: readonly Draft[],
  limits: BalanceLimits,
  group: PlanningGroup,
  budget: WorkBudget,
): Steps<void> {
  const repaired = new Map<Draft, readonly number[]>();
  for (const draft of drafts) {
    if (!hasSameBrokers(draft)) repaired.set(draft, draft.replicas);
    if (budget.shouldYield(1)) yield;
  }
  layout.space.raiseCeilingsForBalancing();
  const bytes = new ByteBalancer(layout, limits, group, budget);
  const before = yield* measure(layout, bytes);
  yield* balanceCounts(layout, budget);
  layout.goal = 'disk-balance';
  let after = yield* measure(layout, bytes);
  const search = group.effort === 'own-bytes' ? new ByteBalancer(layout, limits, ONLY_GROUP, budget) : bytes;
  for (const keepsCounts of group.effort === 'uneven-counts' ? [true, false] : [true]) {
    if (after.spread <= SAFE_SPREAD || (yield* search.measure()).spread <= SAFE_SPREAD) break;
    yield* search.run(keepsCounts);
    after = yield* measure(layout, bytes);
  }
  if (isImprovement(before, after, MIN_SQUARES_GAIN * group.share)) return;
  for (const draft of drafts) {
    draft.replicas = repaired.get(draft) ?? draft.before.replicas;
    if (budget.shouldYield(1)) yield;
  }
}

interface Imbalance extends ByteImbalance {
  readonly topicSquares: number;
  readonly totalSquares: number;
}

function* measure({ distribution, brokers }: ReplicaLayout, bytes: ByteBalancer): Steps<Imbalance> {
  const totalSquares = brokers.reduce((sum, id) => sum + distribution.count(null, id) ** 2, 0);
  return { ...(yield* bytes.measure()), topicSquares: distribution.topicSquares, totalSquares };
}

function isImprovement(before: Imbalance, after: Imbalance, minGain: number): boolean {
  const hasBetterCounts =
    (after.topicSquares - before.topicSquares || after.totalSquares - before.totalSquares) < 0;
  if (before.spread <= 1) return hasBetterCounts && after.spread <= Math.max(before.spread, SAFE_SPREAD);
  const gain = before.squares - after.squares;
  return after.spread <= 1 || gain >= minGain || (hasBetterCounts && gain >= -minGain / 4);
}

function hasSameBrokers(draft: Draft): boolean {
  const { replicas, before } = draft;
  return replicas.length === before.replicas.length && !replicas.some((id) => isNewReplica(draft, id));
}

/** Evens out preferred leadership by reordering each partition's replicas. */
function* balanceLeaders(
  drafts: readonly Draft[],
  brokers: readonly number[],
  budget: WorkBudget,
): Steps<void> {
  const leaders = new Distribution<Draft>(({ replicas }) => replicas.slice(0, 1));
  const isNewLeader = ({ before }: Draft, id: number): boolean => before.replicas[0] !== id;
  for (const draft of drafts) {
    leaders.load(draft, isNewLeader(draft, draft.replicas[0] as number));
    if (budget.shouldYield(1)) yield;
  }
  const rules: MoveRules<Draft> = {
    isAllowed: ({ replicas, before }, _from, to) => before.isPinned !== true && replicas.includes(to),
    isFree: isNewLeader,
    apply({ partition: draft, from, to }) {
      draft.replicas = draft.replicas.with(draft.replicas.indexOf(to), from).with(0, to);
      leaders.remove(draft, from);
      leaders.add(draft, to, isNewLeader(draft, to));
    },
  };
  yield* new CountBalancer(leaders, brokers, rules, budget).run();
}
