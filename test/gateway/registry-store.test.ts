/** The schema registry's use of its topic: the record format, compaction, concurrent writers and outages. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { Broker } from '../../src/index.ts';
import { expectErrors } from '../harness/error-guard.ts';
import {
  avroRecord,
  type RegistryApi,
  type SchemaJson,
  startTestRegistry,
  type TestRegistry,
} from '../harness/gateway/registry.ts';
import { registerConcurrently } from '../harness/gateway/registry-scenarios.ts';
import { overtakeNextWrite, QUICK_PRODUCER_EXPIRY } from '../harness/gateway/stale-write.ts';
import { isEvent } from '../harness/logged-events.ts';
import { eventually } from '../harness/wait.ts';

/** These lags keep the registry from disabling compaction. */
const COMPACTED = {
  'cleanup.policy': 'compact',
  'min.compaction.lag.ms': '0',
  'max.compaction.lag.ms': '86400000',
};
const A = avroRecord('A');
const B = avroRecord('B');
const C = avroRecord('C');
const WAIT = { timeoutMs: 10_000 };

const broker = await Broker.start({
  topics: {
    existing: { configs: COMPACTED },
    spellings: { configs: COMPACTED },
    purged: { configs: COMPACTED },
    copy: { configs: COMPACTED },
    legacy: { configs: COMPACTED },
    small: { configs: { ...COMPACTED, 'max.message.bytes': '2000' } },
    partitioned: { partitions: 2, configs: COMPACTED },
    expiring: {},
    unprotected: { configs: { 'cleanup.policy': 'compact' } },
    unalterable: { configs: { 'cleanup.policy': 'compact' } },
    limited: { configs: { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '86400000' } },
  },
});
after(() => broker.close());

function open(t: TestContext, topic: string, clientId = 'registry'): TestRegistry {
  return startTestRegistry(t, broker.bootstrapServers, { topic, clientId });
}

async function append(
  topic: string,
  records: [key: object | string, value: object | string | null][],
): Promise<void> {
  const encode = (part: object | string): string => (typeof part === 'string' ? part : JSON.stringify(part));
  await broker.produce(
    topic,
    records.map(([key, value]) => ({ key: encode(key), value: value === null ? null : encode(value) })),
  );
}

function schemaRow(subject: string, version: number, value: object, magic = 1): [object, object] {
  return [
    { keytype: 'SCHEMA', subject, version, magic },
    { subject, version, ...value },
  ];
}

/** Returns each record as its key and value, without the NOOP records that Confluent ignores. */
async function dump(topic: string): Promise<string[]> {
  const records = await broker.records(topic);
  return records
    .map(({ key, value }) => `${String(key)} ${String(value)}`)
    .filter((line) => !line.includes('NOOP'));
}

async function listSchemas(api: RegistryApi): Promise<unknown[][]> {
  const schemas = await api.ok<SchemaJson[]>('GET /schemas?deleted=true&subjectPrefix=:*:');
  return schemas.map(({ subject, version, id, schema, deleted }) => [
    subject,
    version,
    id,
    schema,
    !!deleted,
  ]);
}

/** Compacts the topic until only tombstones mention `text`. */
async function compactUntilGone(topic: string, text: string): Promise<void> {
  const isGone = async (): Promise<boolean> => {
    await broker.compact(topic);
    return !(await dump(topic)).some((line) => line.includes(text) && !line.endsWith(' null'));
  };
  await eventually(`${text} is compacted away`, isGone, WAIT);
}

test("the registry creates a compacted topic and writes Confluent's records to it", async (t) => {
  const { api, admin } = open(t, 'written');
  await api.register('a', '"int"');
  await api.register(':.c:j', '{}', { schemaType: 'JSON' });
  await api.ok('PUT /config', { compatibility: 'FULL' });
  await api.ok('PUT /mode/a', { mode: 'READWRITE' });
  await api.ok('DELETE /subjects/a');
  assert.deepEqual(await dump('written'), [
    '{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} ' +
      '{"subject":"a","version":1,"id":1,"schema":"\\"int\\"","deleted":false}',
    '{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} {"tenant":"default","context":".c"}',
    '{"keytype":"SCHEMA","subject":":.c:j","version":1,"magic":1} ' +
      '{"subject":":.c:j","version":1,"id":1,"schemaType":"JSON","schema":"{}","deleted":false}',
    '{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}',
    '{"keytype":"MODE","subject":"a","magic":0} {"subject":"a","mode":"READWRITE"}',
    '{"keytype":"DELETE_SUBJECT","subject":"a","magic":0} {"subject":"a","version":1}',
  ]);
  const [described] = await admin.describeTopicConfigs(['written']);
  assert.equal(described?.configs.find(({ name }) => name === 'cleanup.policy')?.value, 'compact');
});

