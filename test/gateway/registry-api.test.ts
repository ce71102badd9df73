/** The schema registry's REST API. Each test has its own topic on a shared broker. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { MAX_REFERENCE_DEPTH } from '../../src/gateway/registry/state/references.ts';
import { Broker } from '../../src/index.ts';
import { MAX_SCHEMA_BYTES } from '../../src/schema/format.ts';
import {
  avroRecord,
  type RegistryApi,
  type SchemaJson,
  startTestRegistry,
} from '../harness/gateway/registry.ts';

const broker = await Broker.start();
after(() => broker.close());

const V1 = avroRecord('R', 'a');
const V2 = avroRecord('R', 'a', 'b?');
const BREAKING = avroRecord('R', 'a', 'required');
const INNER = avroRecord('Inner', 'x');
const OUTER = '{"type":"record","name":"Outer","fields":[{"name":"inner","type":"Inner"}]}';
const INNER_REFERENCE = { name: 'Inner', subject: 'inner', version: 1 };

let topicCount = 0;

function open(t: TestContext): RegistryApi {
  return startTestRegistry(t, broker.bootstrapServers, { topic: `schemas-${topicCount++}` }).api;
}

function idAndVersion({ id, version }: SchemaJson): [number, number] {
  return [id, version];
}

test('equal schemas share an ID across subjects, and registering one again adds no version', async (t) => {
  const api = open(t);
  assert.deepEqual(idAndVersion(await api.register('a', V1)), [1, 1]);
  assert.deepEqual(idAndVersion(await api.register('a', V2)), [2, 2]);
  assert.deepEqual(idAndVersion(await api.register('a', JSON.stringify(JSON.parse(V1), null, 2))), [1, 1]);
  assert.deepEqual(idAndVersion(await api.register('b', V2)), [2, 1]);

  assert.deepEqual(await api.ok('GET /subjects/a/versions'), [1, 2]);
  for (const version of ['2', 'latest', '-1'])
    assert.deepEqual(idAndVersion(await api.ok(`GET /subjects/a/versions/${version}`)), [2, 2]);
  assert.deepEqual(idAndVersion(await api.ok('POST /subjects/a', { schema: V1 })), [1, 1]);
  assert.deepEqual(await api.ok('GET /subjects/a/versions/1/schema'), JSON.parse(V1));
  assert.deepEqual(await api.ok('GET /schemas/ids/2/schema'), JSON.parse(V2));
  assert.deepEqual(await api.ok('GET /schemas/ids/2/subjects'), ['a', 'b']);
  assert.deepEqual(await api.ok('GET /schemas/ids/2/versions'), [
    { subject: 'a', version: 2 },
    { subject: 'b', version: 1 },
  ]);
  const { schema, guid, subject, maxId } = await api.ok('GET /schemas/ids/2?subject=b&fetchMaxId=true');
  assert.deepEqual([schema, subject, maxId], [V2, 'b', 2]);
  assert.equal((await api.ok(`GET /schemas/guids/${guid}`)).schema, V2);
  assert.deepEqual(await api.ok(`GET /schemas/guids/${guid.replaceAll('-', '')}/ids`), [
    { context: '.', id: 2 },
  ]);
});

test('invalid requests get the error codes that Confluent returns', async (t) => {
  const api = open(t);
  await api.register('a', V1);
  const cases: [number, string, object?][] = [
    [40401, 'GET /subjects/none/versions'],
    [40401, 'GET /subjects/none/versions/latest'],
    [40401, 'POST /subjects/none', { schema: V1 }],
    [40401, 'DELETE /subjects/none'],
    [40401, 'DELETE /config/a'],
    [40402, 'GET /subjects/a/versions/2'],
    [40402, 'DELETE /subjects/a/versions/2'],
    [40402, 'POST /compatibility/subjects/a/versions/2', { schema: V1 }],
    [40403, 'GET /schemas/ids/2'],
    [40403, 'GET /schemas/guids/nonsense'],
    [40403, 'POST /subjects/a', { schema: V2 }],
    [40408, 'GET /config/a'],
    [40409, 'GET /mode/a'],
    [409, 'POST /subjects/a/versions', { schema: BREAKING }],
    [409, 'POST /subjects/a/versions', { schema: '{}', schemaType: 'JSON' }],
    [42201, 'POST /subjects/a/versions', { schema: '{"type":"nothing"}' }],
    [42201, 'POST /subjects/a/versions', { schema: V1, schemaType: 'THRIFT' }],
    [42201, 'POST /subjects/a/versions', { schema: V2, version: 5 }],
    [42201, 'POST /subjects/a/versions', { schema: 7 }],
    [42201, 'POST /subjects/b/versions', {}],
    [42202, 'GET /subjects/a/versions/0'],
    [42202, 'GET /subjects/a/versions/2147483648'],
    [42203, 'PUT /config', { compatibility: 'SIDEWAYS' }],
    [42204, 'PUT /mode', { mode: 'WRITEONLY' }],
    [42205, 'POST /subjects/a/versions', { schema: V2, id: 9 }],
    [42208, 'POST /subjects/a%00b/versions', { schema: V1 }],
    [42208, `POST /subjects/${'s'.repeat(1001)}/versions`, { schema: V1 }],
    [42208, 'POST /subjects/:.context:/versions', { schema: V1 }],
    [42209, 'POST /subjects/a/versions', { schema: ' '.repeat(MAX_SCHEMA_BYTES) + V1 }],
    [42210, 'POST /subjects/a/versions', { schema: V1, ruleSet: { domainRules: [{ name: 'no type' }] } }],
    [400, 'GET /subjects?offset=-1'],
    [404, 'GET /schemas/ids/one'],
    [404, 'GET /nothing'],
    [405, 'PUT /subjects/a'],
    [422, 'POST /subjects/a/versions'],
  ];
  for (const [code, request, body] of cases) assert.equal(await api.code(request, body), code, request);
  assert.deepEqual(await api.ok('GET /schemas/ids/1/versions'), [{ subject: 'a', version: 1 }]);
});

test('content types are negotiated, and a body that a form could send is rejected', async (t) => {
  const api = open(t);
  const typeFor = async (Accept: string): Promise<string | null> =>
    (await api.fetch('/schemas/types', { headers: { Accept } })).headers.get('Content-Type');
  assert.equal(await typeFor('*/*'), 'application/vnd.schemaregistry.v1+json');
  assert.equal(await typeFor('application/json'), 'application/json');
  const put = async (type: string, body: string): Promise<number> =>
    (await api.fetch('/config', { method: 'PUT', headers: { 'Content-Type': type }, body })).status;
  assert.equal(await put('application/json; charset=utf-8', '{}'), 200);
  assert.equal(await put('application/json', '{'), 400);
  assert.equal(await put('text/plain', '{}'), 415);
});

