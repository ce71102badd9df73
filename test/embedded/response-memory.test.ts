import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { FetchRequest } from '../../src/protocol/messages/fetch.ts';
import { parseMetrics } from '../harness/metrics-page.ts';
import { freePort } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const HOST = '127.0.0.1';
const RECORD_BYTES = 900_000;
/** Enough responses to fill the socket buffers. */
const FETCHES = 64;

test('an embedded node on portable I/O charges unread records to the response share', async (t) => {
  const adminPort = await freePort();
  await using cluster = await Broker.startCluster({
    nodes: 1,
    topics: { t: { partitions: 1 } },
    settings: { 'odradek.io': 'portable', 'odradek.admin.host': HOST, 'odradek.admin.port': adminPort },
  });
  await cluster.produce('t', [{ value: Buffer.alloc(RECORD_BYTES) }]);
  const usedBytes = async (): Promise<number> => {
    const page = await (await fetch(`http://${HOST}:${adminPort}/metrics`)).text();
    return parseMetrics(page).get('odradek_memory_used_bytes{component="responses"}') ?? assert.fail();
  };
  const parts = encodeRequest({ request: FetchRequest }, 12, 1, 'stalled', {
    maxWaitMs: 0,
    minBytes: 1,
    topics: [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }],
  });
  const socket = connect(cluster.nodes[0]?.port ?? assert.fail(), HOST).pause();
  t.after(() => socket.destroy());
  for (let i = 0; i < FETCHES; i++) socket.write(Buffer.concat(parts as Buffer[]));
  const wait = { timeoutMs: 5000, intervalMs: 10 };
  await eventually('the records are charged', async () => (await usedBytes()) > 100_000, wait);
  socket.destroy();
  await eventually('the charge is released', async () => (await usedBytes()) === 0, wait);
});
