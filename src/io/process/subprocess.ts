/** Starts the gateway or a worker as a child process. `parent-channel.ts` is the child's end. */
import childProcess, { type ChildProcess } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, readSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { findPackageFile } from '../node/package-files.ts';
import { IS_SINGLE_EXECUTABLE } from '../node/single-executable.ts';

/** Defined by the bundler. */
declare const ODRADEK_VERSION: string | undefined;

const MAX_PROC_FILE_BYTES = 64 * 1024;
const MAX_STDERR_LENGTH = 16 * 1024;
/** V8's default lets the young generation alone grow to 192 MiB. */
const SEMI_SPACE_MIB = 4;
const LOW_PRIORITY = 10;
/** Linux reports CPU time in these units on every architecture. */
const TICK_MS = 10;
/** When memory runs out, Linux kills a worker first, then the gateway, and the broker last. */
const OOM_SCORE_INCREMENT = 500;
const MAX_OOM_SCORE = 1000;
/** The only command-line flags that a child inherits. Others, such as `--test`, describe the parent. */
const NETWORK_FLAG =
  /^--(use-\w+-ca|tls-m\w+-v[\d.]+|\w+-fips|(tls-[\w-]+|openssl-config|dns-result-order)=\S+)$/;
/** Node accepts `_` for `-`, quotes, and a required value as the next word. */
const PARENT_ONLY_OPTIONS =
  /(?<=^|\s)"?--((inspect[-_](port|publish[-_]uid)|input[-_]type|max[-_]old[-_]space[-_]size[-_]percentage)"?(=|\s+)\S+|inspect\S*)/g;

let procBuffer: Buffer | undefined;

type SubprocessRole = 'gateway' | 'worker' | 'remote-storage';

export interface SubprocessOptions<Incoming> {
  /** The last argument. Other users can read a command line, so all data travels in messages. */
  readonly role: SubprocessRole;
  /** Processes with the same first task share a code cache. */
  readonly firstTask?: string;
  /** Defaults to the role's entry point. */
  readonly script?: string | undefined;
  readonly maxHeapBytes: number;
  /** Added to the environment. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly onMessage: (message: Incoming) => void;
}

export interface SubprocessExit {
  readonly isOutOfMemory: boolean;
  /** The exit code or signal, and what the process printed. */
  readonly description: string;
}

export interface SubprocessUsage {
  /** Of the main thread. */
  readonly cpuMs: number;
  /** Resident memory, without the executable's pages, which all processes share. */
  readonly memoryBytes: number;
}

/** Messages are copied as by `structuredClone`. */
export class Subprocess<Incoming, Outgoing extends object> {
  /** Resolves after the last message, and also if the process fails to start. */
  readonly exited: Promise<SubprocessExit>;
  readonly #child: ChildProcess;
  /** They stay open, so that a worker's budgets still apply when connections use up all descriptors. */
  readonly #procFiles = new Map<string, number>();

