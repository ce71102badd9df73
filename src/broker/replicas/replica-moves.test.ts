import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { Random } from '../../base/random.ts';
import { LogHarness, readAll, type ReadRecord } from '../../log/testing/log-harness.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import type { FollowerCallback } from '../../replication/fetched-records.ts';
import type { Follower } from '../../replication/follower.ts';
import { Partition } from '../../replication/partition.ts';
import { ReplicationQuota } from '../../replication/replication-quota.ts';
import { FakeReplicaHost } from '../../replication/testing/fake-replica-host.ts';
import { ReplicaMoves } from './replica-moves.ts';
import { rounds } from '../../../test/harness/rounds.ts';

/** An empty fetch response. */
const EMPTY_FETCH = { highWatermark: 0, logStartOffset: 0, divergingEpoch: null, records: Buffer.alloc(0) };

/** A follower of broker 2 on a broker with the log directories `/a` and `/b`. */
class FollowerFixture {
  readonly harness: LogHarness;
  readonly partition: Partition;
  readonly moves: ReplicaMoves;
  readonly random: Random;
  readonly quota = new ReplicationQuota(11, 1000);
  readonly #host = new FakeReplicaHost();
  #epoch = 1;
  truncations = 0;
  /** The records that the log should contain. */
  expected: ReadRecord[] = [];

  constructor(seed: number, segmentBytes = 1_500_000, prepare?: (harness: LogHarness) => void) {
    this.random = new Random(seed);
    const config = { segmentBytes };
    this.harness = new LogHarness({
      seed,
      paths: ['/a', '/b'],
      disk: { latency: SSD_LATENCY },
      config,
    }).open();
    prepare?.(this.harness);
    const { manager, clock } = this.harness;
    assert.ok(manager !== null);
    const log = this.harness.log();
    const { topic, partition, topicId } = log;
    const init = { topic, partition, topicId, localId: 1, minInsyncReplicas: 1, host: this.#host };
    this.partition = new Partition(init);
    this.partition.attach(log);
    const replicas = [2, 1];
    this.partition.assign({ leaderId: 2, leaderEpoch: 1000, partitionEpoch: 0, replicas, isr: replicas });
    this.moves = new ReplicaMoves({
      logs: manager,
      clock: clock.forHost(),
      logger: nullLogger,
      find: () => this.partition,
      onMoved: () => undefined,
      quota: this.quota,
    });
  }

  get log(): PartitionLog {
    return this.partition.log as PartitionLog;
  }

  /** Replicates one batch from the leader. Most batches are small; a few are 1 MB. */
  append(): void {
    const sizeBytes = this.random.chance(0.05) ? 1_000_000 : 100 + this.random.below(60_000);
    const records = this.harness.batchOf(sizeBytes);
    const { logEndOffset } = this.log;
    // Set the base offset and the partition leader epoch, as the leader would.
    records.writeBigInt64BE(BigInt(logEndOffset), 0);
    records.writeInt32BE(this.#epoch, 12);
    if (
      this.#withFollower((follower, done) => follower.processResponse({ ...EMPTY_FETCH, records }, 0, done))
    )
      this.expected.push(...readAll(this.log, logEndOffset));
  }

  /** Simulates a new leader that lacks the last records, or whose log starts after all of them. */
  truncate(): void {
    const { logStartOffset, logEndOffset } = this.log;
    const endOffset = logStartOffset + this.random.below(logEndOffset - logStartOffset + 1);
    const isRestart = this.random.chance(0.2);
    const startOffset = logEndOffset + 10;
    const divergingEpoch = { epoch: this.#epoch, endOffset };
    const isApplied = this.#withFollower((follower, done) => {
      if (isRestart)
        follower.handleOffsetOutOfRange({ startOffset, startEpoch: -1, endOffset: startOffset }, done);
      else follower.processResponse({ ...EMPTY_FETCH, divergingEpoch }, 0, done);
    });
    if (!isApplied) return;
    this.#epoch++;
    this.truncations++;
    this.expected = this.expected.filter(({ offset }) => !isRestart && offset < endOffset);
  }

  /** Returns false if the partition has no active follower because its log is being replaced. */
  #withFollower(action: (follower: Follower, done: FollowerCallback) => void): boolean {
    const follower = this.#host.followers.at(-1);
    if (follower === undefined || follower.ended) return false;
    let outcome: ErrorCode | null = null;
    action(follower, (errorCode) => {
      outcome = errorCode;
    });
    assert.ok(this.harness.clock.runUntilTrue(() => outcome !== null));
    assert.equal(outcome, ErrorCode.NONE);
    return true;
  }
}

