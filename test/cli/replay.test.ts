import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { closePorts } from '../../src/embedded/node-ports.ts';
import { ReplayReport } from '../../src/gateway/api/replay/model.ts';
import { Broker } from '../../src/index.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { TopicCodec } from '../../src/topic-data/codec/topic-codec.ts';
import { openReplay } from '../../src/topic-data/write/replay.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { springHeaders, textHeaders } from '../harness/dead-letters.ts';
import { jsonClient } from '../harness/gateway/in-process.ts';
import { RecordsFixture, WAIT } from '../harness/gateway/records.ts';
import { rounds, SEED } from '../harness/rounds.ts';
import { run, type RunResult } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const broker = await Broker.start({
  topics: ['imported', 'avro', 'orders', 'orders-dlt', 'modified', 'forced', 'rounded'],
  settings: {
    'odradek.schema.registry.topic': 'registry',
    'transaction.state.log.num.partitions': 1,
  },
});
const fixture = await RecordsFixture.start(broker.bootstrapServers, true);
const directory = temporaryDirectory('replay');
const env = {
  XDG_CONFIG_HOME: directory.path,
  ODRADEK_BOOTSTRAP_SERVERS: broker.bootstrapServers,
  ODRADEK_SCHEMA_REGISTRY_URL: fixture.gateway.registryUrl,
};
after(async () => {
  await fixture.close();
  await broker.close();
  directory.remove();
});

const argumentsOf = (line: string): string[] => [ODRADEK_PROGRAM, 'replay', ...line.split(' ')];

function replay(line: string, code = 0): Promise<RunResult> {
  return run(process.execPath, argumentsOf(line), { timeoutMs: 60_000, expectCodes: [code], env });
}

async function valuesIn(topic: string): Promise<string[]> {
  return (await broker.records(topic)).map(({ value }) => String(value));
}

