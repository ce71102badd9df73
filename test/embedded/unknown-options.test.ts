import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';

test('an unknown option causes a warning that suggests a similar option or lists the valid ones', async (t) => {
  const warnings: string[] = [];
  const collect = (warning: Error) => warnings.push(warning.message);
  process.on('warning', collect);
  t.after(() => process.off('warning', collect));
  const options = {
    port: 0,
    secure: true,
    dataDir: 'data',
    topics: { orders: { partitons: 2, configs: {} } },
  };
  await using broker = await Broker.start(options);
  const from = { from: 0, partiton: 0 };
  await broker.records('orders', from);
  assert.deepEqual(warnings, [
    'Broker.start ignores the unknown option secure; valid options are port, dataDirectory, remoteStorage, settings, topics, schemaRegistry, console, logger, keepAlive, requestTimeoutMs',
    'Broker.start ignores the unknown option dataDir; did you mean dataDirectory?',
    'Topic orders ignores the unknown option partitons; did you mean partitions?',
    'records ignores the unknown option partiton; did you mean partition?',
  ]);
});
