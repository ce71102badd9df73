/** Routes that change the leaders and replicas of a topic's partitions. */
import { ErrorCode } from '../../../base/errors.ts';
import { fetchAssignments } from '../../../client/admin/assignments.ts';
import { electLeaders } from '../../../client/admin/elections.ts';
import { alterReassignments, listOngoingReassignments } from '../../../client/admin/reassignments.ts';
import type { ClientError } from '../../../client/client-error.ts';
import {
  describePlanningState,
  PlacementError,
  planReassignments,
  warningsOf,
} from '../../../client/admin/reassignment-plan.ts';
import { BALANCER_THROTTLE } from '../../../protocol/extensions/balancer-messages.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onCluster, onTopic } from '../authorize.ts';
import { ForceQuery } from '../common.ts';
import {
  NewReassignment,
  PartitionResults,
  PartitionSelection,
  ReassignmentGoal,
  ReassignmentPlan,
  TopicParams,
} from './model.ts';
import { checkAnySucceeded, createBestEffortAdmin, toProblem } from './partial-results.ts';
import { waitForTopic } from '../propagation.ts';
import { requireSafe } from './risks.ts';
import { describeTopic, requireTopic, selectPartitions } from './topic-state.ts';
import { describeBrokers } from '../../../client/admin/cluster-description.ts';
import { countMachines, machineNoun } from '../../../client/machines.ts';

/** The controller commits the elections of one request as one batch of limited size. */
const MAX_ELECTIONS_PER_REQUEST = 1_000;

export const REPLICA_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'electPreferredLeaders',
    method: 'POST',
    path: '/topics/{topic}/elections',
    tag: 'Topics',
    summary: 'Elect the preferred leaders',
    description: 'The results omit partitions that their preferred replica already leads.',
    params: TopicParams,
    body: PartitionSelection,
    authorize: onCluster('ALTER'),
    response: PartitionResults,
    handle: ({ caller, params, body }) => electPreferredLeaders(caller, params.topic, body.partitions),
  }),
  jsonRoute({
    id: 'planReassignment',
    method: 'POST',
    path: '/topics/{topic}/reassignment/plan',
    tag: 'Topics',
    summary: 'Propose a reassignment without starting it',
    description: 'Spreads replicas and preferred leaders across brokers and racks, and moves few replicas.',
    isReadOnly: true,
    params: TopicParams,
    body: ReassignmentGoal,
    authorize: onTopic('DESCRIBE'),
    response: ReassignmentPlan,
    handle: ({ caller, params, body }) => planReassignment(caller, params.topic, body),
  }),
  jsonRoute({
    id: 'startReassignment',
    method: 'POST',
    path: '/topics/{topic}/reassignment',
    tag: 'Topics',
    summary: 'Start reassigning partitions',
    description:
      'An Odradek controller throttles the copies to `odradek.balancer.throttle.bytes.per.second`, unless ' +
      'another throttle is set. The description of the topic shows the progress.',
    params: TopicParams,
    query: ForceQuery,
    body: NewReassignment,
    authorize: onCluster('ALTER'),
    response: PartitionResults,
    async handle(context) {
      const { caller, params, body } = context;
      await requireSafe(context, params.topic, { action: 'reassign', partitions: body.partitions });
      return await startReassignment(caller, params.topic, body);
    },
  }),
  jsonRoute({
    id: 'cancelReassignment',
    method: 'POST',
    path: '/topics/{topic}/reassignment/cancel',
    tag: 'Topics',
    summary: 'Cancel reassignments and restore the original replicas',
    params: TopicParams,
    body: PartitionSelection,
    authorize: onCluster('ALTER'),
    response: PartitionResults,
    handle: ({ caller, params, body }) => cancelReassignment(caller, params.topic, body.partitions),
  }),
];

type Result = { readonly partition: number; readonly error: ClientError | null };

/** @throws ClientError if every partition failed */
export function toPartitionResults(results: readonly Result[]): PartitionResults {
  checkAnySucceeded(results);
  const converted = results.map(({ partition, error }) => ({ partition, error: error && toProblem(error) }));
  return { results: converted.sort((a, b) => a.partition - b.partition) };
}

/** See `fetchAssignments` for how a plan could change a replication factor by accident. */
function mayChangeFactor({ current, replicas }: { current?: unknown; replicas: readonly number[] }): boolean {
  return !Array.isArray(current) || current.length !== replicas.length;
}

function succeededPartitions(results: readonly Result[]): Set<number> {
  return new Set(results.filter(({ error }) => error === null).map(({ partition }) => partition));
}