test('lists are sorted, filtered and paged, and subjects may contain URL syntax', async (t) => {
  const api = open(t);
  const odd = 'b/%2F ?#é';
  for (const subject of ['c', odd, 'ab', 'a']) await api.register(subject, V1);
  await api.register('a', V2);
  await api.ok('DELETE /subjects/c');
  assert.deepEqual(await api.ok('GET /subjects'), ['a', 'ab', odd]);
  assert.deepEqual(await api.ok('GET /subjects/?deleted=True&offset=2&limit=2'), [odd, 'c']);
  assert.deepEqual(await api.ok('GET /subjects?deletedOnly=true'), ['c']);
  assert.deepEqual(await api.ok('GET /subjects?subjectPrefix=a'), ['a', 'ab']);
  assert.equal((await api.ok(`GET /subjects/${encodeURIComponent(odd)}/versions/1`)).subject, odd);
  const list = async (query: string): Promise<string[]> =>
    (await api.ok<SchemaJson[]>(`GET /schemas?${query}`)).map(({ subject, version }) => subject + version);
  assert.deepEqual(await list('subjectPrefix=a'), ['a1', 'a2', 'ab1']);
  assert.deepEqual(await list('latestOnly=true&limit=2'), ['a2', 'ab1']);
  assert.deepEqual(await list('deleted=true&offset=4'), ['c1']);
});

