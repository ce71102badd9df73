// The protocol and lifetime of `odradek fixture`. test/interop/fixtures/ covers the packages that wrap it.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

/** Starts a fixture whose stderr is never read, after running `prelude` in a shell. */
function launch(t: TestContext, prelude = '') {
  const temporary = temporaryDirectory('fixture');
  const env = { ...process.env, TMPDIR: temporary.path, KAFKA_NUM_PARTITIONS: 'ignored' };
  const child = spawn('sh', ['-c', `${prelude} exec "$0" "$1" fixture`, process.execPath, ODRADEK_PROGRAM], {
    env,
  });
  const exited = once(child, 'exit');
  t.after(() => {
    child.kill('SIGKILL');
    child.stderr.destroy();
    temporary.remove();
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  let lastId = 0;
  const receive = async () => JSON.parse((await lines.next()).value ?? '');
  const send = (method: string, params?: unknown) =>
    child.stdin.write(`${JSON.stringify({ id: ++lastId, method, params })}\n`);
  const files = () =>
    readdirSync(temporary.path, { recursive: true, encoding: 'utf8' }).filter((path) =>
      path.startsWith('odradek-fixture-'),
    );
  return {
    child,
    send,
    receive,
    files,
    call: async (method: string, params?: unknown) => {
      send(method, params);
      const { id, result, error } = await receive();
      assert.equal(id, lastId);
      return result ?? `${error.code}: ${error.message}`;
    },
    assertCleanExit: async () => {
      assert.deepEqual(await exited, [0, null]);
      assert.deepEqual(files(), []);
    },
  };
}

const INVALID_REQUESTS: readonly (readonly [method: string, params: unknown, error: RegExp])[] = [
  ['start', {}, /^REQUEST_INVALID: start may be called only once/],
  ['toString', {}, /^REQUEST_INVALID: unknown method toString/],
  ['records', [], /invalid params: expected object, got array/],
  ['records', {}, /invalid topic: expected string, got null/],
  ['records', { topic: 'missing' }, /^UNKNOWN_TOPIC_OR_PARTITION/],
  ['createTopic', { name: 'a', partition: 1 }, /unknown field partition/],
  ['createTopic', { name: 'a b' }, /^CONFIG_INVALID/],
  ['produce', { topic: 'orders', value: 'plain text' }, /invalid value: expected padded base64/],
  ['produce', { topic: 'orders', headers: [null] }, /expected an object, got null/],
  ['produce', { topic: 'orders', partition: 9 }, /^UNKNOWN_TOPIC_OR_PARTITION/],
  ['failNext', { api: 'Prodce', delayMs: 1 }, /^FAULT_INVALID: .*did you mean Produce/],
  ['faultStatus', { faultId: 0 }, /unknown fault 0/],
  ['killNodes', { nodeIds: [] }, /at least one node ID/],
  ['killNodes', { nodeIds: [1] }, /start the fixture with the nodes option/],
];

test('invalid requests get an error and leave the fixture usable', async (t) => {
  const { child, call, receive, assertCleanExit } = launch(t);
  child.stdin.write('{\n');
  assert.equal((await receive()).error.code, 'REQUEST_INVALID');
  assert.match(await call('clearFaults'), /the first request must be start/);
  assert.match(await call('start', { topics: [{ name: 'a' }, { name: 'a' }] }), /a is listed twice/);
  await call('start', { topics: [{ name: 'orders', configs: { 'retention.ms': '-1' } }], nodes: null });
  for (const [method, params, error] of INVALID_REQUESTS) assert.match(await call(method, params), error);
  const record = {
    topic: 'orders',
    key: '',
    value: null,
    headers: [{ key: 'h', value: '/w==' }],
    timestamp: 7,
  };
  assert.match(
    await call('produce', { ...record, topic: 'expiring' }),
    /deleted at once; raise retention\.ms$/,
  );
  const position = await call('produce', record);
  assert.deepEqual(await call('records', { topic: 'orders' }), { records: [{ ...record, ...position }] });
  assert.deepEqual(await call('close'), {});
  await assertCleanExit();
});

test('a request that waits for a quorum blocks neither other requests nor the exit', async (t) => {
  const { child, call, send, assertCleanExit } = launch(t);
  await call('start', { nodes: 3 });
  await call('killNodes', { nodeIds: [1, 2, 3] });
  send('startNodes', { nodeIds: [1] });
  assert.match(await call('stopNodes', { nodeIds: [4] }), /node IDs are 1 to 3/);
  child.stdin.end();
  await assertCleanExit();
});

test('a runner that disappears during startup leaves no data', async (t) => {
  const { child, send, files, assertCleanExit } = launch(t);
  send('start', { nodes: 3, schemaRegistry: true });
  await eventually('the nodes have data', () => files().length > 1, { timeoutMs: 10_000, intervalMs: 5 });
  for (const stream of child.stdio) stream?.destroy();
  await assertCleanExit();
});

test('a full stderr pipe blocks neither requests nor the exit on SIGINT', async (t) => {
  const { child, call, assertCleanExit } = launch(t, 'yes >&2 &');
  await call('start', { settings: { 'odradek.log.level': 'debug' } });
  assert.deepEqual(await call('produce', { topic: 'orders' }), { partition: 0, offset: 0 });
  assert.ok(child.stderr.readableLength >= child.stderr.readableHighWaterMark);
  child.kill('SIGINT');
  await assertCleanExit();
});
