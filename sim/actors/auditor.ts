import { ErrorCode } from '../../src/base/errors.ts';
import { FETCH, LIST_OFFSETS } from '../../src/client/apis.ts';
import type { World } from '../core/world.ts';
import { type FetchedRecord, parseBatches } from './parse-batches.ts';
import { ActorClient, type ActorPorts } from './actor-client.ts';

const RETRY_MS = 25;
const EARLIEST_TIMESTAMP = -2;
/**
 * The audit ends once the high watermark has not advanced for this long, because a record acknowledged
 * without acks=all may become visible only after a later flush.
 */
const STABLE_END_MS = 1_500;
const FETCH_BYTES = 1 << 20;
/** Highest Fetch version that identifies topics by name. */
const FETCH_VERSION = 12;

/**
 * Reads one partition from the log start offset to the high watermark. Starts over after a reconnection, or
 * if the fetch offset is out of range because retention has advanced the log start offset.
 */
export class AuditActor {
  readonly #world: World;
  readonly #client: ActorClient;
  readonly #target: { readonly topic: string; readonly partition: number; readonly label: string };
  readonly #done: (records: readonly FetchedRecord[], startOffset: number) => void;
  #records: FetchedRecord[] = [];
  #startOffset = 0;
  #offset = 0;
  #lastProgressMs: number;

  constructor(
    world: World,
    ports: ActorPorts,
    target: { topic: string; partition: number; label: string },
    done: (records: readonly FetchedRecord[], startOffset: number) => void,
  ) {
    this.#world = world;
    this.#target = target;
    this.#done = done;
    this.#lastProgressMs = ports.clock.monotonicMs();
    this.#client = new ActorClient('auditor', ports, () => this.#seekToBeginning());
    this.#client.start();
  }

  stop(): void {
    this.#client.stop();
  }

  #seekToBeginning(): void {
    const { topic, partition } = this.#target;
    const request = {
      replicaId: -1,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: EARLIEST_TIMESTAMP }] }],
    };
    this.#client.send(
      LIST_OFFSETS,
      () => request,
      {},
      (response) => {
        const result = response?.topics[0]?.partitions[0];
        if (result?.errorCode !== ErrorCode.NONE)
          return this.#client.schedule(RETRY_MS, () => this.#seekToBeginning());
        this.#records = [];
        this.#startOffset = result.offset;
        this.#offset = result.offset;
        return this.#fetch();
      },
    );
  }

  #fetch(): void {
    const partitions = [
      { partition: this.#target.partition, fetchOffset: this.#offset, partitionMaxBytes: FETCH_BYTES },
    ];
    const request = {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: FETCH_BYTES,
      topics: [{ topic: this.#target.topic, partitions }],
    };
    this.#client.send(
      FETCH,
      () => request,
      { maxVersion: FETCH_VERSION },
      (response) => {
        const partition = response?.responses[0]?.partitions[0];
        if (partition?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return this.#seekToBeginning();
        if (partition?.errorCode !== ErrorCode.NONE)
          return this.#client.schedule(RETRY_MS, () => this.#fetch());
        const parsed = parseBatches(
          partition.records ?? Buffer.alloc(0),
          this.#offset,
          this.#client.ports.compute,
        );
        if (parsed.problem !== null) {
          this.#world.emit({
            kind: 'invalid-read',
            partition: this.#target.label,
            detail: parsed.problem,
          });
        }
        this.#records.push(...parsed.records);
        const nowMs = this.#client.ports.clock.monotonicMs();
        if (parsed.nextOffset > this.#offset) this.#lastProgressMs = nowMs;
        this.#offset = parsed.nextOffset;
        if (this.#offset < partition.highWatermark) return this.#fetch();
        if (nowMs - this.#lastProgressMs > STABLE_END_MS) return this.#done(this.#records, this.#startOffset);
        return this.#client.schedule(RETRY_MS, () => this.#fetch());
      },
    );
  }
}
