import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Throughput, ThroughputSample } from '../../src/gateway/api/cluster/model.ts';
import { Broker } from '../../src/index.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { eventually } from '../harness/wait.ts';

test('throughput counts the records of a new topic, and none of a deleted one', async (t) => {
  const broker = await Broker.start();
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers });
  t.after(() => gateway.close());
  t.after(() => broker.close());
  const samples = async (): Promise<ThroughputSample[]> =>
    ((await gateway.api('GET', '/cluster/throughput')).body as Throughput).samples;
  const sampleAt = (index: number): Promise<ThroughputSample> =>
    eventually(`sample ${index} is taken`, async () => (await samples())[index], {
      timeoutMs: 5_000,
      intervalMs: 200,
    });
  const records = Array.from({ length: 100 }, () => ({ value: 'x'.repeat(1_000) }));

  await broker.produce('old', records);
  assert.deepEqual(await samples(), []);
  const idle = await sampleAt(0);
  assert.deepEqual([idle.recordsPerSecond, idle.bytesPerSecond], [0, 0]);

  assert.equal((await gateway.api('DELETE', '/topics/old')).status, 200);
  await broker.produce('new', records.slice(0, 40));
  const busy = await sampleAt(1);
  const seconds = (busy.timeMs - idle.timeMs) / 1_000;
  assert.equal(Math.round(Number(busy.recordsPerSecond) * seconds), 40);
  const bytes = (busy.bytesPerSecond ?? 0) * seconds;
  assert.ok(bytes > 40_000 && bytes < 44_000, `${bytes} bytes`);
});
