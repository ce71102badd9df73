// Tests how keys and values find their schemas, through the codec and through the HTTP API.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Payload } from '../../src/gateway/api/records/payload-model.ts';
import { httpRegistryTransport } from '../../src/gateway/http-registry-transport.ts';
import { Broker } from '../../src/index.ts';
import type { SchemaReference } from '../../src/schema/format.ts';
import { RegistryClient, RegistryError, type Schema } from '../../src/schema/registry-client.ts';
import type { CodecOptions, CodecRecord, Part } from '../../src/topic-data/codec/formats.ts';
import { withSchemaId } from '../../src/topic-data/codec/framing.ts';
import { lossOf } from '../../src/topic-data/codec/round-trip.ts';
import { SchemaEpoch } from '../../src/topic-data/codec/schema-epoch.ts';
import { LOOKUP_TTL_MS, MAX_UNKNOWN_IDS } from '../../src/topic-data/codec/schema-index.ts';
import { TopicCodec } from '../../src/topic-data/codec/topic-codec.ts';
import { SchemaCheck } from '../../src/topic-data/write/schema-check.ts';
import { ManualClock } from '../broker/helpers/manual-clock.ts';
import { basicAuth, startTestGateway } from '../harness/gateway/in-process.ts';
import { TailClient, valuesOf } from '../harness/gateway/records.ts';
import { ACL_SETTINGS } from '../harness/gateway/registry-scenarios.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';

const [plainPort, saslPort] = await reservePorts(2);
const broker = await Broker.start({
  topics: ['sensors', 'payments', 'events', 'swapped', 'shared', 'lossy', 'imported'],
  settings: {
    ...ACL_SETTINGS,
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
  },
});
const gateway = await startTestGateway({ bootstrap: `127.0.0.1:${plainPort}`, schemaRegistry: true });
after(async () => {
  await gateway.close();
  await broker.close();
});

const transport = httpRegistryTransport({ url: gateway.registryUrl });
const link = { requests: 0, isDown: false };
const registry = new RegistryClient((...request) => {
  link.requests++;
  return link.isDown ? Promise.reject(new RegistryError(503, 503, 'unreachable')) : transport(...request);
});
const clock = new ManualClock();

// Both contexts have the IDs 1 and 2.
await registry.register('refunds-value', avro({ refundCents: 'long' }));
await registry.register(':.staging:sensors-value', avro({ temperature: 'long' }));
await registry.register('com.example.Note', avro({ note: 'string' }));
await registry.register(':.staging:flags-value', avro({ isSet: 'boolean' }));

function avro(types: object, name = 'R', references: SchemaReference[] = []): Schema {
  const fields = Object.entries(types).map(([field, type]: [string, unknown]) => ({ name: field, type }));
  return { schemaType: 'AVRO', schema: JSON.stringify({ type: 'record', name, fields }), references };
}

function codecOf(topic: string, options?: CodecOptions): TopicCodec {
  return new TopicCodec(topic, { registry, clock }, options);
}

function tagged(id: number, hex: string): Buffer {
  return withSchemaId(id, Buffer.from(hex, 'hex'));
}

/** Returns the text and any warning, or the kind and message of the failure. */
async function show(codec: TopicCodec, record: Partial<CodecRecord>, part: Part = 'value'): Promise<string> {
  const decoded = await codec.decode({ key: null, value: null, headers: [], ...record }, part);
  const { text, failure, warning } = decoded ?? assert.fail();
  if (warning !== undefined) return `${text} warning: ${warning}`;
  return failure === null ? text : `${failure.kind}: ${failure.message}`;
}

/** Produces a record and returns its path. */
async function produce(topic: string, record: object): Promise<string> {
  const { status, body } = await gateway.api('POST', `/topics/${topic}/records`, {
    records: [{ partition: 0, ...record }],
  });
  assert.equal(status, 200, JSON.stringify(body));
  return `/topics/${topic}/records/0/${body.results[0].offset}`;
}

async function read(path: string): Promise<Record<Part, Payload>> {
  return (await gateway.api('GET', path)).body as Record<Part, Payload>;
}

async function guidHeader(id: number, context: string, indexes = ''): Promise<object> {
  const { guid } = await registry.schemaInContext(id, context);
  return {
    key: '__value_schema_id',
    value: { encoding: 'hex', data: `01${guid?.replaceAll('-', '')}${indexes}` },
  };
}