test('a follower that is truncated during a move has the same records in its new directory', () => {
  let truncations = 0;
  for (let seed = 1; seed <= rounds(45); seed++) {
    const replica = new FollowerFixture(seed);
    const { harness, moves, random } = replica;
    const from = replica.log.directory.path;
    const to = from === '/a' ? '/b' : '/a';
    const hasMoved = (): boolean => replica.log.directory.path === to;
    for (let i = 0; i < 20; i++) replica.append();
    assert.equal(moves.move('t', 0, to), ErrorCode.NONE);
    while (!hasMoved()) {
      harness.clock.runFor(random.below(10) / 10);
      if (replica.truncations < 5 && random.chance(0.7)) replica.truncate();
      else if (random.chance(0.5)) replica.append();
    }
    truncations += replica.truncations;
    replica.append();
    replica.log.checkInvariants();
    assert.deepEqual(readAll(replica.log), replica.expected, `seed ${seed}`);
  }
  assert.ok(truncations > 30, `only ${truncations} truncations`);
});

test('the copy of a large active segment is throttled and does not pause appends', () => {
  const replica = new FollowerFixture(1, 1 << 30);
  const { harness, moves, quota } = replica;
  const batch = harness.batchOf(100_000);
  for (let i = 0; i < 50; i++) harness.produce(replica.log, batch);
  quota.setLimit(100_000);
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(moves.move('t', 0, to), ErrorCode.NONE);
  harness.clock.runFor(20_000);
  assert.notEqual(replica.log.directory.path, to);
  replica.append();
  harness.clock.runFor(60_000);
  assert.deepEqual([replica.log.directory.path, replica.log.logEndOffset], [to, 51]);
});

test('a move does not confirm a last batch with a corrupt epoch', () => {
  const replica = new FollowerFixture(1, 1 << 20, (harness) => {
    const log = harness.log();
    for (let i = 0; i < 2; i++) harness.produce(log, harness.batchOf(100), { leaderEpoch: 1 });
    harness.crash('process');
    const file = harness.disk.open(`${log.path}/00000000000000000000.log`, 'read-write');
    file.write(100 + BatchField.partitionLeaderEpoch + 3, Buffer.of(65));
    file.close();
    harness.open();
  });
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(replica.moves.move('t', 0, to), ErrorCode.NONE);
  replica.harness.clock.runFor(1000);
  assert.equal(replica.log.unconfirmedOffset, 1);
  replica.partition.assign({ leaderId: 1, leaderEpoch: 1001, partitionEpoch: 1, replicas: [2, 1], isr: [1] });
  replica.harness.clock.runFor(1000);
  assert.deepEqual([replica.log.directory.path, replica.log.logEndOffset], [to, 2]);
});

test('a move corrects a corrupt epoch before it copies the batch', () => {
  const replica = new FollowerFixture(1, 1 << 20, (harness) => {
    const log = harness.log();
    for (const leaderEpoch of [1, 2, 2]) harness.produce(log, harness.batchOf(100), { leaderEpoch });
    log.segments[0]?.file.write(100 + BatchField.partitionLeaderEpoch + 3, Buffer.of(1));
    harness.disk.evict();
  });
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(replica.moves.move('t', 0, to), ErrorCode.NONE);
  replica.harness.clock.runFor(1000);
  assert.deepEqual([replica.log.directory.path, replica.log.epochOfOffset(1)], [to, 2]);
});

