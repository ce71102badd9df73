// Tests the progress line on a real terminal by running a small program under `script`.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { toolOrSkip } from '../harness/environment.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const SOURCE = new URL('../../src/', import.meta.url).href;

/**
 * Source of a program that reports progress for at least 1500 ms, long enough for the line to appear, and
 * then prints its result.
 */
const program = (options: string) => `
import { showProgress } from '${SOURCE}cli/output/progress.ts';
import { exitAfterOutput, lineSink } from '${SOURCE}io/process/output.ts';
const end = performance.now() + 1500;
for (let count = 0; performance.now() < end || count < 1500; count += 10) {
  showProgress(count + ' records written' + '.'.repeat(200), ${options});
  await new Promise((resolve) => setTimeout(resolve, 10));
}
lineSink('stderr')('Done.');
await exitAfterOutput(0);
`;

test('progress rewrites a single terminal line and clears it at the end', async (t) => {
  const script = toolOrSkip(t, 'script');
  if (script === null) return;
  const directory = temporaryDirectory('progress');
  t.after(() => directory.remove());
  const onTerminal = async (options: string, redirection: string) => {
    const path = join(directory.path, 'work.ts');
    writeFileSync(path, program(options));
    const command = `stty cols 60; ${process.execPath} ${path} ${redirection}`;
    return await run(script, ['-qec', command, '/dev/null'], { timeoutMs: 30_000 });
  };
  const file = join(directory.path, 'out');
  for (const [options, redirection] of [
    ['{}', ''],
    ['{ printing: true }', `> ${file}`],
  ] as const) {
    const { stdout: output, elapsedMs } = await onTerminal(options, redirection);
    const lines = output.split('\r\x1b[K');
    // At most one update per 200 ms. The constant allows for the first update and the text before and after
    // the updates.
    assert.ok(lines.length <= 3 + elapsedMs / 200, `written ${lines.length} times in ${elapsedMs} ms`);
    assert.equal(lines[0], '');
    assert.ok(lines.length > 2);
    for (const line of lines.slice(1, -1)) {
      assert.match(line, /^\d+ records written\.+$/);
      // Truncated to one column less than the terminal width.
      assert.equal(line.length, 59);
    }
    assert.equal(lines.at(-1), 'Done.\r\n');
  }
  assert.equal(readFileSync(file, 'utf8'), '');
  const terminalOutput = async (options: string, redirection: string) =>
    (await onTerminal(options, redirection)).stdout;
  assert.equal(
    await terminalOutput('{ printing: true }', ''),
    'Done.\r\n',
    'no progress while records are printed to the terminal',
  );
  assert.equal(await terminalOutput('{}', '| cat'), 'Done.\r\n', 'no progress when stdout is piped');
  assert.equal(
    await terminalOutput('{}', `2> ${file}`),
    '',
    'no progress when stderr is redirected to a file',
  );
  assert.equal(readFileSync(file, 'utf8'), 'Done.\n');
});
