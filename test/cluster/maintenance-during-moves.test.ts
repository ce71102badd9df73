import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import { NodeMaintenance } from '../../src/client/admin/maintenance/node-maintenance.ts';
import { METADATA } from '../../src/client/apis.ts';
import { sleep } from '../../src/io/sleep.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { alterReassignments, LIST_REASSIGNMENTS } from '../../src/client/admin/reassignments.ts';
import { BRIEF, codes, node, PATIENT, SETTINGS } from './node-maintenance.ts';

const LISTINGS = Object.entries({ Odradek: true, Kafka: false });
const AFTER_BROKERS = -1;

/** Returns a cluster in which replicas of `t` take minutes to copy. Broker 3 is down. */
async function degradedCluster(): Promise<VirtualBrokers> {
  const settings = { ...SETTINGS, 'replica.fetch.max.bytes': '100000' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3, 4], controllers: [9], settings });
  await cluster.createTopic('t', [[1, 2, 3]]);
  const producer = cluster.producer();
  for (let i = 0; i < 20; i++) await cluster.wait(producer.send({ topic: 't', value: 'x'.repeat(90_000) }));
  await cluster.stopNode(3);
  return cluster;
}

for (const [target, expected] of [
  [[1, 4, 3], 'min_isr'],
  [[1, 4], 'no_spare_replica'],
  [[1, 2, 4], ''],
] as const)
  test(`the destination of a move to ${target.join()} is judged as if the move had completed`, async () => {
    const cluster = await degradedCluster();
    const move = { topic: 't', partition: 0, replicas: target };
    await cluster.wait(alterReassignments(cluster.admin, [move], true, 1000));
    assert.equal(await codes(cluster, node(cluster, 4).enter(BRIEF)), expected);
    assert.deepEqual([cluster.partition('t').isr, cluster.partition('t').addingReplicas], [[1, 2], [4]]);
  });

test('a move that starts during the check counts', async () => {
  const cluster = await degradedCluster();
  assert.equal(await codes(cluster, node(cluster, 4).enter(BRIEF)), '');
  const report = node(cluster, 4).check();
  // The check has listed the reassignments, and is polling the quorum.
  await cluster.runFor(100);
  const move = { topic: 't', partition: 0, replicas: [1, 4] };
  await cluster.wait(alterReassignments(cluster.admin, [move], true, 1000));
  assert.equal(await codes(cluster, report), 'no_spare_replica');
});

/**
 * Returns a node whose checks call `change` each time they have read the brokers' metadata.
 * @param includeSettled false to get the listing of Kafka's controller
 * @param beforeBroker to call `change` earlier, before this broker is read
 */
function racingNode(
  cluster: VirtualBrokers,
  id: number,
  change: (count: number) => unknown,
  { includeSettled = true, beforeBroker = AFTER_BROKERS } = {},
) {
  const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
  const send = admin.requestController.bind(admin);
  const contact = admin.contact.bind(admin);
  let count = 0;
  admin.contact = async (broker, call, ...rest) => {
    if (broker === beforeBroker && call.name === METADATA.name) await change(count++);
    return await contact(broker, call, ...rest);
  };
  admin.requestController = async (call, buildRequest, errorOf) => {
    if (call.name !== LIST_REASSIGNMENTS.name) return await send(call, buildRequest, errorOf);
    if (beforeBroker === AFTER_BROKERS && (buildRequest(0) as { topics: unknown }).topics !== null)
      await change(count++);
    return await send(call, (version) => ({ ...buildRequest(version), includeSettled }), errorOf);
  };
  return new NodeMaintenance({ admin, clock: cluster.clock, bootstrapsFromControllers: false }, id);
}

async function reassign(cluster: VirtualBrokers, replicas: number[] | null, partition = 0) {
  const [result] = await alterReassignments(cluster.admin, [{ topic: 't', partition, replicas }]);
  assert.equal(result?.error, null);
}

