import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { rounds } from '../../test/harness/rounds.ts';
import { ErrorCode } from '../base/errors.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { createTopics } from '../controller/testing/controller-harness.ts';
import type { RaftApis } from '../raft/raft-api.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { QuorumController } from './quorum-controller.ts';
import { CREATE_TOPICS_VERSION } from './testing/controller-machine.ts';
import { ANONYMOUS, type Member, QuorumHarness } from './testing/quorum-harness.ts';

test('three controllers elect a leader, and its changes reach every member, including an observer', () => {
  const quorum = new QuorumHarness(1, 4, 3);
  for (let i = 0; i < 5; i++) quorum.createTopic(`t${i}`);
  quorum.converge();
  assert.equal(quorum.members.get(4)?.image?.topics.size, 5);
});

test('the quorum survives the loss of its leader, and the old leader discards its uncommitted records', () => {
  for (let seed = 1; seed <= rounds(6); seed++) {
    const quorum = new QuorumHarness(seed, 3);
    quorum.createTopic('kept');
    const oldLeaderId = quorum.leaderId();
    const { epoch } = quorum.leader as QuorumController;
    quorum.isolated.add(oldLeaderId);
    let errorCode: ErrorCode | null = null;
    const lost = createTopics([{ name: 'lost', numPartitions: 1, replicationFactor: 1 }]);
    quorum.leader?.forward(ApiKey.CREATE_TOPICS, CREATE_TOPICS_VERSION, lost, ANONYMOUS, (code) => {
      errorCode = code;
    });
    assert.ok(quorum.clock.runUntilTrue(() => errorCode !== null, 60_000));
    assert.equal(errorCode, ErrorCode.NOT_CONTROLLER);
    assert.ok(
      quorum.clock.runUntilTrue(() => quorum.leader !== null && quorum.leader.epoch > epoch, 60_000),
      'the remaining voters must elect a leader',
    );
    quorum.createTopic('new');
    quorum.isolated.clear();
    quorum.converge();
    const names = [...(quorum.members.get(oldLeaderId)?.image?.topics.all() ?? [])]
      .map(({ name }) => name)
      .sort();
    assert.deepEqual(names, ['kept', 'new']);
  }
});

test('a member catches up from a snapshot after a power failure', () => {
  const quorum = new QuorumHarness(3, 3, 3, {
    'metadata.log.max.record.bytes.between.snapshots': '3000',
    'internal.metadata.log.segment.bytes': '4000',
    'metadata.max.retention.bytes': '4000',
  });
  quorum.joinBroker();
  const crashedId = [1, 2, 3].find((id) => id !== quorum.leaderId()) ?? 1;
  quorum.crash(crashedId);
  for (let i = 0; i < 60; i++) quorum.createTopic(`topic-${i}`);
  quorum.clock.runFor(120_000);
  quorum.start(crashedId);
  quorum.converge();
  assert.equal(quorum.members.get(crashedId)?.image?.topics.size, 60);
  const { disk, directory } = quorum.members.get(crashedId) as Member;
  const files = [...disk.list(`${directory?.path}/__cluster_metadata-0`)].map(({ name }) => name);
  assert.ok(!files.includes('00000000000000000000.log'), 'the log must restart after the fetched snapshot');
});

test('DescribeQuorum reports the progress of voters and observers, and drops inactive observers', () => {
  const quorum = new QuorumHarness(5, 4, 3);
  for (let i = 0; i < 3; i++) quorum.createTopic(`t${i}`);
  quorum.converge();
  quorum.clock.runFor(1_000);
  const describe = () => {
    const request = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] };
    let response: RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['responseInput'] | null = null;
    quorum.leader?.quorum.send(ApiKey.DESCRIBE_QUORUM, 2, request, (_code, body) => {
      response = body;
    });
    assert.ok(quorum.clock.runUntilTrue(() => response !== null, 1_000));
    const partition = (response as RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['responseInput'] | null)
      ?.topics?.[0]?.partitions[0];
    assert.ok(partition !== undefined);
    return partition;
  };
  const caughtUp = describe();
  assert.deepEqual(new Set(caughtUp.currentVoters.map(({ replicaId }) => replicaId)), new Set([1, 2, 3]));
  const [observer] = caughtUp.observers;
  assert.equal(observer?.replicaId, 4);
  assert.equal(
    observer?.logEndOffset,
    caughtUp.currentVoters.find(({ replicaId }) => replicaId === caughtUp.leaderId)?.logEndOffset,
  );
  assert.notEqual(observer?.replicaDirectoryId, ZERO_UUID, 'an observer must report its directory id');
  const caughtUpMs = observer?.lastCaughtUpTimestamp ?? 0;
  assert.ok(caughtUpMs > 0 && Math.abs(caughtUpMs - quorum.clock.wallMs()) < 4_000);

  quorum.isolated.add(4);
  quorum.clock.runFor(5_000);
  quorum.createTopic('later');
  const lagging = describe();
  const [laggard] = lagging.observers;
  assert.ok((laggard?.logEndOffset ?? 0) < lagging.highWatermark, 'the isolated observer must lag');
  assert.ok(
    (laggard?.lastCaughtUpTimestamp ?? 0) < quorum.clock.wallMs() - 4_000,
    'its last caught-up time must be stale',
  );
  quorum.clock.runFor(400_000);
  assert.deepEqual(describe().observers, []);
  quorum.isolated.clear();
  quorum.converge();
  quorum.clock.runFor(5_000);
  assert.deepEqual(
    describe().observers.map(({ replicaId }) => replicaId),
    [4],
  );
});