test('an existing topic loads, whatever wrote it, and invalid records are skipped', async (t) => {
  const spaced = JSON.stringify(JSON.parse(A), null, 1);
  await append('existing', [
    [{ keytype: 'NOOP', magic: 0 }, null],
    [{ keytype: 'CONFIG', subject: null, magic: 0 }, { compatibilityLevel: 'FORWARD' }],
    schemaRow('legacy', 1, { id: 1, schema: spaced }, 0),
    schemaRow('cleared', 1, { id: 2, schema: B, deleted: true }),
    [{ keytype: 'CLEAR_SUBJECT', subject: 'cleared', magic: 0 }, { subject: 'cleared' }],
    schemaRow('deleted', 1, { id: 3, schema: C }),
    [
      { keytype: 'DELETE_SUBJECT', subject: 'deleted', magic: 0 },
      { subject: 'deleted', version: 1 },
    ],
    schemaRow('redpanda', 1, { id: 3, schema: C }),
    [{ keytype: 'DELETE_SUBJECT', subject: 'redpanda', magic: 0, seq: 8, node: 0 }, { subject: 'redpanda' }],
    schemaRow(':.other:legacy', 1, { id: 1, schema: B }),
    schemaRow('cycle', 1, { id: 4, schema: B, references: [{ name: 'B', subject: 'cycle', version: 1 }] }),
    schemaRow('unparsable', 1, { id: 5, schema: '{' }),
    ['not JSON', '{}'],
    [{ keytype: 'ASSOC', magic: 0 }, {}],
    [{ keytype: 'MODE', magic: 0 }, '{'],
    schemaRow('usurper', 1, { id: 1, schema: C }),
    schemaRow('custom', 1, { id: 40, schemaType: 'THRIFT', schema: '' }),
  ]);
  const { api, logs } = open(t, 'existing');
  assert.deepEqual(await api.ok('GET /subjects'), [':.other:legacy', 'cycle', 'legacy', 'unparsable']);
  assert.deepEqual(await api.ok('GET /subjects?deletedOnly=true'), ['deleted', 'redpanda']);
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'FORWARD' });
  const skipped = logs.filter(isEvent('registry.record_skipped')).map(({ fields }) => fields['offset']);
  assert.deepEqual(skipped, [12, 13, 14, 15, 16]);
  assert.equal((await api.ok('GET /schemas/ids/1')).schema, spaced);
  assert.equal((await api.ok('GET /schemas/ids/1?subject=:.other:legacy')).schema, B);
  assert.equal((await api.register('legacy', A)).id, 1);
  assert.equal(await api.code('GET /schemas/ids/4?format=resolved'), 42201);
  assert.equal((await api.ok('GET /schemas/ids/5')).schema, '{');
  assert.equal(await api.code('POST /subjects/unparsable/versions', { schema: A }), 42201);
  assert.equal((await api.register('new', avroRecord('New'))).id, 41);
});

test('a permanent deletion tombstones every spelling of its keys', async (t) => {
  await append('spellings', [
    schemaRow('gone', 1, { id: 1, schema: A }, 0),
    ['{"magic":1, "version":1, "subject":"gone", "keytype":"SCHEMA", "seq":7}', { id: 1, schema: A }],
    ['{"subject":"gone","keytype":"CONFIG","magic":0}', { compatibilityLevel: 'NONE' }],
  ]);
  const { api } = open(t, 'spellings');
  await api.ok('DELETE /subjects/gone/versions/1');
  await api.ok('DELETE /subjects/gone?permanent=true');
  await compactUntilGone('spellings', 'gone');
});