test('each compatibility level checks its own directions and versions', async (t) => {
  const api = open(t);
  const typed = (type: string): string => V1.replace('"int"', `"${type}"`);
  const candidates = {
    widened: typed('long'),
    emptied: avroRecord('R'),
    extended: BREAKING,
    unrelated: typed('boolean'),
    optional: avroRecord('R', 'a', 'c?'),
  };
  const accepted = async (subject: string, level: string): Promise<string[]> => {
    await api.ok('PUT /config', { compatibility: level });
    const names = [];
    for (const [name, schema] of Object.entries(candidates)) {
      const result = await api.ok(`POST /compatibility/subjects/${subject}/versions`, { schema });
      if (result['is_compatible'] === true) names.push(name);
    }
    return names;
  };
  await api.ok('PUT /config', { compatibility: 'NONE' });
  // Version 1 has a string where version 2 has an int, so only transitive levels see a difference.
  await api.register('s', typed('string'));
  await api.register('s', V1);
  await api.register('short', V1);
  assert.deepEqual(await accepted('s', 'NONE'), Object.keys(candidates));
  assert.deepEqual(await accepted('s', 'BACKWARD'), ['widened', 'emptied', 'optional']);
  assert.deepEqual(await accepted('s', 'BACKWARD_TRANSITIVE'), ['emptied']);
  assert.deepEqual(await accepted('s', 'FORWARD'), ['extended', 'optional']);
  assert.deepEqual(await accepted('s', 'FORWARD_TRANSITIVE'), []);
  assert.deepEqual(await accepted('short', 'FORWARD_TRANSITIVE'), ['extended', 'optional']);
  assert.deepEqual(await accepted('s', 'FULL'), ['optional']);
  assert.deepEqual(await accepted('short', 'FULL_TRANSITIVE'), ['optional']);
  assert.deepEqual(await accepted('s', 'FULL_TRANSITIVE'), []);

  const body = { schema: candidates.optional };
  assert.deepEqual(await api.ok('POST /compatibility/subjects/s/versions/latest', body), {
    is_compatible: true,
  });
  assert.deepEqual(await api.ok('POST /compatibility/subjects/new/versions/latest', body), {
    is_compatible: true,
  });
  const verbose = await api.ok('POST /compatibility/subjects/s/versions/1?verbose=true', body);
  assert.match(String(verbose['messages']), /oldSchemaVersion: 1/);
  assert.equal(await api.code('POST /subjects/s/versions', body), 409);
  assert.equal(await api.code('POST /subjects/s/versions?force=true', body), 0);
  await api.ok('DELETE /subjects/s/versions/1');
  assert.deepEqual(await accepted('s', 'FULL_TRANSITIVE'), ['optional']);
});

test('a config update keeps the other fields, and subjects inherit what they do not set', async (t) => {
  const api = open(t);
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'BACKWARD' });
  assert.deepEqual(await api.ok('PUT /config', { compatibility: 'full' }), { compatibility: 'FULL' });
  await api.ok('PUT /config', { normalize: true });
  await api.ok('PUT /config/a', { compatibility: 'NONE' });
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'FULL', normalize: true });
  assert.deepEqual(await api.ok('GET /config/a'), { compatibilityLevel: 'NONE' });
  assert.deepEqual(await api.ok('GET /config/a?defaultToGlobal=true'), {
    compatibilityLevel: 'NONE',
    normalize: true,
  });
  assert.deepEqual(await api.ok('DELETE /config/a'), { compatibilityLevel: 'NONE' });
  await api.ok('PUT /config', { normalize: null });
  assert.deepEqual(await api.ok('GET /config/a?defaultToGlobal=true'), { compatibilityLevel: 'FULL' });
  await api.ok('DELETE /config');
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'BACKWARD' });

  await api.register('real', V1);
  await api.ok('PUT /config/nickname', { alias: 'real' });
  assert.equal((await api.ok('GET /subjects/nickname/versions/1')).subject, 'real');
});

