import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../test/harness/rounds.ts';
import { ErrorCode } from '../base/errors.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { createTopics } from '../controller/controller-harness.test.ts';
import type { RaftApis } from '../raft/raft-api.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { QuorumController } from './quorum-controller.ts';
import { ANYONE, type Member, QuorumOfDrivers } from './quorum-harness.test.ts';

test('three controllers elect a leader, and its changes reach every member, including an observer', () => {
  const quorum = new QuorumOfDrivers(1, 4, 3);
  for (let i = 0; i < 5; i++) quorum.makeTopic(`t${i}`);
  quorum.converge();
  assert.equal(quorum.members.get(4)?.image?.topics.size, 5);
});

test('the quorum survives the loss of its leader, and the old leader discards its uncommitted records', () => {
  for (let seed = 1; seed <= rounds(6); seed++) {
    const quorum = new QuorumOfDrivers(seed, 3);
    quorum.makeTopic('kept');
    const former = quorum.leaderId();
    const { epoch } = quorum.leader as QuorumController;
    quorum.cut.add(former);
    let errorCode: ErrorCode | null = null;
    const lost = createTopics([{ name: 'lost', numPartitions: 1, replicationFactor: 1 }]);
    quorum.leader?.forward(ApiKey.CREATE_TOPICS, 7, lost, ANYONE, (code) => {
      errorCode = code;
    });
    assert.ok(quorum.clock.runUntilTrue(() => errorCode !== null, 60_000));
    assert.equal(errorCode, ErrorCode.NOT_CONTROLLER);
    assert.ok(
      quorum.clock.runUntilTrue(() => quorum.leader !== null && quorum.leader.epoch > epoch, 60_000),
      'the remaining voters must elect a leader',
    );
    quorum.makeTopic('new');
    quorum.cut.clear();
    quorum.converge();
    const names = [...(quorum.members.get(former)?.image?.topics.all() ?? [])].map(({ name }) => name).sort();
    assert.deepEqual(names, ['kept', 'new']);
  }
});

test('a member catches up from a snapshot after a power failure', () => {
  const quorum = new QuorumOfDrivers(3, 3, 3, {
    'metadata.log.max.record.bytes.between.snapshots': '3000',
    'internal.metadata.log.segment.bytes': '4000',
    'metadata.max.retention.bytes': '4000',
  });
  quorum.join();
  const gone = [1, 2, 3].find((id) => id !== quorum.leaderId()) ?? 1;
  quorum.crash(gone);
  for (let i = 0; i < 60; i++) quorum.makeTopic(`topic-${i}`);
  quorum.clock.runFor(120_000);
  quorum.start(gone);
  quorum.converge();
  assert.equal(quorum.members.get(gone)?.image?.topics.size, 60);
  const { disk, directory } = quorum.members.get(gone) as Member;
  const files = [...disk.list(`${directory?.path}/__cluster_metadata-0`)].map(({ name }) => name);
  assert.ok(!files.includes('00000000000000000000.log'), 'the log must restart after the fetched snapshot');
});

test('DescribeQuorum reports the progress of voters and observers, and drops inactive observers', () => {
  const quorum = new QuorumOfDrivers(5, 4, 3);
  for (let i = 0; i < 3; i++) quorum.makeTopic(`t${i}`);
  quorum.converge();
  quorum.clock.runFor(1_000);
  const describe = () => {
    const request = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] };
    let told: RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['responseInput'] | null = null;
    quorum.leader?.quorum.ask(ApiKey.DESCRIBE_QUORUM, 2, request, (_code, answer) => {
      told = answer;
    });
    assert.ok(quorum.clock.runUntilTrue(() => told !== null, 1_000));
    const partition = (told as RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['responseInput'] | null)?.topics?.[0]
      ?.partitions[0];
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
  const seenMs = observer?.lastCaughtUpTimestamp ?? 0;
  assert.ok(seenMs > 0 && Math.abs(seenMs - quorum.clock.wallMs()) < 4_000);

  quorum.cut.add(4);
  quorum.clock.runFor(5_000);
  quorum.makeTopic('later');
  const behind = describe();
  const [late] = behind.observers;
  assert.ok((late?.logEndOffset ?? 0) < behind.highWatermark, 'the isolated observer must lag');
  assert.ok(
    (late?.lastCaughtUpTimestamp ?? 0) < quorum.clock.wallMs() - 4_000,
    'its last caught-up time must be stale',
  );
  quorum.clock.runFor(400_000);
  assert.deepEqual(describe().observers, []);
  quorum.cut.clear();
  quorum.converge();
  quorum.clock.runFor(5_000);
  assert.deepEqual(
    describe().observers.map(({ replicaId }) => replicaId),
    [4],
  );
});