async function electPreferredLeaders(
  caller: Caller,
  topic: string,
  selected: readonly number[] | undefined,
): Promise<PartitionResults> {
  const metadata = await caller.shared(createBestEffortAdmin).metadata([topic]);
  const all = selectPartitions(requireTopic(metadata, topic), selected).map((partition) => ({
    topic,
    partition,
  }));
  const results: Result[] = [];
  for (let start = 0; start < all.length; start += MAX_ELECTIONS_PER_REQUEST) {
    const batch = await electLeaders(
      caller.admin,
      'preferred',
      all.slice(start, start + MAX_ELECTIONS_PER_REQUEST),
    );
    results.push(...batch.filter(({ isElected, error }) => isElected || error !== null));
  }
  const elected = succeededPartitions(results);
  await waitForTopic(caller, topic, ({ partitions }) =>
    partitions.every(
      (entry) => !elected.has(entry.partitionIndex) || entry.leaderId === entry.replicaNodes[0],
    ),
  );
  return toPartitionResults(results);
}

async function startReassignment(
  caller: Caller,
  topic: string,
  plan: NewReassignment,
): Promise<PartitionResults> {
  const moves = plan.partitions.map((entry) => ({ ...entry, topic }));
  const results = await alterReassignments(caller.admin, moves, mayChangeFactor, BALANCER_THROTTLE);
  const accepted = succeededPartitions(results);
  const targets = new Map(moves.map(({ partition, replicas }) => [partition, replicas]));
  // The replica list starts with the target, both during the reassignment and after it.
  await waitForTopic(caller, topic, ({ partitions }) =>
    partitions.every(
      ({ partitionIndex, replicaNodes }) =>
        !accepted.has(partitionIndex) ||
        targets.get(partitionIndex)?.every((id, i) => replicaNodes[i] === id),
    ),
  );
  return toPartitionResults(results);
}

async function cancelReassignment(
  caller: Caller,
  topic: string,
  selected: readonly number[] | undefined,
): Promise<PartitionResults> {
  const wanted = selected && new Set(selected);
  const ongoing = (await listOngoingReassignments(caller.admin)).filter(
    (entry) => entry.topic === topic && (wanted?.has(entry.partition) ?? true),
  );
  if (ongoing.length === 0)
    throw kafkaError(
      ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
      `No matching reassignment of ${topic} is in progress`,
    );
  const results = await alterReassignments(
    caller.admin,
    ongoing.map(({ partition }) => ({ topic, partition, replicas: null })),
  );
  const canceled = succeededPartitions(results);
  const added = new Map(
    ongoing.map(({ partition, adding }) => [partition, canceled.has(partition) ? adding : []]),
  );
  await waitForTopic(caller, topic, ({ partitions }) =>
    partitions.every(
      (entry) => !added.get(entry.partitionIndex)?.some((id) => entry.replicaNodes.includes(id)),
    ),
  );
  return toPartitionResults(results);
}

async function planReassignment(
  caller: Caller,
  topic: string,
  goal: ReassignmentGoal,
): Promise<ReassignmentPlan> {
  const detail = await describeTopic(caller.shared(createBestEffortAdmin), topic);
  const unknown = goal.brokers.find((id) => !detail.brokers.some((broker) => broker.id === id));
  if (unknown !== undefined)
    throw kafkaError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, `Broker ${unknown} is not a live broker`);
  const registered = await describeBrokers(caller.admin);
  const targets = registered.filter(({ nodeId }) => goal.brokers.includes(nodeId));
  const factor = goal.replicationFactor ?? detail.replicationFactor;
  if (factor > countMachines(targets))
    throw kafkaError(
      ErrorCode.INVALID_REPLICATION_FACTOR,
      `A replication factor of ${factor} requires ${factor} ${machineNoun(targets)}s, ` +
        `but the selection has ${countMachines(targets)}`,
    );
  const state = await describePlanningState(caller.admin, caller.ports.clock, registered);
  const described = detail.partitions.map(({ partition, replicas, reassignment }) => ({
    topic,
    partition,
    replicas: reassignment?.target ?? replicas,
    adding: reassignment?.adding.filter(({ isInSync }) => !isInSync).map(({ broker }) => broker) ?? [],
  }));
  // Listing the balancer's moves needs Describe on the cluster, which this route does not require.
  const current = state.balancer === null ? described : await fetchAssignments(caller.admin, described);
  // A broker that is down cannot be selected, but keeps its replicas during maintenance.
  const leaving = registered
    .filter(({ nodeId, isFenced }) => !(isFenced && state.balancer?.maintenance.includes(nodeId)))
    .map(({ nodeId }) => nodeId)
    .filter((id) => !goal.brokers.includes(id));
  try {
    const plan = planReassignments(state, current, {
      scope: 'selection',
      leaving,
      replicationFactor: goal.replicationFactor ?? null,
    });
    const warnings = warningsOf(plan);
    return {
      ...(warnings.length > 0 && { warnings }),
      partitions: plan.moves.map(({ partition, replicas }) => ({
        partition,
        current: [...(current[partition]?.replicas ?? [])],
        replicas: [...replicas],
      })),
    };
  } catch (error) {
    if (!(error instanceof PlacementError)) throw error;
    throw new ApiError(
      409,
      error.obstacle === 'machines' ? 'NO_ELIGIBLE_BROKER' : 'INSUFFICIENT_DISK_SPACE',
      error.message,
    );
  }
}
