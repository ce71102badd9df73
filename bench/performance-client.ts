/** Runs librdkafka's performance client against Odradek and Apache Kafka in alternating rounds. */
import { execFileSync } from 'node:child_process';
import { run } from '../test/harness/run.ts';
import { median, type Row, prefaultMemory } from './harness.ts';
import { formatRatio, formatTarget, ratiosOf, type Target } from './ratios.ts';
import { servingCpuSeconds, warmUpBoth } from './warm-up.ts';

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const RECORD_BYTES = 1024;
const MAX_SMALL_WARM_UP_SECONDS = 90;
/** The limit for producing also bounds the disk space, at about 200 MB per second. */
const MAX_WARM_UP_SECONDS = { produce: 30, consume: 120 } as const;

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
  produce: [...PRODUCE_ARGS, 'small', '-X', 'batch.num.messages=4'],
  consume: [...CONSUME_ARGS, 'small', '-X', 'fetch.message.max.bytes=8192'],
} as const;
const SMALL_LOAD_RECORDS = 30_000;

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
}

/** Targets for the ratio of Odradek's result to Apache Kafka's. */
export interface Targets {
  readonly cost?: Target;
  readonly rate?: Target;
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
  async rows(workload: keyof typeof LOADS, title: string, targets: Targets = {}): Promise<Row[]> {
    const { brokers } = this.#options;
    await warmUpBoth(
      `${title}, small requests`,
      brokers,
      MAX_SMALL_WARM_UP_SECONDS,
      async (broker) => (await this.#runClient(broker, SMALL_LOADS[workload], SMALL_LOAD_RECORDS)).cost,
    );
    const note = await warmUpBoth(
      title,
      brokers,
      MAX_WARM_UP_SECONDS[workload],
      async (broker) => (await this.#runClient(broker, LOADS[workload])).cost,
    );
    // Write back the data of the warm-up now, not during the measurement.
    execFileSync('sync');
    const sides = brokers.map((broker) => ({ broker, rounds: [] as RoundResult[] }));
    for (let round = 0; round < ROUNDS; round++)
      for (const { broker, rounds } of round % 2 === 0 ? sides : sides.toReversed())
        rounds.push(await this.#runClient(broker, LOADS[workload]));
    const row = (metric: keyof RoundResult, name: string, unit: string, digits: number): Row => {
      const [odradek = [], kafka = []] = sides.map(({ rounds }) => rounds.map((result) => result[metric]));
      const target = targets[metric];
      return {
        label: `${title}: ${name}${target === undefined ? '' : `, ${formatTarget(target)}`}${note}`,
        measured: `${median(odradek).toFixed(digits)} ${unit}`,
        reference: `Apache Kafka ${median(kafka).toFixed(digits)} ${unit}`,
        ratio: formatRatio(ratiosOf(odradek, kafka), target),
      };
    };
    return [row('cost', 'CPU', 'cpu-s/GB', 2), row('rate', 'throughput', 'MB/s', 0)];
  }

  async #runClient(
    broker: TargetBroker,
    args: readonly string[],
    records = this.#options.records,
  ): Promise<RoundResult> {
    const { program, settings = [] } = this.#options;
    // Pre-fault 1.5 times the bytes that one round writes.
    if (args.includes('-P')) prefaultMemory(records * RECORD_BYTES * 1.5);
    const before = servingCpuSeconds(broker.pid);
    const settingArgs = settings.flatMap((setting) => ['-X', setting]);
    const allArgs = [...args, ...settingArgs, '-b', broker.bootstrap, '-c', String(records), '-q'];
    const { stdout, stderr } = await run(program, allArgs, { timeoutMs: 120_000, expectCodes: 'any' });
    const match = /% (\d+) messages .* in (\d+)ms/.exec(stdout + stderr);
    // The client may miss the last record in its count, or include extra records that it had prefetched.
    const count = Number(match?.[1] ?? 0);
    if (count < records - 1) throw new Error(`the client transferred too few records: ${stdout}${stderr}`);
    const gigabytes = (count * RECORD_BYTES) / 1e9;
    return {
      cost: (servingCpuSeconds(broker.pid) - before) / gigabytes,
      rate: (gigabytes * 1e6) / Number(match?.[2]),
    };
  }
}
