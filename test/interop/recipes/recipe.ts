/** Follows a section of docs/guides/recipes.md in a copy of its project. Only the ports are changed. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import { blocksOf, PROJECTS, projectFiles, type RecipeName } from './recipes-page.ts';

/** A build may have to download its dependencies. */
const COMMAND_TIMEOUT_MS = 150_000;
const WAIT = { timeoutMs: 45_000, intervalMs: 500 };
const KEEPS_RUNNING = /\s+# keeps running$/;
const ORDERS_PER_ROUND = 30;

export class Recipe {
  readonly #t: TestContext;
  readonly #name: RecipeName;
  readonly #cli: Cli;
  readonly #connectPort: number;
  readonly #root = temporaryDirectory('recipe');
  /** The consumer of the Setup section comes first, and the recipe's current process last. */
  readonly #running: { readonly command: string; readonly process: MemberProcess }[] = [];
  readonly #orders = ['spool', 'thread', 'star'];
  #directory = this.#root.path;

  private constructor(t: TestContext, name: RecipeName, bootstrap: string, connectPort: number) {
    this.#t = t;
    this.#name = name;
    this.#cli = new Cli(bootstrap);
    this.#connectPort = connectPort;
    t.after(async () => {
      for (const each of this.#running) await each.process.terminate('SIGKILL');
      this.#root.remove();
    });
  }

  /** Starts a broker, runs the Setup section and the recipe, and checks the first shipments. */
  static async follow(t: TestContext, name: RecipeName): Promise<Recipe> {
    const target = await startTarget(t);
    const recipe = new Recipe(t, name, target.process.bootstrap, await freePort());
    await recipe.#install();
    for (const { language, text } of [...blocksOf('Setup'), ...blocksOf(name)])
      if (language === 'sh') for (const line of text.trim().split('\n')) await recipe.#run(line);
    await recipe.#expectShipments();
    return recipe;
  }

  /** The working directory of the recipe's commands. */
  get directory(): string {
    return this.#directory;
  }

  /** Produces to every partition, and checks that all orders so far were shipped once and committed. */
  async shipMore(): Promise<void> {
    const orders = Array.from({ length: ORDERS_PER_ROUND }, (_, i) => `order-${this.#orders.length + i}`);
    const input = orders.map((value, i) => `${JSON.stringify({ value, partition: i % 3 })}\n`).join('');
    this.#orders.push(...orders);
    await this.#cli.text(['produce', 'orders', '--json'], { input });
    await this.#waitUntil('the group has committed every order', async () => {
      const group = await this.#cli.text([
        'groups',
        'describe',
        `shipping-${PROJECTS[this.#name]}`,
        '--json',
      ]);
      return group.match(/"lag": ?0\b/g)?.length === 3;
    });
    await this.#expectShipments();
  }

  /** Kills the recipe's process and starts it again, with an argument that is computed in between. */
  async crashAndRestart(argument: () => string): Promise<void> {
    const last = this.#running.pop();
    assert.ok(last !== undefined);
    await last.process.terminate('SIGKILL');
    this.#start(`${last.command} ${argument()}`);
  }

  async #install(): Promise<void> {
    for (const file of await projectFiles(this.#name)) {
      const copy = join(this.#root.path, file);
      mkdirSync(dirname(copy), { recursive: true });
      writeFileSync(copy, this.#withPorts(readFileSync(join(ROOT_DIRECTORY, file), 'utf8')));
    }
    const launcher = `XDG_CONFIG_HOME='${this.#root.path}' exec '${process.execPath}' '${ODRADEK_PROGRAM}'`;
    writeFileSync(
      join(this.#root.path, 'odradek'),
      `#!/bin/sh\n${launcher} "$@" -b ${this.#cli.bootstrap}\n`,
      {
        mode: 0o755,
      },
    );
  }

  async #run(line: string): Promise<void> {
    if (line.startsWith('cd ')) this.#directory = join(this.#directory, line.slice('cd '.length));
    else if (KEEPS_RUNNING.test(line)) this.#start(line.replace(KEEPS_RUNNING, ''));
    else await run('bash', this.#shellArguments(line), { timeoutMs: COMMAND_TIMEOUT_MS });
  }

  #start(command: string): void {
    const started = new MemberProcess(this.#t, 'bash', this.#shellArguments(`exec ${command} 2>&1`));
    this.#running.push({ command, process: started });
  }

  #shellArguments(command: string): string[] {
    return ['-ec', `PATH='${this.#root.path}':$PATH; cd '${this.#directory}'; ${this.#withPorts(command)}`];
  }

  #withPorts(text: string): string {
    return text
      .replaceAll('localhost:9092', this.#cli.bootstrap)
      .replaceAll('localhost:8083', `127.0.0.1:${this.#connectPort}`);
  }

  async #expectShipments(): Promise<void> {
    const shipments = (): string[] => this.#running[0]?.process.output.split('\n').slice(0, -1) ?? [];
    await this.#waitUntil('every order is shipped', () => shipments().length >= this.#orders.length);
    assert.deepEqual(shipments().sort(), this.#orders.toSorted());
  }

  async #waitUntil(description: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const probe = (): boolean | Promise<boolean> => {
      for (const each of this.#running) assert.ok(each.process.running, `${each.command} exited`);
      return isDone();
    };
    await eventually(description, probe, WAIT).catch((cause: unknown) => {
      const outputs = this.#running.map((each) => `$ ${each.command}\n${each.process.output.slice(-4_000)}`);
      throw new Error(outputs.join('\n'), { cause });
    });
  }
}
