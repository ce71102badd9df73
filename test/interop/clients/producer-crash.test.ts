// Kills the broker with SIGKILL during a produce run. Every acknowledged record must appear exactly once, in
// order.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHUNK_BYTES } from '../../../src/log/log-resources.ts';
import { RECORD_COUNT } from '../../harness/environment.ts';
import { produceThroughCrashes, readWithBuiltInClient } from '../../harness/clients/numbered-clients.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { IS_FULL } from '../../harness/rounds.ts';

const COUNT = Math.min(RECORD_COUNT, 20_000);
const CRASHES = 3;

/** Batch sizes: small, just above the recovery read buffer, and close to the broker's maximum. */
const BATCH_BYTES = [16_384, CHUNK_BYTES + 2_048, 1_000_000];

for (const batchBytes of BATCH_BYTES.slice(IS_FULL ? 0 : 1)) {
  test(`an idempotent producer writes each record exactly once across crashes with ${batchBytes}-byte batches`, async (t) => {
    const target = await startTarget(t);
    const { bootstrap } = target.process;
    const topic = { bootstrap, topic: 'crash', count: COUNT, file: '', workDirectory: '' };
    await produceThroughCrashes(topic, target.process, { crashes: CRASHES, batchBytes });
    assert.equal(await readWithBuiltInClient(topic), null);
  });
}
