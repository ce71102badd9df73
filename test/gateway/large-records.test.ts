// Records at the documented size limits, which exceed the memory of an ordinary worker.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { IS_FULL } from '../harness/rounds.ts';

test('a 63 MiB record is listed, shown and exported', {
  skip: !IS_FULL && 'runs in the soak',
  timeout: 300_000,
}, async (t) => {
  const broker = await Broker.start({ topics: ['large'], settings: { 'message.max.bytes': 70_000_000 } });
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers });
  t.after(() => gateway.close());
  t.after(() => broker.close());
  // The export has sent the first record when its worker fails. One wide character doubles a string's size.
  const values = ['a'.repeat(700_000), '語'.padEnd(63 * 2 ** 20, 'b'), 'c'];
  for (const value of values) await broker.produce('large', value);
  const path = '/topics/large/records';
  const lines = String((await gateway.api('GET', `${path}/export`)).body)
    .trimEnd()
    .split('\n');
  assert.deepEqual(
    lines.map((line, i) => JSON.parse(line).value === values[i]),
    [true, true, true],
  );
  assert.ok((await gateway.api('GET', `${path}/0/1`)).body.value.data === values[1]);
  assert.ok((await gateway.api('GET', `${path}/0/1/raw`)).body === values[1]);
  assert.equal(
    (await gateway.api('POST', `${path}/query`, { offset: '1', limit: 1 })).body.records[0].value.isTruncated,
    true,
  );
});
