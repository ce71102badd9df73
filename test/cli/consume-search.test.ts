import assert from 'node:assert/strict';
import process from 'node:process';
import { after, test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run, type RunResult } from '../harness/run.ts';

const broker = await Broker.start({ topics: { orders: { partitions: 2 }, jobs: { partitions: 1 } } });
after(() => broker.close());

/** The words of `line` must not contain spaces. */
function odradek(line: string, code = 0, input = ''): Promise<RunResult> {
  const args = [ODRADEK_PROGRAM, ...line.split(' '), '-b', broker.bootstrapServers];
  return run(process.execPath, args, { timeoutMs: 60_000, expectCodes: [code], input });
}

const output = async (line: string): Promise<string> => (await odradek(line)).stdout;

const HOUR_MS = 3_600_000;
const orders = [1, 2, 3, 4, null].map((n, i) => ({
  partition: i % 2,
  key: `k${i % 3}`,
  value: n && `{"n":${n}}`,
  timestampMs: Date.now() - (5.5 - i) * HOUR_MS,
}));
await odradek('produce orders --json', 0, orders.map((order) => JSON.stringify(order)).join('\n'));
await broker.produce(
  'jobs',
  ['1', '2', '3', '4', '5'].map((value) => ({ value })),
);

test('a search filters, merges and projects records, and counts those without the field', async () => {
  const { stdout, stderr } = await odradek(
    'consume orders --filter value.n>1 --newest-first --csv --field key --field value.n',
  );
  assert.equal(stdout, 'key,value.n\r\nk0,4\r\nk2,3\r\nk1,2\r\n');
  assert.match(stderr, /1 record lacked a field/);
  assert.equal(
    await output('consume orders --since 5h --until 3h --field value.n'),
    '{"value.n":2}\n{"value.n":3}\n',
  );
  assert.match(
    (await odradek('consume orders --filter key>1', 1)).stderr,
    /5 records could not be evaluated/,
  );
  const invalid = await odradek('consume orders --csv --filter key=1', 2);
  assert.match(invalid.stdout + invalid.stderr, /^odradek: .*column 4/);
});

test('--latest finds a tombstone in another partition', async () => {
  assert.equal(await output('consume orders --key k1 --latest -f %p:%o:%S'), '0:2:-1');
});

test('a group commits unmatched records only on request, and none beyond the limit or an error', async () => {
  assert.match((await odradek('consume jobs -g g --grep 2', 2)).stderr, /--discard-unmatched/);
  assert.equal(await output('consume jobs -g g --grep 2 -n 1 --discard-unmatched'), '2\n');
  await odradek('consume jobs -g g --filter value>true --discard-unmatched', 1);
  assert.equal(await output('consume jobs -g g'), '3\n4\n5\n');
});

test('a share group accepts unmatched records, and acknowledges matches as requested', async () => {
  await odradek('configs alter group s -c share.auto.offset.reset=earliest');
  assert.equal(
    await output('consume jobs --share-group s --grep 3 -n 1 --release --discard-unmatched'),
    '3\n',
  );
  assert.equal(await output('consume jobs --share-group s -n 1 -f %s:%D'), '3:2');
});
