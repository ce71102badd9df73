import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { awaitResult, runSteps, type Steps } from '../../base/steps.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ClientError } from '../../client/client-error.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import { type DecodedChunk, decodeChunk } from '../../client/reader/chunk.ts';
import { Fetch, type FetchResult } from '../../client/reader/fetch.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import type { RemoteCatalog } from '../../tiering/metadata/remote-catalog.ts';
import { attempt, TieringError } from '../../tiering/tasks/tiering-error.ts';
import { metadataError, metadataPartitionFor, type MetadataPartitions } from './metadata-partitions.ts';

const MAX_WAIT_MS = 500;
const MAX_PARTITION_BYTES = 256 << 10;
const MAX_RESPONSE_BYTES = 4 << 20;

export interface MetadataConsumerOptions {
  readonly clock: Clock;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly catalog: RemoteCatalog;
  /** Not shared, because a fetch occupies its connection. */
  readonly partitions: MetadataPartitions;
}

interface Position {
  readonly partition: number;
  offset: number;
  epoch: number;
  /** Whether it has ever reached the high watermark. */
  isLoaded: boolean;
  /** Null if the last fetch succeeded. */
  failure: TieringError | null;
  /** Called after the next fetch or poll. */
  waiters: (() => void)[];
}

/** Replays all partitions of `__remote_log_metadata` into the catalog, with one fetch loop per leader. */
export class MetadataConsumer {
  readonly #options: MetadataConsumerOptions;
  readonly #fetchedLeaders = new Set<number>();
  #topicId = ZERO_UUID;
  #positions: Position[] = [];

  constructor(options: MetadataConsumerOptions) {
    this.#options = options;
  }

  isLoaded(partition: number): boolean {
    return this.#positions[partition]?.isLoaded === true;
  }

  /** Starts the missing fetch loops. Call periodically and after leader changes. */
  poll(): void {
    const { partitions, clock } = this.#options;
    const { id = ZERO_UUID, partitionCount = 0 } = partitions.topic ?? {};
    if (id !== this.#topicId) {
      for (const { partition } of this.#positions) this.#restart(partition, 0);
      this.#topicId = id;
      this.#positions = [];
    }
    while (this.#positions.length < partitionCount)
      this.#positions.push(newPosition(this.#positions.length, 0));
    for (const position of this.#positions) {
      wake(position);
      const { leaderId } = partitions.leader(position.partition);
      if (leaderId < 0 || this.#fetchedLeaders.has(leaderId)) continue;
      this.#fetchedLeaders.add(leaderId);
      runSteps(clock, this.#follow(leaderId), (error) => {
        if (error !== null) throw error;
        this.#fetchedLeaders.delete(leaderId);
      });
    }
  }

  /**
   * Waits until the records below `endOffset` have been replayed.
   * @throws TieringError if that makes no progress for `timeoutMs`
   */
  *awaitOffset(partition: number, endOffset: number, timeoutMs: number): Steps<void> {
    const { clock } = this.#options;
    const position = this.#positions[partition];
    if (position === undefined) throw metadataError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    for (let progressMs = clock.monotonicMs(); position.offset < endOffset;) {
      const { offset } = position;
      yield (resume) => void position.waiters.push(resume);
      if (this.#positions[partition] !== position) throw metadataError('the log was truncated');
      if (position.offset > offset) progressMs = clock.monotonicMs();
      if (clock.monotonicMs() - progressMs > timeoutMs)
        throw position.failure ?? metadataError('replay timed out');
    }
  }

  *#follow(leaderId: number): Steps<void> {
    const { partitions } = this.#options;
    while (!partitions.isClosed) {
      const led = this.#positions.filter(
        ({ partition }) => partitions.leader(partition).leaderId === leaderId,
      );
      if (led.length === 0) return;
      const outcome = yield* attempt(this.#fetch(leaderId, led));
      if (outcome instanceof TieringError) for (const position of led) position.failure = outcome;
      if (led.some(({ failure }) => failure !== null)) yield* partitions.backOff();
    }
  }

  *#fetch(leaderId: number, led: readonly Position[]): Steps<void> {
    const { partitions } = this.#options;
    const query = new Fetch(
      led.map((position) => ({
        position,
        topic: REMOTE_LOG_METADATA_TOPIC,
        topicId: this.#topicId,
        partition: position.partition,
        fetchOffset: position.offset,
        leaderEpoch: partitions.leader(position.partition).leaderEpoch,
        lastFetchedEpoch: position.epoch,
        maxBytes: MAX_PARTITION_BYTES,
      })),
      {
        isolationLevel: IsolationLevel.READ_UNCOMMITTED,
        maxWaitMs: MAX_WAIT_MS,
        maxBytes: MAX_RESPONSE_BYTES,
      },
    );
    const response = yield* partitions.send(leaderId, query.call, query.request());
    for (const [{ position, fetchOffset }, result] of query.resultsOf(response)) {
      // The loop of a newer leader may have moved on.
      if (position.offset !== fetchOffset) continue;
      position.failure = (yield* attempt(this.#process(position, result))) ?? null;
      wake(position);
    }
  }

  *#process(position: Position, data: FetchResult): Steps<undefined> {
    const { partitions, compute } = this.#options;
    const { partition, offset: fetchOffset } = position;
    const isCurrent = (): boolean => this.#positions[partition] === position && !partitions.isClosed;
    if (
      data instanceof ClientError
        ? data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
        : data.divergence !== null
    ) {
      const startOffset = yield* partitions.listOffset(partition, OffsetSpec.EARLIEST);
      if (!isCurrent() || position.offset !== fetchOffset) return;
      if (fetchOffset === 0) position.offset = startOffset;
      else this.#restart(partition, startOffset);
      return;
    }
    if (data instanceof ClientError) throw metadataError(data.errorCode);
    if (data.bytes.length > 0) {
      const decoded = yield* awaitResult<DecodedChunk | ClientError>((done) =>
        decodeChunk(data, compute, done),
      );
      if (decoded instanceof ClientError) throw metadataError(decoded.message);
      if (!isCurrent() || position.offset !== fetchOffset) return;
      for (const { offset, value } of decoded.records) this.#replay(value, partition, offset);
      position.offset = decoded.nextOffset;
      position.epoch = decoded.lastEpoch;
      yield;
    }
    position.isLoaded ||= position.offset >= data.highWatermark;
  }

  /** Any client with write access can produce to the topic. */
  #replay(value: Buffer | null, partition: number, offset: number): void {
    try {
      if (value !== null) this.#options.catalog.replay(value);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const fields = { partition, offset, why: error.message };
      this.#options.logger.warn('Skipping invalid remote log metadata record', {
        event: 'tiering.metadata_record_skipped',
        ...fields,
      });
    }
  }

  /** Segments whose records were lost must not count as uploaded any longer. */
  #restart(partition: number, offset: number): void {
    const { catalog, logger } = this.#options;
    const previous = this.#positions[partition] as Position;
    if (previous.offset > 0)
      logger.warn('Remote log metadata was truncated or deleted; replaying what remains', {
        event: 'tiering.metadata_truncated',
        partition,
      });
    for (const remote of catalog.partitions())
      if (metadataPartitionFor(remote, this.#positions.length) === partition) catalog.remove(remote);
    this.#positions[partition] = newPosition(partition, offset);
    wake(previous);
  }
}

function newPosition(partition: number, offset: number): Position {
  return { partition, offset, epoch: -1, isLoaded: false, failure: null, waiters: [] };
}

function wake({ waiters }: Position): void {
  for (const resume of waiters.splice(0)) resume();
}
