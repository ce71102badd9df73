import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../../log/cleaner/log-cleaner.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { LogHarness, readAll, TOPIC_ID } from '../../log/testing/log-harness.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { Partition } from '../../replication/partition.ts';
import { ReplicationQuota } from '../../replication/replication-quota.ts';
import { FakeReplicaHost } from '../../replication/testing/fake-replica-host.ts';
import { ReplicaMoves } from './replica-moves.ts';

const LATENCY = { appendMs: [1, 1], flushMs: [2, 2], flushDirectoryMs: [2, 2], inlineAppends: 0 } as const;
const NEW_TOPIC_ID = 'AgIDBAUGBwgJCgsMDQ4PEA';
/** Longer than the delay before a `-delete` directory is removed. */
const DELETION_MS = 120_000;

/** The only replica of a partition with five records, in `/a` on a broker that also has `/b` and `/c`. */
class LeaderFixture {
  readonly harness = Object.assign(
    new LogHarness({ paths: ['/a', '/b', '/c'], disk: { latency: LATENCY } }),
    {
      managerOptions: { cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 10 } },
    },
  ).open();
  readonly log = this.create(TOPIC_ID, '/a');
  partition: Partition;
  readonly quota = new ReplicationQuota(11, 1000);
  readonly moves = new ReplicaMoves({
    logs: this.manager,
    clock: this.harness.clock.forHost(),
    logger: nullLogger,
    find: () => this.partition,
    onMoved: () => undefined,
    quota: this.quota,
  });

  constructor() {
    const { harness, log } = this;
    harness.produce(log, harness.batch(5));
    harness.flush(log);
    this.partition = this.lead(log);
    harness.clock.runFor(100);
  }

  lead(log: PartitionLog): Partition {
    const { topic, topicId } = log;
    const host = new FakeReplicaHost();
    const partition = new Partition({ topic, partition: 0, topicId, localId: 1, minInsyncReplicas: 1, host });
    partition.attach(log);
    partition.assign({ leaderId: 1, leaderEpoch: 1, partitionEpoch: 0, replicas: [1], isr: [1] });
    return partition;
  }

  get manager(): LogManager {
    assert.ok(this.harness.manager !== null);
    return this.harness.manager;
  }

  create(topicId: string, path: string): PartitionLog {
    const directory = this.harness.directories.find((candidate) => candidate.path === path);
    assert.ok(directory !== undefined);
    return this.manager.create('t', 0, topicId, { directoryId: directory.directoryId });
  }

  /** Returns the partition's directories, without the unique IDs in their names. */
  directories(): string[] {
    const { paths, disk } = this.harness;
    return paths.flatMap((path) =>
      disk
        .list(path)
        .filter(({ name }) => name.startsWith('t-0'))
        .map(({ name }) => `${path}/${name.replace(/\.[0-9a-f]{32}/, '')}`),
    );
  }

  /** Starts a move to `path` and runs until `directory` exists. */
  moveUntil(path: string, directory: string): void {
    assert.equal(this.moves.move('t', 0, path), ErrorCode.NONE);
    assert.ok(this.harness.clock.runUntilTrue(() => this.directories().includes(directory)));
  }

  /** Starts a move to `/b`, and fails `/a` between the two renames. */
  failSourceDuringPromotion(): void {
    expectErrors('log_dir.failed');
    const { disk, clock } = this.harness;
    const matches = (path: string): boolean => path === '/a' && this.log.path.endsWith('-delete');
    disk.faults.add({ operation: 'flushDirectory', matches, times: 1 });
    assert.equal(this.moves.move('t', 0, '/b'), ErrorCode.NONE);
    clock.runFor(1_000);
    assert.deepEqual(this.directories(), ['/a/t-0-delete', '/b/t-0-future']);
  }

  assertLog(path: string, startOffset = 0): void {
    const log = this.manager.get('t', 0);
    assert.deepEqual([log?.path, log?.logStartOffset, log?.logEndOffset], [path, startOffset, 5]);
  }
}

suite('a topic that is deleted during a promotion', () => {
  for (const stage of ['/a/t-0-delete', '/b/t-0'])
    for (const newPath of [null, '/a', '/b'])
      test(`after the rename to ${stage}, and recreated in ${newPath ?? 'no directory'}`, () => {
        const replica = new LeaderFixture();
        const { harness, manager } = replica;
        replica.moveUntil('/b', stage);
        replica.partition.stop();
        manager.delete('t', 0);
        const recreated = newPath === null ? null : replica.create(NEW_TOPIC_ID, newPath);
        harness.clock.runFor(DELETION_MS);

        assert.ok(manager.get('t', 0) === recreated);
        assert.deepEqual(replica.directories(), newPath === null ? [] : [`${newPath}/t-0`]);
        assert.ok(harness.directories.every(({ offline }) => !offline));
      });
});

