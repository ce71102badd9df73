/** One node with several workers, and the resources that they use. */
import { readFileSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { ClusterNode } from '../harness/cluster/cluster-node.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { type NodeProgram, ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { isEvent } from '../harness/logged-events.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';
import { peakMegabytes } from './figures.ts';

const WAIT = { timeoutMs: 3_600_000, intervalMs: 250 };

/** Worker 0 is also the controller. All timeouts have their defaults. */
export class WorkerNode {
  readonly node: ClusterNode;
  readonly bootstrap: readonly string[];
  readonly #emptyVolume: ReturnType<typeof volumeUsage>;
  /** The first log line of the current run, and the first that `takeUsage` has not seen. */
  #runStart = 0;
  #usageStart = 0;

  private constructor(node: ClusterNode, ports: readonly number[]) {
    this.node = node;
    this.bootstrap = ports.map((port) => `${node.spec.host}:${port}`);
    this.#emptyVolume = volumeUsage(node.spec.directory);
    const { host, controllerPort } = node.spec;
    node.configure({
      listeners: `PLAINTEXT://${host}:${ports[0]},CONTROLLER://${host}:${controllerPort}`,
      'odradek.worker.port.step': '1',
    });
  }

  /** Formats a node without starting it, runs `use`, then kills the node and deletes its files. */
  static async run<T>(workerCount: number, use: (node: WorkerNode) => Promise<T>): Promise<T> {
    const { path, remove } = temporaryDirectory('scale');
    const logFile = join(path, 'node.log');
    const plan = { id: 1, roles: 'broker,controller', program: probedProgram(workerCount), logFile } as const;
    let node: WorkerNode | undefined;
    try {
      const cluster = await NodeCluster.prepare(
        { after: () => undefined },
        { voters: 'configured', nodes: [plan], directory: path },
      );
      node = new WorkerNode(cluster.node(1), await reservePorts(workerCount));
      await cluster.format();
      return await use(node);
    } finally {
      await node?.kill();
      remove();
    }
  }

  /** Resolves when every worker is serving. */
  async start(): Promise<void> {
    const supervisor = this.node.process;
    this.#runStart = this.#lines().length;
    supervisor.launch();
    const isDecided = (): boolean => !supervisor.running || supervisor.lines.some(isEvent('node.ready'));
    await eventually('the node is ready', isDecided, WAIT);
    if (!supervisor.running) throw new Error(`the node exited:\n${supervisor.lines.slice(-20).join('\n')}`);
  }

  async stop(): Promise<void> {
    const { code, signal } = await this.node.process.stop(WAIT.timeoutMs);
    if (code !== 0) throw new Error(`the node exited with ${signal ?? code}`);
  }

  /** Sends SIGKILL to every process. The supervisor is stopped first, so that it restarts no worker. */
  async kill(): Promise<void> {
    if (!this.node.process.running) return;
    this.node.process.signal('SIGSTOP');
    const pids = this.#workerPids().filter(isRunning);
    for (const pid of pids) process.kill(pid, 'SIGKILL');
    await this.node.process.kill();
    await eventually('the workers have exited', () => !pids.some(isRunning), WAIT);
  }

  /** Describes the resource usage. Stalls and heap sizes cover the time since the previous call. */
  async takeUsage(): Promise<string> {
    const pids = this.#workerPids();
    const end = this.#lines().length;
    const haveReported = (): boolean => pids.every((pid) => this.#reports(end, [pid]).length > 0);
    const { running } = this.node.process;
    if (running) await eventually('every worker has reported', haveReported, { ...WAIT, timeoutMs: 120_000 });
    const max = (field: keyof Report, of: readonly number[]): number =>
      this.#reports(this.#usageStart, of).reduce((value, report) => Math.max(value, report[field]), 0);
    const { inodes, bytes } = volumeUsage(this.node.spec.directory);
    const allPids = [...new Set([...pids, this.node.process.pid])];
    const figures = [
      `longest stall ${max('stallMs', pids.slice(0, 1))} ms on the controller`,
      `${max('stallMs', pids)} ms on any worker`,
      ...(running ? [`peak RSS ${allPids.map(peakMegabytes).reduce((a, b) => a + b)} MB in total`] : []),
      `largest heap ${Math.round(max('heapBytes', pids) / 1e6)} MB`,
      `${inodes - this.#emptyVolume.inodes} inodes`,
      `${Math.round((bytes - this.#emptyVolume.bytes) / 1e6)} MB of disk`,
    ];
    this.#usageStart = this.#lines().length;
    return figures.join(', ');
  }

  /** By worker index. A single worker has no supervisor. */
  #workerPids(): number[] {
    const pids = [this.node.process.pid];
    for (const line of this.#lines().slice(this.#runStart).filter(isEvent('worker.starting'))) {
      const { worker, pid } = JSON.parse(line) as { worker: number; pid: number };
      pids[worker] = pid;
    }
    return pids;
  }

  #reports(firstLine: number, pids: readonly number[]): Report[] {
    return this.#lines()
      .slice(firstLine)
      .map((line) => line.split(' '))
      .filter(([tag, pid]) => tag === 'probe' && pids.includes(Number(pid)))
      .map(([, , stallMs, heapBytes]) => ({ stallMs: Number(stallMs), heapBytes: Number(heapBytes) }));
  }

  #lines(): string[] {
    return readFileSync(this.node.spec.logFile as string, 'utf8')
      .split('\n')
      .slice(0, -1);
  }
}

/** A line of `stall-probe.mjs`. */
interface Report {
  readonly stallMs: number;
  /** Includes garbage. */
  readonly heapBytes: number;
}

function probedProgram(workerCount: number): NodeProgram {
  const probe = join(import.meta.dirname, 'stall-probe.mjs');
  return {
    ...ODRADEK_NODE,
    command(propertiesFile) {
      const { command, args } = ODRADEK_NODE.command(propertiesFile);
      return { command, args: ['--import', probe, ...args, '--workers', String(workerCount)] };
    },
  };
}

/** Includes the files of other programs. Counting millions of files would take longer than the test. */
function volumeUsage(path: string): { readonly inodes: number; readonly bytes: number } {
  const { files, ffree, blocks, bfree, bsize } = statfsSync(path);
  return { inodes: files - ffree, bytes: (blocks - bfree) * bsize };
}

/** A killed process keeps its locks and ports until its last thread has exited. */
function isRunning(pid: number): boolean {
  try {
    return !/^State:\s+Z.*^Threads:\s+1$/ms.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}
