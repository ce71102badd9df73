// Runs the `odradek topics` cases against Odradek. test/interop runs the same cases against Apache Kafka.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { Cli } from '../harness/cli.ts';
import { ODRADEK_PROGRAM } from '../harness/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { startTarget } from '../harness/target.ts';
import { freePort } from '../harness/temporary.ts';
import { topicsCases } from './topics-cases.ts';
import { trimCases } from './trim-cases.ts';

test('odradek topics', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run: runCase } of [...topicsCases, ...trimCases])
    await t.test(title, (step) => runCase(cli, step));
});

test('a broker that is not there is told at once, with what to do', async () => {
  const port = await freePort();
  const { code, stderr } = await new Cli(`127.0.0.1:${port}`).failure(['topics', 'list']);
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^odradek: no connection to 127\.0\.0\.1:\d+: .*ECONNREFUSED; .*--bootstrap-server\n$/,
  );
});

test('of several bootstrap servers one that answers is enough', async (t) => {
  const target = await startTarget(t);
  const gone = await freePort();
  const cli = new Cli(`127.0.0.1:${gone},${target.process.bootstrap}`);
  assert.deepEqual(await cli.json(['topics', 'list']), []);
});

test('wrong command lines exit with 2 and say what would be right', async () => {
  const call = async (...words: string[]) => {
    const args = [ODRADEK_PROGRAM, ...words];
    const { code, stderr } = await run(process.execPath, args, { timeoutMs: 60_000, expectCodes: 'any' });
    return [code, stderr.split('\n')[0]];
  };
  assert.deepEqual(await call('topics', 'lst'), [
    2,
    "odradek: unknown command 'lst' (Did you mean list?); odradek topics --help tells more",
  ]);
  assert.deepEqual(await call('topics', 'create'), [
    2,
    "odradek: missing required argument 'name'; odradek topics create --help tells more",
  ]);
  assert.deepEqual(await call('topics', 'list', '--timeout', '5'), [
    2,
    'odradek: --timeout 5 is not a duration: write 500ms, 30s, 2m, 1h or 7d',
  ]);
  assert.deepEqual(await call('topics', 'create', 'x', '-p', '0'), [
    2,
    'odradek: --partitions 0 is not a whole number from 1 to 2147483647',
  ]);
  assert.deepEqual(await call('topics', 'list', '-b', 'a:b:c'), [
    2,
    'odradek: --bootstrap-server a:b:c is not an address: write host:port',
  ]);
});