test('an ID is not reused after a permanent deletion, compaction and a restart', async (t) => {
  const first = open(t, 'purged');
  await first.api.register('kept', A);
  for (const subject of ['gone', ':.c:gone']) {
    await first.api.register(subject, B);
    await first.api.ok(`DELETE /subjects/${subject}`);
    await first.api.ok(`DELETE /subjects/${subject}?permanent=true`);
  }
  await compactUntilGone('purged', 'gone');
  const second = open(t, 'purged');
  assert.equal((await second.api.register('new', C)).id, 3);
  assert.equal((await first.api.register(':.c:new', C)).id, 2);
});

test('instances that register concurrently agree on IDs and versions', async (t) => {
  await registerConcurrently([1, 2, 3].map(() => open(t, 'contended').api));
});

test('a write that was decided before another instance wrote is decided again', async (t) => {
  const slow = open(t, 'overtaken', 'slow').api;
  const fast = open(t, 'overtaken').api;
  await Promise.all([slow.ok('GET /subjects'), fast.ok('GET /subjects')]);
  const fault = broker.failNext('Produce', { delayMs: 300, clientId: 'slow' });
  const delayed = slow.register('a', A);
  await eventually('the write is in flight', () => fault.struck === 1, WAIT);
  const ids = [(await fast.register('b', B)).id, (await delayed).id];
  assert.deepEqual(
    ids.toSorted((a, b) => a - b),
    [1, 2],
  );
  assert.equal((await dump('overtaken')).length, 2);
});

test('a write whose request or response is lost is applied exactly once', async (t) => {
  const { api } = open(t, 'lossy', 'lossy');
  for (const disconnect of ['before', 'after'] as const) {
    await api.register(disconnect, A);
    const fault = broker.failNext('Produce', { disconnect, clientId: 'lossy' });
    assert.deepEqual(await api.ok(`DELETE /subjects/${disconnect}`), [1]);
    assert.equal(fault.struck, 1);
  }
  assert.equal((await dump('lossy')).length, 4);
});

test('an oversized write fails alone and consumes no ID', async (t) => {
  const { api } = open(t, 'small');
  const schemas = [A, JSON.stringify({ ...JSON.parse(A), doc: 'x'.repeat(2_000) }), B, C];
  const codes = await Promise.all(
    schemas.map((schema, i) => api.code(`POST /subjects/s${i}/versions`, { schema })),
  );
  assert.deepEqual(codes, [0, 42209, 0, 0]);
  assert.equal((await api.ok('GET /schemas/ids/1?fetchMaxId=true'))['maxId'], 3);
});

test('a topic that could lose or reorder schemas is rejected', async (t) => {
  for (const topic of ['partitioned', 'expiring']) {
    const { api, logs } = open(t, topic);
    assert.equal(await api.code('POST /subjects/a/versions', { schema: A }), 50001);
    assert.equal(logs.filter(isEvent('registry.unavailable')).length, 1);
  }
});

test('a read-only registry neither creates the topic nor changes it', async (t) => {
  const { api, admin } = startTestRegistry(t, broker.bootstrapServers, { topic: 'watched', readOnly: true });
  assert.deepEqual(await api.ok('GET /subjects'), []);
  assert.ok(!(await admin.describeTopics(null)).some(({ name }) => name === 'watched'));
  await open(t, 'watched').api.register('a', A);
  assert.equal((await api.ok('POST /subjects/a', { schema: A })).id, 1);
  assert.equal(await api.code('POST /subjects/b/versions', { schema: B }), 40301);
  assert.equal(await api.code('DELETE /subjects/a'), 40301);
});

