import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, test } from 'node:test';
import { Producer } from '../../src/client/producer/producer.ts';
import { Broker } from '../../src/index.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { run, type RunResult } from '../harness/run.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';

expectErrors('replica.corrupt', 'replica.unrepairable');

const broker = await Broker.start({
  settings: { 'transaction.state.log.num.partitions': 1 },
  topics: {
    orders: { partitions: 2 },
    jobs: { partitions: 1 },
    corrupt: { partitions: 2 },
    future: { partitions: 1, configs: { 'message.timestamp.after.max.ms': String(2n ** 63n - 1n) } },
  },
});
after(() => broker.close());
// --latest asks the registry how keys are encoded, and must work without one.
const [registryPort] = await reservePorts(1);
const env = { ODRADEK_SCHEMA_REGISTRY_URL: `http://127.0.0.1:${registryPort}` };

/** The words of `line` must not contain spaces. */
function odradek(line: string, code = 0): Promise<RunResult> {
  const args = [ODRADEK_PROGRAM, ...line.split(' '), '-b', broker.bootstrapServers];
  return run(process.execPath, args, { timeoutMs: 60_000, expectCodes: [code], env });
}

const output = async (line: string): Promise<string> => (await odradek(line)).stdout;

const HOUR_MS = 3_600_000;
const orders = [1, 2, 3, 4, null].map((n, i) => ({
  partition: i % 2,
  key: `k${i % 3}`,
  value: n === null ? null : `{"n":${n}}`,
  timestamp: Date.now() - (5.5 - i) * HOUR_MS,
}));
await broker.produce('orders', orders);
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
  const failed = await odradek('consume jobs -g g --filter 1/(4-value)>0 --discard-unmatched', 1);
  assert.equal(failed.stdout, '3\n');
  assert.equal(await output('consume jobs -g g'), '4\n5\n');
});

test('a share group accepts unmatched records, and acknowledges matches as requested', async () => {
  await odradek('configs alter group s -c share.auto.offset.reset=earliest');
  assert.equal(
    await output('consume jobs --share-group s --grep 3 -n 1 --release --discard-unmatched'),
    '3\n',
  );
  const failed = await odradek(
    'consume jobs --share-group s -f %s:%D --filter 1/(4-value)>0 --discard-unmatched',
    1,
  );
  assert.equal(failed.stdout, '3:2');
  assert.equal(await output('consume jobs --share-group s -n 1'), '4\n');
});

test('--follow reports the first omission before the final count', async () => {
  const { stderr } = await odradek('consume jobs --follow -n 1 --filter value==3||value.typo');
  assert.match(stderr, /1 record lacked a field.*\n.*2 records lacked a field/);
});

test('aborted records are hidden by default, and a read that an open transaction cuts short fails', async (t) => {
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: [broker.bootstrapServers], transactionalId: 'open' });
  t.after(() => {
    producer.close();
    return close();
  });
  await producer.begin();
  await producer.send({ topic: 'jobs', key: 'k', value: 'aborted' });
  await producer.abort();
  await producer.begin();
  await producer.send({ topic: 'jobs', key: 'k', value: 'open' });
  const expectOutput = async (options: string, code: number, expected: string): Promise<void> => {
    const { stdout, stderr } = await odradek(`consume jobs -f %s ${options}`.trim(), code);
    assert.equal(stdout, expected, options);
    assert.match(stderr, /Offsets 7 to 7 are hidden/, options);
  };
  await Promise.all([
    expectOutput('', 1, '12345'),
    expectOutput('--key k --latest', 1, ''),
    expectOutput('-n 2', 0, '12'),
    expectOutput('--newest 3 --isolation read_committed', 0, '5'),
  ]);
  assert.equal(await output('consume jobs -f %s --isolation read_uncommitted'), '12345abortedopen');
  assert.equal((await broker.records('jobs')).map(({ value }) => value).join(''), '12345');
});

test('the intact records before a corrupt batch and in other partitions are printed before the failure', async () => {
  for (const [partition, value] of [
    [0, 'a'],
    [0, 'b'],
    [0, 'flipped'],
    [0, 'c'],
    [1, 'd'],
  ] as const)
    await broker.produce('corrupt', { partition, value });
  const segment = join(broker.dataDirectory, 'corrupt-0', '00000000000000000000.log');
  writeFileSync(segment, readFileSync(segment, 'latin1').replace('flipped', 'flopped'), {
    encoding: 'latin1',
    flag: 'r+',
  });
  for (const [options, expected] of [
    ['', 'abd'],
    [' --oldest-first', 'abd'],
    [' --newest-first', 'cd'],
    [' -g corrupt', 'abd'],
    [' -g corrupt', ''],
  ]) {
    const { stdout, stderr } = await odradek(`consume corrupt -f %s${options}`, 1);
    assert.equal(stdout.split('').sort().join(''), expected, options);
    assert.match(stderr, /corrupt-0: the batch at offset 2 has an invalid CRC/);
  }
  await odradek('configs alter group queue -c share.auto.offset.reset=earliest');
  assert.match((await odradek('consume corrupt -f %s --share-group queue', 1)).stdout, /^d?abd?$/);
});

test('a timestamp above 2^53 is printed exactly', async (t) => {
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: [broker.bootstrapServers] });
  t.after(() => {
    producer.close();
    return close();
  });
  await producer.send({ topic: 'future', value: 'v', timestampMs: 2 ** 62 });
  assert.equal(await output('consume future -f %T'), String(2n ** 62n));
  assert.match(await output('consume future --json --grep v'), new RegExp(`"timestampMs":${2n ** 62n},`));
});
