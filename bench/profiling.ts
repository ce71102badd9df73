/**
 * Profiles brokers during a benchmark: JavaScript with V8's profiler, and all code with Linux `perf` if it is
 * installed.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeProgram } from '../test/harness/cluster/node-program.ts';

const PROFILE_DIRECTORY = process.env.ODRADEK_BENCH_PROFILE;
const SAMPLES_PER_SECOND = 1999;
/** The `perf` processes, keyed by the PID that they record. */
const recorders = new Map<number, ChildProcess>();

/** Returns the Node flags that write a CPU profile on exit, or none if profiling is off. */
export function profilerArguments(): string[] {
  if (PROFILE_DIRECTORY === undefined) return [];
  return ['--cpu-prof', '--cpu-prof-interval', '250', '--cpu-prof-dir', PROFILE_DIRECTORY];
}

/** Returns an Odradek program that writes a CPU profile on a clean shutdown if profiling is on. */
export function profiled(program: NodeProgram): NodeProgram {
  return {
    ...program,
    command(propertiesFile) {
      const { command, args } = program.command(propertiesFile);
      return { command, args: [...profilerArguments(), ...args] };
    },
  };
}

/** Starts `perf record` on a broker, including kernel time, if profiling is on and `perf` is installed. */
export function recordNative(pid: number): void {
  if (PROFILE_DIRECTORY === undefined || recorders.has(pid)) return;
  if (spawnSync('perf', ['--version']).status !== 0) return;
  const file = join(PROFILE_DIRECTORY, `perf-${pid}.data`);
  const args = ['record', '-q', '-F', String(SAMPLES_PER_SECOND), '-o', file, '-p', String(pid)];
  recorders.set(pid, spawn('perf', args, { stdio: 'ignore' }));
}

interface Profile {
  readonly nodes: readonly {
    readonly id: number;
    readonly callFrame: { readonly functionName: string; readonly url: string; readonly lineNumber: number };
  }[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

/** Returns the self time of each function in microseconds, summed over all profiles in a directory. */
function selfTimes(directory: string): Map<string, number> {
  const times = new Map<string, number>();
  for (const name of readdirSync(directory).filter((file) => file.endsWith('.cpuprofile'))) {
    const profile = JSON.parse(readFileSync(join(directory, name), 'utf8')) as Profile;
    const labels = new Map(
      profile.nodes.map(({ id, callFrame: { functionName, url, lineNumber } }) => [
        id,
        `${functionName || '(anonymous)'} ${url.replace(/^.*\//, '')}${lineNumber > 0 ? `:${lineNumber + 1}` : ''}`,
      ]),
    );
    for (const [i, id] of profile.samples.entries()) {
      const label = labels.get(id) ?? '?';
      times.set(label, (times.get(label) ?? 0) + (profile.timeDeltas[i] ?? 0));
    }
  }
  return times;
}

const IDLE = /^\((idle|root)\)/;

/** Returns one line for each of the functions with the highest self time, excluding idle time. */
export function topFunctions(directory: string, count: number): string[] {
  const times = [...selfTimes(directory)].filter(([label]) => !IDLE.test(label)).sort((a, b) => b[1] - a[1]);
  let total = 0;
  for (const [, time] of times) total += time;
  const lines = times.slice(0, count).map(([label, time]) => `${percent(time / total)}  ${label}`);
  const native = times.find(([label]) => label.startsWith('(program)'))?.[1] ?? 0;
  return [`native code and kernel, according to V8: ${percent(native / total).trim()}`, ...lines];
}

/** Returns the top symbols recorded by `perf`, or nothing if it did not run. */
export async function topSymbols(directory: string, count: number): Promise<string[]> {
  await Promise.all([...recorders.values()].map((recorder) => stopRecorder(recorder)));
  const lines: string[] = [];
  for (const name of existsSync(directory)
    ? readdirSync(directory).filter((file) => file.startsWith('perf-'))
    : []) {
    const args = [
      'report',
      '-i',
      join(directory, name),
      '--stdio',
      '--no-children',
      '-s',
      'dso,symbol',
      '-g',
      'none',
    ];
    const { stdout } = spawnSync('perf', args, { encoding: 'utf8', maxBuffer: 64 << 20 });
    const rows = stdout.split('\n').filter((line) => /^\s+\d/.test(line));
    lines.push(`${name}:`, ...rows.slice(0, count).map((line) => line.trimEnd()));
  }
  return lines;
}

async function stopRecorder(recorder: ChildProcess): Promise<void> {
  if (recorder.exitCode !== null || recorder.signalCode !== null) return;
  const exited = new Promise((done) => recorder.once('exit', done));
  recorder.kill('SIGINT');
  await exited;
}

function percent(fraction: number): string {
  return `${(fraction * 100).toFixed(1)} %`.padStart(7);
}