test('after its topic is deleted, the registry is read-only until it is restored', async (t) => {
  expectErrors('registry.schemas_lost');
  const { api, admin, logs } = open(t, 'deleted');
  const peer = open(t, 'deleted').api;
  const large = (name: string) =>
    JSON.stringify({ ...JSON.parse(avroRecord(name)), doc: 'x'.repeat(200_000) });
  await api.register('a', A);
  await api.register(':.c:b', large('B'));
  await api.register('soft', large('C'));
  await api.ok('DELETE /subjects/soft');
  await api.ok('PUT /config/a', { compatibility: 'FULL' });
  await api.ok('PUT /mode/:.c:', { mode: 'READONLY' });
  const before = await listSchemas(peer);
  await admin.deleteTopics(['deleted']);
  await eventually('the loss is reported', () => logs.some(isEvent('registry.schemas_lost')), WAIT);
  assert.equal((await api.ok('GET /schemas/ids/1')).schema, A);
  assert.equal((await api.register('a', A)).id, 1);
  for (const instance of [api, peer])
    assert.equal(await instance.code('POST /subjects/b/versions', { schema: B }), 42205);
  assert.match(JSON.stringify(await api.ok('GET /mode')), /READONLY.*missing from deleted: the topic was/);

  assert.deepEqual(await api.ok('POST /restore'), { restoredVersions: 3, restoredChanges: 3 });
  const restarted = open(t, 'deleted').api;
  assert.deepEqual(await listSchemas(restarted), before);
  assert.deepEqual(await restarted.ok('GET /config/a'), { compatibilityLevel: 'FULL' });
  assert.deepEqual(await restarted.ok('GET /mode/:.c:'), { mode: 'READONLY' });
  assert.equal((await peer.register('b', B)).id, 3);
});

test('an instance that starts after a deletion reuses no ID, and a restore overwrites nothing', async (t) => {
  expectErrors('registry.schemas_lost');
  const { api, admin, logs } = open(t, 'abandoned');
  await api.register('a', A);
  await admin.deleteTopics(['abandoned']);
  await eventually('the loss is reported', () => logs.some(isEvent('registry.schemas_lost')), WAIT);
  await eventually('the IDs are reserved', async () => (await broker.records('abandoned')).length > 0, WAIT);
  const restarted = open(t, 'abandoned').api;
  assert.equal((await restarted.register('a', B)).id, 2);
  assert.equal((await api.ok('GET /schemas/ids/2')).schema, B);
  assert.equal(await api.code('POST /restore'), 42205);
  assert.equal((await restarted.ok('GET /subjects/a/versions/1')).schema, B);
});

test('the loss of a topic without schemas frees no ID', async (t) => {
  const { api, admin } = open(t, 'emptied');
  await api.register('a', A);
  await api.ok('DELETE /subjects/a');
  await api.ok('DELETE /subjects/a?permanent=true');
  await admin.deleteTopics(['emptied']);
  assert.equal((await api.register('b', B)).id, 2);
});

test('a loss is reported even if the topic cannot be created again', async (t) => {
  expectErrors('registry.schemas_lost');
  const { api, admin, logs } = open(t, 'forbidden', 'forbidden');
  await api.register('a', A);
  broker.failNext('CreateTopics', {
    error: 'TOPIC_AUTHORIZATION_FAILED',
    clientId: 'forbidden',
    times: 1_000,
  });
  await admin.deleteTopics(['forbidden']);
  await assert.rejects(api.register('b', B), /restarting it discards them/);
  assert.ok(logs.some(isEvent('registry.schemas_lost')));
  await admin.createTopics([
    { name: 'forbidden', numPartitions: 1, replicationFactor: 1, configs: COMPACTED },
  ]);
  assert.deepEqual(await api.ok('POST /restore'), { restoredVersions: 1, restoredChanges: 0 });
});

test('a loss ends if a peer restores a version and deletes it before the next poll', async (t) => {
  expectErrors('registry.schemas_lost');
  const { api, admin } = open(t, 'resurrected');
  await api.register('a', A);
  await admin.deleteTopics(['resurrected']);
  assert.equal(await api.code('POST /subjects/b/versions', { schema: B }), 42205);
  const [key, value] = schemaRow('a', 1, { id: 1, schema: A });
  await append('resurrected', [
    [key, value],
    [key, null],
  ]);
  assert.deepEqual(await api.ok('POST /restore'), { restoredVersions: 0, restoredChanges: 0 });
  assert.equal((await api.register('b', B)).id, 2);
});

