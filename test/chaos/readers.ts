import { parseRecordKey, type RecordIdentity } from '../../sim/events.ts';
import type { Random } from '../../src/base/random.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { FetchError } from '../../src/client/fetch-error.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { type Assignment, Consumer, type FetchedRecords } from '../../src/client/consumer.ts';
import type { RecordView } from '../../src/records/reader.ts';
import { numberOfSized, type SizeMix } from '../harness/sized-records.ts';
import { sleep } from '../harness/wait.ts';
import type { History } from './history.ts';

const POLL_MS = 500;
const PAUSE_MS = 100;
/** Keeps rereads from taking too much CPU time from the nodes. */
const REREAD_PAUSE_MS = 1_000;
const REQUEST_TIMEOUT_MS = 5_000;

/** A partition under load and the size distribution of its records. */
export interface LoadedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly mix: SizeMix;
}

/** State shared by all readers. */
export interface ReaderWorld {
  readonly ports: ClientPorts;
  readonly bootstrap: readonly string[];
  readonly history: History;
  readonly partitions: readonly LoadedPartition[];
  /** The highest leader epoch of any consumed record, by partition. */
  readonly epochsRead: Map<string, number>;
}

/** Returns the `topic-partition` name used in the history. */
export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`;
}

/** Consumes partitions and reports each record to the history, along with any skipped or repeated offset. */
export class PartitionReader {
  readonly #world: ReaderWorld;
  readonly #consumer: Consumer;
  /** Next expected offset, by partition. */
  readonly #due = new Map<string, number>();
  readonly #onRecord: ((partition: string, offset: number, record: RecordIdentity) => void) | null;

  /** @param onRecord if set, receives each record instead of the history */
  constructor(
    world: ReaderWorld,
    onRecord: ((partition: string, offset: number, record: RecordIdentity) => void) | null = null,
  ) {
    this.#world = world;
    this.#onRecord = onRecord;
    this.#consumer = new Consumer(world.ports, {
      bootstrap: world.bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
  }

  /** Replaces the assignment. Each partition is consumed from its given offset. */
  assign(assignments: readonly (Assignment & { readonly offset: number })[]): void {
    this.#due.clear();
    for (const assignment of assignments) this.#due.set(nameOf(assignment), assignment.offset);
    this.#consumer.assign(assignments);
  }

  /** Returns the next offset of a partition, or undefined if it is not assigned. */
  position(partition: string): number | undefined {
    return this.#due.get(partition);
  }

  /** Returns the high watermark from the last response, or -1 before the first response. */
  end({ topic, partition }: { readonly topic: string; readonly partition: number }): number {
    return this.#consumer.highWatermark(topic, partition);
  }

  /**
   * Fetches once and processes the records. Backs off after an error and reports it unless it is retriable.
   */
  async poll(): Promise<void> {
    let chunks: readonly FetchedRecords[] = [];
    try {
      chunks = await this.#consumer.fetch(POLL_MS);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.reason === 'CLOSED') return;
      if (!error.retriable && !this.#isFromDeposedLeader(error))
        this.#world.history.report('all written records can be consumed', error.message);
      await sleep(PAUSE_MS);
    }
    for (const chunk of chunks) this.#take(chunk);
  }

  close(): void {
    this.#consumer.close();
  }

  /**
   * As with Kafka, a new consumer that gets its metadata from a deposed leader may seek past that leader's
   * log end offset. The same error from the leader of the latest consumed epoch is a violation.
   */
  #isFromDeposedLeader(error: ClientError): boolean {
    if (!(error instanceof FetchError) || error.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return false;
    return error.leaderEpoch >= 0 && error.leaderEpoch < (this.#world.epochsRead.get(nameOf(error)) ?? -1);
  }

  #take({ topic, partition, records, leaderEpoch }: FetchedRecords): void {
    const { history, partitions, epochsRead } = this.#world;
    const loaded = partitions.find((one) => one.topic === topic && one.partition === partition);
    const name = nameOf({ topic, partition });
    if (loaded === undefined) throw new Error(`received records from ${name}, which is not under load`);
    epochsRead.set(name, Math.max(epochsRead.get(name) ?? -1, leaderEpoch));
    for (const view of records) {
      const due = this.#due.get(name) ?? 0;
      if (view.offset !== due)
        history.emit({
          kind: 'unsound',
          partition: name,
          detail: `expected offset ${due}, got ${view.offset}`,
        });
      this.#due.set(name, view.offset + 1);
      const record = identityOf(view, loaded.mix);
      if (record === null) {
        const detail = `the record at offset ${view.offset} is corrupt`;
        history.emit({ kind: 'unsound', partition: name, detail });
      } else if (this.#onRecord !== null) this.#onRecord(name, view.offset, record);
      else history.emit({ kind: 'observed', partition: name, offset: view.offset, record, durable: true });
    }
  }
}

function identityOf({ key, value }: RecordView, mix: SizeMix): RecordIdentity | null {
  const record = key === null ? null : parseRecordKey(key.toString());
  return record !== null && numberOfSized(value, mix) === record.number ? record : null;
}

/** Continuously consumes all partitions from the beginning. */
export class Follower {
  readonly #world: ReaderWorld;
  readonly #reader: PartitionReader;
  readonly #done: Promise<void>;
  #isStopped = false;

  constructor(world: ReaderWorld) {
    this.#world = world;
    this.#reader = new PartitionReader(world);
    this.#reader.assign(world.partitions.map((partition) => ({ ...partition, offset: 0 })));
    this.#done = this.#run();
  }

  /** Returns the next offset to be consumed from a partition. */
  position(partition: LoadedPartition): number {
    return this.#reader.position(nameOf(partition)) ?? 0;
  }

  /** Whether every partition has been consumed up to its last known high watermark. */
  get isAtEnd(): boolean {
    return this.#world.partitions.every((one) => this.position(one) === this.#reader.end(one));
  }

  /** Describes the progress in each partition, for messages. */
  get places(): string {
    return this.#world.partitions
      .map((one) => `${nameOf(one)} is at offset ${this.position(one)} of ${this.#reader.end(one)}`)
      .join(', ');
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    this.#reader.close();
  }

  /** Closes the consumer without waiting for the current poll. */
  close(): void {
    this.#isStopped = true;
    this.#reader.close();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) await this.#reader.poll();
  }
}

