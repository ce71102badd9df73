import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Broker } from '../../../src/index.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { startTestGateway } from '../../harness/gateway/in-process.ts';
import { avroRecord, RegistryApi, type SchemaJson } from '../../harness/gateway/registry.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const GUIDE = readFileSync(new URL('../../../docs/guides/schema-registry.md', import.meta.url), 'utf8');
const SCRIPT = /## Importing.*?```bash\n(.*?)```/s.exec(GUIDE)?.[1] ?? assert.fail('no script');

test("the guide's import script keeps IDs, references, contexts and deletions, and can be repeated", async (t) => {
  if (toolOrSkip(t, 'jq') === null || toolOrSkip(t, 'curl') === null) return;
  const [source, destination] = await Promise.all([startRegistry(t), startRegistry(t)]);
  const { path, remove } = temporaryDirectory('import');
  t.after(remove);
  const importAndCompare = async (): Promise<void> => {
    const env = { SOURCE: source.url, DESTINATION: destination.url, HOME: path, no_proxy: '*' };
    await run('bash', ['-c', SCRIPT], { cwd: path, env, timeoutMs: 30_000 });
    assert.deepEqual(await destination.schemas(), await source.schemas());
  };
  await source.api.register('z/part', avroRecord('Part', 'id'));
  await source.api.register('z/part', avroRecord('Part', 'id', 'name?'));
  await source.api.ok('DELETE /subjects/z%2Fpart/versions/1');
  const references = [{ name: 'Part', subject: ':.:z/part', version: 2 }];
  await source.api.register(':.eu:a', '{"type":"array","items":"Part"}', { references });
  await importAndCompare();
  assert.equal(await destination.api.code('POST /subjects/new/versions', { schema: '"int"' }), 42205);

  await source.api.register('proto', 'syntax = "proto3"; message M { int32 a = 1; }', {
    schemaType: 'PROTOBUF',
  });
  await importAndCompare();
  assert.equal((await destination.schemas()).length, 4);
  await destination.api.ok('DELETE /mode/:.__GLOBAL:');
  assert.equal((await destination.api.register('new', '"int"')).id, 4);
});

async function startRegistry(t: TestContext) {
  const broker = await Broker.start();
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, schemaRegistry: true });
  t.after(async () => {
    await gateway.close();
    await broker.close();
  });
  const url = gateway.registryUrl;
  const api = new RegistryApi((path, init) => fetch(url + path, init));
  const schemas = async () =>
    (await api.ok<SchemaJson[]>('GET /schemas?deleted=true&subjectPrefix=:*:')).map((each) => ({
      ...each,
      ts: 0,
    }));
  return { url, api, schemas };
}
