import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAcls } from '../../src/client/admin/acls.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import {
  type MaintenanceReport,
  NodeMaintenance,
} from '../../src/client/admin/maintenance/node-maintenance.ts';
import { METADATA } from '../../src/client/apis.ts';
import { brokersInMaintenance } from '../../src/controller/balancing/broker-lists.ts';
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../src/protocol/messages/controller-registration.ts';
import { sleep } from '../../src/io/sleep.ts';
import { AclOperation } from '../../src/security/authorizer.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { alterReassignments, LIST_REASSIGNMENTS } from '../../src/client/admin/reassignments.ts';

const SETTINGS = { 'min.insync.replicas': '2' };
const STRIPED = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
];
const PATIENT = { waitMs: 100_000 };
const BRIEF = { waitMs: 2_000 };

function node(cluster: VirtualBrokers, id: number, allowsUnavailable = false): NodeMaintenance {
  const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
  return new NodeMaintenance(
    { admin, clock: cluster.clock, bootstrapsFromControllers: false },
    id,
    allowsUnavailable,
  );
}

async function codes(cluster: VirtualBrokers, report: Promise<MaintenanceReport>): Promise<string> {
  return (await cluster.wait(report)).obstacles.map(({ code }) => code).join();
}

for (const [kind, controllers] of Object.entries({
  'combined nodes': [1, 2, 3],
  'dedicated controllers': [7, 8, 9],
}))
  test(`${kind} that enter concurrently restart in turn`, async () => {
    const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers, settings: SETTINGS });
    await cluster.createTopic('t', STRIPED);
    const leaders = (): number[] => STRIPED.map((_, i) => cluster.partition('t', i).leader);
    const producer = cluster.producer();
    const reports: MaintenanceReport[] = [];
    for (const id of controllers)
      void node(cluster, id)
        .enter(PATIENT)
        .then((report) => reports.push(report));
    for (const turn of controllers.keys()) {
      await cluster.runFor(8_000);
      assert.equal(reports.length, turn + 1);
      const { nodeId, obstacles } = reports[turn] ?? assert.fail();
      assert.deepEqual([obstacles, leaders().includes(nodeId)], [[], false]);
      await cluster.stopNode(nodeId);
      for (const partition of STRIPED.keys())
        await cluster.wait(producer.send({ topic: 't', partition, value: 'x' }));
      await cluster.startNode(nodeId);
      assert.equal(await codes(cluster, node(cluster, nodeId).leave(PATIENT)), '');
    }
    await cluster.runFor(500);
    assert.deepEqual([leaders(), brokersInMaintenance(cluster.image)], [[1, 2, 3], []]);
  });

test('a lagging follower delays its own return and the next node, even with the override', async () => {
  const cluster = await VirtualBrokers.start({ ...SETTINGS, 'replica.fetch.max.bytes': '100000' });
  await cluster.createTopic('t', [[2, 1, 3]], { 'follower.replication.throttled.replicas': '*' });
  const throttle = {
    name: 'follower.replication.throttled.rate',
    operation: ConfigOperation.SET,
    value: '100000',
  };
  await cluster.wait(alterConfigs(cluster.admin, [{ type: ResourceType.BROKER, name: '' }], [throttle]));
  assert.equal(await codes(cluster, node(cluster, 2).check()), 'not_in_maintenance');
  assert.equal(await codes(cluster, node(cluster, 2).enter(PATIENT)), '');
  await cluster.stopNode(2);
  const producer = cluster.producer();
  for (let i = 0; i < 40; i++) await cluster.wait(producer.send({ topic: 't', value: 'x'.repeat(90_000) }));
  assert.equal(await codes(cluster, node(cluster, 2).leave(BRIEF)), 'not_running');
  assert.deepEqual(brokersInMaintenance(cluster.image), [2]);
  assert.equal(await codes(cluster, node(cluster, 2).leaveImmediately()), '');

  await cluster.startNode(2);
  assert.equal(await codes(cluster, node(cluster, 2).leave(BRIEF)), 'out_of_sync');
  assert.equal(await codes(cluster, node(cluster, 3, true).enter(BRIEF)), 'min_isr');
  assert.deepEqual(brokersInMaintenance(cluster.image), []);
  assert.equal(await codes(cluster, node(cluster, 3).enter(PATIENT)), '');
  assert.equal(cluster.partition('t').isr.length, 3);
  assert.equal(await codes(cluster, node(cluster, 2).leave(BRIEF)), '');
  assert.equal(cluster.partition('t').leader, 2);
});

