/** Warms a server up until its CPU time per unit of work is stable. */
import { readdirSync, readFileSync } from 'node:fs';

/** A round that is this much cheaper than all earlier ones shows that the server is still getting faster. */
const MAX_IMPROVEMENT = 0.05;
/** Maximum share of a warm JVM's CPU time that goes to its JIT compiler threads. */
const MAX_COMPILER_SHARE = 0.05;
/** Number of consecutive rounds that must meet both conditions. */
const STABLE_ROUNDS = 2;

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
  /** Runs one round of the load and returns the CPU time per unit of work. */
  readonly round: () => Promise<number>;
}

/** Repeats a load until `isStable` holds, and returns true, or until the time is up, and returns false. */
export async function warmUp({ name, pids, maxSeconds, round }: WarmUpOptions): Promise<boolean> {
  const startMs = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startMs) / 1000;
  const rounds: WarmUpRound[] = [];
  do {
    const before = threadTimes(pids);
    const cost = await round();
    const after = threadTimes(pids);
    rounds.push({ cost, compilerShare: (after.compiler - before.compiler) / (after.total - before.total) });
  } while (!isStable(rounds) && elapsedSeconds() < maxSeconds);
  const outcome = isStable(rounds) ? 'warm' : 'NOT WARM';
  const history = rounds
    .map(({ cost, compilerShare }) => `${cost.toPrecision(3)}/${(compilerShare * 100).toFixed(0)}`)
    .slice(-6)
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