  /** @throws BrokerError if the script is missing from the installation */
  constructor({
    role,
    firstTask,
    script = entryPoint(role),
    variables,
    maxHeapBytes,
    onMessage,
  }: SubprocessOptions<Incoming>) {
    // The gateway and its workers form a process group, which a terminal's Ctrl-C does not reach.
    const isGroupLeader = role === 'gateway';
    const args = firstTask === undefined ? [script, role] : [script, firstTask, role];
    const child = childProcess.spawn(process.execPath, args, {
      env: { ...environment(maxHeapBytes), ...variables },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      serialization: 'advanced',
      detached: isGroupLeader,
      windowsHide: true,
    });
    this.#child = child;
    this.exited = exitOf(child);
    child.on('message', (message) => onMessage(message as Incoming));
    const { pid } = child;
    if (pid === undefined) return;
    attempt(() => raiseOomScore(pid));
    // A worker that is computing would not notice that the gateway is gone.
    if (isGroupLeader) child.once('exit', () => attempt(() => process.kill(-pid, 'SIGKILL')));
    else if (role === 'worker') attempt(() => this.#openProcFiles(pid));
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Has no effect if the process has exited. */
  send(message: Outgoing): void {
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }

  setKeepsParentAlive(isEnabled: boolean): void {
    // Bun's channel has neither method.
    for (const handle of [this.#child, this.#child.channel, this.#child.stderr as Socket | null])
      if (isEnabled) handle?.ref?.();
      else handle?.unref?.();
  }

  /** Measures a worker. Returns null without Linux's /proc, or if the process has exited. */
  usage(): SubprocessUsage | null {
    return attempt(() => {
      const stat = this.#readProcFile('stat');
      const [userTicks, systemTicks] = stat.slice(stat.lastIndexOf(')')).split(' ').slice(12);
      const kibibytes = /^RssAnon:\s*(\d+)/m.exec(this.#readProcFile('status'))?.[1];
      if (kibibytes === undefined) return null;
      return {
        cpuMs: (Number(userTicks) + Number(systemTicks)) * TICK_MS,
        memoryBytes: Number(kibibytes) * 1024,
      };
    });
  }

  /** Cannot be undone without privileges. */
  lowerPriority(): void {
    const { pid } = this.#child;
    const os = process.getBuiltinModule('node:os');
    if (pid === undefined) return;
    // On Linux, each thread has its own priority.
    for (const id of attempt(() => readdirSync(`/proc/${pid}/task`).map(Number)) ?? [pid])
      attempt(() => os.setPriority(id, Math.max(LOW_PRIORITY, os.getPriority(id))));
  }

  kill(): void {
    if (this.#child.pid !== undefined) this.#child.kill('SIGKILL');
  }

  #openProcFiles(pid: number): void {
    this.#child.once('exit', () => {
      for (const descriptor of this.#procFiles.values()) closeSync(descriptor);
      this.#procFiles.clear();
    });
    for (const name of ['stat', 'status'])
      this.#procFiles.set(name, openSync(`/proc/${pid}/task/${pid}/${name}`, 'r'));
  }

  #readProcFile(name: string): string {
    const descriptor = this.#procFiles.get(name);
    if (descriptor === undefined) return '';
    procBuffer ??= Buffer.alloc(MAX_PROC_FILE_BYTES);
    return procBuffer.toString('latin1', 0, readSync(descriptor, procBuffer, 0, procBuffer.length, 0));
  }
}

function entryPoint(role: SubprocessRole): string {
  // See tools/package/executable-main.cjs.
  if (IS_SINGLE_EXECUTABLE) return '--subprocess';
  const [bundle, source] =
    role === 'remote-storage'
      ? ['remote-storage.cjs', '../node/object-store/worker-main.ts']
      : ['gateway.cjs', '../../gateway/main.ts'];
  if (typeof ODRADEK_VERSION === 'string') return findPackageFile(bundle);
  return join(import.meta.dirname, source);
}

/** Flags go in NODE_OPTIONS, because a single executable accepts none on its command line. */
function environment(maxHeapBytes: number): NodeJS.ProcessEnv {
  return {
    // With a fixed threshold, glibc returns large freed buffers to the system.
    MALLOC_MMAP_THRESHOLD_: String(256 * 1024),
    ...process.env,
    NODE_OPTIONS: [
      process.env.NODE_OPTIONS?.replace(PARENT_ONLY_OPTIONS, '') ?? '',
      ...process.execArgv.filter((flag) => NETWORK_FLAG.test(flag)),
      `--max-old-space-size=${Math.floor(maxHeapBytes / 2 ** 20)}`,
      `--max-semi-space-size=${SEMI_SPACE_MIB}`,
      // With the default of four, a new worker's compiler and GC threads would delay schema lookups.
      '--v8-pool-size=1',
    ].join(' '),
    ELECTRON_RUN_AS_NODE: '1',
    // Under `node --watch`, the child would send a message for each module that it loads.
    WATCH_REPORT_DEPENDENCIES: undefined,
  };
}

function exitOf(child: ChildProcess): Promise<SubprocessExit> {
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-MAX_STDERR_LENGTH);
  });
  return new Promise((resolve) => {
    child.on('error', ({ message }) => resolve({ isOutOfMemory: false, description: message }));
    child.once('close', (code, signal) => {
      const isOutOfMemory = /fatal.*(out of memory|invalid size)/i.test(stderr);
      const detail = isOutOfMemory
        ? 'out of memory'
        : (/^\w*(Error|Failure)\b.*/ms.exec(stderr)?.[0] ?? stderr).trim();
      resolve({ isOutOfMemory, description: `${signal ?? `exit code ${code}`}${detail && `: ${detail}`}` });
    });
  });
}

function raiseOomScore(pid: number): void {
  const path = `/proc/${pid}/oom_score_adj`;
  const inherited = Number(readFileSync(path, 'latin1'));
  writeFileSync(path, String(Math.min(inherited + OOM_SCORE_INCREMENT, MAX_OOM_SCORE)));
}

/** For calls that fail if the platform lacks the feature or the process has just exited. */
function attempt<T>(call: () => T): T | null {
  try {
    return call();
  } catch {
    return null;
  }
}
