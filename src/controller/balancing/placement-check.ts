/**
 * Surveys one image, and plans the moves for the first stage that has any. It reads no mutable state,
 * so it runs beside the controller's requests.
 */
import type { Steps } from '../../base/steps.ts';
import { WorkBudget } from '../../base/work-budget.ts';
import { isOnlineDirectory } from '../../metadata/cluster/directory-id.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import {
  directoryOf,
  NO_LEADER,
  type PartitionRegistration,
} from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { planPlacement } from '../../placement/placement-plan.ts';
import { PartitionSample, PlacementSurvey } from '../../placement/placement-survey.ts';
import {
  type BrokerLoad,
  type Effort,
  EFFORTS,
  type Goal,
  ONLY_GROUP,
  type PartitionState,
  type PlacementBroker,
  type PlacementGoal,
  type PlannedMove,
  type PlanningGroup,
  UNITS_PER_STEP,
  type UnmetGoal,
} from '../../placement/placement.ts';
import { sortInSteps } from '../../placement/sort-in-steps.ts';
import type { BalancerSettings } from '../configs/config-rules.ts';
import { isReassigning, targetReplicas } from '../partitions/reassignment.ts';
import { type BrokerStates, isInLostDirectory } from './broker-watch.ts';
import type { DiskReports } from './disk-reports.ts';
import { MoveQueue } from './move-queue.ts';
import { isOwnedMove } from './owned-moves.ts';

/** Bounds memory and GC pauses. A larger cluster is planned in groups, one per plan. */
export const REPLICAS_PER_GROUP = 25_000;
/** A larger topic is divided among the groups. */
const PARTITIONS_PER_SLICE = 4096;
/** Shared, because a plan retains two such lists per partition. */
const NO_BROKERS: readonly number[] = [];

/** `heal` also drains. The last two stages move healthy replicas. */
export type Stage = 'drain' | 'heal' | 'repair' | 'balance';

const STAGE_GOALS: Readonly<Record<'repair' | 'balance', readonly Goal[]>> = {
  repair: ['machines', 'racks', 'disk-space'],
  balance: ['disk-balance', 'replica-balance', 'leader-balance'],
};

const OBSTACLES = {
  machines: 'no other machine is available; add or start a broker, or end a cordon or maintenance',
  'disk-space': 'no other broker has enough free disk space',
  leaderless: 'there is no leader to copy from',
  operator: "an operator's reassignment is in progress",
} as const;

export interface CheckInput {
  readonly image: MetadataImage;
  readonly replicaCount: number;
  readonly settings: BalancerSettings;
  readonly brokers: BrokerStates;
  readonly reports: DiskReports;
  /** Whether to skip the stages that move healthy replicas. */
  readonly isUrgentOnly: boolean;
}

export interface CheckResult {
  readonly loads: readonly BrokerLoad[];
  readonly hasFullDisk: boolean;
  /** Null if there is nothing to move. */
  readonly plan: { readonly stage: Stage; readonly queue: MoveQueue } | null;
  readonly unmet: readonly UnmetGoal[];
  /** Why a stage was skipped, or null. */
  readonly pause: string | null;
}

export class PlacementCheck {
  readonly #input: CheckInput;
  readonly #budget = new WorkBudget(UNITS_PER_STEP);
  readonly #survey: PlacementSurvey;
  readonly #groups: TopicImage[][] = [];
  /** The partitions whose replicas cannot be replaced, by the reason. */
  readonly #blocked = new Map<string, PartitionSample>();
  /** The reassignments that cannot proceed, by what they wait for. */
  readonly #stalled = new Map<string, PartitionSample>();
  readonly #catchingUp = new PartitionSample();
  readonly #needed = new Set<Stage>();

  constructor(input: CheckInput) {
    this.#input = input;
    this.#survey = new PlacementSurvey(this.#goal('heal'));
  }