async function completeMove(cluster: VirtualBrokers, replicas: number[], partition: number) {
  await reassign(cluster, replicas, partition);
  while (cluster.partition('t', partition).replicas.join() !== replicas.join())
    await sleep(cluster.clock, 100);
}

/** Cuts a follower off from its leader, and waits until it leaves the ISR. */
async function isolateFollower(cluster: VirtualBrokers, id: number, partition: number) {
  cluster.internet.block(`n${id}`, `n${cluster.partition('t', partition).leader}`);
  await cluster.producer().send({ topic: 't', partition, value: 'x' });
  while (cluster.partition('t', partition).isr.includes(id)) await sleep(cluster.clock, 100);
}

/** Starts five brokers, creates `t`, and stops broker 5 so that moves to it wait. */
async function clusterWith(assignments: number[][]) {
  const cluster = await VirtualBrokers.startWith({
    brokers: [1, 2, 3, 4, 5],
    controllers: [9],
    settings: SETTINGS,
  });
  await cluster.createTopic('t', assignments);
  await cluster.stopNode(5);
  return cluster;
}

test('a move that starts and completes during the check counts', async () => {
  const cluster = await clusterWith([[2, 1, 3]]);
  assert.equal(await codes(cluster, node(cluster, 1).enter(BRIEF)), '');
  const racing = racingNode(cluster, 1, () => reassign(cluster, [2, 1]));
  assert.equal(await codes(cluster, racing.check()), 'no_spare_replica');
});

for (const [controller, includeSettled] of LISTINGS) {
  test(`a cancellation during the check counts, with ${controller}'s listing`, async () => {
    const cluster = await clusterWith([[2, 1]]);
    await cluster.wait(reassign(cluster, [2, 1, 3, 5]));
    assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
    const racing = racingNode(cluster, 1, (count) => count === 0 && reassign(cluster, null), {
      includeSettled,
    });
    assert.equal(await codes(cluster, racing.check()), 'no_spare_replica');
  });

  test(`moves that keep completing do not delay maintenance, with ${controller}'s listing`, async () => {
    const cluster = await clusterWith(Array.from({ length: 10 }, () => [2, 1, 3]));
    for (let i = 0; i < 10; i++) await cluster.wait(reassign(cluster, [2, 1, 5], i));
    let next = 0;
    const racing = racingNode(cluster, 1, () => completeMove(cluster, [2, 1, 4], next++), { includeSettled });
    assert.equal(await codes(cluster, racing.enter({ waitMs: 0 })), '');
    assert.equal(await codes(cluster, racing.leave({ waitMs: 0 })), '');
  });
}

test('a partition that never stops changing fails the check', async () => {
  const cluster = await clusterWith([[2, 1, 3]]);
  assert.equal(await codes(cluster, node(cluster, 1).enter(BRIEF)), '');
  const racing = racingNode(cluster, 1, (count) => reassign(cluster, count % 2 === 0 ? [2, 1, 5] : null));
  assert.equal(await codes(cluster, racing.check()), 'check_failed');
  assert.equal(await codes(cluster, racing.leave({ waitMs: 0 })), 'check_failed');
});

test('a new replica that has lost power does not count, although it is still in the ISR', async () => {
  const cluster = await clusterWith([[2, 1, 3]]);
  await cluster.wait(reassign(cluster, [5, 1, 4]));
  await cluster.waitUntil('broker 4 is in sync', () => cluster.partition('t').isr.includes(4));
  assert.equal(await codes(cluster, node(cluster, 1).enter(BRIEF)), '');
  cluster.node(4).kill('power');
  assert.equal(await codes(cluster, node(cluster, 1).check()), 'min_isr');
});

test('a destination that loses power before it joins the ISR is no obstacle once it is fenced', async () => {
  const cluster = await degradedCluster();
  await cluster.startNode(3);
  await cluster.wait(
    alterReassignments(cluster.admin, [{ topic: 't', partition: 0, replicas: [1, 2, 4] }], true, 1000),
  );
  assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
  cluster.node(4).kill('power');
  assert.equal(await codes(cluster, node(cluster, 1).check()), 'min_isr');
  assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
});

