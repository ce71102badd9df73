// Runs the examples in README.md verbatim and in order, except for RUN_ELSEWHERE, and checks the documented
// output.
import assert from 'node:assert/strict';
import { cpSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import manifest from '../../../package.json' with { type: 'json' };
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { copyCheckout } from '../../harness/system/checkout-copy.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { run } from '../../harness/run.ts';
import { eventually } from '../../harness/wait.ts';
import { createProject, runIn, userEnvironment, workDirectory } from './user-project.ts';

const TIMEOUT_MS = 120_000;
const DEFAULT_PORT = 9092;
/** Skipped here because `.ci/run` already runs them. */
const RUN_ELSEWHERE = ['npm ci', 'npm test'];

/** A fenced code block. */
interface Block {
  readonly language: string;
  readonly text: string;
}

function parseCodeBlocks(page: string): Block[] {
  return [...page.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(([, language = '', text = '']) => ({
    language,
    text,
  }));
}

/** Simulates a user who follows the README in a terminal. */
class ReadmeRunner {
  readonly #t: TestContext;
  /** The pinned Node is not on a user's PATH. */
  readonly #path = (process.env['PATH'] ?? '').split(':').filter((entry) => !entry.includes('node_modules'));
  #directory: string;
  #broker: BrokerProcess | null = null;

  constructor(t: TestContext, directory: string) {
    this.#t = t;
    this.#directory = directory;
  }

  get #environment(): Record<string, string | undefined> {
    return userEnvironment({ PATH: this.#path.join(':') });
  }

  prependToPath(directory: string): void {
    this.#path.unshift(directory);
  }

  async runBlock({ language, text }: Block): Promise<void> {
    if (language === 'sh') await this.#runLines(text.trim().split('\n'));
    else if (language === 'console') await this.#runConsoleBlock(text);
    else if (language === 'js') this.#saveProgram(text);
    else assert.fail(`unsupported code block language: ${language}`);
  }

  async stopBroker(): Promise<void> {
    await this.#broker?.stop();
  }

  async #runLines(lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      const command = line.replace(/\s+#.*$/, '');
      if (RUN_ELSEWHERE.includes(command)) continue;
      if (command.startsWith('npm start')) await this.#start(command);
      else await this.#run(command);
    }
  }

  /** Runs a command and returns its output. A `cd` carries over to later commands, as in a terminal. */
  async #run(command: string): Promise<string> {
    const cwdFile = join(this.#directory, '.cwd');
    const { stdout } = await run('bash', ['-e', '-c', `exec 2>&1; ${command}\npwd > '${cwdFile}'`], {
      timeoutMs: TIMEOUT_MS,
      cwd: this.#directory,
      env: this.#environment,
    });
    this.#directory = readFileSync(cwdFile, 'utf8').trim();
    rmSync(cwdFile);
    return stdout;
  }

  /** Stops the previous broker, if any, and starts a new one. */
  async #start(command: string): Promise<void> {
    await this.stopBroker();
    const broker = new BrokerProcess({
      name: command,
      command: 'bash',
      args: ['-c', `cd '${this.#directory}' && exec ${command}`],
      env: this.#environment as Record<string, string>,
      port: Number(/--port (\d+)/.exec(command)?.[1] ?? DEFAULT_PORT),
      startTimeoutMs: TIMEOUT_MS,
    });
    await broker.start();
    if (command.includes('--nodes'))
      await eventually('the cluster is ready', () => broker.lines.some(isEvent('cluster.ready')), {
        timeoutMs: TIMEOUT_MS,
      });
    this.#t.after(() => broker.stop());
    this.#broker = broker;
  }

  /** Runs each line that starts with `$ ` and compares its output with the lines that follow. */
  async #runConsoleBlock(text: string): Promise<void> {
    for (const step of text.split(/^\$ /m).slice(1)) {
      const end = step.indexOf('\n');
      const command = step.slice(0, end);
      assert.equal(await this.#run(command), step.slice(end + 1), command);
    }
  }

  /** Saves a program under the file name given in its first-line comment. */
  #saveProgram(text: string): void {
    const name = /^\/\/ (\S+)\n/.exec(text)?.[1];
    assert.ok(name !== undefined, 'a js block must start with a comment that names its file');
    writeFileSync(join(this.#directory, name), text);
  }
}

/** Installs the oldest Node that the README's examples allow, and returns the directory of the binary. */
async function installRequiredNode(readme: string): Promise<string> {
  const version = /^## Examples\n[^`]*Node\.js (\d+) or later/m.exec(readme)?.[1];
  assert.equal(`>=${version}`, manifest.engines.node);
  const project = createProject('node');
  await runIn(project, 'npm', [
    'install',
    '--no-audit',
    `node-${process.platform}-${process.arch}@${version}.0.0`,
  ]);
  return join(project, 'node_modules/.bin');
}

test('the README examples work when run in order', async (t) => {
  t.after(workDirectory.remove);
  if (toolOrSkip(t, 'kcat') === null) return;
  const checkout = join(workDirectory.path, 'odradek');
  await copyCheckout(checkout);
  // Stands in for `npm ci`.
  symlinkSync(join(ROOT_DIRECTORY, 'node_modules'), join(checkout, 'node_modules'));
  for (const path of globSync(['dist', '.build/{dist,odradek-linux-}*'], { cwd: ROOT_DIRECTORY }))
    cpSync(join(ROOT_DIRECTORY, path), join(checkout, path), { recursive: true });
  const readme = readFileSync(join(ROOT_DIRECTORY, 'README.md'), 'utf8');
  const [quickStart = [], examples = []] = readme.split(/^## Examples$/m).map(parseCodeBlocks);
  assert.ok(quickStart.length >= 2 && examples.length >= 5, 'too few code blocks in the README');
  const runner = new ReadmeRunner(t, checkout);
  for (const block of quickStart) await runner.runBlock(block);
  runner.prependToPath(await installRequiredNode(readme));
  for (const block of examples) await runner.runBlock(block);
  await runner.stopBroker();
});
