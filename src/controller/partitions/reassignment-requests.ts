import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import { BALANCER_THROTTLE } from '../../protocol/extensions/balancer-messages.ts';
import { checkReassignmentPolicy } from '../configs/policy-checks.ts';
import {
  allPartitions,
  type ControllerContext,
  acceptableLeaderPredicate,
  topicRules,
} from '../controller-context.ts';
import { type ApiError, apiError, type ControllerResult } from '../controller-request.ts';
import { changePartition, type PartitionTarget } from './partition-change.ts';
import { defaultDirectory, validateReplicas } from '../topics/partition-records.ts';
import { minIsrOfRaisedTopics } from '../topics/raised-replication.ts';
import { isReassigning, revertReassignment, startReassignment, targetReplicas } from './reassignment.ts';
import { OperatorChanges } from '../balancing/operator-changes.ts';

type AlterRequest = ControllerApis[typeof ApiKey.ALTER_PARTITION_REASSIGNMENTS]['request'];
type AlterResponse = ControllerApis[typeof ApiKey.ALTER_PARTITION_REASSIGNMENTS]['response'];
type ListRequest = ControllerApis[typeof ApiKey.LIST_PARTITION_REASSIGNMENTS]['request'];
type ListResponse = ControllerApis[typeof ApiKey.LIST_PARTITION_REASSIGNMENTS]['response'];

/** Number of partitions to reassign before yielding to the event loop. */
const PARTITIONS_PER_STEP = 64;
/** Number of partitions to list before yielding to the event loop. */
const LISTED_PARTITIONS_PER_STEP = 4096;

/**
 * Handles AlterPartitionReassignments (KIP-455), which starts or cancels reassignments. A partition has both
 * its old and new replicas until the new ones join the ISR (see `completeReassignment`).
 */
export function* alterReassignments(
  context: ControllerContext,
  request: AlterRequest,
): Steps<ControllerResult<AlterResponse>> {
  const changes = new OperatorChanges(context.state.image);
  const responses: AlterResponse['responses'][number][] = [];
  const seen = new Set<string>();
  for (const { name, partitions } of request.topics) {
    const partitionResponses: AlterResponse['responses'][number]['partitions'][number][] = [];
    for (const { partitionIndex, replicas } of partitions) {
      const key = partitionKey(name, partitionIndex);
      const outcome = seen.has(key)
        ? apiError(ErrorCode.INVALID_REQUEST, `Partition ${name}:${partitionIndex} is listed more than once.`)
        : alterReassignment(context, name, partitionIndex, replicas, request, changes);
      seen.add(key);
      partitionResponses.push({ partitionIndex, ...outcome });
      if (seen.size % PARTITIONS_PER_STEP === 0) yield;
    }
    responses.push({ name, partitions: partitionResponses });
  }
  const { throttleBytesPerSecond = 0 } = request;
  const records = yield* throttleBytesPerSecond === BALANCER_THROTTLE
    ? changes.finish(
        context.configRules.balancer(context.state.image.configs).bytesPerSecond ?? 0,
        'balancer',
      )
    : changes.finish(throttleBytesPerSecond, 'operator');
  const response = {
    throttleTimeMs: 0,
    allowReplicationFactorChange: request.allowReplicationFactorChange,
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    responses,
    acceptedThrottle: throttleBytesPerSecond > 0,
  };
  return { records: [...records, ...minIsrOfRaisedTopics(context, records)], isAtomic: true, response };
}