test('a move keeps the start of an epoch whose first batches were compacted', () => {
  const replica = new FollowerFixture(1, 1 << 20, (harness) => {
    const log = harness.log();
    harness.produce(log, harness.batch(1), { leaderEpoch: 1 });
    log.assignEpoch(2, 1);
    const batch = harness.batch(1);
    assignOffsetAndEpoch(batch, 0, 5, 2);
    harness.produce(log, batch, { origin: 'replica', leaderEpoch: 2 });
  });
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(replica.moves.move('t', 0, to), ErrorCode.NONE);
  replica.harness.clock.runFor(3000);
  assert.deepEqual([replica.log.directory.path, replica.log.epochOfOffset(1)], [to, 2]);
});

test('the copy of a log with rebuilt epochs must also compare them with the leader', () => {
  const replica = new FollowerFixture(1, 1 << 20, (harness) => {
    harness.produce(harness.log(), harness.batch(1), { leaderEpoch: 1 });
    harness.log().corruption.setRebuiltEpochs(true);
  });
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(replica.moves.move('t', 0, to), ErrorCode.NONE);
  replica.harness.clock.runFor(3000);
  assert.deepEqual([replica.log.directory.path, replica.log.corruption.hasRebuiltEpochs], [to, true]);
});

test('an exception while copying abandons the move and resumes appends', (t) => {
  expectErrors(/injected/);
  const replica = new FollowerFixture(1);
  const { harness, moves, log } = replica;
  harness.produce(log, harness.batch(1));
  assert.equal(moves.move('t', 0, log.directory.path === '/a' ? '/b' : '/a'), ErrorCode.NONE);
  t.mock.method(harness.manager?.futures.get('t', 0) as PartitionLog, 'append', () => {
    throw new RangeError('injected');
  });
  harness.clock.runFor(1000);
  assert.equal(harness.manager?.futures.get('t', 0), null);
  replica.append();
  assert.equal(log.logEndOffset, 2);
});

test('a move preserves a log start offset below the offset of the first batch', () => {
  const replica = new FollowerFixture(1);
  const { harness, moves } = replica;
  // As after compaction, or with a compressed legacy wrapper, whose offset is that of its last message.
  harness.produce(replica.log, harness.batch(1, { baseOffset: 5 }), { origin: 'replica' });
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(moves.move('t', 0, to), ErrorCode.NONE);
  assert.ok(harness.clock.runUntilTrue(() => replica.log.directory.path === to));
  assert.deepEqual([replica.log.logStartOffset, replica.log.logEndOffset], [0, 6]);
});

test('a move waits while the source log has unverified gaps', () => {
  const replica = new FollowerFixture(1, undefined, (harness) => {
    harness.produce(harness.log(), harness.batch(1, { baseOffset: 5 }), { origin: 'replica' });
    harness.produce(harness.log(), harness.batch(1, { baseOffset: 6 }), { origin: 'replica' });
    harness.crash('process');
    harness.open();
  });
  const to = replica.log.directory.path === '/a' ? '/b' : '/a';
  assert.equal(replica.moves.move('t', 0, to), ErrorCode.NONE);
  replica.harness.clock.runFor(1000);
  assert.equal(replica.log.refetchOffset, 0);
});

test('a copy that has lost records does not replace the log', () => {
  expectErrors('log.records_missing_in_segment', 'replica.move_failed');
  const replica = new FollowerFixture(1, 1 << 30);
  const { harness, moves, quota, log } = replica;
  for (let i = 0; i < 50; i++) harness.produce(log, harness.batchOf(100_000));
  quota.setLimit(100_000);
  assert.equal(moves.move('t', 0, log.directory.path === '/a' ? '/b' : '/a'), ErrorCode.NONE);
  harness.clock.runFor(5000);
  harness.manager?.futures.get('t', 0)?.segments[0]?.file.write(7, Buffer.of(90));
  log.truncateTo(1, assert.ifError);
  harness.clock.runFor(60_000);
  assert.equal(harness.manager?.futures.get('t', 0), null);
  assert.equal(readAll(replica.log).length, 1);
});