test('normalization, by parameter or by config, makes reordered schemas equal', async (t) => {
  const api = open(t);
  const first = { schemaType: 'JSON', schema: '{"type":"object","title":"T"}' };
  const second = { schemaType: 'JSON', schema: '{"title":"T","type":"object"}' };
  const { id } = await api.ok('POST /subjects/a/versions?normalize=true', first);
  assert.equal((await api.ok('POST /subjects/b/versions?normalize=true', second)).id, id);
  assert.equal(await api.code('POST /subjects/a', first), 40403);
  await api.ok('PUT /config/a', { normalize: true });
  assert.equal((await api.ok('POST /subjects/a', first)).id, id);
});

test('Protobuf schemas can be sent and requested as serialized descriptors', async (t) => {
  const api = open(t);
  const { id } = await api.register('p', 'syntax = "proto3"; message M { int32 a = 1; }', {
    schemaType: 'PROTOBUF',
  });
  const { schema } = await api.ok(`GET /schemas/ids/${id}?format=serialized`);
  assert.match(schema, /^[\w+/]+=*$/);
  assert.equal((await api.ok('POST /subjects/p', { schemaType: 'PROTOBUF', schema })).id, id);

  const relative = 'syntax = "proto3"; package shop; message C {} message O { C c = 1; }';
  const nested = await api.register('nested', relative, { schemaType: 'PROTOBUF' });
  const descriptor = await api.ok(`GET /schemas/ids/${nested.id}?format=serialized`);
  const body = { schemaType: 'PROTOBUF', schema: descriptor.schema };
  assert.equal((await api.ok('POST /subjects/nested', body)).id, nested.id);
  assert.equal((await api.ok('POST /subjects/nested/versions', body)).id, nested.id);
});

test('a version must be soft-deleted before it is deleted permanently', async (t) => {
  const api = open(t);
  await api.register('a', V1);
  await api.register('a', V2);
  await api.ok('PUT /config/a', { compatibility: 'FULL' });
  assert.equal(await api.code('DELETE /subjects/a/versions/2?permanent=true'), 40407);
  assert.equal(await api.ok('DELETE /subjects/a/versions/latest'), 2);
  assert.equal(await api.code('DELETE /subjects/a/versions/2'), 40406);
  assert.equal(await api.code('GET /subjects/a/versions/2'), 40402);
  assert.equal((await api.ok('GET /subjects/a/versions/2?deleted=true'))['deleted'], true);
  assert.equal((await api.ok('POST /subjects/a?deleted=true', { schema: V2 })).version, 2);
  assert.deepEqual(await api.ok('GET /subjects/a/versions?deletedAsNegative=true'), [1, -2]);
  assert.equal((await api.ok('GET /schemas/ids/2')).schema, V2);

  assert.deepEqual(idAndVersion(await api.register('a', V2)), [2, 3]);
  assert.deepEqual(await api.ok('GET /subjects/a/versions?deleted=true'), [1, 3]);
  assert.equal(await api.code('DELETE /subjects/a?permanent=true'), 40405);
  assert.deepEqual(await api.ok('DELETE /subjects/a'), [1, 3]);
  assert.equal(await api.code('DELETE /subjects/a'), 40404);
  assert.equal(await api.code('GET /subjects/a/versions'), 40401);
  assert.equal(await api.ok('DELETE /subjects/a/versions/1?permanent=true'), 1);
  assert.deepEqual(await api.ok('DELETE /subjects/a?permanent=true'), [3]);
  assert.equal(await api.code('GET /schemas/ids/2'), 40403);
  assert.equal(await api.code('GET /config/a'), 40408);
  assert.deepEqual(idAndVersion(await api.register('a', V2)), [3, 1]);
});

