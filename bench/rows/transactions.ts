/** Compares single-node transactions with Apache Kafka under the same load, in alternating rounds. */
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { Admin } from '../../src/client/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Producer } from '../../src/client/producer.ts';
import type { BrokerProcess } from '../../test/harness/broker-process.ts';
import { FULL_FLAGS, prepareKafka } from '../../test/harness/kafka-broker.ts';
import { KafkaTools } from '../../test/harness/kafka-tools.ts';
import { prepareOdradek } from '../../test/harness/odradek-broker.ts';
import { realPorts } from '../../test/harness/own-client.ts';
import { cpuSeconds, median, type Row, withDirectory } from '../harness.ts';

const TOPIC = 'orders';
const PARTITIONS = 8;
const DEFAULT_TURNS = 5;
/** Enough for the JVM's JIT compiler to warm up. */
const WARM_UP_MS = 15_000;
const TURN_MS = 4_000;
const RECORD = Buffer.alloc(1_000, 'odradek ');

/** The operation that each producer repeats. */
interface Load {
  readonly what: string;
  readonly producers: number;
  readonly records: number;
  readonly isTransactional: boolean;
}

const ONE: Load = {
  what: 'one producer, a record each',
  producers: 1,
  records: 1,
  isTransactional: true,
};
const HUNDRED: Load = { ...ONE, what: '100 producers, a record each', producers: 100 };
const LARGE: Load = { ...ONE, what: 'one producer, 1,000 records of 1 KB each', records: 1_000 };
const PLAIN: Load = { ...LARGE, what: '1,000 records of 1 KB without a transaction', isTransactional: false };

interface Figures {
  /** Operations per second. */
  readonly rate: number;
  /** Broker CPU time per operation. */
  readonly cpuMs: number;
}

/** Reports the cost of small and large transactions, and the overhead of a large one over plain writes. */
export async function transactionRows(): Promise<Row[]> {
  const tools = await KafkaTools.provide();
  return await withDirectory(async (directory) => {
    const own = (await prepareOdradek(join(directory, 'odradek'))).process;
    const other = (await prepareKafka(tools, directory, {}, { flags: FULL_FLAGS })).process;
    const { ports, close } = realPorts();
    try {
      await Promise.all([own, other].map((broker) => prepare(broker, ports)));
      const compared = new Map<Load, readonly [own: Figures, other: Figures]>();
      for (const load of [ONE, HUNDRED, LARGE, PLAIN])
        compared.set(load, await comparison(load, [own, other], ports));
      return [...[ONE, HUNDRED, LARGE].map((load) => rowOf(load, compared)), overheadRow(compared)];
    } finally {
      await close();
      await Promise.all([own.dispose(), other.dispose()]);
    }
  });
}

async function prepare(broker: BrokerProcess, ports: ClientPorts): Promise<void> {
  await broker.start();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  const [made] = await admin.createTopics([{ name: TOPIC, numPartitions: PARTITIONS, replicationFactor: 1 }]);
  if (made?.error !== null)
    throw made?.error ?? new Error('the CreateTopics response does not include the topic');
  admin.close();
}

async function comparison(
  load: Load,
  brokers: readonly [BrokerProcess, BrokerProcess],
  ports: ClientPorts,
): Promise<readonly [Figures, Figures]> {
  const turns = Number(process.env['ODRADEK_BENCH_TURNS'] ?? DEFAULT_TURNS);
  const clients = brokers.map((broker) => new Clients(load, broker, ports));
  try {
    for (const each of clients) await each.run(WARM_UP_MS);
    const figures: Figures[][] = [[], []];
    for (let turn = 0; turn < turns; turn++)
      for (const [i, each] of clients.entries()) figures[i]?.push(await each.run(TURN_MS));
    const [own = [], other = []] = figures;
    return [middle(own), middle(other)];
  } finally {
    for (const each of clients) each.close();
  }
}

function middle(figures: readonly Figures[]): Figures {
  return {
    rate: median(figures.map(({ rate }) => rate)),
    cpuMs: median(figures.map(({ cpuMs }) => cpuMs)),
  };
}

/** The producers that run a load against one broker. */
class Clients {
  readonly #load: Load;
  readonly #broker: BrokerProcess;
  readonly #producers: readonly Producer[];

  constructor(load: Load, broker: BrokerProcess, ports: ClientPorts) {
    this.#load = load;
    this.#broker = broker;
    this.#producers = Array.from(
      { length: load.producers },
      (_, i) =>
        new Producer(ports, {
          bootstrap: [broker.bootstrap],
          lingerMs: 0,
          ...(load.isTransactional ? { transactionalId: `${load.what} ${i}` } : {}),
        }),
    );
  }

  async run(forMs: number): Promise<Figures> {
    const startMs = performance.now();
    const usedSeconds = cpuSeconds(this.#broker.pid);
    let rounds = 0;
    const work = async (producer: Producer): Promise<void> => {
      while (performance.now() - startMs < forMs) {
        await this.#round(producer);
        rounds++;
      }
    };
    await Promise.all(this.#producers.map(work));
    const seconds = (performance.now() - startMs) / 1000;
    return {
      rate: rounds / seconds,
      cpuMs: ((cpuSeconds(this.#broker.pid) - usedSeconds) * 1000) / rounds,
    };
  }

  async #round(producer: Producer): Promise<void> {
    const { records, isTransactional } = this.#load;
    const value = records === 1 ? RECORD.subarray(0, 100) : RECORD;
    if (isTransactional) await producer.begin();
    const sent = Array.from({ length: records }, () => producer.send({ topic: TOPIC, value }));
    await Promise.all(sent);
    if (isTransactional) await producer.commit();
  }

  close(): void {
    for (const producer of this.#producers) producer.close();
  }
}

type Compared = ReadonlyMap<Load, readonly [own: Figures, other: Figures]>;

function figuresOf(load: Load, compared: Compared): readonly [Figures, Figures] {
  const figures = compared.get(load);
  if (figures === undefined) throw new Error(`${load.what} was not measured`);
  return figures;
}

function rowOf(load: Load, compared: Compared): Row {
  const [own, other] = figuresOf(load, compared);
  const text = ({ rate, cpuMs }: Figures): string =>
    `${cpuMs.toFixed(2)} ms CPU (${rate.toFixed(0)} transactions/s)`;
  return {
    what: load.what,
    measured: text(own),
    beside: `Apache Kafka ${text(other)}`,
    ratio: `${(own.cpuMs / other.cpuMs).toFixed(2)}×`,
  };
}

function overheadRow(compared: Compared): Row {
  const large = figuresOf(LARGE, compared);
  const plain = figuresOf(PLAIN, compared);
  const [own, other] = [large[0].cpuMs - plain[0].cpuMs, large[1].cpuMs - plain[1].cpuMs];
  return {
    what: 'the last, beyond the same records without a transaction',
    measured: `${own.toFixed(2)} ms CPU`,
    beside: `Apache Kafka ${other.toFixed(2)} ms CPU`,
    ratio: `${(own / other).toFixed(2)}×`,
  };
}
