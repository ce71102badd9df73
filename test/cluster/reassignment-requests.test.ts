/** A reassignment plan that needs several controller requests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const move = (partition: number) => ({ topic: 't', partition, replicas: [2] });

for (const [cause, plan, mayChangeFactor, outcomes] of [
  [
    'its size',
    Array.from({ length: 2001 }, (_, i) => move(i)),
    true,
    [/t:1000.* more may have taken effect$/, /t:2000 was not sent$/],
  ],
  [
    'a replication factor change',
    [move(0), move(1)],
    ({ partition }: { partition: number }) => partition > 0,
    [/t:1 may have taken effect$/],
  ],
] as const)
  test(`a plan that is split for ${cause} reports the moves that started before a request failed`, async () => {
    const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [1] });
    await cluster.createTopic('t', [[1], [1]]);
    const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
    const request = admin.requestController.bind(admin);
    admin.requestController = (...args) => request(...args).finally(() => admin.close());
    const results = await cluster.wait(alterReassignments(admin, plan, mayChangeFactor));
    assert.equal(results.length, plan.length);
    assert.deepEqual(results[0], { topic: 't', partition: 0, error: null });
    assert.equal(results.at(-1)?.error?.reason, 'CLOSED');
    const errors = [...new Set(results.map(({ error }) => error))].filter(
      (error) => error?.reason === 'CLOSED',
    );
    assert.equal(errors.length, outcomes.length);
    for (const [i, outcome] of outcomes.entries()) assert.match(errors[i]?.message ?? '', outcome);
    await cluster.runFor(3000);
    assert.deepEqual(cluster.partition('t').replicas, [2]);
    await assert.rejects(cluster.wait(alterReassignments(admin, plan, mayChangeFactor)), ClientError);
  });
