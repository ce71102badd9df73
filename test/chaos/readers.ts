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
/** Reading again must not take the processors from the nodes. */
const REREAD_PAUSE_MS = 1_000;
const REQUEST_TIMEOUT_MS = 5_000;

/** A partition that is written to, and the sizes of its records. */
export interface LoadedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly mix: SizeMix;
}

/** What all readers share. */
export interface ReaderWorld {
  readonly ports: ClientPorts;
  readonly bootstrap: readonly string[];
  readonly history: History;
  readonly partitions: readonly LoadedPartition[];
  /** The highest leader epoch of a record that any reader has read, by partition. */
  readonly epochsRead: Map<string, number>;
}

/** Name of a partition in a history. */
export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`;
}

/** Reads partitions and reports what it is handed, and every offset that is missing or comes again. */
export class PartitionReader {
  readonly #world: ReaderWorld;
  readonly #consumer: Consumer;
  /** Offset that is due, by partition. */
  readonly #due = new Map<string, number>();
  readonly #onRecord: ((partition: string, offset: number, record: RecordIdentity) => void) | null;

  /** @param onRecord is given each record in place of the history */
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

  /** Reads these partitions from now on, each from its offset. */
  assign(assignments: readonly (Assignment & { readonly offset: number })[]): void {
    this.#due.clear();
    for (const assignment of assignments) this.#due.set(nameOf(assignment), assignment.offset);
    this.#consumer.assign(assignments);
  }

  /** Offset of the next record of a partition; undefined where it is not assigned. */
  position(partition: string): number | undefined {
    return this.#due.get(partition);
  }

  /** End of what can be read, as the last answer said; -1 before. */
  end({ topic, partition }: { readonly topic: string; readonly partition: number }): number {
    return this.#consumer.highWatermark(topic, partition);
  }

  /** Takes what there is, waiting a little. Errors that pass by themselves are waited for. */
  async poll(): Promise<void> {
    let chunks: readonly FetchedRecords[] = [];
    try {
      chunks = await this.#consumer.fetch(POLL_MS);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.reason === 'CLOSED') return;
      if (!error.retriable && !this.#isFromDeposedLeader(error))
        this.#world.history.report('what is written can be read', error.message);
      await sleep(PAUSE_MS);
    }
    for (const chunk of chunks) this.#take(chunk);
  }

  close(): void {
    this.#consumer.close();
  }

  /**
   * A new consumer that gets its metadata from a deposed leader may seek past that leader's log end, as with
   * Kafka. The same error from the leader of the latest epoch that was read is a violation.
   */
  #isFromDeposedLeader(error: ClientError): boolean {
    if (!(error instanceof FetchError) || error.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return false;
    return error.leaderEpoch >= 0 && error.leaderEpoch < (this.#world.epochsRead.get(nameOf(error)) ?? -1);
  }

  #take({ topic, partition, records, leaderEpoch }: FetchedRecords): void {
    const { history, partitions, epochsRead } = this.#world;
    const loaded = partitions.find((one) => one.topic === topic && one.partition === partition);
    const name = nameOf({ topic, partition });
    if (loaded === undefined) throw new Error(`${name} is read and not written to`);
    epochsRead.set(name, Math.max(epochsRead.get(name) ?? -1, leaderEpoch));
    for (const view of records) {
      const due = this.#due.get(name) ?? 0;
      if (view.offset !== due)
        history.emit({
          kind: 'unsound',
          partition: name,
          detail: `offset ${view.offset} came where ${due} was due`,
        });
      this.#due.set(name, view.offset + 1);
      const record = identityOf(view, loaded.mix);
      if (record === null) {
        const detail = `the record at ${view.offset} is not one that was written`;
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

/** Follows all partitions from their start. */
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

  /** Offset that is read next in a partition. */
  position(partition: LoadedPartition): number {
    return this.#reader.position(nameOf(partition)) ?? 0;
  }

  /** True once it has read all that the last answers spoke of. */
  get isAtEnd(): boolean {
    return this.#world.partitions.every((one) => this.position(one) === this.#reader.end(one));
  }

  /** How far it has come, for people. */
  get places(): string {
    return this.#world.partitions
      .map((one) => `${nameOf(one)} is read up to ${this.position(one)} of ${this.#reader.end(one)}`)
      .join(', ');
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    this.#reader.close();
  }

  /** Ends it as it is. */
  close(): void {
    this.#isStopped = true;
    this.#reader.close();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) await this.#reader.poll();
  }
}

/** Reads again and again a stretch of what a follower has read, with a new consumer each time. */
export class Rereader {
  readonly #done: Promise<void>;
  #isStopped = false;

  /** @param pace below 1 it pauses longer */
  constructor(world: ReaderWorld, follower: Follower, random: Random, pace: number) {
    this.#done = this.#run(world, follower, random, REREAD_PAUSE_MS / pace);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  /** Lets it end by itself. */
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
 * Reads every partition from its start to its end with a fresh consumer, and reports it as a whole.
 * @param timeoutMs for which a partition may give nothing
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
        world.history.report('what is written can be read', `${name} is read up to ${place}`);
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
