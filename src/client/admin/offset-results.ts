import { ErrorCode } from '../../base/errors.ts';
import { ClientError, responseError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';

/** The result of committing or deleting one partition's offset. */
export interface OffsetResult extends TopicPartition {
  readonly error: ClientError | null;
}

export function groupByTopic<P extends TopicPartition, T>(
  partitions: readonly P[],
  toEntry: (partition: P) => T,
) {
  return [...Map.groupBy(partitions, ({ topic }) => topic)].map(([name, topicPartitions]) => ({
    name,
    partitions: topicPartitions.map(toEntry),
  }));
}

interface TopicResponse {
  readonly name: string;
  readonly partitions: readonly {
    readonly partitionIndex: number;
    readonly errorCode: ErrorCode;
    readonly errorMessage?: string | null;
  }[];
}

export function toOffsetResults(
  verb: string,
  groupId: string,
  requested: readonly TopicPartition[],
  topicResponses: readonly TopicResponse[],
): OffsetResult[] {
  return requested.map(({ topic, partition }) => {
    const operation = `${verb} offset of ${topic}-${partition} in group ${groupId}`;
    const response = topicResponses
      .find(({ name }) => name === topic)
      ?.partitions.find(({ partitionIndex }) => partitionIndex === partition);
    if (response === undefined)
      throw new ClientError('MALFORMED_RESPONSE', `${operation}: the partition is missing from the response`);
    const { errorCode, errorMessage } = response;
    return {
      topic,
      partition,
      error: errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, errorMessage),
    };
  });
}
