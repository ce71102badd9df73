/** Warms a server up until its CPU time per unit of work is stable. */
import { readdirSync, readFileSync } from 'node:fs';

/** A round that is this much cheaper than all earlier ones shows that the server is still getting faster. */
const MAX_IMPROVEMENT = 0.05;
/** Maximum share of a warm JVM's CPU time that goes to its JIT compiler threads. */
const MAX_COMPILER_SHARE = 0.05;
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
  /** Share of the CPU time used by a JVM's compiler threads; 0 for other servers. */
  readonly compilerShare: number;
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
    rounds.push({ cost, compilerShare: (after.compiler - before.compiler) / (after.total - before.total) });
  } while (!isStable(rounds) && elapsedSeconds() < maxSeconds);
  const outcome = isStable(rounds) ? 'warm' : 'NOT WARM';
  const history = rounds
    .map(({ cost, compilerShare }) => `${cost.toPrecision(3)}/${(compilerShare * 100).toFixed(0)}`)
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
      ({ cost, compilerShare }) =>
        cost >= bestEarlier * (1 - MAX_IMPROVEMENT) && compilerShare <= MAX_COMPILER_SHARE,
    );
}

/** Returns a suffix for a row's label that names the servers whose warm-up did not finish, if any. */
export function warmUpNote(isWarmByName: Readonly<Record<string, boolean>>): string {
  const names = Object.keys(isWarmByName).filter((name) => !isWarmByName[name]);
  return names.length === 0 ? '' : ` (NOT WARM: ${names.join(', ')})`;
}

/**
 * Warms up Odradek and then Apache Kafka under the same load, and returns the `warmUpNote`.
 * @param round runs the load once and returns the CPU time per unit of work
 */
export async function warmUpBoth<T extends { readonly pid: number }>(
  name: string,
  [odradek, kafka]: readonly [odradek: T, kafka: T],
  maxSeconds: number,
  round: (broker: T) => Promise<number>,
): Promise<string> {
  const isWarmByName: Record<string, boolean> = {};
  for (const [brokerName, broker] of Object.entries({ Odradek: odradek, 'Apache Kafka': kafka }))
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
  const { total, compiler } = threadTimes(pids);
  return (total - compiler) / 1e9;
}

/** Returns the CPU time of all threads and of HotSpot's compiler threads, in nanoseconds. Linux only. */
function threadTimes(pids: readonly number[]): { readonly total: number; readonly compiler: number } {
  const times = { total: 0, compiler: 0 };
  for (const pid of pids)
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const read = (file: string): string => readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8');
      try {
        const nanoseconds = Number(read('schedstat').split(' ')[0]);
        if (/^C[12] Compiler/.test(read('comm'))) times.compiler += nanoseconds;
        times.total += nanoseconds;
      } catch {
        // The thread exited after the directory was listed.
      }
    }
  return times;
}
