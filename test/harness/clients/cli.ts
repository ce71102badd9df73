import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { ODRADEK_PROGRAM } from '../brokers/odradek-broker.ts';
import { type RunOptions, type RunResult, run } from '../run.ts';

const COMMAND_TIMEOUT_MS = 60_000;
/** Isolates the tests from the developer's CLI profiles and keeps their files out of the home directory. */
const CONFIG_HOME = join(tmpdir(), `odradek-config-${process.pid}`);
process.on('exit', () => rmSync(CONFIG_HOME, { recursive: true, force: true }));

/** Runs CLI commands against one cluster, each in a separate process. */
export class Cli {
  readonly bootstrap: string;
  readonly #bootstrapFlag: string;

  /** @param bootstrapFlag the flag that `bootstrap` is passed with. */
  constructor(bootstrap: string, bootstrapFlag = '--bootstrap-server') {
    this.bootstrap = bootstrap;
    this.#bootstrapFlag = bootstrapFlag;
  }

  /** Runs `odradek` with the given arguments. Accepts any exit code by default. */
  async call(args: readonly string[], options: Partial<RunOptions> = {}): Promise<RunResult> {
    return await run(process.execPath, this.arguments(args), {
      timeoutMs: COMMAND_TIMEOUT_MS,
      expectCodes: 'any',
      ...options,
      env: { XDG_CONFIG_HOME: CONFIG_HOME, ...options.env },
    });
  }

  /** Returns the `node` arguments for a command, including the bootstrap address. */
  arguments(args: readonly string[]): string[] {
    return [ODRADEK_PROGRAM, ...args, this.#bootstrapFlag, this.bootstrap];
  }

  /**
   * Runs a command and returns its stdout.
   * @throws Error with the tail of the output if the command fails.
   */
  async text(args: readonly string[], options: Partial<RunOptions> = {}): Promise<string> {
    const { stdout } = await this.call(args, { ...options, expectCodes: [0] });
    return stdout;
  }

  /** Runs a command with `--json` and returns the parsed output. */
  async json(args: readonly string[], options: Partial<RunOptions> = {}): Promise<unknown> {
    return JSON.parse(await this.text([...args, '--json'], options));
  }

  /** Runs a command and returns its exit code and stderr. */
  async failure(args: readonly string[]): Promise<{ code: number | null; stderr: string }> {
    const { code, stderr } = await this.call(args);
    return { code, stderr };
  }
}

/** Returns a CLI that connects directly to the controllers. */
export function controllerCli(bootstrap: string): Cli {
  return new Cli(bootstrap, '--bootstrap-controller');
}

/** A CLI test case that can run against either Odradek or Kafka. */
export interface CliCase {
  readonly title: string;
  /** All cases share a broker, so each must use unique topic and group names. */
  readonly run: (cli: Cli, t: TestContext) => Promise<void>;
}
