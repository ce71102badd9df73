/** franz-go's schema registry client and Serde against `odradek start --schema-registry`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SchemaReference } from '../../../src/schema/format.ts';
import type { SchemaSerde } from '../../../src/schema/serde.ts';
import { skipOrFail } from '../../harness/environment.ts';
import {
  AVRO_SCHEMAS,
  CLIENT_SCHEMAS,
  type ClientSchemas,
  ORDER,
} from '../../harness/gateway/client-schemas.ts';
import { startRegistryNode } from '../../harness/gateway/registry-node.ts';
import type { SchemaJson } from '../../harness/gateway/registry.ts';
import { run } from '../../harness/run.ts';
import { provideFranzGo } from '../../harness/security/franz-go-build.ts';

const LATEST = -1;
const ALL_VERSIONS = -2;

/** Calls a method of `sr.Client`, and rejects with the response's `status` and `errorCode`. */
type Call = <T = SchemaJson>(method: string, args?: object) => Promise<T>;

interface Subject {
  readonly subject: string;
  readonly schemaType: string;
  readonly references: readonly [SchemaReference];
}

function goClient(program: string, url: string): Call {
  return async <T>(method: string, args: object = {}): Promise<T> => {
    const { stdout } = await run(program, [url, method], { input: JSON.stringify(args), timeoutMs: 30_000 });
    const result = JSON.parse(stdout) as { errorCode?: number } | null;
    if (result?.errorCode === undefined) return result as T;
    throw Object.assign(new Error(`${method}: ${stdout}`), result);
  };
}

/** Registers the customer schema and returns the arguments for a subject whose schemas refer to it. */
async function newSubject(call: Call, schemas: ClientSchemas, name: string): Promise<Subject> {
  const { schemaType, customer, referenceName } = schemas;
  // The slash and the space must survive the client's escaping.
  const subject = `${schemaType}/${name} value`;
  const referenced = await call('CreateSchema', {
    subject: `${subject}-customer`,
    schemaType,
    schema: customer,
  });
  const reference = { name: referenceName, subject: referenced.subject, version: referenced.version };
  return { subject, schemaType, references: [reference] };
}

async function checkLookups(call: Call, schemas: ClientSchemas): Promise<void> {
  const base = await newSubject(call, schemas, 'lookups');
  const { subject, references } = base;
  const order = { ...base, schema: schemas.order };
  await assert.rejects(call('LookupSchema', order), { errorCode: 40401 });
  await assert.rejects(call('CreateSchema', { ...base, schema: '{' }), { errorCode: 42201 });
  const first = await call('CreateSchema', order);
  const { id, guid, schema } = first;
  assert.deepEqual([first.subject, first.version, first['references']], [subject, 1, references]);
  // The client omits the default type.
  assert.equal(first['schemaType'] ?? 'AVRO', schemas.schemaType);
  assert.deepEqual(await call('CreateSchema', order), first);
  assert.deepEqual(await call('LookupSchema', order), first);
  assert.deepEqual(await call('LookupSchema', { ...base, schema }), first);
  assert.deepEqual(await call('SchemaReferences', references[0]), [first]);
  assert.deepEqual(await call('SubjectsByID', { id }), [subject]);
  assert.equal((await call('SchemaByGUID', { guid })).schema, schema);
  assert.equal(await call('SchemaTextByID', { id }), schema);
  assert.equal(await call('SchemaTextByVersion', { subject, version: 1 }), schema);

  const evolved = { ...base, schema: schemas.evolved };
  await assert.rejects(call('LookupSchema', evolved), { errorCode: 40403 });
  const second = await call('CreateSchema', evolved);
  assert.deepEqual([second.version, second.id], [2, id + 1]);
  assert.deepEqual(await call('SchemaByVersion', { subject, version: LATEST }), second);
  assert.deepEqual(await call('Schemas', { subject }), [first, second]);
  const all = await call<SchemaJson[]>('AllSchemas');
  assert.deepEqual(
    all.filter((found) => found.subject === subject),
    [first, second],
  );
}

async function checkCompatibility(call: Call, schemas: ClientSchemas): Promise<void> {
  const base = await newSubject(call, schemas, 'compatibility');
  const { subject } = base;
  await call('CreateSchema', { ...base, schema: schemas.order });
  for (const version of [1, LATEST, ALL_VERSIONS]) {
    const check = (schema: string): Promise<{ is_compatible: boolean; messages: string[] }> =>
      call('CheckCompatibility', { ...base, schema, version, params: ['Verbose'] });
    assert.equal((await check(schemas.evolved)).is_compatible, true);
    const { is_compatible: isCompatible, messages } = await check(schemas.incompatible);
    assert.deepEqual([isCompatible, messages.length > 0], [false, true]);
  }
  const incompatible = { ...base, schema: schemas.incompatible };
  await assert.rejects(call('CreateSchema', incompatible), { status: 409, errorCode: 409 });
  await assert.rejects(call('Compatibility', { subject }), { errorCode: 40408 });
  assert.equal(await call('SetCompatibility', { subject, level: 'NONE' }), 'NONE');
  assert.equal(await call('Compatibility', { subject }), 'NONE');
  assert.equal((await call('CreateSchema', incompatible)).version, 2);
  assert.equal(await call('ResetCompatibility', { subject }), 'NONE');
  assert.equal(await call('Compatibility', { subject, params: ['DefaultToGlobal'] }), 'BACKWARD');
}