test('a destination that is cut off from the controller does not count, since it can complete the move', async () => {
  const settings = { ...SETTINGS, 'replica.fetch.max.bytes': '100000' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3, 4], controllers: [9], settings });
  await cluster.createTopic('t', [[2, 1, 3]]);
  const producer = cluster.producer();
  for (let i = 0; i < 20; i++) await cluster.wait(producer.send({ topic: 't', value: 'x'.repeat(90_000) }));
  assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
  const move = { topic: 't', partition: 0, replicas: [2, 1, 4] };
  await cluster.wait(alterReassignments(cluster.admin, [move], true, 100_000));
  await cluster.waitUntil(
    'most of the copy',
    () => (cluster.broker(4).partition('t', 0)?.log?.logEndOffset ?? 0) >= 15,
  );
  cluster.internet.block('n4', 'n9');
  cluster.internet.block('n9', 'n4');
  assert.equal(await codes(cluster, node(cluster, 1).check()), 'min_isr');
});

test('an unsafe partition counts although it changes when another one is reread', async () => {
  const cluster = await clusterWith([
    [2, 1, 3],
    [2, 1, 3],
  ]);
  await cluster.wait(reassign(cluster, [2, 1], 1));
  const racing = racingNode(cluster, 1, (count) =>
    reassign(cluster, count === 0 ? [2, 3, 1] : [1, 2], count),
  );
  assert.equal(await codes(cluster, racing.check()), 'no_spare_replica,not_in_maintenance');
});

test('a partition that moves to the node and changes again during the check counts', async () => {
  const cluster = await clusterWith([
    [2, 1, 3],
    [2, 3, 4],
  ]);
  const racing = racingNode(cluster, 1, async (count) => {
    await reassign(cluster, [2, 3, 1]);
    await reassign(cluster, count === 0 ? [2, 1, 5] : [2, 1], 1);
  });
  assert.equal(await codes(cluster, racing.check()), 'no_spare_replica,not_in_maintenance');
});

test('a broker that restarts during the check does not count by its earlier ISR', async () => {
  const cluster = await clusterWith([
    [2, 1, 4],
    [2, 1, 3],
  ]);
  cluster.node(3).kill('power');
  const racing = racingNode(cluster, 1, async (count) => {
    if (count === 0) await cluster.node(3).start();
    await reassign(cluster, count === 0 ? [2, 4, 1] : [2, 3, 1], count);
  });
  assert.equal(await codes(cluster, racing.check()), 'min_isr,not_in_maintenance');
});

test('a voter that fails before a partition is reread does not count', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers: [1, 8, 9] });
  await cluster.createTopic('t', [[2, 1, 3]]);
  const follower = (await cluster.activeController()).id === 8 ? 9 : 8;
  const racing = racingNode(cluster, 1, async (count) => {
    if (count === 0) cluster.node(follower).kill('power');
    await reassign(cluster, [2, 3, 1]);
  });
  assert.equal(await codes(cluster, racing.check()), 'quorum,not_in_maintenance');
});

test('a follower that leaves the ISR of a changing partition does not count, although it responds', async () => {
  const cluster = await clusterWith([
    [4, 1, 2],
    [2, 1, 3],
  ]);
  assert.equal(await codes(cluster, node(cluster, 1).enter(BRIEF)), '');
  const racing = racingNode(cluster, 1, async (count) => {
    if (count === 0) await isolateFollower(cluster, 3, 1);
    await reassign(cluster, count === 0 ? [4, 2, 1] : [2, 3, 1], count);
  });
  assert.equal(await codes(cluster, racing.check()), 'min_isr');
});

test('a partition that loses its spare replica when another one is reread counts', async () => {
  const cluster = await clusterWith([
    [2, 1, 3],
    [2, 1, 3],
  ]);
  assert.equal(await codes(cluster, node(cluster, 1).enter(BRIEF)), '');
  const racing = racingNode(cluster, 1, (count) =>
    reassign(cluster, count === 0 ? [2, 3, 1] : [2, 1], count),
  );
  assert.equal(await codes(cluster, racing.check()), 'no_spare_replica');
});

