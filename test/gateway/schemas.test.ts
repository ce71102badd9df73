import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { SubjectSummary } from '../../src/gateway/api/schemas/model.ts';
import { listSubjects } from '../../src/gateway/api/schemas/subjects.ts';
import { Broker } from '../../src/index.ts';
import { RegistryClient } from '../../src/schema/registry-client.ts';
import {
  type ApiResponse,
  jsonClient,
  startTestGateway,
  type TestGateway,
} from '../harness/gateway/in-process.ts';

let broker: Awaited<ReturnType<typeof Broker.start>>;
let gateway: TestGateway;

before(async () => {
  broker = await Broker.start();
  gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, schemaRegistry: true });
});

after(async () => {
  await gateway.close();
  await broker.close();
});

function avro(name: string, ...fields: object[]): string {
  return JSON.stringify({ type: 'record', name, fields });
}

async function ok(method: string, path: string, body?: object): Promise<ApiResponse['body']> {
  const response = await gateway.api(method, path, body);
  assert.equal(response.status, 200, JSON.stringify(response.body));
  return response.body;
}

async function listed(subject: string, query = ''): Promise<SubjectSummary | undefined> {
  const subjects: SubjectSummary[] = (await ok('GET', `/schemas/subjects${query}`)).subjects;
  return subjects.find((each) => each.subject === subject);
}

const ID = { name: 'id', type: 'long' };
const NOTE = { name: 'note', type: 'string', default: '' };

test('each type is registered and listed, under subjects with URL syntax in their names', async () => {
  const schemas = {
    AVRO: avro('A', ID),
    PROTOBUF: 'syntax = "proto3"; message A { int64 id = 1; }',
    JSON: '{"type":"object"}',
  };
  for (const [type, schema] of Object.entries(schemas)) {
    const subject = `../a b/%2F?#${type}`;
    const { id, ...rest } = await ok('POST', '/schemas', { subject, type, schema });
    assert.deepEqual(rest, { version: 1, isNew: true });
    assert.deepEqual(await ok('POST', '/schemas', { subject, type, schema }), {
      id,
      version: 1,
      isNew: false,
    });
    assert.deepEqual(await listed(subject), {
      subject,
      type,
      latestVersion: 1,
      latestId: id,
      isDeleted: false,
    });
    assert.equal((await ok('GET', `/schemas/version?subject=${encodeURIComponent(subject)}`)).id, id);
    assert.deepEqual((await ok('GET', `/schemas/ids/${id}`)).versions, [
      { subject, version: 1, isDeleted: false },
    ]);
  }
});

test('a check gives the reasons for an incompatibility and follows the level of the subject', async () => {
  const subject = 'checked';
  const breaking = { subject, schema: avro('C', ID, { name: 'amount', type: 'int' }) };
  assert.deepEqual(await ok('POST', '/schemas/check', breaking), { isCompatible: true, reasons: [] });
  await ok('POST', '/schemas', { subject, schema: avro('C', ID) });
  const verdict = await ok('POST', '/schemas/check', breaking);
  assert.equal(verdict.isCompatible, false);
  assert.match(verdict.reasons.join(), /amount/);
  assert.equal((await gateway.api('POST', '/schemas', breaking)).status, 409);
  assert.equal((await gateway.api('POST', '/schemas', { subject, schema: '{' })).status, 422);
  await ok('PATCH', '/schemas/settings?subject=checked', { compatibility: 'NONE' });
  assert.equal((await ok('POST', '/schemas/check', breaking)).isCompatible, true);
  assert.deepEqual((await ok('POST', '/schemas/levels', { subjects: [subject, 'other'] })).levels, [
    { subject, compatibility: { value: 'NONE', isInherited: false } },
    { subject: 'other', compatibility: { value: 'BACKWARD', isInherited: true } },
  ]);
});

test('a level changes together with a read-only mode, and null restores inheritance', async () => {
  const path = '/schemas/settings?subject=frozen';
  assert.deepEqual(await ok('PATCH', path, { compatibility: 'FULL', mode: 'READONLY' }), {
    compatibility: { value: 'FULL', isInherited: false },
    mode: { value: 'READONLY', isInherited: false },
  });
  assert.deepEqual(await ok('PATCH', path, { compatibility: null, mode: null }), {
    compatibility: { value: 'BACKWARD', isInherited: true },
    mode: { value: 'READWRITE', isInherited: true },
  });
  assert.equal((await gateway.api('PATCH', '/schemas/settings', { mode: null })).status, 400);
});

test('references are listed in both directions', async () => {
  await ok('POST', '/schemas', { subject: 'money', schema: avro('Money', ID) });
  const references = [{ name: 'Money', subject: 'money', version: 1 }];
  const schema = avro('Bill', { name: 'total', type: 'Money' });
  const { id } = await ok('POST', '/schemas', { subject: 'bill', schema, references });
  assert.deepEqual((await ok('GET', '/schemas/version?subject=bill')).references, references);
  assert.deepEqual((await ok('GET', '/schemas/version?subject=money')).referencedBy, [
    { id, versions: [{ subject: 'bill', version: 1 }] },
  ]);
});

