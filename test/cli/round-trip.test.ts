/** Exports arbitrary records in every format and imports them through every interface. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import * as fc from 'fast-check';
import { ExportEvent, TopicRecord } from '../../src/gateway/api/records/model.ts';
import { ProduceResponse } from '../../src/gateway/api/records/produce/model.ts';
import { Broker } from '../../src/index.ts';
import { NodeClock } from '../../src/io/node/clock.ts';
import { PLAIN_FORMATS } from '../../src/topic-data/codec/format-names.ts';
import { TopicCodec } from '../../src/topic-data/codec/topic-codec.ts';
import { Exporter } from '../../src/topic-data/export/exporter.ts';
import { Omissions } from '../../src/topic-data/scan/omissions.ts';
import { RecordReader } from '../../src/topic-data/write/file/record-reader.ts';
import { parseCsv } from '../../src/topic-data/csv.ts';
import { Cli } from '../harness/clients/cli.ts';
import { RecordsFixture } from '../harness/gateway/records.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const PARTITIONS = 2;
const PLAIN_OBJECTS = { noNullPrototype: true } as const;
const AWKWARD_TEXTS = [
  ['', ' ', '\uFEFF', '\0', '"', '""', '\\', '\r', '\n', '\r\n', '\u2028', '\t', ',', ';', '|', 'sep=;'],
  ['=1+1', "'=1", "''", '@a', '-5', '-', '+49', '007', 'null', 'NaN', '€😀', '\uFFFD'],
  ['{"a":1,"a":2}', '{"a": 1.0, "b":"\\u00e9"}', ' [1]', '{}\n', '{\r\n  "n": 9223372036854775807\r\n}'],
  ['{"error":{"code":"X"}}', '{"encoding":"hex","data":"ff"}', '["\\ud800"]'],
].flat();
const text = fc.oneof(
  fc.constantFrom(...AWKWARD_TEXTS),
  fc.string({ unit: fc.constantFrom(...AWKWARD_TEXTS), maxLength: 4 }),
  fc.string({ unit: 'binary' }),
  fc.json(),
);
const bytes = fc.option(
  fc.oneof(
    { arbitrary: text.map((each) => Buffer.from(each)), weight: 4 },
    fc.uint8Array({ maxLength: 20, size: 'max' }).map((array) => Buffer.from(array)),
    // A NaN with a payload, and data that only looks as if it had a schema.
    fc
      .constantFrom('7ff8000000000001', '8000000000000000', '00000003e77b7d')
      .map((hex) => Buffer.from(hex, 'hex')),
  ),
);
const header = fc.record({ key: fc.oneof(fc.constant('h'), text), value: bytes }, PLAIN_OBJECTS);

function recordWith(timestampMs: fc.Arbitrary<number>) {
  const partition = fc.nat(PARTITIONS - 1);
  const headers = fc.array(header, { maxLength: 3 });
  return fc.record({ partition, timestampMs, key: bytes, value: bytes, headers }, PLAIN_OBJECTS);
}

const broker = await Broker.start({
  settings: { 'transaction.state.log.num.partitions': 1, 'offsets.topic.num.partitions': 1 },
});
const fixture = await RecordsFixture.start(broker.bootstrapServers, true);
const cli = new Cli(broker.bootstrapServers);
const REGISTRY = ['--schema-registry-url', fixture.gateway.registryUrl];
const directory = temporaryDirectory('round-trip');
after(async () => {
  await fixture.close();
  await broker.close();
  directory.remove();
});

test('every format restores the bytes, and CSV has no formulas', async () => {
  const clock = new NodeClock();
  const partFormat = fc.constantFrom('auto' as const, ...PLAIN_FORMATS);
  await fc.assert(
    fc.asyncProperty(
      fc.constantFrom('raw' as const, 'jsonl' as const, 'csv' as const),
      fc.record({ keyFormat: partFormat, valueFormat: partFormat }),
      recordWith(fc.oneof(fc.maxSafeInteger(), fc.nat(4e12))),
      async (format, options, { partition, ...record }) => {
        const codec = new TopicCodec('t', { registry: null, clock }, options);
        const exporter = new Exporter(format, [], codec);
        const exported = { topic: 't', partition, record: { ...record, offset: 0 } };
        const file = exporter.header + (await exporter.line(exported, new Omissions()));
        if (format === 'csv')
          for (const cell of parseCsv(file)[1]?.cells ?? [])
            assert.doesNotMatch(cell, /^([=+@]|-(?![\d.e+-]+$))/);
        const reader = new RecordReader(
          { kind: 'json-or-csv', raw: false, splitsAtCarriageReturns: false, encoding: null },
          { topic: 't', key: null, keySeparator: null, headers: [], emptyIsNull: false },
        );
        const lines = [...reader.push(Buffer.from(file)), ...reader.end()];
        const imported = lines.map((line) => ({ ...line.record, schemas: undefined }));
        assert.deepEqual(imported, [
          { topic: 't', exportedFrom: 't', partition, ...record, schemas: undefined },
        ]);
      },
    ),
    { numRuns: 1000 },
  );
});

async function httpExport(topic: string, query: string): Promise<string> {
  const response = await fetch(fixture.url(topic, `/export?${query}`));
  assert.equal(response.status, 200);
  return await response.text();
}

/** Each returns the contents of a file. */
const EXPORTS: Readonly<Record<string, (topic: string) => Promise<string>>> = {
  'consume --json': (topic) => cli.text(['consume', topic, '--json']),
  'consume --csv': (topic) => cli.text(['consume', topic, '--csv', ...REGISTRY]),
  'HTTP raw': (topic) => httpExport(topic, 'format=raw'),
  'HTTP jsonl': (topic) => httpExport(topic, 'format=jsonl'),
  'HTTP csv': (topic) => httpExport(topic, 'format=csv'),
  async 'console csv'(topic) {
    const lines = (await httpExport(topic, 'format=csv&events=true')).trimEnd().split('\n');
    const events = lines.map((line) => ExportEvent.parse(JSON.parse(line)));
    return `\uFEFF${events.map((event) => (event.type === 'data' ? event.text : '')).join('')}`;
  },
};

