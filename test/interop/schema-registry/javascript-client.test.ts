/** `@confluentinc/schemaregistry` and its serializers against `odradek start --schema-registry`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SchemaType } from '../../../src/schema/format.ts';
import type { SchemaSerde } from '../../../src/schema/serde.ts';
import {
  type ConfluentClient,
  type ConfluentJavaScript,
  provideConfluentJavaScript,
  type SchemaInfo,
} from '../../harness/clients/confluent-javascript.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import {
  AVRO_SCHEMAS,
  CLIENT_SCHEMAS,
  type ClientSchemas,
  ORDER,
} from '../../harness/gateway/client-schemas.ts';
import { startRegistryNode } from '../../harness/gateway/registry-node.ts';
import { RegistryApi } from '../../harness/gateway/registry.ts';

const FORMATS = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'Json' } as const;

/** `PROTOBUF_SCHEMAS.customer` and `.order` as the descriptors that generated code contains. */
const PROTOBUF_FILES = [
  {
    name: 'customer.proto',
    messageType: [{ name: 'Customer', field: [protobufField('name', 1, 'STRING')] }],
  },
  {
    name: 'order.proto',
    dependency: ['customer.proto'],
    messageType: [
      { name: 'Empty' },
      {
        name: 'Events',
        nestedType: [
          {
            name: 'Order',
            field: [
              protobufField('quantity', 1, 'INT32'),
              { ...protobufField('customer', 2, 'MESSAGE'), typeName: '.shop.Customer' },
              { ...protobufField('tags', 3, 'STRING'), label: 'LABEL_REPEATED' },
            ],
          },
        ],
      },
    ],
  },
].map((file) => ({ ...file, package: 'shop', syntax: 'proto3' }));

interface Fixture extends ConfluentJavaScript {
  readonly url: string;
  readonly serde: SchemaSerde;
  /** Returns a new client, whose empty cache cannot answer in place of the registry. */
  readonly client: () => ConfluentClient;
}

function protobufField(name: string, number: number, type: string): object {
  return { name, jsonName: name, number, type: `TYPE_${type}`, label: 'LABEL_OPTIONAL' };
}

/** Registers the customer schema as `SUBJECT-customer`, and returns the schemas that refer to it. */
async function orderSchemas(
  { client }: Fixture,
  schemas: ClientSchemas,
  subject: string,
): Promise<Record<'order' | 'evolved' | 'incompatible', SchemaInfo>> {
  const { schemaType, customer, referenceName, order, evolved, incompatible } = schemas;
  await client().register(`${subject}-customer`, { schemaType, schema: customer });
  const references = [{ name: referenceName, subject: `${subject}-customer`, version: 1 }];
  const info = (schema: string): SchemaInfo => ({ schemaType, schema, references });
  return { order: info(order), evolved: info(evolved), incompatible: info(incompatible) };
}

async function checkLookups(fixture: Fixture, schemas: ClientSchemas): Promise<void> {
  const { client } = fixture;
  // The slash and the space must survive the client's escaping.
  const subject = `${schemas.schemaType}/lookups value`;
  const { order, evolved } = await orderSchemas(fixture, schemas, subject);
  await assert.rejects(client().getId(subject, order), { status: 404, errorCode: 40401 });
  await assert.rejects(client().register(subject, { ...order, schema: '{' }), { errorCode: 42201 });
  const { id, guid, version, schema } = await client().registerFullResponse(subject, order);
  assert.equal(version, 1);
  assert.equal(await client().register(subject, order), id);
  assert.equal(await client().getId(subject, order), id);
  for (const found of [
    await client().getBySubjectAndId(subject, id),
    await client().getByGuid(guid),
    await client().getSchemaMetadata(subject, 1),
  ]) {
    const { schemaType = 'AVRO', references } = found;
    assert.deepEqual({ schemaType, references, schema: found.schema }, { ...order, schema });
    assert.equal(await client().getVersion(subject, found), 1);
  }

  await assert.rejects(client().getId(subject, evolved), { status: 404, errorCode: 40403 });
  const properties = { release: 'spring' };
  assert.equal(await client().register(subject, { ...evolved, metadata: { properties } }), id + 1);
  const latest = await client().getLatestSchemaMetadata(subject);
  assert.deepEqual([latest.subject, latest.version, latest.id], [subject, 2, id + 1]);
  assert.equal((await client().getLatestWithMetadata(subject, properties)).version, 2);
}

