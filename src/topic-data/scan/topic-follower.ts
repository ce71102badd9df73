/**
 * Follows the end of a topic with one long-polling fetch per leader. A partition is fetched again only after
 * its chunk has been processed, so a slow reader holds at most one response per broker.
 */
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { type Cursor, encodeCursor, UNRESOLVED } from './cursor.ts';
import { deletedOffsets, type Omission, Omissions, truncatedOffsets, unstableOffsets } from './omissions.ts';
import { checkPartitionCount, planRead, type ReadPlan } from './read-plan.ts';
import type { Fetched, TopicReader } from './topic-reader.ts';

/** An event ID holds a position for each partition, and must fit into a request header. */
export const MAX_TAIL_PARTITIONS = 1000;
const FETCH_WAIT_MS = 500;
const PARTITION_FETCH_BYTES = 1024 * 1024 + 1024;
/** How often the metadata is refreshed to find new partitions. */
const REFRESH_INTERVAL_MS = 2000;
const RETRY_BACKOFF_MS = 250;
/** A partition is reported only after it has been failing for longer than a leader change takes. */
const ERROR_GRACE_MS = 1000;
/** How long a leader may wait for remote storage before the partition is reported. */
const REMOTE_GRACE_MS = 2000;

interface Failure {
  readonly error: ClientError;
  readonly reportAtMs: number;
  readonly retryAtMs: number;
}

export class TopicFollower {
  /** The next offset to process in each partition. The caller advances these as it processes chunks. */
  readonly positions: Map<number, number>;
  /** The caller adds the records that its filter could not decide. */
  readonly omissions = new Omissions();
  readonly #reader: TopicReader;
  readonly #cursor: Cursor;
  readonly #endOffsets = new Map<number, number>();
  readonly #epochs: Map<number, number>;
  readonly #unstable = new Map<number, Omission>();
  /** The partitions whose positions the leader has not validated yet. */
  readonly #unfetched: Set<number>;
  readonly #fetchWaitMs: number;
  readonly #failures = new Map<number, Failure>();
  /** Neither being fetched nor awaiting processing. A partition that returned data moves to the back. */
  readonly #idle: Set<number>;
  readonly #busyLeaders = new Set<number>();
  #ready: Fetched[] = [];
  #fatal: { readonly error: unknown } | null = null;
  #isRefreshing = false;
  #refreshAtMs: number;
  #wake: () => void = () => undefined;

  constructor(reader: TopicReader, plan: ReadPlan, waitsForRecords: boolean) {
    this.#reader = reader;
    this.#cursor = { ...plan.cursor, listsBackward: false, readsBackward: false, floors: undefined };
    this.#epochs = new Map(plan.cursor.epochs);
    this.#unfetched = new Set(plan.bounds.keys());
    this.#fetchWaitMs = waitsForRecords ? FETCH_WAIT_MS : 0;
    for (const omission of plan.omissions) {
      if (omission.reason === 'open-transaction') this.#unstable.set(omission.partition, omission);
      else this.omissions.add(omission);
    }
    this.positions = new Map(plan.cursor.positions);
    this.#idle = new Set(this.positions.keys());
    this.#refreshAtMs = this.#nowMs + REFRESH_INTERVAL_MS;
    for (const [partition, { endOffset }] of plan.bounds) this.#endOffsets.set(partition, endOffset);
    for (const [partition, error] of plan.errors) this.#onFailure(partition, error, 0);
  }

