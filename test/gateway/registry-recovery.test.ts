/** What the schema registry does when compaction or truncation threatens acknowledged changes. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { readStoredSchemas } from '../../src/cli/produce/stored-subjects.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { describeTopic, TopicReader } from '../../src/topic-data/scan/topic-reader.ts';
import { Broker } from '../../src/index.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { avroRecord, type RegistryApi, startTestRegistry } from '../harness/gateway/registry.ts';
import { overtakeNextWrite, QUICK_PRODUCER_EXPIRY } from '../harness/gateway/stale-write.ts';

const FIRST = avroRecord('R');
const WINNER = avroRecord('R', 'winner?');
const LOSER = avroRecord('R', 'loser?');
const TEN_YEARS_AGO = { clockLagMs: 3_650 * 86_400_000 };
const FORCED_COMPACTION = {
  'min.compaction.lag.ms': '0',
  'max.compaction.lag.ms': String(2 * TEN_YEARS_AGO.clockLagMs),
};

/** Lets a write lose against version 2 of `a`, and stops all instances before any repairs that. */
async function writeStale(
  t: TestContext,
  configs: Record<string, string>,
  write: (api: RegistryApi) => Promise<number>,
): Promise<Broker> {
  const broker = await Broker.start({
    settings: { ...QUICK_PRODUCER_EXPIRY, 'log.cleaner.max.compaction.lag.ms': '86400000' },
    topics: { _schemas: { configs: { 'cleanup.policy': 'compact', ...configs } } },
  });
  t.after(() => broker.close());
  const slow = startTestRegistry(t, broker.bootstrapServers, { ...TEN_YEARS_AGO, clientId: 'slow' });
  const fast = startTestRegistry(t, broker.bootstrapServers, TEN_YEARS_AGO);
  await slow.api.register('a', FIRST);
  const win = async (): Promise<void> => {
    assert.equal((await fast.api.register('a', WINNER)).id, 2);
    await fast.close();
  };
  const preventRepair = () =>
    broker.failNext('Produce', { error: 'TOPIC_AUTHORIZATION_FAILED', clientId: 'slow', times: 1_000 });
  overtakeNextWrite(t, slow.admin, win, preventRepair);
  assert.equal(await write(slow.api), 50001);
  await slow.close();
  return broker;
}

/** Also compacts the topic, and starts a new instance. */
async function compactStaleWrite(...args: Parameters<typeof writeStale>): Promise<RegistryApi> {
  const [t] = args;
  const broker = await writeStale(...args);
  await broker.compact('_schemas');
  return startTestRegistry(t, broker.bootstrapServers).api;
}

function registerLoser(api: RegistryApi): Promise<number> {
  return api.code('POST /subjects/a/versions', { schema: LOSER });
}

test('a client that reads the topic itself ignores a stale deletion', async (t) => {
  const broker = await writeStale(t, {}, (api) => api.code('DELETE /subjects/a/versions/1'));
  const ports = createPorts({ prefer: 'portable' });
  const options = { bootstrap: [broker.bootstrapServers], clientId: 'reader' };
  const cluster = new Cluster({ ...ports, random: new Random(1) }, options);
  t.after(() => cluster.close());
  const reader = new TopicReader(cluster, await describeTopic(cluster, '_schemas', 10_000), {
    topic: '_schemas',
    isolation: 'read_uncommitted',
    retryMs: 10_000,
    signal: t.signal,
  });
  const stored = await readStoredSchemas(reader, ['a']);
  assert.equal((await stored?.version('a', 1))?.schema, FIRST);
});

