/** Feeds the placement planner with the state of a cluster, for the CLI and the HTTP API. */
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { finishSteps, type Steps } from '../../base/steps.ts';
import type { Clock } from '../../io/clock.ts';
import type { BalancerStatus } from '../../placement/balancer-status.ts';
import { explainMove } from '../../placement/explain-move.ts';
import { planPlacement } from '../../placement/placement-plan.ts';
import { PlacementSurvey } from '../../placement/placement-survey.ts';
import {
  type BrokerLoad,
  DEFAULT_LIMITS,
  type PartitionPlacement,
  type PartitionState,
  type PlacementBroker,
  type PlacementGoal,
  type PlannedMove,
  UNITS_PER_STEP,
  type UnmetGoal,
  type UnplacedPartition,
} from '../../placement/placement.ts';
import { ClientError } from '../client-error.ts';
import { formatSomePartitions } from '../format-partitions.ts';
import { machinesById } from '../machines.ts';
import type { Admin } from './admin.ts';
import { describeBalancer } from './balancer-admin.ts';
import type { BrokerDescription } from './cluster-description.ts';
import { DiskUsage } from './disk-usage.ts';

const OBSTACLES = {
  machines: 'no other machine can host a replica of',
  'disk-space': 'no broker has enough free disk space for another replica of',
} as const;

export interface PlanningState {
  readonly registered: readonly BrokerDescription[];
  readonly usage: DiskUsage;
  /** Null if the cluster has no balancer, or the principal may not describe it. */
  readonly balancer: BalancerStatus | null;
}

export interface PlanRequest {
  /**
   * - `selection`: balances the counts of some partitions
   * - `cluster`: the partitions are all there are, so their bytes are balanced too
   * - `drain`: predicts the controller's drain, which replaces only the leaving replicas
   */
  readonly scope: 'selection' | 'cluster' | 'drain';
  /** The brokers that must give up their replicas. Those that are being drained do so as far as possible. */
  readonly leaving: readonly number[];
  /** Whether a running broker whose drain is complete receives replicas, which ends the drain. */
  readonly refillsDrained?: boolean;
  /** Defaults to each partition's current one. */
  readonly replicationFactor?: number | null;
}

export interface ExplainedPlan {
  /** In input order. */
  readonly moves: readonly (PlannedMove & { readonly reason: string })[];
  readonly loadsBefore: readonly BrokerLoad[];
  readonly loadsAfter: readonly BrokerLoad[];
  /** What the placement still misses after the moves. */
  readonly unmet: readonly UnmetGoal[];
  /** Names the brokers that receive no replicas against the request, and the drains that the plan ends. */
  readonly notes: readonly string[];
}

export class PlacementError extends BrokerError {
  readonly obstacle: UnplacedPartition['cause'];

  constructor(obstacle: UnplacedPartition['cause'], message: string) {
    super('REFUSED', message);
    this.obstacle = obstacle;
  }
}

