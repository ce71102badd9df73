/** Compares single-node transactions with Apache Kafka under the same load, in alternating rounds. */
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { BrokerProcess } from '../../test/harness/brokers/broker-process.ts';
import { PRODUCTION_JVM_FLAGS, prepareKafka } from '../../test/harness/brokers/kafka-broker.ts';
import { prepareOdradek } from '../../test/harness/brokers/odradek-broker.ts';
import { realPorts } from '../../test/harness/clients/real-ports.ts';
import { median, type Row, withDirectory } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { servingCpuSeconds, warmUpBoth } from '../warm-up.ts';

const TOPIC = 'orders';
const PARTITIONS = 8;
const DEFAULT_ROUNDS = 5;
const MAX_WARM_UP_SECONDS = 90;
/** Bounds the disk space: the loads with many records write about 200 MB per second, and none is deleted. */
const MAX_LARGE_WARM_UP_SECONDS = 20;
const WARM_UP_ROUND_MS = 2_000;
const ROUND_MS = 4_000;
const RECORD = Buffer.alloc(1_000, 'odradek ');

/** The operation that each producer repeats. */
interface Load {
  readonly label: string;
  readonly producers: number;
  readonly records: number;
  readonly isTransactional: boolean;
}

const SINGLE_PRODUCER: Load = {
  label: 'one producer, one record per transaction',
  producers: 1,
  records: 1,
  isTransactional: true,
};
const MANY_PRODUCERS: Load = {
  ...SINGLE_PRODUCER,
  label: '100 producers, one record per transaction',
  producers: 100,
};
const LARGE_TRANSACTIONS: Load = {
  ...SINGLE_PRODUCER,
  label: 'one producer, 1,000 records of 1 KB per transaction',
  records: 1_000,
};
const NON_TRANSACTIONAL: Load = {
  ...LARGE_TRANSACTIONS,
  label: '1,000 records of 1 KB without a transaction',
  isTransactional: false,
};

interface RoundResult {
  /** Operations per second. */
  readonly rate: number;
  /** Broker CPU time per operation. */
  readonly cpuMs: number;
}

interface LoadResult {
  readonly odradek: RoundResult;
  readonly kafka: RoundResult;
  /** Names the brokers whose warm-up did not finish. */
  readonly note: string;
}

/** Reports the cost of small and large transactions, and the overhead of a large one over plain writes. */
export async function transactionRows(): Promise<Row[]> {
  const tools = await provideKafka();
  return await withDirectory(async (directory) => {
    const odradek = (await prepareOdradek(join(directory, 'odradek'))).process;
    const kafka = (await prepareKafka(tools, directory, {}, { flags: PRODUCTION_JVM_FLAGS })).process;
    const { ports, close } = realPorts();
    try {
      await Promise.all([odradek, kafka].map((broker) => prepare(broker, ports)));
      const resultsByLoad = new Map<Load, LoadResult>();
      // The load with the most requests per second comes first, because it warms up the brokers fastest.
      for (const load of [MANY_PRODUCERS, SINGLE_PRODUCER, LARGE_TRANSACTIONS, NON_TRANSACTIONAL])
        resultsByLoad.set(load, await compareBrokers(load, [odradek, kafka], ports));
      return [
        ...[SINGLE_PRODUCER, MANY_PRODUCERS, LARGE_TRANSACTIONS].map((load) => rowOf(load, resultsByLoad)),
        overheadRow(resultsByLoad),
      ];
    } finally {
      await close();
      await Promise.all([odradek.dispose(), kafka.dispose()]);
    }
  });
}

async function prepare(broker: BrokerProcess, ports: ClientPorts): Promise<void> {
  await broker.start();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  const [result] = await admin.createTopics([
    { name: TOPIC, numPartitions: PARTITIONS, replicationFactor: 1 },
  ]);
  if (result?.error !== null)
    throw result?.error ?? new Error('the CreateTopics response does not include the topic');
  admin.close();
}

