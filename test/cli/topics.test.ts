// Runs the `odradek topics` cases against Odradek, and tests connection and usage errors. test/interop runs
// the same cases against Apache Kafka.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { freePort } from '../harness/temporary.ts';
import { topicsCases } from './cases/topics-cases.ts';
import { trimCases } from './cases/trim-cases.ts';

test('odradek topics', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run: runCase } of [...topicsCases, ...trimCases])
    await t.test(title, (step) => runCase(cli, step));
});

test('an unreachable broker is reported with a hint', async () => {
  const port = await freePort();
  const { code, stderr } = await new Cli(`127.0.0.1:${port}`).failure(['topics', 'list']);
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^odradek: cannot connect to 127\.0\.0\.1:\d+: .*ECONNREFUSED; .*--bootstrap-server to connect to .*\n$/,
  );
});

test('one reachable bootstrap server is enough', async (t) => {
  const target = await startTarget(t);
  const unusedPort = await freePort();
  const cli = new Cli(`127.0.0.1:${unusedPort},${target.process.bootstrap}`);
  assert.deepEqual(await cli.json(['topics', 'list']), []);
});

test('usage errors exit with status 2 and explain the correct usage', async () => {
  const call = async (...extraArgs: string[]) => {
    const args = [ODRADEK_PROGRAM, ...extraArgs];
    const { code, stderr } = await run(process.execPath, args, { timeoutMs: 60_000, expectCodes: 'any' });
    return [code, stderr.split('\n')[0]];
  };
  assert.deepEqual(await call('topics', 'lst'), [
    2,
    'odradek: unknown command \'lst\' (Did you mean list?); run "odradek topics --help" for usage',
  ]);
  assert.deepEqual(await call('topics', 'create'), [
    2,
    'odradek: missing required argument \'name\'; run "odradek topics create --help" for usage',
  ]);
  assert.deepEqual(await call('topics', 'list', '--timeout', '5'), [
    2,
    'odradek: invalid --timeout "5": expected a duration such as 500ms, 30s, 2m, 1h or 7d',
  ]);
  assert.deepEqual(await call('topics', 'create', 'x', '-p', '0'), [
    2,
    'odradek: invalid --partitions "0": expected an integer from 1 to 2147483647',
  ]);
  assert.deepEqual(await call('topics', 'list', '-b', 'a:b:c'), [
    2,
    'odradek: invalid address "a:b:c" in --bootstrap-server: expected host:port',
  ]);
});
