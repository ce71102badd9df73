/** Runs librdkafka's performance client against Odradek and Apache Kafka in alternating rounds. */
import { run } from '../test/harness/run.ts';
import { cpuSeconds, median, type Row, touchMemory } from './harness.ts';

const TURNS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const RECORD_BYTES = 1024;

const WRITE = ['-P', '-p', '0', '-s', String(RECORD_BYTES), '-t'] as const;
const READ = ['-C', '-p', '0', '-o', 'beginning', '-t'] as const;
/** Client arguments for each workload. */
const LOADS = {
  produce: [...WRITE, 'written'],
  consume: [...READ, 'read'],
} as const;
/**
 * The same workloads with many small requests, for warm-up. V8 optimizes a function after thousands of calls,
 * and a round with large batches makes only about 300 requests.
 */
const SMALL_LOADS = {
  produce: [...WRITE, 'small', '-X', 'batch.num.messages=16'],
  consume: [...READ, 'small', '-X', 'fetch.message.max.bytes=16384'],
} as const;

interface Figures {
  /** Broker CPU seconds per GB. */
  readonly cost: number;
  /** MB/s, as reported by the client. */
  readonly rate: number;
}

/** A running broker and its bootstrap address. */
export interface LoadedBroker {
  readonly pid: number;
  readonly bootstrap: string;
}

export interface PerformanceClientOptions {
  /** Path of the client binary; see `performanceClient` in the test harness. */
  readonly program: string;
  /** Odradek first, then Apache Kafka. */
  readonly brokers: readonly [own: LoadedBroker, other: LoadedBroker];
  /** Client settings, such as `security.protocol=ssl`. */
  readonly settings?: readonly string[];
  /** Records produced or consumed per round. */
  readonly records: number;
  /** Records per small-request warm-up round. Defaults to `records`. */
  readonly smallRecords?: number;
  /** Unmeasured rounds that let the JIT compilers warm up. */
  readonly warmUpTurns: number;
  /** Maximum ratio of Odradek's CPU time to Apache Kafka's. Not checked if omitted. */
  readonly maxCost?: number;
}

/** Produces and consumes the same 1 KB records on both brokers. */
export class PerformanceClient {
  readonly #options: PerformanceClientOptions;

  constructor(options: PerformanceClientOptions) {
    this.#options = options;
  }

  /** Produces the records that `rows('consume')` reads. */
  async prepare(): Promise<void> {
    for (const broker of this.#options.brokers) await this.#load(broker, [...WRITE, 'read']);
  }

  /**
   * Measures CPU time and throughput of both brokers.
   * @param title row label, such as `records of 1 KB written`
   */
  async rows(workload: keyof typeof LOADS, title: string): Promise<Row[]> {
    const { brokers, warmUpTurns, maxCost = Number.POSITIVE_INFINITY } = this.#options;
    for (let turn = 0; turn < warmUpTurns; turn++)
      for (const broker of brokers)
        await this.#load(broker, SMALL_LOADS[workload], this.#options.smallRecords);
    for (let turn = 0; turn < warmUpTurns; turn++)
      for (const broker of brokers) await this.#load(broker, LOADS[workload]);
    const turns: (readonly [own: Figures, other: Figures])[] = [];
    for (let turn = 0; turn < TURNS; turn++) {
      const own = await this.#load(brokers[0], LOADS[workload]);
      turns.push([own, await this.#load(brokers[1], LOADS[workload])]);
    }
    const row = (read: (figures: Figures) => number, name: string, unit: string, digits: number): Row => {
      const [own, other] = [0, 1].map((side) => median(turns.map((turn) => read(turn[side] as Figures))));
      const ratios = turns.map(([mine, others]) => read(mine) / read(others)).sort((a, b) => a - b);
      const [least = Number.NaN, most = Number.NaN] = [ratios[0], ratios.at(-1)];
      const isMissed = name === 'CPU' && median(ratios) > maxCost;
      return {
        what: `${title}: ${name}`,
        measured: `${own?.toFixed(digits)} ${unit}`,
        beside: `Apache Kafka ${other?.toFixed(digits)} ${unit}`,
        ratio: `${median(ratios).toFixed(2)}× (${least.toFixed(2)} to ${most.toFixed(2)})${isMissed ? ' MISSED' : ''}`,
      };
    };
    return [row(({ cost }) => cost, 'CPU', 'cpu-s/GB', 2), row(({ rate }) => rate, 'rate', 'MB/s', 0)];
  }

  async #load(
    broker: LoadedBroker,
    args: readonly string[],
    records = this.#options.records,
  ): Promise<Figures> {
    const { program, settings = [] } = this.#options;
    // Pre-fault 1.5 times the bytes that one round writes.
    if (args.includes('-P')) touchMemory(records * RECORD_BYTES * 1.5);
    const before = cpuSeconds(broker.pid);
    const more = settings.flatMap((setting) => ['-X', setting]);
    const all = [...args, ...more, '-b', broker.bootstrap, '-c', String(records), '-q'];
    const { stdout, stderr } = await run(program, all, { timeoutMs: 120_000, expectCodes: 'any' });
    const found = /% (\d+) messages .* in (\d+)ms/.exec(stdout + stderr);
    // The client may miss the last record in its count, or include extra records that it had prefetched.
    const count = Number(found?.[1] ?? 0);
    if (count < records - 1) throw new Error(`the client transferred too few records: ${stdout}${stderr}`);
    const gigabytes = (count * RECORD_BYTES) / 1e9;
    return {
      cost: (cpuSeconds(broker.pid) - before) / gigabytes,
      rate: (gigabytes * 1e6) / Number(found?.[2]),
    };
  }
}