suite('a future log that startup must promote', () => {
  test('keeps its log start offset', () => {
    const replica = new LeaderFixture();
    replica.log.advanceLogStart(3);
    replica.failSourceDuringPromotion();
    replica.harness.close();
    replica.harness.open();
    replica.assertLog('/b/t-0', 3);
  });

  test('is deleted with its topic, and its log start offset does not apply to a recreated topic', () => {
    const replica = new LeaderFixture();
    const { harness } = replica;
    replica.log.advanceLogStart(3);
    replica.failSourceDuringPromotion();
    replica.partition.stop();
    replica.manager.delete('t', 0);
    const recreated = replica.create(NEW_TOPIC_ID, '/b');
    harness.produce(recreated, harness.batch(5));
    harness.flush(recreated);
    assert.deepEqual(replica.directories(), ['/a/t-0-delete', '/b/t-0']);
    harness.crash('process');
    assert.equal(readAll(harness.open().log()).length, 5);
  });

  for (const [title, fault] of [
    ['its rename fails', { operation: 'rename', matches: (path: string) => path.endsWith('-future') }],
    ['another log directory is offline', { operation: 'list', pathPrefix: '/c' }],
  ] as const)
    test(`survives a startup at which ${title}`, () => {
      expectErrors('log_dir.failed');
      const replica = new LeaderFixture();
      const { harness } = replica;
      replica.moveUntil('/b', '/a/t-0-delete');
      harness.crash('process');
      const lift = harness.disk.faults.add(fault);
      harness.open().clock.runFor(DELETION_MS);
      lift();
      harness.close();
      harness.open().clock.runFor(DELETION_MS);
      replica.assertLog('/b/t-0');
      assert.deepEqual(replica.directories(), ['/b/t-0']);
    });

  test('is not confused with a future log left over from an earlier move', () => {
    const replica = new LeaderFixture();
    replica.harness.disk.makeDirectory(`/b/t-0.${'0'.repeat(32)}-future`);
    replica.moveUntil('/c', '/a/t-0-delete');
    replica.harness.crash('process');
    replica.harness.open();
    replica.assertLog('/c/t-0');
  });

  test('is promoted if an older release gave the `-delete` directory another unique ID', () => {
    const replica = new LeaderFixture();
    const { harness, log } = replica;
    replica.moveUntil('/b', '/a/t-0-delete');
    harness.crash('process');
    harness.disk.rename(log.path, `/a/t-0.${'0'.repeat(32)}-delete`);
    harness.open();
    replica.assertLog('/b/t-0');
  });
});

test('an interrupted move that is canceled during startup does not resume', () => {
  const replica = new LeaderFixture();
  const directory = replica.harness.directories[1] ?? assert.fail();
  replica.manager.futures.unfinishedMoves = [{ topic: 't', partition: 0, directory }];
  assert.equal(replica.moves.move('t', 0, '/a'), ErrorCode.NONE);
  replica.moves.resume();
  assert.deepEqual(replica.directories(), ['/a/t-0']);
});

test('a move that fails to start leaves no future log', () => {
  const replica = new LeaderFixture();
  const { disk, clock } = replica.harness;
  disk.faults.add({ operation: 'open', code: 'EMFILE', times: 1, pathPrefix: '/b/t-0' });
  assert.equal(replica.moves.move('t', 0, '/b'), ErrorCode.KAFKA_STORAGE_ERROR);
  clock.runFor(100);
  assert.deepEqual(replica.directories(), ['/a/t-0']);
});

test("a recreated topic can be moved before the deleted topic's move has noticed the deletion", () => {
  const replica = new LeaderFixture();
  assert.equal(replica.moves.move('t', 0, '/b'), ErrorCode.NONE);
  replica.partition.stop();
  replica.manager.delete('t', 0);
  replica.partition = replica.lead(replica.create(NEW_TOPIC_ID, '/a'));
  assert.equal(replica.moves.move('t', 0, '/b'), ErrorCode.NONE);
  replica.harness.clock.runFor(DELETION_MS);
  assert.deepEqual(replica.directories(), ['/b/t-0']);
  assert.equal(replica.manager.get('t', 0)?.topicId, NEW_TOPIC_ID);
});

