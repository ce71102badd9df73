// `produce` and replays with a registry whose contexts use the same IDs for different schemas.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, test, type TestContext } from 'node:test';
import { httpRegistryTransport } from '../../src/gateway/http-registry-transport.ts';
import { Broker } from '../../src/index.ts';
import { RegistryClient } from '../../src/schema/registry-client.ts';
import { withSchemaId } from '../../src/topic-data/codec/framing.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { run, type RunResult } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const broker = await Broker.start({
  topics: [
    'parts',
    'pay',
    'stg',
    'moved',
    'both',
    'plain',
    'staged',
    'keyed',
    'from',
    'ids',
    'twice',
    'live',
    'trial',
    'parked',
    'tagged',
    'letters',
    'carts',
    'live2',
    'orders',
    'named',
    'bills',
    'shipped',
  ],
  schemaRegistry: true,
});
const directory = temporaryDirectory('schema-contexts');
after(async () => {
  await broker.close();
  directory.remove();
});

/** The words of `line` must not contain spaces. */
function odradek(line: string, input: string, code: number, url: string): Promise<RunResult> {
  const args = [ODRADEK_PROGRAM, ...line.split(' '), '-b', broker.bootstrapServers];
  const env = { XDG_CONFIG_HOME: directory.path, ODRADEK_SCHEMA_REGISTRY_URL: url };
  return run(process.execPath, args, { timeoutMs: 60_000, expectCodes: [code], input, env });
}

function file(name: string, content: string): string {
  writeFileSync(join(directory.path, name), content);
  return join(directory.path, name);
}

function order(field: string): string {
  return JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: field, type: 'long' }] });
}

test("a value is written only if its ID means the same schema to the topic's consumers", async () => {
  const named = broker.schemaRegistryUrl;
  const registry = new RegistryClient(httpRegistryTransport({ url: named }));
  for (const [subject, field, id] of [
    ['parts-value', 'id', 1],
    ['pay-value', 'cents', 2],
    [':.staging:stg-value', 'qty', 1],
    [':.staging:parts-value', 'n', 2],
    [':.twin:stg-value', 'id', 1],
    [':.staging:other-value', 'other', 3],
  ] as const)
    assert.equal(
      await registry.register(subject, { schemaType: 'AVRO', schema: order(field), references: [] }),
      id,
    );
  const valueOf = (id: number): Buffer => withSchemaId(id, Buffer.of(2));
  for (const [topic, id] of [
    ['parts', 1],
    ['pay', 2],
    ['stg', 1],
  ] as const)
    await broker.produce(topic, [{ value: valueOf(id) }]);
  const line = JSON.stringify({ valueSchemaId: 1, valueSchemaContext: '.staging', value: { qty: 1 } });
  const replay = async (job: string, url: string, code = 1): Promise<string> =>
    (await odradek(`replay ${job} --yes`, '', code, url)).stderr;
  // Without a URL, the registry's topic decides.
  for (const [job, url, reason] of [
    ['copy stg --to parts --schema-context staging', '', /has schema 1 of context ".staging", but .* "\."/],
    ['copy stg --to pay --value-subject :.staging:stg-value', named, /not a version of pay-value/],
    ['copy stg --to parts', named, /may have schema 1 of context ".staging"/],
    ['copy parts --to stg', '', /has schema 1 of context "\.", but .* ".staging"/],
    ['record pay -p 0 -o 0 --to parts', named, /has schema 2 of context "\.", but .* ".staging"/],
    [`import ${file('stg.jsonl', line)} --to parts`, named, /has schema 1 of context ".staging"/],
  ] as const)
    assert.match(await replay(job, url), reason);
  await registry.request('PUT', '/config/short', { alias: ':.staging:stg-value' });
  const produce = async (options: string, value: string, code = 2): Promise<string> =>
    (await odradek(`produce ${options}`, value, code, named)).stderr;
  const ofStaging = /has schema 1 of context ".staging", but .* "\."/;
  assert.match(await produce('parts --schema-subject :.staging:stg-value', '{"qty":1}'), ofStaging);
  assert.match(await produce('parts --schema-subject short', '{"qty":1}'), ofStaging);
  // The topic has no schema 1, so its consumers get that of the default context.
  assert.match(await produce('pay --schema-subject :.staging:stg-value', '{"qty":1}'), ofStaging);
  assert.match(await produce('stg --schema-subject parts-value', '{"id":1}'), /"\.", but .* ".staging"/);
  const unknown = await produce('pay --schema-subject :.staging:other-value', '{"other":1}');
  assert.match(unknown, /schema 3, which is not a version of pay-value/);
  const bytes = JSON.stringify({ valueBase64: valueOf(1).toString('base64') });
  await produce('pay --json --schema-subject parts-value', bytes, 0);
  assert.match(
    await produce('stg --schema-subject :.staging:other-value', '{"other":1}'),
    /not a version of :.staging:stg-value/,
  );
  await produce('stg --schema-subject short', '{"qty":1}', 0);
  await produce('pay --schema-subject parts-value', '{"id":1}', 0);
  await replay('record stg -p 0 -o 0 --to parts --schema-context twin', '', 0);
  const lengths = ['parts', 'pay', 'stg'].map(async (topic) => (await broker.records(topic)).length);
  assert.deepEqual(await Promise.all(lengths), [2, 3, 2]);
});