test('a stale write that is accepted after producer expiry has no effect, even after compaction', async (t) => {
  const forgetful = await Broker.start({
    settings: QUICK_PRODUCER_EXPIRY,
    topics: { _schemas: { configs: COMPACTED } },
  });
  t.after(() => forgetful.close());
  const start = () => startTestRegistry(t, forgetful.bootstrapServers);
  const [{ api: slow }, { api: fast, admin }] = [start(), start()];
  const schemas = [avroRecord('R'), avroRecord('R', 'fast?'), avroRecord('R', 'slow?')] as const;
  await slow.register('a', schemas[0]);
  await fast.register('other', schemas[0]);
  overtakeNextWrite(t, admin, async () => assert.equal((await fast.register('a', schemas[1])).id, 2));
  assert.equal((await slow.register('a', schemas[2])).id, 3);

  const countCopies = async () =>
    (await forgetful.records('_schemas')).filter(({ value }) => String(value).includes('slow')).length;
  assert.equal(await countCopies(), 2);
  const isCompacted = () => forgetful.compact('_schemas').then(async () => (await countCopies()) === 1);
  await eventually('the stale record is compacted away', isCompacted, WAIT);
  for (const api of [slow, fast, start().api])
    assert.deepEqual(
      (await listSchemas(api)).filter(([subject]) => subject === 'a'),
      schemas.map((schema, index) => ['a', index + 1, index + 1, schema, false]),
    );
});

test('a copy of the topic at other offsets loads completely, and is flushed on every write', async (t) => {
  await open(t, 'original').api.register('a', A);
  await append('copy', [[{ keytype: 'NOOP', magic: 0 }, null]]);
  const records = await broker.records('original');
  await broker.produce(
    'copy',
    records.map(({ key, value }) => ({ key, value })),
  );
  const { api, admin } = open(t, 'copy');
  assert.deepEqual(await api.ok('GET /subjects'), ['a']);
  for (const { configs } of await admin.describeTopicConfigs(['original', 'copy']))
    assert.equal(configs.find(({ name }) => name === 'flush.messages')?.value, '1');
});

test('if the durability configs cannot be set at startup, reads work and the first write sets them', async (t) => {
  const fault = { error: 'NOT_CONTROLLER', clientId: 'unprotected', times: 1_000 } as const;
  const outage = broker.failNext('IncrementalAlterConfigs', fault);
  const { api, admin } = open(t, 'unprotected', 'unprotected');
  assert.deepEqual(await api.ok('GET /subjects'), []);
  const attempts = outage.struck;
  const write = api.register('a', A);
  await eventually('the write retries the change', () => outage.struck > attempts + 1, WAIT);
  assert.deepEqual(await dump('unprotected'), []);
  outage.clear();
  assert.equal((await write).id, 1);
  const [described] = await admin.describeTopicConfigs(['unprotected']);
  const configs = new Map(described?.configs.map(({ name, value }) => [name, value]));
  assert.equal(configs.get('flush.messages'), '1');
  assert.equal(configs.get('min.compaction.lag.ms'), '9223372036854775807');
});

test('a registry that cannot disable compaction is read-only until someone else does', async (t) => {
  const fault = { error: 'TOPIC_AUTHORIZATION_FAILED', clientId: 'unalterable', times: 1_000 } as const;
  broker.failNext('IncrementalAlterConfigs', fault);
  const { api, admin, logs } = open(t, 'unalterable', 'unalterable');
  assert.equal(await api.code('POST /subjects/a/versions', { schema: A }), 42205);
  const { reason, ...mode } = await api.ok('GET /mode');
  assert.deepEqual(mode, { mode: 'READONLY', restorable: false });
  assert.match(String(reason), /Set min\.compaction\.lag\.ms and max/);
  assert.deepEqual(await dump('unalterable'), []);
  const changes = ['min', 'max'].map((bound) => ({
    name: `${bound}.compaction.lag.ms`,
    operation: ConfigOperation.SET,
    value: '9223372036854775807',
  }));
  await alterConfigs(admin, [{ type: ResourceType.TOPIC, name: 'unalterable' }], changes);
  const isWritable = async (): Promise<boolean> => (await api.ok('GET /mode'))['mode'] === 'READWRITE';
  await eventually('the registry notices the lags', isWritable, WAIT);
  await api.register('a', A);
  assert.equal(logs.filter(isEvent('registry.flush_not_enabled')).length, 1);
  assert.equal(logs.filter(isEvent('registry.compaction_not_disabled')).length, 1);
});

