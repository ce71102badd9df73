// Destructive commands prompt for confirmation on a terminal. The test gets a terminal from `script` and
// types the reply.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { toolOrSkip } from '../harness/environment.ts';
import { run } from '../harness/run.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';

test('deleting a topic on a terminal proceeds only if the user confirms', async (t) => {
  const script = toolOrSkip(t, 'script');
  if (script === null) return;
  const cli = await startCli(t);
  await cli.text(['topics', 'create', 'asked']);
  const deleteWithReply = async (reply: string) => {
    const command = [process.execPath, ...cli.arguments(['topics', 'delete', 'asked'])].join(' ');
    const options = { timeoutMs: 60_000, input: reply, expectCodes: 'any' } as const;
    return (await run(script, ['-qec', command, '/dev/null'], options)).stdout;
  };
  for (const reply of ['n\n', '\n', 'yesterday\n']) {
    assert.match(
      await deleteWithReply(reply),
      /Delete topic asked and all its records\? \[y\/N\] [^]*Canceled\. No changes were made\./,
    );
    assert.match(await cli.text(['topics', 'list']), /^asked/m);
  }
  assert.match(await deleteWithReply('y\n'), /Deleted topic asked\./);
  assert.doesNotMatch(await cli.text(['topics', 'list']), /^asked/m);
});

test("a record's control characters are escaped on a terminal, and unchanged in a pipe", async (t) => {
  const script = toolOrSkip(t, 'script');
  if (script === null) return;
  const cli = await startCli(t);
  const line = 'a\x1b]0;title\x07b\n';
  await cli.text(['produce', 'raw'], { input: line });
  assert.equal(await cli.text(['consume', 'raw']), line);
  const command = [process.execPath, ...cli.arguments(['consume', 'raw'])].join(' ');
  const { stdout } = await run(script, ['-qec', command, '/dev/null'], { timeoutMs: 60_000 });
  assert.ok(stdout.includes(String.raw`a\u001b]0;title\u0007b`), stdout);
});

async function startCli(t: TestContext): Promise<Cli> {
  const target = await startTarget(t);
  return new Cli(target.process.bootstrap);
}
