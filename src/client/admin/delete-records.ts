import { ErrorCode } from '../../base/errors.ts';
import type { DeleteRecordsResponse } from '../../protocol/messages/delete-records.ts';
import { DELETE_RECORDS } from '../apis.ts';
import { responseError, ClientError, type Done } from '../client-error.ts';
import type { Cluster } from '../cluster.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { withRetries } from '../retry.ts';

/** Selects all records of a partition before `offset`. */
export interface RecordDeletion extends TopicPartition {
  readonly offset: number;
}

export interface DeleteRecordsResult extends TopicPartition {
  /** The new log start offset, or -1 on error. */
  readonly logStartOffset: number;
  readonly error: ClientError | null;
}

const POLICY_HINT =
  'only topics whose cleanup.policy includes "delete" can be trimmed, and not while they are mirrored';

/** In place of an offset, this selects all records. */
export const END_OF_LOG = -1;

/**
 * The broker rejects such an offset too, but by then it has deleted the records of the other partitions.
 * @throws ClientError if the offset is beyond the partition's end offset
 */
export function checkDeletionOffset({ topic, partition, offset }: RecordDeletion, endOffset: number): void {
  if (offset <= endOffset) return;
  throw responseError(
    `delete records from ${topic}-${partition}`,
    ErrorCode.OFFSET_OUT_OF_RANGE,
    `Offset ${offset} is beyond the end offset ${endOffset}. Nothing was deleted; use the offset -1 to ` +
      'delete all records of a partition.',
  );
}

/**
 * Sends DeleteRecords to the partition leaders, retrying on retriable errors for up to `timeoutMs`. Each
 * partition may appear only once. Returns the results in input order.
 */
export async function deleteRecords(
  cluster: Cluster,
  timeoutMs: number,
  deletions: readonly RecordDeletion[],
): Promise<DeleteRecordsResult[]> {
  const results = new Map<RecordDeletion, DeleteRecordsResult>();
  const topics = [...new Set(deletions.map(({ topic }) => topic))];
  const attempt = (done: Done<true>) =>
    cluster.refresh(topics, false, (error) => {
      if (error !== null) return done(error);
      // Send the partitions that have no result yet or that failed with a retriable error.
      const remaining = deletions.filter(
        (entry) => results.get(entry)?.error?.retriable ?? !results.has(entry),
      );
      return deleteOnce(cluster, timeoutMs, remaining, (attemptResults) => {
        for (const [i, entry] of remaining.entries())
          results.set(entry, attemptResults[i] as DeleteRecordsResult);
        done(attemptResults.find((entry) => entry.error?.retriable === true)?.error ?? true);
      });
    });
  try {
    await withRetries(cluster, timeoutMs, attempt);
  } catch (error) {
    // Once an attempt has produced results, failures are reported per partition instead.
    if (!(error instanceof ClientError) || results.size === 0) throw error;
  }
  return deletions.map((entry) => results.get(entry) as DeleteRecordsResult);
}

function deleteOnce(
  cluster: Cluster,
  timeoutMs: number,
  deletions: readonly RecordDeletion[],
  done: (results: DeleteRecordsResult[]) => void,
): void {
  const groups = Map.groupBy(deletions, ({ topic, partition }) => cluster.metadata.leader(topic, partition));
  const results = new Map<RecordDeletion, DeleteRecordsResult>();
  let pendingLeaders = groups.size;
  if (pendingLeaders === 0) done([]);
  for (const [leader, leaderDeletions] of groups) {
    const onResponse = (response: DeleteRecordsResponse | ClientError | null) => {
      for (const entry of leaderDeletions)
        results.set(entry, toResult(entry, response ?? noLeaderError(cluster, entry)));
      if (--pendingLeaders === 0) done(deletions.map((entry) => results.get(entry) as DeleteRecordsResult));
    };
    if (leader < 0) {
      onResponse(null);
      continue;
    }
    const topics = [...Map.groupBy(leaderDeletions, ({ topic }) => topic)].map(([name, partitions]) => ({
      name,
      partitions: partitions.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
    }));
    cluster.send(leader, DELETE_RECORDS, () => ({ topics, timeoutMs }), { timeoutMs }, onResponse);
  }
}

/** Prefers the topic's own error, such as UNKNOWN_TOPIC_OR_PARTITION, to LEADER_NOT_AVAILABLE. */
function noLeaderError(cluster: Cluster, { topic, partition }: RecordDeletion): ClientError {
  const errorCode = cluster.metadata.topic(topic)?.errorCode ?? ErrorCode.NONE;
  return responseError(
    `delete records from ${topic}-${partition}`,
    errorCode === ErrorCode.NONE ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode,
  );
}

function toResult(
  { topic, partition }: RecordDeletion,
  response: DeleteRecordsResponse | ClientError,
): DeleteRecordsResult {
  const fail = (error: ClientError) => ({ topic, partition, logStartOffset: -1, error });
  if (response instanceof ClientError) return fail(response);
  const operation = `delete records from ${topic}-${partition}`;
  const result = response.topics
    .find(({ name }) => name === topic)
    ?.partitions.find(({ partitionIndex }) => partitionIndex === partition);
  if (result === undefined)
    return fail(
      new ClientError('MALFORMED_RESPONSE', `${operation}: the partition is missing from the response`),
    );
  const detail = result.errorCode === ErrorCode.POLICY_VIOLATION ? POLICY_HINT : null;
  if (result.errorCode !== ErrorCode.NONE) return fail(responseError(operation, result.errorCode, detail));
  return { topic, partition, logStartOffset: result.lowWatermark, error: null };
}
