import type { Random } from '../../src/base/random.ts';
import { realPorts } from '../harness/own-client.ts';
import { MIXED } from '../harness/sized-records.ts';
import { eventually, PATIENCE } from '../harness/wait.ts';
import type { Arena } from './arena.ts';
import { type ForeignClient, ForeignProducer } from './foreign-producers.ts';
import { GroupReaders } from './group.ts';
import type { History } from './history.ts';
import { OwnProducer, type ProducerPlan, WriteClock } from './producers.ts';
import { audit, Follower, type LoadedPartition, type ReaderWorld, Rereader } from './readers.ts';

/** Topics written by the built-in client, with configs that exercise different log behavior. */
const TOPICS: readonly {
  readonly name: string;
  readonly partitions: number;
  readonly configs: Readonly<Record<string, string>>;
}[] = [
  { name: 'records', partitions: 3, configs: {} },
  { name: 'flushed', partitions: 1, configs: { 'flush.messages': '1' } },
];

const IDEMPOTENT = { isIdempotent: true, compression: 0 } as const;
/** Batch sizes range from one record to almost 1 MB. Two producers share partition 0. */
const PRODUCERS: readonly ProducerPlan[] = [
  { topic: 'records', partition: 0, ...IDEMPOTENT, burst: 2, everyMs: 50, batchBytes: 1 },
  { topic: 'records', partition: 0, ...IDEMPOTENT, burst: 15, everyMs: 150, batchBytes: 16_384 },
  {
    topic: 'records',
    partition: 1,
    isIdempotent: false,
    compression: 1,
    burst: 40,
    everyMs: 400,
    batchBytes: 131_072,
  },
  { topic: 'records', partition: 2, ...IDEMPOTENT, burst: 300, everyMs: 2_500, batchBytes: 1_000_000 },
  {
    topic: 'flushed',
    partition: 0,
    ...IDEMPOTENT,
    compression: 4,
    burst: 20,
    everyMs: 300,
    batchBytes: 65_536,
  },
];

const GROUP_MEMBERS = 2;
const DRAIN_TIMEOUT_MS = 30_000;
const AUDIT_TIMEOUT_MS = 60_000;

/** Options of a load, including the third-party clients to run alongside the built-in ones. */
export interface LoadPlan {
  readonly clients: readonly ForeignClient[];
  readonly random: Random;
  /**
   * Rate multiplier for the built-in producers and the rereader. Values below 1 leave more CPU time to the
   * nodes.
   */
  readonly pace?: number;
}

/** The producers and consumers of a run. */
export class Load {
  readonly partitions: readonly LoadedPartition[];
  readonly clock = new WriteClock();
  readonly #world: ReaderWorld;
  readonly #closePorts: () => Promise<void>;
  readonly #producers: readonly OwnProducer[];
  readonly #foreign: readonly ForeignProducer[];
  readonly #follower: Follower;
  readonly #rereader: Rereader;
  readonly #group: GroupReaders;

  private constructor(
    arena: Arena,
    history: History,
    partitions: readonly LoadedPartition[],
    { clients, random, pace }: Omit<LoadPlan, 'pace'> & { readonly pace: number },
  ) {
    const bootstrap = arena.cluster.bootstrap.split(',');
    const { ports, close } = realPorts();
    this.partitions = partitions;
    this.#closePorts = close;
    this.#world = { ports, bootstrap, history, partitions, epochsRead: new Map() };
    this.#producers = PRODUCERS.map(
      (plan) => new OwnProducer({ ...plan, everyMs: plan.everyMs / pace }, this.#world, history, this.clock),
    );
    this.#foreign = clients.map(
      (client) => new ForeignProducer(client, arena.cluster.bootstrap, client.name, history),
    );
    this.#follower = new Follower(this.#world);
    this.#rereader = new Rereader(this.#world, this.#follower, random.fork(), pace);
    this.#group = new GroupReaders(this.#world, GROUP_MEMBERS, random.fork());
  }

  /** Creates the topics and starts all clients. */
  static async start(arena: Arena, history: History, { clients, random, pace = 1 }: LoadPlan): Promise<Load> {
    const topics = [...TOPICS, ...clients.map(({ name }) => ({ name, partitions: 1, configs: {} }))];
    const { replicationFactor } = arena.plan;
    await arena.createTopics(
      topics.map(({ name, partitions, configs }) => ({
        name,
        numPartitions: partitions,
        replicationFactor,
        configs,
      })),
    );
    const partitions = topics.flatMap(({ name, partitions: count }) =>
      Array.from({ length: count }, (_, partition) => ({
        topic: name,
        partition,
        mix: clients.find((client) => client.name === name)?.mix ?? MIXED,
      })),
    );
    return new Load(arena, history, partitions, { clients, random, pace });
  }

  /** Stops producing, waits for in-flight records to be acknowledged, then rereads every partition. */
  async finish(): Promise<void> {
    const { history } = this.#world;
    for (const producer of this.#producers) producer.drain();
    for (const producer of this.#foreign) producer.drain();
    const producers = [...this.#producers, ...this.#foreign];
    const left = () => producers.filter(({ underWay }) => underWay > 0);
    await this.#within(
      'all records are acknowledged',
      DRAIN_TIMEOUT_MS,
      () => left().length === 0,
      () =>
        left()
          .map(({ name, underWay }) => `${name} has ${underWay} unacknowledged records`)
          .join(', '),
    );
    await this.#within(
      'all written records can be consumed',
      DRAIN_TIMEOUT_MS,
      () => this.#follower.isAtEnd,
      () => this.#follower.places,
    );
    await Promise.all([this.#rereader.stop(), this.#follower.stop(), this.#group.stop()]);
    if (history.violations.length === 0) await audit(this.#world, AUDIT_TIMEOUT_MS);
  }

  /** Closes all clients without draining them. */
  async close(): Promise<void> {
    for (const producer of [...this.#producers, ...this.#foreign]) producer.close();
    for (const reader of [this.#follower, this.#rereader, this.#group]) reader.close();
    await this.#closePorts();
  }

  async #within(what: string, timeoutMs: number, isSo: () => boolean, state: () => string): Promise<void> {
    const { history } = this.#world;
    if (history.violations.length > 0) return;
    await eventually(what, isSo, { timeoutMs }).catch(() =>
      history.report(what, `after ${timeoutMs * PATIENCE} ms without faults, ${state()}`),
    );
  }
}