test('a node that has just stopped does not count, although it is still in the ISR', async () => {
  const settings = { ...SETTINGS, 'controlled.shutdown.enable': 'false' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers: [1, 2, 3], settings });
  await cluster.createTopic('t', STRIPED);
  const { id } = await cluster.activeController();
  assert.equal(await codes(cluster, node(cluster, id).enter(PATIENT)), '');
  await cluster.stopNode((id % 3) + 1);
  assert.equal(await codes(cluster, node(cluster, id).check()), 'min_isr,quorum');
  assert.equal(cluster.partition('t').isr.length, 3);
});

test('a node without a spare is rejected immediately, and one with a hidden topic even with the override', async () => {
  const cluster = await VirtualBrokers.start({
    ...SETTINGS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  });
  await cluster.createTopic('single', [[1]]);
  await cluster.createTopic('pair', [[2, 3]]);
  for (const [id, code] of [
    [1, 'no_spare_replica'],
    [2, 'no_spare_replica'],
    [9, 'no_spare_voter'],
  ] as const) {
    const rejected = node(cluster, id).enter(PATIENT);
    assert.ok((await cluster.timed(rejected)) < 2_000);
    assert.equal(await codes(cluster, rejected), code);
    assert.ok(!brokersInMaintenance(cluster.image).includes(id));
    const { obstacles, warnings } = await cluster.wait(node(cluster, id, true).enter(PATIENT));
    assert.deepEqual([obstacles, warnings.length], [[], 1]);
  }
  const topic = { resourceType: 2, resourceName: 'single', patternType: 3 };
  const acl = { ...topic, principal: 'User:*', host: '*', operation: AclOperation.ALL };
  await cluster.wait(createAcls(cluster.admin, [{ ...acl, permission: 'deny' }]));
  const { obstacles } = await cluster.wait(node(cluster, 1, true).enter(PATIENT));
  assert.match(obstacles[0]?.message ?? '', /requires Describe on all topics/);
  assert.deepEqual(brokersInMaintenance(cluster.image), [1, 2, 9]);
  await assert.rejects(cluster.wait(node(cluster, 5).enter(PATIENT)), /no node 5/);
});

test("a broker without the client's listener passes for neither a dedicated controller nor an offline leader", async () => {
  const external = {
    listeners: 'PLAINTEXT://n1:9092,EXTERNAL://n1:9095',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
  };
  const cluster = await VirtualBrokers.startWith({
    brokers: [1, 2],
    controllers: [9],
    nodeSettings: (id) => (id === 1 ? external : {}),
  });
  await cluster.createTopic('t', [[2, 1]]);
  cluster.clientOptions.bootstrap = ['n1:9095'];
  const { obstacles } = await cluster.wait(node(cluster, 2).enter(BRIEF));
  assert.match(obstacles[0]?.message ?? '', /it is fenced or lacks this listener/);
  const left = await cluster.wait(node(cluster, 1).leave(BRIEF));
  assert.match(left.obstacles[0]?.message ?? '', /a leader lacks this listener/);
});

test('a node that waits for a broken one does not block its restart', async () => {
  const cluster = await VirtualBrokers.start(SETTINGS);
  await cluster.createTopic('t', STRIPED);
  assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
  const waiting = node(cluster, 2).enter(PATIENT);
  await cluster.waitUntil('node 2 is queued', () => brokersInMaintenance(cluster.image).includes(2));
  await cluster.stopNode(1);
  await cluster.wait(node(cluster, 1).leaveImmediately());
  assert.equal(await codes(cluster, node(cluster, 1).enter({ waitMs: 15_000 })), '');
  await cluster.wait(node(cluster, 1).leaveImmediately());
  await cluster.runFor(3_000);
  assert.deepEqual(brokersInMaintenance(cluster.image), [], 'node 2 must not queue again yet');
  await cluster.startNode(1);
  assert.equal(await codes(cluster, waiting), '');
});

test('an interrupted entry fails even if its last check passes', async () => {
  const cluster = await VirtualBrokers.start(SETTINGS);
  const interrupt = new AbortController();
  const entered = node(cluster, 1).enter({ ...PATIENT, signal: interrupt.signal });
  await cluster.waitUntil('node 1 is listed', () => brokersInMaintenance(cluster.image).includes(1));
  interrupt.abort();
  assert.equal(await codes(cluster, entered), 'interrupted');
  assert.deepEqual(brokersInMaintenance(cluster.image), []);
});

test('topics that are deleted during the check do not fail it', async () => {
  const cluster = await VirtualBrokers.start(SETTINGS);
  const names = Array.from({ length: 15 }, (_, i) => `t${i}`);
  for (const name of names) await cluster.createTopic(name, [[2, 3, 1]]);
  assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
  const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
  const contact = admin.contact.bind(admin);
  admin.contact = async (...request) => {
    const response = await contact(...request);
    await cluster.admin.deleteTopics([names.pop() ?? assert.fail()]);
    await new Promise<void>((resolve) => cluster.clock.schedule(cluster.nowMs + 100, resolve));
    return response;
  };
  const client = { admin, clock: cluster.clock, bootstrapsFromControllers: false };
  assert.equal(await codes(cluster, new NodeMaintenance(client, 1).check()), '');
});

