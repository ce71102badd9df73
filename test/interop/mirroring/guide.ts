/** Runs the commands of docs/guides/mirroring.md, with only their addresses replaced. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const PAGE = readFileSync(join(ROOT_DIRECTORY, 'docs/guides/mirroring.md'), 'utf8');

/** Returns the text under a heading, or only that of one numbered step. */
export function guideText(heading: string, step?: number): string {
  const section = PAGE.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`));
  const text = step === undefined ? section : section?.split(/^\d+\. /m)[step];
  return text ?? assert.fail(`mirroring.md lacks ${heading} ${step ?? ''}`);
}

export class Guide {
  /** The working directory of the commands. */
  readonly directory: string;
  /** Bootstrap addresses, by the host names in the guide. */
  readonly #hosts: Readonly<Record<string, string>>;

  constructor(t: TestContext, hosts: Readonly<Record<string, string>>) {
    const { path, remove } = temporaryDirectory('guide');
    t.after(remove);
    this.directory = path;
    this.#hosts = hosts;
  }

  /** Runs the commands of a numbered step, or those with the given subcommands. Each must succeed. */
  async follow(heading: string, selection: number | readonly string[]): Promise<string> {
    const isStep = typeof selection === 'number';
    const commands = [
      ...guideText(heading, isStep ? selection : undefined).matchAll(
        /odradek mirror (\w+) [^`\n]*:9092[^`\n]*/g,
      ),
    ]
      .filter(([, name = '']) => isStep || selection.includes(name))
      .map(([command]) =>
        command.replaceAll(
          /(\S+):\d+/g,
          (_, host: string) => this.#hosts[host] ?? assert.fail(`unknown host ${host}`),
        ),
      );
    assert.ok(commands.length >= (isStep ? 1 : selection.length), `commands are missing under ${heading}`);
    const script = ['odradek() { "$NODE" "$PROGRAM" "$@"; }', ...commands].join('\n');
    const env = { NODE: process.execPath, PROGRAM: ODRADEK_PROGRAM, XDG_CONFIG_HOME: this.directory };
    return (await run('sh', ['-ec', script], { timeoutMs: 60_000, cwd: this.directory, env })).stdout;
  }
}
