/** Runs librdkafka's performance client against Odradek and Apache Kafka in alternating rounds. */
import { run } from '../test/harness/run.ts';
import { cpuSeconds, median, type Row, prefaultMemory } from './harness.ts';

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const RECORD_BYTES = 1024;

const PRODUCE_ARGS = ['-P', '-p', '0', '-s', String(RECORD_BYTES), '-t'] as const;
const CONSUME_ARGS = ['-C', '-p', '0', '-o', 'beginning', '-t'] as const;
/** Client arguments for each workload. The value after `-t` is the topic name. */
const LOADS = {
  produce: [...PRODUCE_ARGS, 'written'],
  consume: [...CONSUME_ARGS, 'read'],
} as const;
/**
 * The same workloads with many small requests, for warm-up. V8 optimizes a function after thousands of calls,
 * and a round with large batches makes only about 300 requests.
 */
const SMALL_LOADS = {
  produce: [...PRODUCE_ARGS, 'small', '-X', 'batch.num.messages=16'],
  consume: [...CONSUME_ARGS, 'small', '-X', 'fetch.message.max.bytes=16384'],
} as const;

interface RoundResult {
  /** Broker CPU seconds per GB. */
  readonly cost: number;
  /** MB/s, as reported by the client. */
  readonly rate: number;
}

/** A running broker and its bootstrap address. */
export interface TargetBroker {
  readonly pid: number;
  readonly bootstrap: string;
}

export interface PerformanceClientOptions {
  /** Path of the client binary; see `performanceClient` in the test harness. */
  readonly program: string;
  /** Odradek first, then Apache Kafka. */
  readonly brokers: readonly [odradek: TargetBroker, kafka: TargetBroker];
  /** Client settings, such as `security.protocol=ssl`. */
  readonly settings?: readonly string[];
  /** Records produced or consumed per round. */
  readonly records: number;
  /** Records per small-request warm-up round. Defaults to `records`. */
  readonly smallRecords?: number;
  /** Unmeasured rounds that let the JIT compilers warm up. */
  readonly warmUpRounds: number;
  /** Maximum ratio of Odradek's CPU time to Apache Kafka's. Not checked if omitted. */
  readonly maxCpuRatio?: number;
}

/** Produces and consumes the same 1 KB records on both brokers. */
export class PerformanceClient {
  readonly #options: PerformanceClientOptions;

  constructor(options: PerformanceClientOptions) {
    this.#options = options;
  }

  /** Produces the records that `rows('consume')` reads. */
  async prepare(): Promise<void> {
    for (const broker of this.#options.brokers) await this.#runClient(broker, [...PRODUCE_ARGS, 'read']);
  }

  /**
   * Measures CPU time and throughput of both brokers.
   * @param title row label, such as `produce 1 KB records`
   */
  async rows(workload: keyof typeof LOADS, title: string): Promise<Row[]> {
    const { brokers, warmUpRounds, maxCpuRatio = Number.POSITIVE_INFINITY } = this.#options;
    for (let round = 0; round < warmUpRounds; round++)
      for (const broker of brokers)
        await this.#runClient(broker, SMALL_LOADS[workload], this.#options.smallRecords);
    for (let round = 0; round < warmUpRounds; round++)
      for (const broker of brokers) await this.#runClient(broker, LOADS[workload]);
    const rounds: (readonly [odradek: RoundResult, kafka: RoundResult])[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const odradek = await this.#runClient(brokers[0], LOADS[workload]);
      rounds.push([odradek, await this.#runClient(brokers[1], LOADS[workload])]);
    }
    const row = (read: (result: RoundResult) => number, name: string, unit: string, digits: number): Row => {
      const [odradek, kafka] = [0, 1].map((side) =>
        median(rounds.map((round) => read(round[side] as RoundResult))),
      );
      const ratios = rounds
        .map(([odradekResult, kafkaResult]) => read(odradekResult) / read(kafkaResult))
        .sort((a, b) => a - b);
      const [min = Number.NaN, max = Number.NaN] = [ratios[0], ratios.at(-1)];
      const isMissed = name === 'CPU' && median(ratios) > maxCpuRatio;
      return {
        label: `${title}: ${name}`,
        measured: `${odradek?.toFixed(digits)} ${unit}`,
        reference: `Apache Kafka ${kafka?.toFixed(digits)} ${unit}`,
        ratio: `${median(ratios).toFixed(2)}× (${min.toFixed(2)} to ${max.toFixed(2)})${isMissed ? ' MISSED' : ''}`,
      };
    };
    return [row(({ cost }) => cost, 'CPU', 'cpu-s/GB', 2), row(({ rate }) => rate, 'throughput', 'MB/s', 0)];
  }

  async #runClient(
    broker: TargetBroker,
    args: readonly string[],
    records = this.#options.records,
  ): Promise<RoundResult> {
    const { program, settings = [] } = this.#options;
    // Pre-fault 1.5 times the bytes that one round writes.
    if (args.includes('-P')) prefaultMemory(records * RECORD_BYTES * 1.5);
    const before = cpuSeconds(broker.pid);
    const settingArgs = settings.flatMap((setting) => ['-X', setting]);
    const allArgs = [...args, ...settingArgs, '-b', broker.bootstrap, '-c', String(records), '-q'];
    const { stdout, stderr } = await run(program, allArgs, { timeoutMs: 120_000, expectCodes: 'any' });
    const match = /% (\d+) messages .* in (\d+)ms/.exec(stdout + stderr);
    // The client may miss the last record in its count, or include extra records that it had prefetched.
    const count = Number(match?.[1] ?? 0);
    if (count < records - 1) throw new Error(`the client transferred too few records: ${stdout}${stderr}`);
    const gigabytes = (count * RECORD_BYTES) / 1e9;
    return {
      cost: (cpuSeconds(broker.pid) - before) / gigabytes,
      rate: (gigabytes * 1e6) / Number(match?.[2]),
    };
  }
}