test('a voter that registers like a Kafka controller causes a warning', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [7, 8, 9] });
  assert.deepEqual((await cluster.wait(node(cluster, 1).enter(PATIENT))).warnings, []);
  const { id } = await cluster.activeController();
  const controllerId = id === 7 ? 8 : 7;
  await cluster.stopNode(controllerId);
  const client = await cluster.connect(id, 9093);
  const api = { request: ControllerRegistrationRequest, response: ControllerRegistrationResponse };
  const features = [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 100 }];
  const identity = { controllerId, incarnationId: 'a2Fma2EtY29udHJvbGxlcg' };
  await cluster.wait(client.call(api, 0, { ...identity, features, listeners: [], zkMigrationReady: false }));
  assert.deepEqual((await cluster.wait(node(cluster, 1).check())).warnings, [
    `voter ${controllerId} runs Kafka or an earlier release, and ignores maintenance if it becomes active`,
  ]);
});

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
 */
function racingNode(
  cluster: VirtualBrokers,
  id: number,
  change: (count: number) => unknown,
  includeSettled = true,
) {
  const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
  const send = admin.requestController.bind(admin);
  let count = 0;
  admin.requestController = async (call, buildRequest, errorOf) => {
    if (call.name !== LIST_REASSIGNMENTS.name) return await send(call, buildRequest, errorOf);
    if ((buildRequest(0) as { topics: unknown }).topics !== null) await change(count++);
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

for (const [controller, includeSettled] of [
  ['Odradek', true],
  ['Kafka', false],
] as const) {
  test(`a cancellation during the check counts, with ${controller}'s listing`, async () => {
    const cluster = await clusterWith([[2, 1]]);
    await cluster.wait(reassign(cluster, [2, 1, 3, 5]));
    assert.equal(await codes(cluster, node(cluster, 1).enter(PATIENT)), '');
    const racing = racingNode(cluster, 1, (count) => count === 0 && reassign(cluster, null), includeSettled);
    assert.equal(await codes(cluster, racing.check()), 'no_spare_replica');
  });

  test(`moves that keep completing do not delay maintenance, with ${controller}'s listing`, async () => {
    const cluster = await clusterWith(Array.from({ length: 10 }, () => [2, 1, 3]));
    for (let i = 0; i < 10; i++) await cluster.wait(reassign(cluster, [2, 1, 5], i));
    let next = 0;
    const racing = racingNode(cluster, 1, () => completeMove(cluster, [2, 1, 4], next++), includeSettled);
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

for (const [outcome, expected] of [
  ['is no obstacle', []],
  ['counts if the new replica leaves the ISR', ['1 partition would be below']],
] as const)
  test(`a move that completes while the brokers are reread ${outcome}`, async () => {
    const cluster = await clusterWith([
      [3, 1, 2],
      [2, 1, 3],
    ]);
    await cluster.wait(reassign(cluster, [2, 1, 5], 1));
    assert.equal(await codes(cluster, node(cluster, 1).enter(BRIEF)), '');
    const admin = new Admin(cluster.clientPorts, cluster.clientOptions);
    const contact = admin.contact.bind(admin);
    const changes = [
      () => reassign(cluster, [3, 2, 1]),
      async () => {
        await completeMove(cluster, [2, 1, 4], 1);
        if (expected.length > 0) await isolateFollower(cluster, 4, 1);
        await sleep(cluster.clock, 600);
      },
    ];
    admin.contact = async (id, call, ...rest) => {
      if (id === 3 && call.name === METADATA.name) await changes.shift()?.();
      return await contact(id, call, ...rest);
    };
    const client = { admin, clock: cluster.clock, bootstrapsFromControllers: false };
    const { obstacles } = await cluster.wait(new NodeMaintenance(client, 1).check());
    assert.deepEqual([obstacles.map(({ message }) => message.split(' min.')[0]), changes], [expected, []]);
  });

/** Cuts a follower off from its leader, and waits until it leaves the ISR. */
async function isolateFollower(cluster: VirtualBrokers, id: number, partition: number) {
  cluster.internet.block(`n${id}`, `n${cluster.partition('t', partition).leader}`);
  await cluster.producer().send({ topic: 't', partition, value: 'x' });
  while (cluster.partition('t', partition).isr.includes(id)) await sleep(cluster.clock, 100);
}