test("compaction is delayed up to the topic's own maximum lag, with a warning", async (t) => {
  const { api, admin, logs } = open(t, 'limited');
  await api.register('a', A);
  const [described] = await admin.describeTopicConfigs(['limited']);
  const lags = described?.configs.filter(({ name }) => name.endsWith('compaction.lag.ms'));
  assert.deepEqual(
    lags?.map(({ value }) => value),
    ['86400000', '86400000'],
  );
  assert.ok(logs.some(isEvent('registry.compaction_not_disabled')));
});

test('lookups by ID outlive the cluster, and closing ends the requests that wait for it', async (t) => {
  const doomed = await Broker.start();
  t.after(() => doomed.close());
  const registry = startTestRegistry(t, doomed.bootstrapServers);
  const { guid } = await registry.api.register('a', A);
  await doomed.close();
  const waiting = [registry.api.code('GET /subjects'), registry.api.code('PUT /config', { normalize: true })];
  assert.equal((await registry.api.ok('GET /schemas/ids/1')).schema, A);
  const paths = ['/contexts', '/schemas/ids/1/versions', `/schemas/guids/${guid}/ids`];
  assert.deepEqual(await Promise.all(paths.map((path) => registry.api.ok(`GET ${path}`))), [
    ['.'],
    [{ subject: 'a', version: 1 }],
    [{ context: '.', id: 1 }],
  ]);
  await registry.close();
  assert.deepEqual(await Promise.all(waiting), [50001, 50001]);
});

test('a legacy schema stays usable, but a new one like it needs validateNewSchemas=false', async (t) => {
  const field = { name: 'a', type: 'string', default: null };
  const legacy = JSON.stringify({ type: 'record', name: 'R', namespace: 'my-app', fields: [field] });
  await append('legacy', [schemaRow('old', 1, { id: 1, schema: legacy })]);
  const { api } = open(t, 'legacy');
  assert.equal((await api.ok('GET /schemas/ids/1?format=resolved')).schema, legacy);
  assert.equal((await api.ok('POST /subjects/old?normalize=true', { schema: legacy })).id, 1);
  assert.equal((await api.register('old', legacy)).id, 1);
  assert.equal((await api.register('old', avroRecord('R', 'a?'))).version, 2);
  assert.equal(await api.code('POST /subjects/new/versions', { schema: legacy }), 42201);
  assert.equal(await api.code('POST /compatibility/subjects/new/versions', { schema: legacy }), 42201);
  await api.ok('PUT /config/new', { validateNewSchemas: false });
  assert.equal((await api.register('new', legacy)).id, 1);
  await api.ok('PUT /mode/imported', { mode: 'IMPORT' });
  assert.equal((await api.register('imported', legacy, { id: 9 })).id, 9);
});

test('the topic is not created with fewer replicas than the offsets topic needs', async (t) => {
  const first = await Broker.start({ settings: { 'offsets.topic.replication.factor': '3' } });
  t.after(() => first.close());
  const { admin, logs } = startTestRegistry(t, first.bootstrapServers);
  await eventually('the registry reports its decision', () => logs.length > 0, WAIT);
  assert.equal(logs[0]?.fields['event'], 'registry.waiting_for_brokers');
  assert.deepEqual(await admin.describeTopics(null), []);
});

test("a lagging instance's restore does not discard the later changes that a peer has", async (t) => {
  expectErrors('registry.schemas_lost');
  const lagging = open(t, 'lagged', 'lagging').api;
  const { api: current, admin } = open(t, 'lagged');
  await lagging.ok('PUT /config', { compatibility: 'NONE' });
  const fault = broker.failNext('Fetch', {
    error: 'NOT_LEADER_OR_FOLLOWER',
    clientId: 'lagging',
    times: 1_000,
  });
  await current.ok('PUT /config', { compatibility: 'FULL' });
  await admin.deleteTopics(['lagged']);
  fault.clear();
  for (const api of [lagging, current])
    assert.deepEqual(await api.ok('POST /restore'), { restoredVersions: 0, restoredChanges: 1 });
  assert.deepEqual(await lagging.ok('GET /config'), { compatibilityLevel: 'FULL' });
});
