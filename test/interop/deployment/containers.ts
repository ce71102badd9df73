/** Runs containers of the release's image, each with its own root, network, processes and user. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { NodeNetwork } from '../../chaos/node-network.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { reportOutputLine } from '../../harness/error-guard.ts';
import { run, type RunOptions, type RunResult } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, type WaitOptions } from '../../harness/wait.ts';
import { asUser, type UnpackedImage, unpackImage } from './unpacked-image.ts';

const TITLE_VARIABLE = 'ODRADEK_ISOLATED_TEST';
const IMAGE_VARIABLE = 'ODRADEK_UNPACKED_IMAGE';
const ISOLATED_TIMEOUT_MS = 120_000;
const TIMEOUT = { timeoutMs: 15_000 };
/** A health check starts processes, which compete with the node that is starting. */
const HEALTH_CHECK_WAIT = { ...TIMEOUT, intervalMs: 1000 };

export interface ContainerSpec {
  readonly hostName: string;
  /** Replaces the image's entry point, as in Kubernetes. */
  readonly command?: readonly string[] | undefined;
  readonly args?: readonly string[] | undefined;
  readonly env?: Readonly<Record<string, string>>;
  /** Host files and directories by their path in the container. */
  readonly mounts?: Readonly<Record<string, string>>;
  /** Keys of `mounts`. */
  readonly readOnlyMounts?: readonly string[];
  /** `USER[:GROUP]`. Defaults to the image's. */
  readonly user?: string | undefined;
  readonly readOnlyRoot?: boolean | undefined;
  readonly noNewPrivileges?: boolean | undefined;
  /** A path on the admin port. Without it, readiness is the result of `healthCheck`. */
  readonly readinessPath?: string;
  /** Defaults to the image's. */
  readonly healthCheck?: readonly string[] | undefined;
}

/** Whether this process runs one `isolatedTest`, and so must not define the file's other tests. */
export const isIsolated = TITLE_VARIABLE in process.env;

let unpacked: Promise<UnpackedImage> | undefined;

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
    for (const tool of ['unshare', 'ip', 'skopeo', 'umoci', ...tools])
      if (toolOrSkip(t, tool) === null) return;
    unpacked ??= unpackImage();
    const image = JSON.stringify(await unpacked);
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
        env: { [TITLE_VARIABLE]: title, [IMAGE_VARIABLE]: image, NODE_TEST_CONTEXT: undefined },
      },
    );
    assert.match(stdout, / pass [1-9]/);
  });
}

function currentImage(): UnpackedImage {
  return JSON.parse(process.env[IMAGE_VARIABLE] ?? assert.fail('not in an isolatedTest')) as UnpackedImage;
}

export class Container {
  spec: ContainerSpec;
  /** Standard output and standard error since the last start. */
  output = '';
  /** Resolves to the exit code. */
  exited: Promise<number | null> = Promise.resolve(null);
  readonly #image = currentImage();
  readonly #network: NodeNetwork;
  readonly #id: number;
  #child: ChildProcess | null = null;

  constructor(spec: ContainerSpec, network: NodeNetwork, id: number) {
    this.spec = spec;
    this.#network = network;
    this.#id = id;
  }

