import { ErrorCode } from '../../base/errors.ts';
import { Fifo } from '../../base/fifo.ts';
import { awaitResult, runSteps, type Steps } from '../../base/steps.ts';
import { PRODUCE } from '../../client/apis.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { buildBatch } from '../../records/builder.ts';
import type { TopicIdPartition } from '../../tiering/metadata/remote-segment.ts';
import type { RemoteMetadataLog } from '../../tiering/tasks/tiering-context.ts';
import { attempt, TieringError } from '../../tiering/tasks/tiering-error.ts';
import type { MetadataConsumer } from './metadata-consumer.ts';
import {
  metadataError,
  metadataPartitionFor,
  type MetadataPartitions,
  REQUEST_TIMEOUT_MS,
} from './metadata-partitions.ts';

/** Outlasts a leader failover, so that a completed upload need not be repeated. */
const COMMIT_TIMEOUT_MS = 30_000;
const MAX_BATCH_BYTES = 64 << 10;

export interface MetadataWriterOptions {
  readonly clock: Clock;
  readonly compute: Compute;
  readonly partitions: MetadataPartitions;
  readonly consumer: MetadataConsumer;
  /** Requests the creation of the topic, and returns why the previous attempt failed, if it did. */
  readonly createTopic: () => ErrorCode;
}

interface Commit {
  readonly values: readonly Buffer[];
  readonly isWanted: () => boolean;
  isDropped: boolean;
  readonly done: (failure: TieringError | undefined) => void;
}

/**
 * Produces to `__remote_log_metadata`, with one batch in flight per partition. A retry may duplicate records,
 * which the replay ignores.
 */
export class MetadataWriter implements RemoteMetadataLog {
  readonly #options: MetadataWriterOptions;
  /** A partition has a queue while it is being drained. Each task has at most one commit waiting. */
  readonly #queues = new Map<number, Fifo<Commit>>();

  constructor(options: MetadataWriterOptions) {
    this.#options = options;
  }

  *commit(id: TopicIdPartition, values: readonly Buffer[], isWanted = (): boolean => true): Steps<void> {
    const { partitionCount } = yield* this.#retry(() => this.#findTopic());
    const partition = metadataPartitionFor(id, partitionCount);
    const failure = yield* awaitResult<TieringError | undefined>((done) => {
      const queue = this.#queues.get(partition) ?? new Fifo<Commit>();
      queue.push({ values, isWanted, isDropped: false, done });
      if (this.#queues.has(partition)) return;
      this.#queues.set(partition, queue);
      runSteps(this.#options.clock, this.#drain(partition, queue), (error) => {
        if (error !== null) throw error;
      });
    });
    if (failure !== undefined) throw failure;
  }

  *#findTopic(): Steps<TopicImage> {
    yield;
    const { topic } = this.#options.partitions;
    if (topic !== undefined) return topic;
    throw metadataError(this.#options.createTopic() || 'the topic has not been created yet');
  }

  *#drain(partition: number, queue: Fifo<Commit>): Steps<void> {
    while (!queue.isEmpty) {
      const commits: Commit[] = [];
      for (let bytes = 0; !queue.isEmpty && bytes < MAX_BATCH_BYTES;) {
        const commit = queue.shift() as Commit;
        commits.push(commit);
        for (const value of commit.values) bytes += value.length;
      }
      const failure = yield* attempt(this.#write(partition, commits));
      for (const { isDropped, done } of commits) {
        done(isDropped ? new TieringError('canceled', 'the replica has changed') : failure);
        yield;
      }
    }
    this.#queues.delete(partition);
  }

  *#write(partition: number, commits: readonly Commit[]): Steps<undefined> {
    const endOffset = yield* this.#retry(() => this.#produce(partition, commits));
    yield* this.#options.consumer.awaitOffset(partition, endOffset, COMMIT_TIMEOUT_MS);
  }

  /** Returns the partition's end offset, also if there is nothing to produce. */
  *#produce(index: number, commits: readonly Commit[]): Steps<number> {
    const { partitions, clock, compute } = this.#options;
    const { name, id: topicId } = yield* this.#findTopic();
    for (const commit of commits) commit.isDropped ||= !commit.isWanted();
    const values = commits.flatMap((commit) => (commit.isDropped ? [] : commit.values));
    if (values.length === 0) return yield* partitions.listOffset(index, OffsetSpec.LATEST);
    const timestampMs = clock.wallMs();
    const records = buildBatch(
      { records: values.map((value) => ({ key: null, value, timestampMs })) },
      compute,
    );
    const { responses } = yield* partitions.send(partitions.leader(index).leaderId, PRODUCE, {
      acks: -1,
      timeoutMs: REQUEST_TIMEOUT_MS / 2,
      topicData: [{ name, topicId, partitionData: [{ index, records }] }],
    });
    const result = responses[0]?.partitionResponses[0];
    if (result?.errorCode !== ErrorCode.NONE) throw metadataError(result?.errorCode ?? 'empty response');
    return result.baseOffset + values.length;
  }

  *#retry<T>(start: () => Steps<T>): Steps<T> {
    const { partitions, clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + COMMIT_TIMEOUT_MS;
    while (!partitions.isClosed) {
      const outcome = yield* attempt(start());
      if (!(outcome instanceof TieringError)) return outcome;
      yield* partitions.backOff();
      if (clock.monotonicMs() >= deadlineMs) throw outcome;
    }
    throw new TieringError('canceled', 'the broker is shutting down');
  }
}