test('an import validates its file first, and resumes after an interruption', async (t) => {
  const path = join(directory.path, 'records.csv');
  const values = Array.from({ length: 500 }, (_, i) => `v${i}`);
  const command = `import ${path} --to imported --yes`;
  writeFileSync(path, ['value', ...values, 'a,b'].join('\n'));
  assert.match((await replay(command, 2)).stderr, /Line 502, column 2: .*nothing was written/);

  writeFileSync(path, ['value', ...values].join('\n'));
  const child = spawn(process.execPath, argumentsOf(`${command} --rate 5`), { env, signal: t.signal });
  await eventually('a record is written', async () => (await valuesIn('imported')).length > 0, WAIT);
  child.kill('SIGINT');
  const [report, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  assert.equal(exitCode, 130);
  assert.match(report, new RegExp(`Canceled after writing ${(await valuesIn('imported')).length} record`));
  await replay(command);
  assert.match((await replay(command, 1)).stderr, /already written its 500 records.*--again/s);
  assert.deepEqual(await valuesIn('imported'), values);
});

test('--timestamps now imports a file whose numbers a spreadsheet has rounded', async () => {
  const path = join(directory.path, 'rounded.csv');
  writeFileSync(path, 'offset,timestampMs,value\n1.2E+11,1.79955E+12,v\n');
  const command = `import ${path} --to rounded --yes`;
  assert.match((await replay(command, 2)).stderr, /Line 2, column 2: .*--timestamps now/);
  await replay(`${command} --timestamps now`);
  assert.deepEqual(await valuesIn('rounded'), ['v']);
});

for (const kind of ['copy', 'dead-letters', 'import'] as const) {
  test(`"replay ${kind}" writes each record once, although it is killed at random points`, async (t) => {
    const random = new Random(SEED + kind.length);
    const [source, to] = [`${kind}-source`, `${kind}-destination`];
    const path = join(directory.path, 'killed.csv');
    const records = Array.from({ length: 2000 }, (_, i) => ({ partition: i % 3, value: `v${i}` }));
    for (const topic of [source, to]) await fixture.createTopic(topic, 3);
    await fixture.write(
      source,
      records.map((each) => ({
        ...each,
        headers: textHeaders('__connect.errors.', { topic: to, partition: each.partition }),
      })),
    );
    writeFileSync(
      path,
      ['partition,value', ...records.map((each) => `${each.partition},${each.value}`)].join('\n'),
    );
    const command = `${kind} ${kind === 'import' ? path : `${source} --since 1h`} --to ${to} --yes`;
    for (let round = 0; round < rounds(9); round++) {
      // The process dies while one of its requests is on the way, and the broker may apply that later.
      const api = (['Produce', 'EndTxn'] as const)[round % 2] ?? assert.fail();
      broker.failNext(api, { delayMs: 1, times: 1 + random.below(api === 'Produce' ? 8 : 3) });
      const held = broker.failNext(api, { delayMs: 1 + random.below(500) });
      const args = argumentsOf(`${command} --rate 100`);
      const child = spawn(process.execPath, args, { env, signal: t.signal, stdio: 'ignore' });
      const exited = once(child, 'exit');
      await eventually(`a ${api} request is held`, () => held.struck > 0 || child.exitCode !== null, WAIT);
      child.kill('SIGKILL');
      assert.deepEqual(await exited, [null, 'SIGKILL']);
    }
    const report = ReplayReport.pick({ written: true, writtenEarlier: true }).parse(
      JSON.parse((await replay(`${command} --json`)).stdout),
    );
    assert.ok(report.writtenEarlier > 0 && report.written + report.writtenEarlier === records.length);
    assert.deepEqual(
      (await broker.records(to)).map(({ partition, value }) => ({ partition, value: String(value) })),
      records.toSorted((a, b) => a.partition - b.partition),
    );
  });
}

test('without transactions, a second Ctrl-C prints a cursor that includes the unacknowledged records', async (t) => {
  const path = join(directory.path, 'forced.csv');
  const values = Array.from({ length: 500 }, (_, i) => `v${i}`);
  writeFileSync(path, ['value', ...values].join('\n'));
  const command = `import ${path} --to forced --yes --at-least-once`;
  const child = spawn(process.execPath, argumentsOf(`${command} --rate 20`), { env, signal: t.signal });
  await eventually('a checkpoint has passed', async () => (await valuesIn('forced')).length > 8, WAIT);
  const fault = broker.failNext('Produce', { topic: 'forced', error: 'NOT_ENOUGH_REPLICAS', times: 1000 });
  await eventually('a write is being retried', () => fault.struck > 0, WAIT);
  const signals = setInterval(() => child.kill('SIGINT'), 50);
  const [output, [exitCode]] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  clearInterval(signals);
  fault.clear();
  const [, count, resume] = /at least (\d+) record.*(--resume \S+).*may duplicate/s.exec(output) ?? [];
  const writtenCount = (await valuesIn('forced')).length;
  assert.equal(exitCode, 130);
  assert.ok(Number(count) > 0 && Number(count) <= writtenCount, output);
  await replay(`${command} ${resume}`);
  assert.deepEqual(await valuesIn('forced'), [
    ...values.slice(0, writtenCount),
    ...values.slice(Number(count)),
  ]);
});

test("an edited value is encoded with the original's schema instead of the latest", async () => {
  for (const schema of ['"int"', '"double"'])
    await jsonClient(fixture.gateway.registryUrl)('POST', '/subjects/avro-value/versions', { schema });
  await fixture.write('avro', [{ value: '\0\0\0\0\x01\x02' }]);
  assert.match((await replay('record avro -p 0 -o 0 --set-value 3 --yes')).stdout, /avro +0 +1 +1\n/);
  assert.equal((await valuesIn('avro'))[1], '\0\0\0\0\x01\x06');
});

test("an import is refused if the named registry cannot tell the destination's schema", async (t) => {
  const registry = createServer((_, response) => response.writeHead(503).end()).listen(0, '127.0.0.1');
  t.after(() => registry.close());
  await once(registry, 'listening');
  const path = join(directory.path, 'plain.csv');
  writeFileSync(path, 'value\nplain\n');
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
  const command = `import ${path} --to avro --dry-run --schema-registry-url ${url}`;
  assert.match((await replay(command, 1)).stderr, /unknown whether avro needs one.*--force/);
  await replay(`${command} --force`);
});

test('a dry run writes nothing, and a skipped dead letter makes the exit code 1', async () => {
  await fixture.write('orders-dlt', [
    { value: 'a', headers: springHeaders('kafka_dlt-', 'orders', 0, 0) },
    { value: 'b' },
  ]);
  assert.match(
    (await replay('copy orders-dlt --to orders --filter offset>0 --dry-run')).stdout,
    /^1 record .* to write/m,
  );
  const { stdout } = await replay('dead-letters orders-dlt --yes --json', 1);
  assert.partialDeepStrictEqual(JSON.parse(stdout), { outcome: 'incomplete', written: 1, skipped: 1 });
  assert.deepEqual(await valuesIn('orders'), ['a']);
});

test('a copy fails if an open transaction hides committed records, and its repetition writes them', async () => {
  for (const topic of ['held', 'held-copy']) await fixture.createTopic(topic, 1);
  const producer = fixture.producer({ transactionalId: 'held' });
  await fixture.write('held', [{ value: 'before' }]);
  await producer.begin();
  await fixture.write('held', [{ value: 'aborted' }], producer);
  await fixture.write('held', [{ value: 'after' }]);
  const command = 'copy held --to held-copy --yes';
  assert.match((await replay(command, 1)).stdout, /open transaction hides the end of the source. Repeat/);
  await producer.abort();
  await replay(command);
  assert.deepEqual(await valuesIn('held-copy'), ['before', 'after']);
});

test("a dead letter is not returned to the registry's topic, whatever its name", async () => {
  await fixture.createTopic('registry', 1, { 'cleanup.policy': 'compact' });
  await fixture.createTopic('backup-dlt', 1);
  await fixture.write('backup-dlt', [
    { key: 'k', value: 'v', headers: springHeaders('kafka_dlt-', 'registry', 0, 0) },
  ]);
  assert.match(
    (await replay('dead-letters backup-dlt --yes', 1)).stdout,
    /skipped: .*internal topic registry/,
  );
});

test('an import writes nothing of a file that was modified after its validation', async (t) => {
  const ports = createPorts();
  t.after(() => closePorts(ports));
  let content = 'value\nold\n';
  const opened = await openReplay(
    {
      kind: 'file',
      to: 'modified',
      name: '',
      textEncoding: null,
      encodings: {},
      read: () => [Buffer.from(content)],
    },
    { compression: 0 },
    {
      ports,
      clientOptions: { bootstrap: [broker.bootstrapServers] },
      admin: fixture.admin,
      timeoutMs: 60_000,
      stopSignal: t.signal,
      codecOf: (topic) => new TopicCodec(topic, { registry: null, clock: ports.clock }),
    },
  );
  content = 'value\nnew\n';
  const events = await Readable.from(opened.run())
    .toArray()
    .finally(() => opened.close());
  assert.partialDeepStrictEqual(events.at(-1), { written: 0, error: { code: 'SOURCE_CHANGED' } });
});