test("an ID is resolved in the context of the topic's subject", async () => {
  const data = '{"temperature":21}';
  for (const selector of [
    { subject: ':.staging:sensors-value' },
    { schemaContext: 'staging' },
    { schemaId: 1 },
  ]) {
    const { value } = await read(
      await produce('sensors', { value: { encoding: 'schema', data, ...selector } }),
    );
    assert.partialDeepStrictEqual(value, { data, schemaId: 1, schemaContext: '.staging', error: null });
  }
  assert.equal(await show(codecOf('refunds'), { value: tagged(1, '2a') }), '{"refundCents":21}');
});

test('each value of a request is checked in the context of its own schema', async () => {
  const own = {
    value: { encoding: 'schema', subject: ':.staging:sensors-value', data: '{"temperature":1}' },
  };
  const foreign = { value: { encoding: 'schema', subject: 'refunds-value', data: '{"refundCents":1}' } };
  for (const records of [
    [own, foreign],
    [foreign, own],
  ]) {
    const { status, body } = await gateway.api('POST', '/topics/sensors/records', { records });
    assert.equal(status, 422);
    assert.ok(
      JSON.stringify(body).includes(`records[${records.indexOf(foreign)}].value: The value has schema 1`),
    );
  }
});

test("a registry that does not list its contexts still has a value's own one checked", async () => {
  const unlisting = new RegistryClient((method, path, ...rest) =>
    path === '/contexts'
      ? Promise.reject(new RegistryError(403, 403, 'denied'))
      : transport(method, path, ...rest),
  );
  const check = (topic: string) => {
    const record = { topic, key: null, value: tagged(1, '02'), headers: [] };
    return new SchemaCheck(topic, async () => unlisting, {}).check({
      ...record,
      schemas: { value: { context: '.staging', isNamed: true } },
    });
  };
  assert.match((await check('refunds'))?.reason ?? '', /has schema 1 of context ".staging"/);
  assert.equal(await check('sensors'), null);
});

test('a user who may read only one context can write its values, with plain keys', async () => {
  const tenant = new RegistryClient((method, path, ...rest) =>
    /^\/subjects\/\w|^\/schemas\/ids\/\d+$/.test(path)
      ? Promise.reject(new RegistryError(403, 403, 'denied'))
      : transport(method, path, ...rest),
  );
  const check = (topic: string, value: Buffer) =>
    new SchemaCheck(topic, async () => tenant, { schemaContext: 'staging' }).check({
      topic,
      key: Buffer.from('plain'),
      value,
      headers: [],
    });
  assert.equal(await check('sensors', tagged(1, '02')), null);
  assert.match((await check('refunds', Buffer.from('plain')))?.reason ?? '', /unknown whether .* denied/);
});

test('an ambiguous ID is an error until a context, a subject or a dead-letter header settles it', async () => {
  const value = tagged(1, '2a');
  assert.match(await show(codecOf('copy'), { value }), /^undecodable: .*ambiguous .* "\." and "\.staging"/);
  assert.equal(await show(codecOf('copy', { schemaContext: '.' }), { value }), '{"refundCents":21}');
  const bySubject = codecOf('copy', { valueSubject: ':.staging:sensors-value' });
  assert.equal(await show(bySubject, { value }), '{"temperature":21}');
  assert.match(await show(bySubject, { value: tagged(2, '01') }), /not a version of subject/);
  for (const key of ['__dlq.errors.topic', '__connect.errors.topic', 'kafka_dlt-original-topic']) {
    const headers = [{ key, value: Buffer.from('sensors') }];
    assert.equal(await show(codecOf('copy'), { value, headers }), '{"temperature":21}');
  }
});

test('a context is never guessed for a topic with subjects in none or in several', async () => {
  await registry.register('both-value', avro({ note: 'string' }));
  await registry.register(':.staging:both-value', avro({ isSet: 'boolean' }));
  const note = { value: tagged(2, '0268') };
  for (const topic of ['notes', 'both']) {
    for (const logicalTypes of [undefined, false])
      assert.match(await show(codecOf(topic, { logicalTypes }), note), /^undecodable: .*choose a schema/);
    assert.match(await show(codecOf(topic), { value: tagged(2, '01') }), /^undecodable: .*"\.staging"/);
    assert.equal(await show(codecOf(topic, { schemaContext: '.' }), note), '{"note":"h"}');
    await assert.rejects(
      codecOf(topic).encoder('value', { encoding: 'schema', schemaId: 2 }),
      /choose a schema/,
    );
  }
  const schemaId = await registry.register(':.staging:other-value', avro({ other: 'int' }));
  assert.match(await show(codecOf('notes'), { value: tagged(schemaId, '02') }), /^undecodable: /);
  await assert.rejects(
    codecOf('notes').encoder('value', { encoding: 'schema', schemaId }),
    /choose a schema/,
  );
  assert.match(await show(codecOf('flags'), { value: tagged(2, '046869') }), /does not match schema 2/);
});

