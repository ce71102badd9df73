import { ErrorCode } from '../base/errors.ts';
import type { DeleteRecordsResponse } from '../protocol/messages/delete-records.ts';
import { DELETE_RECORDS } from './apis.ts';
import { brokerAnswer, ClientError, type Done } from './client-error.ts';
import type { Cluster } from './cluster.ts';
import type { TopicPartition } from './consumer-protocol.ts';
import { retrying } from './retrying.ts';

/** Selects all records of a partition before `offset`. */
export interface RecordDeletion extends TopicPartition {
  readonly offset: number;
}

export interface DeletedRecords extends TopicPartition {
  /** The new log start offset, or -1 on error. */
  readonly logStartOffset: number;
  readonly error: ClientError | null;
}

/**
 * Sends DeleteRecords to the partition leaders, retrying on retriable errors for up to `timeoutMs`. Each
 * partition may appear only once. Returns the results in input order.
 */
export async function deleteRecords(
  cluster: Cluster,
  timeoutMs: number,
  deletions: readonly RecordDeletion[],
): Promise<DeletedRecords[]> {
  const outcomes = new Map<RecordDeletion, DeletedRecords>();
  const topics = [...new Set(deletions.map(({ topic }) => topic))];
  const attempt = (done: Done<true>) =>
    cluster.refresh(topics, false, (error) => {
      if (error !== null) return done(error);
      const open = deletions.filter((one) => outcomes.get(one)?.error?.retriable ?? !outcomes.has(one));
      return deleteOnce(cluster, timeoutMs, open, (found) => {
        for (const [i, one] of open.entries()) outcomes.set(one, found[i] as DeletedRecords);
        done(found.find((one) => one.error?.retriable === true)?.error ?? true);
      });
    });
  try {
    await retrying(cluster, timeoutMs, attempt);
  } catch (error) {
    if (!(error instanceof ClientError) || outcomes.size === 0) throw error;
  }
  return deletions.map((one) => outcomes.get(one) as DeletedRecords);
}

function deleteOnce(
  cluster: Cluster,
  timeoutMs: number,
  deletions: readonly RecordDeletion[],
  done: (outcomes: DeletedRecords[]) => void,
): void {
  const groups = Map.groupBy(deletions, ({ topic, partition }) => cluster.metadata.leader(topic, partition));
  const outcomes = new Map<RecordDeletion, DeletedRecords>();
  let open = groups.size;
  if (open === 0) done([]);
  for (const [leader, asked] of groups) {
    const take = (answer: DeleteRecordsResponse | ClientError | null) => {
      for (const one of asked) outcomes.set(one, outcomeOf(one, answer ?? noLeader(cluster, one)));
      if (--open === 0) done(deletions.map((one) => outcomes.get(one) as DeletedRecords));
    };
    if (leader < 0) {
      take(null);
      continue;
    }
    const topics = [...Map.groupBy(asked, ({ topic }) => topic)].map(([name, partitions]) => ({
      name,
      partitions: partitions.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
    }));
    cluster.send(leader, DELETE_RECORDS, () => ({ topics, timeoutMs }), { timeoutMs }, take);
  }
}

function noLeader(cluster: Cluster, { topic, partition }: RecordDeletion): ClientError {
  const errorCode = cluster.metadata.topic(topic)?.errorCode ?? ErrorCode.NONE;
  return brokerAnswer(
    `delete records from ${topic}-${partition}`,
    errorCode === ErrorCode.NONE ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode,
  );
}

function outcomeOf(
  { topic, partition }: RecordDeletion,
  answer: DeleteRecordsResponse | ClientError,
): DeletedRecords {
  const fail = (error: ClientError) => ({ topic, partition, logStartOffset: -1, error });
  if (answer instanceof ClientError) return fail(answer);
  const what = `delete records from ${topic}-${partition}`;
  const found = answer.topics
    .find(({ name }) => name === topic)
    ?.partitions.find(({ partitionIndex }) => partitionIndex === partition);
  if (found === undefined)
    return fail(new ClientError('MALFORMED_RESPONSE', `${what}: the partition is missing from the response`));
  if (found.errorCode !== ErrorCode.NONE) return fail(brokerAnswer(what, found.errorCode));
  return { topic, partition, logStartOffset: found.lowWatermark, error: null };
}
