/**
 * Shared benchmark utilities: server processes, CPU and memory accounting, and load generation. A "bare"
 * program is a minimal C program in `limits/` that gives a lower bound for the cost of the broker's work.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import { nodeOf } from '../test/harness/environment.ts';
import { createInterface } from 'node:readline';
import { profilerArguments, recordNative } from './profiling.ts';
import { apiVersionsFrame, framed } from './requests.ts';

/** Root of the repository. */
export const ROOT = resolve(import.meta.dirname, '..');

/** A row of a result table. */
export interface Row {
  readonly label: string;
  /** The measured value, with its unit. */
  readonly measured: string;
  /** The reference value measured in the same run, or the target limit. */
  readonly reference: string;
  /** The ratio to the reference value, or whether the limit was met. */
  readonly ratio: string;
  /** Longest event loop stall of the broker, if it was monitored. */
  readonly stall?: string;
}

/** Event loop statistics of a broker since the previous report; see `probe.mjs`. */
export interface LoopReport {
  /** Longest timer delay, which is the longest time the event loop was blocked. */
  readonly longestStallMs: number;
  readonly p99StallMs: number;
}

/** A server process under test. */
export interface Server {
  readonly pid: number;
  readonly port: number;
  /** Time from process start to the first response; 0 if not measured. */
  readonly firstResponseMs: number;
  /** Returns event loop statistics since the previous call and resets them. Requires `watchLoop`. */
  takeLoopReport(): Promise<LoopReport>;
  stop(): Promise<void>;
}

/** The CPU seconds of the exited threads of each process, by its ID and start time. */
const exitedThreadSeconds = new Map<string, number>();

/** Returns the user and system CPU time of a process. Linux only. */
export function cpuSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const { 11: userTicks, 12: systemTicks, 19: startTime } = fields;
  let live = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      live += Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')[0]) / 1e9;
    } catch {
      // The thread exited after the directory was listed.
    }
  }
  // The process total includes exited threads but is rounded down to 10 ms, so it only bounds their time.
  const total = (Number(userTicks) + Number(systemTicks)) / 100;
  const key = `${pid} ${startTime}`;
  const exited = Math.max(exitedThreadSeconds.get(key) ?? 0, total - live);
  exitedThreadSeconds.set(key, exited);
  return live + exited;
}

/** Returns the CPU steal time of this virtual machine since boot. Linux only. */
export function stealSeconds(): number {
  // Steal time is the eighth value after the `cpu` label, in ticks of 10 ms.
  const stealTicks = readFileSync('/proc/stat', 'utf8').split(/\s+/)[8];
  return Number(stealTicks) / 100;
}

/** Returns the resident set size of a process. Linux only. */
export function residentBytes(pid: number): number {
  return Number(/VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024;
}

/** Sources that a bare program needs in addition to its own file and the headers. */
const EXTRA_SOURCES: Readonly<Record<string, readonly string[]>> = {
  ingest: ['native/records/checksum.c'],
  load: ['bench/limits/clients.c', 'native/records/checksum.c'],
  recover: ['native/records/checksum.c'],
};

/** Flags for the programs that are shared libraries. */
const EXTRA_FLAGS: Readonly<Record<string, readonly string[]>> = { copy: ['-shared', '-fPIC'] };

/** Compiles a program in `bench/limits/` if it is out of date, and returns the path of the binary. */
export function bareProgram(name: string): string {
  const sources = [`bench/limits/${name}.c`, ...(EXTRA_SOURCES[name] ?? [])].map((path) => join(ROOT, path));
  const binary = join(ROOT, '.build/bench', name);
  const headers = globSync(join(ROOT, 'bench/limits/*.h'));
  const modifiedMs = [...sources, ...headers].map((path) => statSync(path).mtimeMs);
  if (!existsSync(binary) || statSync(binary).mtimeMs < Math.max(...modifiedMs)) {
    mkdirSync(join(ROOT, '.build/bench'), { recursive: true });
    const flags = ['-std=c23', '-D_GNU_SOURCE', '-O2', '-Wall', '-Wextra', ...(EXTRA_FLAGS[name] ?? [])];
    execFileSync('cc', [...flags, '-o', binary, ...sources, '-pthread'], { stdio: 'inherit' });
  }
  return binary;
}

/** Runs `use` with a temporary directory and removes it afterwards. */
export async function withDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'odradek-bench-'));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns a free port. Another process may take it before the caller binds it. */
export async function freePort(): Promise<number> {
  const server = net.createServer();
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const { port } = server.address() as net.AddressInfo;
  await new Promise((done) => server.close(done));
  return port;
}

