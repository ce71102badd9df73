/** Runs one load against several pinned servers, in alternating rounds. */
import { execFileSync } from 'node:child_process';
import { prefaultMemory } from '../harness.ts';
import { listOption, numberOf } from '../options.ts';
import { recordNative } from '../profiling.ts';
import { type ServingCpu, startCpuMeter, waitUntilIdle, warmUp } from '../warm-up.ts';
import type { Replay } from './replay.ts';
import { serverUtilization, type Trial } from './search.ts';
import { benchCpus, type PinnedServer } from './servers.ts';
import { type Shape, SHAPES } from './shapes.ts';

export const TRIAL_OPTIONS = {
  ...listOption(
    'loads',
    SHAPES.map(({ name }) => name),
  ),
  '--seconds=2': /^--seconds=[1-9]\d?$/,
  '--max-warm-up=SECONDS': /^--max-warm-up=\d+$/,
  '--set=NAME=VALUE': /^--set=[^=]+=/,
  '--verbose': /^--verbose$/,
};

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 3);
const TRIAL_SECONDS = 2;
const SATURATION_SECONDS = 1;
const MAX_WARM_UP_SECONDS = 240;
/** Part of a warm-up runs at this share of the saturation rate, where a server takes other code paths. */
const WARM_UP_LOAD = 0.7;
/** A server counts as warm again when its cost is within this factor of its last warm-up round. */
const MAX_REWARMED_COST = 1.25;
const MAX_REWARM_TRIALS = 20;

/** The results of one server. */
export interface Side<Round> {
  readonly name: string;
  readonly isWarm: boolean;
  readonly rounds: readonly Round[];
}

/** A load on one server. */
export class TrialRunner {
  readonly #name: string;
  readonly #server: PinnedServer;
  readonly #replay: Replay;
  readonly #flags: readonly string[];
  #peakBytesPerSecond = 1;
  #warmCpuUs = Infinity;

  constructor(shape: Shape, server: PinnedServer, replay: Replay, flags: readonly string[]) {
    this.#name = `${shape.name}, ${server.name}`;
    this.#server = server;
    this.#replay = replay;
    this.#flags = flags;
  }

  /** Keeps the maximum number of requests in flight. */
  saturate(): Promise<Trial> {
    return this.run(0, SATURATION_SECONDS);
  }

  async run(
    recordsPerSecond: number,
    seconds: number = numberOf(this.#flags, 'seconds', TRIAL_SECONDS),
  ): Promise<Trial> {
    prefaultMemory(1.5 * this.#peakBytesPerSecond * seconds);
    let readCpu: (() => ServingCpu) | undefined;
    let cpu: ServingCpu = { totalSeconds: NaN, busiestThreadSeconds: NaN };
    const onBoundary = (): void => {
      if (readCpu === undefined) readCpu = startCpuMeter(this.#server.pids);
      else cpu = readCpu();
    };
    const report = await this.#replay.run({
      recordsPerSecond,
      seconds,
      onBoundary,
      cpu: benchCpus().generator,
    });
    this.#peakBytesPerSecond = Math.max(this.#peakBytesPerSecond, report.sentBytes / report.seconds);
    const trial = {
      recordsPerSecond: report.records / report.seconds,
      p99Ms: Math.max(report.p99Us, report.endToEndP99Us) / 1000,
      cpuUs: (cpu.totalSeconds * 1e6) / report.records,
      busiestThreadUs: (cpu.busiestThreadSeconds * 1e6) / report.records,
      generatorUtilization: 1 - report.idleSeconds / report.seconds,
      generatorPauseMs: report.longestTickUs / 1000,
    };
    if (this.#flags.includes('--verbose')) {
      const offered = recordsPerSecond === 0 ? 'saturated' : `offered ${recordsPerSecond.toFixed(0)}`;
      console.error(`${this.#name}, ${offered}: ${describeTrial(trial)}, ${report.fetches} fetches`);
    }
    return trial;
  }

  /** Returns false if the time limit came first. */
  async warmUp(): Promise<boolean> {
    const { pids, needsWarmUp } = this.#server;
    if (!needsWarmUp) return true;
    const round = async (): Promise<number> => {
      const { recordsPerSecond, cpuUs } = await this.run(0, TRIAL_SECONDS);
      await this.run(WARM_UP_LOAD * recordsPerSecond, TRIAL_SECONDS / 2);
      this.#warmCpuUs = cpuUs;
      return cpuUs;
    };
    const maxSeconds = numberOf(this.#flags, 'max-warm-up', MAX_WARM_UP_SECONDS);
    return await warmUp({ name: this.#name, pids, maxSeconds, round });
  }

  /** A Node.js server that has been idle for a minute can be cold again. Returns false if it stays slow. */
  async rewarm(): Promise<boolean> {
    if (!this.#server.needsWarmUp) return true;
    for (let trial = 0; trial < MAX_REWARM_TRIALS; trial++)
      if ((await this.saturate()).cpuUs <= MAX_REWARMED_COST * this.#warmCpuUs) return true;
    return false;
  }
}

/** Warms up the servers that can handle the load, and returns their results in the same order. */
export async function measureShape<Round>(
  servers: readonly PinnedServer[],
  shape: Shape,
  flags: readonly string[],
  measureRound: (runner: TrialRunner) => Promise<Round>,
): Promise<Side<Round>[]> {
  const sides = [];
  // Odradek comes last, so that it does not sit idle during Kafka's long warm-up.
  for (const server of servers.toReversed()) {
    const replay = await server.open(shape);
    if (replay === null) continue;
    const runner = new TrialRunner(shape, server, replay, flags);
    sides.unshift({ server, replay, runner, isWarm: await runner.warmUp(), rounds: new Array<Round>() });
  }
  for (const pid of servers[0]?.pids ?? []) recordNative(pid);
  for (let round = 0; round < ROUNDS; round++)
    for (const side of round % 2 === 0 ? sides : sides.toReversed()) {
      const { server, runner, rounds } = side;
      // Write back the previous server's data now, not during this one's trials.
      execFileSync('sync');
      await waitUntilIdle(servers.filter((other) => other !== server).flatMap(({ pids }) => pids));
      if (!(await runner.rewarm())) side.isWarm = false;
      rounds.push(await measureRound(runner));
    }
  for (const { replay } of sides) await replay.close();
  return sides.map(({ server, isWarm, rounds }) => ({ name: server.name, isWarm, rounds }));
}

export function formatPercent(share: number): string {
  return `${(100 * share).toFixed(0)}%`;
}

export function formatCount(count: number): string {
  return Math.round(count).toLocaleString('en');
}

function describeTrial(trial: Trial): string {
  return [
    `${trial.recordsPerSecond.toFixed(0)} records/s`,
    `p99 ${trial.p99Ms.toFixed(1)} ms`,
    `${trial.cpuUs.toFixed(2)} µs per record`,
    `server ${formatPercent(serverUtilization(trial))}`,
    `generator ${formatPercent(trial.generatorUtilization)} (longest pause ${trial.generatorPauseMs.toFixed(0)} ms)`,
  ].join(', ');
}
