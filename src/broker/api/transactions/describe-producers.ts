/**
 * DescribeProducers, version 0 (KIP-664): lists a partition's active producers and their open transactions.
 * Any replica can serve it, not only the leader.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { validateTopicName } from '../../../metadata/topics/topic-names.ts';
import type { ProducerEntry } from '../../../log/producer/producer-entry.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from '../../../protocol/messages/describe-producers.ts';
import { toInt64 } from '../../../records/int64.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';

type PartitionResponse = InputOf<typeof DescribeProducersResponse>['topics'][number]['partitions'][number];
type ProducerState = NonNullable<PartitionResponse['activeProducers']>[number];

/** An error that applies to all partitions of a topic. */
interface TopicError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export function describeProducersApi(services: Services): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_PRODUCERS,
    minVersion: 0,
    maxVersion: 0,
    request: DescribeProducersRequest,
    response: DescribeProducersResponse,
    handle(context, request) {
      const topics = request.topics.map(({ name, partitionIndexes }) => {
        const topicError = checkTopic(services, context, name);
        const partitions = partitionIndexes.map((partitionIndex) =>
          topicError === null
            ? describePartition(services, name, partitionIndex)
            : { partitionIndex, ...topicError, activeProducers: [] },
        );
        return { name, partitions };
      });
      context.respond({ throttleTimeMs: 0, topics });
    },
  });
}

function checkTopic(services: Services, context: RequestContext, topic: string): TopicError | null {
  const nameError = validateTopicName(topic);
  if (nameError !== null) return { errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION, errorMessage: nameError };
  if (!services.authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, topic)) {
    return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: 'Topic authorization failed.' };
  }
  if (services.metadataCache.image.topics.byName(topic) !== undefined) return null;
  const errorMessage = 'This server does not host this topic-partition.';
  return { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, errorMessage };
}

function describePartition(
  { partitions }: Services,
  topic: string,
  partitionIndex: number,
): PartitionResponse {
  const partition = partitions.find(topic, partitionIndex);
  const log = partition?.log ?? null;
  if (partition === null || log === null || log.offline) {
    const errorCode =
      partition === null
        ? partitions.missingPartitionError(topic, partitionIndex)
        : // The replica has no usable log, so the leader check returns the appropriate error.
          // An epoch of -1 skips the epoch check.
          partition.checkLeader(-1);
    return { partitionIndex, errorCode, activeProducers: [] };
  }
  const activeProducers = Array.from(log.producers(), toProducerState);
  return { partitionIndex, errorCode: ErrorCode.NONE, activeProducers };
}

function toProducerState(entry: ProducerEntry): ProducerState {
  return {
    producerId: entry.producerId,
    producerEpoch: entry.epoch,
    lastSequence: entry.lastSequence,
    lastTimestamp: toInt64(entry.lastTimestampMs),
    coordinatorEpoch: entry.coordinatorEpoch,
    currentTxnStartOffset: entry.currentTxnFirstOffset,
  };
}