/** Starts a reassignment, or cancels it if `replicas` is null, and adds the result to `changes`. */
function alterReassignment(
  context: ControllerContext,
  name: string,
  partitionId: number,
  replicas: readonly number[] | null,
  options: Pick<AlterRequest, 'allowReplicationFactorChange' | 'throttleBytesPerSecond'>,
  changes: OperatorChanges,
): ApiError {
  const topic = context.state.image.topics.byName(name);
  if (topic === undefined)
    return apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Unable to find a topic named ${name}.`);
  const partition = topic.partition(partitionId);
  if (partition === undefined) {
    const message = `Unable to find partition ${name}:${partitionId}.`;
    return apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message);
  }
  const { allowReplicationFactorChange, throttleBytesPerSecond = 0 } = options;
  // Only the rate changes, so a cordon or policy that is newer than the reassignment does not apply.
  if (
    throttleBytesPerSecond > 0 &&
    isReassigning(partition) &&
    replicas?.join() === targetReplicas(partition).join()
  ) {
    changes.add(topic, partitionId, null);
    return apiError(ErrorCode.NONE);
  }
  const target =
    replicas === null
      ? cancellationTarget(context, topic, partitionId, partition)
      : reassignmentTarget(context, partition, replicas, allowReplicationFactorChange);
  if ('errorCode' in target) return target;
  const violation = checkReassignmentPolicy(context, name, partition, replicas);
  if (violation !== null) return violation;
  const rules = topicRules(context, name);
  const record = changePartition(topic.id, partitionId, partition, target, {
    ...rules,
    // Starting a reassignment never triggers an unclean election.
    election: replicas === null ? rules.election : 'online',
    isAcceptableLeader: acceptableLeaderPredicate(context, partition),
  });
  changes.add(topic, partitionId, record);
  return apiError(ErrorCode.NONE);
}

function reassignmentTarget(
  context: ControllerContext,
  partition: PartitionRegistration,
  replicas: readonly number[],
  allowReplicationFactorChange: boolean,
): PartitionTarget | ApiError {
  const error = validateReplicas(context, replicas, null);
  if (error !== null) return error;
  // If a reassignment is in progress, its target determines the current replication factor.
  const replicationFactor = targetReplicas(partition).length;
  if (!allowReplicationFactorChange && replicationFactor !== replicas.length) {
    const message = `The replication factor is changed from ${replicationFactor} to ${replicas.length}`;
    return apiError(ErrorCode.INVALID_REPLICATION_FACTOR, message);
  }
  return targetFor(context, partition, replicas);
}

/** Returns the change that starts moving a partition to `replicas`, which are not validated. */
export function targetFor(
  context: ControllerContext,
  partition: PartitionRegistration,
  replicas: readonly number[],
): PartitionTarget {
  const assignment = startReassignment(partition, replicas);
  const added = replicas.filter((replica) => !partition.replicas.includes(replica));
  const directories = new Map<number, Uuid>(
    added.map((replica) => [replica, defaultDirectory(context, replica)]),
  );
  return { assignment, directories };
}

function cancellationTarget(
  context: ControllerContext,
  { name }: TopicImage,
  partitionId: number,
  partition: PartitionRegistration,
): PartitionTarget | ApiError {
  if (!isReassigning(partition)) return apiError(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS);
  const { election, minIsr } = topicRules(context, name);
  const { addingReplicas, isr } = partition;
  // Only new replicas are in sync, or none at all. Reject the cancellation as Apache Kafka does, although
  // `revertReassignment` would lose no data.
  if (election !== 'unclean' && isr.every((replica) => addingReplicas.includes(replica))) {
    const message = `Unable to revert partition assignment for ${name}:${partitionId} because it would require an unclean leader election.`;
    return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
  }
  return revertReassignment(partition, minIsr);
}

/** Handles ListPartitionReassignments, which returns the reassignments in progress. */
export function* listReassignments(
  context: ControllerContext,
  { topics: requestedTopics, includeSettled = false }: ListRequest,
): Steps<ControllerResult<ListResponse>> {
  const { topics } = context.state.image;
  const ongoing: NonNullable<ListResponse['topics']>[number][] = [];
  const listsSettled = includeSettled && requestedTopics !== null;
  let count = 0;
  const candidates =
    requestedTopics?.map(({ name, partitionIndexes }) => ({ topic: name, partitions: partitionIndexes })) ??
    allPartitions(context);
  for (const { topic: name, partitions: partitionIndexes } of candidates) {
    const topic = topics.byName(name);
    if (topic === undefined) continue;
    const partitions: (typeof ongoing)[number]['partitions'][number][] = [];
    for (const partitionIndex of partitionIndexes) {
      if (++count % LISTED_PARTITIONS_PER_STEP === 0) yield;
      const partition = topic.partition(partitionIndex);
      if (partition === undefined || !(listsSettled || isReassigning(partition))) continue;
      const { replicas, addingReplicas, removingReplicas } = partition;
      partitions.push({
        partitionIndex,
        replicas: [...replicas],
        addingReplicas: [...addingReplicas],
        removingReplicas: [...removingReplicas],
      });
    }
    if (partitions.length > 0) ongoing.push({ name, partitions });
  }
  const response = { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, topics: ongoing };
  return { records: [], response };
}