  *run(): Steps<CheckResult> {
    const { settings, brokers, isUrgentOnly } = this.#input;
    yield* this.#surveyPartitions();
    const loads = this.#survey.loads();
    const violated = this.#survey.unmetGoals().map(({ goal }) => goal);
    const attempted: Goal[] = [];
    const result = (plan: CheckResult['plan'], pause: string | null = null): CheckResult => ({
      loads,
      hasFullDisk: violated.includes('disk-space'),
      plan,
      unmet: [
        ...this.#unmetReplication(),
        ...this.#survey.unmetGoals().filter(({ goal }) => attempted.includes(goal)),
      ],
      pause,
    });
    const mayHeal = settings.mode !== 'off' && !brokers.isOutage;
    const urgent: Stage[] = mayHeal ? ['heal'] : [];
    if (!mayHeal || settings.mode !== 'auto') urgent.unshift('drain');
    for (const stage of urgent.filter((each) => this.#needed.has(each))) {
      this.#blocked.clear();
      const queue = yield* this.#plan(stage, loads);
      if (queue !== null) return result({ stage, queue });
    }
    if (isUrgentOnly || settings.mode === 'off') return result(null);
    for (const stage of ['repair', 'balance'] as const) {
      if (!STAGE_GOALS[stage].some((goal) => violated.includes(goal))) continue;
      const pause = this.#pauseOf(stage);
      if (pause !== null) return result(null, pause);
      let queue: MoveQueue | null = null;
      for (const effort of stage === 'balance' && this.#groups.length > 1 ? EFFORTS : [ONLY_GROUP.effort])
        queue ??= yield* this.#plan(stage, loads, effort);
      if (queue === null || this.#groups.length === 1) attempted.push(...STAGE_GOALS[stage]);
      if (queue !== null) return result({ stage, queue });
    }
    return result(null);
  }

  #pauseOf(stage: Stage): string | null {
    const { brokers, reports } = this.#input;
    const silent = [...brokers.open].find((id) => !reports.has(id));
    if (silent !== undefined) return `broker ${silent} does not report its disk usage`;
    if (stage === 'balance' && this.#catchingUp.count > 0)
      return `replicas are catching up in ${this.#catchingUp.format()}`;
    return null;
  }

  *#surveyPartitions(): Steps<void> {
    const { topics } = this.#input.image;
    const groupCount = Math.ceil(this.#input.replicaCount / REPLICAS_PER_GROUP);
    for (let i = 0; i < groupCount; i++) this.#groups.push([]);
    for (const topic of topics.all()) {
      const first = firstGroup(topic);
      for (let slice = 0; slice < Math.min(groupCount, topic.partitionCount / PARTITIONS_PER_SLICE); slice++)
        this.#groups[(first + slice) % groupCount]?.push(topic);
      for (const [index, partition] of topic.partitions) {
        this.#surveyPartition(this.#stateOf(topic, index, partition), partition);
        if (this.#budget.shouldYield(partition.replicas.length)) yield;
      }
    }
  }

  #surveyPartition(state: PartitionState, partition: PartitionRegistration): void {
    const { image, brokers } = this.#input;
    this.#survey.add(state);
    for (const stage of ['drain', 'heal'] as const)
      if (this.#departing(stage, state, partition).length > 0) this.#needed.add(stage);
    for (const id of state.adding ?? [])
      if (!image.cluster.isUnfenced(id)) sampleOf(this.#stalled, `broker ${id}, which is down`).add(state);
    if (partition.leader === NO_LEADER && isReassigning(partition))
      sampleOf(this.#stalled, 'a leader to copy from').add(state);
    const isCatchingUp = (id: number): boolean =>
      !partition.isr.includes(id) &&
      brokers.open.has(id) &&
      isOnlineDirectory(directoryOf(partition, id), image.cluster.broker(id)?.logDirs ?? []);
    if (partition.leader !== NO_LEADER && state.replicas.some(isCatchingUp)) this.#catchingUp.add(state);
  }

  /** Returns the moves of the first group that has any, and applies them to the survey. */
  *#plan(
    stage: Stage,
    loads: readonly BrokerLoad[],
    effort: Effort = ONLY_GROUP.effort,
  ): Steps<MoveQueue | null> {
    const { topics } = this.#input.image;
    for (const group of this.#groups) {
      const partitions: PartitionState[] = [];
      for (const topic of group) {
        const first = firstGroup(topic);
        for (const [index, partition] of topic.partitions) {
          const slice = Math.floor(index / PARTITIONS_PER_SLICE);
          if (this.#groups[(first + slice) % this.#groups.length] === group)
            partitions.push(this.#plannerInput(stage, topic, index, partition));
          if (this.#budget.shouldYield(partition.replicas.length)) yield;
        }
      }
      if (partitions.length === 0) continue;
      const goal = { ...this.#goal(stage), group: yield* this.#describeGroup(partitions, loads, effort) };
      const { moves, unplaced } = yield* planPlacement(partitions, goal);
      for (const { partition, cause } of isUrgent(stage) ? unplaced : []) {
        sampleOf(this.#blocked, OBSTACLES[cause]).add(partition);
        if (this.#budget.shouldYield(1)) yield;
      }
      const ranked: { readonly move: PlannedMove; readonly topic: TopicImage; readonly rank: number }[] = [];
      for (const move of moves) {
        if (this.#budget.shouldYield(move.replicas.length)) yield;
        // The planner may have kept every departing replica, and moved only another one.
        if (isUrgent(stage) && move.before.lost?.every((id) => move.replicas.includes(id))) continue;
        this.#survey.apply(move);
        const topic = topics.byName(move.topic) as TopicImage;
        // The partitions that are closest to losing their last copy go first.
        ranked.push({ move, topic, rank: topic.partition(move.partition)?.isr.length ?? 0 });
      }
      if (ranked.length === 0) continue;
      const queue = new MoveQueue(loads, this.#departures(stage));
      for (const { move, topic } of yield* sortInSteps(ranked, (a, b) => a.rank - b.rank)) {
        queue.add(topic.id, move);
        if (this.#budget.shouldYield(1)) yield;
      }
      return queue;
    }
    return null;
  }

  *#describeGroup(
    partitions: readonly PartitionState[],
    loads: readonly BrokerLoad[],
    effort: Effort,
  ): Steps<PlanningGroup> {
    const otherBytes = this.#survey.knownBytes();
    let count = 0;
    for (const { replicas, sizeBytes = 0 } of partitions) {
      for (const id of replicas) otherBytes.set(id, (otherBytes.get(id) ?? 0) - sizeBytes);
      count += replicas.length;
      if (this.#budget.shouldYield(replicas.length)) yield;
    }
    const totalCount = loads.reduce((sum, { replicaCount }) => sum + replicaCount, 0);
    return { share: count / Math.max(count, totalCount), otherBytes, effort };
  }

  #plannerInput(
    stage: Stage,
    topic: TopicImage,
    index: number,
    partition: PartitionRegistration,
  ): PartitionState {
    const { image, brokers } = this.#input;
    const state = this.#stateOf(topic, index, partition);
    const isBusy = partition.leader === NO_LEADER || isReassigning(partition);
    if (!isUrgent(stage)) {
      const isDegraded = state.replicas.some(
        (id) => !image.cluster.isUnfenced(id) || brokers.draining.includes(id),
      );
      return { ...state, isPinned: isBusy || isDegraded };
    }
    const lost = this.#departing(stage, state, partition);
    if (lost.length > 0 && partition.leader === NO_LEADER)
      sampleOf(this.#blocked, OBSTACLES.leaderless).add(state);
    else if (lost.length > 0 && isBusy && !isOwnedMove(image, { topicId: topic.id, partitionId: index }))
      sampleOf(this.#blocked, OBSTACLES.operator).add(state);
    if (isBusy || lost.length === 0) return { ...state, isPinned: true };
    // The result of `filter` has spare capacity.
    return { ...state, lost: lost.slice() };
  }

  #stateOf(
    { id: topicId, name }: TopicImage,
    partitionId: number,
    partition: PartitionRegistration,
  ): PartitionState {
    const replicas = isReassigning(partition) ? targetReplicas(partition) : partition.replicas;
    return {
      topic: name,
      partition: partitionId,
      replicas,
      sizeBytes: this.#input.reports.sizeBytes({ topicId, partitionId }, partition.isr),
      adding: isReassigning(partition)
        ? partition.addingReplicas.filter((id) => replicas.includes(id) && !partition.isr.includes(id))
        : NO_BROKERS,
      lost: NO_BROKERS,
      isPinned: false,
    };
  }

  #departing(stage: Stage, { replicas }: PartitionState, partition: PartitionRegistration): number[] {
    const { image, brokers } = this.#input;
    return replicas.filter(
      (id) =>
        brokers.draining.includes(id) ||
        (stage === 'heal' &&
          (brokers.lost.includes(id) || isInLostDirectory(image.cluster, brokers, partition, id))),
    );
  }

  #departures(stage: Stage): Map<number, string> {
    const { lost, draining } = this.#input.brokers;
    return new Map([
      ...(stage === 'heal' ? lost : []).map((id) => [id, 'has been down for too long'] as const),
      ...draining.map((id) => [id, 'is being drained'] as const),
    ]);
  }

  #goal(stage: Stage): PlacementGoal {
    const { image, brokers, reports, settings } = this.#input;
    const registered = image.cluster.brokers;
    const departures = this.#departures(stage);
    const ids = new Set([...registered.keys(), ...brokers.down, ...brokers.lost, ...brokers.maintenance]);
    const describe = (id: number): PlacementBroker => ({
      id,
      rack: registered.get(id)?.rack ?? null,
      state: brokers.open.has(id) ? 'open' : departures.has(id) ? 'leaving' : 'closed',
      disk: reports.disk(id),
    });
    return {
      brokers: [...ids].sort((a, b) => a - b).map(describe),
      machines: new Map(Array.from(registered.values(), ({ id, machineId }) => [id, machineId])),
      replicationFactor: null,
      limits: settings.limits,
      isRepairOnly: stage !== 'balance',
    };
  }

  #unmetReplication(): UnmetGoal[] {
    return [
      ...Array.from(
        this.#blocked,
        ([obstacle, sample]) => `Cannot replace a replica in ${sample.format()}: ${obstacle}.`,
      ),
      ...Array.from(
        this.#stalled,
        ([awaited, sample]) => `The reassignment of ${sample.format()} waits for ${awaited}.`,
      ),
    ].map((message) => ({ goal: 'replication', message }));
  }
}

export function isUrgent(stage: Stage): boolean {
  return stage === 'drain' || stage === 'heal';
}

/** Topic IDs are random, and a topic stays in its group while others come and go. */
function firstGroup({ id }: TopicImage): number {
  return Buffer.from(id, 'base64url').readUInt16BE(14);
}

function sampleOf<K>(samples: Map<K, PartitionSample>, key: K): PartitionSample {
  const sample = samples.get(key) ?? new PartitionSample();
  samples.set(key, sample);
  return sample;
}
