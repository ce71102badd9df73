/** Clients that OpenAPI Generator builds from the served description produce, search and export. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { buildSync } from 'esbuild';
import { Broker } from '../../../src/index.ts';
import { providePython } from '../../harness/registry-clients/install.ts';
import { run } from '../../harness/run.ts';

const PYTHON_PROGRAM = `
import json, sys
import openapi_client as api

url, topic = sys.argv[1:]
client = api.ApiClient(api.Configuration(host=url))
records = api.RecordsApi(client)
produced = records.produce_records(topic, api.ProduceRequest(records=[
    api.ProduceRecord(key="a", value="spool ü", headers=[{"key": "trace", "value": "1"}]),
    api.ProduceRecord(key="b", value={"status": "FAILED"}),
    api.ProduceRecord(key="c", value={"encoding": "hex", "data": "6869"}),
    api.ProduceRecord(key="d", value=None),
]))

def matches(body):
    events = [api.SearchEvent.from_json(line).actual_instance for line in body.splitlines()]
    return [e.record.key.data if e.type == "match" else e.reason for e in events if e.type != "progress"]

print(json.dumps({
    "offsets": [result.offset for result in produced.results],
    "byText": matches(records.search_records(topic, q="spool ü", partition=[0])),
    "byField": matches(records.search_records_with_body(topic, api.SearchQuery(filter='value.status == "FAILED"'))),
    "exported": [api.ExportedRecord.from_json(line).value for line in records.export_records(topic).splitlines()],
    "page": [record.key.data for record in records.read_records(topic, offset="2").records],
    "isListed": topic in [each.name for each in api.TopicsApi(client).list_topics().topics],
}))
`;

const TYPESCRIPT_PROGRAM = `
import * as api from './index';
declare const process: { argv: string[] };

const [, , basePath, topic] = process.argv;
const configuration = new api.Configuration({ basePath });
const records = new api.RecordsApi(configuration);
const produced = await records.produceRecords({ topic, produceRequest: { records: [
  { key: 'a', value: 'spool ü', headers: [{ key: 'trace', value: '1' }] },
  { key: 'b', value: { status: 'FAILED' } },
  { key: 'c', value: { encoding: 'hex', data: '6869' } },
  { key: 'd', value: null },
] } });

const lines = async (body: Promise<Blob>) =>
  (await (await body).text()).trimEnd().split('\\n').map((line) => JSON.parse(line));
const matches = async (body: Promise<Blob>) => (await lines(body)).map(api.SearchEventFromJSON)
  .flatMap((e) => (e.type === 'progress' ? [] : e.type === 'match' ? e.record.key?.data : e.reason));

console.log(JSON.stringify({
  offsets: produced.results.map(({ offset }) => offset),
  byText: await matches(records.searchRecords({ topic, q: 'spool ü', partition: [0] })),
  byField: await matches(records.searchRecordsWithBody({ topic, searchQuery: { filter: 'value.status == "FAILED"' } })),
  exported: (await lines(records.exportRecords({ topic }))).map((line) => api.ExportedRecordFromJSON(line).value),
  page: (await records.readRecords({ topic, offset: '2' })).records.map(({ key }) => key?.data),
  isListed: (await new api.TopicsApi(configuration).listTopics()).topics.some(({ name }) => name === topic),
}));
`;

const VALUES = ['spool ü', '{"status":"FAILED"}', 'hi', null];
const LIMIT = { timeoutMs: 120_000 };
const TSC = join(import.meta.dirname, '../../../node_modules/.bin/tsc');

const python = await providePython([
  'openapi-generator-cli==7.29.0',
  'pydantic==2.14.4',
  'python-dateutil==4.0.0',
  'urllib3==2.8.1',
]);
const directory = mkdtempSync(join(tmpdir(), 'odradek-openapi-'));
const broker = await Broker.start({ console: true, topics: ['python', 'typescript'] });
after(async () => {
  await broker.close();
  rmSync(directory, { recursive: true });
});
const url = `${broker.consoleUrl}api/v1`;

async function generate(generator: string): Promise<string> {
  const output = join(directory, generator);
  const args = ['generate', '-i', `${url}/openapi.json`, '-g', generator, '-o', output];
  await run(join(dirname(python), 'openapi-generator-cli'), args, LIMIT);
  return output;
}

async function assertResults(topic: string, output: string): Promise<void> {
  assert.deepEqual(JSON.parse(output), {
    offsets: ['0', '1', '2', '3'],
    byText: ['a', 'complete'],
    byField: ['b', 'complete'],
    exported: VALUES,
    page: ['c', 'd'],
    isListed: true,
  });
  const stored = await broker.records(topic);
  assert.deepEqual(
    stored.map(({ value }) => value?.toString() ?? null),
    VALUES,
  );
}

test('a generated Python client produces, searches and exports', async () => {
  const cwd = await generate('python');
  const { stdout } = await run(python, ['-c', PYTHON_PROGRAM, url, 'python'], { ...LIMIT, cwd });
  await assertResults('python', stdout);
});

test('a generated TypeScript client compiles, produces, searches and exports', async () => {
  const cwd = await generate('typescript-fetch');
  const [source, outfile] = [join(cwd, 'main.ts'), join(cwd, 'main.mjs')];
  writeFileSync(source, TYPESCRIPT_PROGRAM);
  await run(TSC, ['--strict', '--noEmit', '--module', 'preserve', source], { ...LIMIT, cwd });
  buildSync({ entryPoints: [source], outfile, bundle: true, format: 'esm', platform: 'node' });
  const { stdout } = await run(process.execPath, [outfile, url, 'typescript'], LIMIT);
  await assertResults('typescript', stdout);
});