/** Node 1 is in maintenance, partition 0 has a waiting move, and the arguments describe partition 1. */
async function enteredCluster(replicas: number[], target?: number[]) {
  const cluster = await clusterWith([[3, 1, 2], replicas]);
  await cluster.wait(reassign(cluster, [3, 1, 2, 5]));
  if (target) await cluster.wait(reassign(cluster, target, 1));
  assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
  return cluster;
}

/** Starts broker 5, and waits until the move of partition 1 completes. */
async function startDestination(cluster: VirtualBrokers) {
  await cluster.node(5).start();
  while (cluster.partition('t', 1).addingReplicas.length > 0) await sleep(cluster.clock, 100);
}

/** Returns node 1. Canceling the move of partition 0 causes a second observation, in which `change` runs. */
function rereadingNode(
  cluster: VirtualBrokers,
  beforeBroker: number,
  change: () => Promise<unknown>,
  includeSettled = true,
) {
  const changes = [() => reassign(cluster, null), () => change().then(() => sleep(cluster.clock, 600))];
  return racingNode(cluster, 1, (count) => changes[count]?.(), { includeSettled, beforeBroker });
}

for (const [outcome, expected] of [
  ['is no obstacle', ''],
  ['counts if the new replica leaves the ISR', 'min_isr'],
])
  test(`a move that completes while the brokers are reread ${outcome}`, async () => {
    const cluster = await enteredCluster([2, 1, 3], [2, 1, 5]);
    const racing = rereadingNode(cluster, 3, async () => {
      await completeMove(cluster, [2, 1, 4], 1);
      if (expected !== '') await isolateFollower(cluster, 4, 1);
    });
    assert.equal(await codes(cluster, racing.check()), expected);
    assert.deepEqual(cluster.partition('t', 1).replicas, [2, 1, 4]);
  });

test('a replica that is added to the node during a reread does not delay its return', async () => {
  const cluster = await enteredCluster([2, 3, 4]);
  cluster.internet.block('n1', 'n2');
  await cluster.wait(reassign(cluster, [2, 3, 1], 1));
  const racing = rereadingNode(cluster, 1, () => reassign(cluster, [2, 3, 4, 1], 1));
  assert.equal(await codes(cluster, racing.leave({ waitMs: 0 })), '');
});

test('a follower that only the first brokers report out of sync does not count', async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  await cluster.wait(isolateFollower(cluster, 3, 1));
  const racing = rereadingNode(cluster, 4, () => completeMove(cluster, [2, 1, 4], 1));
  assert.equal(await codes(cluster, racing.check()), 'min_isr');
});

test('a move to a node that entered earlier counts during a reread', async () => {
  const cluster = await clusterWith([
    [3, 1, 2],
    [2, 1, 3],
  ]);
  await cluster.wait(reassign(cluster, [3, 1, 2, 5]));
  for (const id of [4, 1]) assert.equal(await codes(cluster, node(cluster, id).enter(BRIEF)), '');
  const racing = rereadingNode(cluster, AFTER_BROKERS, () => completeMove(cluster, [2, 1, 4], 1));
  assert.equal(await codes(cluster, racing.check()), 'queued');
});