test('references are resolved and protect their targets from deletion', async (t) => {
  const api = open(t);
  const body = { schema: OUTER, references: [INNER_REFERENCE] };
  assert.equal(await api.code('POST /subjects/outer/versions', body), 42201);
  await api.register('inner', INNER);
  const outer = await api.register('outer', OUTER, { references: [{ ...INNER_REFERENCE, version: -1 }] });
  assert.deepEqual(outer['references'], [INNER_REFERENCE]);
  assert.deepEqual(await api.ok('GET /subjects/inner/versions/1/referencedby'), [outer.id]);
  const inlined = OUTER.replace('"Inner"', INNER);
  assert.equal((await api.ok(`GET /schemas/ids/${outer.id}?format=resolved`)).schema, inlined);
  assert.equal((await api.ok('POST /subjects/outer', { schema: inlined })).id, outer.id);

  assert.equal(await api.code('DELETE /subjects/inner'), 42206);
  assert.equal(await api.code('DELETE /subjects/inner/versions/1'), 42206);
  await api.ok('DELETE /subjects/outer');
  await api.ok('DELETE /subjects/inner');
  assert.equal(await api.code('POST /subjects/other/versions', body), 42201);
  assert.equal(await api.code('DELETE /subjects/inner?permanent=true'), 42206);
  await api.ok('DELETE /subjects/outer?permanent=true');
  await api.ok('DELETE /subjects/inner?permanent=true');
});

test('a chain of references is limited in depth', async (t) => {
  const api = open(t);
  const link = (n: number): object => ({
    schema: avroRecord(`R${n}`),
    references: n === 0 ? [] : [{ name: `R${n - 1}`, subject: `s${n - 1}`, version: 1 }],
  });
  for (let n = 0; n <= MAX_REFERENCE_DEPTH; n++) await api.ok(`POST /subjects/s${n}/versions`, link(n));
  assert.equal(await api.code('POST /subjects/deep/versions', link(MAX_REFERENCE_DEPTH + 1)), 42201);
});

test('read-only modes reject changes, and only READONLY_OVERRIDE beats a subject mode', async (t) => {
  const api = open(t);
  await api.register('a', V1);
  assert.deepEqual(await api.ok('PUT /mode', { mode: 'readonly' }), { mode: 'READONLY' });
  assert.equal(await api.code('POST /subjects/a/versions', { schema: V2 }), 42205);
  assert.equal(await api.code('DELETE /subjects/a'), 42205);
  assert.equal(await api.code('PUT /config/a', { compatibility: 'NONE' }), 42205);
  assert.equal((await api.register('a', V1)).id, 1);
  assert.deepEqual(await api.ok('GET /mode/a?defaultToGlobal=true'), { mode: 'READONLY' });
  await api.ok('PUT /mode/a', { mode: 'READWRITE' });
  await api.register('a', V2);
  await api.ok('PUT /mode', { mode: 'READONLY_OVERRIDE' });
  assert.equal(await api.code('DELETE /subjects/a'), 42205);
  assert.deepEqual(await api.ok('DELETE /mode?recursive=true'), { mode: 'READONLY_OVERRIDE' });
  assert.equal(await api.code('GET /mode/a'), 40409);
  assert.deepEqual(await api.ok('GET /mode'), { mode: 'READWRITE' });
});

