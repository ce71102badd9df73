// Runs the examples in README.md verbatim and in order, except for RUN_ELSEWHERE, and checks the documented
// output.
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { copyCheckout } from '../../harness/system/checkout-copy.ts';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { run } from '../../harness/run.ts';
import { eventually } from '../../harness/wait.ts';
import { userEnvironment, workDirectory } from './user-project.ts';

const TIMEOUT_MS = 300_000;
const DEFAULT_PORT = 9092;
/** Skipped here because `.ci/run` already runs it. */
const RUN_ELSEWHERE = 'npm test';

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
    // The README starts its own registry on the default address, which other tests rule out.
    return { ...userEnvironment({ PATH: this.#path.join(':') }), ODRADEK_SCHEMA_REGISTRY_URL: undefined };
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

  get brokerLines(): readonly string[] {
    return this.#broker?.lines ?? [];
  }

  async stopBroker(): Promise<void> {
    await this.#broker?.stop();
  }

  async #runLines(lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      const command = line.replace(/\s+#.*$/, '');
      if (command === RUN_ELSEWHERE) continue;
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

test('the README examples work when run in order in a fresh clone', async (t) => {
  t.after(workDirectory.remove);
  if (toolOrSkip(t, 'kcat') === null) return;
  const checkout = join(workDirectory.path, 'odradek');
  await copyCheckout(checkout);
  const readme = readFileSync(join(ROOT_DIRECTORY, 'README.md'), 'utf8');
  const [quickStart = [], examples = []] = readme.split(/^## Examples$/m).map(parseCodeBlocks);
  assert.ok(quickStart.length >= 2 && examples.length >= 5, 'too few code blocks in the README');
  const runner = new ReadmeRunner(t, checkout);
  for (const block of quickStart) await runner.runBlock(block);
  assert.deepEqual(runner.brokerLines.filter(isEvent('node.native_addon_unavailable')), []);
  runner.prependToPath(dirname(process.execPath));
  for (const block of examples) await runner.runBlock(block);
  await runner.stopBroker();
});
