/** Warms a server up until its CPU time per unit of work is stable. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuSeconds } from './harness.ts';
import { threadTimesOf } from './thread-times.ts';

/** A round that is this much cheaper than all earlier ones shows that the server is still getting faster. */
const MAX_IMPROVEMENT = 0.05;
/** Maximum share of a warm JVM's CPU time that goes to HotSpot's compiler threads. */
const MAX_HOTSPOT_SHARE = 0.05;
/** The same for V8's worker threads. The limit is higher because they also collect garbage. */
const MAX_V8_SHARE = 0.1;
/** Number of consecutive rounds that must meet both conditions. */
const STABLE_ROUNDS = 2;
/** A shorter load is repeated to fill a round, because compilation comes in bursts. */
const MIN_ROUND_MS = 2_000;
/** Number of rounds shown in the progress output. */
const SHOWN_ROUNDS = 6;
/** Servers that use less than this share of a core count as idle. */
const IDLE_CORES = 0.1;
const IDLE_SAMPLE_MS = 100;
const MAX_IDLE_SAMPLES = 30;

/** One round of warm-up. */
export interface WarmUpRound {
  /** CPU time per unit of work. */
  readonly cost: number;
  /** Shares of the CPU time used by HotSpot's compiler threads and by V8's worker threads. */
  readonly hotSpotShare: number;
  readonly v8Share: number;
}

export interface WarmUpOptions {
  /** Names the server and the load in the progress output. */
  readonly name: string;
  /** The server's processes. */
  readonly pids: readonly number[];
  readonly maxSeconds: number;
  /** Runs the load once and returns the CPU time per unit of work. */
  readonly round: () => Promise<number>;
}

/** Repeats a load until `isStable` holds, and returns true, or until the time is up, and returns false. */
export async function warmUp({ name, pids, maxSeconds, round }: WarmUpOptions): Promise<boolean> {
  const startMs = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startMs) / 1000;
  const rounds: WarmUpRound[] = [];
  do {
    const before = threadTimes(pids);
    const costs: number[] = [];
    const endMs = performance.now() + MIN_ROUND_MS;
    while (performance.now() < endMs) costs.push(await round());
    const cost = costs.reduce((sum, value) => sum + value) / costs.length;
    const after = threadTimes(pids);
    const shareOf = (threads: 'hotSpot' | 'v8'): number =>
      (after[threads] - before[threads]) / (after.total - before.total);
    rounds.push({ cost, hotSpotShare: shareOf('hotSpot'), v8Share: shareOf('v8') });
  } while (!isStable(rounds) && elapsedSeconds() < maxSeconds);
  const outcome = isStable(rounds) ? 'warm' : 'NOT WARM';
  const history = rounds
    .map(
      ({ cost, hotSpotShare, v8Share }) =>
        `${cost.toPrecision(3)}/${((hotSpotShare + v8Share) * 100).toFixed(0)}`,
    )
    .slice(-SHOWN_ROUNDS)
    .join(' ');
  console.error(`${name}: ${outcome} after ${elapsedSeconds().toFixed(0)} s (cost/JIT %: ${history})`);
  return isStable(rounds);
}

/**
 * Returns true if the latest rounds were not cheaper than the best earlier round, and JIT compilation has
 * subsided. The cost alone is not enough: it also levels off while a compiler works through a long queue.
 */
export function isStable(rounds: readonly WarmUpRound[]): boolean {
  if (rounds.length <= STABLE_ROUNDS) return false;
  const bestEarlier = Math.min(...rounds.slice(0, -STABLE_ROUNDS).map(({ cost }) => cost));
  return rounds
    .slice(-STABLE_ROUNDS)
    .every(
      ({ cost, hotSpotShare, v8Share }) =>
        cost >= bestEarlier * (1 - MAX_IMPROVEMENT) &&
        hotSpotShare <= MAX_HOTSPOT_SHARE &&
        v8Share <= MAX_V8_SHARE,
    );
}

