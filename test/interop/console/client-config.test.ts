// The browser workflow covers certificates and SCRAM. This covers a password with kcat, whose librdkafka may
// be too old for SCRAM.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ClientConfigs } from '../../../src/gateway/api/acls/model.ts';
import { TopicDetail } from '../../../src/gateway/api/topics/model.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { startRestricted } from '../../harness/gateway/api-calls.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

test('kcat produces with the SASL configuration that the console offers', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const { api } = await startRestricted(t, ['orders'], [['topic', 'orders', 'WRITE']]);
  const directory = temporaryDirectory('client-config');
  t.after(directory.remove);
  const { configs } = await api.ok(ClientConfigs, 'GET /client-configs?principal=User:limited');
  const path = join(directory.path, 'kcat.properties');
  writeFileSync(path, configs[0]?.librdkafka.replace('<PASSWORD>', 'secret') ?? '');
  await run(kcat, ['-F', path, '-P', '-t', 'orders', '-p', '0'], { input: 'a\n', timeoutMs: 15_000 });
  assert.equal((await api.ok(TopicDetail, 'GET /topics/orders')).partitions[0]?.endOffset, '1');
});