async function compareBrokers(
  load: Load,
  brokers: readonly [BrokerProcess, BrokerProcess],
  ports: ClientPorts,
): Promise<LoadResult> {
  const rounds = Number(process.env['ODRADEK_BENCH_TURNS'] ?? DEFAULT_ROUNDS);
  const clients = [new Clients(load, brokers[0], ports), new Clients(load, brokers[1], ports)] as const;
  try {
    const note = await warmUpBoth(
      load.label,
      clients,
      load.records === 1 ? MAX_WARM_UP_SECONDS : MAX_LARGE_WARM_UP_SECONDS,
      async (client) => (await client.run(WARM_UP_ROUND_MS)).cpuMs,
    );
    const results: RoundResult[][] = [[], []];
    for (let round = 0; round < rounds; round++)
      for (const [i, client] of clients.entries()) results[i]?.push(await client.run(ROUND_MS));
    const [odradek = [], kafka = []] = results;
    return { odradek: medians(odradek), kafka: medians(kafka), note };
  } finally {
    for (const client of clients) client.close();
  }
}

function medians(results: readonly RoundResult[]): RoundResult {
  return {
    rate: median(results.map(({ rate }) => rate)),
    cpuMs: median(results.map(({ cpuMs }) => cpuMs)),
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
          ...(load.isTransactional ? { transactionalId: `${load.label} ${i}` } : {}),
        }),
    );
  }

  /** The broker's process ID. */
  get pid(): number {
    return this.#broker.pid;
  }

  async run(durationMs: number): Promise<RoundResult> {
    const startMs = performance.now();
    const startCpuSeconds = servingCpuSeconds(this.#broker.pid);
    let operations = 0;
    const work = async (producer: Producer): Promise<void> => {
      while (performance.now() - startMs < durationMs) {
        await this.#runOperation(producer);
        operations++;
      }
    };
    await Promise.all(this.#producers.map(work));
    const seconds = (performance.now() - startMs) / 1000;
    return {
      rate: operations / seconds,
      cpuMs: ((servingCpuSeconds(this.#broker.pid) - startCpuSeconds) * 1000) / operations,
    };
  }

  async #runOperation(producer: Producer): Promise<void> {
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

type ResultsByLoad = ReadonlyMap<Load, LoadResult>;

function resultsOf(load: Load, resultsByLoad: ResultsByLoad): LoadResult {
  const results = resultsByLoad.get(load);
  if (results === undefined) throw new Error(`${load.label} was not measured`);
  return results;
}

function rowOf(load: Load, resultsByLoad: ResultsByLoad): Row {
  const { odradek, kafka, note } = resultsOf(load, resultsByLoad);
  const text = ({ rate, cpuMs }: RoundResult): string =>
    `${cpuMs.toFixed(2)} ms CPU (${rate.toFixed(0)} transactions/s)`;
  return {
    label: `${load.label}${note}`,
    measured: text(odradek),
    reference: `Apache Kafka ${text(kafka)}`,
    ratio: `${(odradek.cpuMs / kafka.cpuMs).toFixed(2)}×`,
  };
}

function overheadRow(resultsByLoad: ResultsByLoad): Row {
  const large = resultsOf(LARGE_TRANSACTIONS, resultsByLoad);
  const plain = resultsOf(NON_TRANSACTIONAL, resultsByLoad);
  const [odradek, kafka] = [large.odradek.cpuMs - plain.odradek.cpuMs, large.kafka.cpuMs - plain.kafka.cpuMs];
  return {
    label: `transaction overhead for 1,000 records of 1 KB${large.note || plain.note}`,
    measured: `${odradek.toFixed(2)} ms CPU`,
    reference: `Apache Kafka ${kafka.toFixed(2)} ms CPU`,
    // The overhead is a difference of two measurements, which noise can make negative.
    ratio: odradek > 0 && kafka > 0 ? `${(odradek / kafka).toFixed(2)}×` : 'within the noise',
  };
}
