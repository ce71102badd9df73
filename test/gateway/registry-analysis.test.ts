/** How the registry matches schemas that it did not store itself, and how it uses its workers. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { nullLogger } from '../../src/base/logger.ts';
import { MAX_CACHED_BYTES } from '../../src/gateway/registry/analysis/analyzer.ts';
import type { RegistryOptions } from '../../src/gateway/registry/service.ts';
import { type Lane, LANES } from '../../src/gateway/workers/lanes.ts';
import type { TASKS } from '../../src/gateway/workers/tasks.ts';
import { POOL_LIMITS, WorkerPool } from '../../src/gateway/workers/worker-pool.ts';
import { Broker } from '../../src/index.ts';
import { NodeClock } from '../../src/io/node/clock.ts';
import { parse } from '../../src/schema/protobuf/testing/examples.ts';
import { NEEDS_PROC } from '../harness/gateway/processes.ts';
import {
  avroRecord,
  type RegistryApi,
  sharedWorkers,
  startTestRegistry,
} from '../harness/gateway/registry.ts';
import { isEvent } from '../harness/logged-events.ts';
import { IS_FULL } from '../harness/rounds.ts';

const broker = await Broker.start();
after(() => broker.close());

const PROTOBUF = { schemaType: 'PROTOBUF' };
const JSON_SCHEMA = { schemaType: 'JSON' };
const OPTIONS = `syntax = "proto3"; import "google/protobuf/descriptor.proto";
  extend google.protobuf.FieldOptions { int32 level = 50000; }`;
const WITH_OPTIONS = { ...PROTOBUF, references: [{ name: 'options.proto', subject: 'options', version: 1 }] };

type Workers = RegistryOptions['workers'];

function open(t: TestContext, workers: Workers = sharedWorkers): RegistryApi {
  return startTestRegistry(t, broker.bootstrapServers, { workers }).api;
}

let nextId = 0;

/** Appends a version as another registry wrote it, and returns its ID. */
async function seed(api: RegistryApi, subject: string, schema: string, fields: object): Promise<number> {
  await api.ok('GET /subjects');
  const value = { subject, version: 1, id: (nextId += 1_000), schema, ...fields };
  const key = { keytype: 'SCHEMA', subject, version: value.version, magic: 1 };
  await broker.produce('_schemas', [{ key: JSON.stringify(key), value: JSON.stringify(value) }]);
  return value.id;
}

async function assertFinds(api: RegistryApi, subject: string, body: object, id: number): Promise<void> {
  for (const path of ['', '?normalize=true', '/versions'])
    assert.equal((await api.ok(`POST /subjects/${subject}${path}`, body)).id, id, subject + path);
}

function descriptorOf(text: string): string {
  return parse(text, { 'options.proto': OPTIONS }).formattedText('serialized') ?? '';
}

/** Real workers, whose tasks in one lane are delayed until `release`. */
function delaying(lane: Lane): Workers & { readonly reached: Promise<void>; release(): void } {
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const pass = (taskLane: Lane): Promise<void> => {
    if (taskLane !== lane) return Promise.resolve();
    reached.resolve();
    return released.promise;
  };
  return {
    reached: reached.promise,
    release: released.resolve,
    run: (name, input, options) => pass(options.lane).then(() => sharedWorkers.run(name, input, options)),
  };
}

test('a descriptor is stored without custom options, and finds a version with or without them', async (t) => {
  const api = open(t);
  await api.register('options', OPTIONS, PROTOBUF);
  const text = (options: string): string =>
    `syntax = "proto3";\n\nimport "options.proto";\n\nmessage M {\n  .M m = 1${options};\n}\n`;
  const body = (options: string): object => ({ ...WITH_OPTIONS, schema: descriptorOf(text(options)) });
  const annotated = body(' [(level) = 1, lazy = true]');
  assert.equal((await api.ok('POST /subjects/fresh/versions', annotated)).schema, text(' [json_name = "m"]'));
  await assertFinds(api, 'confluent', annotated, await seed(api, 'confluent', text(''), WITH_OPTIONS));

  const released = [' [(level) = 1]', '', ' [(level) = 2]'];
  const ids = new Map<string, number>();
  for (const options of released)
    ids.set(options, await seed(api, 'released', text(options), { ...WITH_OPTIONS, version: ids.size + 1 }));
  for (const [options, id] of ids) await assertFinds(api, 'released', body(options), id);
  const shared = await api.ok('POST /subjects/another/versions', body(' [(level) = 2]'));
  assert.equal(shared.id, ids.get(' [(level) = 2]'));

  const { id } = await api.register('text', text(' [(level) = 1]').replace('.M', 'M'), WITH_OPTIONS);
  for (const options of ['', ' [(level) = 1]']) await assertFinds(api, 'text', body(options), id);
  for (const other of [
    body(' [(level) = 2]'),
    body(' [deprecated = true]'),
    { ...WITH_OPTIONS, schema: text('') },
  ])
    assert.equal(await api.code('POST /subjects/text', other), 40403);
});

