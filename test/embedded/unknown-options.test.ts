import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';

test('an unknown option is rejected with a similar option or a list of the valid ones', async () => {
  for (const [options, message] of [
    [
      { port: 0, secure: true },
      /^Broker\.start has no option secure; valid options are port, dataDirectory, /,
    ],
    [{ port: 0, dataDir: 'data' }, /^Broker\.start has no option dataDir; did you mean dataDirectory\?$/],
    [{ topics: { orders: { partitons: 2, configs: {} } } }, /^Topic orders has no option partitons; did you/],
  ] as const)
    await assert.rejects(Broker.start(options as object), { code: 'CONFIG_INVALID', message });
  await using broker = await Broker.start({ topics: ['orders'] });
  const from = { from: 0, partiton: 0 };
  await assert.rejects(async () => await broker.records('orders', from), /did you mean partition\?/);
});