describe('compaction before a stale write is repaired', () => {
  test("keeps the winner, whatever its age and the cluster's compaction lags", async (t) => {
    const api = await compactStaleWrite(t, { 'min.compaction.lag.ms': '0' }, registerLoser);
    assert.equal((await api.ok('GET /subjects/a/versions/2')).schema, WINNER);
    assert.equal((await api.register('a', LOSER)).id, 3);
  });

  test('is reported if the operator forces compaction, and frees no ID', async (t) => {
    expectErrors('registry.schemas_lost');
    const api = await compactStaleWrite(t, FORCED_COMPACTION, registerLoser);
    await assert.rejects(
      api.register('a', LOSER),
      /42205.*compaction may have removed version 2 of a.*imported/,
    );
    await api.ok('POST /restore');
    assert.ok((await api.register('a', LOSER)).id > 2);
  });

  test('keeps the schema of a stale soft deletion', async (t) => {
    const api = await compactStaleWrite(t, FORCED_COMPACTION, (slow) =>
      slow.code('DELETE /subjects/a/versions/1'),
    );
    assert.equal((await api.register('a', LOSER)).id, 3);
    assert.equal((await api.ok('GET /schemas/ids/1')).schema, FIRST);
  });
});

test('a restore repeats the changes in a truncated tail, and keeps later ones', async (t) => {
  expectErrors('registry.schemas_lost', 'log.records_missing_at_end');
  const dataDirectory = mkdtempSync(join(tmpdir(), 'registry-recovery-'));
  let broker = await Broker.start({ dataDirectory });
  t.after(() => broker.close().then(() => rmSync(dataDirectory, { recursive: true })));
  const { api } = startTestRegistry(t, broker.bootstrapServers);
  for (const subject of ['soft', 'purged', 'replaced']) await api.register(subject, FIRST);
  for (const subject of ['changed', 'removed', 'later'])
    await api.ok(`PUT /config/${subject}`, { compatibility: 'NONE' });
  await api.ok('PUT /mode/changed', { mode: 'IMPORT' });
  const files = readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' });
  const segment = join(dataDirectory, files.find((path) => /_schemas-0.*\.log$/.test(path)) ?? '');
  const loseChanges = async (change: () => Promise<unknown>): Promise<RegistryApi> => {
    const { size } = statSync(segment);
    await change();
    const { port } = broker;
    await broker.close();
    truncateSync(segment, size);
    broker = await Broker.start({ dataDirectory, port });
    return startTestRegistry(t, broker.bootstrapServers).api;
  };

  const peer = await loseChanges(async () => {
    for (const subject of ['changed', 'later'])
      await api.ok(`PUT /config/${subject}`, { compatibility: 'FULL' });
    await api.ok('DELETE /config/removed');
    await api.ok('PUT /mode/changed', { mode: 'READONLY' });
    for (const path of ['soft', 'purged', 'purged?permanent=true']) await api.ok(`DELETE /subjects/${path}`);
  });
  await peer.ok('PUT /config/later', { compatibility: 'FORWARD' });
  await peer.register('later', FIRST);
  assert.equal(await api.code('PUT /config', { normalize: true }), 42205);
  assert.deepEqual(await api.ok('POST /restore'), { restoredVersions: 0, restoredChanges: 5 });
  assert.deepEqual(await peer.ok('GET /config/changed'), { compatibilityLevel: 'FULL' });
  assert.deepEqual(await peer.ok('GET /config/later'), { compatibilityLevel: 'FORWARD' });
  assert.equal(await peer.code('GET /config/removed'), 40408);
  assert.deepEqual(await peer.ok('GET /mode/changed'), { mode: 'READONLY' });
  assert.deepEqual(await peer.ok('GET /subjects'), ['later', 'replaced']);
  assert.deepEqual(await peer.ok('GET /subjects?deletedOnly=true'), ['soft']);

  const restarted = await loseChanges(async () => {
    for (const query of ['', '?permanent=true']) await api.ok(`DELETE /subjects/replaced${query}`);
    await api.register('replaced', WINNER);
  });
  assert.deepEqual(await api.ok('POST /restore'), { restoredVersions: 1, restoredChanges: 1 });
  assert.equal((await restarted.ok('GET /subjects/replaced/versions/1')).schema, WINNER);

  // The log regains its length before this instance reads it again.
  const rival = await loseChanges(() => api.ok('PUT /config/later', { compatibility: 'NONE' }));
  await rival.register('rival', LOSER);
  assert.equal(await api.code('POST /subjects/rival/versions', { schema: FIRST }), 42205);
});