test('an idle leader appends periodic no-op records only if it has followers', () => {
  const quorum = new QuorumHarness(2, 3);
  quorum.createTopic('quiet');
  quorum.converge();
  const image = quorum.leader?.image;
  const before = quorum.leader?.committedEndOffset ?? 0;
  quorum.clock.runFor(5_000);
  for (const { controller } of quorum.members.values()) {
    const written = (controller?.committedEndOffset ?? 0) - before;
    assert.ok(written >= 8 && written <= 10, `${written} records in 10 intervals`);
  }
  assert.equal(quorum.leader?.image.topics, image?.topics);

  const single = new QuorumHarness(2, 1);
  single.createTopic('quiet');
  const { committedEndOffset } = single.leader as QuorumController;
  single.clock.runFor(5_000);
  assert.equal(single.leader?.committedEndOffset, committedEndOffset);
});

test('a sole controller appends no-op records once an observer arrives after its last append', () => {
  const quorum = new QuorumHarness(2, 2, 1);
  quorum.isolated.add(2);
  quorum.createTopic('quiet');
  quorum.clock.runFor(2_000);
  const before = quorum.leader?.committedEndOffset ?? 0;
  quorum.isolated.clear();
  quorum.clock.runFor(5_000);
  assert.ok((quorum.leader?.committedEndOffset ?? 0) >= before + 5);
});

test('a member that fetches a snapshot while replaying its own log continues from the snapshot', () => {
  const quorum = new QuorumHarness(8, 3, 3, {
    'metadata.log.max.record.bytes.between.snapshots': '120000',
    'internal.metadata.log.segment.bytes': '20000',
    'metadata.max.retention.bytes': '20000',
  });
  quorum.createTopic('first');
  const laggard = [1, 2, 3].find((id) => id !== quorum.leaderId()) ?? 1;
  quorum.loopDelayMs.set(laggard, 300);
  for (let i = 0; i < 8; i++) quorum.createTopic(`early-${i}`, 2_500);
  quorum.clock.runFor(1_200);
  quorum.isolated.add(laggard);
  for (let i = 0; i < 3; i++) quorum.createTopic(`late-${i}`, 2_500);
  quorum.isolated.clear();
  for (let i = 0; i < 8; i++) {
    quorum.joinBroker();
    quorum.clock.runFor(2_000);
  }
  quorum.loopDelayMs.clear();
  quorum.converge();
  assert.equal(quorum.members.get(laggard)?.image?.topics.size, 12);
});

test('a leader that shuts down hands over leadership well within the election timeout', () => {
  for (let seed = 1; seed <= rounds(5); seed++) {
    const quorum = new QuorumHarness(seed, 3);
    quorum.createTopic('kept');
    quorum.converge();
    const oldLeaderId = quorum.leaderId();
    const { epoch } = quorum.leader as QuorumController;
    const startedMs = quorum.clock.monotonicMs();
    assert.ok(quorum.stop(oldLeaderId) < 500, 'shutdown must wait only until the other voters are notified');
    assert.ok(quorum.clock.runUntilTrue(() => (quorum.leader?.epoch ?? 0) > epoch, 60_000));
    const elapsedMs = quorum.clock.monotonicMs() - startedMs;
    assert.ok(elapsedMs < 1_000, `electing a new leader took ${elapsedMs} ms`);
    quorum.start(oldLeaderId);
    quorum.createTopic('new');
    quorum.converge();
  }
});

test('a leader shuts down even if the other voters are unreachable', () => {
  const quorum = new QuorumHarness(3, 3);
  quorum.createTopic('kept');
  const leader = quorum.leaderId();
  for (const id of quorum.members.keys()) if (id !== leader) quorum.crash(id);
  assert.ok(quorum.stop(leader) <= 2_100);
});