test('a schema file is not registered for a topic with a subject in another context', async () => {
  const url = broker.schemaRegistryUrl;
  const registry = new RegistryClient(httpRegistryTransport({ url }));
  for (const subject of ['moved-value', ':.staging:moved-value', 'plain-value', ':.staging:staged-value'])
    await registry.register(subject, { schemaType: 'AVRO', schema: order('id'), references: [] });
  for (const subject of ['both-value', ':.staging:both-value'])
    await registry.register(subject, { schemaType: 'AVRO', schema: order('id'), references: [] });
  await registry.deleteSubject('moved-value');
  const subjects = () => registry.subjects({ subjectPrefix: ':*:' });
  const before = await subjects();
  const path = file('price.avsc', order('price'));
  const staging = `${url.replace(/\/$/, '')}/contexts/.staging`;
  for (const [options, registryUrl] of [
    [`moved --schema-file ${path}`, url],
    [`staged --schema-file ${path} --schema-context stage`, url],
    [`staged --schema-file ${path} --schema-subject staged-Order`, url],
    [`staged -K | --key-schema-file ${path} --key-schema-subject com.example.Key`, url],
    [`both --schema-file ${path}`, url],
    [`staged -K | --key-schema-file ${path}`, url],
    [`plain --schema-file ${path} --force`, staging],
  ] as const)
    assert.match(
      (await odradek(`produce ${options}`, '', 2, registryUrl)).stderr,
      /could misread its records/,
    );
  assert.deepEqual(await subjects(), before);
  await odradek(
    `produce staged --schema-file ${path} --schema-subject staged-Order`,
    '{"price":1}',
    0,
    staging,
  );
});

/** Registers `order(field)` with an ID that no other test uses. */
async function importSchemas(id: number, fields: Record<string, string>): Promise<void> {
  const registry = new RegistryClient(httpRegistryTransport({ url: broker.schemaRegistryUrl }));
  for (const [subject, field] of Object.entries(fields)) {
    await registry.setMode(subject, 'IMPORT', { force: true });
    await registry.register(subject, { schemaType: 'AVRO', schema: order(field), references: [] }, { id });
  }
}

async function gatewayOf(t: TestContext, url: string) {
  const overrides = { externalRegistry: { url, inheritsCredentials: false } };
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, overrides });
  t.after(() => gateway.close());
  return gateway;
}

test('keys are checked like values if the topic has a subject for them', async (t) => {
  const url = broker.schemaRegistryUrl;
  await importSchemas(100, { 'keyed-key': 'account', ':.staging:from-key': 'customer' });
  await odradek('produce from -K | --key-schema --schema-context staging', '{"customer":8}|v', 0, url);
  // This int64 starts with the ID 100.
  const lookalike = String(100 * 2 ** 24);
  const unencoded = /has a key schema, .* use --key-schema/;
  const edit = '--set-key {"customer":9}';
  const ofStaging = /The key has schema 100 of context ".staging", but .* "\."/;
  for (const [line, input, code, registryUrl, reason] of [
    ['replay copy from --to keyed --yes', '', 1, url, ofStaging],
    ['replay copy from --to keyed --yes', '', 1, '', ofStaging],
    [`replay record from -p 0 -o 0 --to keyed ${edit} --yes`, '', 1, url, ofStaging],
    ['produce keyed -K | --key-schema-subject :.staging:from-key', '{"customer":8}|v', 2, url, ofStaging],
    ['produce keyed -K |', 'plain|v', 2, '', unencoded],
    ['produce keyed -K | --key-format int64', `${lookalike}|v`, 2, url, unencoded],
    ['produce keyed --json', `{"key":"${lookalike}","keyFormat":"int64","value":"v"}`, 2, url, unencoded],
  ] as const)
    assert.match((await odradek(line, input, code, registryUrl)).stderr, reason);
  const gateway = await gatewayOf(t, url);
  for (const [key, reason] of [
    [
      { encoding: 'schema', subject: ':.staging:from-key', data: '{"customer":8}' },
      /\.key: The key has schema 100/,
    ],
    [{ encoding: 'int64', data: lookalike }, /has a key schema/],
  ] as const) {
    const { body } = await gateway.api('POST', '/topics/keyed/records', { records: [{ key, value: 'v' }] });
    assert.match(body.error.message, reason);
  }
  assert.deepEqual(await broker.records('keyed'), []);

  await odradek('produce keyed -K | --key-schema', '{"account":1}|v', 0, url);
  await odradek('produce keyed', 'without a key', 0, url);
  await odradek('produce keyed -K | --force', 'plain|v', 0, url);
  await odradek('replay record keyed -p 0 -o 2 --set-value edited --yes', '', 0, url);
  await odradek('produce ids -K | --key-format int64', `${lookalike}|v`, 0, url);
  assert.equal((await broker.records('keyed')).length, 4);
});

