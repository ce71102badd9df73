// `npx odradek` runs on whichever Node is installed. An unsupported version must produce a one-line message
// rather than a syntax error from the bundle.
import assert from 'node:assert/strict';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';

const RUN_OPTIONS = { timeoutMs: 60_000, expectCodes: 'any' } as const;

for (const version of ['20.20.2', '25.19.0', '26.9.0']) {
  test(`Node ${version} gets a one-line message with the required version`, async () => {
    const fakeVersion = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '${version}' } })`;
    const source = `data:text/javascript,${encodeURIComponent(fakeVersion)}`;
    assertVersionError(
      await run(process.execPath, ['--import', source, ODRADEK_PROGRAM, '--help'], RUN_OPTIONS),
    );
  });
}

test('every Node on the PATH either runs the program or, if it is too old, prints the one-line message', async () => {
  for (const directory of (process.env.PATH ?? '').split(delimiter)) {
    const node = join(directory, 'node');
    if (!isExecutable(node)) continue;
    const { stdout } = await run(node, ['--version'], RUN_OPTIONS);
    const result = await run(node, [ODRADEK_PROGRAM, '--version'], RUN_OPTIONS);
    if (stdout.localeCompare('v26.15', 'en', { numeric: true }) >= 0)
      assert.equal(result.code, 0, result.stderr);
    else assertVersionError(result);
  }
});

function assertVersionError({
  code,
  stdout,
  stderr,
}: {
  code: number | null;
  stdout: string;
  stderr: string;
}): void {
  assert.match(stderr, /^odradek requires Node 26\.15 or newer, but this is v\S+ \(.+\)\n$/);
  assert.deepEqual({ code, stdout }, { code: 1, stdout: '' });
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
