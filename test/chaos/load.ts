import type { Random } from '../../src/base/random.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { MIXED } from '../harness/data/sized-records.ts';
import { eventually, TIMEOUT_FACTOR } from '../harness/wait.ts';
import type { Testbed } from './testbed.ts';
import { type ThirdPartyClient, ThirdPartyProducer } from './third-party-producers.ts';
import { GroupReaders } from './group-readers.ts';
import type { History } from './history.ts';
import { BuiltInProducer, type ProducerPlan, AckTimer } from './producers.ts';
import { audit, TailingReader, type LoadedPartition, type ReaderContext, Rereader } from './readers.ts';
import { Codec } from '../harness/data/codecs.ts';

/** Topics written by the built-in client, with configs that exercise different log behavior. */
const TOPICS: readonly {
  readonly name: string;
  readonly partitions: number;
  readonly configs: Readonly<Record<string, string>>;
}[] = [
  { name: 'records', partitions: 3, configs: {} },
  { name: 'flushed', partitions: 1, configs: { 'flush.messages': '1' } },
];

const IDEMPOTENT = { isIdempotent: true, compression: Codec.NONE } as const;
/** Batch sizes range from one record to almost 1 MB. Two producers share partition 0. */
const PRODUCERS: readonly ProducerPlan[] = [
  { topic: 'records', partition: 0, ...IDEMPOTENT, burst: 2, everyMs: 50, batchBytes: 1 },
  { topic: 'records', partition: 0, ...IDEMPOTENT, burst: 15, everyMs: 150, batchBytes: 16_384 },
  {
    topic: 'records',
    partition: 1,
    isIdempotent: false,
    compression: Codec.GZIP,
    burst: 40,
    everyMs: 400,
    batchBytes: 131_072,
  },
  { topic: 'records', partition: 2, ...IDEMPOTENT, burst: 300, everyMs: 2_500, batchBytes: 1_000_000 },
  {
    topic: 'flushed',
    partition: 0,
    ...IDEMPOTENT,
    compression: Codec.ZSTD,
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
  readonly clients: readonly ThirdPartyClient[];
  readonly random: Random;
  /**
   * Rate multiplier for the built-in producers and the rereader. Values below 1 leave more CPU time to the
   * nodes.
   */
  readonly rateMultiplier?: number;
}

/** The producers and consumers of a run. */
export class Load {
  readonly partitions: readonly LoadedPartition[];
  readonly ackTimer = new AckTimer();
  readonly #context: ReaderContext;
  readonly #closePorts: () => Promise<void>;
  readonly #producers: readonly BuiltInProducer[];
  readonly #thirdParty: readonly ThirdPartyProducer[];
  readonly #tailingReader: TailingReader;
  readonly #rereader: Rereader;
  readonly #group: GroupReaders;

  private constructor(
    testbed: Testbed,
    history: History,
    partitions: readonly LoadedPartition[],
    {
      clients,
      random,
      rateMultiplier,
    }: Omit<LoadPlan, 'rateMultiplier'> & { readonly rateMultiplier: number },
  ) {
    const bootstrap = testbed.cluster.bootstrap.split(',');
    const { ports, close } = realPorts();
    this.partitions = partitions;
    this.#closePorts = close;
    this.#context = { ports, bootstrap, history, partitions, epochsRead: new Map() };
    this.#producers = PRODUCERS.map(
      (plan) =>
        new BuiltInProducer(
          { ...plan, everyMs: plan.everyMs / rateMultiplier },
          this.#context,
          history,
          this.ackTimer,
        ),
    );
    this.#thirdParty = clients.map(
      (client) => new ThirdPartyProducer(client, testbed.cluster.bootstrap, client.name, history),
    );
    this.#tailingReader = new TailingReader(this.#context);
    this.#rereader = new Rereader(this.#context, this.#tailingReader, random.fork(), rateMultiplier);
    this.#group = new GroupReaders(this.#context, GROUP_MEMBERS, random.fork());
  }

  /** Creates the topics and starts all clients. */
  static async start(
    testbed: Testbed,
    history: History,
    { clients, random, rateMultiplier = 1 }: LoadPlan,
  ): Promise<Load> {
    const topics = [...TOPICS, ...clients.map(({ name }) => ({ name, partitions: 1, configs: {} }))];
    const { replicationFactor } = testbed.plan;
    await testbed.createTopics(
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
    return new Load(testbed, history, partitions, { clients, random, rateMultiplier });
  }

  /**
   * Stops producing and waits until all records are acknowledged and consumed, then audits every partition.
   * The remaining checks are skipped once a violation has been reported.
   */
  async finish(): Promise<void> {
    const { history } = this.#context;
    for (const producer of this.#producers) producer.drain();
    for (const producer of this.#thirdParty) producer.drain();
    const producers = [...this.#producers, ...this.#thirdParty];
    const unfinished = () => producers.filter(({ inFlight }) => inFlight > 0);
    await this.#expectEventually(
      'all records are acknowledged',
      DRAIN_TIMEOUT_MS,
      () => unfinished().length === 0,
      () =>
        unfinished()
          .map(({ name, inFlight }) => `${name} has ${inFlight} unacknowledged records`)
          .concat(this.#thirdParty.map(({ output }) => output).filter(Boolean))
          .join('\n'),
    );
    await this.#expectEventually(
      'all written records can be consumed',
      DRAIN_TIMEOUT_MS,
      () => this.#tailingReader.isAtEnd,
      () => this.#tailingReader.progress,
    );
    await Promise.all([this.#rereader.stop(), this.#tailingReader.stop(), this.#group.stop()]);
    if (history.violations.length === 0) await audit(this.#context, AUDIT_TIMEOUT_MS);
  }

  /** Closes all clients without draining them. */
  async close(): Promise<void> {
    for (const producer of [...this.#producers, ...this.#thirdParty]) producer.close();
    for (const reader of [this.#tailingReader, this.#rereader, this.#group]) reader.close();
    await this.#closePorts();
  }

  async #expectEventually(
    invariant: string,
    timeoutMs: number,
    condition: () => boolean,
    describeState: () => string,
  ): Promise<void> {
    const { history } = this.#context;
    if (history.violations.length > 0) return;
    await eventually(invariant, condition, { timeoutMs }).catch(() =>
      history.report(invariant, `after ${timeoutMs * TIMEOUT_FACTOR} ms without faults, ${describeState()}`),
    );
  }
}