/**
 * Repeatedly rereads a random range that the tailing reader has already consumed, with a new consumer each
 * time.
 */
export class Rereader {
  readonly #done: Promise<void>;
  #isStopped = false;

  /** @param pace rate multiplier; values below 1 lengthen the pauses */
  constructor(world: ReaderWorld, follower: Follower, random: Random, pace: number) {
    this.#done = this.#run(world, follower, random, REREAD_PAUSE_MS / pace);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  /** Signals the reader to stop without waiting for it. */
  close(): void {
    this.#isStopped = true;
  }

  async #run(world: ReaderWorld, follower: Follower, random: Random, pauseMs: number): Promise<void> {
    while (!this.#isStopped) {
      const reader = new PartitionReader(world);
      reader.assign(
        world.partitions.map((partition) => ({
          ...partition,
          offset: random.below(follower.position(partition) + 1),
        })),
      );
      for (let polls = random.between(1, 20); polls > 0 && !this.#isStopped; polls--) await reader.poll();
      reader.close();
      await sleep(pauseMs);
    }
  }
}

/**
 * Reads every partition from start to end with a new consumer and emits its full contents as an audit event.
 * @param timeoutMs maximum time without progress on a partition
 */
export async function audit(world: ReaderWorld, timeoutMs: number): Promise<void> {
  for (const partition of world.partitions) {
    const name = nameOf(partition);
    const records: { offset: number; record: RecordIdentity }[] = [];
    const reader = new PartitionReader(world, (_, offset, record) => records.push({ offset, record }));
    reader.assign([{ ...partition, offset: 0 }]);
    let deadlineMs = performance.now() + timeoutMs;
    while (reader.end(partition) < 0 || (reader.position(name) ?? 0) < reader.end(partition)) {
      if (performance.now() > deadlineMs) {
        const place = `${reader.position(name)} of ${reader.end(partition)}`;
        world.history.report('all written records can be consumed', `${name} is stuck at offset ${place}`);
        break;
      }
      const { length } = records;
      await reader.poll();
      if (records.length > length) deadlineMs = performance.now() + timeoutMs;
    }
    reader.close();
    world.history.emit({ kind: 'audit', partition: name, start: 0, records });
  }
}