test('soft-deleted versions stay readable until they are deleted permanently', async () => {
  const subject = 'old';
  await ok('POST', '/schemas', { subject, schema: avro('Old', ID) });
  const { id } = await ok('POST', '/schemas', { subject, schema: avro('Old', ID, NOTE) });
  await ok('DELETE', '/schemas/version?subject=old&version=2');
  assert.deepEqual((await ok('GET', '/schemas/subject?subject=old')).versions, [
    { version: 1, isDeleted: false },
    { version: 2, isDeleted: true },
  ]);
  assert.equal((await listed(subject, '?deleted=true'))?.latestVersion, 1);
  assert.equal((await ok('GET', '/schemas/version?subject=old&version=2')).id, id);
  await ok('DELETE', '/schemas/subject?subject=old');
  assert.equal(await listed(subject), undefined);
  assert.equal((await listed(subject, '?deleted=true'))?.isDeleted, true);
  await ok('DELETE', '/schemas/subject?subject=old&permanent=true');
  assert.equal(await listed(subject, '?deleted=true'), undefined);
  assert.equal((await gateway.api('GET', `/schemas/ids/${id}`)).status, 404);
});

test('a permanent deletion that a reference blocks changes nothing, and names the referrer', async () => {
  await ok('POST', '/schemas', { subject: 'part', schema: avro('Part', ID) });
  const references = [{ name: 'Part', subject: 'part', version: 1 }];
  await ok('POST', '/schemas', {
    subject: 'whole',
    schema: avro('Whole', { name: 'p', type: 'Part' }),
    references,
  });
  await ok('DELETE', '/schemas/subject?subject=whole');
  for (const target of ['subject?subject=part', 'version?subject=part&version=1']) {
    const { body } = await gateway.api('DELETE', `/schemas/${target}&permanent=true`);
    assert.match(JSON.stringify(body), /referenced by soft-deleted version 1 of whole/);
    assert.equal((await listed('part'))?.isDeleted, false);
  }
  await ok('DELETE', '/schemas/subject?subject=whole&permanent=true');
  await ok('DELETE', '/schemas/version?subject=part&version=1&permanent=true');
  assert.equal(await listed('part', '?deleted=true'), undefined);
});

test('a registry that needs two requests for a permanent deletion gets both', async () => {
  await ok('POST', '/schemas', { subject: 'twice', schema: '"string"' });
  const older = new RegistryClient(async (method, path) => {
    const { status, body } = await jsonClient(gateway.registryUrl)(
      method,
      path.replace('&immediate=true', ''),
    );
    return { status, body: JSON.stringify(body) };
  });
  assert.deepEqual(await older.deleteSubject('twice', { permanent: true }), [1]);
  assert.equal(await listed('twice', '?deleted=true'), undefined);
});

test('a subject with surrounding whitespace is rejected unless it exists', async () => {
  const draft = { subject: 'p-value ', schema: '"int"' };
  for (const [method, path, request] of [
    ['POST', '/schemas', draft],
    ['POST', '/schemas', { ...draft, subject: ':.c:\u00a0p-value' }],
    ['POST', '/schemas/check', draft],
    ['PATCH', '/schemas/settings?subject=p-value%20', { compatibility: 'NONE' }],
  ] as const)
    assert.match(JSON.stringify((await gateway.api(method, path, request)).body), /ends with whitespace/);
  await jsonClient(gateway.registryUrl)('POST', '/subjects/p-value%20/versions', { schema: draft.schema });
  assert.equal((await ok('POST', '/schemas', { ...draft, schema: '"long"' })).version, 2);
  await ok('DELETE', '/schemas/subject?subject=p-value%20&permanent=true');
});

test('the subject list is complete when the registry returns shorter pages than requested', async () => {
  for (const subject of ['p1', 'p2', 'p3']) await ok('POST', '/schemas', { subject, schema: '"string"' });
  const capped = new RegistryClient(async (method, path) => {
    const { status, body } = await jsonClient(gateway.registryUrl)(
      method,
      path.replace(/limit=\d+/, 'limit=2'),
    );
    return { status, body: JSON.stringify(body) };
  });
  const names = (await listSubjects(capped, false)).subjects.map(({ subject }) => subject);
  assert.deepEqual(names, (await capped.subjects()).sort());
});

test('the subject list includes every context', async () => {
  const { id } = await ok('POST', '/schemas', { subject: ':.eu:a', type: 'AVRO', schema: '"int"' });
  assert.equal((await listed(':.eu:a'))?.latestId, id);
});

test('without a registry, the error says how to configure one', async (t) => {
  const bare = await startTestGateway({ bootstrap: broker.bootstrapServers });
  t.after(() => bare.close());
  const { status, body } = await bare.api('GET', '/schemas/subjects');
  assert.deepEqual([status, body.error.code], [501, 'NO_SCHEMA_REGISTRY']);
  assert.match(body.error.message, /--schema-registry/);
});