test("a context in the registry's URL is checked like --schema-context", async (t) => {
  const url = broker.schemaRegistryUrl.replace(/\/$/, '');
  await importSchemas(200, { 'twice-value': 'price', ':.staging:twice-value': 'qty' });
  const staging = `${url}/contexts/.staging`;
  const ofStaging = /has schema 200 of context ".staging", but .* "\."/;
  for (const [options, registryUrl, reason] of [
    ['--schema --schema-context staging', url, ofStaging],
    ['--schema', staging, ofStaging],
    ['--schema-id 200', `${url}/contexts/%3A.staging%3A/, ${url}/contexts/staging`, ofStaging],
    ['--schema', `${url},${staging}`, /select different contexts/],
  ] as const)
    assert.match((await odradek(`produce twice ${options}`, '{"qty":7}', 2, registryUrl)).stderr, reason);

  const gateway = await gatewayOf(t, staging);
  const records = [{ value: { encoding: 'schema', data: '{"qty":7}' } }];
  const { body } = await gateway.api('POST', '/topics/twice/records', { records });
  assert.match(body.error.message, ofStaging);
  assert.deepEqual(await broker.records('twice'), []);

  await importSchemas(201, { ':.staging:twice-value': 'count' });
  for (const options of ['--schema', '--schema-id 201'])
    await odradek(`produce twice ${options}`, '{"count":7}', 0, staging);
  const { stdout } = await odradek('consume twice --from-beginning --decode', '', 0, staging);
  assert.equal(stdout, '{"count":7}\n'.repeat(2));
});

/** `live` is in the default context and `trial` in `.staging`. Each gets one record with the ID 300. */
async function produceWithSameId(staging: string): Promise<void> {
  await importSchemas(300, {
    'live-value': 'price',
    'live2-value': 'price',
    'carts-common': 'price',
    ':.staging:carts-value': 'qty',
    ':.staging:trial-value': 'qty',
  });
  await importSchemas(301, { 'elsewhere-value': 'place' });
  const price = file('live.avsc', order('price'));
  await odradek(`produce live --schema-file ${price} --schema-context .`, '{"price":9}', 0, staging);
  await odradek('produce trial --schema', '{"qty":7}', 0, staging);
}