/** Returns a suffix for a row's label that names the servers whose warm-up did not finish, if any. */
export function warmUpNote(isWarmByName: Readonly<Record<string, boolean>>): string {
  const names = Object.keys(isWarmByName).filter((name) => !isWarmByName[name]);
  return names.length === 0 ? '' : ` (NOT WARM: ${names.join(', ')})`;
}

/**
 * Warms up both brokers under the same load, and returns the `warmUpNote`. Kafka goes first, so that Odradek
 * does not sit idle for minutes before it is measured.
 * @param round runs the load once and returns the CPU time per unit of work
 */
export async function warmUpBoth<T extends { readonly pid: number }>(
  name: string,
  [odradek, kafka]: readonly [odradek: T, kafka: T],
  maxSeconds: number,
  round: (broker: T) => Promise<number>,
): Promise<string> {
  const isWarmByName: Record<string, boolean> = {};
  for (const [brokerName, broker] of Object.entries({ 'Apache Kafka': kafka, Odradek: odradek }))
    isWarmByName[brokerName] = await warmUp({
      name: `${name}, ${brokerName}`,
      pids: [broker.pid],
      maxSeconds,
      round: () => round(broker),
    });
  return warmUpNote(isWarmByName);
}

/** Lets the waiting servers finish background work, such as JIT compilation, before another is measured. */
export async function waitUntilIdle(pids: readonly number[]): Promise<void> {
  const totalSeconds = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  for (let sample = 0; sample < MAX_IDLE_SAMPLES; sample++) {
    const before = totalSeconds();
    await sleep(IDLE_SAMPLE_MS);
    if (totalSeconds() - before < (IDLE_CORES * IDLE_SAMPLE_MS) / 1000) return;
  }
  console.error('A waiting server is still busy, which may raise the latency of the next round');
}

/**
 * Returns the CPU time of the processes without that of a JVM's compiler threads. Even a warm JVM compiles in
 * occasional bursts, which a long-running broker would amortize.
 */
export function servingCpuSeconds(...pids: readonly number[]): number {
  const { total, hotSpot } = threadTimes(pids);
  return total - hotSpot;
}

/** CPU time over an interval, without a JVM's compiler threads. */
export interface ServingCpu {
  readonly totalSeconds: number;
  readonly busiestThreadSeconds: number;
}

/** Returns a function that reports the CPU time that the processes have used since this call. */
export function startCpuMeter(pids: readonly number[]): () => ServingCpu {
  const totalBefore = servingCpuSeconds(...pids);
  const before = new Map(pids.flatMap(threadTimesOf).map(({ id, seconds }) => [id, seconds]));
  return () => {
    const threads = pids.flatMap(threadTimesOf).filter(({ compiler }) => compiler !== 'hotSpot');
    return {
      totalSeconds: servingCpuSeconds(...pids) - totalBefore,
      busiestThreadSeconds: Math.max(...threads.map(({ id, seconds }) => seconds - (before.get(id) ?? 0))),
    };
  };
}

/** The last CPU time seen for each compiler thread. It is kept because HotSpot ends idle threads. */
const compilerThreads = new Map<string, { pid: number; kind: 'hotSpot' | 'v8'; seconds: number }>();

/** Returns the CPU seconds of all threads, of HotSpot's compiler threads and of V8's workers. Linux only. */
function threadTimes(pids: readonly number[]): Readonly<Record<'total' | 'hotSpot' | 'v8', number>> {
  const times = { total: 0, hotSpot: 0, v8: 0 };
  for (const pid of pids) {
    times.total += cpuSeconds(pid);
    for (const { id, compiler, seconds } of threadTimesOf(pid))
      if (compiler !== null) compilerThreads.set(`${pid} ${id}`, { pid, kind: compiler, seconds });
  }
  for (const { pid, kind, seconds } of compilerThreads.values())
    if (pids.includes(pid)) times[kind] += seconds;
  return times;
}
