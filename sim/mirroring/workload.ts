import type { Random } from '../../src/base/random.ts';
import {
  COMPACTED_TOPIC,
  CompactedTopicWriter,
  type CompactionPlan,
} from '../replication/compacted-topic.ts';
import { Writer, type WriterPlan } from '../replication/writer.ts';
import type { TopicPartition } from '../transactions/producer-session.ts';
import { Transactor } from '../transactions/transactor.ts';
import { MAIN_TOPIC } from './mirroring-scenario.ts';
import type { ObservedCluster } from './observed-cluster.ts';

/** The applications that write to one cluster. */
export class Workload {
  readonly #cluster: ObservedCluster;
  readonly #random: Random;
  readonly #writers: Writer[] = [];
  readonly #transactors: Transactor[] = [];
  #compacted: CompactedTopicWriter | null = null;

  constructor(cluster: ObservedCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  addWriter(plan: Pick<WriterPlan, 'id' | 'topic' | 'partitions' | 'idempotent' | 'pauseMs'>): void {
    const random = this.#random;
    const writer = new Writer(
      {
        ...plan,
        acks: -1,
        maxInFlight: random.between(1, 5),
        codec: random.pick([0, 0, 1, 2, 3, 4] as const),
        burst: 4,
        lingerMs: 1,
        valueBytes: 100,
        largeShare: 0,
        deliveryTimeoutMs: 2_500,
      },
      this.#cluster.createHost(`writer${plan.id}`),
    );
    this.#writers.push(writer);
    writer.start();
  }

  /** Also writes to the partition that is added to the main topic. */
  addTransactor(id: number, outputs: readonly TopicPartition[], holdMs: number): void {
    let lastId = id * 1_000_000;
    const isNew = ({ topic, partition }: TopicPartition): boolean =>
      topic === MAIN_TOPIC &&
      !outputs.some((output) => output.topic === topic && output.partition === partition);
    const transactor = new Transactor(
      {
        id,
        transactionalId: `transactor-${this.#transactors.length}`,
        isLegacyProtocol: this.#random.chance(0.3),
        legacyProduceVersion: 9,
        deliveryTimeoutMs: 2_500,
        timeoutMs: 1_500,
        outputs,
        input: null,
        fetchesInput: false,
        pauseMs: holdMs / 4,
        holdMs,
        burst: 3,
        abortShare: 0.35,
        stragglerShare: 0,
        newTopicShare: 0.7,
        crashShare: 0.03,
      },
      this.#cluster.createHost(`writer${id}`),
      {
        nextId: () => ++lastId,
        newestPartition: () => this.#cluster.liveLogs.find(isNew) ?? null,
        onCommit: () => undefined,
      },
    );
    this.#transactors.push(transactor);
    transactor.start();
  }

  addCompactedWriter(plan: CompactionPlan): void {
    this.#compacted = new CompactedTopicWriter(plan, this.#cluster.createHost(COMPACTED_TOPIC));
    this.#compacted.start();
  }

  /** The number of acknowledged records outside of transactions. */
  get acknowledged(): number {
    return this.#writers.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  }

  /** Describes an application that has not written anything, or returns null. */
  findStalled(): string | null {
    const stalled =
      this.#writers.find(({ acknowledged }) => acknowledged === 0) ??
      this.#transactors.find(({ committed }) => committed === 0);
    return stalled === undefined ? null : `${stalled.name} cannot write`;
  }

  drain(): void {
    this.#compacted?.drain();
    for (const writer of this.#writers) writer.drain();
    for (const transactor of this.#transactors) transactor.finish();
  }

  /** Describes an application that is still writing, or returns null. */
  findBusy(): string | null {
    if (this.#compacted?.isDrained === false) return `writes to ${COMPACTED_TOPIC} are in flight`;
    const busy =
      this.#writers.find(({ isDrained }) => !isDrained) ??
      this.#transactors.find(({ isFinished }) => !isFinished);
    return busy === undefined ? null : `${busy.name} has not finished`;
  }
}
