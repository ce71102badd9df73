import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import type { AppendCallback, AppendRequest } from '../log/append/append-request.ts';
import type { EpochEnd } from '../log/read/read-types.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { AcknowledgementWaiter } from './acknowledgement.ts';
import type { PartitionRead } from './partition-read.ts';
import { Partition } from './partition.ts';
import { ProgressLink } from './progress-watcher.ts';
import { FakeReplicaHost } from './testing/fake-replica-host.ts';
import type { LogListener } from '../log/log-core.ts';

/** A log stub whose appends stay pending until the test calls `publish`. */
class FakeLog {
  topic = 't';
  partition = 0;
  topicId = 'AAAAAAAAAAAAAAAAAAAAAg';
  logStartOffset = 0;
  logEndOffset = 0;
  acknowledgedEndOffset = 0;
  highWatermark = 0;
  offline = false;
  readonly corruption = { hasLostRecords: false };
  readonly config = { mirror: null };
  epochs: [number, number][] = [];
  epochEnd: EpochEnd | null = null;
  readonly appends: { request: AppendRequest; done: AppendCallback }[] = [];
  #listener: LogListener | null = null;

  append(request: AppendRequest, done: AppendCallback): void {
    this.appends.push({ request, done });
  }

  /**
   * Adds one record to the log and completes the oldest pending append, if any. The record counts as flushed
   * unless `flushed` is false.
   */
  publish(flushed = true): void {
    const append = this.appends.shift();
    const baseOffset = this.logEndOffset++;
    if (flushed) this.acknowledgedEndOffset = this.logEndOffset;
    this.#listener?.onAppended?.();
    append?.done({
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      recordErrors: [],
      baseOffset,
      endOffset: baseOffset + 1,
      logAppendTimeMs: -1,
      logStartOffset: 0,
      duplicate: false,
    });
  }

  flush(): void {
    this.acknowledgedEndOffset = this.logEndOffset;
    this.#listener?.onFlushed?.();
  }

  read() {
    return { errorCode: ErrorCode.NONE, range: null, lengthBytes: 0 };
  }

  whenAppendsDrained(done: () => void): void {
    done();
  }

  endOffsetForEpoch(): EpochEnd | null {
    return this.epochEnd;
  }

  assignEpoch(epoch: number, offset: number): void {
    this.epochs.push([epoch, offset]);
  }

  setListener(listener: LogListener | null): void {
    this.#listener = listener;
  }
}

class Waiter extends AcknowledgementWaiter {
  result: number | null = null;
  override onAcknowledged(errorCode: number): void {
    this.result = errorCode;
  }
}

function createLeader(options: { isr?: number[]; replicas?: number[]; minInsyncReplicas?: number } = {}) {
  const log = new FakeLog();
  const host = new FakeReplicaHost();
  const partition = new Partition({
    topic: 't',
    partition: 0,
    topicId: log.topicId,
    localId: 1,
    minInsyncReplicas: options.minInsyncReplicas ?? 1,
    host,
  });
  // PartitionLog has private fields, which a fake cannot declare.
  partition.attach(log as unknown as PartitionLog);
  const isr = options.isr ?? [1];
  const assign = (fields: Record<string, unknown> = {}) =>
    partition.assign({
      leaderId: 1,
      leaderEpoch: 4,
      partitionEpoch: 0,
      replicas: options.replicas ?? isr,
      isr,
      ...fields,
    });
  assign();
  return { log, host, partition, assign };
}

const batch = Buffer.alloc(10);
const append = { buffer: batch, start: 0, end: 10, origin: 'client' as const, produceVersion: 9, nowMs: 0 };

function wait(partition: Partition, endOffset: number, leaderEpoch = 4): Waiter {
  const waiter = new Waiter();
  waiter.endOffset = endOffset;
  waiter.result = partition.awaitAcknowledgement(waiter, leaderEpoch);
  return waiter;
}

function newRead(): PartitionRead {
  return {
    errorCode: ErrorCode.NONE,
    highWatermark: 0,
    lastStableOffset: 0,
    logStartOffset: 0,
    range: null,
    lengthBytes: 0,
    cold: null,
    remote: null,
    divergingEpoch: null,
  };
}

