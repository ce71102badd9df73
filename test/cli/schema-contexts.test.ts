// `produce` and replays with a registry whose contexts use the same IDs for different schemas.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, test } from 'node:test';
import { httpRegistryTransport } from '../../src/gateway/http-registry-transport.ts';
import { Broker } from '../../src/index.ts';
import { RegistryClient } from '../../src/schema/registry-client.ts';
import { withSchemaId } from '../../src/topic-data/codec/framing.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run, type RunResult } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const broker = await Broker.start({
  topics: ['parts', 'pay', 'stg', 'moved', 'both', 'plain', 'staged'],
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
    /not a version of stg/,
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
