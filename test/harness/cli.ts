import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { ODRADEK_PROGRAM } from './odradek-broker.ts';
import { type RunOptions, type RunResult, run } from './run.ts';

const COMMAND_TIMEOUT_MS = 60_000;
/** Keeps the developer's profiles out of the tests, and the tests' files out of the home directory. */
const CONFIG_HOME = join(tmpdir(), `odradek-config-${process.pid}`);
process.on('exit', () => rmSync(CONFIG_HOME, { recursive: true, force: true }));

/** The commands as a user calls them, each a process of its own, towards one cluster. */
export class Cli {
  readonly bootstrap: string;
  readonly #option: string;

  /** @param option which kind of nodes `bootstrap` names. */
  constructor(bootstrap: string, option = '--bootstrap-server') {
    this.bootstrap = bootstrap;
    this.#option = option;
  }

  /** Runs `odradek WORDS`; every exit code is taken. */
  async call(words: readonly string[], options: Partial<RunOptions> = {}): Promise<RunResult> {
    return await run(process.execPath, this.arguments(words), {
      timeoutMs: COMMAND_TIMEOUT_MS,
      expectCodes: 'any',
      ...options,
      env: { XDG_CONFIG_HOME: CONFIG_HOME, ...options.env },
    });
  }

  /** Arguments of `node` for a command line, with the broker's address. */
  arguments(words: readonly string[]): string[] {
    return [ODRADEK_PROGRAM, ...words, this.#option, this.bootstrap];
  }

  /** Standard output of a command that succeeds. @throws Error with all output when it does not. */
  async text(words: readonly string[], options: Partial<RunOptions> = {}): Promise<string> {
    const { stdout } = await this.call(words, { ...options, expectCodes: [0] });
    return stdout;
  }

  /** As `text`, of a command with `--json`. */
  async json(words: readonly string[], options: Partial<RunOptions> = {}): Promise<unknown> {
    return JSON.parse(await this.text([...words, '--json'], options));
  }

  /** Code and standard error of a command. */
  async failure(words: readonly string[]): Promise<{ code: number | null; stderr: string }> {
    const { code, stderr } = await this.call(words);
    return { code, stderr };
  }
}

/** The commands that controllers answer, towards these. */
export function controllerCli(bootstrap: string): Cli {
  return new Cli(bootstrap, '--bootstrap-controller');
}

/** One thing that the commands do, whichever broker they talk to. */
export interface CliCase {
  readonly title: string;
  /** Topics and groups are named after the case, as all share a broker. */
  readonly run: (cli: Cli, t: TestContext) => Promise<void>;
}