const readOptions = {
  maxBytes: 100,
  minOneBatch: true,
  isolation: 'high-watermark' as const,
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
};

test('a leader starts its epoch at the log end offset and stamps it on appends', () => {
  const { log, partition } = createLeader();
  assert.deepEqual(log.epochs, [[4, 0]]);
  assert.equal(
    partition.append({ ...append, acks: 1 }, () => {}),
    ErrorCode.NONE,
  );
  assert.equal(log.appends[0]?.request.leaderEpoch, 4);
  partition.checkInvariants();
});

test('a sole replica acknowledges an append when it completes, or when it is flushed if the topic requires it', () => {
  const { log, partition } = createLeader();
  log.publish();
  assert.equal(wait(partition, 1).result, ErrorCode.NONE);
  log.publish(false);
  const waiter = wait(partition, 2);
  assert.equal(waiter.result, null);
  partition.checkInvariants();
  log.flush();
  assert.equal(waiter.result, ErrorCode.NONE);
  assert.equal(log.highWatermark, 2);
  partition.checkInvariants();
});

test('waiters complete in offset order, including retries of older batches', () => {
  const { log, partition } = createLeader();
  log.publish(false);
  log.publish(false);
  const completed: number[] = [];
  for (const end of [2, 1, 2]) {
    const waiter = new (class extends AcknowledgementWaiter {
      override onAcknowledged(): void {
        completed.push(this.endOffset);
      }
    })();
    waiter.endOffset = end;
    assert.equal(partition.awaitAcknowledgement(waiter, 4), null);
  }
  partition.checkInvariants();
  log.flush();
  assert.deepEqual(completed, [1, 2, 2]);
});

test('a canceled waiter is not completed', () => {
  const { log, partition } = createLeader();
  log.publish(false);
  const canceled = wait(partition, 1);
  const remaining = wait(partition, 1);
  partition.cancelAcknowledgement(canceled);
  log.flush();
  assert.equal(canceled.result, null);
  assert.equal(remaining.result, ErrorCode.NONE);
});

test('losing leadership fails waiters with NOT_LEADER_OR_FOLLOWER', () => {
  const { log, partition, assign } = createLeader();
  log.publish(false);
  const waiter = wait(partition, 1);
  let notifications = 0;
  partition.watch(new ProgressLink({ onProgress: () => notifications++ }, 0));
  assign({ leaderId: 2, leaderEpoch: 5, partitionEpoch: 1, replicas: [1, 2], isr: [1, 2] });
  assert.equal(waiter.result, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(notifications, 1);
  assert.equal(
    partition.append({ ...append, acks: 1 }, () => {}),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  );
  assert.equal(wait(partition, 1).result, ErrorCode.NOT_LEADER_OR_FOLLOWER);
});

test('an append from an earlier leader epoch is not acknowledged in a later one', () => {
  const { log, partition, assign } = createLeader();
  log.publish();
  assign({ leaderEpoch: 5, partitionEpoch: 1 });
  assert.equal(wait(partition, 1, 4).result, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(wait(partition, 1, 5).result, ErrorCode.NONE);
});

test('a stale assignment is ignored', () => {
  const { partition, assign } = createLeader();
  assign({ leaderEpoch: 5, partitionEpoch: 3 });
  assign({ leaderId: 2, leaderEpoch: 4, partitionEpoch: 2 });
  assert.equal(partition.isLeader, true);
  assert.equal(partition.leaderEpoch, 5);
});

test('an ISR below min.insync.replicas rejects acks=all but accepts acks=1', () => {
  const { log, partition, assign } = createLeader({ isr: [1], replicas: [1, 2], minInsyncReplicas: 2 });
  assert.equal(
    partition.append({ ...append, acks: -1 }, () => {}),
    ErrorCode.NOT_ENOUGH_REPLICAS,
  );
  assert.equal(
    partition.append({ ...append, acks: 1 }, () => {}),
    ErrorCode.NONE,
  );
  assign({ partitionEpoch: 1, isr: [1, 2] });
  assert.equal(
    partition.append({ ...append, acks: -1 }, () => {}),
    ErrorCode.NONE,
  );
  log.publish();
  assert.equal(wait(partition, 1).result, null);
});

test('the high watermark stops waiting for a joining follower whose time runs out during an ISR check', (t) => {
  for (let remainingMs = 0; remainingMs < 5; remainingMs++) {
    const { log, host, partition } = createLeader({ isr: [1], replicas: [1, 2] });
    const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset: 0, logStartOffset: 0 };
    partition.read(0, { ...readOptions, isolation: 'log-end', follower }, newRead());
    host.proposals[0]?.onResult({ kind: 'rejected' });
    log.publish();
    assert.equal(partition.highWatermark, 0);
    host.timeMs = host.maxLagMs - remainingMs;
    // Like a real clock, this one advances between any two readings.
    t.mock.method(host, 'nowMs', () => host.timeMs++);
    host.checkIsrs();
    host.timeMs += host.maxLagMs;
    host.checkIsrs();
    assert.equal(partition.highWatermark, 1, `${remainingMs} ms remaining`);
  }
});

test('a follower is idle while its ISR expansion is pending, and is notified of the outcome', () => {
  for (const result of [{ kind: 'rejected' }, { kind: 'changed', isr: [1, 2], partitionEpoch: 1 }] as const) {
    const { host, partition } = createLeader({ isr: [1], replicas: [1, 2] });
    const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset: 0, logStartOffset: 0 };
    partition.read(0, { ...readOptions, isolation: 'log-end', follower }, newRead());
    assert.equal(partition.markFollowerIdle(follower, { lastFetchMs: 0 }), true);
    let notifications = 0;
    partition.watch(
      new ProgressLink(
        {
          onProgress: () => {
            notifications++;
          },
        },
        0,
      ),
    );
    host.proposals[0]?.onResult(result);
    assert.equal(notifications, 1, result.kind);
  }
});

