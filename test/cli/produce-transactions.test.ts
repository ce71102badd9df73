// Runs the `odradek produce --transactional-id` cases against Odradek.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveStartOffsets } from '../../src/cli/consume/offset-ranges.ts';
import type { Session } from '../../src/cli/session.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { Cli } from '../harness/clients/cli.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { produceTransactionsCases } from './cases/produce-transactions-cases.ts';

test('odradek produce --transactional-id', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run } of produceTransactionsCases) await t.test(title, (step) => run(cli, step));

  await t.test('with read_committed, --offset latest does not skip an open transaction', async (step) => {
    const { ports, close } = realPorts();
    const bootstrap = [cli.bootstrap];
    const admin = new Admin(ports, { bootstrap });
    const producer = new Producer(ports, { bootstrap, transactionalId: 'open' });
    step.after(() => {
      admin.close();
      producer.close();
      return close();
    });
    const partition = { topic: 'open', partition: 0 };
    await admin.createTopics([{ name: 'open' }]);
    await producer.begin();
    await producer.send({ ...partition, value: 'v' });
    const latest = (readCommitted: boolean) =>
      resolveStartOffsets(
        { admin } as Session,
        [partition],
        { kind: 'latest' },
        { follow: true, readCommitted },
      );
    assert.deepEqual(await latest(true), [{ ...partition, offset: 0 }]);
    assert.deepEqual(await latest(false), [{ ...partition, offset: 1 }]);
  });
});
