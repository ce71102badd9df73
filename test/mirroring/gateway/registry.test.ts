// Tests a registry whose topic becomes a mirror topic while it runs.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Admin } from '../../../src/client/admin/admin.ts';
import { changeMirror, cutOver } from '../../../src/client/admin/mirror-admin.ts';
import { avroRecord, type RegistryApi, startTestRegistry } from '../../harness/gateway/registry.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { retryUntilPasses } from '../../harness/wait.ts';
import { SchemasPartition } from '../../../src/gateway/registry/store/schemas-partition.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { startPair } from './broker-pair.ts';

const A = avroRecord('A', 'a');
const B = avroRecord('B', 'b');
const C = avroRecord('C', 'c');
const NOOP = { key: '{"keytype":"NOOP","magic":0}', value: null };
const SCHEMAS_TOPIC = { topics: { _schemas: { configs: { 'cleanup.policy': 'compact' } } } };

describe('a mirrored schemas topic', { concurrency: true }, () => {
  test("Confluent's compacted topic is unavailable, then read-only, then writable", async (t) => {
    const { source, destination, admin, createMirror } = await startPair(t, SCHEMAS_TOPIC);
    for (const record of [NOOP, NOOP, version('a', 7, A), NOOP, version('b', 41, B), NOOP])
      await source.produce('_schemas', record);
    await source.compact('_schemas');
    assert.deepEqual(
      (await source.records('_schemas')).map(({ offset }) => offset),
      [2, 4, 5],
    );
    const { api } = startTestRegistry(t, destination.bootstrapServers);
    assert.deepEqual(await api.ok('GET /subjects'), []);

    source.failNext('Fetch', { error: 'NOT_LEADER_OR_FOLLOWER', times: Infinity });
    await createMirror();
    await awaitMode(api, { mode: 'READONLY', mirror: 'prod' });
    for (const path of ['/schemas/ids/7', '/subjects', '/subjects/a/versions/latest'])
      assert.equal(await api.code(`GET ${path}`), 503, path);
    source.clearFaults();
    assert.deepEqual(await retryUntilPasses(() => api.ok('GET /subjects')), ['a', 'b']);
    assert.equal((await api.ok('GET /schemas/ids/41')).schema, B);
    assert.equal(await api.code('GET /schemas/ids/8'), 40403);
    assert.equal((await api.register('a', A)).id, 7);
    await assert.rejects(api.register('c', C), /42205.*read-only because mirror prod copies _schemas/);
    for (const request of ['DELETE /subjects/a', 'PUT /mode', 'POST /restore'])
      assert.equal(await api.code(request, { mode: 'IMPORT' }), 42205, request);

    await source.produce('_schemas', { ...version('b', 41, B), value: null });
    await promote(admin, api);
    assert.equal((await api.register('c', C)).id, 42);
    const [topic] = await admin.describeTopicConfigs(['_schemas']);
    assert.partialDeepStrictEqual(
      Object.fromEntries(topic?.configs.map(({ name, value }) => [name, value]) ?? []),
      {
        'flush.messages': '1',
        'min.compaction.lag.ms': '9223372036854775807',
      },
    );
  });

  test('a failover skips the IDs of lost schemas, even if no registry saw the mirror or the topic is lost', async (t) => {
    expectErrors('registry.schemas_lost');
    const { source, destination, admin, createMirror } = await startPair(t, SCHEMAS_TOPIC);
    await source.produce('_schemas', version('a', 7, A));
    await createMirror();
    await retryUntilPasses(async () => assert.equal((await destination.records('_schemas')).length, 1));
    await cutOver(admin, { mirror: 'prod', mode: 'failover', topics: null, isPreview: false });
    await retryUntilPasses(() =>
      changeMirror(admin, { type: 'delete', mirror: 'prod', deletesTopics: false }),
    );
    const { api } = startTestRegistry(t, destination.bootstrapServers);
    assert.equal((await api.register('b', B)).id, 100_008);
    assert.equal((await api.register(':.lost:b', B)).id, 100_001);
    const { api: restarted } = startTestRegistry(t, destination.bootstrapServers);
    assert.equal((await restarted.register('c', C)).id, 100_009);
    assert.equal((await restarted.register('a', A)).id, 7);

    await admin.deleteTopics(['_schemas']);
    await awaitMode(restarted, { mode: 'READONLY' });
    await restarted.ok('POST /restore');
    const { api: later } = startTestRegistry(t, destination.bootstrapServers);
    assert.equal((await later.register(':.unused:b', B)).id, 100_001);
    assert.equal((await later.register(':.lost:c', C)).id, 100_002);
  });

  test('empty batches in place of expired records are skipped', async (t) => {
    const { source, destination, admin, createMirror } = await startPair(t, { topics: { _schemas: {} } });
    await source.produce('_schemas', [NOOP, NOOP]);
    await source.advanceRetention(30 * 86_400_000);
    await source.produce('_schemas', version('a', 5, A));
    const { api } = startTestRegistry(t, destination.bootstrapServers);
    assert.deepEqual(await api.ok('GET /subjects'), []);
    await createMirror({
      'topic.config.cleanup.policy': 'compact',
      retention: 'local',
      'skip.expired.topics': '.*',
    });
    await retryUntilPasses(() => api.ok('GET /schemas/ids/5'));

    source.failNext('Fetch', { error: 'NOT_LEADER_OR_FOLLOWER', times: Infinity });
    // The first record completes a fetch that is already waiting.
    for (const record of [NOOP, NOOP]) await source.produce('_schemas', record);
    await source.advanceRetention(60 * 86_400_000);
    source.clearFaults();
    await promote(admin, api);
    assert.equal((await api.register('b', B)).id, 6);
  });

  test('a stale write stays ignored, also after the topic is deleted and copied again', async (t) => {
    const { source, destination, admin, createMirror } = await startPair(t, SCHEMAS_TOPIC);
    const { ports, close } = realPorts();
    const partition = new SchemasPartition(ports, { bootstrap: [source.bootstrapServers] }, '_schemas');
    t.after(() => {
      partition.close();
      return close();
    });
    await partition.describe();
    await partition.append([version('a', 1, A)], 0, 0);
    await partition.append([version('stale', 2, B)], 1, 0);
    const { api } = startTestRegistry(t, destination.bootstrapServers);
    await createMirror();
    await retryUntilPasses(async () => assert.deepEqual(await api.ok('GET /subjects'), ['a']));

    await admin.deleteTopics(['_schemas']);
    await partition.append([version('b', 2, B)], 2, 2);
    await retryUntilPasses(async () => assert.deepEqual(await api.ok('GET /subjects'), ['a', 'b']));
    await promote(admin, api);
    assert.equal((await api.register('c', C)).id, 3);
  });
});

function version(subject: string, id: number, schema: string): { key: Buffer; value: Buffer } {
  return {
    key: Buffer.from(JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 })),
    value: Buffer.from(JSON.stringify({ subject, version: 1, id, schema, deleted: false })),
  };
}

function awaitMode(api: RegistryApi, expected: object): Promise<void> {
  return retryUntilPasses(async () => assert.partialDeepStrictEqual(await api.ok('GET /mode'), expected));
}

async function promote(admin: Admin, api: RegistryApi): Promise<void> {
  await retryUntilPasses(async () => {
    const result = await cutOver(admin, { mirror: 'prod', mode: 'promote', topics: null, isPreview: false });
    assert.ok(result.isStarted, JSON.stringify(result));
  });
  await awaitMode(api, { mode: 'READWRITE' });
}