for (const [controller, includeSettled] of LISTINGS) {
  test(`a new replica that lags after its move completes is out of sync, with ${controller}'s listing`, async () => {
    const cluster = await enteredCluster([2, 3, 4], [2, 1, 5]);
    const racing = rereadingNode(
      cluster,
      1,
      async () => {
        await startDestination(cluster);
        await isolateFollower(cluster, 1, 1);
      },
      includeSettled,
    );
    assert.equal(await codes(cluster, racing.leave({ waitMs: 0 })), 'out_of_sync');
  });

  test(`a cancellation after the brokers are reread counts, with ${controller}'s listing`, async () => {
    const cluster = await enteredCluster([2, 1, 3]);
    await cluster.wait(completeMove(cluster, [2, 1], 1));
    await cluster.wait(reassign(cluster, [2, 1, 4, 5], 1));
    await cluster.waitUntil('broker 4 is in sync', () => cluster.partition('t', 1).isr.includes(4));
    const racing = rereadingNode(cluster, AFTER_BROKERS, () => reassign(cluster, null, 1), includeSettled);
    assert.equal(await codes(cluster, racing.check()), includeSettled ? 'no_spare_replica' : 'min_isr');
  });

  test(`the new replicas of a completed move count during a reread, with ${controller}'s listing`, async () => {
    const cluster = await enteredCluster([2, 1, 3], [2, 1, 4, 5]);
    const racing = rereadingNode(cluster, 3, () => startDestination(cluster), includeSettled);
    assert.equal(await codes(cluster, racing.check()), '');
  });

  test(`the target of a canceled move is no obstacle, with ${controller}'s listing`, async () => {
    const cluster = await enteredCluster([2, 1, 3]);
    await cluster.wait(reassign(cluster, [5, 1], 1));
    const racing = rereadingNode(cluster, 1, () => reassign(cluster, null, 1), includeSettled);
    assert.equal(await codes(cluster, racing.enter(PATIENT)), '');
  });
}

test('a canceled move to the node does not delay its return', async () => {
  const cluster = await enteredCluster([2, 3, 4]);
  cluster.internet.block('n1', 'n2');
  await cluster.wait(reassign(cluster, [2, 3, 1], 1));
  const racing = rereadingNode(cluster, AFTER_BROKERS, () => reassign(cluster, null, 1));
  assert.equal(await codes(cluster, racing.leave({ waitMs: 0 })), '');
});

test('a cancellation that restores a lagging replica counts during a reread', async () => {
  const cluster = await enteredCluster([2, 1, 3], [2, 1, 4, 5]);
  await cluster.wait(isolateFollower(cluster, 3, 1));
  const racing = rereadingNode(cluster, AFTER_BROKERS, () => reassign(cluster, null, 1));
  assert.equal(await codes(cluster, racing.check()), 'min_isr');
});

test('a view that only a broker without a replica reports has the minimum ISR of the others', async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  const racing = rereadingNode(cluster, 4, async () => {
    await reassign(cluster, [2, 3, 1], 1);
    await isolateFollower(cluster, 3, 1);
  });
  assert.equal(await codes(cluster, racing.check()), 'min_isr');
});

test('a partition with two views is reported once', async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  const racing = rereadingNode(cluster, 3, () => reassign(cluster, [2, 1], 1));
  const { obstacles } = await cluster.wait(racing.check());
  assert.match(obstacles[0]?.message ?? '', /^1 partition would be offline/);
});

test("a replica that is removed while the brokers are read does not count, with Kafka's listing", async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  const racing = rereadingNode(cluster, 4, () => reassign(cluster, [2, 1], 1), false);
  assert.equal(await codes(cluster, racing.check()), 'min_isr');
});

test('a follower that only the last broker reports out of sync does not count', async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  const racing = rereadingNode(cluster, 4, () => isolateFollower(cluster, 3, 1));
  assert.equal(await codes(cluster, racing.check()), 'min_isr');
});

test("a move that drops the spare replica counts once it completes, with Kafka's listing", async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  await cluster.wait(reassign(cluster, [5, 1], 1));
  const racing = rereadingNode(cluster, AFTER_BROKERS, () => startDestination(cluster), false);
  assert.equal(await codes(cluster, racing.check()), 'no_spare_replica');
});

test('leadership that only the last broker reports counts', async () => {
  const cluster = await enteredCluster([2, 1, 3]);
  const racing = rereadingNode(cluster, 4, () => reassign(cluster, [1], 1), false);
  assert.match(await codes(cluster, racing.check()), /leader/);
});
