import assert from 'node:assert/strict';
import { test } from 'node:test';
import { virtualSecurityPorts } from '../../../sim/virtual/secrets.ts';
import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import { finishSteps } from '../../../src/base/steps.ts';
import { METADATA_TOPIC_ID } from '../../../src/base/uuid.ts';
import { createAcls } from '../../../src/client/admin/acls.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { changeMirror, describeMirrors } from '../../../src/client/admin/mirror-admin.ts';
import { defineCall } from '../../../src/client/apis.ts';
import { mirrorCall, responseItems } from '../../../src/client/mirror-calls.ts';
import { registration } from '../../../src/controller/testing/controller-harness.ts';
import {
  MirrorCommandRequest,
  MirrorCommandResponse,
  MirrorReadRequest,
  MirrorReadResponse,
} from '../../../src/protocol/extensions/mirror-messages.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../../src/protocol/messages/add-raft-voter.ts';
import {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../../src/protocol/messages/broker-registration.ts';
import type { MirrorRequest } from '../../../src/protocol/mirrors/mirror-requests.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../src/security/authorizer.ts';
import { clientSecurity } from '../../../src/security/client-security.ts';
import type { VirtualBrokers } from '../../harness/cluster/virtual-brokers.ts';
import { startPair } from '../mirror-fixture.ts';

const READ = defineCall(MirrorReadRequest, MirrorReadResponse);
const COMMAND = defineCall(MirrorCommandRequest, MirrorCommandResponse);
const ADD_VOTER = defineCall(AddRaftVoterRequest, AddRaftVoterResponse);
const REGISTER = defineCall(BrokerRegistrationRequest, BrokerRegistrationResponse);
const PAUSE = { type: 'pause', mirror: 'm', topics: null } as const;

/** Each user is named after the only operation that it has on the cluster. */
const USERS = ['ALTER_CONFIGS', 'DESCRIBE', 'ALTER', 'CLUSTER_ACTION'] as const;
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const JAAS = `${PLAIN} username=node password=pw ${['node', ...USERS].map((user) => `user_${user}=pw`).join(' ')};`;
const SECURED = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'inter.broker.listener.name': 'SASL',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl.plain.sasl.jaas.config': JAAS,
  'listener.name.controller.plain.sasl.jaas.config': JAAS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:node;User:ANONYMOUS',
};

/** The destination's brokers authenticate as the user CLUSTER_ACTION. */
async function startSecuredPair() {
  const pair = await startPair(
    {},
    {
      brokers: [11, 12],
      settings: SECURED,
      nodeSettings: (id) => (id === 19 ? {} : { listeners: `PLAINTEXT://n${id}:9092,SASL://n${id}:9094` }),
    },
  );
  const cluster = pair.destination;
  const grant = {
    resourceType: ResourceType.CLUSTER,
    resourceName: CLUSTER_RESOURCE,
    patternType: 3,
    host: '*',
    permission: 'allow',
  } as const;
  await cluster.wait(
    createAcls(
      cluster.admin,
      USERS.map((user) => ({ ...grant, principal: `User:${user}`, operation: AclOperation[user] })),
    ),
  );
  for (const id of [11, 12]) {
    await cluster.stopNode(id);
    for (const listener of ['sasl', 'controller'])
      cluster.node(id).settings[`listener.name.${listener}.plain.sasl.jaas.config`] = JAAS.replace(
        '=node',
        '=CLUSTER_ACTION',
      );
    await cluster.startNode(id);
  }
  return pair;
}

function adminOf(cluster: VirtualBrokers, user: string, address: string) {
  const properties = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `${PLAIN} username=${user} password=pw;`,
  };
  const security = clientSecurity(
    { ...virtualSecurityPorts(cluster.clock, user), clock: cluster.clock },
    new Map(Object.entries(properties)),
    () => undefined,
  );
  return new Admin(cluster.clientPorts, { bootstrap: [address], security });
}

test('Alter suffices to mark more copies as verified than fit in one request', async () => {
  const pair = await startSecuredPair();
  await pair.create();
  const copy = {
    topic: 't'.repeat(249),
    topicId: METADATA_TOPIC_ID,
    unverifiedMs: pair.source.clock.wallMs(),
  };
  const copies = Array.from({ length: 4000 }, (_, partition) => ({ ...copy, partition }));
  const admin = adminOf(pair.destination, 'ALTER', 'n11:9094');
  await pair.destination.wait(changeMirror(admin, { type: 'mark-verified', mirror: 'm', copies }));
});