test('copied, exported and edited records keep their context, with any URL', async (t) => {
  const url = broker.schemaRegistryUrl.replace(/\/$/, '');
  const staging = `${url}/contexts/.staging`;
  await produceWithSameId(staging);
  const exported = async (options: string): Promise<string> =>
    (await odradek(`consume ${options} --from-beginning --json`, '', 0, staging)).stdout;
  assert.deepEqual(JSON.parse(await exported('live --decode')).value, { price: 9 });
  assert.equal(JSON.parse(await exported('trial --decode')).valueSchemaContext, '.staging');

  const headers = [{ key: 'kafka_dlt-original-topic', value: 'live' }];
  await broker.produce('letters', [{ value: withSchemaId(300, Buffer.of(18)), headers }]);
  assert.deepEqual(JSON.parse(await exported('letters --decode')).value, { price: 9 });
  const gateway = await gatewayOf(t, staging);
  assert.match((await gateway.api('GET', '/schemas/ids/300')).body.schema, /qty/);
  assert.match((await gateway.api('GET', '/schemas/ids/300?context=.')).body.schema, /price/);
  assert.equal((await gateway.api('GET', '/topics/live/formats')).body.value.schema.subject, ':.:live-value');

  const plain = await gateway.api('POST', '/topics/live/records', { records: [{ value: 'plain' }] });
  assert.match(plain.body.error.message, /with the schemaContext "\."/);

  const raw = await exported('trial --schema-registry-url none');
  const from = (topic?: string, fields = {}) => JSON.stringify({ ...JSON.parse(raw), topic, ...fields });
  const deadLetter = from(undefined, { headers: [{ key: 'kafka_dlt-original-topic', value: 'trial' }] });
  const ofStaging = /has schema 300 of context ".staging", but .* "\."/;
  await odradek('replay copy trial --to parked --yes', '', 0, staging);
  for (const [line, input, code, registryUrl, reason] of [
    [`replay import ${file('raw.jsonl', raw)} --to live --yes`, '', 1, url, ofStaging],
    ['produce live --json', from(), 2, staging, ofStaging],
    ['produce live --json', from('parked'), 2, url, /may have schema 300 .* know it; use --force/],
    ['replay copy live --to trial --schema-context . --yes', '', 1, staging, /300 of context "\.", but/],
    ['replay copy live --to trial --schema-context staging --yes', '', 1, url, /300 of context "\.", but/],
    [
      'replay copy live --to live2 --schema-context staging --yes',
      '',
      1,
      url,
      /300 of context ".staging", but/,
    ],
    ['replay copy trial --to live --value-subject live-value --yes', '', 1, url, /300 of context ".staging"/],
    ['replay copy live --to carts --yes', '', 1, url, /300 of context "\.", but/],
    [
      `replay import ${file('foreign.jsonl', from('elsewhere'))} --to trial --yes`,
      '',
      1,
      staging,
      /300 of context "\.", but/,
    ],
    ['produce live --json', deadLetter, 2, url, ofStaging],
    ['replay copy trial --to carts --yes', '', 1, url, ofStaging],
    ['produce live', 'plain', 2, staging, /use --schema --schema-context \. to/],
    ['produce trial', 'plain', 2, url, /use --schema --schema-context .staging to/],
    ['replay record parked -p 0 -o 0 --set-value {"price":1} --yes', '', 1, url, /choose a schema context/],
  ] as const)
    assert.match((await odradek(line, input, code, registryUrl)).stderr, reason);

  await odradek('produce trial --json', raw, 0, url);
  await odradek('produce trial --json --schema-context staging', from('parked'), 0, url);
  await odradek('produce trial --json', from(), 0, url);
  await odradek('replay copy parked --to trial --yes', '', 0, staging);
  const decoded = file('decoded.jsonl', await exported('trial -n 1 --decode'));
  await odradek(`replay import ${decoded} --to trial --schema --schema-context staging --yes`, '', 0, url);
  const { stdout } = await odradek('consume trial --from-beginning --decode', '', 0, url);
  assert.equal(stdout, '{"qty":7}\n'.repeat(6));
  assert.equal((await broker.records('live')).length, 1);
});

test('a resend that removes the header with the schema ID is refused', async () => {
  await importSchemas(400, { 'tagged-value': 'id' });
  const headers = [{ key: '__value_schema_id', value: withSchemaId(400, Buffer.alloc(0)) }];
  await broker.produce('tagged', [{ value: Buffer.of(2), headers }]);
  const line = 'replay record tagged -p 0 -o 0 --remove-header __value_schema_id --yes';
  assert.match((await odradek(line, '', 1, '')).stderr, /has a value schema, but/);
});

test("a subject that only starts with a topic's name selects no context", async () => {
  const url = broker.schemaRegistryUrl.replace(/\/$/, '');
  await importSchemas(500, {
    'orders-common': 'price',
    'named-Order': 'price',
    ':.staging:Order': 'qty',
    ':.staging:shipped-value': 'qty',
    ':.staging:bills-common': 'qty',
    ':.staging:bills-Order': 'qty',
  });
  await importSchemas(501, { 'orders-v1': 'total', 'bills-value': 'total' });
  const valueOf = (id: number) => ({ value: withSchemaId(id, Buffer.of(14)) });
  await broker.produce('orders', [valueOf(500), valueOf(501)]);
  await broker.produce('named', [valueOf(500)]);
  const read = (options: string, code: number, registryUrl = url): Promise<RunResult> =>
    odradek(`consume ${options} --decode -n 1`, '', code, registryUrl);
  assert.match((await read('orders --offset 0', 1)).stderr, /ambiguous/);
  const staging = `${url}/contexts/.staging`;
  assert.match((await read('orders --offset 0', 1, staging)).stderr, /ambiguous/);
  assert.equal((await read('orders --offset 0 --schema-context staging', 0)).stdout, '{"qty":7}\n');
  const copy = await odradek('replay copy orders --to shipped --yes', '', 1, staging);
  assert.match(copy.stderr, /may have schema 500 of context "\."/);
  assert.equal((await read('orders --offset 1', 0)).stdout, '{"total":7}\n');
  assert.equal((await read('named --offset 0', 0)).stdout, '{"price":7}\n');
  const { stderr } = await odradek('produce bills --schema-subject :.staging:Order', '{"qty":7}', 2, url);
  assert.match(stderr, /has schema 500 of context ".staging", but .* "\."/);

  await importSchemas(502, { ':.staging:bills-v1': 'net' });
  const unknown = await odradek('produce bills --schema-subject :.staging:bills-v1', '{"net":7}', 2, url);
  assert.match(unknown.stderr, /not a version of bills-value/);
  await importSchemas(501, { ':.staging:orders-value': 'qty' });
  assert.match((await read('orders --offset 1', 1)).stderr, /ambiguous/);
});
