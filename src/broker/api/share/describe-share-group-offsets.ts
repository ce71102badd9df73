/** DescribeShareGroupOffsets, versions 0–1 (KIP-932). Version 1 adds the lag (KIP-1226). */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import { MAX_CONCURRENT_RESPONSES } from '../../../server/large-response.ts';
import type { Steps } from '../../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import type { StateResult } from '../../../coordinator/share/share-state.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from '../../../protocol/messages/describe-share-group-offsets.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { shareLag } from '../../share/share-lag.ts';
import type { HighWatermarkQuery } from '../../share/share-services.ts';
import { checkGroup, type ShareApiServices } from './share-access.ts';

type RequestGroup = DescribeShareGroupOffsetsRequest['groups'][number];

interface DescribedPartition {
  readonly partitionIndex: number;
  startOffset: number;
  leaderEpoch: number;
  lag: number;
  errorCode: ErrorCode;
}

interface DescribedTopic {
  readonly topicName: string;
  readonly topicId: Uuid;
  readonly partitions: readonly DescribedPartition[];
}

interface DescribedGroup {
  readonly groupId: string;
  readonly errorCode: ErrorCode;
  readonly topics: readonly DescribedTopic[];
}

/** Bounds the operations that one request has in flight. */
const PARTITIONS_PER_ROUND = 1000;

export function describeShareGroupOffsetsApi(
  services: ShareApiServices,
  groups: GroupCoordinator,
): ApiHandler {
  const runner = new StepRunner(services.clock, MAX_CONCURRENT_RESPONSES);
  function* describeAll(
    context: RequestContext,
    requested: readonly RequestGroup[],
  ): Steps<DescribedGroup[]> {
    const described: DescribedGroup[] = [];
    const pending: PendingPartition[] = [];
    for (const group of requested) {
      const { groupId } = group;
      const result = listPartitions(services, groups, context, group);
      described.push(result);
      for (const { topicId, topicName, partitions } of result.topics) {
        for (const partition of topicId === ZERO_UUID ? [] : partitions) {
          if (pending.push({ groupId, topicId, topicName, partition }) === PARTITIONS_PER_ROUND)
            yield* fill(services, pending.splice(0));
          if (context.cancelled) return described;
        }
      }
      yield;
    }
    yield* fill(services, pending);
    return described;
  }
  return api({
    apiKey: ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
    minVersion: 0,
    maxVersion: 1,
    request: DescribeShareGroupOffsetsRequest,
    response: DescribeShareGroupOffsetsResponse,
    handle(context, request) {
      runner.run(describeAll(context, request.groups), (error, described) => {
        if (described === undefined) context.fail(error);
        else if (!context.cancelled) context.respond({ throttleTimeMs: 0, groups: described });
      });
    },
  });
}

/** Returns the group's part of the response, without offsets. Unknown and forbidden topics have no id. */
function listPartitions(
  services: ShareApiServices,
  groups: GroupCoordinator,
  context: RequestContext,
  { groupId, topics }: RequestGroup,
): DescribedGroup {
  const error = checkGroup(services, context, AclOperation.DESCRIBE, groupId);
  if (error !== null) return { groupId, errorCode: error.errorCode, topics: [] };
  const { topics: known } = services.metadataCache.image;
  const canDescribe = (name: string): boolean =>
    services.authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.TOPIC, name);
  const toTopic = (
    topicName: string,
    topicId: Uuid,
    indexes: readonly number[],
    errorCode: ErrorCode = ErrorCode.NONE,
  ): DescribedTopic => ({
    topicName,
    topicId,
    partitions: indexes.map((partitionIndex) => ({
      partitionIndex,
      startOffset: -1,
      leaderEpoch: 0,
      lag: -1,
      errorCode,
    })),
  });
  let described: DescribedGroup = { groupId, errorCode: ErrorCode.NONE, topics: [] };
  if (topics !== null) {
    const listed = topics.map(({ topicName, partitions }) =>
      canDescribe(topicName)
        ? toTopic(topicName, known.byName(topicName)?.id ?? ZERO_UUID, partitions)
        : toTopic(topicName, ZERO_UUID, partitions, ErrorCode.TOPIC_AUTHORIZATION_FAILED),
    );
    return { ...described, topics: listed };
  }
  // Reads complete synchronously.
  groups.read(
    groupId,
    (shard) => shard.share.initializedTopics(groupId),
    (errorCode, stored) => {
      const visible = (stored ?? []).flatMap(({ topicId, partitions }) => {
        const name = known.byId(topicId)?.name;
        return name !== undefined && canDescribe(name) ? [toTopic(name, topicId, partitions)] : [];
      });
      described = { groupId, errorCode: appendErrorToResponseError(errorCode), topics: visible };
    },
  );
  return described;
}

interface PendingPartition {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly topicName: string;
  readonly partition: DescribedPartition;
}

/** Reads the start offsets from the share coordinators, and then the high watermarks from the leaders. */
function* fill({ share }: ShareApiServices, pending: readonly PendingPartition[]): Steps<void> {
  const operations = pending.map(({ groupId, topicId, partition }) => ({
    key: { groupId, topicId, partition: partition.partitionIndex },
    operation: { kind: 'summarize', leaderEpoch: 0 } as const,
  }));
  let results: readonly StateResult[] = [];
  yield (resume) =>
    share.changes.sendAll(operations, (received) => {
      results = received;
      resume();
    });
  const bounds = new Map<string, [highWatermark: number, logStartOffset: number]>();
  const queries = new Map<string, HighWatermarkQuery>();
  for (const [
    i,
    {
      topicName: topic,
      partition: { partitionIndex: partition },
    },
  ] of pending.entries()) {
    const name = partitionKey(topic, partition);
    if (hasLag(results[i] as StateResult))
      queries.set(name, { topic, partition, onResult: (...offsets) => bounds.set(name, offsets) });
  }
  yield* share.findHighWatermarks([...queries.values()]);
  for (const [i, { topicName, partition }] of pending.entries()) {
    const result = results[i] as StateResult;
    const { errorCode, startOffset = -1, leaderEpoch = 0, deliveryCompleteCount = -1 } = result;
    // Unlike Kafka, report an unavailable coordinator, because an offset of -1 would look like a new group.
    if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) partition.errorCode = errorCode;
    if (errorCode !== ErrorCode.NONE) continue;
    partition.startOffset = startOffset;
    partition.leaderEpoch = leaderEpoch;
    const offsets = hasLag(result)
      ? bounds.get(partitionKey(topicName, partition.partitionIndex))
      : undefined;
    if (offsets !== undefined) partition.lag = shareLag({ startOffset, deliveryCompleteCount }, ...offsets);
  }
}

function hasLag({ errorCode, startOffset = -1, deliveryCompleteCount = -1 }: StateResult): boolean {
  return errorCode === ErrorCode.NONE && startOffset >= 0 && deliveryCompleteCount >= 0;
}
