/** Reads and changes the start offsets of share groups. */
import { ErrorCode } from '../../base/errors.ts';
import { responseError } from '../client-error.ts';
import { compareTopicPartitions, type TopicPartition } from '../consumer-protocol.ts';
import { type CoordinatorClient, primaryErrorCode } from '../coordinator-client.ts';
import {
  ALTER_SHARE_GROUP_OFFSETS,
  DELETE_SHARE_GROUP_OFFSETS,
  DESCRIBE_SHARE_GROUP_OFFSETS,
} from '../share-apis.ts';
import { groupByTopic, type OffsetResult, toOffsetResults } from './offset-results.ts';

export interface ShareOffset extends TopicPartition {
  /** The start offset. Every record before it has been accepted or archived. */
  readonly offset: number;
  /** The number of records that remain to be delivered. Null if the broker does not report it. */
  readonly lag: number | null;
}

export class ShareOffsetsAdmin {
  readonly #coordinators: CoordinatorClient;

  constructor(coordinators: CoordinatorClient) {
    this.#coordinators = coordinators;
  }

  /**
   * Returns the partitions that have a start offset, sorted by topic and partition.
   * @throws ClientError
   */
  async describe(groupId: string): Promise<ShareOffset[]> {
    const { groups } = await this.#coordinators.send(groupId, {
      call: DESCRIBE_SHARE_GROUP_OFFSETS,
      buildRequest: () => ({ groups: [{ groupId, topics: null }] }),
      errorCodeOf: ({ groups: [group] }) => group?.errorCode || primaryErrorCode(group?.topics ?? []),
    });
    const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage, topics = [] } = groups[0] ?? {};
    if (errorCode !== ErrorCode.NONE)
      throw responseError(`fetch offsets of group ${groupId}`, errorCode, errorMessage);
    const offsets: ShareOffset[] = [];
    for (const { topicName: topic, partitions } of topics) {
      for (const { partitionIndex: partition, startOffset, lag, ...result } of partitions) {
        const operation = `fetch offset of ${topic}-${partition} in group ${groupId}`;
        if (result.errorCode !== ErrorCode.NONE)
          throw responseError(operation, result.errorCode, result.errorMessage);
        if (startOffset >= 0)
          offsets.push({ topic, partition, offset: startOffset, lag: lag < 0 ? null : lag });
      }
    }
    return offsets.sort(compareTopicPartitions);
  }

  /**
   * Sets start offsets and discards the delivery state. The group must be empty, and is created if necessary.
   * @throws ClientError if the entire request fails.
   */
  async alter(
    groupId: string,
    offsets: readonly (TopicPartition & { readonly offset: number })[],
    retryMs?: number,
  ): Promise<OffsetResult[]> {
    const topics = groupByTopic(offsets, ({ partition, offset }) => ({
      partitionIndex: partition,
      startOffset: offset,
    }));
    const { errorCode, errorMessage, responses } = await this.#coordinators.send(groupId, {
      call: ALTER_SHARE_GROUP_OFFSETS,
      retryMs,
      buildRequest: () => ({
        groupId,
        topics: topics.map(({ name, partitions }) => ({ topicName: name, partitions })),
      }),
      errorCodeOf: (response) => response.errorCode || primaryErrorCode(response.responses),
    });
    if (errorCode !== ErrorCode.NONE)
      throw responseError(`reset offsets of group ${groupId}`, errorCode, errorMessage);
    const results = responses.map(({ topicName, partitions }) => ({ name: topicName, partitions }));
    return toOffsetResults('reset', groupId, offsets, results);
  }

  /**
   * Deletes the state of every topic that `partitions` mentions. The group must be empty.
   * @throws ClientError if the entire request fails.
   */
  async delete(groupId: string, partitions: readonly TopicPartition[]): Promise<OffsetResult[]> {
    const topics = groupByTopic(partitions, ({ partition }) => partition);
    const { errorCode, errorMessage, responses } = await this.#coordinators.send(groupId, {
      call: DELETE_SHARE_GROUP_OFFSETS,
      buildRequest: () => ({ groupId, topics: topics.map(({ name }) => ({ topicName: name })) }),
      errorCodeOf: (response) => response.errorCode,
    });
    if (errorCode !== ErrorCode.NONE)
      throw responseError(`delete offsets of group ${groupId}`, errorCode, errorMessage);
    const results = topics.map(({ name, partitions: indexes }) => {
      const result = responses.find(({ topicName }) => topicName === name);
      return {
        name,
        partitions:
          result === undefined ? [] : indexes.map((partitionIndex) => ({ ...result, partitionIndex })),
      };
    });
    return toOffsetResults('delete', groupId, partitions, results);
  }
}