test('a descriptor finds the version from which Confluent removed groups, an edition or MessageSet', async (t) => {
  const { api, logs } = startTestRegistry(t, broker.bootstrapServers);
  for (const [subject, sent, stored] of [
    ['group', 'message M { optional group G = 1 {} }', 'message M { optional .M.G g = 1; message G {} }'],
    ['edition', 'edition = "2023"; message M { int32 a = 1; }', 'message M { optional int32 a = 1; }'],
    [
      'message_set',
      'message M { option message_set_wire_format = true; extensions 4 to max; }',
      'message M { extensions 4 to 2147483646; }',
    ],
  ] as const) {
    const body = { ...PROTOBUF, schema: descriptorOf(sent) };
    await assertFinds(api, subject, body, await seed(api, subject, stored, PROTOBUF));
    assert.ok((await api.ok(`POST /subjects/new-${subject}/versions`, body)).schema.includes(subject));
  }
  assert.equal(logs.filter(isEvent('registry.schema_not_portable')).length, 3);
});

test('default JSON names are stored as Confluent stores them, and ignored when matching', async (t) => {
  const api = open(t);
  const text = (name: string, options = ' [json_name = "aB"]'): string =>
    `syntax = "proto3";\n\nmessage ${name} {\n  int32 a_b = 1${options};\n}\n`;
  for (const [name, schema, query] of [
    ['Text', text('Text'), ''],
    ['Descriptor', descriptorOf(text('Descriptor')), ''],
    ['Normalized', descriptorOf(text('Normalized')), '?normalize=true'],
  ] as const) {
    const stored = await api.ok(`POST /subjects/${name}/versions${query}`, { ...PROTOBUF, schema });
    assert.equal(stored.schema, text(name));
    for (const sent of [schema, text(name, '')])
      await assertFinds(api, name, { ...PROTOBUF, schema: sent }, stored.id);
  }
  const id = await seed(api, 'Released', text('Released', ''), PROTOBUF);
  for (const [index, schema] of [text('Released'), descriptorOf(text('Released'))].entries()) {
    await assertFinds(api, 'Released', { ...PROTOBUF, schema }, id);
    assert.equal((await api.register(`Released${index}`, schema, PROTOBUF)).id, id);
  }
});

test('a stored schema is found in any spelling, although a new one like it is rejected', async (t) => {
  const api = open(t);
  const lax = 'syntax = "proto3"; package my-app; import "missing.proto"; message M { int32 a = 1; }';
  for (const [subject, schema, fields] of [
    ['lax-proto', lax, PROTOBUF],
    ['unresolved-proto', 'message M { optional Missing m = 1; }', PROTOBUF],
    ['lax-avro', avroRecord('R', 'unit-price'), {}],
    ['unresolved-json', '{"$ref":"missing.json"}', JSON_SCHEMA],
  ] as const) {
    await assertFinds(
      api,
      subject,
      { ...fields, schema: ` ${schema}` },
      await seed(api, subject, schema, fields),
    );
    assert.equal(await api.code('POST /subjects/strict/versions', { ...fields, schema }), 42201);
  }
  await assertFinds(api, 'malformed', { schema: '{' }, await seed(api, 'malformed', '{', {}));
  assert.match((await api.ok('GET /subjects/lax-proto/versions/1?format=serialized')).schema, /^[\w+/]+=*$/);

  await api.ok('PUT /config/lax-proto', { validateNewSchemas: false });
  const evolve = (type: string): Promise<number> =>
    api.code('POST /subjects/lax-proto/versions', { ...PROTOBUF, schema: lax.replace('int32', type) });
  assert.deepEqual([await evolve('Missing'), await evolve('string'), await evolve('int64')], [42201, 409, 0]);
});

test('lookups by ID, by version and of a stored or previously sent text need no worker until it is evicted', async (t) => {
  const schema = avroRecord('Known');
  const { id } = await open(t).register('known', schema);
  let taskCount = 0;
  const api = open(t, {
    run: (name, input, options) => {
      taskCount++;
      return sharedWorkers.run(name, input, options);
    },
  });
  await api.ok(`GET /schemas/ids/${id}?format=serialized`);
  await api.ok('GET /subjects/known/versions/latest');
  await assertFinds(api, 'known', { schema }, id);
  assert.equal(taskCount, 0);
  const respell = async (): Promise<number> => (await api.register('known', ` ${schema}`)).id;
  assert.deepEqual([...(await Promise.all([respell(), respell()])), await respell()], [id, id, id]);
  assert.equal(taskCount, 1);

  const padding = 'x'.repeat(990_000);
  for (let sizeBytes = 0; sizeBytes <= MAX_CACHED_BYTES; sizeBytes += 2 * padding.length) {
    const large = { ...JSON_SCHEMA, schema: JSON.stringify({ padding, sizeBytes }) };
    assert.equal(await api.code('POST /subjects/known', large), 40403);
  }
  taskCount = 0;
  assert.deepEqual([await respell(), taskCount], [id, 1]);
});

