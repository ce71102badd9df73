import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { httpRegistryTransport } from '../../src/gateway/http-registry-transport.ts';
import { Broker } from '../../src/index.ts';
import type { SchemaReference } from '../../src/schema/format.ts';
import { RegistryClient, type Schema } from '../../src/schema/registry-client.ts';
import { schemaIdOf, SchemaSerde } from '../../src/schema/serde.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';

const broker = await Broker.start();
const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, schemaRegistry: true });
const transport = httpRegistryTransport({ url: gateway.registryUrl });
let requestCount = 0;
const registry = new RegistryClient((...request) => {
  requestCount++;
  return transport(...request);
});
after(async () => {
  await gateway.close();
  await broker.close();
});

function register(name: string, type: string, references: SchemaReference[] = []): Promise<number> {
  const schema = JSON.stringify({ type: 'record', name, fields: [{ name: 'f', type }] });
  return registry.register(`${name}/%`, { schemaType: 'AVRO', schema, references });
}

test('a schema with transitive references is fetched once, even after a soft deletion', async () => {
  await register('A', 'long');
  await register('B', 'A', [{ name: 'A', subject: 'A/%', version: 1 }]);
  const schemaId = await register('C', 'B', [{ name: 'B', subject: 'B/%', version: 1 }]);
  const json = '{"f":{"f":{"f":9007199254740993}}}';
  const bytes = (await new SchemaSerde(registry).serializer({ subject: 'C/%' })).serialize(json);
  assert.equal(schemaIdOf(bytes), schemaId);
  for (const name of ['C', 'B', 'A']) await registry.deleteSubject(`${name}/%`);
  const serde = new SchemaSerde(registry);
  requestCount = 0;
  await Promise.all([serde.deserialize(bytes), serde.deserialize(bytes)]);
  assert.deepEqual(await serde.deserialize(bytes), { schemaId, type: 'AVRO', json });
  assert.equal(requestCount, 3);
});

test('an unknown ID costs few requests, and resolves once it is registered', async () => {
  const nextId = (await register('D', 'int')) + 1;
  const serde = new SchemaSerde(registry);
  requestCount = 0;
  for (let i = 0; i < 1_000; i++) await assert.rejects(serde.schemaById(999_999), { errorCode: 40403 });
  assert.equal(requestCount, 10);
  await assert.rejects(serde.schemaById(nextId));
  await register('E', 'int');
  assert.equal((await serde.schemaById(nextId)).name, 'E');
});

test('a small 64-bit integer is not mistaken for the wire format', () => {
  assert.equal(schemaIdOf(Buffer.from('000000000000002a', 'hex')), null);
});

test('a subject that a URL cannot express does not select the global setting', async () => {
  for (const subject of ['', '.', '..'])
    await assert.rejects(registry.setCompatibility(subject, 'NONE'), { status: 422 });
  assert.equal((await registry.compatibility(null)).value, 'BACKWARD');
});

test('a schema that only an older registry accepts still encodes and decodes', async () => {
  await registry.request('PUT', '/config/legacy', { validateNewSchemas: false });
  const schema = '{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null}]}';
  await registry.register('legacy', { schemaType: 'AVRO', schema, references: [] });
  const bytes = (await new SchemaSerde(registry).serializer({ subject: 'legacy' })).serialize('{"a":"x"}');
  assert.equal((await new SchemaSerde(registry).deserialize(bytes)).json, '{"a":"x"}');
});

test("a subject in a context uses that context's IDs and references", async () => {
  await register('F', 'int');
  const avro = (name: string, type: string, references: SchemaReference[] = []): Schema => {
    const schema = JSON.stringify({ type: 'record', name, fields: [{ name: 'g', type }] });
    return { schemaType: 'AVRO', schema, references };
  };
  await registry.register(':.c:F/%', avro('F', 'string'));
  await registry.register(':.c:G', avro('G', 'F', [{ name: 'F', subject: 'F/%', version: 1 }]));
  const serde = new SchemaSerde(registry);
  const nested = await serde.serializer({ subject: ':.c:G' });
  assert.equal(nested.serialize('{"g":{"g":"x"}}').toString('hex'), '00000000020278');
  const cached = await serde.schemaById(1);
  const plain = await serde.serializer({ subject: ':.c:F/%' });
  assert.equal(plain.serialize('{"g":"x"}').toString('hex'), '00000000010278');
  assert.equal(serde.cachedSchema(1), cached);
  assert.equal(serde.cachedSchema(2), undefined);
});
