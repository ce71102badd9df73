/** Starts servers that are pinned to one core, which leaves another to the load generator. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerProcess } from '../../test/harness/brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../../test/harness/brokers/odradek-broker.ts';
import { workerPid } from '../../test/harness/brokers/worker-processes.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import type { NodeProgram } from '../../test/harness/cluster/node-program.ts';
import { isEvent } from '../../test/harness/logged-events.ts';
import { reservePorts } from '../../test/harness/system/port-reservation.ts';
import { eventually } from '../../test/harness/wait.ts';
import { BENCH_SETTINGS, withCluster } from '../cluster-pair.ts';
import { bareProgram, ROOT, type Server, startServer, withDirectory } from '../harness.ts';
import type { Scope } from '../scopes.ts';
import { threadTimesOf } from '../thread-times.ts';
import { withAdmin } from '../topics.ts';
import { bareReplay, KafkaReplay, type Replay } from './replay.ts';
import type { Shape } from './shapes.ts';

const START_TIMEOUT_MS = 30_000;

export interface PinnedServer {
  readonly name: string;
  readonly pids: readonly number[];
  /** False for a program that is compiled ahead of time. */
  readonly needsWarmUp: boolean;
  /** Returns null if the server cannot handle the load. */
  open(shape: Shape): Promise<Replay | null>;
}

/** Returns the first and last CPU that this process may use, which are unlikely to share a physical core. */
export function benchCpus(): { readonly generator: number; readonly server: number } {
  const list = /Cpus_allowed_list:\s*(\S+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '';
  const [generator, ...others] = list.split(/[,-]/).map(Number);
  const server = others.at(-1);
  if (generator === undefined || server === undefined) throw new Error('this benchmark needs two CPUs');
  return { generator, server };
}

/** Pins the program from its start, so that its runtime sizes its thread pools for one core. */
function pinned(program: NodeProgram): NodeProgram {
  return {
    ...program,
    startTimeoutMs: 2 * program.startTimeoutMs,
    command(propertiesFile) {
      const { command, args } = program.command(propertiesFile);
      return { command: 'taskset', args: tasksetArguments([command, ...args]) };
    },
  };
}

export function brokerServer(
  program: NodeProgram,
  settings: Readonly<Record<string, string>>,
): Scope<PinnedServer> {
  return (use) =>
    withCluster(
      pinned(program),
      ({ name, pids, nodes }) => {
        const { pid, port } = (nodes[0] as ClusterNode).process;
        moveJvmCompilers(pid);
        return kafkaProtocolServer(port, { name, pids, needsWarmUp: true })(use);
      },
      { nodes: 1, settings },
    );
}

/** An Odradek node whose workers and supervisor all share the server's core. */
export function workersServer(
  workers: number,
  settings: Readonly<Record<string, string>>,
): Scope<PinnedServer> {
  const name = workers === 1 ? '1 worker' : `${workers} workers`;
  const overrides = Object.entries({ ...BENCH_SETTINGS, 'odradek.worker.port.step': '1', ...settings });
  return (use) =>
    withDirectory(async (directory) => {
      const port = (await reservePorts(workers))[0] as number;
      const args = tasksetArguments([
        process.execPath,
        ODRADEK_PROGRAM,
        'start',
        `--workers=${workers}`,
        `--port=${port}`,
        `--data-dir=${directory}`,
        ...overrides.map(([setting, value]) => `--set=${setting}=${value}`),
      ]);
      const node = new BrokerProcess({
        name,
        command: 'taskset',
        args,
        port,
        startTimeoutMs: START_TIMEOUT_MS,
      });
      try {
        await node.start();
        const isReady = (): boolean => node.lines.some(isEvent('node.ready'));
        await eventually('every worker is ready', isReady, { timeoutMs: START_TIMEOUT_MS });
        const children = Array.from(
          { length: workers === 1 ? 0 : workers },
          (_, index) => workerPid(node.pid, index) as number,
        );
        return await kafkaProtocolServer(port, { name, pids: [node.pid, ...children], needsWarmUp: true })(
          use,
        );
      } finally {
        await node.dispose();
      }
    });
}

/** franz-go's broker for tests, which keeps records in memory. */
export function kfakeServer(): Scope<PinnedServer> {
  const program = join(ROOT, '.build/bench/kfake');
  execFileSync('go', ['build', '-buildvcs=false', '-o', program], {
    cwd: join(import.meta.dirname, 'kfake'),
    stdio: 'inherit',
  });
  return (use) =>
    withPinnedProgram([program], ({ pid, port }) =>
      kafkaProtocolServer(port, { name: 'kfake', pids: [pid], needsWarmUp: false })(use),
    );
}

/** A bare server has no partitions and no consumers, so it is a limit only for the simplest load. */
export function bareServer(program: 'ingest' | 'echo'): Scope<PinnedServer> {
  const isSupported = (shape: Shape): boolean => shape.readers === 0 && shape.batchesPerSend === 1;
  return (use) =>
    withDirectory((directory) =>
      withPinnedProgram([bareProgram(program), directory], ({ pid, port }) =>
        use({
          name: `bare ${program}`,
          pids: [pid],
          needsWarmUp: false,
          open: (shape) => Promise.resolve(isSupported(shape) ? bareReplay(port, shape) : null),
        }),
      ),
    );
}

function kafkaProtocolServer(port: number, server: Omit<PinnedServer, 'open'>): Scope<PinnedServer> {
  return (use) =>
    withAdmin({ port }, (admin) => use({ ...server, open: (shape) => KafkaReplay.open(admin, shape) }));
}

/**
 * Moves a JVM's compiler threads to the generator's core. On the saturated core, they would slow the warm-up,
 * and every later compilation would count against the capacity.
 */
function moveJvmCompilers(pid: number): void {
  for (const { id } of threadTimesOf(pid).filter(({ compiler }) => compiler === 'hotSpot'))
    execFileSync('taskset', ['--cpu-list', '--pid', String(benchCpus().generator), String(id)]);
}

async function withPinnedProgram<T>(
  commandLine: readonly string[],
  use: (server: Server) => Promise<T>,
): Promise<T> {
  const server = await startServer('taskset', tasksetArguments(commandLine));
  try {
    return await use(server);
  } finally {
    await server.stop();
  }
}

function tasksetArguments(commandLine: readonly string[]): string[] {
  return ['--cpu-list', String(benchCpus().server), ...commandLine];
}