/** @throws ClientError */
export async function describePlanningState(
  admin: Admin,
  clock: Clock,
  registered: readonly BrokerDescription[],
): Promise<PlanningState> {
  const balancer = await describeBalancer(admin).catch((error: unknown) => {
    if (error instanceof ClientError && error.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
      return null;
    throw error;
  });
  return { registered, balancer, usage: await DiskUsage.fetch(admin, clock) };
}

/** @throws PlacementError if no broker can host a replica that the request needs, except in a drain */
export function planReassignments(
  state: PlanningState,
  partitions: readonly PartitionState[],
  request: PlanRequest,
): ExplainedPlan {
  return finishSteps(planReassignmentsInSteps(state, partitions, request));
}

export function planReassignmentsInSteps(
  state: PlanningState,
  partitions: readonly PartitionState[],
  request: PlanRequest,
): Steps<ExplainedPlan> {
  return new Planner(state, partitions, request).run();
}

/** Returns only the fields of Kafka's reassignment format. */
export function placementsOf({ moves }: ExplainedPlan): PartitionPlacement[] {
  return moves.map(({ topic, partition, replicas }) => ({ topic, partition, replicas }));
}

export function warningsOf({ notes, unmet }: ExplainedPlan): string[] {
  return [...notes, ...unmet.map(formatUnmetGoal)];
}

export function formatUnmetGoal({ goal, message }: UnmetGoal): string {
  return `Unmet goal (${goal}): ${message}`;
}

interface Restriction {
  readonly state: 'closed' | 'leaving';
  /** Follows `broker N`. */
  readonly reason: string;
}

class Planner {
  readonly #state: PlanningState;
  readonly #partitions: readonly PartitionState[];
  readonly #request: PlanRequest;
  readonly #machines: ReadonlyMap<number, number>;
  readonly #restrictions = new Map<number, Restriction>();

  constructor(state: PlanningState, partitions: readonly PartitionState[], request: PlanRequest) {
    this.#state = state;
    this.#partitions = partitions;
    this.#request = request;
    this.#machines = machinesById(state.registered);
    for (const broker of state.registered) {
      const restriction = this.#restrictionOf(broker);
      if (restriction !== null) this.#restrictions.set(broker.nodeId, restriction);
    }
  }

  *run(): Steps<ExplainedPlan> {
    const goal = this.#goal();
    const survey = new PlacementSurvey(goal);
    const partitions: PartitionState[] = [];
    for (const partition of this.#partitions) {
      const input = this.#plannerInput(partition);
      survey.add(input);
      if (partitions.push(input) % UNITS_PER_STEP === 0) yield;
    }
    const loadsBefore = survey.loads();
    const plan = yield* planPlacement(partitions, goal);
    const isDrain = this.#request.scope === 'drain';
    if (!isDrain) this.#checkPlaced(plan.unplaced);
    const departures = new Map(Array.from(this.#restrictions, ([id, { reason }]) => [id, reason]));
    const unplaced = new Set(plan.unplaced.map(({ partition }) => partition));
    const moves: ExplainedPlan['moves'][number][] = [];
    for (const move of plan.moves.filter(({ before }) => isDrain || !unplaced.has(before))) {
      survey.apply(move);
      const reason = explainMove(move, loadsBefore, departures);
      if (moves.push({ ...move, reason }) % UNITS_PER_STEP === 0) yield;
    }
    const unmet = [
      ...Array.from(
        Map.groupBy(plan.unplaced, ({ cause }) => cause),
        ([cause, entries]): UnmetGoal => {
          const names = formatSomePartitions(entries.map(({ partition }) => partition));
          return { goal: 'replication', message: `The drain cannot complete: ${OBSTACLES[cause]} ${names}.` };
        },
      ),
      ...survey.unmetGoals().filter((each) => !isDrain || !each.goal.endsWith('-balance')),
    ];
    const notes = [...this.#restrictionNotes(), ...this.#endedDrainNotes(moves)];
    return { moves, loadsBefore, loadsAfter: survey.loads(), unmet, notes };
  }

  #restrictionOf({ nodeId, isFenced }: BrokerDescription): Restriction | null {
    const { usage, balancer } = this.#state;
    const { leaving, refillsDrained, scope } = this.#request;
    if (leaving.includes(nodeId)) return { state: 'leaving', reason: 'is being removed' };
    const drain = balancer?.draining.find(({ id }) => id === nodeId);
    // Not merely closed: naming a replica that the controller has just moved would end the drain.
    if (drain !== undefined && (refillsDrained !== true || drain.replicaCount > 0 || isFenced))
      return { state: 'leaving', reason: 'is being drained' };
    if (usage.cordoned.has(nodeId)) return { state: 'closed', reason: 'is cordoned' };
    if (balancer?.maintenance.includes(nodeId)) return { state: 'closed', reason: 'is in maintenance' };
    // A selection may name a broker that is about to start.
    return isFenced && scope !== 'selection' ? { state: 'closed', reason: 'is down' } : null;
  }

  #goal(): PlacementGoal {
    const { registered, usage, balancer } = this.#state;
    const { scope, replicationFactor = null } = this.#request;
    const hasDiskGoals =
      scope !== 'selection' &&
      usage.failures.size === 0 &&
      this.#partitions.every((partition) => usage.replicaSizes(partition).size > 0);
    const transientBytes = this.#transientBytes();
    const brokers = registered.map(({ nodeId: id, machineId = id, rack }): PlacementBroker => {
      const disk = usage.disk(id);
      return {
        id,
        rack,
        state: this.#restrictions.get(id)?.state ?? 'open',
        disk: disk && { ...disk, usedBytes: disk.usedBytes - (transientBytes.get(machineId) ?? 0) },
      };
    });
    const limits = hasDiskGoals ? (balancer?.limits ?? DEFAULT_LIMITS) : undefined;
    return { brokers, machines: this.#machines, replicationFactor, limits, isRepairOnly: scope === 'drain' };
  }

  /**
   * By machine, the replicas that running reassignments remove, and their partial copies, which the planner
   * counts in full. A resumed rebalance would otherwise relieve the same disk twice.
   */
  #transientBytes(): Map<number, number> {
    const totals = new Map<number, number>();
    for (const partition of this.#partitions)
      for (const [id, sizeBytes] of this.#state.usage.replicaSizes(partition)) {
        if (partition.replicas.includes(id) && !partition.adding?.includes(id)) continue;
        const machine = this.#machines.get(id) ?? id;
        totals.set(machine, (totals.get(machine) ?? 0) + sizeBytes);
      }
    return totals;
  }

  #plannerInput(partition: PartitionState): PartitionState {
    const { usage } = this.#state;
    const isKnown = usage.replicaSizes(partition).size > 0;
    const sized = { ...partition, sizeBytes: isKnown ? usage.sizeBytes(partition) : undefined };
    const leaving = partition.replicas.filter((id) => this.#restrictions.get(id)?.state === 'leaving');
    if (this.#request.scope === 'drain') return { ...sized, isPinned: leaving.length === 0 };
    // Controllers reject an assignment that names a cordoned broker, even one that has the replica already.
    const cordoned = partition.replicas.filter((id) => usage.cordoned.has(id) && !leaving.includes(id));
    if (cordoned.length === 0) return sized;
    return this.#mustChange(partition) ? { ...sized, lost: cordoned } : { ...sized, isPinned: true };
  }

  #mustChange({ replicas }: PartitionState): boolean {
    const { leaving, replicationFactor } = this.#request;
    return (
      replicas.length !== (replicationFactor ?? replicas.length) ||
      replicas.some((id) => leaving.includes(id) || !this.#machines.has(id)) ||
      new Set(replicas.map((id) => this.#machines.get(id))).size < replicas.length
    );
  }

  #checkPlaced(unplaced: readonly UnplacedPartition[]): void {
    const first = unplaced.find(({ partition }) => this.#mustChange(partition));
    if (first === undefined) return;
    const { topic, partition, sizeBytes } = first.partition;
    const advice =
      first.cause === 'machines'
        ? '; add a broker'
        : ` (${sizeBytes} bytes); free some space or add a broker`;
    const notes = this.#restrictionNotes().join(' ');
    throw new PlacementError(
      first.cause,
      `${OBSTACLES[first.cause]} ${topic}:${partition}${advice}${notes && `. ${notes}`}`,
    );
  }

  #restrictionNotes(): string[] {
    return [...this.#restrictions]
      .filter(([id]) => !this.#request.leaving.includes(id))
      .map(([id, { reason }]) => `Broker ${id} ${reason} and receives no replicas.`);
  }

  #endedDrainNotes(moves: readonly PlannedMove[]): string[] {
    return (this.#state.balancer?.draining ?? [])
      .filter(({ id }) => !this.#restrictions.has(id) && moves.some(({ replicas }) => replicas.includes(id)))
      .map(({ id }) => `Broker ${id} was drained. This plan assigns replicas to it, which ends its drain.`);
  }
}
