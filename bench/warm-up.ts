/** Warms a server up until its CPU time per unit of work is stable. */
import { readdirSync, readFileSync } from 'node:fs';
import { cpuSeconds } from './harness.ts';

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

/**
 * Returns the CPU time of the processes without that of a JVM's compiler threads. Even a warm JVM compiles in
 * occasional bursts, which a long-running broker would amortize.
 */
export function servingCpuSeconds(...pids: readonly number[]): number {
  const { total, hotSpot } = threadTimes(pids);
  return total - hotSpot;
}

/** The last CPU time seen for each compiler thread. It is kept because HotSpot ends idle threads. */
const compilerThreads = new Map<string, { pid: number; kind: 'hotSpot' | 'v8'; seconds: number }>();

/** Returns the CPU seconds of all threads, of HotSpot's compiler threads and of V8's workers. Linux only. */
function threadTimes(pids: readonly number[]): Readonly<Record<'total' | 'hotSpot' | 'v8', number>> {
  const times = { total: 0, hotSpot: 0, v8: 0 };
  for (const pid of pids) {
    times.total += cpuSeconds(pid);
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const path = `/proc/${pid}/task/${thread}`;
      try {
        const name = readFileSync(`${path}/comm`, 'utf8');
        if (!/^C[12] Compiler|V8Worker/.test(name)) continue;
        const seconds = Number(readFileSync(`${path}/schedstat`, 'utf8').split(' ')[0]) / 1e9;
        compilerThreads.set(path, { pid, kind: name.includes('V8Worker') ? 'v8' : 'hotSpot', seconds });
      } catch {
        // The thread exited after the directory was listed.
      }
    }
  }
  for (const { pid, kind, seconds } of compilerThreads.values())
    if (pids.includes(pid)) times[kind] += seconds;
  return times;
}