test("another context's schema does not replace one that is deleted or does not match", async () => {
  const subject = ':.pruned:gauges-value';
  const value = tagged(await registry.register(subject, avro({ level: 'long' })), '2a');
  await registry.register(subject, avro({}));
  assert.match(await show(codecOf('refunds'), { value: tagged(2, '01') }), /does not match schema 2/);
  for (const query of ['', '?permanent=true'])
    await registry.request('DELETE', `/subjects/${subject}/versions/2${query}`);
  assert.match(await show(codecOf('gauges'), { value: tagged(2, '01') }), /not found in the topic's context/);
  assert.equal(await show(codecOf('gauges'), { value }), '{"level":21}');
});

test("a GUID that several contexts have is a version of each one's subject", async () => {
  const valueSubject = ':.mirror:credits-value';
  await registry.register(valueSubject, avro({ refundCents: 'long' }));
  const path = await produce('events', { value: '*', headers: [await guidHeader(1, '.')] });
  assert.equal((await read(`${path}?valueSubject=${valueSubject}`)).value.data, '{"refundCents":21}');
});

test('an int64 key is not mistaken for a schema ID', async () => {
  const path = await produce('sensors', { key: { encoding: 'int64', data: '25199873' }, value: null });
  assert.partialDeepStrictEqual((await read(path)).key, {
    data: 'AAAAAAGAhQE=',
    schemaId: null,
    error: null,
  });
  assert.equal((await read(`${path}?keyFormat=int64`)).key.data, '25199873');
});

test("8 bytes may be an int64 unless the schema is one of the topic's", async () => {
  const key = tagged(await registry.register('users-key', avro({ id: 'long' })), '808501');
  await registry.register('users-value', avro({ id: 'long' }));
  for (const part of ['key', 'value'] as const) {
    const showIn = (topic: string, options?: CodecOptions): Promise<string> =>
      show(codecOf(topic, { schemaContext: '.', ...options }), { key, value: key }, part);
    assert.equal(await showIn('users'), '{"id":8512}');
    assert.match(await showIn('counts'), new RegExp(`^undecodable: .*either an int64.* --${part}-format `));
    assert.equal(await showIn('counts', { [`${part}Format`]: 'schema' }), '{"id":8512}');
  }
  const path = await produce('shared', {
    key: { encoding: 'hex', data: key.toString('hex') },
    value: { encoding: 'int64', data: '25199873' },
  });
  const search = await gateway.api('GET', '/topics/shared/records/search?key=1&schemaContext=.');
  assert.match(JSON.stringify(search.body), /key is either an int64/);
  assert.match((await read(`${path}?schemaContext=.`)).value.error ?? '', /either an int64/);
});

test('an export and import keep unknown fields, invalid strings and the bytes of keys', async () => {
  const schema = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message M { map<int32, int32> m = 1; google.protobuf.Timestamp t = 2; string s = 3; }`;
  const valueId = await registry.register('lossy-value', { schemaType: 'PROTOBUF', schema, references: [] });
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 9 };
  const keyId = await registry.register('lossy-key', avro({ decimal }));
  const raw = (id: number, hex: string): object => ({
    encoding: 'hex',
    data: tagged(id, hex).toString('hex'),
  });
  for (const hex of ['7801', '0a06080110027801', '120408017801', '1a01ff'])
    await produce('lossy', { key: raw(keyId, '06000005'), value: raw(valueId, `00${hex}`) });
  assert.partialDeepStrictEqual((await read('/topics/lossy/records/0/0?logicalTypes=false')).value, {
    data: '{}',
    warning: 'The JSON omits fields that the schema does not define',
  });
  const exportOf = async (topic: string, query = ''): Promise<string> =>
    await (await fetch(`${gateway.url}api/v1/topics/${topic}/records/export?${query}`)).text();
  const contentOf = async (topic: string): Promise<string> =>
    (await exportOf(topic)).replaceAll(/^.*"timestampMs"/gm, '');
  const original = await contentOf('lossy');
  for (const [i, query] of ['jsonl', 'jsonl&logicalTypes=false', 'csv'].entries()) {
    const exported = await exportOf('lossy', `format=${query}`);
    assert.match(exported, /"@unknown"/);
    const base64 = Buffer.from(exported).toString('base64');
    await gateway.api('POST', '/replays', { file: { base64 }, to: 'imported', again: true });
    assert.equal(await contentOf('imported'), original.repeat(i + 1), query);
  }
  const file = { base64: btoa(await exportOf('lossy', 'format=jsonl')), useLatestSchema: ['value'] };
  const record = { topic: 'lossy', partition: 0, offset: '1', value: { encoding: 'schema', data: '{}' } };
  for (const [source, warning] of [
    [{ file }, /would keep a schema ID/],
    [{ record }, /The edit loses data/],
    [{ record: { ...record, offset: '0' } }, /It drops fields/],
  ] as const) {
    const { body } = await gateway.api('POST', '/replays/preview', { ...source, to: 'lossy' });
    assert.match(JSON.stringify(body), warning);
  }
});

test('checking a record for loss uses the schema that decoded it, without the registry', async (t) => {
  const id = await registry.register('checked-key', avro({ first: 'int', second: 'int' }));
  const record = { key: tagged(id, '0204'), value: null, headers: [] };
  const codec = codecOf('checked');
  const loss = async (): Promise<string | undefined> =>
    await lossOf(codec, record, 'key', (await codec.decode(record, 'key')) ?? assert.fail());
  assert.equal(await loss(), undefined);
  await registry.deleteSubject('checked-key', { permanent: true });
  await registry.setMode('checked-key', 'IMPORT');
  await registry.register('checked-key', avro({ second: 'int', first: 'int' }), { id, version: 1 });
  clock.advance(LOOKUP_TTL_MS);
  await codec.decode(record, 'key');
  t.after(() => Object.assign(link, { isDown: false }));
  link.isDown = true;
  assert.equal(await loss(), undefined);
});

test('binary keys cause a bounded number of lookups, which leaves values unaffected', async () => {
  const codec = codecOf('refunds', { schemaContext: '.' });
  link.requests = 0;
  for (let i = 0; i < 1_000; i++) await show(codec, { key: tagged(5_000 + (i >> 1), '000000') }, 'key');
  assert.equal(link.requests, MAX_UNKNOWN_IDS.key);
  assert.equal(await show(codec, { value: tagged(1, '2a') }), '{"refundCents":21}');
});

test('a GUID in a header selects the schema and message, for decoding and encoding', async () => {
  const schema = 'syntax = "proto3"; message A { string a = 1; } message B { int32 b = 1; }';
  const schemaId = await registry.register('events-value', {
    schemaType: 'PROTOBUF',
    schema,
    references: [],
  });
  const headers = [await guidHeader(schemaId, '.', '0202')];
  const value = { encoding: 'schema', data: '{"b":1}' };
  const path = await produce('events', { headers, value });
  assert.equal((await read(`${path}?valueFormat=hex`)).value.data, '0801');
  assert.partialDeepStrictEqual((await read(path)).value, { data: '{"b":1}', schemaId, messageName: 'B' });
  for (const other of [{ subject: 'refunds-value' }, { messageName: 'A' }])
    await assert.rejects(
      produce('events', { headers, value: { ...value, ...other } }),
      /the header __value_schema_id names/,
    );
});

test('an ID that is deleted and imported again stands for the new schema', async () => {
  const id = await registry.register('swapped-value', avro({ a: 'int', b: 'int' }));
  const value = { encoding: 'schema', data: '{"a":1,"b":2}' };
  await read(await produce('swapped', { value }));
  await using tail = await TailClient.open(`${gateway.url}api/v1/topics/swapped/records/tail?from=beginning`);
  await tail.untilCount(1);
  await registry.deleteSubject('swapped-value', { permanent: true });
  await registry.setMode('swapped-value', 'IMPORT');
  await registry.register('swapped-value', avro({ b: 'int', a: 'int' }), { id, version: 1 });
  for (const selector of [{}, { schemaId: id }]) {
    const path = await produce('swapped', { value: { ...value, ...selector } });
    assert.equal((await read(`${path}?valueFormat=hex`)).value.data, tagged(id, '0402').toString('hex'));
    assert.equal((await read(path)).value.data, '{"b":2,"a":1}');
  }
  await tail.untilCount(3);
  assert.deepEqual(valuesOf(tail.records), [value.data, '{"b":2,"a":1}', '{"b":2,"a":1}']);
});

test('an outage differs from an unknown ID, and leaves loaded schemas usable', async (t) => {
  const schemaEpoch = new SchemaEpoch(clock);
  const codec = new TopicCodec('refunds', { registry, clock, schemaEpoch });
  assert.match(await show(codec, { value: tagged(999, '') }), /^undecodable: Cannot load schema 999/);
  await show(codec, { value: tagged(1, '2a') });
  t.after(() => Object.assign(link, { isDown: false }));
  Object.assign(link, { requests: 0, isDown: true });
  clock.advance(LOOKUP_TTL_MS);
  assert.equal(await show(codec, { value: tagged(1, '2a') }), '{"refundCents":21}');
  assert.match(await show(codec, { value: tagged(2, '01') }), /^registry: /);
  await schemaEpoch.advance({ isCaughtUp: false });
  assert.match(await show(codec, { value: tagged(1, '2a') }), /21\} warning: .*without verifying/);
  assert.equal(link.requests, 1);
  link.isDown = false;
  clock.advance(LOOKUP_TTL_MS);
  assert.equal(await show(codec, { value: tagged(1, '2a') }), '{"refundCents":21}');
  assert.match(await show(codec, { value: tagged(2, '0268') }), /fits a schema in context "\."/);
});

test("a schema that the user's ACLs hide is neither used nor replaced by a visible one", async (t) => {
  const secured = await startTestGateway({
    bootstrap: `127.0.0.1:${saslPort}`,
    properties: { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN' },
    overrides: { externalRegistry: { url: gateway.registryUrl, inheritsCredentials: false } },
  });
  t.after(() => secured.close());
  const acl = {
    principal: 'User:app',
    host: '*',
    permission: 'ALLOW',
    operation: 'READ',
    resourceType: 'TOPIC',
  };
  const acls = ['shared', 'refunds'].map((resourceName) => ({
    ...acl,
    resourceName,
    patternType: 'LITERAL',
  }));
  await gateway.api('POST', '/acls', { acls });
  const readAsApp = async (data: string, ...headers: object[]): Promise<string> => {
    const path = await produce('shared', { value: { encoding: 'hex', data }, headers });
    const { body } = await secured.api('GET', path, undefined, basicAuth('app', 'secret'));
    return String(body.value.error ?? body.value.data);
  };
  assert.match(await readAsApp('00000000012a'), /denied/);
  assert.match(await readAsApp('2a', await guidHeader(1, '.staging')), /denied/);
  assert.equal(await readAsApp('2a', await guidHeader(1, '.')), '{"refundCents":21}');

  const key = tagged(await registry.register('hidden-key', avro({ hidden: 'long' })), '808501');
  const path = await produce('shared', { key: { encoding: 'hex', data: key.toString('hex') }, value: null });
  const { body } = await secured.api('GET', path, undefined, basicAuth('app', 'secret'));
  assert.match(String(body.key.error), /either an int64.*denied/);
});

test('a gateway whose registry URL has a context needs no ACLs for other contexts', async (t) => {
  // A gateway caches ACLs, so each set of them gets its own.
  const start = async () => {
    const url = `${gateway.registryUrl}/contexts/.staging`;
    const started = await startTestGateway({
      bootstrap: `127.0.0.1:${saslPort}`,
      properties: { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN' },
      overrides: { externalRegistry: { url, inheritsCredentials: false } },
    });
    t.after(() => started.close());
    return started;
  };
  let secured = await start();
  await broker.createTopic('logs');
  const acl = { principal: 'User:app', host: '*', permission: 'ALLOW', resourceType: 'TOPIC' };
  await gateway.api('POST', '/acls', {
    acls: [
      { ...acl, operation: 'WRITE', resourceName: 'logs', patternType: 'LITERAL' },
      { ...acl, operation: 'READ', resourceName: 'logs', patternType: 'LITERAL' },
      { ...acl, operation: 'READ', resourceName: 'refunds', patternType: 'LITERAL' },
    ],
  });
  const asApp = basicAuth('app', 'secret');
  const records = [{ key: 'k', value: 'plain' }];
  assert.equal((await secured.api('POST', '/topics/logs/records', { records }, asApp)).body.failed, 0);
  assert.match(
    (await secured.api('GET', '/schemas/ids/1?context=.', undefined, asApp)).body.schema,
    /refundCents/,
  );

  const ofContext = { ...acl, operation: 'READ', resourceName: ':.staging:', patternType: 'PREFIXED' };
  assert.deepEqual((await gateway.api('POST', '/acls', { acls: [ofContext] })).body, {});
  secured = await start();
  const hiddenId = await registry.register('secret-key', avro({ secret: 'long' }));
  const key = { encoding: 'int64', data: String(hiddenId * 2 ** 24) };
  const value = { encoding: 'schema', subject: ':.staging:flags-value', data: '{"isSet":true}' };
  const written = await secured.api(
    'POST',
    '/topics/logs/records',
    { records: [{ partition: 0, key, value }] },
    asApp,
  );
  assert.equal(written.status, 200, JSON.stringify(written.body));
  const path = `/topics/logs/records/0/${written.body.results[0].offset}`;
  const { body } = await secured.api('GET', path, undefined, asApp);
  assert.deepEqual([body.key.error, body.value.data], [null, '{"isSet":true}']);
});

test("references are resolved in their schema's context, even after a soft deletion", async () => {
  await registry.register('A/%', avro({ f: 'string' }, 'A'));
  await registry.register(':.c:A/%', avro({ f: 'long' }, 'A'));
  await registry.register(':.c:B', avro({ f: 'A' }, 'B', [{ name: 'A', subject: 'A/%', version: 1 }]));
  await registry.register(':.c:deep-value', avro({ f: 'B' }, 'C', [{ name: 'B', subject: 'B', version: 1 }]));
  const text = '{"f":{"f":{"f":9007199254740993}}}';
  const value = (await codecOf('deep').encoder('value', { encoding: 'schema', schemaContext: 'c' })).encode(
    text,
  );
  for (const name of ['deep-value', 'B', 'A/%']) await registry.deleteSubject(`:.c:${name}`);
  const codec = codecOf('deep');
  assert.equal(await show(codec, { value }), text);
  // Once the schema is loaded, decoding is synchronous.
  assert.partialDeepStrictEqual(codec.decode({ key: null, value, headers: [] }, 'value'), { text });
});

test('a schema that only an older registry accepts still encodes and decodes', async () => {
  await registry.request('PUT', '/config/legacy-value', { validateNewSchemas: false });
  const schema = '{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null}]}';
  await registry.register('legacy-value', { schemaType: 'AVRO', schema, references: [] });
  const value = (await codecOf('legacy').encoder('value', { encoding: 'schema' })).encode('{"a":"x"}');
  assert.equal(await show(codecOf('legacy'), { value }), '{"a":"x"}');
});

test('reads use the logical view by default, and writes reject a string for a decimal', async () => {
  const amount = { type: 'bytes', logicalType: 'decimal', precision: 18, scale: 2 };
  await registry.register('payments-value', avro({ amount: ['null', amount] }));
  const value = { encoding: 'schema', data: '{"amount":"12.50"}' };
  for (const data of [value.data, '{"amount":"5"}'])
    await assert.rejects(
      produce('payments', { value: { ...value, data } }),
      /could be a decimal or its bytes/,
    );
  const path = await produce('payments', { value: { ...value, logicalTypes: true } });
  assert.equal((await read(path)).value.data, '{"amount":12.50}');
  assert.equal((await read(`${path}?logicalTypes=false`)).value.data, '{"amount":{"bytes":"\\u0004â"}}');
});

test("a topic's formats name its subjects, messages and samples", async () => {
  const formats = async (path: string): Promise<unknown> =>
    (await gateway.api('GET', `/topics/${path}`)).body;
  assert.partialDeepStrictEqual(await formats('sensors/formats'), {
    contexts: ['.', '.staging'],
    key: { format: 'auto', schema: null },
    value: { format: 'schema', schema: { subject: ':.staging:sensors-value', sample: '{"temperature":0}' } },
  });
  assert.partialDeepStrictEqual(await formats('sensors/formats?schemaContext=.'), {
    value: { schema: null },
  });
  assert.partialDeepStrictEqual(await formats('shared/formats?keySubject=events-value'), {
    key: { schema: { schemaType: 'PROTOBUF', messages: [{ name: 'A' }, { name: 'B', sample: '{"b":0}' }] } },
  });
});

test('a subject that a URL cannot express does not select the global setting', async () => {
  for (const subject of ['', '.', '..'])
    await assert.rejects(registry.setCompatibility(subject, 'NONE'), { status: 422 });
  assert.equal((await registry.compatibility(null)).value, 'BACKWARD');
});
