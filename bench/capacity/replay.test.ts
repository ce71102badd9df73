import assert from 'node:assert/strict';
import test from 'node:test';
import { NEEDS_PROC } from '../../test/harness/gateway/processes.ts';
import { startBroker, withDirectory } from '../harness.ts';
import { withAdmin } from '../topics.ts';
import { KafkaReplay } from './replay.ts';
import type { Shape } from './shapes.ts';

const SHAPE: Shape = {
  name: 'replayed',
  label: '',
  partitions: 4,
  producers: 2,
  batchesPerSend: 2,
  recordsPerBatch: 3,
  readers: 2,
  consumersPerReader: 2,
};
const SATURATED = { recordsPerSecond: 0, seconds: 0.2 };

test(
  'the load generator produces and consumes repeatedly, and fails on an error code',
  NEEDS_PROC,
  async () => {
    await withDirectory(async (directory) => {
      // The limit admits a batch of three records, but not one of ten.
      const broker = await startBroker(directory, ['--set=message.max.bytes=1000']);
      try {
        await withAdmin(broker, async (admin) => {
          const replay = await KafkaReplay.open(admin, SHAPE);
          for (const { records, responses, fetches } of [
            await replay.run(SATURATED),
            await replay.run(SATURATED),
          ]) {
            assert.ok(responses > 0 && fetches > 0);
            assert.equal(records, responses * SHAPE.batchesPerSend * SHAPE.recordsPerBatch);
          }
          let boundaries = 0;
          await replay.run({
            ...SATURATED,
            onBoundary: () => {
              boundaries++;
            },
          });
          assert.equal(boundaries, 2);
          const oversized = await KafkaReplay.open(admin, {
            ...SHAPE,
            name: 'oversized',
            recordsPerBatch: 10,
          });
          await assert.rejects(
            oversized.run(SATURATED),
            /Produce failed for partition \d with error code 10/,
          );
        });
      } finally {
        await broker.stop();
      }
    });
  },
);