async function checkCompatibility(fixture: Fixture, schemas: ClientSchemas): Promise<void> {
  const { client } = fixture;
  const subject = `${schemas.schemaType}-compatibility`;
  const { order, evolved, incompatible } = await orderSchemas(fixture, schemas, subject);
  await client().register(subject, order);
  assert.equal(await client().testSubjectCompatibility(subject, evolved), true);
  assert.equal(await client().testSubjectCompatibility(subject, incompatible), false);
  await assert.rejects(client().register(subject, incompatible), { status: 409, errorCode: 409 });
  await assert.rejects(client().getCompatibility(subject), { status: 404, errorCode: 40408 });
  assert.equal(await client().updateCompatibility(subject, 'NONE'), 'NONE');
  assert.equal(await client().getCompatibility(subject), 'NONE');
  await client().register(subject, incompatible);
  assert.equal(await client().updateCompatibility(subject, 'BACKWARD'), 'BACKWARD');
  assert.equal(await client().testCompatibility(subject, 1, evolved), true);
  assert.equal(await client().testCompatibility(subject, 2, evolved), false);
}

async function checkDeletion(fixture: Fixture, schemas: ClientSchemas): Promise<void> {
  const { client } = fixture;
  const subject = `${schemas.schemaType}-deletion`;
  const { order, evolved } = await orderSchemas(fixture, schemas, subject);
  await client().register(subject, order);
  await client().register(subject, evolved);
  assert.deepEqual(await client().getAllVersions(subject), [1, 2]);
  await assert.rejects(client().deleteSubject(`${subject}-customer`), { status: 422, errorCode: 42206 });
  await assert.rejects(client().deleteSubjectVersion(subject, 2, true), { errorCode: 40407 });
  assert.equal(await client().deleteSubjectVersion(subject, 2), 2);
  assert.deepEqual(await client().getAllVersions(subject), [1]);
  assert.equal(await client().getVersion(subject, evolved, false, true), 2);
  assert.equal(await client().deleteSubjectVersion(subject, 2, true), 2);
  await assert.rejects(client().getSchemaMetadata(subject, 2, true), { errorCode: 40402 });

  await assert.rejects(client().deleteSubject(subject, true), { errorCode: 40405 });
  assert.ok((await client().getAllSubjects()).includes(subject));
  assert.deepEqual(await client().deleteSubject(subject), [1]);
  assert.ok(!(await client().getAllSubjects()).includes(subject));
  assert.equal((await client().getSchemaMetadata(subject, 1, true)).version, 1);
  assert.deepEqual(await client().deleteSubject(subject, true), [1]);
  await assert.rejects(client().getSchemaMetadata(subject, 1, true), { errorCode: 40401 });
}

/** Serializes `ORDER` as an application would, with a generated message class for Protobuf. */
function serialize(fixture: Fixture, schemas: ClientSchemas, topic: string, config: object): Promise<Buffer> {
  const { confluent, protobuf, client } = fixture;
  const Serializer = confluent[`${FORMATS[schemas.schemaType]}Serializer`];
  if (schemas.message === undefined)
    return new Serializer(client(), 'VALUE', { ...config, validate: true }).serialize(topic, ORDER);
  const files = protobuf.fromJson(protobuf.FileDescriptorSetSchema, { file: PROTOBUF_FILES });
  const registry = protobuf.createFileRegistry(files);
  const message = protobuf.create(registry.getMessage(schemas.message.name), ORDER);
  return new Serializer(client(), 'VALUE', { ...config, registry }).serialize(topic, message);
}

/** Returns the fields of a record, without the client's classes and type names. */
async function deserialize(
  fixture: Fixture,
  type: SchemaType,
  topic: string,
  bytes: Buffer,
): Promise<unknown> {
  const Deserializer = fixture.confluent[`${FORMATS[type]}Deserializer`];
  const value = await new Deserializer(fixture.client(), 'VALUE', { validate: true }).deserialize(
    topic,
    bytes,
  );
  return JSON.parse(
    JSON.stringify(value, (key, field: unknown) => (key === '$typeName' ? undefined : field)),
  );
}