async function checkDeletion(call: Call, schemas: ClientSchemas): Promise<void> {
  const base = await newSubject(call, schemas, 'deletion');
  const { subject, references } = base;
  const deleted = { subject, params: ['ShowDeleted'] };
  await call('CreateSchema', { ...base, schema: schemas.order });
  await call('CreateSchema', { ...base, schema: schemas.evolved });
  await assert.rejects(call('DeleteSchema', references[0]), { errorCode: 42206 });
  await assert.rejects(call('DeleteSchema', { subject, version: 2, hard: true }), { errorCode: 40407 });
  await call('DeleteSchema', { subject, version: 2 });
  assert.deepEqual(await call('SubjectVersions', { subject }), [1]);
  assert.deepEqual(await call('SubjectVersions', deleted), [1, 2]);
  await call('DeleteSchema', { subject, version: 2, hard: true });
  assert.deepEqual(await call('SubjectVersions', deleted), [1]);

  await assert.rejects(call('DeleteSubject', { subject, hard: true }), { errorCode: 40405 });
  assert.deepEqual(await call('DeleteSubject', { subject }), [1]);
  assert.ok(!(await call<string[]>('Subjects')).includes(subject));
  assert.ok((await call<string[]>('Subjects', deleted)).includes(subject));
  assert.deepEqual(await call('DeleteSubject', { subject, hard: true }), [1]);
  await assert.rejects(call('SubjectVersions', deleted), { errorCode: 40401 });
  assert.deepEqual(await call('DeleteSubject', { subject: references[0].subject }), [1]);
}

async function checkRoundTrip(call: Call, serde: SchemaSerde, schemas: ClientSchemas): Promise<void> {
  const base = await newSubject(call, schemas, 'records');
  const { id } = await call('CreateSchema', { ...base, schema: schemas.order });
  const index = schemas.message?.index;
  const bytes = await call<string>('Encode', { id, index, value: ORDER });
  assert.deepEqual(await call('Decode', { bytes, index }), ORDER);
  const { schemaId, type, json } = await serde.deserialize(Buffer.from(bytes, 'base64'));
  assert.deepEqual([schemaId, type, JSON.parse(json)], [id, schemas.schemaType, ORDER]);
  const ours = (await serde.serializer({ id }, schemas.message?.name)).serialize(JSON.stringify(ORDER));
  assert.deepEqual(await call('Decode', { bytes: ours.toString('base64'), index }), ORDER);
}

async function checkSettings(call: Call): Promise<void> {
  assert.deepEqual((await call<string[]>('SupportedTypes')).sort(), ['AVRO', 'JSON', 'PROTOBUF']);
  assert.equal(await call('SetCompatibility', { level: 'FULL_TRANSITIVE' }), 'FULL_TRANSITIVE');
  assert.equal(await call('Compatibility'), 'FULL_TRANSITIVE');
  assert.equal(await call('ResetCompatibility'), 'FULL_TRANSITIVE');
  assert.equal(await call('Compatibility'), 'BACKWARD');

  const subject = 'imported';
  const schema = AVRO_SCHEMAS.customer.replace('Customer', 'Imported');
  assert.equal(await call('SetMode', { mode: 'READONLY' }), 'READONLY');
  await assert.rejects(call('CreateSchema', { subject, schema }), { errorCode: 42205 });
  assert.equal(await call('SetMode', { mode: 'READWRITE' }), 'READWRITE');
  assert.equal(await call('SetMode', { subject, mode: 'IMPORT' }), 'IMPORT');
  assert.deepEqual([await call('Mode', { subject }), await call('Mode')], ['IMPORT', 'READWRITE']);
  const imported = await call('CreateSchemaWithIDAndVersion', { subject, schema, id: 5_000, version: 7 });
  assert.deepEqual([imported.id, imported.version], [5_000, 7]);
  assert.equal(await call('ResetMode', { subject }), 'IMPORT');
  await assert.rejects(call('Mode', { subject }), { errorCode: 40409 });
}

test('the schema registry client of franz-go', async (t) => {
  const built = await provideFranzGo(true, 'franz-go-sr');
  if ('reason' in built) return skipOrFail(t, built.reason);
  const { url, serde } = await startRegistryNode(t);
  const call = goClient(built.program, url);
  for (const schemas of CLIENT_SCHEMAS) {
    const type = schemas.schemaType;
    await t.test(`registers and finds ${type} schemas`, () => checkLookups(call, schemas));
    await t.test(`checks ${type} compatibility`, () => checkCompatibility(call, schemas));
    await t.test(`deletes ${type} schemas`, () => checkDeletion(call, schemas));
    await t.test(`exchanges ${type} records with SchemaSerde`, () => checkRoundTrip(call, serde, schemas));
  }
  await t.test('changes the global level and the modes', () => checkSettings(call));
});
