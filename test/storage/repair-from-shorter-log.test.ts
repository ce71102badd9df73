import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { isEvent } from '../harness/logged-events.ts';

const BATCHES = 6;

expectErrors('replica.corrupt');

for (const corruptOffsets of [[4], [3, 4], [1, 4]])
  test(`a repair of batches ${corruptOffsets.join(' and ')} ends promptly if the leader's log ends at 4`, async () => {
    const cluster = await VirtualBrokers.start();
    await cluster.createTopic('t', [[1, 2]]);
    const producer = cluster.producer({ acks: 1, idempotent: false });
    for (let offset = 0; offset < BATCHES; offset++) {
      // The fetch that is already waiting still delivers the next batch.
      if (offset === 3) {
        // An idle follower sends a fetch every 500 ms, so this is halfway through one.
        await cluster.runFor(1250);
        cluster.internet.block('n1', 'n2');
      }
      await cluster.wait(producer.send({ topic: 't', value: 'v'.repeat(100) }));
    }
    const [log, leaderLog] = [1, 2].map((id) => cluster.broker(id).partition('t', 0)?.log);
    assert.ok(log && leaderLog);
    const batchBytes = log.sizeBytes / BATCHES;
    for (const offset of corruptOffsets)
      log.segments[0]?.file.write((offset + 1) * batchBytes - 20, Buffer.alloc(10, 0xee));
    log.corruption.report(corruptOffsets[0] as number, 'test');
    await cluster.waitUntil('broker 2 leads', () => cluster.partition('t').leader === 2);
    cluster.internet.heal();
    await cluster.waitUntil('the repair ends', () => cluster.lines.some(isEvent('replica.repaired')), 3000);
    assert.deepEqual([log.logEndOffset, leaderLog.logEndOffset], [4, 4]);
  });
