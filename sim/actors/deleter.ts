import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { DELETE_RECORDS, LIST_OFFSETS } from '../../src/client/apis.ts';
import type { World } from '../core/world.ts';
import { ActorClient, type ActorPorts } from './actor-client.ts';
import type { TopicInfo } from './topic-info.ts';

const LATEST_TIMESTAMP = -1;

export interface DeleterPlan {
  readonly topic: string;
  readonly partition: number;
  /** Mean interval between deletions. */
  readonly intervalMs: number;
}

/**
 * Periodically sends DeleteRecords for one partition. The target offset usually lies between the log start
 * offset and the high watermark. Sometimes it is the high watermark itself, or beyond it to provoke an error.
 */
export class DeleterActor {
  readonly #plan: DeleterPlan;
  readonly #world: World;
  readonly #client: ActorClient;
  readonly #topic: TopicInfo;
  #logStartOffset = 0;

  constructor(plan: DeleterPlan, world: World, ports: ActorPorts, topic: TopicInfo) {
    this.#plan = plan;
    this.#world = world;
    this.#topic = topic;
    this.#client = new ActorClient('deleter', ports, () => undefined);
  }

  start(): void {
    this.#client.start();
    this.#scheduleNext();
  }

  stop(): void {
    this.#client.stop();
  }

  get host(): string {
    return this.#client.ports.host;
  }

  dropConnection(): void {
    this.#client.drop();
  }

  #scheduleNext(): void {
    this.#client.schedule(this.#plan.intervalMs, () => this.#fetchEndOffset());
  }

  #fetchEndOffset(): void {
    const { topic, partition } = this.#plan;
    const request = {
      replicaId: -1,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: LATEST_TIMESTAMP }] }],
    };
    const sent = this.#client.send(
      LIST_OFFSETS,
      () => request,
      {},
      (response) => {
        const result = response?.topics[0]?.partitions[0];
        if (result?.errorCode !== ErrorCode.NONE) return this.#scheduleNext();
        return this.#delete(this.#chooseOffset(result.offset), result.offset);
      },
    );
    if (!sent) this.#scheduleNext();
  }

  #chooseOffset(endOffset: number): number {
    const { random } = this.#client.ports;
    const start = Math.min(this.#logStartOffset, endOffset);
    const roll = random.below(10);
    if (roll === 0) return endOffset;
    if (roll === 1) return endOffset + random.between(1, 50);
    return random.between(start, roll < 6 ? Math.min(endOffset, start + 10) : endOffset);
  }

  #delete(offset: number, endOffset: number): void {
    const partition = `${this.#topic.label}-${this.#plan.partition}`;
    this.#world.emit({ kind: 'delete-requested', partition, offset });
    const request = {
      timeoutMs: 1_000,
      topics: [{ name: this.#plan.topic, partitions: [{ partitionIndex: this.#plan.partition, offset }] }],
    };
    const sent = this.#client.send(
      DELETE_RECORDS,
      () => request,
      {},
      (response) => {
        const result = response?.topics[0]?.partitions[0];
        if (result?.errorCode === ErrorCode.NONE) {
          this.#logStartOffset = result.lowWatermark;
          const atMs = this.#client.ports.clock.monotonicMs();
          this.#world.emit({ kind: 'deleted', partition, lowWatermark: result.lowWatermark, atMs });
        } else {
          const error = result === undefined ? 'connection lost' : errorName(result.errorCode);
          this.#world.note(
            `deleter: ${partition} below offset ${offset} (high watermark ${endOffset}): ${error}`,
          );
        }
        this.#scheduleNext();
      },
    );
    if (!sent) this.#scheduleNext();
  }
}