async function checkRoundTrip(
  fixture: Fixture,
  schemas: ClientSchemas,
  topic: string,
  config: object,
): Promise<void> {
  const { serde, client } = fixture;
  const bytes = await serialize(fixture, schemas, topic, config);
  assert.deepEqual(await deserialize(fixture, schemas.schemaType, topic, bytes), ORDER);
  const { id } = await client().getLatestSchemaMetadata(`${topic}-value`);
  const { schemaId, type, json } = await serde.deserialize(bytes);
  assert.deepEqual([schemaId, type, JSON.parse(json)], [id, schemas.schemaType, ORDER]);
  const ours = (await serde.serializer({ id }, schemas.message?.name)).serialize(JSON.stringify(ORDER));
  assert.deepEqual(await deserialize(fixture, schemas.schemaType, topic, ours), ORDER);
}

async function checkRegisteredSchema(fixture: Fixture, schemas: ClientSchemas): Promise<void> {
  const topic = `${schemas.schemaType}-registered`;
  const { order } = await orderSchemas(fixture, schemas, topic);
  const useSchemaId = await fixture.client().register(`${topic}-value`, order);
  await checkRoundTrip(fixture, schemas, topic, { useLatestVersion: true });
  await checkRoundTrip(fixture, schemas, topic, { useSchemaId });
}

/** The serializer derives the schema from the value. For Protobuf, it sends binary descriptors. */
async function checkDerivedSchema(fixture: Fixture, schemas: ClientSchemas): Promise<void> {
  const topic = `${schemas.schemaType}-derived`;
  await assert.rejects(serialize(fixture, schemas, topic, {}), { status: 404, errorCode: 40401 });
  await checkRoundTrip(fixture, schemas, topic, { autoRegisterSchemas: true });
  await checkRoundTrip(fixture, schemas, topic, { autoRegisterSchemas: false });
  assert.deepEqual(await fixture.client().getAllVersions(`${topic}-value`), [1]);
}

async function checkSettings({ client, url }: Fixture): Promise<void> {
  assert.equal(await client().getDefaultCompatibility(), 'BACKWARD');
  assert.equal(await client().updateDefaultCompatibility('FULL'), 'FULL');
  assert.equal(await client().getDefaultCompatibility(), 'FULL');
  await assert.rejects(client().updateDefaultCompatibility('SIDEWAYS'), { status: 422, errorCode: 42203 });
  const config = { compatibility: 'FORWARD', normalize: true };
  assert.deepEqual(await client().updateConfig('settings', config), config);
  assert.deepEqual(await client().getConfig('settings'), { compatibilityLevel: 'FORWARD', normalize: true });

  // This client has no calls for modes.
  const api = new RegistryApi((path, init) => fetch(new URL(path, url), init));
  await api.ok('PUT /mode/settings', { mode: 'READONLY' });
  const registration = client().register('settings', { schema: AVRO_SCHEMAS.customer });
  await assert.rejects(registration, { status: 422, errorCode: 42205 });
}

test("Confluent's JavaScript schema registry client", async (t) => {
  if (toolOrSkip(t, 'npm') === null) return;
  const modules = await provideConfluentJavaScript();
  const node = await startRegistryNode(t);
  const client = (): ConfluentClient => new modules.confluent.SchemaRegistryClient({ baseURLs: [node.url] });
  const fixture = { ...modules, ...node, client };
  for (const schemas of CLIENT_SCHEMAS) {
    const type = schemas.schemaType;
    await t.test(`registers and finds ${type} schemas`, () => checkLookups(fixture, schemas));
    await t.test(`checks ${type} compatibility`, () => checkCompatibility(fixture, schemas));
    await t.test(`deletes ${type} schemas`, () => checkDeletion(fixture, schemas));
    await t.test(`serializes with a registered ${type} schema`, () =>
      checkRegisteredSchema(fixture, schemas),
    );
    await t.test(`serializes with a derived ${type} schema`, () => checkDerivedSchema(fixture, schemas));
  }
  await t.test('changes settings and reports read-only mode', () => checkSettings(fixture));
});
