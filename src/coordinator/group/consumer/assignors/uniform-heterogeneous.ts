import { assert } from '../../../../base/assert.ts';
import type { Steps } from '../../../../base/steps.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import { type Partitions, partitionCountOf } from '../../modern/partitions.ts';
import type { GroupSpec } from '../../modern/assignor.ts';
import { Balancer } from './balancer.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';

/** Maximum number of balancing passes over all topics. */
const MAX_ROUNDS = 16;
const NO_MEMBER = -1;

/** Assignment state of one topic. */
interface Topic {
  readonly topicId: Uuid;
  /** Index of the member that owns each partition, or `NO_MEMBER`. */
  readonly owners: Int32Array;
  /** Indexes of the subscribed members. */
  readonly subscribers: number[];
}

/**
 * The `uniform` assignor for members with different subscriptions. Members start with their previous
 * partitions of topics they still subscribe to. Unassigned partitions go to the least loaded subscriber,
 * starting with the topics that have the most partitions per subscriber. Each topic is then balanced by
 * moving partitions from its most to its least loaded subscribers.
 */
export function* assignUniformHeterogeneous(
  spec: GroupSpec,
  budget: WorkBudget,
): Steps<ReadonlyMap<string, Partitions>> {
  const topics = yield* sortedTopics(spec, budget);
  if (topics.length === 0) return new Map();
  const loads = new Int32Array(spec.members.length);
  yield* retainSubscribedPartitions(spec, { topics, loads }, budget);
  const balancer = new Balancer(loads);
  for (const topic of topics) {
    const unassigned: number[] = [];
    topic.owners.forEach((owner, partition) => {
      if (owner === NO_MEMBER) unassigned.push(partition);
    });
    if (unassigned.length === 0) continue;
    balancer.reset(topic.subscribers);
    for (const partition of unassigned) assignPartition(topic, partition, balancer.nextLeastLoaded(), loads);
    if (budget.shouldYield(workUnits(topic))) yield;
  }
  const shared = topics.filter(({ subscribers }) => subscribers.length > 1);
  yield* balance(shared, { balancer, loads }, budget);
  return yield* buildTargets(spec, topics, budget);
}

/** Returns the subscribed topics in descending order of partitions per subscriber. */
function* sortedTopics(spec: GroupSpec, budget: WorkBudget): Steps<Topic[]> {
  const topics = new Map<Uuid, Topic>();
  for (const [index, { topicIds }] of spec.members.entries()) {
    for (const topicId of topicIds) {
      let topic = topics.get(topicId);
      if (topic === undefined) {
        const owners = new Int32Array(spec.partitionCount(topicId)).fill(NO_MEMBER);
        topics.set(topicId, (topic = { topicId, owners, subscribers: [] }));
      }
      topic.subscribers.push(index);
    }
    if (budget.shouldYield(1 + topicIds.size)) yield;
  }
  return [...topics.values()].sort((a, b) => {
    const difference = b.owners.length / b.subscribers.length - a.owners.length / a.subscribers.length;
    if (difference !== 0) return difference;
    if (a.subscribers.length !== b.subscribers.length) return a.subscribers.length - b.subscribers.length;
    return a.topicId < b.topicId ? -1 : 1;
  });
}

/** Work units of one pass over a topic. */
function workUnits({ owners, subscribers }: Topic): number {
  return owners.length + subscribers.length;
}

function* retainSubscribedPartitions(
  spec: GroupSpec,
  { topics, loads }: { readonly topics: readonly Topic[]; readonly loads: Int32Array },
  budget: WorkBudget,
): Steps<void> {
  const byId = new Map(topics.map((topic) => [topic.topicId, topic]));
  for (const [index, { assignment, topicIds }] of spec.members.entries()) {
    for (const [topicId, partitions] of assignment) {
      const topic = topicIds.has(topicId) ? byId.get(topicId) : undefined;
      if (topic === undefined) continue;
      for (const partition of partitions) {
        if (partition < topic.owners.length) assignPartition(topic, partition, index, loads);
      }
    }
    if (budget.shouldYield(1 + partitionCountOf(assignment))) yield;
  }
}

function assignPartition({ owners }: Topic, partition: number, member: number, loads: Int32Array): void {
  const owner = owners[partition] as number;
  if (owner !== NO_MEMBER) loads[owner] = (loads[owner] as number) - 1;
  owners[partition] = member;
  loads[member] = (loads[member] as number) + 1;
}

/** Balances the topics repeatedly until a full pass moves no partition, for at most `MAX_ROUNDS` passes. */
function* balance(
  topics: readonly Topic[],
  { balancer, loads }: { readonly balancer: Balancer; readonly loads: Int32Array },
  budget: WorkBudget,
): Steps<void> {
  let lastMovedTopicIndex = -1;
  for (let round = 0; round < MAX_ROUNDS; round++) {
    for (const [index, topic] of topics.entries()) {
      // Stop after cycling through all topics without a move.
      if (index === lastMovedTopicIndex) return;
      if (balanceTopic(topic, balancer, loads) > 0 || lastMovedTopicIndex === -1) lastMovedTopicIndex = index;
      if (budget.shouldYield(workUnits(topic))) yield;
    }
  }
}

/** Moves partitions of a topic from its most to its least loaded subscribers; returns how many moved. */
function balanceTopic(topic: Topic, balancer: Balancer, loads: Int32Array): number {
  if (balancer.reset(topic.subscribers) <= 1) return 0;
  const owned = new Map<number, number[]>();
  topic.owners.forEach((owner, partition) => {
    const partitions = owned.get(owner);
    if (partitions === undefined) owned.set(owner, [partition]);
    else partitions.push(partition);
  });
  let moved = 0;
  while (!balancer.isBalanced) {
    let mostLoaded = balancer.nextMostLoaded();
    while (mostLoaded !== NO_MEMBER && (owned.get(mostLoaded)?.length ?? 0) === 0) {
      // This member's load comes entirely from other topics.
      balancer.excludeMostLoaded();
      mostLoaded = balancer.nextMostLoaded();
    }
    const partition = owned.get(mostLoaded)?.pop();
    if (partition === undefined) break;
    const leastLoaded = balancer.nextLeastLoaded();
    // Picking the two members updates the load bounds, so the move may turn out to be unnecessary.
    if (balancer.isBalanced) break;
    assignPartition(topic, partition, leastLoaded, loads);
    moved++;
  }
  return moved;
}

function* buildTargets(
  spec: GroupSpec,
  topics: readonly Topic[],
  budget: WorkBudget,
): Steps<ReadonlyMap<string, Partitions>> {
  const targets = spec.members.map(() => new Map<Uuid, number[]>());
  for (const { topicId, owners } of topics) {
    owners.forEach((owner, partition) => {
      const target = targets[owner];
      assert(target !== undefined, 'every partition of a subscribed topic must have an owner');
      const partitions = target.get(topicId);
      if (partitions === undefined) target.set(topicId, [partition]);
      else partitions.push(partition);
    });
    if (budget.shouldYield(1 + owners.length)) yield;
  }
  return new Map(spec.members.map(({ memberId }, index) => [memberId, targets[index] as Partitions]));
}
