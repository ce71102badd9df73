// Checks command-line.md against the CLI. The examples must print the documented output, and the
// commands and options that it mentions must exist.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { COMMANDS } from '../../src/cli/commands.ts';
import { splitCommandLine } from '../../src/cli/completion/split-command-line.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';

const PAGE = readFileSync(join(ROOT_DIRECTORY, 'docs/reference/command-line.md'), 'utf8');

test('the examples print the documented output', async (t) => {
  const target = await startTarget(t);
  const directory = target.workDirectory;
  const program = `#!/bin/sh\nexec '${process.execPath}' '${ODRADEK_PROGRAM}' "$@"\n`;
  writeFileSync(join(directory, 'odradek'), program, { mode: 0o755 });
  const env = {
    PATH: `${directory}:${process.env['PATH'] ?? ''}`,
    XDG_CONFIG_HOME: directory,
    ODRADEK_BOOTSTRAP_SERVERS: target.process.bootstrap,
  };
  const [, block = ''] = /^```console\n(.*?)^```$/ms.exec(PAGE) ?? [];
  const steps = block.split(/^\$ /m).slice(1);
  assert.ok(steps.length >= 7);
  for (const step of steps) {
    const [command = '', ...output] = step.split('\n');
    const options = { timeoutMs: 60_000, expectCodes: 'any', env } as const;
    const { stdout } = await run('sh', ['-c', `${command} 2>&1`], options);
    assert.equal(stdout, output.join('\n'), command);
  }
});

test('the commands and options that the page mentions exist', async () => {
  const commandLines = Array.from(PAGE.matchAll(/`odradek (?!help|start|kafka-)([^`]+)`/g), ([, line = '']) =>
    line.replaceAll(/\s+/g, ' '),
  );
  assert.ok(commandLines.length >= 25);
  for (const line of commandLines) {
    const [name = '', ...words] = splitCommandLine(line).filter((word) => word !== '');
    let command = await COMMANDS.find((candidate) => candidate.name === name)?.load();
    assert.ok(command !== undefined, line);
    const subcommand = command.commands.find((candidate) => candidate.name() === words[0]);
    // A command that has subcommands can run without one only if it takes options itself.
    const needsSubcommand = command.commands.length > 0 && command.options.length === 0;
    assert.ok(subcommand !== undefined || !needsSubcommand || words.length === 0, line);
    command = subcommand ?? command;
    for (const word of words.filter((candidate) => candidate.startsWith('-')))
      assert.ok(
        command.options.some(({ long, short }) => long === word || short === word),
        `${line}: ${word}`,
      );
  }
});
