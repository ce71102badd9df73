/** The processes behind the browser tests: `odradek start --nodes 3 --console` and `odradek console`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { BrokerProcess } from '../brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../brokers/odradek-broker.ts';
import { Cli } from '../clients/cli.ts';
import { eventOf } from '../logged-events.ts';
import type { RunOptions } from '../run.ts';
import { NODE_FLAGS } from '../rounds.ts';
import { temporaryDirectory } from '../temporary.ts';
import { eventually } from '../wait.ts';

const START_TIMEOUT_MS = 30_000;
const SECURED_PATH_PREFIX = '/kafka/console';

/** Runs cleanups in registration order when it ends. A `TestContext` is one. */
export interface Scope {
  after(cleanup: () => unknown): void;
}

export interface User {
  readonly username: string;
  readonly password: string;
}

/** An ALLOW ACL, in the terms of `odradek acls add`. */
export interface Grant {
  readonly resource: 'topic' | 'group' | 'cluster' | 'transaction';
  /** Omitted for the cluster. */
  readonly name?: string;
  readonly prefixed?: boolean;
  /** Such as `read` or `describe-configs`. */
  readonly operations: readonly string[];
}

type LogFields = Readonly<Record<string, string | undefined>>;

export class ConsoleCluster {
  readonly secured: boolean;
  /** The console's base URL, ending with a slash. */
  readonly url: string;
  readonly registryUrl: string;
  /** On a secured cluster, these are the listeners that require a client certificate. */
  readonly bootstrap: string;
  /** The super user's client properties file, or null on a plain cluster. */
  readonly commandConfig: string | null;
  /** The data directory. Its `certificates` folder holds `ca.crt` and the super user's `admin.pem`. */
  readonly directory: string;
  /** A super user on a secured cluster. */
  readonly admin: User = { username: 'admin', password: 'admin-password' };

  private constructor(secured: boolean, directory: string, cluster: LogFields, gateway: LogFields) {
    this.secured = secured;
    this.directory = directory;
    this.url = baseUrl(gateway);
    this.registryUrl = gateway['schemaRegistry'] ?? '';
    this.commandConfig = cluster['commandConfig'] ?? null;
    const properties = this.commandConfig === null ? '' : readFileSync(this.commandConfig, 'utf8');
    this.bootstrap =
      /^bootstrap\.servers=(.*)$/m.exec(properties)?.[1]?.replaceAll('\\', '') ?? cluster['connectTo'] ?? '';
  }

  /** Starts three nodes, which stop when the scope ends. A secured console is served behind a path prefix. */
  static async start(scope: Scope, secured: boolean): Promise<ConsoleCluster> {
    const temporary = temporaryDirectory('console');
    const directory = join(temporary.path, 'data');
    const nodes = ['--nodes', '3', '--racks', 'a,b,c', '--port', '0', '--data-dir', directory];
    const gateway = ['--console', '--console-port', '0', '--schema-registry', '--schema-registry-port', '0'];
    const security = secured
      ? ['--secure', '--set', `odradek.console.path.prefix=${SECURED_PATH_PREFIX}`]
      : [];
    const settings = ['--set', 'group.initial.rebalance.delay.ms=0'];
    const parent = launch(scope, ['start', ...nodes, ...settings, ...gateway, ...security]);
    scope.after(temporary.remove);
    const ready = await loggedEvent(parent, 'cluster.ready');
    const cluster = new ConsoleCluster(secured, directory, ready, await loggedEvent(parent, 'gateway.ready'));
    if (secured) await cluster.addUser(cluster.admin, []);
    return cluster;
  }

  /** Runs a CLI command as the super user and returns its stdout. */
  readonly cli = (args: readonly string[], options: Partial<RunOptions> = {}): Promise<string> => {
    const config = this.commandConfig === null ? [] : ['--command-config', this.commandConfig];
    return new Cli(this.bootstrap).text([...args, ...config], options);
  };

  async addUser({ username, password }: User, grants: readonly Grant[]): Promise<void> {
    // The ACLs come first, so a broker that knows the user knows them too.
    for (const { resource, name, prefixed, operations } of grants) {
      const pattern = [resource, ...(name === undefined ? [] : [name]), ...(prefixed ? ['--prefixed'] : [])];
      await this.cli(['acls', 'add', ...pattern, '--user', username, '--operation', operations.join()]);
    }
    const passwordFile = join(this.directory, '..', 'password');
    writeFileSync(passwordFile, password);
    await this.cli(['users', 'add', username, '--password-file', passwordFile]);
  }

  /** Kills a node's process. The node stays down. */
  killNode(nodeId: number): void {
    process.kill(Number(readFileSync(join(this.directory, `node${nodeId}.pid`), 'utf8')), 'SIGKILL');
  }
}

/** Runs `odradek console` until the scope ends, and returns its base URL. */
export async function startConsole(scope: Scope, args: readonly string[]): Promise<string> {
  return baseUrl(await loggedEvent(launch(scope, ['console', '--port', '0', ...args]), 'gateway.ready'));
}

function launch(scope: Scope, args: readonly string[]): BrokerProcess {
  const child = new BrokerProcess({
    name: `odradek ${args[0]}`,
    command: process.execPath,
    args: [...NODE_FLAGS, ODRADEK_PROGRAM, ...args],
    port: 0,
    startTimeoutMs: START_TIMEOUT_MS,
  });
  child.launch();
  scope.after(() => child.dispose());
  return child;
}

async function loggedEvent(child: BrokerProcess, event: string): Promise<LogFields> {
  const find = (): string | undefined => child.lines.find((line) => eventOf(line) === event);
  await eventually(`${event} is logged`, () => find() ?? !child.running, { timeoutMs: START_TIMEOUT_MS });
  const line = find();
  if (line === undefined) throw new Error(`The process exited before ${event}:\n${child.lines.join('\n')}`);
  return JSON.parse(line) as LogFields;
}

function baseUrl(gateway: LogFields): string {
  return (gateway['console'] ?? '').replace(/\/?$/, '/');
}