test('each request needs its cluster operation, and brokers need only ClusterAction', async () => {
  const pair = await startSecuredPair();
  const { source, destination: cluster } = pair;
  await source.createTopic('t', [[1], [1]]);
  await pair.create();
  const { salt } = await pair.catchUp();
  await pair.cutOver('promote');

  const allowedUsers = async (address: string, send: (admin: Admin) => Promise<number | undefined>) => {
    const allowed: string[] = [];
    for (const user of USERS) {
      const code = await cluster.wait(send(adminOf(cluster, user, address)));
      if (code === ErrorCode.NONE) allowed.push(user);
      else assert.equal(errorName(code ?? -1), 'CLUSTER_AUTHORIZATION_FAILED');
    }
    return allowed.join();
  };
  const copy = { mirror: 'm', salt, topics: [], isPreview: false, groups: [], clampedShards: [] };
  const cutover = { mirror: 'm', mode: 'failover', topics: null, isPreview: false } as const;
  // Alter implies Describe.
  const cases: [MirrorRequest, string][] = [
    [{ type: 'state', mirror: null }, 'DESCRIBE,ALTER'],
    [{ type: 'syncs' }, 'DESCRIBE,ALTER'],
    [{ type: 'progress', mirror: 'm' }, 'DESCRIBE,ALTER,CLUSTER_ACTION'],
    [{ type: 'end-offsets', topic: 't' }, 'CLUSTER_ACTION'],
    [{ type: 'copy-offsets', copy }, 'CLUSTER_ACTION'],
    [{ type: 'cut-over', cutover }, 'ALTER'],
    [{ type: 'cut-over', cutover: { ...cutover, isPreview: true } }, 'ALTER'],
    [{ type: 'change', command: PAUSE }, 'ALTER'],
    [{ type: 'change', command: { type: 'mark-verified', mirror: 'm', copies: [] } }, 'ALTER'],
  ];
  for (const [request, expected] of cases) {
    const send = async (admin: Admin) =>
      (await admin.request(mirrorCall(request), () => null)).mirrorResult?.errorCode;
    assert.equal(await allowedUsers('n11:9094', send), expected, request.type);
  }
  const body = { brokerId: -1, directories: [], mirrorCommand: Buffer.from(JSON.stringify(PAUSE)) };
  assert.equal(
    await allowedUsers('n19:9093', async (admin) => (await admin.request(COMMAND, () => body)).errorCode),
    'CLUSTER_ACTION',
  );
});

test('invalid requests and unusable sources are rejected with the reason', async () => {
  const pair = await startPair();
  const { source, destination: cluster } = pair;
  const read = (mirrorRequest: Buffer | null) =>
    cluster.wait(cluster.admin.request(READ, () => ({ topics: [], mirrorRequest })));
  for (const [request, expected] of [
    [5, /not a JSON object/],
    [{ type: 'change', command: PAUSE }, /cannot carry a change/],
    [{ type: 'change', command: { type: 'set-acls', mirror: 'm', salt: 0, acls: [] } }, /command\.type/],
  ] as const)
    assert.match(
      (await read(Buffer.from(JSON.stringify(request)))).mirrorResult?.errorMessage ?? '',
      expected,
    );
  const untagged = await read(null);
  assert.throws(() => finishSteps(responseItems({ type: 'syncs' }, untagged)), /does not support mirrors/);

  const notFound = { errorCode: ErrorCode.RESOURCE_NOT_FOUND };
  await assert.rejects(pair.describe(), notFound);
  await assert.rejects(pair.requestCutover('failover'), notFound);
  await assert.rejects(pair.change({ type: 'delete', mirror: 'm', deletesTopics: true }), notFound);
  await assert.rejects(pair.create({ 'bootstrap.servers': 'n11:9092' }), /cannot mirror itself/);
  const settings = { 'bootstrap.servers': 'n1:9092' };
  await assert.rejects(
    pair.change({ type: 'create', mirror: 'm', sourceClusterId: 'x', settings }),
    /x was expected/,
  );
  source.node(1).freeze();
  await assert.rejects(pair.create(), /cannot read the source/);
  assert.deepEqual(await cluster.wait(describeMirrors(cluster.admin, null)), []);
});

test('a description survives an unresponsive broker, and a command the loss of the controller', async () => {
  const pair = await startPair({}, { brokers: [11, 12, 13], controllers: [11, 12, 13] });
  const { source, destination: cluster } = pair;
  await source.createTopic('t', [[1], [1], [1]]);
  await pair.create();
  await pair.catchUp();
  const controller = await cluster.activeController();
  const expected = [0, 1, 2].map((index) => cluster.partition('t', index).leader !== controller.id);
  const admin = new Admin(cluster.clientPorts, {
    bootstrap: [controller.id === 11 ? 'n12:9092' : 'n11:9092'],
  });
  controller.freeze();
  const [mirror] = await cluster.wait(describeMirrors(admin, 'm'), 5000);
  assert.deepEqual(
    mirror?.topics[0]?.partitions.map(({ progress }) => progress !== null),
    expected,
  );
  controller.thaw();
  (await cluster.activeController()).kill();
  await pair.pause();
  assert.ok((await pair.describe()).isPaused);
});

test('a mirror survives snapshots, and keeps out nodes that do not support it', async () => {
  const pair = await startPair(
    {},
    { settings: { 'metadata.log.max.record.bytes.between.snapshots': '500' } },
  );
  const { source, destination: cluster } = pair;
  await source.createTopic('t', [[1]]);
  await pair.create();
  const before = await pair.catchUp();
  await cluster.runFor(20_000);
  await cluster.stop();
  assert.ok(cluster.node(19).log.some(({ event }) => event === 'metadata.snapshot_written'));
  await cluster.startAll();
  assert.equal((await pair.catchUp()).topics[0]?.attachedMs, before.topics[0]?.attachedMs);

  const { clusterId } = await cluster.wait(cluster.admin.describeCluster());
  const controller = new Admin(cluster.clientPorts, { bootstrap: ['n19:9093'] });
  await cluster.wait(
    controller.request(REGISTER, () => ({ ...registration(12), clusterId: clusterId ?? '' })),
  );
  assert.ok(cluster.node(19).loggedEvents('warn').includes('mirror.node_rejected'));
  const voter = {
    clusterId,
    timeoutMs: 1000,
    voterId: 18,
    voterDirectoryId: METADATA_TOPIC_ID,
    listeners: [],
  };
  const { errorMessage } = await cluster.wait(controller.request(ADD_VOTER, () => voter));
  assert.match(errorMessage ?? '', /Node 18 has not registered support for mirrors/);
});