test('an idle leader appends periodic no-op records only if it has followers', () => {
  const quorum = new QuorumOfDrivers(2, 3);
  quorum.makeTopic('quiet');
  quorum.converge();
  const image = quorum.leader?.image;
  const before = quorum.leader?.committedEndOffset ?? 0;
  quorum.clock.runFor(5_000);
  for (const { driver } of quorum.members.values()) {
    const written = (driver?.committedEndOffset ?? 0) - before;
    assert.ok(written >= 8 && written <= 10, `${written} records in 10 intervals`);
  }
  assert.equal(quorum.leader?.image.topics, image?.topics);

  const alone = new QuorumOfDrivers(2, 1);
  alone.makeTopic('quiet');
  const { committedEndOffset } = alone.leader as QuorumController;
  alone.clock.runFor(5_000);
  assert.equal(alone.leader?.committedEndOffset, committedEndOffset);
});

test('a member that fetches a snapshot while replaying its own log continues from the snapshot', () => {
  const quorum = new QuorumOfDrivers(8, 3, 3, {
    'metadata.log.max.record.bytes.between.snapshots': '120000',
    'internal.metadata.log.segment.bytes': '20000',
    'metadata.max.retention.bytes': '20000',
  });
  quorum.makeTopic('first');
  const late = [1, 2, 3].find((id) => id !== quorum.leaderId()) ?? 1;
  quorum.busyMs.set(late, 300);
  for (let i = 0; i < 8; i++) quorum.makeTopic(`early-${i}`, 2_500);
  quorum.clock.runFor(1_200);
  quorum.cut.add(late);
  for (let i = 0; i < 3; i++) quorum.makeTopic(`late-${i}`, 2_500);
  quorum.cut.clear();
  for (let i = 0; i < 8; i++) {
    quorum.join();
    quorum.clock.runFor(2_000);
  }
  quorum.busyMs.clear();
  quorum.converge();
  assert.equal(quorum.members.get(late)?.image?.topics.size, 12);
});

test('a leader that shuts down hands over leadership well within the election timeout', () => {
  for (let seed = 1; seed <= rounds(5); seed++) {
    const quorum = new QuorumOfDrivers(seed, 3);
    quorum.makeTopic('kept');
    quorum.converge();
    const former = quorum.leaderId();
    const { epoch } = quorum.leader as QuorumController;
    const startedMs = quorum.clock.monotonicMs();
    assert.ok(quorum.stop(former) < 500, 'shutdown must wait only until the other voters are notified');
    assert.ok(quorum.clock.runUntilTrue(() => (quorum.leader?.epoch ?? 0) > epoch, 60_000));
    const tookMs = quorum.clock.monotonicMs() - startedMs;
    assert.ok(tookMs < 1_000, `electing a new leader took ${tookMs} ms`);
    quorum.start(former);
    quorum.makeTopic('new');
    quorum.converge();
  }
});

test('a leader shuts down even if the other voters are unreachable', () => {
  const quorum = new QuorumOfDrivers(3, 3);
  quorum.makeTopic('kept');
  const leader = quorum.leaderId();
  for (const id of quorum.members.keys()) if (id !== leader) quorum.crash(id);
  assert.ok(quorum.stop(leader) <= 2_100);
});

test("a restarted member's first image includes everything that the quorum had committed", () => {
  for (const configs of [{}, { 'metadata.log.max.record.bytes.between.snapshots': '3000' }]) {
    const quorum = new QuorumOfDrivers(4, 4, 3, configs);
    for (let i = 0; i < 20; i++) quorum.makeTopic(`early-${i}`);
    quorum.converge();
    const leader = quorum.leaderId();
    const follower = leader === 1 ? 2 : 1;
    quorum.crash(follower);
    quorum.crash(4);
    for (let i = 0; i < 20; i++) quorum.makeTopic(`late-${i}`);
    for (const id of [follower, 4]) quorum.start(id);
    quorum.converge();
    for (const id of [follower, 4]) assert.equal(quorum.members.get(id)?.firstImage?.topics.size, 40);
  }
});

test('after a transient read error, a node resumes from its last published image', () => {
  for (let seed = 1; seed <= rounds(4); seed++) {
    const quorum = new QuorumOfDrivers(seed, 4, 3);
    quorum.makeTopic('first');
    quorum.converge();
    quorum.cut.add(4);
    // Write more than fits in a single read.
    for (let i = 0; i < 20; i++) quorum.makeTopic(`large-${i}`, 500);
    const { disk } = quorum.members.get(4) as Member;
    disk.faults.add({ operation: 'read', code: 'EMFILE', probability: 0.5, times: 3 });
    quorum.cut.clear();
    quorum.converge();
    assert.equal(quorum.members.get(4)?.image?.topics.size, 21);
  }
});