  get cursor(): string {
    return encodeCursor({ ...this.#cursor, positions: this.positions, epochs: this.#epochs });
  }

  /** `omissions`, and what open transactions are hiding now. */
  get omitted(): Omission[] {
    const all = new Omissions();
    for (const omission of [...this.omissions.list(), ...this.#unstable.values()]) all.add(omission);
    return all.list();
  }

  /** Whether each partition has been fetched and polled at least once, or has failed. */
  get hasFetchedAll(): boolean {
    return this.#unfetched.size === 0;
  }

  get lag(): number {
    let lag = 0;
    for (const [partition, end] of this.#endOffsets) lag += Math.max(0, end - this.positionOf(partition));
    return lag;
  }

  get errors(): Map<number, ClientError> {
    const nowMs = this.#nowMs;
    const reported = [...this.#failures].filter(([, { reportAtMs }]) => reportAtMs <= nowMs);
    return new Map(reported.map(([partition, { error }]) => [partition, error]));
  }

  positionOf(partition: number): number {
    return this.positions.get(partition) as number;
  }

  /**
   * Returns the chunks that arrive within a short time, which must be processed before the next call.
   * @throws TopicDataError or ClientError if the topic can no longer be followed
   */
  async poll(): Promise<Fetched[]> {
    if (this.#ready.length === 0 && this.#fatal === null) {
      this.#sendRequests();
      const { clock } = this.#reader.ports;
      const timer = clock.schedule(this.#nowMs + RETRY_BACKOFF_MS, () => this.#wake());
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      clock.cancel(timer);
    }
    this.#reader.throwIfCancelled();
    if (this.#fatal !== null) throw this.#fatal.error;
    const chunks = this.#ready;
    this.#ready = [];
    for (const { partition } of chunks) {
      this.#idle.add(partition);
      this.#unfetched.delete(partition);
    }
    return chunks;
  }

  get #nowMs(): number {
    return this.#reader.ports.clock.monotonicMs();
  }

  #sendRequests(): void {
    const nowMs = this.#nowMs;
    if (!this.#isRefreshing && nowMs >= this.#refreshAtMs) this.#run(this.#refresh());
    const fetchable = [...this.#idle].filter(
      (partition) =>
        this.positionOf(partition) !== UNRESOLVED && (this.#failures.get(partition)?.retryAtMs ?? 0) <= nowMs,
    );
    for (const [leader, partitions] of Map.groupBy(fetchable, (id) => this.#reader.leaderOf(id)))
      if (!this.#busyLeaders.has(leader)) this.#run(this.#fetch(leader, partitions));
  }

  #run(task: Promise<void>): void {
    task.then(
      () => this.#wake(),
      (error: unknown) => {
        this.#fatal ??= { error };
        this.#wake();
      },
    );
  }

  async #fetch(leader: number, partitions: readonly number[]): Promise<void> {
    this.#busyLeaders.add(leader);
    for (const partition of partitions) this.#idle.delete(partition);
    const targets = partitions.map((partition) => ({
      partition,
      offset: this.positionOf(partition),
      maxBytes: PARTITION_FETCH_BYTES,
      lastEpoch: this.#epochs.get(partition),
    }));
    const leaderEpochs = new Map(partitions.map((id) => [id, this.#reader.leaderEpochOf(id)]));
    const chunks: Fetched[] = [];
    for (const [partition, result] of await this.#reader.fetchFrom(leader, targets, this.#fetchWaitMs)) {
      if (result instanceof ClientError) {
        if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) await this.#rewindToEnd(partition);
        else if (!result.retriable && result.errorCode !== ErrorCode.UNKNOWN_SERVER_ERROR) throw result;
        this.#onFailure(partition, result, this.#fetchWaitMs === 0 ? 0 : ERROR_GRACE_MS);
        this.#idle.add(partition);
        continue;
      }
      const position = this.positionOf(partition);
      this.#onFetched(result, leaderEpochs.get(partition) as number);
      // Size limits never withhold the first batch of a response.
      if (result.nextOffset === position && position < result.endOffset && chunks.length === 0)
        this.#onEmptyFetch(partition);
      else {
        this.#failures.delete(partition);
        if (result.nextOffset === position && result.endOffset >= 0) this.#unfetched.delete(partition);
      }
      if (result.nextOffset > this.positionOf(partition)) chunks.push(result);
      else this.#idle.add(partition);
    }
    this.#ready.push(...chunks);
    this.#busyLeaders.delete(leader);
  }

  #onFetched(
    { partition, nextOffset, lastEpoch, endOffset, highWatermark, gap }: Fetched,
    leaderEpoch: number,
  ): void {
    const position = this.positionOf(partition);
    // Until a batch is read, the leader that accepted the position vouches for it.
    if (lastEpoch >= 0 || gap !== undefined) this.#epochs.set(partition, lastEpoch);
    else if (!this.#hasEpoch(partition) && endOffset >= 0) this.#epochs.set(partition, leaderEpoch);
    if (gap !== undefined) {
      this.omissions.add(
        gap === 'deleted'
          ? deletedOffsets(partition, position, nextOffset)
          : truncatedOffsets(partition, nextOffset, position),
      );
      this.positions.set(partition, nextOffset);
    }
    if (endOffset < 0) return;
    this.#endOffsets.set(partition, endOffset);
    this.#unstable.set(partition, unstableOffsets(partition, endOffset, highWatermark));
  }

  #hasEpoch(partition: number): boolean {
    return (this.#epochs.get(partition) ?? -1) >= 0;
  }

  /** The position is beyond the log: the request asked for that, or an unclean election truncated the log. */
  async #rewindToEnd(partition: number): Promise<void> {
    const end = (await this.#reader.offsets([partition], OffsetSpec.LATEST)).get(partition);
    if (typeof end !== 'number') return;
    const position = this.positionOf(partition);
    if (this.#hasEpoch(partition)) this.omissions.add(truncatedOffsets(partition, end, position));
    this.#epochs.delete(partition);
    this.positions.set(partition, Math.min(end, position));
  }

  /** The partition counts as fetched only once its error is reported, or it would seem to have no records. */
  #onEmptyFetch(partition: number): void {
    const error = this.#reader.emptyFetchError(partition, this.positionOf(partition));
    const reportAtMs = this.#failures.get(partition)?.reportAtMs ?? this.#nowMs + REMOTE_GRACE_MS;
    const retryAtMs = this.#fetchWaitMs === 0 ? this.#nowMs + RETRY_BACKOFF_MS : 0;
    this.#failures.set(partition, { error, reportAtMs, retryAtMs });
    if (reportAtMs <= this.#nowMs) this.#unfetched.delete(partition);
  }

  #onFailure(partition: number, error: ClientError, graceMs: number): void {
    this.#unfetched.delete(partition);
    const retryAtMs = this.#nowMs + RETRY_BACKOFF_MS;
    const reportAtMs = this.#failures.get(partition)?.reportAtMs ?? this.#nowMs + graceMs;
    this.#failures.set(partition, { error, reportAtMs, retryAtMs });
    this.#refreshAtMs = Math.min(this.#refreshAtMs, this.#nowMs);
  }

  async #refresh(): Promise<void> {
    this.#isRefreshing = true;
    await this.#reader.refresh();
    const { partitionCount } = this.#reader;
    if (this.#cursor.hasAllPartitions) {
      checkPartitionCount(partitionCount, MAX_TAIL_PARTITIONS);
      for (let partition = this.positions.size; partition < partitionCount; partition++) {
        this.positions.set(partition, 0);
        this.#idle.add(partition);
      }
    }
    const positions = new Map([...this.positions].filter(([, position]) => position === UNRESOLVED));
    if (positions.size > 0) {
      const plan = await planRead(this.#reader, { ...this.#cursor, positions });
      for (const [partition, position] of plan.cursor.positions) this.positions.set(partition, position);
    }
    this.#refreshAtMs = this.#nowMs + (this.#failures.size > 0 ? RETRY_BACKOFF_MS : REFRESH_INTERVAL_MS);
    this.#isRefreshing = false;
  }
}