test('import mode takes explicit IDs and versions, but never reuses one for another schema', async (t) => {
  const api = open(t);
  await api.register('old', INNER);
  assert.equal(await api.code('PUT /mode', { mode: 'IMPORT' }), 42205);
  await api.ok('DELETE /subjects/old');
  await api.ok('PUT /mode', { mode: 'IMPORT' });
  assert.deepEqual(await api.ok('GET /subjects?deleted=true'), []);

  assert.deepEqual(idAndVersion(await api.register('a', BREAKING, { id: 100, version: 7 })), [100, 7]);
  assert.deepEqual(idAndVersion(await api.register('a', V1, { id: 50, version: 3 })), [50, 3]);
  assert.deepEqual(idAndVersion(await api.register('a', V1, { id: 50, version: 3 })), [50, 3]);
  assert.deepEqual(idAndVersion(await api.register('b', V1, { id: 50 })), [50, 1]);
  assert.equal(await api.code('POST /subjects/c/versions', { schema: V2, id: 50 }), 42205);
  assert.equal(await api.code('POST /subjects/a/versions', { schema: V2, id: 51, version: 3 }), 42205);
  assert.equal(await api.code('POST /subjects/c/versions', { schema: V2 }), 42205);

  await api.ok('PUT /mode', { mode: 'READWRITE' });
  assert.deepEqual(idAndVersion(await api.register('a', V2)), [101, 8]);
  await api.ok('PUT /mode/a?force=true', { mode: 'IMPORT' });
  await api.register('a', INNER, { id: 2 ** 31 - 1 });
  assert.equal(await api.code('POST /subjects/c/versions', { schema: avroRecord('Last') }), 42205);
});

test('metadata and rules are part of a schema and are inherited by the next version', async (t) => {
  const api = open(t);
  const metadata = { properties: { major: '1' } };
  const rule = {
    name: 'check',
    kind: 'CONDITION',
    mode: 'WRITE',
    type: 'CEL',
    expr: 'true',
    disabled: false,
  };
  await api.ok('PUT /config/a', { compatibilityGroup: 'major' });
  const first = await api.register('a', V1, { metadata, ruleSet: { domainRules: [rule] } });
  assert.notEqual((await api.register('b', V1)).id, first.id);
  const second = await api.register('a', V2);
  assert.deepEqual([second['metadata'], second['ruleSet']], [metadata, { domainRules: [rule] }]);
  assert.equal((await api.ok('POST /subjects/a', { schema: V2 })).id, second.id);
  assert.equal((await api.register('a', V2)).id, second.id);

  assert.equal(await api.code('POST /subjects/a/versions', { schema: BREAKING }), 409);
  await api.register('a', BREAKING, { metadata: { properties: { major: '2' } }, ruleSet: {} });
  assert.equal((await api.ok('GET /subjects/a/metadata?key=major&value=1')).version, 2);
  assert.equal((await api.ok<unknown[]>('GET /schemas?ruleType=CEL')).length, 2);

  await api.ok('PUT /config/b', { overrideMetadata: { properties: { owner: 'team' } } });
  const third = await api.ok('POST /subjects/b/versions', { version: 2 });
  assert.deepEqual(
    [third.schema, third['metadata']],
    [V1, { properties: { 'confluent:version': '2', owner: 'team' } }],
  );
  assert.equal((await api.register('b', V1)).id, third.id);
});

test('each context has its own IDs, subjects and settings', async (t) => {
  const api = open(t);
  await api.register('inner', V1);
  assert.equal((await api.register(':.test:inner', INNER)).id, 1);
  await api.ok('POST /contexts/.test/subjects/outer/versions', {
    schema: OUTER,
    references: [INNER_REFERENCE],
  });
  assert.deepEqual(await api.ok('GET /contexts'), ['.', '.test']);
  assert.deepEqual(await api.ok('GET /subjects'), [':.test:inner', ':.test:outer', 'inner']);
  assert.deepEqual(await api.ok('GET /subjects?subjectPrefix=:.:'), ['inner']);
  assert.deepEqual(await api.ok('GET /contexts/test/subjects'), [':.test:inner', ':.test:outer']);
  assert.equal((await api.ok('GET /schemas/ids/1')).schema, V1);
  assert.equal((await api.ok('GET /schemas/ids/1?subject=:.test:')).schema, INNER);
  assert.equal((await api.ok('GET /schemas/ids/2?subject=outer')).subject, ':.test:outer');
  assert.equal(await api.code('GET /schemas/ids/2'), 40403);

  await api.ok('PUT /mode/:.test:', { mode: 'READONLY' });
  assert.equal(await api.code('DELETE /subjects/:.test:outer'), 42205);
  assert.equal(await api.code('DELETE /subjects/:.:inner'), 0);
  assert.equal(await api.code('DELETE /contexts/:.test:'), 42211);
  await api.ok('DELETE /mode/:.test:');
  for (const subject of [':.test:outer', ':.test:inner'])
    for (const query of ['', '?permanent=true']) await api.ok(`DELETE /subjects/${subject}${query}`);
  assert.equal(await api.code('DELETE /contexts/:.test:'), 0);
  assert.deepEqual(await api.ok('GET /contexts'), ['.']);
});