test('a slow check delays no lookup or other subject, and its verdict is not applied to a later state', async (t) => {
  const workers = delaying(LANES.schemaCheck);
  const api = open(t, workers);
  const { id } = await api.register('raced', avroRecord('R', 'a'));
  const slow = api.code('POST /subjects/raced/versions', { schema: avroRecord('R', 'a', 'b?') });
  await workers.reached;
  await assertFinds(api, 'raced', { schema: ` ${avroRecord('R', 'a')}` }, id);
  await api.ok(`GET /schemas/ids/${id}?format=resolved`);
  await api.register('unrelated', avroRecord('Unrelated'));
  await open(t).register('raced', avroRecord('R'));
  workers.release();
  assert.equal(await slow, 409);
});

test('a registration sees the changes to its config, mode and references during its check', async (t) => {
  for (const [subject, code, request, body] of [
    ['config', 409, 'PUT /config/config', { compatibility: 'FULL' }],
    ['mode', 42205, 'PUT /mode/mode', { mode: 'READONLY' }],
    ['reference', 42201, 'DELETE /subjects/target', undefined],
  ] as const) {
    const workers = delaying(LANES.schemaCheck);
    const api = open(t, workers);
    await api.register('target', avroRecord('Target'));
    await api.register(subject, avroRecord('R', 'a'));
    const references = [{ name: 'Target', subject: 'target', version: 1 }];
    const slow = api.code(`POST /subjects/${subject}/versions`, { schema: avroRecord('R'), references });
    await workers.reached;
    await api.ok(request, body);
    workers.release();
    assert.equal(await slow, code, subject);
  }
});

test('a check that exceeds its budget registers nothing, and the next one runs', NEEDS_PROC, async (t) => {
  // Longer than the timeout of a pattern that validates a value.
  const lane = { ...LANES.schemaCheck, maxCpuMs: 1_100 };
  const api = open(t, {
    run: (name, input, options) =>
      sharedWorkers.run(name, input, options.lane === LANES.schemaCheck ? { lane } : options),
  });
  const patternProperties = { '^(?=a)(a+)+$': {} };
  await api.register('costly', JSON.stringify({ patternProperties }), JSON_SCHEMA);
  const schema = JSON.stringify({ patternProperties, properties: { [`${'a'.repeat(100)}!`]: true } });
  const verbose = 'POST /compatibility/subjects/costly/versions?verbose=true';
  assert.equal(await api.code(verbose, { ...JSON_SCHEMA, schema }), 42201);
  await assert.rejects(api.register('costly', schema, JSON_SCHEMA), /42201.*too complex to check.*CPU time/);
  assert.equal((await open(t).register('costly', '{}', JSON_SCHEMA)).version, 2);
});

test('a request whose worker is killed to make room gets 429, and succeeds when repeated', async (t) => {
  const limits = { ...POOL_LIMITS, maxTotalBytes: 0 };
  const pool = new WorkerPool<typeof TASKS>({ ...limits, clock: new NodeClock({}), logger: nullLogger });
  t.after(() => pool.close());
  let workers = pool;
  const api = open(t, { run: (name, input, options) => workers.run(name, input, options) });
  const register = (): Promise<number> =>
    api.code('POST /subjects/crowded/versions', { schema: avroRecord('Crowded') });
  assert.equal(await register(), 42901);
  workers = sharedWorkers;
  assert.equal(await register(), 0);
});

test('a check without a verdict is an error, unless another version is incompatible', async (t) => {
  const api = open(t);
  const patternProperties = { '\\p{Nothing}': {} };
  const body = {
    ...JSON_SCHEMA,
    schema: JSON.stringify({ type: 'object', patternProperties, properties: { a: { type: 'string' } } }),
  };
  await seed(api, 'undecided', '{"type":"string"}', JSON_SCHEMA);
  await seed(api, 'undecided', JSON.stringify({ type: 'object', patternProperties }), {
    ...JSON_SCHEMA,
    version: 2,
  });
  const path = '/subjects/undecided/versions';
  for (const each of [path, `/compatibility${path}`, `/compatibility${path}/2?verbose=true`])
    await assert.rejects(api.ok(`POST ${each}`, body), /42201.*Cannot determine.*version 2.*unsupported/);
  await api.ok('PUT /config/undecided', { compatibility: 'BACKWARD_TRANSITIVE' });
  assert.equal(await api.code(`POST ${path}`, body), 409);
});

test('a schema with thousands of large patterns can evolve', async (t) => {
  const api = open(t);
  const patternProperties = Object.fromEntries(
    Array.from({ length: 2_500 }, (_, i) => [`^a${i}[a-z]{900}`, {}]),
  );
  const closed = { patternProperties, additionalProperties: false };
  await api.register('patterns', JSON.stringify(closed), JSON_SCHEMA);
  const next = JSON.stringify({ ...closed, properties: { x: { type: 'string' } } });
  assert.equal((await api.register('patterns', next, JSON_SCHEMA)).version, 2);
});

test('a subject can have many large Protobuf versions', { skip: !IS_FULL, timeout: 600_000 }, async (t) => {
  const api = open(t);
  for (let version = 1; version <= 7; version++) {
    const messages = Array.from({ length: 45_000 + version }, (_, i) => `message M${i} {}`);
    assert.equal((await api.register('large', messages.join('\n'), PROTOBUF)).version, version);
  }
});