test('reads are rejected if the leader epoch is wrong or the replica is not the leader', () => {
  const { partition, assign } = createLeader();
  const read = newRead();
  const code = (currentLeaderEpoch: number) => {
    partition.read(0, { ...readOptions, currentLeaderEpoch }, read);
    return read.errorCode;
  };
  assert.equal(code(-1), ErrorCode.NONE);
  assert.equal(code(4), ErrorCode.NONE);
  assert.equal(code(3), ErrorCode.FENCED_LEADER_EPOCH);
  assert.equal(code(5), ErrorCode.UNKNOWN_LEADER_EPOCH);
  assign({ leaderId: 2, leaderEpoch: 5, partitionEpoch: 1 });
  assert.equal(code(-1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(code(4), ErrorCode.FENCED_LEADER_EPOCH);
});

test('a fetch from a divergent log returns the diverging epoch', () => {
  const { log, partition } = createLeader();
  const read = newRead();
  const fetchAt = (fetchOffset: number, end: EpochEnd | null) => {
    log.epochEnd = end;
    partition.read(fetchOffset, { ...readOptions, lastFetchedEpoch: 3 }, read);
    return { errorCode: read.errorCode, divergingEpoch: read.divergingEpoch };
  };
  for (let i = 0; i < 10; i++) log.publish();
  assert.deepEqual(fetchAt(5, { epoch: 3, endOffset: 8 }), {
    errorCode: ErrorCode.NONE,
    divergingEpoch: null,
  });
  assert.deepEqual(fetchAt(9, { epoch: 3, endOffset: 8 }).divergingEpoch, { epoch: 3, endOffset: 8 });
  assert.deepEqual(fetchAt(5, { epoch: 2, endOffset: 8 }).divergingEpoch, { epoch: 2, endOffset: 8 });
  assert.equal(fetchAt(5, null).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
});

test('an offline log returns a storage error, and stopping a partition fails its waiters', () => {
  const { log, partition } = createLeader();
  log.publish(false);
  log.offline = true;
  assert.equal(partition.checkLeader(-1), ErrorCode.KAFKA_STORAGE_ERROR);
  log.offline = false;
  const waiter = wait(partition, 1);
  partition.stop();
  assert.equal(waiter.result, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(partition.checkLeader(-1), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(partition.stopped, true);
  // A late flush after the partition has stopped must not throw.
  log.flush();
});