test('DeleteRecords takes effect at any stage of a move', () => {
  for (let delayMs = 0; delayMs <= 40; delayMs++) {
    const replica = new LeaderFixture();
    const { clock } = replica.harness;
    assert.equal(replica.moves.move('t', 0, '/b'), ErrorCode.NONE);
    clock.runFor(delayMs);
    const results: number[][] = [];
    replica.partition.deleteRecords(3, (...result) => void results.push(result));
    clock.runFor(1_000);
    assert.deepEqual(results, [[ErrorCode.NONE, 3]], `after ${delayMs} ms`);
    replica.assertLog('/b/t-0', 3);
  }
});

test('a move that retention overtakes leaves no transaction hanging', () => {
  const { harness, log, moves, manager } = new LeaderFixture();
  const producer = { producerId: 7, producerEpoch: 0 };
  const append = (batch: Buffer) => harness.produce(log, batch, { leaderEpoch: 1, origin: 'coordinator' });
  append(harness.batch(1, { ...producer, baseSequence: 0, transactional: true }));
  for (let i = 0; i < 4; i++) append(harness.batchOf(200_000));
  const records = [{ type: 'COMMIT', coordinatorEpoch: 0 } as const];
  append(buildControlBatch({ ...producer, records, timestampMs: 1 }, harness.compute));
  append(harness.batch(1));
  log.highWatermark = log.logEndOffset;
  moves.move('t', 0, '/b');
  harness.clock.runFor(1);
  log.advanceLogStart(log.logEndOffset - 1);
  harness.clock.runFor(1_000);
  const moved = manager.get('t', 0);
  assert.deepEqual([moved?.path, moved?.lastStableOffset], ['/b/t-0', 12]);
});

test('a throttled move applies a truncation although the log now starts within its next batch', (t) => {
  const { harness, log, moves, manager, quota } = new LeaderFixture();
  const append = (batch: Buffer) => harness.produce(log, batch, { leaderEpoch: 1, origin: 'coordinator' });
  append(harness.batch(1, { producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true }));
  for (let i = 0; i < 4; i++) append(harness.batchOf(200_000));
  t.mock.method(quota, 'waitMs').mock.mockImplementationOnce(() => 5000, 1);
  moves.move('t', 0, '/b');
  harness.clock.runFor(100);
  assert.equal(manager.futures.get('t', 0)?.logEndOffset, 7);
  log.truncateTo(5, assert.ifError);
  harness.clock.runFor(100);
  for (const count of [2, 20]) append(harness.batch(count));
  log.highWatermark = 27;
  log.advanceLogStart(9);
  harness.clock.runFor(10_000);
  const moved = manager.get('t', 0);
  assert.deepEqual([moved?.path, moved?.lastStableOffset], ['/b/t-0', 27]);
});

test('a move does not pause appends while a segment swap is being retried', () => {
  const replica = new LeaderFixture();
  const { harness, log, partition } = replica;
  const { clock, disk } = harness;
  const write = (): ErrorCode | null => {
    const buffer = harness.batch([{ key: Buffer.from('k'), value: Buffer.alloc(200), timestampMs: 1 }]);
    const append = { buffer, start: 0, end: buffer.length, produceVersion: 9, nowMs: 1, acks: 1 };
    let result: ErrorCode | null = null;
    partition.append({ ...append, origin: 'client' }, ({ errorCode }) => (result = errorCode));
    clock.runFor(100);
    return result;
  };
  const lift = disk.faults.add({
    operation: 'rename',
    matches: (path) => path.endsWith('.log.swap'),
    code: 'ENOSPC',
  });
  log.updateConfig({ ...log.config, segmentBytes: 400 });
  for (let i = 0; i < 3; i++) write();
  log.updateConfig({ ...log.config, segmentBytes: 4000, cleanupPolicy: ['compact'] });
  clock.runFor(2_000);
  assert.ok(log.isSwappingSegments);

  assert.equal(replica.moves.move('t', 0, '/b'), ErrorCode.NONE);
  clock.runFor(1_000);
  assert.equal(write(), ErrorCode.NONE);
  lift();
  clock.runFor(5_000);
  assert.deepEqual([partition.log?.path, partition.log?.logEndOffset], ['/b/t-0', 9]);
});