test("a restarted member's first image includes everything that the quorum had committed", () => {
  for (const configs of [{}, { 'metadata.log.max.record.bytes.between.snapshots': '3000' }]) {
    const quorum = new QuorumHarness(4, 4, 3, configs);
    for (let i = 0; i < 20; i++) quorum.createTopic(`early-${i}`);
    quorum.converge();
    const leader = quorum.leaderId();
    const follower = leader === 1 ? 2 : 1;
    quorum.crash(follower);
    quorum.crash(4);
    for (let i = 0; i < 20; i++) quorum.createTopic(`late-${i}`);
    for (const id of [follower, 4]) quorum.start(id);
    quorum.converge();
    for (const id of [follower, 4]) assert.equal(quorum.members.get(id)?.firstImage?.topics.size, 40);
  }
});

test('after a transient read error, a node resumes from its last published image', () => {
  expectErrors({ event: 'log.read_failed', matching: /EMFILE/ });
  for (let seed = 1; seed <= rounds(4); seed++) {
    const quorum = new QuorumHarness(seed, 4, 3);
    quorum.createTopic('first');
    quorum.converge();
    quorum.isolated.add(4);
    // Write more than fits in a single read.
    for (let i = 0; i < 20; i++) quorum.createTopic(`large-${i}`, 500);
    const { disk } = quorum.members.get(4) as Member;
    disk.faults.add({ operation: 'read', code: 'EMFILE', probability: 0.5, times: 3 });
    quorum.isolated.clear();
    quorum.converge();
    assert.equal(quorum.members.get(4)?.image?.topics.size, 21);
  }
});

test('a controller goes offline if a Raft effect throws inside a request handler', () => {
  expectErrors(/unexpected error in the Raft client/);
  const quorum = new QuorumHarness(1, 3);
  quorum.createTopic('before');
  const leader = quorum.members.get(quorum.leaderId()) as Member;
  const { controller, requestHandler } = leader;
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const request = { apiKey: ApiKey.DESCRIBE_QUORUM, apiVersion: 2, body: { topics } };
  const respond = () => {
    throw new Error('cannot respond');
  };
  assert.throws(() => requestHandler?.(request, respond), /cannot respond/);
  assert.equal(controller?.state, 'offline');
  assert.match(leader.failure?.message ?? '', /unexpected error in the Raft client/);
  assert.ok(quorum.clock.runUntilTrue(() => quorum.leader !== null, 60_000));
  quorum.createTopic('after');
});

test('a controller that cannot end its leadership reports a fatal error and can be closed', (t) => {
  expectErrors(/unexpected error in the Raft client/);
  const quorum = new QuorumHarness(1, 3);
  quorum.createTopic('before');
  const leaderId = quorum.leaderId();
  const leader = quorum.members.get(leaderId) as Member;
  t.mock.method((leader.controller as QuorumController).commitLatency, 'abandon', () => {
    throw new Error('cannot roll back');
  });
  quorum.isolated.add(leaderId);
  assert.throws(() => quorum.clock.runUntilTrue(() => false, 60_000), /cannot roll back/);
  assert.equal(leader.failure?.code, 'INTERNAL');
  assert.ok(quorum.stop(leaderId) < 1_000);
});

test('UpdateRaftVoter rejects endpoints that are too large to store', () => {
  const quorum = new QuorumHarness(1, 3);
  quorum.createTopic('committed');
  const { requestHandler } = quorum.members.get(quorum.leaderId()) as Member;
  const update = (hosts: string[]) => {
    const body = {
      clusterId: null,
      currentLeaderEpoch: (quorum.leader as QuorumController).epoch,
      voterId: 2,
      voterDirectoryId: 'AAAAAAAAAAAAAAAAAAAAZw',
      listeners: hosts.map((host, i) => ({ name: i === 0 ? 'CONTROLLER' : `L${i}`, host, port: 9093 })),
      kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
    };
    let errorCode: number | undefined;
    requestHandler?.({ apiKey: ApiKey.UPDATE_RAFT_VOTER, apiVersion: 0, body }, (response) => {
      errorCode = response?.errorCode;
    });
    return errorCode;
  };
  const longestHost = 'h'.repeat(32_748);
  assert.equal(update([`${longestHost}h`]), ErrorCode.INVALID_REQUEST);
  assert.equal(update([longestHost]), ErrorCode.NONE);
  assert.equal(update(Array.from({ length: 320 }, () => 'h'.repeat(1000))), ErrorCode.INVALID_REQUEST);
  assert.equal(update(['node2', 'h'.repeat(253)]), ErrorCode.NONE);
});
