/** Runs the containers of a deployment as processes, each with its own network, mounts and environment. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { NodeNetwork } from '../../chaos/node-network.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { reportOutputLine } from '../../harness/error-guard.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const TITLE_VARIABLE = 'ODRADEK_ISOLATED_TEST';
const ISOLATED_TIMEOUT_MS = 120_000;

export interface ContainerSpec {
  readonly hostName: string;
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Host directories by their path in the container. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly readinessPath: string;
}

/**
 * Defines a test that runs in private network and mount namespaces, by running its file again inside them.
 */
export function isolatedTest(
  title: string,
  tools: readonly string[],
  body: (t: TestContext) => Promise<void>,
): void {
  const selected = process.env[TITLE_VARIABLE];
  if (selected === title) test(title, body);
  if (selected !== undefined) return;
  test(title, async (t) => {
    for (const tool of ['unshare', 'ip', ...tools]) if (toolOrSkip(t, tool) === null) return;
    const setup = ['--import', join(ROOT_DIRECTORY, 'tools/test-setup.mjs')];
    const { stdout } = await run(
      'unshare',
      [
        '--net',
        '--mount',
        '--pid',
        '--kill-child',
        '--mount-proc',
        process.execPath,
        ...setup,
        process.argv[1] ?? '',
      ],
      {
        timeoutMs: ISOLATED_TIMEOUT_MS,
        env: { [TITLE_VARIABLE]: title, NODE_TEST_CONTEXT: undefined },
      },
    );
    assert.match(stdout, / pass 1$/m);
  });
}

export class Container {
  readonly spec: ContainerSpec;
  readonly #command: { readonly command: string; readonly args: readonly string[] };
  readonly #env: Readonly<Record<string, string>>;
  #stop: ((signal: NodeJS.Signals) => Promise<number | null>) | null = null;

  constructor(spec: ContainerSpec, network: NodeNetwork, id: number, imageEnv: Record<string, string>) {
    this.spec = spec;
    this.#env = { ...imageEnv, ...spec.env };
    // The tmpfs lets us create the mount point without touching the host.
    const mounts = Object.entries(spec.mounts).map(
      ([path, source]) =>
        `mount -t tmpfs none ${dirname(path)}; mkdir ${path}; mount --bind ${source} ${path}; `,
    );
    const script = `${mounts.join('')}hostname ${spec.hostName.split('.')[0]}; exec "$@"`;
    this.#command = network.commandOn(id, 'unshare', ['--uts', 'sh', '-ec', script, 'sh', ...spec.command]);
  }

  start(): void {
    const child = spawn(this.#command.command, this.#command.args, {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    createInterface(child.stdout).on('line', (line) => reportOutputLine(this.spec.hostName, line));
    const exited = once(child, 'exit');
    this.#stop = async (signal) => {
      child.kill(signal);
      return (await exited)[0] as number | null;
    };
  }

  /** Returns the exit code. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    return (await this.#stop?.(signal)) ?? null;
  }

  async probe(path: string): Promise<boolean> {
    return (await fetch(`http://${this.spec.hostName}:9644${path}`)).ok;
  }

  async waitUntilReady(): Promise<void> {
    const { hostName, readinessPath } = this.spec;
    await eventually(`${hostName} is ready`, () => this.probe(readinessPath), { timeoutMs: 15_000 });
  }
}

let volumeDirectory: string | undefined;

/** Returns a named directory, which is removed when the isolated test exits. */
export function volume(name: string): string {
  if (volumeDirectory === undefined) {
    const { path, remove } = temporaryDirectory('containers');
    process.once('exit', remove);
    volumeDirectory = path;
  }
  const path = join(volumeDirectory, name);
  mkdirSync(path, { recursive: true });
  return path;
}

/** Starts all containers and waits until they are ready. Call it once, inside an `isolatedTest`. */
export async function startContainers(t: TestContext, specs: readonly ContainerSpec[]): Promise<Container[]> {
  const bin = volume('bin');
  writeFileSync(join(bin, 'odradek'), `#!/bin/sh\nexec '${process.execPath}' '${ODRADEK_PROGRAM}' "$@"\n`, {
    mode: 0o755,
  });
  const dockerfile = readFileSync(join(ROOT_DIRECTORY, 'Dockerfile'), 'utf8');
  const imageEnv = {
    ...Object.fromEntries(
      [...dockerfile.matchAll(/^ENV (\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]),
    ),
    PATH: `${bin}:/usr/sbin:/usr/bin:/sbin:/bin`,
  };
  const ids = specs.map((_, i) => i + 1);
  const network = NodeNetwork.create(ids, volume('network'), (id) => specs[id - 1]?.hostName ?? '');
  const containers = specs.map((spec, i) => new Container(spec, network, i + 1, imageEnv));
  t.after(() => Promise.all(containers.map((container) => container.stop('SIGKILL'))));
  for (const container of containers) container.start();
  for (const container of containers) await container.waitUntilReady();
  return containers;
}