test('a lookup distinguishes empty rules from none, and prefers an unpinned version', async (t) => {
  const api = open(t);
  const versionOf = async (subject: string, fields = {}): Promise<number> =>
    (await api.ok(`POST /subjects/${subject}`, { schema: V1, ...fields })).version;
  await api.register('ruled', V1, { ruleSet: { domainRules: [] } });
  await api.register('ruled', '', { ruleSet: { domainRules: [{ name: 'check', type: 'CEL' }] } });
  assert.deepEqual([await versionOf('ruled'), await versionOf('ruled', { ruleSet: {} })], [2, 1]);

  await api.register('pinned', V1);
  await api.register('pinned', V1, { version: 2 });
  assert.equal(await versionOf('pinned'), 1);
  for (const version of [1, 2])
    assert.equal(
      await versionOf('pinned', { metadata: { properties: { 'confluent:version': version } } }),
      version,
    );
});

test('a normalized Avro schema is found with its references inlined', async (t) => {
  const api = open(t);
  const outer = OUTER.replace(/}$/, ',"z":1,"a":2}');
  await api.register('inner', INNER);
  const { id } = await api.ok('POST /subjects/outer/versions?normalize=true', {
    schema: outer,
    references: [INNER_REFERENCE],
  });
  const schema = outer.replace('"Inner"', INNER);
  for (const path of ['', '?normalize=true', '/versions?normalize=true'])
    assert.equal((await api.ok(`POST /subjects/outer${path}`, { schema })).id, id);
  assert.equal(await api.code('POST /subjects/outer', { schema: schema.replace('"x"', '"y"') }), 40403);
});

test('a null mode clears the mode, and schemas are listed with their aliases', async (t) => {
  const api = open(t);
  await api.ok('PUT /mode/a', { mode: 'READONLY' });
  await api.ok('PUT /mode/a', { mode: null });
  assert.equal(await api.code('GET /mode/a'), 40409);
  for (const subject of ['a', 'b']) await api.register(subject, V1);
  await api.ok('PUT /config/nickname', { alias: 'b' });
  const list = async (query: string): Promise<string[]> =>
    (await api.ok<{ subject: string; aliases?: string[] }[]>(`GET /schemas?${query}`)).map(
      ({ subject, aliases = [] }) => [subject, ...aliases].join(),
    );
  assert.deepEqual(await list(''), ['a', 'b']);
  assert.deepEqual(await list('aliases=true'), ['a', 'b,nickname']);
  assert.deepEqual(await list('aliases=true&subjectPrefix=nick'), ['b,nickname']);
});

test('a GUID, or an ID with a subject, finds a schema in any context', async (t) => {
  const api = open(t);
  await api.register('refunds', V1);
  const { guid } = await api.register(':.iot:readings', INNER);
  assert.equal((await api.ok(`GET /schemas/guids/${guid}`)).schema, INNER);
  assert.deepEqual(await api.ok(`GET /schemas/guids/${guid}/ids`), [{ context: '.iot', id: 1 }]);
  assert.equal((await api.ok('GET /schemas/ids/1?subject=readings')).subject, ':.iot:readings');
  assert.equal((await api.ok('GET /schemas/ids/1?subject=unknown')).subject, 'refunds');
  assert.deepEqual(await api.ok('GET /contexts/.iot/contexts'), ['.', '.iot']);
});
