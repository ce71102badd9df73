import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAcls } from '../../src/client/admin/acls.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import {
  type MaintenanceReport,
  NodeMaintenance,
} from '../../src/client/admin/maintenance/node-maintenance.ts';
import { brokersInMaintenance } from '../../src/controller/balancing/broker-lists.ts';
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../src/protocol/messages/controller-registration.ts';
import { AclOperation } from '../../src/security/authorizer.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { BRIEF, codes, node, PATIENT, SETTINGS } from './node-maintenance.ts';

const STRIPED = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
];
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