  /** Starts a new container, as after `docker compose down`: only the mounts of the spec are kept. */
  start(spec = this.spec): void {
    this.spec = spec;
    const { root, config } = this.#image;
    const newId = (): string => randomBytes(32).toString('hex');
    const anonymous = Object.keys(config.Volumes).map((path) => [path, namedVolume(newId(), path)] as const);
    const mounts = Object.entries({ ...Object.fromEntries(anonymous), ...spec.mounts });
    const { command, args } = this.#network.commandOn(this.#id, 'unshare', [
      '--uts',
      '--pid',
      '--fork',
      join(import.meta.dirname, 'run-container.sh'),
      root,
      volume(newId()),
      this.#shortName,
      spec.readOnlyRoot === true ? 'ro' : 'rw',
      ...mounts
        .sort(([a], [b]) => a.length - b.length)
        .flatMap(([path, source]) => [
          source,
          path,
          spec.readOnlyMounts?.includes(path) === true ? 'ro' : 'rw',
        ]),
      '--',
      ...this.#inside([...(spec.command ?? config.Entrypoint), ...(spec.args ?? [])]),
    ]);
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.output = '';
    for (const stream of [child.stdout, child.stderr])
      createInterface(stream).on('line', (line) => {
        this.output += `${line}\n`;
        reportOutputLine(spec.hostName, line);
      });
    this.#child = child;
    this.exited = once(child, 'close').then(([code]) => code as number | null);
  }

  /** Signals the container's PID 1 and returns its exit code. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (this.isRunning) process.kill(await this.#initPid(), signal);
    return await this.exited;
  }

  /** Like `docker exec`. */
  async exec(command: readonly string[], options: Partial<RunOptions> = {}): Promise<RunResult> {
    const target = [`--target=${await this.#initPid()}`, '--mount', '--net', '--pid', '--uts', '--root'];
    return await run('nsenter', [...target, ...this.#inside(command)], { ...TIMEOUT, ...options });
  }

  /** Like `docker cp` of an executable file. */
  async copyScript(path: string, text: string): Promise<void> {
    const target = `/proc/${await this.#initPid()}/root${path}`;
    fs.writeFileSync(`${target}.tmp`, text, { mode: 0o755 });
    fs.renameSync(`${target}.tmp`, target);
  }

  /** Forwards a port of the test's loopback interface to the container. */
  publish(t: TestContext, hostPort: number, port: number): void {
    const proxy = net.createServer((socket) =>
      pipeline(socket, net.connect(port, this.spec.hostName), socket, () => {}),
    );
    proxy.listen(hostPort, '127.0.0.1');
    t.after(() => void proxy.close());
  }

  /** Returns the PID, inside the container, of a worker's latest process. */
  workerPid(index: number): number {
    const starts = this.output
      .split('\n')
      .filter((line) => line.includes('"worker.starting"'))
      .map((line) => JSON.parse(line) as { worker: number; pid: number });
    return starts.findLast(({ worker }) => worker === index)?.pid ?? assert.fail(this.output);
  }

  async probe(path: string): Promise<boolean> {
    return (await fetch(`http://${this.spec.hostName}:9644${path}`)).ok;
  }

  async waitUntilReady(): Promise<void> {
    const { readinessPath, healthCheck = this.#image.config.Healthcheck.Test.slice(1) } = this.spec;
    await this.waitUntil(
      'is ready',
      async () =>
        readinessPath === undefined
          ? (await this.exec(healthCheck)).code === 0
          : await this.probe(readinessPath),
      readinessPath === undefined ? HEALTH_CHECK_WAIT : TIMEOUT,
    );
  }

  /** @throws Error with the container's output if it exits first or the condition times out */
  async waitUntil(
    description: string,
    condition: () => boolean | Promise<boolean>,
    options: WaitOptions = TIMEOUT,
  ): Promise<void> {
    const expectation = `${this.spec.hostName} ${description}`;
    try {
      await eventually(expectation, async () => !this.isRunning || (await condition()), options);
      if (!this.isRunning) throw new Error(`${this.spec.hostName} exited with code ${await this.exited}`);
    } catch (cause) {
      throw new Error(this.output.slice(-1_000), { cause });
    }
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  get #shortName(): string {
    return this.spec.hostName.replace(/\..*/, '');
  }

  /** Returns our PID for the container's PID 1, once that process has changed its root. */
  async #initPid(): Promise<number> {
    const parent = this.#child?.pid;
    // The list is empty once the process has exited, and PID 0 would signal our own process group.
    let pid = Number.NaN;
    await this.waitUntil('has started', () => {
      pid = Number(fs.readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8'));
      return fs.readlinkSync(`/proc/${pid}/root`) !== '/';
    });
    return pid;
  }

  /** Wraps a command so that it gets the container's user, environment and working directory. */
  #inside(command: readonly string[]): string[] {
    const { User, Env, WorkingDir } = this.#image.config;
    const { user = User, env = {}, noNewPrivileges = false } = this.spec;
    return [
      '/usr/bin/env',
      `--chdir=${WorkingDir}`,
      ...(noNewPrivileges ? ['/usr/bin/setpriv', '--no-new-privs'] : []),
      ...asUser(this.#image, user),
      ...Env,
      ...Object.entries({ HOSTNAME: this.#shortName, ...env }).map((pair) => pair.join('=')),
      ...command,
    ];
  }
}

let volumeDirectory: string | undefined;

/** Returns a directory that belongs to UID 1000 and is removed when the isolated test exits. */
export function volume(name: string): string {
  if (volumeDirectory === undefined) {
    const { path, remove } = temporaryDirectory('containers');
    process.once('exit', remove);
    volumeDirectory = path;
  }
  const path = join(volumeDirectory, name);
  if (fs.mkdirSync(path, { recursive: true }) !== undefined) fs.chownSync(path, 1000, 1000);
  return path;
}

/** As in Docker, a new volume is a copy of the image's directory at `target`, or else belongs to root. */
export function namedVolume(name: string, target: string): string {
  const path = join(volume(`volumes/${name}`), '_data');
  if (fs.existsSync(path)) return path;
  const template = join(currentImage().root, target);
  if (fs.existsSync(template)) execFileSync('cp', ['--archive', template, path]);
  else fs.mkdirSync(path);
  return path;
}

/**
 * Creates a network of containers without starting them. Call it once, inside an `isolatedTest`. Containers
 * with the same host name share a network stack, as with `network_mode: host`.
 */
export function createContainers(t: TestContext, specs: readonly ContainerSpec[]): Container[] {
  const idOf = ({ hostName }: ContainerSpec) => specs.findIndex((spec) => spec.hostName === hostName) + 1;
  const ids = [...new Set(specs.map(idOf))];
  const network = NodeNetwork.create(ids, volume('network'), (id) => specs[id - 1]?.hostName ?? '');
  const containers = specs.map((spec) => new Container(spec, network, idOf(spec)));
  t.after(() => Promise.all(containers.map((container) => container.stop('SIGKILL'))));
  return containers;
}

/** Like `createContainers`, but starts them all and waits until they are ready. */
export async function startContainers(t: TestContext, specs: readonly ContainerSpec[]): Promise<Container[]> {
  const containers = createContainers(t, specs);
  for (const container of containers) container.start();
  for (const container of containers) await container.waitUntilReady();
  return containers;
}