const KEEP = ['--partitioning', 'keep', '--timestamps', 'keep'];
const IMPORTS: Readonly<Record<string, (file: string, to: string) => Promise<unknown>>> = {
  'produce --json': (input, to) => cli.text(['produce', to, '--json', ...KEEP], { input }),
  'replay import'(file, to) {
    const path = join(directory.path, to);
    writeFileSync(path, file);
    return cli.text(['replay', 'import', path, '--to', to, '--yes', ...KEEP, ...REGISTRY]);
  },
  async 'HTTP import'(file, to) {
    const base64 = Buffer.from(file).toString('base64');
    const response = await fetch(`${fixture.gateway.url}api/v1/replays`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ file: { base64 }, to, partitioning: 'keep', timestamps: 'keep' }),
    });
    assert.match(await response.text(), /"outcome":"complete"/);
  },
};

/** Reads each record as the console's detail view does, and produces what it shows. */
async function copyThroughRecordApi(from: string, to: string): Promise<void> {
  const input = (payload: TopicRecord['value']) =>
    payload && { encoding: payload.encoding, data: payload.data };
  const records = [];
  for (const { partition, offset } of await broker.records(from)) {
    const path = `GET /topics/${from}/records/${partition}/${offset}`;
    const { key, value, headers, timestamp } = await fixture.api.ok(TopicRecord, path);
    records.push({
      partition,
      timestamp,
      key: input(key),
      value: input(value),
      headers: headers.map((each) => ({ key: each.key, value: input(each.value) })),
    });
  }
  await fixture.api.ok(ProduceResponse, `POST /topics/${to}/records`, { records, timestamps: 'keep' });
}

test('every export imports to the same bytes through every interface', async () => {
  let topics = 0;
  const createTopic = async (): Promise<string> => {
    const name = `topic-${topics++}`;
    await fixture.createTopic(name, PARTITIONS);
    return name;
  };
  const contentOf = async (topic: string) =>
    (await broker.records(topic)).map(({ partition, timestamp, key, value, headers }) => ({
      partition,
      timestamp,
      key,
      value,
      headers,
    }));
  const large = [Buffer.alloc(900_000, 0x81), Buffer.from('"é",\r\n'.repeat(30_000))].map((value) => ({
    value,
    timestampMs: 0,
  }));
  const records = fc.array(recordWith(fc.nat(Date.UTC(2026, 0))), { minLength: 100, maxLength: 100 });
  await fc.assert(
    fc.asyncProperty(records, async (generated) => {
      const from = await createTopic();
      await fixture.write(from, generated);
      for (const record of large) await fixture.write(from, [record]);
      const expected = await contentOf(from);
      const check = async (route: string, copy: (to: string) => Promise<unknown>): Promise<void> => {
        const to = await createTopic();
        await copy(to);
        const actual = await contentOf(to);
        assert.equal(actual.length, expected.length, route);
        for (const [i, record] of actual.entries())
          assert.deepEqual({ route, ...record }, { route, ...expected[i] });
      };
      for (const [exportName, exportFile] of Object.entries(EXPORTS)) {
        const file = await exportFile(from);
        for (const [importName, importFile] of Object.entries(IMPORTS)) {
          if (exportName.endsWith('csv') && importName === 'produce --json') continue;
          await check(`${exportName}, ${importName}`, (to) => importFile(file, to));
        }
      }
      await check('HTTP record, HTTP produce', (to) => copyThroughRecordApi(from, to));
      await check('replay copy', (to) =>
        cli.text(['replay', 'copy', from, '--to', to, '--yes', ...KEEP, ...REGISTRY]),
      );
    }),
    { numRuns: 1, endOnFailure: true },
  );
});