export interface BrokerOptions {
  /** Extra command-line arguments, appended after the port and data directory. */
  readonly settings?: readonly string[];
  /** Monitors event loop delay, at a cost of about 1% of a core. */
  readonly watchLoop?: boolean;
  /** File that receives the broker's log output. */
  readonly logFile?: string;
  /** Checkout whose bundled broker is started. Defaults to this repository. */
  readonly checkout?: string;
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Running brokers, killed on exit so that a failed benchmark leaks no processes. */
const brokers = new Set<ChildProcess>();
process.on('exit', () => {
  for (const broker of brokers) broker.kill('SIGKILL');
});

/** Starts the bundled broker on `directory` and waits for its first ApiVersions response. */
export async function startBroker(
  directory: string,
  options: BrokerOptions | readonly string[] = {},
): Promise<Server> {
  const {
    settings = [],
    watchLoop = false,
    logFile,
    checkout = ROOT,
    env,
  } = 'length' in options ? { settings: options } : options;
  const port = await freePort();
  const args = [
    ...(watchLoop ? ['--import', join(ROOT, 'bench/probe.mjs')] : []),
    ...profilerArguments(),
    join(checkout, 'dist/odradek.mjs'),
    'start',
    '--port',
    String(port),
    '--data-dir',
    directory,
    ...settings,
  ];
  const started = performance.now();
  const child = spawn(nodeOf(checkout), args, {
    env: { ...process.env, ...env },
    stdio: [
      'ignore',
      logFile === undefined ? 'ignore' : openSync(logFile, 'w'),
      'inherit',
      ...(watchLoop ? (['ipc'] as const) : []),
    ],
  });
  brokers.add(child);
  child.once('exit', () => brokers.delete(child));
  await awaitFirstResponse(port, child);
  const firstResponseMs = performance.now() - started;
  recordNative(child.pid as number);
  return server(child, port, firstResponseMs);
}

/** Starts the broker of another checkout on a temporary directory that is removed at shutdown. */
export async function startBaseline(checkout: string): Promise<Server> {
  const directory = mkdtempSync(join(tmpdir(), 'odradek-bench-'));
  const remove = () => rmSync(directory, { recursive: true, force: true });
  process.once('exit', remove);
  const baseline = await startBroker(directory, { checkout });
  const stop = async () => {
    await baseline.stop();
    remove();
  };
  return { ...baseline, stop };
}

/** Starts a bare server (a program in `limits/`) and reads its port from stdout. */
export async function startBare(name: string, args: readonly string[] = []): Promise<Server> {
  return await startServer(bareProgram(name), args);
}

/** Starts a server that prints its port. */
export async function startServer(command: string, args: readonly string[]): Promise<Server> {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  brokers.add(child);
  child.once('exit', () => brokers.delete(child));
  const port = await new Promise<number>((done, failed) => {
    child.stdout.once('data', (nextLine: Buffer) => done(Number(nextLine.toString())));
    child.once('exit', () =>
      failed(new Error(`${child.spawnargs.join(' ')} exited before it started listening`)),
    );
  });
  return server(child, port, 0);
}

/** Options of the load generator, `limits/load.c`. Frames include their size prefix. */
export interface LoadOptions {
  readonly frames: readonly Buffer[];
  readonly connections: number;
  /** Frames in flight on each connection. */
  readonly depth?: number;
  readonly seconds: number;
  /** Stops after this many responses, unless the time limit is reached first. */
  readonly responses?: number;
  /**
   * Open-loop request rate per second, across all connections. Without `idle` or `cpu`, the client runs at
   * real-time priority where the system permits it.
   */
  readonly rate?: number;
  /** Discards large responses in the kernel instead of reading them. */
  readonly discard?: 1;
  /** Runs the client at idle priority (SCHED_IDLE). */
  readonly idle?: 1;
  /** Pins the client to this CPU, where it polls its sockets at fixed ticks. */
  readonly cpu?: number;
  /** Called just before and just after the load, while the connections are open and the client waits. */
  readonly onBoundary?: () => void;
}

/** JSON output of the load generator. */
export interface LoadReport {
  readonly responses: number;
  readonly seconds: number;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** Smallest and largest response size, in bytes. */
  readonly smallest: number;
  readonly largest: number;
  readonly p50Us: number;
  readonly p99Us: number;
  readonly maxUs: number;
  /** These three are 0 unless the generator runs Kafka clients. */
  readonly records: number;
  readonly fetches: number;
  readonly endToEndP99Us: number;
  /** The generator's spare time and longest pause. Both are 0 without `cpu`. */
  readonly idleSeconds: number;
  readonly longestTickUs: number;
}

/** Load generator warnings already printed, so that each appears only once. */
const warnings = new Set<string>();

/** Runs the load generator against a port in a child process. */
export async function runLoad(port: number, options: LoadOptions): Promise<LoadReport> {
  const { frames, onBoundary, ...rest } = options;
  return await withDirectory(async (directory) => {
    const path = join(directory, 'frames');
    writeFileSync(path, Buffer.concat(frames));
    return await runGenerator({ ...rest, port, frames: path }, onBoundary);
  });
}

/** Runs `limits/load.c` with the given command-line options. */
export async function runGenerator(
  options: Readonly<Record<string, string | number>> & { readonly seconds: number },
  onBoundary?: LoadOptions['onBoundary'],
): Promise<LoadReport> {
  const args = Object.entries(options).map(([name, value]) => `${name}=${value}`);
  const child = spawn(bareProgram('load'), onBoundary === undefined ? args : [...args, 'meter=3'], {
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    // A safety net: the load generator normally stops by itself after `seconds`.
    timeout: Math.ceil(options.seconds + 30) * 1000,
  });
  const meter = child.stdio[3] as Duplex;
  meter.on('data', (byte: Buffer) => {
    onBoundary?.();
    meter.write(byte);
  });
  let output = '';
  let errors = '';
  child.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  child.stderr?.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  await new Promise((done) => child.once('close', done));
  if (child.exitCode !== 0) throw new Error(`load failed: ${errors}`);
  if (errors !== '' && !warnings.has(errors)) console.error(errors.trimEnd());
  warnings.add(errors);
  return JSON.parse(output) as LoadReport;
}

/** A set of connections held open by a child process. */
export interface HeldConnections {
  /**
   * Waits for the next response on every connection. May be called only once.
   * @returns the arrival times of the first and last response, in microseconds on the monotonic clock
   */
  awaitResponses(): Promise<{ readonly firstUs: number; readonly lastUs: number }>;
  end(): Promise<void>;
}

/**
 * Opens connections and sends one frame on each.
 * @param options.expectResponses true to wait for the responses; false if the server should delay them
 */
export async function holdConnections(
  port: number,
  options: {
    readonly connections: number;
    readonly frames: readonly Buffer[];
    readonly expectResponses: boolean;
  },
): Promise<HeldConnections> {
  const { connections, frames, expectResponses } = options;
  return await withDirectory(async (directory) => {
    const path = join(directory, 'frames');
    writeFileSync(path, Buffer.concat(frames));
    const args = [
      `port=${port}`,
      `connections=${connections}`,
      `frames=${path}`,
      `responses=${expectResponses ? 1 : 0}`,
    ];
    const child = spawn(bareProgram('hold'), args, { stdio: ['pipe', 'pipe', 'inherit'] });
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const nextLine = async (): Promise<string> => {
      const next = await lines.next();
      if (next.done === true) throw new Error('the process holding the connections exited');
      return next.value;
    };
    if ((await nextLine()) !== 'held') throw new Error('failed to open the connections');
    return {
      awaitResponses: async () => JSON.parse(await nextLine()) as { firstUs: number; lastUs: number },
      end: async () => {
        const exited = new Promise((done) => child.once('exit', done));
        child.kill('SIGKILL');
        await exited;
      },
    };
  });
}

/** Runs a load and returns its report together with the server's CPU time. */
export async function measureLoad(
  target: Server,
  options: LoadOptions,
): Promise<LoadReport & { readonly cpuSeconds: number }> {
  const before = cpuSeconds(target.pid);
  const report = await runLoad(target.port, options);
  return { ...report, cpuSeconds: cpuSeconds(target.pid) - before };
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const [lower = Number.NaN, upper = lower] = sorted.slice(
    (sorted.length - 1) >> 1,
    (sorted.length >> 1) + 1,
  );
  return (lower + upper) / 2;
}

/** Runs `use` while keeping all CPUs from halting. See `limits/awake.c` for the rationale. */
export async function withCpusAwake<T>(use: () => Promise<T>): Promise<T> {
  const child = spawn(bareProgram('awake'), { stdio: ['pipe', 'ignore', 'inherit'], detached: true });
  // With autogroups, a thread's priority counts only within its session, and the gateway has its own.
  const autogroup = `/proc/${child.pid}/autogroup`;
  if (existsSync(autogroup)) writeFileSync(autogroup, '19');
  try {
    return await use();
  } finally {
    child.stdin.end();
  }
}

/** Evicts files from the page cache so that the next reads hit the device. Requires no privileges. */
export function evictFiles(paths: readonly string[]): void {
  execFileSync(bareProgram('evict'), paths);
}

/**
 * Pre-faults memory by filling `bytes` of page cache and releasing it. In a virtual machine the first touch
 * of a page faults it in from the host, which costs far more than the write and would be charged to whichever
 * process runs first. Call this right before measuring: the host reclaims memory that stays free for a few
 * seconds.
 */
export function prefaultMemory(bytes: number, directory = tmpdir()): void {
  const path = join(directory, `odradek-touched-${process.pid}`);
  const chunk = Buffer.alloc(8 << 20, 1);
  for (let written = 0; written < bytes; written += chunk.length) appendFileSync(path, chunk);
  rmSync(path);
}

/** Returns the paths of a partition's segment files, in offset order. */
export function logFiles(directory: string, topicPartition: string): string[] {
  const partitionDirectory = join(directory, topicPartition);
  return readdirSync(partitionDirectory)
    .filter((name) => name.endsWith('.log'))
    .sort()
    .map((name) => join(partitionDirectory, name));
}

/** Returns the total size of a partition's segment files. */
export function logBytes(directory: string, topicPartition: string): number {
  let bytes = 0;
  for (const path of logFiles(directory, topicPartition)) bytes += statSync(path).size;
  return bytes;
}

/**
 * Runs a program to completion and returns its stdout.
 * @throws Error if the exit code is not 0
 */
export function output(program: string, args: readonly string[]): string {
  const result = spawnSync(program, args, { encoding: 'utf8' });
  if (result.status !== 0) throw new Error(`${program} failed: ${result.stderr}`);
  return result.stdout;
}

/** Wraps a child process. `stop` sends SIGTERM, then SIGKILL if the process has not exited after 20 s. */
function server(child: ChildProcess, port: number, firstResponseMs: number): Server {
  const exited = new Promise<void>((done) => child.once('exit', () => done()));
  return {
    pid: child.pid as number,
    port,
    firstResponseMs,
    takeLoopReport: () =>
      new Promise((done) => {
        child.once('message', (report) => done(report as LoopReport));
        child.send('report');
      }),
    stop: async () => {
      child.kill('SIGTERM');
      const killTimer = setTimeout(() => child.kill('SIGKILL'), 20_000);
      await exited;
      clearTimeout(killTimer);
    },
  };
}

/** Polls with ApiVersions every millisecond until the broker responds. */
async function awaitFirstResponse(port: number, child: ChildProcess): Promise<void> {
  const deadline = performance.now() + 30_000;
  while (performance.now() < deadline) {
    if (child.exitCode !== null)
      throw new Error(`the broker exited with code ${child.exitCode} before responding`);
    if ((await sendRequest(port, framed(apiVersionsFrame()))) !== null) return;
    await new Promise((done) => setTimeout(done, 1));
  }
  throw new Error('the broker did not respond within 30 s');
}

/**
 * Sends one request on a new connection. Returns the first chunk of the response, or null if there is none.
 */
export function sendRequest(port: number, request: Buffer): Promise<Buffer | null> {
  return new Promise((done) => {
    const socket = net.connect(port, '127.0.0.1', () => socket.write(request));
    const end = (response: Buffer | null) => {
      socket.destroy();
      done(response);
    };
    socket.once('data', end);
    socket.once('error', () => end(null));
    socket.once('close', () => end(null));
  });
}
